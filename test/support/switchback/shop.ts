/**
 * An exactly-once Java application and its topics. `orders` is plain, `payments` is transactional and has aborted
 * records, and `balances` is compacted, with records that are far older than its `retention.ms`.
 */
import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict'
import { DAY_MS } from '../client-mode/late-history.ts'
import { eventually } from '../eventually.ts'
import type { RecordRow } from '../scenarios/topic-side.ts'
import type { Acl } from '../security/acls-in-force.ts'
import { allow } from '../security/secured-cluster.ts'
import type { Region } from './region.ts'

/** Each topic begins with at least this many bytes, so that a second copy shows in the mirrored bytes. */
export const HISTORY_BYTES = 200_000

const HISTORY = { count: 20, valueBytes: HISTORY_BYTES / 20, random: true }
const OLD_KEYS = 10

interface Progress {
  readonly fed: number
  readonly committed: number
  readonly aborted: number
  readonly error: string
}

export interface ReadRecord {
  readonly partition: number
  readonly offset: number
  readonly key: string | null
  readonly value: string
}

export class Shop {
  /** The group, the transactional id, and the prefix of the topics. */
  readonly name: string
  readonly orders: string
  readonly payments: string
  readonly balances: string
  /** `PARTITION:OFFSET:VALUE` of each acknowledged order. */
  readonly #acknowledged: string[] = []
  #runs = 0
  #runsAt: Region | undefined

  constructor(name: string) {
    this.name = name
    this.orders = `${name}-orders`
    this.payments = `${name}-payments`
    this.balances = `${name}-balances`
  }

  get topics(): string[] {
    return [this.orders, this.payments, this.balances]
  }

  get permissions(): Acl[] {
    return [
      ...this.topics.flatMap(topic => allow('app', ['TOPIC', topic], 'READ', 'WRITE')),
      ...allow('app', ['GROUP', this.name], 'READ'),
      ...allow('app', ['TRANSACTIONAL_ID', this.name, 'PREFIXED'], 'WRITE'),
    ]
  }

  /** The history of `orders` and `payments` is in partition 0. The application begins after it. */
  async create({ admin, shape }: Region): Promise<void> {
    const replicationFactor = shape.isLarge ? 3 : 1
    const create = (topic: string, partitions: number, configs: Record<string, string>) =>
      admin.createTopic(topic, { partitions, replicationFactor, configs })
    await Promise.all([
      create(this.orders, 2, { 'retention.ms': String(7 * DAY_MS), 'message.timestamp.type': 'LogAppendTime' }),
      create(this.payments, 2, {}),
      create(this.balances, 1, {
        'cleanup.policy': 'compact',
        'retention.ms': '1000',
        'message.timestamp.before.max.ms': String(100 * DAY_MS),
      }),
    ])
    // The first current record rolls the segment of the old ones, which the cleaner then compacts.
    const old = { count: 2 * OLD_KEYS, keys: OLD_KEYS, valueBytes: HISTORY_BYTES / OLD_KEYS, keyPrefix: 'old-' }
    await Promise.all([
      admin.produce(this.orders, { partition: 0, generate: HISTORY }),
      admin.produce(this.payments, { partition: 0, generate: HISTORY }),
      admin.produce(this.balances, { generate: { ...old, random: true, timestamp: Date.now() - 30 * DAY_MS } }),
    ])
    const commit = { op: 'alter-offsets', group: this.name, offsets: { [`${this.orders}-0`]: HISTORY.count } }
    await eventually(async () =>
      deepStrictEqual(Object.values(await admin.call<object>('admin-groups', commit)), ['ok']),
    )
  }

  /** Resolves when it has committed and aborted transactions there. */
  async start(region: Region): Promise<void> {
    await this.#start(region, true)
    await eventually(async () => {
      const progress = await this.#call<Progress>(region, 'progress')
      ok(progress.fed > 2 && progress.committed > 1 && progress.aborted > 0, JSON.stringify(progress))
    })
  }

  async stop(): Promise<void> {
    const region = this.#runsAt
    this.#runsAt = undefined
    if (region) this.#acknowledged.push(...(await this.#call<string[]>(region, 'stop')))
  }

  /** Processes the remaining orders, and stops. Nothing may then be lost or repeated. */
  async finish(region: Region): Promise<void> {
    await this.stop()
    await this.#start(region, false)
    await eventually(
      async () => {
        const { partitions } = await region.admin.describe(this.orders)
        const offsets = await this.offsetsAt(region)
        // A stop or `lockstep tail produce` can have ended a partition with a marker.
        const orders = await this.read(region, this.orders)
        for (const { partition } of partitions)
          ok(Number(offsets[partition]) > Number(orders.findLast(order => order.partition === partition)?.offset))
      },
      { intervalMs: 200 },
    )
    await this.stop()
    await eventually(() => this.#assertExactlyOnce(region), { timeoutMs: 20_000, intervalMs: 200 })
  }

  /** The group's stable offsets, by partition. */
  async offsetsAt({ admin }: Region): Promise<(number | undefined)[]> {
    const request = { op: 'offsets', group: this.name, stable: true }
    const found = await admin.call<Record<string, [number]>>('admin-groups', request)
    ok(!('error' in found), JSON.stringify(found))
    return [0, 1].map(partition => found[`${this.orders}-${partition}`]?.[0])
  }

  /** The committed records. */
  async read({ admin }: Region, topic: string): Promise<ReadRecord[]> {
    const consumed = await admin.consume(topic, { isolation: 'read_committed', content: true })
    const recordOf = (partition: number, row: RecordRow): ReadRecord => {
      return { partition, offset: row[0], key: row[6] ?? null, value: String(row[7]) }
    }
    return Object.entries(consumed).flatMap(([partition, { records }]) => records.map(row => recordOf(+partition, row)))
  }

  async #assertExactlyOnce(region: Region): Promise<void> {
    const [all = [], paid = [], balances = []] = await Promise.all(this.topics.map(topic => this.read(region, topic)))
    const isHistory = ({ partition, offset }: ReadRecord): boolean => partition === 0 && offset < HISTORY.count
    for (const records of [all, paid]) strictEqual(records.filter(isHistory).length, HISTORY.count)
    const orders = all.filter(order => !isHistory(order))
    const places = orders.map(({ partition, offset, value }) => `${partition}:${offset}:${value}`)
    deepStrictEqual(
      this.#acknowledged.filter(place => !places.includes(place)),
      [],
      'acknowledged orders are not at their offsets',
    )
    strictEqual(new Set(orders.map(({ value }) => value)).size, orders.length, 'an order is repeated')
    // Only other producers than the application give their payments a key.
    const payments = paid.filter(payment => !isHistory(payment) && payment.key === null)
    deepStrictEqual(
      payments.map(({ partition, value }) => `${partition}:${value}`),
      places,
      'the payments are not exactly those of the orders',
    )
    const table = new Map(balances.map(({ key, value }) => [key, value]))
    strictEqual([...table.keys()].filter(key => key?.startsWith('old-')).length, OLD_KEYS, 'old keys were deleted')
    for (const partition of [0, 1])
      strictEqual(table.get(`partition-${partition}`), payments.findLast(one => one.partition === partition)?.value)
  }

  async #start(region: Region, feeds: boolean): Promise<void> {
    const topics = { input: this.orders, output: this.payments, table: this.balances }
    await this.#call(region, 'start', { ...topics, run: `run${++this.#runs}`, feeds })
    this.#runsAt = region
  }

  #call<Result>({ application }: Region, op: string, more: object = {}): Promise<Result> {
    return application.call('exactly-once', { id: this.name, op, ...more })
  }
}
