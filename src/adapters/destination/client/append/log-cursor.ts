/**
 * This node's position at the end of one partition. Produce has no expected offset, so the cursor writes only from a
 * position that it has read from the leader or reached by its own acknowledged writes, and checks where each write
 * landed. It never resends: after any error it gives up the position, and `locate` reads it again. The cursor writes
 * markers itself, because only the log shows their result. `produce-run.ts` writes the batches.
 */

import { type Clock, sleep } from '../../../../core/async/clock.ts'
import type { DeletionLog } from '../../../../core/deletion-log.ts'
import { messageOf } from '../../../../core/errors.ts'
import type { Logger } from '../../../../core/logger.ts'
import { checkStart, type StartEvidence } from '../../../../core/vocabulary/evidence.ts'
import type { ProducerState } from '../../../../kafka/client/partition-requests.ts'
import { incrementSequence, isControl } from '../../../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../../kafka/protocol/batches/batch-iteration.ts'
import type { BatchWrite } from '../records/plan-writes.ts'
import { stampBatch } from '../records/stamp-batch.ts'
import { LateRequests } from './late-requests.ts'
import type { LeaderLog } from './leader-log.ts'
import { readTail } from './log-tail.ts'
import { MARKER_BYTES_MAX, type MarkedLog } from './marker-check.ts'
import type { ProducerIds } from './producer-ids.ts'
import type { StoredFacts } from './stored-facts.ts'
import { DELETE_REMEDIES, damageOf, LogDamaged, MARKER_REMEDIES, mayArriveLate, refusalOf } from './write-failures.ts'
import type { Markers, ProduceLane, Target, Traffic, WriteRequests } from './write-requests.ts'
import type { WriterMembership, WriterStore } from './writer-ports.ts'

export interface LogCursorOptions {
  readonly membership: WriterMembership
  readonly store: Pick<WriterStore, 'refresh'>
  readonly requests: WriteRequests
  readonly producerIds: ProducerIds
  readonly deletions: DeletionLog
  readonly requestTimeoutMs: number
  /** The brokers' `producer.id.expiration.ms`. */
  readonly producerIdExpirationMs: number
  readonly clock: Clock
  readonly logger: Logger
}

/** What this node knows about the log end. A write needs a `target`, and only `locate` leaves `unknown`. */
type Position =
  /** The log must be read. Below the last known end, it is still correct unless it has become shorter. */
  | { readonly kind: 'unknown' }
  /** As `unknown`, after a write whose result is not known. Another leader may have appended that at a lower offset. */
  | { readonly kind: 'unconfirmed'; readonly leaderEpoch: number }
  /** The end was read from this leader, or reached there by acknowledged writes. */
  | { readonly kind: 'located'; readonly target: Target }
  /** As `located`, but read while a late request could arrive. The end of the wait does not show that none has. */
  | { readonly kind: 'provisional'; readonly target: Target }

/** The write must wait until no late request can arrive. */
export class MustWait extends Error {
  readonly waitMs: number

  constructor(waitMs: number) {
    super(
      'a request without a response, from this node or the previous owner, may still be appended. ' +
        `Mirroring continues in ${Math.ceil(waitMs / 1000)} s`,
    )
    this.waitMs = waitMs
  }
}

/** The caller runs one method at a time. */
export class LogCursor {
  readonly log: LeaderLog
  readonly facts: StoredFacts
  readonly late: LateRequests
  readonly #options: LogCursorOptions
  #tenureId: number | undefined
  /** The `tenuresVersion` in which that tenure was last found current. */
  #ownerIn = -1
  #isWriting = false
  /** Set if `drain` waits. */
  #written: PromiseWithResolvers<void> | undefined
  #position: Position = { kind: 'unknown' }
  /** Of that position. Every append reads them several times. */
  #target: Target | undefined
  #isProvisional = false
  /** The log end at the last known position, or -1. */
  #end = -1
  #producerId: bigint | undefined
  #producers: readonly ProducerState[] = []
  #sequence = 0
  /** The timestamp from which the leader expires the producer, or -1 if it has no state. */
  #lastTimestamp = -1
  #recordsEnd = 0
  #sealedAt: number | undefined
  /** The log from this offset on has no foreign batch, but no response has shown that its records are in place. */
  uncomparedFrom: number | undefined
  /** Counts the events after which a marker of an earlier request could be in flight. */
  interruptions = 0

  constructor(log: LeaderLog, facts: StoredFacts, options: LogCursorOptions) {
    this.log = log
    this.facts = facts
    this.#options = options
    this.late = new LateRequests(options.clock, options.requestTimeoutMs)
  }

  get end(): number {
    return this.#end
  }

  get isLocated(): boolean {
    return this.#target !== undefined && this.#isOwner()
  }

