/** Keeps the mirror logs of a node within `lockstep.log.local.max.bytes`, by dropping segments and delaying appends. */
import { forEachBounded } from '../../../core/async/bounded-work.ts'
import { type Clock, sharedSleep, sleep } from '../../../core/async/clock.ts'
import type { MaybePromise } from '../../../core/async/maybe-promise.ts'
import type { DropEvidence } from '../../../core/vocabulary/evidence.ts'
import { HIDDEN_SHARE_MAX } from '../../../core/vocabulary/visible-end.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { isJavaBroker } from '../../metadata/lockstep-nodes.ts'
import type { MetadataImage } from '../../metadata/metadata-image.ts'
import { isStorageFailure } from '../log-failure.ts'
import { PartitionUnavailable } from '../partition-unavailable.ts'
import { dropSegments } from '../remove-records.ts'
import { inSyncBrokers, type TailedReplica, type TailPeers } from './tailed-replica.ts'

type WaitingLog = Pick<TailedReplica, 'log'> & { readonly identity: { readonly topic: string; readonly index: number } }

export interface LocalLimitOptions extends Pick<TailPeers, 'bytesMax' | 'kindOf'> {
  readonly brokerId: number
  readonly hosted: Iterable<TailedReplica>
  /** The logs that have no replica until the node has compared them with its followers. They cannot drop segments. */
  readonly waiting: () => readonly WaitingLog[]
  readonly image: () => MetadataImage
  readonly storageFailed: (replica: TailedReplica, error: unknown) => void
  readonly clock: Clock
}

/**
 * Shares of the limit. Dropping begins at `high`, and ends at `low`. Above `reserved`, only an empty log may append. A
 * partition that lacks brokers cannot drop what it appends, and must leave room for the others: its leader stops at
 * `blocked`, and its follower at `reserved`. Below `idle`, it may append a batch of any size.
 */
const SHARE = { idle: 0.1, low: 0.6, high: 0.75, blocked: 0.8, reserved: 0.9 }
/** A segment takes at most this share, so that dropping one leaves most of the tail. */
export const SEGMENT_SHARE = 1 / 32
/**
 * All logs begin a new segment whenever this share has been appended. Dropping the oldest segments then leaves every
 * partition about the same time span, however busy it is. Brokers that lose their last writes fetch them from there.
 */
const GENERATION_SHARE = 1 / 5
/** An append waits this long for brokers that are merely slower than the source. */
const WAIT_MS = 5000
const POLL_MS = 10
const FOLLOWER_BACKOFF_MS = 100
const PARALLEL_DROPS = 16
/** A refused append is repeated at least this often. */
const FULL_MS = 15_000

/** An empty log gives up no copy, so one broker is enough for it. Otherwise it would fill the node with history. */
const copiesToSkip = ({ log }: TailedReplica): number | undefined => (log.sizeBytes === 0 ? 1 : undefined)

const waitingText = ({ identity: { topic, index } }: WaitingLog): string =>
  `${topic}-${index} is unverified after a restart. Bring back the brokers that have its other replicas`

type Leader = TailedReplica & { readonly commitBlocker: string | undefined }

export class LocalLimit {
  readonly #options: LocalLimitOptions
  readonly #poll: () => Promise<void>
  /** Between two sweeps, it is an upper bound. */
  #usedBytes = 0
  #appendingBytes = 0
  #generation = 0
  #generationBytes = 0
  #sweeping: Promise<void> | undefined
  #nextSweepMs = 0
  #refused: { readonly reason: string; readonly atMs: number } | undefined
  #isClosed = false

  constructor(options: LocalLimitOptions) {
    this.#options = options
    this.#poll = sharedSleep(options.clock, POLL_MS)
  }

  get usedBytes(): number {
    return this.#limited().reduce((sum, { log }) => sum + log.sizeBytes, this.#waitingBytes)
  }

