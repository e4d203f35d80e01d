/** A job at the source that turns `orders` into `invoices` in transactions, and a link with a consistency set for it. */
import type { MirrorActionOptions } from '../../core/vocabulary/mirror-actions.ts'
import type { AlterMirrorRow, ConsistencySetView } from '../api/engine-api.ts'
import { SETS_KEY } from '../config/consistency-configs.ts'
import type { CutRecord } from '../state/records/cut-record.ts'
import { decodeStateRecord } from '../state/records/record-codec.ts'
import { CUT_KEY_PREFIX } from '../state/records/state-key.ts'
import { EngineFixture, linkRequest, mirrorRequest } from './engine-fixture.ts'
import type { FakeCluster } from './fake-cluster.ts'
import { here, syncing } from './groups-fixture.ts'
import { offsetsPlace, SourceWriter } from './source-writer.ts'

/** The job works in the second partitions and has the second group, so code that checks only the first one fails. */
export const ORDERS = { topic: 'orders', partition: 1 }
export const INVOICES = { topic: 'invoices', partition: 1 }
export const QUIET_ORDERS = { topic: 'orders', partition: 0 }
export const QUIET_INVOICES = { topic: 'invoices', partition: 0 }

/** The properties of a link with the set `shop`. */
export const withSet = (
  topics: readonly string[] = ['orders', 'invoices'],
  groups: readonly string[] = ['archive', 'billing'],
) => ({
  ...syncing,
  [SETS_KEY]: JSON.stringify({ sets: [{ name: 'shop', topics, groups }] }),
})

/** The record of the set, as the state topic has it. */
export function storedCut({ stateRecords }: FakeCluster): CutRecord | undefined {
  const last = stateRecords.findLast(({ key }) => key.includes(`${CUT_KEY_PREFIX}shop`))
  const change = last && decodeStateRecord(last)
  return change?.kind === 'cut' ? change.record : undefined
}

export class SetFixture extends EngineFixture {
  override canExport = true
  readonly writer = new SourceWriter(this.source)
  #epoch = 0
  #prefix = ''

  /** The job has processed 10 orders, and the link has had the time to find a cut. */
  static async start(configs: Record<string, string> = {}, fixture = new SetFixture()): Promise<SetFixture> {
    await fixture.start()
    fixture.#prefix = configs['cluster.link.prefix'] ?? ''
    const request = linkRequest('west', { ...withSet(), ...configs })
    await fixture.engine.createLink(request, { validateOnly: false, validateLink: true })
    fixture.#addTopics()
    for (const topic of ['orders', 'invoices']) await fixture.mirror(topic)
    fixture.work(10)
    await fixture.pass(12)
    fixture.flushQuietPartitions()
    return fixture
  }

  /** `orders-0` has offsets 1000 to 1002, where the groups differ. `invoices-0` has a transaction of another producer. */
  #addTopics(): void {
    const { writer } = this
    for (const topic of ['orders', 'invoices']) this.source.addTopic(topic, 2)
    Object.assign(writer.log(QUIET_ORDERS), { logStartOffset: 1000, highWatermark: 1000 })
    writer.write(QUIET_ORDERS, 3)
    writer.write(QUIET_INVOICES, 2, { id: 5, epoch: 0 })
    writer.mark(QUIET_INVOICES, 'commit', { id: 5, epoch: 1 })
    for (const [epoch, [group, offset]] of Object.entries({ archive: 1001, billing: 1003 }).entries()) {
      writer.write(offsetsPlace(group), [{ ...QUIET_ORDERS, group, offset }], { id: 3, epoch })
      writer.mark(offsetsPlace(group), 'commit', { id: 3, epoch: epoch + 1 })
    }
  }

  /** A restart then loses only records of the second partitions. */
  flushQuietPartitions(): void {
    for (const { logs } of this.cluster.topics.values()) if (logs[0]) logs[0].flushedOffset = logs[0].logEndOffset
  }

  /** Creates the source topic if it is missing. */
  async mirror(topic: string): Promise<void> {
    if (!this.source.topics.has(topic)) this.source.addTopic(topic, 2)
    await this.engine.createMirror('west', { ...mirrorRequest(topic), mirrorTopicName: this.#prefix + topic })
  }

  /** New orders arrive, and one transaction processes them. Without `isEnded`, only its group has its marker. */
  work(count: number, isEnded = true): void {
    const { writer } = this
    const producer = { id: 7, epoch: this.#epoch++ }
    const marker = { id: 7, epoch: this.#epoch }
    writer.write(ORDERS, count)
    writer.write(INVOICES, count, producer)
    const commit = { ...ORDERS, group: 'billing', offset: writer.log(ORDERS).highWatermark }
    writer.write(offsetsPlace('billing'), [commit], producer)
    writer.mark(offsetsPlace('billing'), 'commit', marker)
    if (isEnded) writer.mark(INVOICES, 'commit', marker)
  }

  async pass(seconds: number): Promise<void> {
    for (let passed = 0; passed < seconds; passed++) {
      await this.source.deliver()
      await this.clock.advance(1000)
    }
  }

  get set(): ConsistencySetView {
    const [view] = this.engine.describeLink('west').consistencySets ?? []
    if (!view) throw new Error('the link has no set')
    return view
  }

  /** For `ORDERS` and `INVOICES`. */
  ends(kind: 'visibleEnd' | 'logEndOffset' | 'logStartOffset'): (number | undefined)[] {
    return ['orders', 'invoices'].map(topic => this.cluster.topicNamed(this.#prefix + topic)?.logs[1]?.[kind])
  }

  offsetOf(group = 'billing'): number | undefined {
    return here(this, group)[`${this.#prefix}orders/1`]
  }

  /** Loses the source first. The set may fall back, unless the options replace `accept`. */
  failOver(
    options: MirrorActionOptions & { readonly validateOnly?: boolean } = {},
    topics: readonly string[] = ['orders', 'invoices'],
  ): Promise<readonly AlterMirrorRow[]> {
    this.source.failure = { failure: 'tcp', message: 'no connection' }
    const selection = { names: topics.map(topic => this.#prefix + topic) }
    const request = { selection, validateOnly: false, accept: ['CUT_NOT_USED'], ...options }
    return this.engine.alterMirrors('west', 'failover', request)
  }
}
