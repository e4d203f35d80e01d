/** The source cluster and its applications. It writes straight to the logs, and remembers what consumers must see. */

import type { Partition } from '../../../../src/broker/replica/partition.ts'
import { type BatchInput, buildBatch } from '../../../../src/kafka/protocol/batches/build-batch.ts'
import { buildEndMarker } from '../../../../src/kafka/protocol/batches/control-batch.ts'
import { OffsetCommitApi } from '../../../../src/kafka/protocol/messages/08-offset-commit.ts'
import type { Chronicle } from './chronicle.ts'
import { GROUP } from './plan.ts'
import type { SimulatedBroker } from './simulated-broker.ts'

export const DAY_MS = 86_400_000

export interface RecordFields {
  readonly timestamp: bigint
  readonly key: Buffer | null
  readonly value: Buffer | null
  readonly headers: readonly { readonly key: string; readonly value: Buffer | null }[]
}

export const textOf = ({ timestamp, key, value, headers }: RecordFields): string =>
  `${key}=${value} at ${timestamp} [${headers.map(header => `${header.key}=${header.value}`)}]`

/** A value, with the times of its changes. */
export class Timeline<T> {
  readonly entries: { readonly atMs: number; readonly value: T }[]

  constructor(first: T) {
    this.entries = [{ atMs: Number.NEGATIVE_INFINITY, value: first }]
  }

  at(ms: number): T {
    return this.entries.findLast(({ atMs }) => atMs <= ms)?.value as T
  }

  get now(): T {
    return this.at(Number.POSITIVE_INFINITY)
  }

  /** Every value from that time on. */
  since(ms: number): T[] {
    return [this.at(ms), ...this.entries.flatMap(({ atMs, value }) => (atMs > ms ? [value] : []))]
  }
}

export class SourcePartition {
  readonly topic: SourceTopic
  readonly index: number
  /** By offset, including the deleted ones. */
  readonly committed = new Map<number, string>()
  /** The records of the open transactions, by producer id. */
  readonly open = new Map<bigint, Map<number, string>>()
  readonly end = new Timeline(0)
  /** The offset of the group, which never decreases. */
  readonly groupOffset = new Timeline(-1)
  start = 0

  constructor(topic: SourceTopic, index: number) {
    this.topic = topic
    this.index = index
  }

  get lastStableOffset(): number {
    return Math.min(this.end.now, ...[...this.open.values()].flatMap(records => [...records.keys()]))
  }

  toString(): string {
    return `${this.topic.name}-${this.index}`
  }
}

export interface SourceTopic {
  readonly name: string
  readonly isCompacted: boolean
  readonly partitions: SourcePartition[]
  readonly configs: Timeline<Readonly<Record<string, string>>>
}

export class Source {
  readonly broker: SimulatedBroker
  readonly topics: SourceTopic[] = []
  /** The partitions that `trickle` writes to next. */
  readonly trickling = new Set<SourcePartition>()
  readonly #site: Chronicle

  constructor(site: Chronicle, broker: SimulatedBroker) {
    this.#site = site
    this.broker = broker
  }

  get partitions(): SourcePartition[] {
    return this.topics.flatMap(({ partitions }) => partitions)
  }

