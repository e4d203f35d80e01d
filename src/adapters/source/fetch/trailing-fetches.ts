/**
 * Brings forwarded batches back within one round trip. A slot has one fetch in flight, so under continuous writes a
 * batch would wait for the next one, which halves the throughput of a producer that waits for the mirror.
 *
 * A broker serves a connection in order, so a Fetch right behind a Produce request finds its batches committed. The
 * offsets are predicted, and a wrong one costs only time: the sink receives what a fetch at its own position would
 * return, and otherwise the partition returns to its slot, which also handles every error.
 */

import { sleep } from '../../../core/async/clock.ts'
import { offsetToWire } from '../../../core/offset.ts'
import { ZERO_UUID } from '../../../core/uuid.ts'
import type { ForwardResult } from '../../../core/vocabulary/produce-forwarding.ts'
import type { TopicPartition } from '../../../kafka/client/partition-requests.ts'
import type { BrokerConnection } from '../../../kafka/network/broker-connection.ts'
import { BatchCursor } from '../../../kafka/protocol/batches/batch-cursor.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { FetchApi } from '../../../kafka/protocol/messages/01-fetch.ts'
import type { FetchedBatches } from '../../../link/ports/index.ts'
import { batchesOf, type RequestedPartition, ResponseIndex } from './fetch-exchange.ts'
import type { SlotContext } from './fetch-slot.ts'
import { fetchVersionFor } from './fetch-version.ts'
import { checkedRoute, type PartitionFetch, type SinkOutcome } from './partition-fetch.ts'
import { batchesFrom, DISTANT_MS } from './read-ahead.ts'

/** A fetch may return this many times the size of its batch, which leaves room for other producers' records. */
const BYTES_FACTOR = 3
/** Bounds the responses of a link that no sink has taken yet. */
const BYTES_MAX = 32 * 1024 * 1024
/**
 * A response can wait behind a slow Produce request, or for a slow sink. The partition then returns to its slot, or it
 * would fall behind while old high watermarks show no lag.
 */
const LATE_ROUND_TRIPS = 4
/** Each useless fetch, as beside a busy direct producer, doubles the suspension of a partition's fetches. */
const MISSES_MAX = 8
const HITS_PER_MISS = 20
const FORWARDING_MS = 60_000

/** A Produce request that was just written. */
export interface SentProduce {
  readonly connection: Pick<BrokerConnection, 'send' | 'versionFor' | 'host' | 'port'>
  readonly brokerId: number
  readonly batches: readonly SentBatch[]
}

interface SentBatch extends TopicPartition {
  readonly records: Buffer
  readonly result: Promise<ForwardResult>
}

interface Planned extends RequestedPartition {
  readonly trail: Trail
  readonly bytes: number
}

interface Queued extends Planned {
  readonly checkedFor: PartitionFetch['checkedFor']
  /** The monotonic time from which the response is no longer used. */
  readonly lateMs: number
  readonly response: Promise<FetchedBatches | undefined>
}

/** The forwarded batches of one partition. */
class Trail {
  readonly queue: Queued[] = []
  /** The source's log end offset without the batches in flight, as far as it is known. */
  endOffset = 0
  recordsInFlight = 0
  bytesInFlight = 0
  /** True while the partition is fetched here, and not by its slot. */
  isTaken = false
  wake = (): void => {}
  #suspendedUntilMs = 0
  #misses = 0

  async track({ records, result }: SentBatch): Promise<void> {
    const cursor = new BatchCursor()
    cursor.moveTo(records, 0)
    const { recordCount } = cursor
    this.recordsInFlight += recordCount
    this.bytesInFlight += records.length
    const outcome = await result
    this.recordsInFlight -= recordCount
    this.bytesInFlight -= records.length
    if (outcome.kind === 'written') this.endOffset = outcome.baseOffset + recordCount
  }

  wantsFetch(nowMs: number): boolean {
    return nowMs >= this.#suspendedUntilMs && nowMs < (this.queue[0]?.lateMs ?? Number.POSITIVE_INFINITY)
  }

