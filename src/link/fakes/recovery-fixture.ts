/** A job at the source that reads `orders` and writes `invoices`, and a link that mirrors both and syncs its group. */
import type { MirrorActionOptions } from '../../core/vocabulary/mirror-actions.ts'
import type { AlterMirrorRow } from '../api/engine-api.ts'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from './engine-fixture.ts'
import type { FakeSourcePartition } from './fake-source-partition.ts'
import { commitAtSource, here, syncing } from './groups-fixture.ts'

export class RecoveryFixture extends EngineFixture {
  /**
   * The job has processed 100 orders, and the recovery point covers that. It works in the second partitions and has the
   * second group, so code that checks only the first one fails. Each first partition has offsets 1000 to 1006.
   */
  static async start(configs: Record<string, string> = {}, more: readonly string[] = []): Promise<RecoveryFixture> {
    const fixture = new RecoveryFixture()
    await fixture.start()
    const request = linkRequest('west', { ...syncing, ...configs })
    await fixture.engine.createLink(request, { validateOnly: false, validateLink: true })
    for (const topic of ['orders', 'invoices', ...more]) {
      fixture.source.addTopic(topic, 2)
      fixture.partition(topic, 0).logStartOffset = 1000
      fixture.partition(topic, 0).append(batchAt(1000, 7, { timeMs: fixture.clock.nowMs() }))
      await fixture.engine.createMirror('west', mirrorRequest(topic))
    }
    commitAtSource(fixture, 'archive', { 'orders/0': 1002 })
    fixture.work(100)
    await fixture.pass(35)
    return fixture
  }

  /** By default the last one. */
  partition(topic: string, index = -1): FakeSourcePartition {
    const partition = this.source.topics.get(topic)?.partitions.at(index)
    if (!partition) throw new Error(`the source has no topic ${topic}`)
    return partition
  }

  write(topic: string, count: number, more?: Parameters<typeof batchAt>[2]): number {
    const partition = this.partition(topic)
    partition.append(
      batchAt(partition.highWatermark, count, { epoch: partition.leaderEpoch, timeMs: this.clock.nowMs(), ...more }),
    )
    return partition.highWatermark
  }

  /** New orders arrive, and the job commits them after it has written their invoices. */
  work(count: number, more?: Parameters<typeof batchAt>[2]): void {
    const end = this.write('orders', count)
    this.write('invoices', count, more)
    commitAtSource(this, 'billing', { 'orders/0': 1007, 'orders/1': end })
  }

  async pass(seconds: number, stepSeconds = 5): Promise<void> {
    for (let passed = 0; passed < seconds; passed += stepSeconds) {
      await this.mirrorAll(1)
      await this.clock.advance(stepSeconds * 1000)
    }
    await this.mirrorAll(1)
  }

  loseSource(): void {
    this.source.failure = { failure: 'tcp', message: 'no connection' }
  }

  /** Resolves to the row of `orders`. */
  async failOver(
    options: MirrorActionOptions & { readonly validateOnly?: boolean } = {},
    names: readonly string[] = ['orders', 'invoices'],
  ): Promise<AlterMirrorRow> {
    const request = { selection: { names }, validateOnly: false, ...options }
    const row = (await this.engine.alterMirrors('west', 'failover', request)).find(
      is => is.mirrorTopicName === 'orders',
    )
    if (!row) throw new Error('the request does not name orders')
    return row
  }

  offsetOf(group = 'billing', topic = 'orders'): number | undefined {
    return here(this, group)[`${topic}/1`]
  }

  boundsOf(topic: string): [number, number] | undefined {
    const log = this.cluster.topicNamed(topic)?.logs.at(-1)
    return log && [log.logStartOffset, log.logEndOffset]
  }
}
