/** Plays the steps of one history at the source, and keeps a ledger of what the source acknowledged. */
import { ok, strictEqual } from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { batchesIn } from '../../../src/kafka/protocol/batches/batch-iteration.ts'
import { recordsOf } from '../../../src/kafka/protocol/batches/records-of.ts'
import type { ClientRecord } from '../clients/client-record.ts'
import { eventually } from '../eventually.ts'
import type { TopicSide } from '../scenarios/topic-side.ts'
import type { History, RecordShape, Step, Write } from './history.ts'

interface Transaction {
  outcome: 'open' | 'committed' | 'aborted'
  readonly partition: number
}

export interface Written extends ClientRecord {
  readonly producer: number | undefined
  readonly transaction: Transaction
}

/** The acknowledged records of a partition by offset, ascending. */
export type Ledger = ReadonlyMap<number, Written>

/** Of the records that `start-at` writes and deletes. No other record is older. */
export const START_TIMESTAMP = 1

const SEARCHES_PER_PARTITION = 12

const plain: RecordShape = { headers: [], timestampShiftMs: 0, paddingBytes: 0, isKeyless: false }

export const firstOpenOffset = (ledger: Ledger): number | undefined =>
  ledger.entries().find(([, one]) => one.transaction.outcome === 'open')?.[0]

/** The times to search for: before all records, at and just after some of them, and after all. */
export function searchTimes(ledger: Ledger, count = SEARCHES_PER_PARTITION): number[] {
  const times = [...new Set(ledger.values().map(({ timestamp }) => timestamp))].sort((a, b) => a - b)
  const stride = Math.ceil(times.length / count)
  const sample = times.filter((_, index) => index % stride === 0).map((time, index) => time + (index % 2))
  return [START_TIMESTAMP, ...sample, ...times.slice(-1)]
    .map(time => Math.max(time, START_TIMESTAMP + 1))
    .concat(times.slice(-1).map(time => time + 1))
}

interface Mirror {
  readonly side: TopicSide
  readonly topic: string
}

export class TopicRun<Played extends Pick<History, 'topic' | 'configs'> = History> {
  readonly history: Played
  /** Of the first partition. */
  readonly ledger = new Map<number, Written>()
  readonly ledgers = [this.ledger]
  /** The offsets that the topic's group has committed in the first partition. */
  readonly commits: number[] = []
  /** When the source acknowledged the first of them. */
  firstCommitMs: number | undefined
  /** The failover of its mirror has used a recovery point. */
  mayBeRewound = false
  policy: string
  /** The first partition's highest DeleteRecords offset. A killed broker may come back with a lower log start. */
  deletedBelow = 0
  readonly #source: TopicSide
  readonly #mirror: Mirror | undefined
  readonly #open = new Map<number, Transaction>()

  /** `mirror` receives the forwarded writes. */
  constructor(history: Played, source: TopicSide, mirror?: Mirror) {
    this.#mirror = mirror
    this.history = history
    this.#source = source
    this.policy = history.configs['cleanup.policy'] ?? 'delete'
  }

  get lastOffset(): number {
    return Math.max(-1, ...this.ledger.keys())
  }

  async play(steps: readonly Step[]): Promise<void> {
    for (const step of steps) await this.#step(step)
  }

