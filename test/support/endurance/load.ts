/** The lasting source topics of the endurance run, and about 40 records a second from Java producers. */
import { ok } from 'node:assert/strict'
import { setTimeout as delay } from 'node:timers/promises'
import { messageOf } from '../../../src/core/errors.ts'
import { COMPACTED } from '../chaos/client-load.ts'
import type { TopicSide } from '../scenarios/topic-side.ts'

/** It has committed and aborted transactions, and no retention, so the last comparison covers the whole run. */
export const LEDGER = 'ledger'
export const GROUPS = ['billing', 'search', 'audit'] as const

const SMALL_TOPIC_PARTITIONS = 5
const WIDE_TOPIC_PARTITIONS = 50
export const PARTITIONS_MIN = 2 * SMALL_TOPIC_PARTITIONS + 1

const RETENTION = { 'retention.ms': '240000', 'segment.ms': '120000' }
const COMPACTION = { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0.1', 'segment.ms': '30000' }

type Written = readonly [partition: number, offset: number]

export class Load {
  /** The topics with retention, which have most of the partitions. */
  readonly wideTopics: readonly string[]
  /** Acknowledged records, aborted ones included. */
  records = 0
  readonly #source: TopicSide
  #running: Promise<unknown> | undefined
  #isStopping = false

  private constructor(source: TopicSide, wideTopics: readonly string[]) {
    this.#source = source
    this.wideTopics = wideTopics
  }

  /** Creates topics that have `partitions` partitions in total. */
  static async prepare(source: TopicSide, partitions: number): Promise<Load> {
    await source.createTopic(LEDGER, { partitions: SMALL_TOPIC_PARTITIONS })
    await source.createTopic(COMPACTED, { partitions: SMALL_TOPIC_PARTITIONS, configs: COMPACTION })
    const wideTopics: string[] = []
    for (let left = partitions - 2 * SMALL_TOPIC_PARTITIONS; left > 0; left -= WIDE_TOPIC_PARTITIONS) {
      const topic = `wide-${wideTopics.length}`
      await source.createTopic(topic, { partitions: Math.min(left, WIDE_TOPIC_PARTITIONS), configs: RETENTION })
      wideTopics.push(topic)
    }
    return new Load(source, wideTopics)
  }

  get topics(): string[] {
    return [LEDGER, COMPACTED, ...this.wideTopics]
  }

  /** Each start opens new producers, so that producer ids expire. */
  start(): void {
    this.#isStopping = false
    this.#running = Promise.all([this.#writePlain(), this.#writeTransactions(), this.#overwriteKeys()])
    this.#running.catch(error => console.log(`The load has failed: ${messageOf(error)}`))
  }

  /** No transaction is open afterwards. Throws what a producer threw. */
  async stop(): Promise<void> {
    this.#isStopping = true
    await this.#running
  }

  #writePlain(): Promise<void> {
    return this.#repeat('plain', {}, async step => {
      const topic = this.#wideTopic(step)
      const written = await this.#send('plain', { topic, generate: generated(50) })
      const offsets = offsetsAfter(topic, written)
      await this.#source.call('admin-groups', { op: 'alter-offsets', group: GROUPS[step % 2], offsets })
    })
  }

  #writeTransactions(): Promise<void> {
    const id = 'transactional'
    // A restart of the source's only broker must not abort a transaction.
    const properties = { 'transactional.id': id, 'transaction.timeout.ms': '280000' }
    return this.#repeat(id, properties, async step => {
      if (step === 0) await this.#call(id, 'init')
      await this.#call(id, 'begin')
      const written = await this.#send(id, { topic: LEDGER, generate: generated(6) })
      await this.#send(id, { topic: this.#wideTopic(step), generate: generated(4) })
      await this.#call(id, 'offsets', { group: GROUPS[2], offsets: offsetsAfter(LEDGER, written) })
      await this.#call(id, step % 4 === 3 ? 'abort' : 'commit')
    })
  }

  /** Each value is the record's offset, as `assertCompactedCopy` expects. */
  async #overwriteKeys(): Promise<void> {
    const ends = (await this.#source.describe(COMPACTED)).partitions.map(({ highWatermark }) => highWatermark)
    await this.#repeat('compacting', {}, async step => {
      const partition = step % ends.length
      const end = ends[partition] ?? 0
      const offsets = Array.from({ length: 20 }, (_, index) => end + index)
      const records = offsets.map(offset => ({ key: `key-${offset % 97}`, value: String(offset) }))
      await this.#send('compacting', { topic: COMPACTED, partition, records })
      ends[partition] = end + records.length
    })
  }

  /** Runs `write` every two seconds with the producer `id`, until the load stops. */
  async #repeat(id: string, more: Record<string, string>, write: (step: number) => Promise<void>): Promise<void> {
    const properties = { 'compression.type': 'lz4', 'max.block.ms': '240000', 'delivery.timeout.ms': '240000', ...more }
    await this.#call(id, 'open', { properties })
    for (let step = 0; !this.#isStopping; step++) await Promise.all([write(step), delay(2000)])
    await this.#call(id, 'close', { seconds: 30 })
  }

  async #send(id: string, args: object): Promise<Written[]> {
    const written = await this.#call<Written[]>(id, 'send', args)
    ok(written.every(Array.isArray), `the source has refused records: ${JSON.stringify(written)}`)
    this.records += written.length
    return written
  }

  #call<Result>(id: string, op: string, args: object = {}): Promise<Result> {
    return this.#source.call('producer', { id, op, ...args })
  }

  #wideTopic(step: number): string {
    return this.wideTopics[step % this.wideTopics.length] ?? ''
  }
}

/** New keys spread the records over the partitions. */
function generated(count: number): object {
  const seed = Date.now()
  return { count, keys: count, keyPrefix: `${seed}-`, valueBytes: 200, headers: 1, seed }
}

const offsetsAfter = (topic: string, written: readonly Written[]): Record<string, number> =>
  Object.fromEntries(written.map(([partition, offset]) => [`${topic}-${partition}`, offset + 1]))