  get #waitingBytes(): number {
    return this.#waiting().reduce((sum, { log }) => sum + log.sizeBytes, 0)
  }

  #waiting(): WaitingLog[] {
    const { waiting, kindOf } = this.#options
    return waiting().filter(({ identity, log }) => log.sizeBytes > 0 && kindOf(identity.topic).endsWith('mirror'))
  }

  /** The next sweep corrects the sum if the log does not count, or has counted before. */
  opened({ log }: Pick<TailedReplica, 'log'>): void {
    this.#usedBytes += log.sizeBytes
  }

  /** Why a mirror is waiting for room, with the remedy. */
  get problem(): string | undefined {
    const { reason, atMs = -Infinity } = this.#refused ?? {}
    const isFull = this.#usedBytes >= SHARE.reserved * this.#options.bytesMax
    const isRecent = this.#options.clock.monotonicMs() - atMs < FULL_MS
    return isRecent && (isFull || this.#blockerOfAny() !== undefined) ? reason : undefined
  }

  /** True if a follower outside the ISR may leave the records below the high watermark to the Kafka brokers. */
  maySkip(replica: TailedReplica): boolean {
    return this.#mayDrop(replica, copiesToSkip(replica))
  }

  /** Undefined unless the follower may skip. */
  skipEvidence(replica: TailedReplica, leaderHighWatermark: number): DropEvidence | undefined {
    if (!this.maySkip(replica)) return undefined
    return { ...this.#dropEvidence(replica, copiesToSkip(replica)), highWatermark: leaderHighWatermark }
  }

  /** Runs the append of a leader once there is room. Rejects with PartitionUnavailable if none is made in time. */
  whenRoom<T>(replica: Leader, bytes: number, append: () => MaybePromise<T>): MaybePromise<T> {
    return this.#isFull(replica, bytes) ? this.#awaitRoom(replica, bytes, append) : this.counting(bytes, append)
  }

  #isFull(replica: TailedReplica, bytes: number): boolean {
    const limit = this.#options.bytesMax * (replica.log.sizeBytes > 0 ? SHARE.reserved : 1)
    return this.#usedBytes >= limit || this.#wouldCrowdOut(replica, bytes, SHARE.blocked)
  }

  async #awaitRoom<T>(replica: Leader, bytes: number, append: () => MaybePromise<T>): Promise<T> {
    const { clock } = this.#options
    const untilMs = clock.monotonicMs() + WAIT_MS
    const isFull = (): boolean => this.#isFull(replica, bytes)
    while (isFull() && !replica.unavailable && !this.#isClosed) {
      await this.sweep()
      if (!isFull()) break
      const blocker = replica.commitBlocker ?? this.#dropBlocker(replica)
      if (blocker !== undefined || clock.monotonicMs() >= untilMs)
        throw this.#refusal(blocker ?? this.#blockerOfAny() ?? this.#holdBlocker())
      await this.#poll()
    }
    return await this.counting(bytes, append)
  }

  /**
   * A follower takes a first response that it can drop again, or two full nodes could wait for each other.
   */
  mayFollow(replica: TailedReplica, bytes: number): boolean {
    const hasRoom = this.#usedBytes < this.#options.bytesMax || replica.log.sizeBytes === 0
    return (hasRoom && !this.#wouldCrowdOut(replica, bytes, SHARE.reserved)) || !this.#isLimited(replica)
  }

  /** Resolves when a follower without room should try again. */
  async afterSweep(replica: TailedReplica): Promise<void> {
    await this.sweep()
    if (this.#usedBytes >= this.#options.bytesMax || this.#dropBlocker(replica) !== undefined)
      await sleep(this.#options.clock, FOLLOWER_BACKOFF_MS)
  }

  /** `append` must not throw, but may reject. */
  counting<T>(bytes: number, append: () => MaybePromise<T>): MaybePromise<T> {
    this.#usedBytes += bytes
    this.#appendingBytes += bytes
    const result = append()
    if (result instanceof Promise) return result.finally(() => this.#appended(bytes))
    this.#appended(bytes)
    return result
  }

  #appended(bytes: number): void {
    this.#appendingBytes -= bytes
    this.#generationBytes += bytes
    if (this.#generationBytes >= GENERATION_SHARE * this.#options.bytesMax) this.#endGeneration()
    if (this.#usedBytes > SHARE.high * this.#options.bytesMax) void this.sweep()
  }

  /** Measures the logs, and drops segments if they are too large. Never rejects. */
  async sweep(): Promise<void> {
    if (!this.#isClosed && this.#options.clock.monotonicMs() >= this.#nextSweepMs)
      this.#sweeping ??= this.#sweep().finally(() => {
        this.#sweeping = undefined
      })
    await this.#sweeping
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#sweeping
  }

  #endGeneration(): void {
    this.#generationBytes = 0
    this.#generation++
    for (const { log } of this.#limited()) log.tail.endGeneration(this.#generation)
  }

  async #sweep(): Promise<void> {
    const { bytesMax, hosted, clock, storageFailed } = this.#options
    const beganMs = clock.monotonicMs()
    this.#usedBytes = this.#appendingBytes + this.#waitingBytes
    for (const { log } of hosted) this.#usedBytes += log.sizeBytes
    // Only now is it worth finding out which logs count.
    if (this.#usedBytes > SHARE.high * bytesMax) this.#usedBytes = this.#appendingBytes + this.usedBytes
    if (this.#usedBytes <= SHARE.high * bytesMax) return
    const shares = this.#oldest(this.#usedBytes - SHARE.low * bytesMax)
    // A scan of thousands of logs that frees nothing must not take much of the CPU time.
    if (shares.size === 0) this.#nextSweepMs = beganMs + POLL_MS + 10 * (clock.monotonicMs() - beganMs)
    await forEachBounded([...shares], PARALLEL_DROPS, async ([replica, bytes]) => {
      if (this.#isClosed) return
      await replica.writes
        .run(() => this.#drop(replica, bytes))
        .catch(error => {
          if (!replica.unavailable && isStorageFailure(error)) storageFailed(replica, error)
        })
    })
  }

  /** How much each log must drop to free `bytes`. Within a generation, all logs give up the same share. */
  #oldest(bytes: number): Map<TailedReplica, number> {
    const segments = this.#limited()
      .filter(replica => this.#mayDrop(replica))
      .flatMap(replica => {
        const below = replica.log.tail.segmentsBelow(replica.highWatermark).filter(({ sizeBytes }) => sizeBytes > 0)
        return below.map(({ sizeBytes, generation = this.#generation + 1 }, index) => {
          return { replica, sizeBytes, age: generation + (index + 1) / (below.length + 1) }
        })
      })
      .sort((a, b) => a.age - b.age || b.sizeBytes - a.sizeBytes)
    const shares = new Map<TailedReplica, number>()
    let excess = bytes
    for (const { replica, sizeBytes } of segments) {
      if (excess <= 0) break
      shares.set(replica, (shares.get(replica) ?? 0) + sizeBytes)
      excess -= sizeBytes
    }
    return shares
  }

  /** Runs in the write queue, because a truncation lowers the high watermark. */
  async #drop(replica: TailedReplica, bytes: number): Promise<void> {
    const { log } = replica
    if (replica.unavailable || !this.#mayDrop(replica)) return
    const before = log.sizeBytes
    await dropSegments(replica, bytes, this.#dropEvidence(replica))
    this.#usedBytes -= before - log.sizeBytes
  }

  /** True if the log counts, and enough Kafka brokers have everything below its high watermark. */
  #mayDrop(replica: TailedReplica, copies?: number): boolean {
    return this.#isLimited(replica) && this.#dropBlocker(replica, copies) === undefined
  }

  #wouldCrowdOut(replica: TailedReplica, bytes: number, share: number): boolean {
    const { bytesMax } = this.#options
    const exceeds = this.#usedBytes > SHARE.idle * bytesMax && this.#usedBytes + bytes > share * bytesMax
    return exceeds && this.#dropBlocker(replica) !== undefined
  }

  /** Of the largest log that lacks brokers. Such logs can take the room of all others. */
  #blockerOfAny(): string | undefined {
    const largestFirst = [...this.#limited(), ...this.#waiting()].sort((a, b) => b.log.sizeBytes - a.log.sizeBytes)
    return largestFirst
      .values()
      .map(each => ('assignment' in each ? this.#dropBlocker(each) : waitingText(each)))
      .find(Boolean)
  }

  #holdBlocker(): string | undefined {
    const bytes = this.#limited().reduce((sum, { hiddenBytes = 0 }) => sum + hiddenBytes, 0)
    return bytes > HIDDEN_SHARE_MAX * this.#options.bytesMax
      ? 'a consistency set hides them. If its link is paused, resume it. If its source is lost, fail the set over'
      : undefined
  }

  #limited(): TailedReplica[] {
    return [...this.#options.hosted].filter(replica => replica.log.sizeBytes > 0 && this.#isLimited(replica))
  }

  /**
   * An ordinary topic counts while this node joins its replicas without replacing one, as it does before a reverse or a
   * restore. Otherwise the node may be meant as one of the topic's full copies.
   */
  #isLimited({ topic, log, assignment }: TailedReplica): boolean {
    const kind = this.#options.kindOf(topic)
    if (kind !== 'ordinary') return kind !== 'internal'
    const { addingReplicas, removingReplicas } = assignment
    const replacesBroker = removingReplicas.some(id => isJavaBroker(this.#options.image(), id))
    return log.tail.dropped.length > 0 || (addingReplicas.includes(this.#options.brokerId) && !replacesBroker)
  }

  /** The nodes count towards `min.insync.replicas`, so dropped records must have that many copies without them. */
  #dropEvidence(
    { assignment, settings, highWatermark }: TailedReplica,
    copies = settings.minInsyncReplicas,
  ): DropEvidence {
    const image = this.#options.image()
    const settled = assignment.replicas.filter(id => isJavaBroker(image, id) && !assignment.addingReplicas.includes(id))
    const requiredBrokers = Math.max(1, Math.min(copies, settled.length))
    return {
      reason: 'on_kafka_brokers',
      highWatermark,
      inSyncBrokers: inSyncBrokers(image, assignment),
      requiredBrokers,
    }
  }

  #dropBlocker(replica: TailedReplica, copies?: number): string | undefined {
    const image = this.#options.image()
    const { name } = replica
    const { replicas, removingReplicas } = replica.assignment
    const brokers = replicas.filter(id => isJavaBroker(image, id))
    if (brokers.every(id => removingReplicas.includes(id)))
      return `${name} has no replica on a Kafka broker. Reassign it`
    const { inSyncBrokers: inSync, requiredBrokers: required } = this.#dropEvidence(replica, copies)
    if (inSync.length >= required) return undefined
    const missing = brokers.filter(id => !inSync.includes(id)).join(' and broker ')
    return `${name} is on ${inSync.length} of the ${required} in-sync Kafka brokers that it needs. Bring back broker ${missing}`
  }

  #refusal(blocker = 'they are behind. Check their disks and network'): PartitionUnavailable {
    const { brokerId, clock } = this.#options
    const reason =
      `node ${brokerId} has reached lockstep.log.local.max.bytes, and cannot drop records before the Kafka brokers ` +
      `have them: ${blocker}`
    this.#refused = { reason, atMs: clock.monotonicMs() }
    return new PartitionUnavailable(ErrorCode.NOT_ENOUGH_REPLICAS, reason)
  }
}
