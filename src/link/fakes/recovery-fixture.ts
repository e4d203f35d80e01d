/** A job at the source that reads `orders` and writes `invoices`, and a link that mirrors both and syncs its group. */
import type { MirrorActionOptions } from '../../core/mirror-actions.ts'
import type { AlterMirrorRow } from '../api/engine-api.ts'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from './engine-fixture.ts'
import type { FakeSourcePartition } from './fake-source-partition.ts'
import { commitAtSource, here, syncing } from './groups-fixture.ts'

export class RecoveryFixture extends EngineFixture {
  /** Each topic has one partition. The job has processed 100 orders, and the recovery point covers that. */
  static async start(configs: Record<string, string> = {}, more: readonly string[] = []): Promise<RecoveryFixture> {
    const fixture = new RecoveryFixture()
    await fixture.start()
    const request = linkRequest('west', { ...syncing, ...configs })
    await fixture.engine.createLink(request, { validateOnly: false, validateLink: true })
    for (const topic of ['orders', 'invoices', ...more]) {
      fixture.source.addTopic(topic, 1)
      await fixture.engine.createMirror('west', mirrorRequest(topic))
    }
    fixture.work(100)
    await fixture.pass(35)
    return fixture
  }

  partition(topic: string): FakeSourcePartition {
    const partition = this.source.topics.get(topic)?.partitions[0]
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
    commitAtSource(this, 'billing', { 'orders/0': end })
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
    return here(this, group)[`${topic}/0`]
  }

  boundsOf(topic: string): [number, number] | undefined {
    const log = this.cluster.topicNamed(topic)?.logs[0]
    return log && [log.logStartOffset, log.logEndOffset]
  }
}
