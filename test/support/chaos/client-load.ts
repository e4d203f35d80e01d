/** The source topics of the chaos suite for client mode, their continuous load, and the check of a compacted copy. */
import { deepStrictEqual, strictEqual } from 'node:assert/strict'
import { setTimeout as delay } from 'node:timers/promises'
import type { Random } from '../../../src/core/async/random.ts'
import { integerBelow, pick } from '../scenarios/chance.ts'
import type { Consumed, ProduceArgs, RecordRow, TopicSide } from '../scenarios/topic-side.ts'

export const PARTITIONS = 3
export const COMPACTED = 'compacted'
/** Its records are older than `producer.id.expiration.ms`, so sequence numbers do not protect it. */
export const OLD = 'old-timestamps'
/** The only topic that a foreign writer damages. */
export const SACRIFICED = 'sacrificed'

/** By topic, the share of its writes that are transactions. */
const TRANSACTION_SHARES = { plain: 0, transactions: 0.9, [OLD]: 0.2, [SACRIFICED]: 0.3, [COMPACTED]: 0 }
export type LoadedTopic = keyof typeof TRANSACTION_SHARES
export const TOPICS = Object.keys(TRANSACTION_SHARES) as LoadedTopic[]

const COMPACTION = { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0.01', 'segment.ms': '3000' }
const OLD_MS = 30 * 86_400_000
const PAUSE_MS_MAX = 600

export class ClientLoad {
  readonly #source: TopicSide
  readonly #random: Random
  /** By topic, how long its load pauses after one old batch. */
  readonly #expiries = new Map<LoadedTopic, number>()
  readonly #compactedEnds = new Array<number>(PARTITIONS).fill(0)
  #running: Promise<unknown> | undefined
  #stopping = false

  private constructor(source: TopicSide, random: Random) {
    this.#source = source
    this.#random = random
  }

  /** Creates the topics. Two of them do not start at offset 0. */
  static async prepare(source: TopicSide, random: Random): Promise<ClientLoad> {
    const create = async (topic: LoadedTopic) => {
      await source.createTopic(topic, { partitions: PARTITIONS, configs: topic === COMPACTED ? COMPACTION : {} })
      if (topic !== 'plain' && topic !== SACRIFICED) return
      await source.produce(topic, { partition: 0, generate: { count: 1000, valueBytes: 0 } })
      await source.deleteRecords(topic, { 0: 997 })
    }
    await Promise.all(TOPICS.map(create))
    return new ClientLoad(source, random)
  }

  start(): void {
    this.#running = Promise.all(TOPICS.map(topic => this.#run(topic)))
    this.#running.catch(error => console.log(`the load has failed: ${error}`))
  }

  /** Kafka expires a producer by the timestamp of its last batch. So the topic gets one old batch, and then a pause. */
  expireProducers(topic: LoadedTopic, pauseMs: number): void {
    this.#expiries.set(topic, pauseMs)
  }

  /** No transaction is open afterwards. Throws what a producer threw. */
  async stop(): Promise<void> {
    this.#stopping = true
    await this.#running
  }

  async #run(topic: LoadedTopic): Promise<void> {
    while (!this.#stopping) {
      const expiryMs = this.#expiries.get(topic)
      this.#expiries.delete(topic)
      if (topic === COMPACTED) await this.#overwriteKeys()
      else await this.#source.produce(topic, this.#nextWrite(topic, topic === OLD || expiryMs !== undefined))
      await delay(expiryMs ?? integerBelow(PAUSE_MS_MAX, this.#random))
    }
  }

  #nextWrite(topic: LoadedTopic, isOld: boolean): ProduceArgs {
    const random = this.#random
    const count = 6 + integerBelow(30, random)
    const generate = { count, keys: count, headers: 1, seed: integerBelow(2 ** 31, random) }
    const transaction = { id: topic, end: random() < 0.3 ? 'abort' : 'commit' } as const
    return {
      codec: pick(['none', 'lz4', 'zstd'] as const, random),
      batch: 6 + integerBelow(12, random),
      generate: isOld ? { ...generate, timestamp: Date.now() - OLD_MS } : generate,
      ...(random() < TRANSACTION_SHARES[topic] && { transaction }),
    }
  }

  /** Each value is the record's offset, so that a copy can be checked after the source has compacted the original. */
  async #overwriteKeys(): Promise<void> {
    const random = this.#random
    const partition = integerBelow(PARTITIONS, random)
    const offset = this.#compactedEnds[partition] ?? 0
    const records = Array.from({ length: 20 }, (_, index) => ({
      key: `key-${integerBelow(40, random)}`,
      value: String(offset + index),
    }))
    const { first } = await this.#source.produce(COMPACTED, { partition, codec: 'lz4', batch: 10, records })
    strictEqual(first[partition], offset)
    this.#compactedEnds[partition] = offset + records.length
  }
}

const [KEY, VALUE] = [6, 7]

/** Both clusters compact at their own pace. Every record is at its offset, and each key has the same last record. */
export async function assertCompactedCopy(mirror: TopicSide, source: TopicSide): Promise<void> {
  const lastOfKeys = (read: Consumed): Map<unknown, RecordRow>[] =>
    Object.values(read).map(({ records }) => new Map(records.map(row => [row[KEY], row])))
  const expected = lastOfKeys(await source.consume(COMPACTED, { content: true }))
  for (const isolation of ['read_committed', 'read_uncommitted'] as const) {
    const read = await mirror.consume(COMPACTED, { isolation, content: true })
    const misplaced = Object.values(read).flatMap(({ records }) => records.filter(row => row[VALUE] !== `${row[0]}`))
    deepStrictEqual(misplaced, [])
    deepStrictEqual(lastOfKeys(read), expected)
  }
}
