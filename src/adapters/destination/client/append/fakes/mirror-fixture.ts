/** Nodes that mirror one fake source into a FakeKafka through real appenders, as the link engine would. */
import assert from 'node:assert/strict'
import { sleep } from '../../../../../core/async/clock.ts'
import type { Random } from '../../../../../core/async/random.ts'
import { messageOf } from '../../../../../core/errors.ts'
import { ManualClock } from '../../../../../core/fakes/manual-clock.ts'
import { seededRandom } from '../../../../../core/fakes/seeded-random.ts'
import { silentLogger } from '../../../../../core/logger.ts'
import { BrokerClient } from '../../../../../kafka/client/broker-client.ts'
import { isControl } from '../../../../../kafka/protocol/batches/batch-header.ts'
import { buildBatch } from '../../../../../kafka/protocol/batches/build-batch.ts'
import { FILLER_HEADER } from '../../../../../kafka/protocol/batches/filler-record.ts'
import { recordsIn } from '../../../../../kafka/protocol/batches/records-of.ts'
import { beginLog, type MirrorLog } from '../../../../../link/ports/index.ts'
import type { Tenure } from '../../members/members.ts'
import { type AppenderOptions, openAppender } from '../open-appender.ts'
import type { ClientAppender, FillPolicy, WriteConnection, WriterStore, WriterTopics } from '../writer-ports.ts'
import { FakeKafka, TOPIC, TOPIC_ID } from './fake-kafka.ts'

export const LEASE_MS = 700
export const REQUEST_TIMEOUT_MS = 3000
export const EXPIRATION_MS = 86_400_000

export interface SourceRecord {
  readonly timestamp: number
  readonly key: string | null
  readonly value: string
}

export interface FakeNode {
  readonly appender: ClientAppender
  /** The node's own view, which a zombie keeps. */
  tenure: Tenure | undefined
  leaseEndMs: number
  mirroring: AbortController
  readonly logs: MirrorLog[]
}

export class MirrorFixture {
  readonly clock = new ManualClock()
  readonly random: Random
  readonly kafka: FakeKafka
  /** The committed records of every source partition. Index 0 is `startOffset`, and undefined is an offset gap. */
  readonly source: (SourceRecord | undefined)[] = []
  /** Offsets that the source has compacted away. A mirror may still have their records. */
  readonly compacted = new Set<number>()
  readonly stored = new Map<string, Buffer>()
  readonly failures = new Map<number, string>()
  readonly retries: string[] = []
  readonly nodes: FakeNode[] = []
  /** The id that the brokers have for the topic's name. */
  topicId = TOPIC_ID
  startOffset = 0
  policy: FillPolicy = { gaps: 'markers', tombstones: false }
  batchBytesMax = 200
  /** Further topic configs. */
  configs: Readonly<Record<string, string>> = {}
  /** The cleanup policy that the nodes see until they reload the configs. */
  stalePolicy: string | undefined
  /** The nodes have no metadata of the topic before this time. */
  describedAtMs = 0
  /** The offsets in a fetch response. */
  fetchSize: () => number = () => 1000
  #tenures = 0
  #produced = Promise.withResolvers<void>()

  constructor({ seed = 1, partitions = 1 } = {}) {
    this.random = seededRandom(seed)
    this.kafka = new FakeKafka(partitions, this)
  }

  get sourceEnd(): number {
    return this.startOffset + this.source.length
  }

  /** Appends to the source: `r` is a record, `o` one that is older than producers live, `n` one without a key. */
  produce(pattern: string): void {
    for (const kind of pattern) {
      const timestamp = this.clock.nowMs() - (kind === 'o' ? 2 * EXPIRATION_MS : 0)
      const record = { timestamp, key: kind === 'n' ? null : `k${this.sourceEnd}`, value: `v${this.sourceEnd}` }
      this.source.push(kind === '-' ? undefined : record)
    }
    this.wake()
  }

  /** Lets idle partitions fetch again. */
  wake(): void {
    this.#produced.resolve()
    this.#produced = Promise.withResolvers()
  }

