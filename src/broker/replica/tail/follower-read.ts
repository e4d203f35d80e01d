/**
 * Serves one follower that fetches one partition below the tail. It reads ahead from a Kafka broker, and a fetch never
 * waits for that, because the same request carries the follower's live partitions.
 */
import type { ByteBudget, ReleaseBytes } from '../../../core/async/byte-budget.ts'
import type { Clock } from '../../../core/async/clock.ts'
import type { Logger } from '../../../core/logger.ts'
import { mayRewind } from '../../../core/vocabulary/evidence.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { ReadResult } from '../../log/log-reader.ts'
import { PartitionUnavailable } from '../partition-unavailable.ts'
import { rewindFollower } from '../remove-records.ts'
import { type BrokerReads, batchesBelow, READ_BYTES_MAX } from './broker-reads.ts'
import type { RemovedTombstones } from './removed-tombstones.ts'
import type { TailedReplica } from './tailed-replica.ts'
import { WholeLog } from './whole-log.ts'

export interface FollowerReadParts {
  readonly brokers: BrokerReads
  /** Shared by all followers and partitions of the node. */
  readonly memory: ByteBudget
  readonly tombstones: RemovedTombstones
  readonly clock: Clock
  readonly logger: Logger
}

type Leader = TailedReplica & { readonly followerEnds: ReadonlyMap<number, number> }

export interface FollowerFetch {
  readonly offset: number
  /** True if the follower's log has no batch. */
  readonly isEmpty: boolean
  readonly maxBytes: number
  readonly minOneBatch: boolean
}

export type FollowerStep =
  | { readonly kind: 'batches'; readonly records: Buffer }
  | { readonly kind: 'pending'; isReady(): boolean }
  /** The follower must truncate its log to this offset. */
  | { readonly kind: 'rewind'; readonly offset: number }

interface Chunk {
  readonly offset: number
  /** The start of the tail when the read began. Batches above it may come from this node. */
  readonly tailOffset: number
  readonly abandoned: AbortController
  release?: ReleaseBytes
  outcome?: { readonly read: ReadResult } | { readonly error: unknown }
}

interface Source {
  readonly broker: number
  /** Set if this broker has supplied the follower's whole log, up to that offset. */
  supplied?: { readonly leaderEpoch: number; readonly endOffset: number } | undefined
  failingSinceMs?: number | undefined
}

/** A compacted partition keeps a broker that fails for this long, because a change can repeat the read. */
const FAILING_MS_MAX = 15_000
/** Memory is freed after this time without a fetch. The broker is remembered longer, for a follower that restarts. */
const IDLE_MS = 5000
const FORGOTTEN_MS = 3_600_000

export class FollowerRead {
  readonly #replica: Leader
  readonly #follower: number
  readonly #parts: FollowerReadParts
  readonly #onRead: () => void
  /** At most two: the one that is being sent, and the next. */
  #chunks: Chunk[] = []
  #source: Source | undefined
  #usedMs = 0

  /** `onRead` is called when a pending step may be ready. */
  constructor(replica: Leader, parts: FollowerReadParts, of: { follower: number; onRead: () => void }) {
    this.#replica = replica
    this.#follower = of.follower
    this.#onRead = of.onRead
    this.#parts = parts
  }