  endTransactions(op: 'commit' | 'abort'): Promise<void> {
    return this.play([...this.#open.keys()].map(producer => ({ op, producer })))
  }

  async #step(step: Step): Promise<unknown> {
    const { topic } = this.history
    const partition = ('partition' in step ? step.partition : 0) % this.ledgers.length
    const lastOffset = Math.max(-1, ...(this.ledgers[partition]?.keys() ?? []))
    const offset = Math.max(0, lastOffset - ('back' in step ? step.back : 0))
    switch (step.op) {
      case 'write':
        return await this.#write(step, partition)
      case 'commit':
      case 'abort':
      case 'fence':
        return await this.#end(step.op, step.producer)
      case 'delete-records':
        if (!this.policy.includes('delete')) return
        if (partition === 0) this.deletedBelow = Math.max(this.deletedBelow, offset)
        return await this.#source.deleteRecords(topic, { [partition]: offset })
      case 'add-partition':
        return await this.#source.createPartitions(topic, this.ledgers.push(new Map()))
      case 'start-at': {
        const generate = { count: step.offset, valueBytes: 0, timestamp: START_TIMESTAMP, timestampStep: 0 }
        await this.#source.produce(topic, { partition, codec: 'lz4', idempotent: false, generate })
        if (partition === 0) this.deletedBelow = Math.max(this.deletedBelow, step.offset)
        return await this.#source.deleteRecords(topic, { [partition]: step.offset })
      }
      case 'commit-offset':
        this.commits.push(offset)
        await this.#call({ op: step.op, offset, metadata: `after ${this.ledger.size} records` })
        this.firstCommitMs ??= Date.now()
        return
      case 'configure':
        this.policy = step.configs['cleanup.policy'] ?? this.policy
        return await this.#source.alterConfigs(topic, step.configs)
      case 'await-markers':
        return await eventually(async () => {
          const { partitions } = await this.#source.describe(topic)
          ok(partitions.every(({ lastStable, highWatermark }) => lastStable === highWatermark))
        })
      case 'await-cleaner': {
        const keyCount = new Set(this.ledger.values().map(({ key }) => key)).size
        const isClean = async () => strictEqual((await this.#source.consume(topic))[0]?.records.length, keyCount)
        return await eventually(isClean, { intervalMs: 1000 })
      }
      case 'expire':
        return await eventually(() => this.#expire(step.offset), { intervalMs: 200 })
    }
  }

  async #write({ keys, producer, codec, shapes, isForwarded }: Write, wanted: number): Promise<void> {
    // The driver can repeat only the first write of a transaction, and any first write to a partition can be rejected.
    const partition = this.#open.get(producer ?? -1)?.partition ?? wanted
    const ledger = this.ledgers[partition]
    ok(ledger)
    const records = keys.map((key, index) => this.#record(key, `v${ledger.size + index}`, shapes?.[index] ?? plain))
    const begins = producer !== undefined && !this.#open.has(producer)
    if (begins) this.#open.set(producer, { outcome: 'open', partition })
    const transaction = this.#open.get(producer ?? -1) ?? { outcome: 'committed', partition }
    const args = { op: 'write', partition, codec, records, begins }
    const mirror = isForwarded ? this.#mirror : undefined
    const places: [number, number][] = await (mirror
      ? mirror.side.call('history-step', { ...args, topic: mirror.topic, isForwarded })
      : this.#call(args, producer))
    for (const [index, record] of records.entries()) {
      const [offset = -1, timestamp = -1] = places[index] ?? []
      // Kafka acknowledges the retry of an idempotent batch with the batch's largest timestamp for every record.
      const isAsSent = mirror && this.history.configs['message.timestamp.type'] !== 'LogAppendTime'
      ledger.set(offset, { ...record, ...(!isAsSent && { timestamp }), producer, transaction })
    }
  }

  #record(key: string, value: string, shape: RecordShape): ClientRecord {
    const padding = createHash('shake256', { outputLength: shape.paddingBytes }).update(value).digest('base64')
    return {
      key: shape.isKeyless && this.policy === 'delete' ? null : key.replace(/^-/, ''),
      value: key.startsWith('-') ? null : value + padding,
      headers: shape.headers,
      timestamp: Math.max(START_TIMESTAMP, Date.now() + shape.timestampShiftMs),
    }
  }

  async #end(op: 'commit' | 'abort' | 'fence', producer: number): Promise<void> {
    const transaction = this.#open.get(producer)
    if (!transaction) return
    await this.#call({ op }, producer)
    transaction.outcome = op === 'commit' ? 'committed' : 'aborted'
    this.#open.delete(producer)
  }

  /** Clients never see markers, so this reads the broker's segments. */
  async #expire(offset: number): Promise<void> {
    await this.#write({ op: 'write', keys: ['filler'] }, 0)
    const files = await this.#source.files(this.history.topic, 0, ['.log'])
    ok(/\/0+\.log$/.test(files[0] ?? ''), 'the cleaner is replacing the first segment')
    for (const file of files) {
      const bytes = await readFile(file)
      const records = [...batchesIn(bytes)].flatMap(header => recordsOf(bytes, header))
      ok(
        records.every(record => record.offset !== offset),
        `${file} still holds offset ${offset}`,
      )
    }
  }

  #call<Result>(args: object, producer?: number): Promise<Result> {
    const { topic } = this.history
    const transactionalId = producer === undefined ? undefined : `${topic}-${producer}`
    return this.#source.call('history-step', { ...args, topic, transactionalId })
  }
}