  addNode(options: Partial<AppenderOptions> = {}): FakeNode {
    const { clock, kafka } = this
    const shared = new Map<number, WriteConnection>()
    const to = async (broker: number) => {
      if (!shared.get(broker)?.isOpen) shared.set(broker, kafka.connect(broker))
      return shared.get(broker) as WriteConnection
    }
    const appender = openAppender({
      client: {
        options: { settings: { requestTimeoutMs: REQUEST_TIMEOUT_MS } },
        brokers: new BrokerClient({ to }),
        connections: { to },
        pool: { connectTo: async broker => kafka.connect(broker), sendToAny: async request => request(await to(0)) },
      },
      membership: {
        leaseMs: LEASE_MS,
        hasLease: () => clock.monotonicMs() < node.leaseEndMs,
        tenureOf: () => node.tenure,
        tenuresVersion: () => node.tenure?.id ?? 0,
      },
      store: this.#store(),
      topics: this.#topics(),
      fillPolicy: () => this.policy,
      clock,
      logger: silentLogger,
      ...options,
    })
    const node: FakeNode = { appender, tenure: undefined, leaseEndMs: 0, mirroring: new AbortController(), logs: [] }
    this.nodes.push(node)
    return node
  }

  /** Gives all partitions to the node, and starts mirroring there. Other nodes do not learn of it. */
  assign(node: FakeNode = this.addNode(), { isClean = true } = {}): FakeNode {
    node.tenure = { id: ++this.#tenures, isClean, sinceMs: this.clock.monotonicMs() }
    node.leaseEndMs = Number.POSITIVE_INFINITY
    this.resume(node)
    return node
  }

  resume(node: FakeNode): void {
    node.mirroring.abort()
    node.mirroring = new AbortController()
    for (const partition of this.kafka.partitions.keys()) void this.#mirror(node, partition, node.mirroring.signal)
  }

  /** The node sends nothing more, and tells no other node what it has found. */
  kill(node: FakeNode): void {
    node.leaseEndMs = 0
    node.tenure = undefined
    node.mirroring.abort()
    void node.appender.close()
  }

  /** Advances the clock until the condition holds. */
  async until(condition: () => boolean, stepMs = 50): Promise<void> {
    for (let waitedMs = 0; !condition(); waitedMs += stepMs) {
      assert(waitedMs < 120_000, `no progress; the last errors: ${this.retries.slice(-3).join('; ')}`)
      await this.clock.advance(stepMs)
    }
  }

  async result<T>(work: Promise<T>): Promise<T> {
    let isSettled = false
    const settled = () => {
      isSettled = true
    }
    work.then(settled, settled)
    await this.until(() => isSettled)
    return await work
  }

  /** Waits until each partition has failed, or the node reports that it has reached the source's end. */
  caughtUp(node: FakeNode): Promise<void> {
    const isDone = (_: unknown, partition: number) => {
      const state = node.logs[partition]?.state()
      const isAtEnd = state?.logEndOffset === this.sourceEnd && state.logStartOffset >= this.startOffset
      return isAtEnd || this.failures.has(partition)
    }
    return this.until(() => {
      this.wake()
      return this.kafka.partitions.every(isDone)
    })
  }

  /** How the log differs from the source between these offsets, apart from filler tombstones. */
  difference(partition: number, from = 0, to = this.kafka.partition(partition).logEnd): string | undefined {
    const { batches, logStart } = this.kafka.partition(partition)
    if (to > this.sourceEnd) return `the source ends at offset ${this.sourceEnd}`
    const found = new Map<number, string>()
    for (const { header, bytes } of batches)
      for (const { offset, timestamp, key, value, headers } of isControl(header) ? [] : recordsIn(bytes, header))
        if (headers[0]?.key !== FILLER_HEADER.key) found.set(offset, `${timestamp} ${key} ${value}`)
    for (let offset = Math.max(from, logStart); offset < to; offset++) {
      const record = this.source[offset - this.startOffset]
      const expected = record && `${record.timestamp} ${record.key} ${record.value}`
      const actual = found.get(offset)
      if (actual !== expected && !(actual === undefined && this.compacted.has(offset)))
        return `offset ${offset} has ${actual} instead of ${expected}`
    }
    return undefined
  }

  assertExact(partition = 0): void {
    assert.equal(this.failures.get(partition), undefined)
    assert.equal(this.difference(partition), undefined)
    assert.equal(this.kafka.partition(partition).logEnd, this.sourceEnd)
  }

  /** A client without a producer id appends a record. */
  writeForeign(partition = 0): void {
    const record = { timestamp: BigInt(this.clock.nowMs()), key: Buffer.from('foreign'), value: Buffer.from('x') }
    this.kafka.partition(partition).produce(buildBatch({ records: [record] }))
    void this.kafka.replicate(this.kafka.partition(partition))
  }

  async #mirror(node: FakeNode, partition: number, signal: AbortSignal): Promise<void> {
    const fail = (reason: string) => {
      if (!signal.aborted) this.failures.set(partition, reason)
    }
    const compareTail = async (from: number) => this.difference(partition, from, log?.state().logEndOffset)
    const sourceStartAt = async (offset: number) => {
      const record = this.source[offset - this.startOffset]
      return record ? { timestamp: record.timestamp, mayBeGap: false } : undefined
    }
    let log: MirrorLog | undefined
    while (!signal.aborted && !this.failures.has(partition)) {
      try {
        log ??= await node.appender.open(TOPIC_ID, partition)
        node.logs[partition] = log
        log.supervise({ signal, compareTail, sourceStartAt, fail, attach() {}, setWaiting() {} })
        await beginLog(log, this.startOffset)
        while (!signal.aborted && !this.failures.has(partition)) {
          // As with a real fetcher, an idle partition gets no response.
          if (log.state().logEndOffset >= this.sourceEnd) await this.#produced.promise
          else await this.#appendNext(log, fail)
        }
      } catch (error) {
        this.retries.push(messageOf(error))
        if (this.clock.monotonicMs() >= node.leaseEndMs) return
        await sleep(this.clock, /continues in/.test(messageOf(error)) ? 300 : 30, signal)
      }
    }
  }