  count(isHit: boolean, nowMs: number, roundTripMs: number): void {
    if (!isHit) this.#suspendedUntilMs = nowMs + (2 ** this.#misses - 1) * roundTripMs
    this.#misses = isHit ? Math.max(0, this.#misses - 1 / HITS_PER_MISS) : Math.min(MISSES_MAX, this.#misses + 1)
  }
}

export class TrailingFetches {
  readonly #context: SlotContext
  readonly #find: (topic: string, partition: number) => PartitionFetch | undefined
  readonly #trails = new WeakMap<PartitionFetch, Trail>()
  #bytes = 0
  #sentMs = Number.NEGATIVE_INFINITY

  constructor(context: SlotContext, find: (topic: string, partition: number) => PartitionFetch | undefined) {
    this.#context = context
    this.#find = find
  }

  /** True if a Produce request was forwarded in the last minute. */
  get isForwarding(): boolean {
    return this.#context.clock.monotonicMs() - this.#sentMs < FORWARDING_MS
  }

  /** Call it in the turn in which the request was written. */
  follow(sent: SentProduce): void {
    this.#sentMs = this.#context.clock.monotonicMs()
    const planned = sent.batches.flatMap(batch => this.#plan(batch, sent.brokerId) ?? [])
    if (planned.length === 0) return
    const responses = this.#fetch(sent, planned).catch(() => [])
    const sentMs = this.#context.clock.monotonicMs()
    for (const [index, one] of planned.entries()) {
      const response = responses.then(parts => parts[index])
      const lateMs = sentMs + LATE_ROUND_TRIPS * roundTripOf(one.partition)
      one.trail.queue.push({ ...one, checkedFor: one.partition.checkedFor, lateMs, response })
      one.trail.wake()
      this.#bytes += one.bytes
    }
  }

  /** Takes over a partition that is ready for its next fetch, if fetches for it have been sent. */
  take(partition: PartitionFetch): boolean {
    const trail = this.#trails.get(partition)
    if (!trail?.queue.length) return false
    void this.#runTurn(partition, trail)
    return true
  }

  /** Drops the responses that the partition has not received. */
  forget(partition: PartitionFetch): void {
    for (const { bytes } of this.#trails.get(partition)?.queue.splice(0) ?? []) this.#bytes -= bytes
  }

  #plan(batch: SentBatch, brokerId: number): Planned | undefined {
    const { clock, throttle } = this.#context
    const partition = this.#find(batch.topic, batch.partition)
    if (!partition || roundTripOf(partition) < DISTANT_MS) return undefined
    const trail = this.#trails.getOrInsertComputed(partition, () => new Trail())
    const isFirst = trail.recordsInFlight === 0
    const fetchedEnd = partition.seenHighWatermark ?? 0
    if (isFirst) trail.endOffset = Math.max(trail.endOffset, fetchedEnd)
    // The first fetch of a series also covers the earlier batches, which the slot's fetch may miss.
    const [fetchOffset, earlierBytes] =
      trail.queue.length === 0 ? [fetchedEnd, trail.bytesInFlight] : [trail.endOffset + trail.recordsInFlight, 0]
    void trail.track(batch)
    // A single batch comes back just as fast with the slot's fetch, which waits at the source.
    if (isFirst && !trail.isTaken) return undefined
    const route = checkedRoute(partition)
    if (route?.leader !== brokerId || partition.readReplica || partition.phase === 'waiting') return undefined
    if (partition.seenHighWatermark === undefined || this.#bytes >= BYTES_MAX || !trail.wantsFetch(clock.monotonicMs()))
      return undefined
    // A fetch quota mutes the connection, which would delay the next Produce request.
    if (throttle.isLimited || throttle.wasThrottled) return undefined
    return { partition, route, fetchOffset, trail, bytes: BYTES_FACTOR * (earlierBytes + batch.records.length) }
  }

  async #fetch({ connection, brokerId }: SentProduce, planned: Planned[]): Promise<(FetchedBatches | undefined)[]> {
    const { settings, clock, throttle } = this.#context
    const topics = Array.from(
      Map.groupBy(planned, ({ partition }) => partition.topic),
      ([topic, group]) => ({
        topic,
        topicId: (group[0] as Planned).route.topicId,
        partitions: group.map(({ partition: { partition }, route, fetchOffset, bytes }) => ({
          partition,
          currentLeaderEpoch: route.leaderEpoch,
          fetchOffset: offsetToWire(fetchOffset),
          partitionMaxBytes: bytes,
        })),
      }),
    )
    const limits = { maxWaitMs: 0, minBytes: 0, maxBytes: planned.reduce((sum, { bytes }) => sum + bytes, 0) }
    const isolationLevel = settings.isolation === 'read_committed' ? 1 : 0
    const request = { replicaState: {}, ...limits, isolationLevel, topics, forgottenTopicsData: [] }
    const needsNames = topics.some(({ topicId }) => topicId === ZERO_UUID)
    const sentMs = clock.monotonicMs()
    const { response, version } = await connection.send(FetchApi, request, {
      version: fetchVersionFor(connection, { needsNames }),
    })
    throttle.heldBack(response.throttleTimeMs, brokerId)
    const [index, receivedMs] = [new ResponseIndex(response, version), clock.monotonicMs()]
    return planned.map(one => {
      const part = index.find(one)
      if (part?.errorCode !== ErrorCode.NONE || !part.records?.length) return undefined
      return batchesOf(part, one, { brokerId, sentMs, receivedMs }, settings)
    })
  }

  async #runTurn(partition: PartitionFetch, trail: Trail): Promise<void> {
    const { clock, outcomes } = this.#context
    const roundTripMs = roundTripOf(partition)
    let outcome: SinkOutcome = 'continue'
    trail.isTaken = true
    // In this phase the slot polls only briefly, so that the partition can return to it without a long wait.
    partition.enter('delivering')
    partition.deliveringSinceMs = clock.monotonicMs()
    try {
      for (;;) {
        // The producer sends its next batches when these have been acknowledged.
        if (trail.queue.length === 0) await this.#within(roundTripMs, new Promise<void>(wake => (trail.wake = wake)))
        const [next] = trail.queue
        if (!next) break
        const waitMs = next.lateMs - clock.monotonicMs()
        const arrived = waitMs > 0 && isUsable(next) ? await this.#within(waitMs, next.response) : undefined
        if (partition.isStopped) break
        // The mirror may have been truncated meanwhile.
        const response = isUsable(next) ? arrived : undefined
        const batches = response && batchesFrom(response, partition.sink.position().offset)
        if (batches) {
          partition.see(batches)
          outcome = await partition.deliver(() => partition.sink.onBatches(batches))
        }
        this.#bytes -= trail.queue.shift()?.bytes ?? 0
        if (outcome !== 'continue') break
        // Only the slot can catch up with records that did not fit.
        const isHit = response !== undefined && partition.sink.position().offset >= response.highWatermark
        trail.count(isHit, clock.monotonicMs(), roundTripMs)
        if (!isHit) break
      }
    } catch (failed) {
      outcome = { failed }
    }
    trail.isTaken = false
    this.forget(partition)
    outcomes.conclude(partition, outcome)
  }

  /** Undefined if the time is up first. */
  async #within<T>(ms: number, promise: Promise<T>): Promise<T | undefined> {
    const over = new AbortController()
    const timeout = sleep(this.#context.clock, ms, over.signal).then(() => undefined)
    return await Promise.race([promise, timeout]).finally(() => over.abort())
  }
}

const roundTripOf = ({ checkedFor }: PartitionFetch): number => checkedFor?.connection.roundTripMs ?? 0

/** Only a mirror that has caught up continues with it. A fetch above the position would look like an offset gap. */
function isUsable({ partition, checkedFor, fetchOffset }: Queued): boolean {
  const { offset } = partition.sink.position()
  const hasCaughtUp = offset >= (partition.seenHighWatermark ?? Number.POSITIVE_INFINITY)
  return hasCaughtUp && fetchOffset <= offset && checkedFor === partition.checkedFor
}