  /** True if `load` and `locate` would do nothing. */
  get isCurrent(): boolean {
    return this.isLocated && !this.#isOutdated()
  }

  /** A Produce request has no leader epoch, so it can succeed at a leader that has restarted since the position was read. */
  get hasNewEpoch(): boolean {
    return this.#target !== undefined && this.log.routeEpoch > this.#target.leaderEpoch
  }

  /** Throws unless the position is known. */
  get target(): Target {
    if (!this.#target) throw new Error('the log end must be read again')
    return this.#target
  }

  /** Undefined until `register` has stored one. */
  get producerId(): bigint | undefined {
    return this.#producerId
  }

  get leader(): number {
    return this.target.leader
  }

  /** How long a request without a response can still be appended. */
  get lateMs(): number {
    return this.late.remainingMs
  }

  /** True if no late request can arrive, and none can have arrived since the position was read. */
  get isSettled(): boolean {
    return this.lateMs === 0 && !this.#isProvisional
  }

  /** The offset after the last one that was mirrored. */
  get mirroredEnd(): number {
    return this.#sealedAt ?? (this.isLocated ? this.#end : this.log.state().logEndOffset)
  }

  /** True if a late batch could land among the records of clients. */
  get needsSeal(): boolean {
    return this.#sealedAt === undefined && this.late.mayExtend(this.#end, this.isGuarded)
  }

  /**
   * True if no late batch can be appended, provided that the log has all of the source's records. A late batch then
   * repeats one that was written without a wait, which happens only under a sequence check. That check lasts for hours,
   * unless the records are deleted.
   */
  get refusesRepeats(): boolean {
    const isDeleted = this.#recordsEnd > 0 && this.#recordsEnd <= this.log.state().logStartOffset
    return !isDeleted && !this.late.endsAbove(this.#end)
  }

  /**
   * True if the leader, and any replica that replaces it, checks the producer's sequences. A replica rebuilds that
   * state from the batches that it has.
   */
  get isGuarded(): boolean {
    return this.isRecent(this.#lastTimestamp) && this.#recordsEnd > this.log.logStartOffset
  }

  /** Kafka expires a producer by the timestamp of its last record, not by the time of the append. */
  isRecent(timestamp: number): boolean {
    return this.#options.clock.nowMs() - timestamp < this.#options.producerIdExpirationMs / 2
  }

  /** The epoch of a producer when the position was read, or -1. */
  epochOf(producerId: bigint): number {
    return this.#producers.find(producer => producer.producerId === producerId)?.producerEpoch ?? -1
  }

  /** Throws unless this node may write now. */
  readonly permit = (): void => {
    if (!this.#isOwner()) throw new Error('another node has taken over the partition')
    if (!this.#options.membership.hasLease()) throw new Error("this node's lease on its partitions has expired")
  }

  forgetPosition(): void {
    if (this.#target) this.#take({ kind: 'unknown' })
  }

  /** Begins a new tenure, if there is one, with current facts and no position. */
  async load(signal?: AbortSignal): Promise<void> {
    const { store, membership, clock } = this.#options
    const tenure = membership.tenureOf(this.log.topicId, this.log.partition)
    if (!tenure) throw new Error('this node does not own the partition')
    if (tenure.id === this.#tenureId) return
    const oldLeaseEndMs = tenure.sinceMs + membership.leaseMs
    const waitMs = tenure.isClean ? 0 : oldLeaseEndMs - clock.monotonicMs()
    if (waitMs > 0) {
      // Two nodes with a lease could both reach an offset gap, and both fill it.
      await sleep(clock, waitMs, signal)
      signal?.throwIfAborted()
      return await this.load(signal)
    }
    await store.refresh()
    // A node stores the producer id before its first write, and checks its lease after that.
    if (!tenure.isClean && this.facts.get('producer')) this.late.inherit(oldLeaseEndMs)
    this.#tenureId = tenure.id
    this.#ownerIn = -1
    this.interruptions++
    this.forgetPosition()
  }

  /** Waits for the responses to the writes in flight. False if one of this node's can still be appended. */
  async drain(): Promise<boolean> {
    if (this.#isWriting) this.#written ??= Promise.withResolvers()
    await this.#written?.promise
    return !this.late.hasOwn
  }

  /** Reads the position from the leader, unless it is known. Rejects with LogDamaged if the log has a foreign batch. */
  async locate(): Promise<void> {
    await this.load()
    if (this.#isOutdated()) this.forgetPosition()
    if (this.isLocated) return
    const { log, facts } = this
    const kind = this.lateMs > 0 ? 'provisional' : 'located'
    const [target, settled] = await log.atLeader(async at => [at, await log.settled(at)] as const)
    const { logStartOffset, logEndOffset, producers } = settled
    log.learn(settled)
    if (logEndOffset !== this.#end && this.#end >= 0) this.late.moved(logEndOffset)
    const damage = facts.get('damage')
    if (damage !== undefined && logStartOffset < logEndOffset) throw new LogDamaged(damage)
    await facts.remove('damage')
    const stored = facts.get('producer')
    this.#producerId = stored && BigInt(stored.id)
    // A new leader may have lost records, and have appended the write in their place.
    const mayBeReplaced = this.#position.kind === 'unconfirmed' && this.#position.leaderEpoch !== target.leaderEpoch
    const isSameLog = logEndOffset >= this.#end && !mayBeReplaced
    if (logEndOffset < this.#end) {
      const details = { topic: target.topic, partition: target.partition, logEndOffset, acknowledged: this.#end }
      this.#options.logger.warn('the destination has lost acknowledged records, which are mirrored again', details)
    }
    if (!isSameLog) [this.#recordsEnd, this.#sealedAt] = [0, undefined]
    const floor = Math.max(logStartOffset, isSameLog ? this.#end : 0, facts.get('adopted')?.endOffset ?? 0)
    await this.#checkTail(target, { floor, logEndOffset })
    const producer = producers.find(({ producerId }) => producerId === this.#producerId)
    this.#sequence = producer && producer.lastSequence >= 0 ? incrementSequence(producer.lastSequence, 1) : 0
    this.#lastTimestamp = Number(producer?.lastTimestamp ?? -1)
    this.#producers = producers
    this.#end = logEndOffset
    this.#take({ kind, target })
    this.permit()
    if (this.#isOutdated()) await this.locate()
  }

  /** Gives up the position if the log has moved. */
  async poll(): Promise<void> {
    const logEnd = await this.log.logEnd(this.target).catch(() => undefined)
    if (logEnd !== this.#end) this.forgetPosition()
  }

  /** Stores the producer id. No request may be sent before, or the next owner would not wait for it. */
  async register(): Promise<bigint> {
    if (this.#producerId !== undefined) return this.#producerId
    const { producerIds } = this.#options
    const id = await (this.facts.get('adopted') ? producerIds.forAdopted.call(undefined) : producerIds.forRecords())
    this.permit()
    await this.facts.save('producer', { id: String(id), createdAtMs: this.#options.clock.nowMs(), datesFillers: true })
    this.#producerId = id
    return id
  }

  /** A run of batches begins at the position. `drain` waits for its `endRun`. */
  beginRun(traffic: Traffic): ProduceLane {
    const lane = this.#options.requests.produceLane(this.target, traffic)
    this.#isWriting = true
    return lane
  }

  /** Gives the batch the producer's next sequences. */
  stamp({ bytes, count }: BatchWrite, producerId: bigint): void {
    stampBatch(bytes, { producerId, producerEpoch: 0, sequence: this.#sequence })
    this.#sequence = incrementSequence(this.#sequence, count)
  }

  /** Moves the position over a batch that the leader has appended at its offset. */
  acknowledge({ baseOffset, count, maxTimestamp }: BatchWrite): void {
    this.late.appended()
    this.#lastTimestamp = maxTimestamp
    this.#recordsEnd = baseOffset + count
    this.#advance(baseOffset + count)
  }

  /** No request of the run is in flight. A run that has failed at a leader gives up the position. */
  endRun(failedAt: Target | undefined): void {
    this.#endWrite()
    if (failedAt) this.#markUnconfirmed(failedAt)
  }

  /** If the write fails, the tail of the log still shows the damage to the next `locate`. */
  async storeDamage(damage: LogDamaged): Promise<LogDamaged> {
    await this.facts.save('damage', damage.message).catch(error => {
      this.#options.logger.warn('the damage of a mirror could not be stored', { error: messageOf(error) })
    })
    return damage
  }

  /** Throws unless this node may fill the gap at the position now. */
  assertMayFill(): void {
    const { gapWaitMs } = this.late
    if (gapWaitMs === 0 && !this.#isOutdated()) return
    // The position is read again after the wait.
    this.forgetPosition()
    throw new MustWait(gapWaitMs)
  }

  /** Appends markers in a gap that ends at `gapEnd`. Markers have no sequence, so only the log shows the result. */
  async mark(markers: Markers, gapEnd: number): Promise<void> {
    const target = this.target
    const permit = () => {
      this.permit()
      this.late.sending()
    }
    const failed = (error: unknown) => {
      this.#markUnconfirmed(target)
      if (mayArriveLate(error)) {
        this.late.lost(this.#end + markers.count, 'unguarded')
        this.interruptions++
      }
      throw refusalOf(error, this.#end, MARKER_REMEDIES)
    }
    const sent = this.#options.requests.writeMarkers(target, { ...markers, offset: this.#end }, permit)
    this.#isWriting = true
    const seen = await sent.catch(failed).finally(() => this.#endWrite())
    await this.confirmMarkers(markers.count, { gapEnd, isReplicated: markers.count === 1, seen })
  }

  /**
   * Ends the log of the mirror with a marker that raises the epoch of the records' producer. The leader then refuses
   * every late batch. Kafka changes an epoch only by an append, so this takes an offset. Late markers can still arrive,
   * but they replace no record.
   */
  async seal(): Promise<void> {
    const offset = this.#end
    await this.mark({ producerId: await this.register(), producerEpoch: 1, count: 1 }, Number.POSITIVE_INFINITY)
    if (this.isLocated) this.#sealedAt = offset
    else await this.locate()
  }

  /**
   * Moves the position over `count` markers. If the log shows anything else, it gives up the position. `isReplicated`
   * is true if a response has proved that the markers are below the HW. `seen` was read after they were appended.
   */
  async confirmMarkers(
    count: number,
    { gapEnd, isReplicated, seen }: { gapEnd: number; isReplicated: boolean; seen?: MarkedLog },
  ): Promise<void> {
    const target = this.target
    const [offset, position] = [this.#end, this.#position]
    this.#markUnconfirmed(target)
    const [logEnd, bytes] = await Promise.all([
      seen?.logEnd ?? this.log.logEnd(target),
      isReplicated ? undefined : (seen?.bytes ?? this.log.read(target, { offset, maxBytes: count * MARKER_BYTES_MAX })),
    ])
    // The next owner may have continued the log.
    this.permit()
    if (logEnd > gapEnd)
      throw await this.#damaged(
        `the offset gap from ${offset} to ${gapEnd - 1} was filled, but the log ends at offset ${logEnd}: another ` +
          'client has written to the partition, or a delayed marker has arrived',
      )
    if (logEnd !== offset + count || (bytes && [...batchesIn(bytes)].filter(isControl).length !== count)) return
    this.#take(position)
    this.#advance(logEnd)
  }

  /** The log end offset at the leader of the position. */
  logEnd(): Promise<number> {
    return this.log.logEnd(this.target)
  }

  /** The only way in which client mode removes records. */
  async deleteBelow(offset: number, evidence: StartEvidence): Promise<void> {
    try {
      const target = this.target
      const { name } = target
      const from = this.log.state().logStartOffset
      checkStart(name, offset, evidence)
      const logStartOffset = await this.#options.requests.deleteRecords(target, offset, this.permit)
      this.log.learn({ logStartOffset })
      this.#options.deletions.record(name, { from, to: offset }, evidence)
    } catch (error) {
      this.forgetPosition()
      throw refusalOf(error, offset, DELETE_REMEDIES)
    }
  }

  async #checkTail(target: Target, { floor, logEndOffset }: { floor: number; logEndOffset: number }): Promise<void> {
    const { fromOffset, recordsEnd, sealedAt, foreign } = await readTail({
      floor,
      logEndOffset,
      producerId: this.#producerId,
      read: range => this.log.read(target, range),
    })
    // The stored producer id is current only for the owner.
    this.permit()
    if (foreign)
      throw await this.#damaged(
        `another client has written offsets ${foreign.baseOffset} to ${foreign.lastOffset} of the mirror` +
          (foreign.producerId < 0n ? '' : `, with producer id ${foreign.producerId}`),
      )
    this.#recordsEnd = recordsEnd ?? this.#recordsEnd
    this.#sealedAt ??= sealedAt
    if (fromOffset < logEndOffset) this.uncomparedFrom = Math.min(fromOffset, this.uncomparedFrom ?? fromOffset)
  }

  #markUnconfirmed({ leaderEpoch }: Target): void {
    this.#take({ kind: 'unconfirmed', leaderEpoch })
  }

  #take(position: Position): void {
    this.#position = position
    this.#target = 'target' in position ? position.target : undefined
    this.#isProvisional = position.kind === 'provisional'
  }

  #advance(logEndOffset: number): void {
    this.#end = logEndOffset
    this.log.learn({ logEndOffset })
  }

  #endWrite(): void {
    this.#isWriting = false
    this.#written?.resolve()
    this.#written = undefined
  }

  #damaged(finding: string): Promise<LogDamaged> {
    return this.storeDamage(damageOf(finding))
  }

  #isOutdated(): boolean {
    return this.#isProvisional && this.lateMs === 0
  }

  #isOwner(): boolean {
    const { membership } = this.#options
    const version = membership.tenuresVersion()
    if (version === this.#ownerIn) return true
    const tenure = membership.tenureOf(this.log.topicId, this.log.partition)
    if (tenure === undefined || tenure.id !== this.#tenureId) return false
    this.#ownerIn = version
    return true
  }
}