  async #appendNext(log: MirrorLog, fail: (reason: string) => void): Promise<void> {
    await log.reclaim()
    const expectedEndOffset = log.state().logEndOffset
    const nextOffset = Math.min(this.sourceEnd, expectedEndOffset + this.fetchSize())
    const batches: Buffer[] = []
    for (let baseOffset = expectedEndOffset; baseOffset < nextOffset; baseOffset++) {
      const record = this.compacted.has(baseOffset) ? undefined : this.source[baseOffset - this.startOffset]
      if (!record) continue
      const key = record.key === null ? null : Buffer.from(record.key)
      const records = [{ timestamp: BigInt(record.timestamp), key, value: Buffer.from(record.value) }]
      batches.push(buildBatch({ baseOffset, records }))
    }
    const result = await log.append(Buffer.concat(batches), { expectedEndOffset, nextOffset })
    if (result.kind === 'fatal') fail(result.reason)
    if (result.kind !== 'appended') throw new Error(result.reason)
  }

  #store(): WriterStore {
    let seen = new Map(this.stored)
    const refresh = async () => {
      await sleep(this.clock, 5)
      seen = new Map(this.stored)
    }
    return {
      get: key => seen.get(key),
      refresh,
      put: async (key, value) => {
        const expected = seen.get(key)
        await refresh()
        if (this.stored.get(key) !== expected) throw new Error(`${key} has a newer value`)
        for (const map of [this.stored, seen]) void (value ? map.set(key, value) : map.delete(key))
      },
    }
  }

  #topics(): WriterTopics {
    const current = () =>
      this.kafka.partitions.map(({ leader, leaderEpoch }) => ({ topic: TOPIC, leader, leaderEpoch }))
    const log = this.kafka.partition(0)
    let routes = current()
    let suspended: string | undefined
    return {
      routeOf: (_, partition) => (this.clock.monotonicMs() < this.describedAtMs ? undefined : routes[partition]),
      isDeleted: () => false,
      refresh: async () => {
        await sleep(this.clock, Math.max(5, this.describedAtMs - this.clock.monotonicMs()))
        routes = current()
      },
      // A writer caches only this config.
      configsVersion: () => this.batchBytesMax,
      denialOf: () => undefined,
      idAt: async () => this.topicId,
      config: (_, key) => {
        if (key === 'cleanup.policy') return this.stalePolicy ?? log.cleanupPolicy
        return key === 'max.message.bytes' ? String(this.batchBytesMax) : this.configs[key]
      },
      reloadConfigs: async () => {
        this.stalePolicy = undefined
      },
      suspendCompaction: async () => {
        suspended ??= log.cleanupPolicy
        log.cleanupPolicy = 'delete'
      },
      resumeCompaction: async () => {
        log.cleanupPolicy = suspended ?? log.cleanupPolicy
        suspended = undefined
      },
    }
  }
}