  async createTopic(name: string): Promise<SourceTopic> {
    const site = this.#site
    const isCompacted = site.plan.has('compaction') && site.random() < 0.7
    const configs = { ...this.#limits(), ...(isCompacted && { 'cleanup.policy': 'compact' }) }
    const topic: SourceTopic = { name, isCompacted, partitions: [], configs: new Timeline(configs) }
    const partitions = 1 + site.below(3)
    await this.broker.node.createTopic(name, { partitions, configs })
    for (let index = 0; index < partitions; index++) {
      const partition = new SourcePartition(topic, index)
      topic.partitions.push(partition)
      const start = site.plan.has('startOffsets') ? site.pick([0, 1, 7, 300]) : 0
      if (start > 0) {
        await this.#append(partition, { baseOffset: start - 1 })
        await this.#raiseStart(partition, start)
      }
      for (let left = site.below(4); left > 0; left--) await this.produce(partition)
    }
    this.topics.push(topic)
    return topic
  }

  /** Appends a few batches and markers. */
  async produce(partition: SourcePartition): Promise<void> {
    const site = this.#site
    for (let left = 1 + site.below(6); left > 0; left--) {
      const producerId = site.plan.has('transactions') ? site.pick([undefined, 1n, 2n]) : undefined
      if (producerId === undefined) await this.#append(partition, {})
      else if (partition.open.has(producerId) && site.random() < 0.7) await this.#end(partition, producerId)
      else await this.#append(partition, { producerId, producerEpoch: 0, baseSequence: 0, transactional: true })
    }
    if (site.random() < 0.8) await this.endTransactions(partition)
  }

  /** Appends batches at consecutive offsets, so slowly that each is fetched alone. */
  async trickle(): Promise<void> {
    for (const partition of this.trickling) {
      this.trickling.delete(partition)
      for (let left = 8; left > 0; left--) {
        await this.#append(partition, { baseOffset: partition.end.now })
        await this.#site.pass(40)
      }
    }
  }

  async endTransactions(partition: SourcePartition): Promise<void> {
    for (const producerId of partition.open.keys()) await this.#end(partition, producerId)
  }

  async deleteRecords(partition: SourcePartition): Promise<void> {
    const start = partition.lastStableOffset - this.#site.pick([0, 1, 5, 20])
    if (start <= partition.start) return
    this.#site.note(`the source deletes ${partition} below offset ${start}`)
    await this.#raiseStart(partition, start)
  }

  async commitOffset(partition: SourcePartition): Promise<void> {
    const offset = Math.max(0, partition.groupOffset.now, partition.lastStableOffset - this.#site.below(4))
    const committed = {
      partitionIndex: partition.index,
      committedOffset: BigInt(offset),
      committedMetadata: `@${offset}`,
    }
    const topics = [{ name: partition.topic.name, partitions: [committed] }]
    const request = { groupId: GROUP, generationIdOrMemberEpoch: -1, memberId: '', topics }
    const response = await this.broker.node.call(OffsetCommitApi, request, { version: 8 })
    if (response?.topics[0]?.partitions[0]?.errorCode !== 0) throw new Error('the source has refused a commit')
    partition.groupOffset.entries.push({ atMs: this.#site.elapsedMs, value: offset })
  }

  async alterConfigs({ name, configs }: SourceTopic): Promise<void> {
    const limits = this.#limits()
    const changes = Object.entries(limits).map(([key, value]) => ({ key, value, operation: 'set' as const }))
    this.#site.note(`the source sets ${JSON.stringify(limits)} on ${name}`)
    configs.entries.push({ atMs: this.#site.elapsedMs, value: { ...configs.now, ...limits } })
    const alteration = { resource: { type: 2, name }, changes }
    await this.broker.node.controller.incrementalAlterConfigs([alteration], { validateOnly: false })
  }

  /** No retention deletes a record of the history. */
  #limits(): Record<string, string> {
    const site = this.#site
    const retentionMs = site.pick([3, 4, 7, 9]) * DAY_MS
    return { 'retention.ms': String(retentionMs), 'max.message.bytes': String(200_000 * (1 + site.below(6))) }
  }

  #log({ topic, index }: SourcePartition): Partition {
    return this.broker.node.partition(topic.name, index)
  }

  async #raiseStart(partition: SourcePartition, offset: number): Promise<void> {
    partition.start = offset
    await this.#log(partition).log.raiseLogStartOffset(offset)
  }

  /** In a compacted topic, offsets are missing before and inside batches. */
  async #append(partition: SourcePartition, fields: Partial<BatchInput>): Promise<void> {
    const site = this.#site
    const gap = (): number => (partition.topic.isCompacted && !fields.transactional ? site.pick([0, 0, 0, 0, 1, 4]) : 0)
    const { baseOffset = partition.end.now + gap(), producerId } = fields
    const ageMs = site.plan.has('oldTimestamps') && site.random() < 0.8 ? 2 * DAY_MS : 0
    const texts = producerId === undefined ? partition.committed : (partition.open.get(producerId) ?? new Map())
    let offsetDelta = -1
    const records = Array.from({ length: 1 + (fields.baseOffset === undefined ? site.below(3) : 0) }, (_, index) => {
      offsetDelta += 1 + (index > 0 ? gap() : 0)
      const offset = baseOffset + offsetDelta
      const record = {
        timestamp: BigInt(site.time.nowMs() - ageMs),
        key: site.plan.has('keylessRecords') && site.random() < 0.05 ? null : Buffer.from(`k${offset}`),
        value: Buffer.from(`${partition}`),
        headers: site.random() < 0.2 ? [{ key: 'h', value: Buffer.from('v') }] : [],
      }
      texts.set(offset, textOf(record))
      return { ...record, offsetDelta }
    })
    if (producerId !== undefined) partition.open.set(producerId, texts)
    const compression = site.pick(['none', 'none', 'none', 'snappy'] as const)
    await this.#write(partition, buildBatch({ ...fields, baseOffset, records, compression }))
  }

  async #end(partition: SourcePartition, producerId: bigint): Promise<void> {
    const site = this.#site
    const type = site.pick(['commit', 'commit', 'abort'] as const)
    for (const [offset, text] of (type === 'commit' && partition.open.get(producerId)) || [])
      partition.committed.set(offset, text)
    partition.open.delete(producerId)
    const marker = { type, producerId, producerEpoch: 0, coordinatorEpoch: 0, leaderEpoch: 0 }
    const timestamp = BigInt(site.time.nowMs())
    await this.#write(partition, buildEndMarker({ ...marker, offset: partition.end.now, timestamp }))
  }

  async #write(partition: SourcePartition, batch: Buffer): Promise<void> {
    const led = this.#log(partition)
    await led.log.appendMirror(batch, { leaderEpoch: led.leaderEpoch, expectedEndOffset: partition.end.now })
    partition.end.entries.push({ atMs: this.#site.elapsedMs, value: led.log.logEndOffset })
    led.appended(batch.length)
  }
}