  /** Throws PartitionUnavailable once for each read that has failed. */
  next(fetch: FollowerFetch): FollowerStep {
    const { offset } = fetch
    this.#usedMs = this.#parts.clock.monotonicMs()
    const source = this.#chooseSource()
    const chunk = this.#chunkAt(offset)
    const { outcome } = chunk
    if (!outcome) return { kind: 'pending', isReady: () => chunk.outcome !== undefined }
    if ('error' in outcome) {
      this.pause()
      if (source) source.failingSinceMs ??= this.#usedMs
      throw outcome.error
    }
    if (outcome.read.kind !== 'batches' || outcome.read.records.length === 0) {
      this.pause()
      return { kind: 'batches', records: Buffer.alloc(0) }
    }
    const { records, nextOffset } = outcome.read
    const batches = batchesBelow(records, { ...fetch, end: nextOffset, maxOffset: nextOffset })
    const { log, assignment } = this.#replica
    const { leaderEpoch } = assignment
    const isSoleSource =
      fetch.isEmpty ||
      offset <= log.logStartOffset ||
      (source?.supplied?.leaderEpoch === leaderEpoch && offset <= source.supplied.endOffset)
    if (!isSoleSource && this.#parts.tombstones.mayHide(this.#replica, { records: batches.records, offset }))
      return this.#rewind(offset)
    if (source) {
      source.failingSinceMs = undefined
      source.supplied = isSoleSource
        ? { leaderEpoch, endOffset: Math.min(batches.nextOffset, chunk.tailOffset) }
        : undefined
    }
    const isLast = this.#chunks.length === 1 && nextOffset < this.#replica.log.tail.startOffset
    const release = isLast && this.#parts.memory.tryAcquire(READ_BYTES_MAX)
    if (release) this.#load(nextOffset, release)
    return batches
  }

  /** Frees the memory. */
  pause(): void {
    this.#discard(this.#chunks.length)
  }

  /** Call it periodically. Returns true if the read can be forgotten. */
  expire(): boolean {
    const idleMs = this.#parts.clock.monotonicMs() - this.#usedMs
    if (idleMs >= IDLE_MS) this.pause()
    return idleMs >= FORGOTTEN_MS
  }

  /**
   * Brokers compact at different times. The follower may have aborted records or a key's old value from one replica,
   * whose marker or tombstone this broker has removed. Only the log start offset is known to be free of such records.
   * The follower keeps its log while the controller can elect it, or while the broker may be unable to replace it.
   */
  #rewind(fromOffset: number): FollowerStep {
    const { log, name, assignment, followerEnds } = this.#replica
    const follower = this.#follower
    const broker = this.#source?.broker ?? -1
    this.pause()
    const ends = { supplierEnd: followerEnds.get(broker) ?? -1, localStartOffset: log.tail.startOffset }
    const evidence = { reason: 'follower_rewind', follower, isr: assignment.isr, ...ends } as const
    if (!mayRewind(evidence))
      throw new PartitionUnavailable(
        ErrorCode.REPLICA_NOT_AVAILABLE,
        `broker ${follower} must copy ${name} again, once it has left the ISR and broker ${broker} has the whole log`,
      )
    const fields = { partition: name, follower, broker, fromOffset, toOffset: log.logStartOffset }
    this.#parts.logger.warn('a follower copies a compacted partition again, because it could miss a tombstone', fields)
    return { kind: 'rewind', offset: rewindFollower(this.#replica, fromOffset, evidence) }
  }

  #chooseSource(): Source | undefined {
    const { compacts } = this.#replica.settings
    const brokers = this.#parts.brokers.brokersOf(this.#replica).filter(id => id !== this.#follower)
    const { broker: before = -1, failingSinceMs = Infinity } = this.#source ?? {}
    const hasFailed = this.#usedMs - failingSinceMs >= (compacts ? FAILING_MS_MAX : 0)
    const index = brokers.indexOf(before)
    const broker = index >= 0 && !hasFailed ? before : brokers[(index + 1) % brokers.length]
    if (broker === undefined || broker === before) return this.#source
    this.pause()
    this.#source = { broker }
    return this.#source
  }

  #chunkAt(offset: number): Chunk {
    const index = this.#chunks.findLastIndex(chunk => chunk.offset <= offset)
    this.#discard(Math.max(0, index))
    const [chunk] = this.#chunks
    const { outcome } = chunk ?? {}
    const end = outcome && 'read' in outcome && outcome.read.kind === 'batches' ? outcome.read.nextOffset : -1
    if (chunk && index >= 0 && (chunk.offset === offset || offset < end)) return chunk
    this.pause()
    return this.#load(offset)
  }

  #load(offset: number, granted?: ReleaseBytes): Chunk {
    const { brokers, memory } = this.#parts
    const chunk: Chunk = { offset, tailOffset: this.#replica.log.tail.startOffset, abandoned: new AbortController() }
    const from = brokers.brokersOf(this.#replica).filter(id => id === this.#source?.broker)
    const load = async (): Promise<ReadResult> => {
      const release = granted ?? (await memory.acquire(READ_BYTES_MAX, chunk.abandoned.signal))
      let bytes = 0
      try {
        const request = { offset, maxBytes: READ_BYTES_MAX, maxOffset: Infinity, minOneBatch: true }
        const read = await new WholeLog(this.#replica, brokers).read(request, from)
        if (read.kind === 'batches' && !chunk.abandoned.signal.aborted) bytes = read.records.length
        return read
      } finally {
        release(bytes)
        chunk.release = release
      }
    }
    const settle = (outcome: NonNullable<Chunk['outcome']>): void => {
      chunk.outcome = outcome
      if (chunk.abandoned.signal.aborted) chunk.release?.()
      else this.#onRead()
    }
    load().then(
      read => settle({ read }),
      error => settle({ error }),
    )
    this.#chunks.push(chunk)
    return chunk
  }

  #discard(count: number): void {
    for (const chunk of this.#chunks.splice(0, count)) {
      chunk.abandoned.abort(ABANDONED)
      chunk.release?.()
    }
  }
}

const ABANDONED = new Error('the follower no longer needs the read')
