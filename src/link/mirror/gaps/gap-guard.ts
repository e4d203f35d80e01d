/**
 * Keeps a mirror partition from passing an offset gap that hides a transaction marker or a tombstone. The mirror
 * partition hands it each fetch response before appending, unless a steady spell skips it. A response without gaps
 * costs no I/O and is not decoded.
 *
 * An incident is durable before its repair is appended. After a restart the next gap starts an audit that finds
 * whatever is still to repair, unless the stored checkpoint shows that nothing can have expired.
 */
import type { Clock } from '../../../core/async/clock.ts'
import type { Pending } from '../../../core/async/maybe-promise.ts'
import type { Logger } from '../../../core/logger.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { restartsAt } from '../../../core/vocabulary/visible-end.ts'
import { batchesIn } from '../../../kafka/protocol/batches/batch-iteration.ts'
import { recordsIn } from '../../../kafka/protocol/batches/records-of.ts'
import { type FetchedBatches, type MirrorLogState, SourceError, type SourceFailure } from '../../ports/index.ts'
import { ANY_REPLICA } from '../../state/records/source-epochs-record.ts'
import { appendBatches } from '../partition/append-batches.ts'
import type { PartitionMetrics } from '../partition/partition-metrics.ts'
import type { RepairParts } from '../partition/repairs.ts'
import type { VerifiedBatches } from '../partition/verify-batches.ts'
import { AuditPace } from './audit-pace.ts'
import type { AuditQueue } from './audit-queue.ts'
import { BackgroundAudit } from './background-audit.ts'
import { type Compaction, compactionOf, stricterOf } from './compaction.ts'
import { fillGap, fillGaps, type PendingRepairs } from './fill-gaps.ts'
import { type AuditRequest, type AuditResult, auditGaps, lastTimestamp } from './gap-audit.ts'
import { GapCheckpoint } from './gap-checkpoint.ts'
import { type Coverage, mayHaveExpired, resumedCoverage, withMarkersChecked } from './gap-coverage.ts'
import {
  abortedMessage,
  deletedKeysMessage,
  NoRoomForMarkers,
  otherReplicaMessage,
  unknownKeysMessage,
} from './gap-incidents.ts'
import { type AuditedCopies, LogScan, ScanOutrun } from './log-scan.ts'
import { findLostMarkers, type LostMarkers } from './lost-markers.ts'

export interface GapGuardOptions extends RepairParts {
  readonly copies: AuditedCopies
  readonly sourceTopicId: Uuid
  readonly metrics: PartitionMetrics
  readonly audits: AuditQueue
  /** The strictest settings that the mirror topic has had. The source's may have been relaxed after a loss. */
  readonly compaction: () => Compaction
  readonly followsLogStart: () => boolean
  readonly clock: Clock
  readonly logger: Logger
}

/** The verified batches of a response, and the log that they continue. */
export interface Admission {
  readonly verified: VerifiedBatches
  readonly before: MirrorLogState
  /** The batches to append. The guard replaces them with a copy or a repair. */
  records: Buffer
  isRepaired: boolean
}

/** A topic that is not compacted now may have been. Its keys are checked only if that is cheap. */
const uncompactedOffsetsMax = 1_000_000
const configAgeMsMax = 1000
const refusals: ReadonlySet<SourceFailure> = new Set([
  'authorization',
  'unsupported-version',
  'unknown-topic',
  'protocol',
])

/**
 * `owed`: a gap was passed without a check of the keys, for lack of credit or because the source outruns audits. It
 * outlasts an interruption.
 */
type KeyCheck = 'done' | 'owed'

/** `of-other-replica`: it was measured at a replica that is no longer read, and that may itself have been behind. */
type LagEvidence = 'valid' | 'of-other-replica'

export class GapGuard {
  readonly #options: GapGuardOptions
  readonly #checkpoint: GapCheckpoint
  readonly #pace = new AuditPace()
  #coverage: Coverage = { kind: 'interrupted' }
  readonly #caughtUp: { readonly kind: 'verified'; sinceMs: number } = { kind: 'verified', sinceMs: 0 }
  #keys: KeyCheck = 'done'
  #lag: LagEvidence = 'valid'
  /** Set while the keys are checked without holding up the partition. */
  #background: BackgroundAudit | undefined
  #pending: PendingRepairs = { aborts: [], keys: [], timestamp: 0n }
  /** Offsets of markers and tombstones that the last audit saw ahead, descending. They may expire at any time. */
  #expected: number[] = []
  /** Deleted keys that were reported and have no room. */
  #unrepaired = 0
  #last: Pick<FetchedBatches, 'replica' | 'leaderEpoch' | 'isFromLeader'> | undefined
  #lastHighWatermark: number | undefined
  #sourceCompaction: { readonly value: Compaction; readonly atMs: number } | undefined

  constructor(options: GapGuardOptions) {
    this.#options = options
    this.#checkpoint = new GapCheckpoint(options)
  }

  /**
   * Call this after fetching or appending was interrupted. The next gap starts an audit, unless the checkpoint covers
   * it.
   */
  reset(): void {
    this.#pending = { aborts: [], keys: [], timestamp: 0n }
    this.#expected = []
    this.#coverage = { kind: 'interrupted' }
    this.#pace.reset()
    this.#background?.stop()
    this.#background = undefined
  }

  /** True if the partition has caught up, and no audit or repair is outstanding. */
  get isSettled(): boolean {
    const isAudited = this.#keys === 'done' && !this.#background && this.#expected.length === 0
    return this.#coverage === this.#caughtUp && isAudited && !this.#hasPendingRepairs
  }

  get #hasPendingRepairs(): boolean {
    return this.#pending.aborts.length + this.#pending.keys.length > 0
  }

  /** Rejects with NoRoomForMarkers, or if the source cannot be read. */
  admit(response: FetchedBatches, admission: Admission): Pending {
    const isSourceIdle = admission.records.length === 0 && response.highWatermark === this.#lastHighWatermark
    this.#follow(response)
    const checking = this.#checkStored(response, admission.before.logEndOffset)
    if (checking) return checking.then(this.#resume.bind(this, response, admission, isSourceIdle))
    return this.#resume(response, admission, isSourceIdle)
  }

  /** Takes up what was stored before an interruption, and the result of a background audit. */
  #resume(response: FetchedBatches, admission: Admission, isSourceIdle: boolean): Pending {
    if (this.#coverage.kind === 'interrupted') {
      this.#coverage = resumedCoverage(this.#checkpoint.safeAtMs())
      if (this.#checkpoint.uncheckedReplica !== undefined) this.#keys = 'owed'
    }
    if (this.#pace.onResponse(response)) this.#background ??= new BackgroundAudit(this.#options)
    return this.#background
      ? this.#tendBackground(response, admission, isSourceIdle)
      : this.#inspect(response, admission)
  }

  async #tendBackground(response: FetchedBatches, admission: Admission, isSourceIdle: boolean): Promise<void> {
    if (await this.#background?.conclude(admission.records)) this.#keys = 'done'
    if (this.#keys === 'owed')
      this.#background?.start(signal => this.#auditInBackground(response, signal), { isSourceIdle })
    await this.#inspect(response, admission)
  }

  #inspect(response: FetchedBatches, admission: Admission): Pending {
    const { before, verified, records } = admission
    const isOwed = this.#keys === 'owed' && catchesUp(response, admission) && !this.#background
    const isMissing = this.#expected.length > 0 && this.#missesExpected(records, verified)
    if (before.logStartOffset === before.logEndOffset && this.#options.copies.log.openTransactions().length === 0) {
      this.reset()
      this.#coverage = { kind: 'verified', sinceMs: response.receivedMs }
      this.#keys = 'done'
    } else if (isOwed || isMissing || verified.hasGaps)
      return this.#auditIfExposed(response, admission, { isOwed, isMissing })
    return this.#pass(response, admission)
  }

  async #auditIfExposed(
    response: FetchedBatches,
    admission: Admission,
    { isOwed, isMissing }: { readonly isOwed: boolean; readonly isMissing: boolean },
  ): Promise<void> {
    const keep = (): Buffer => {
      admission.records = Buffer.from(admission.records)
      response.release?.()
      return admission.records
    }
    if (isOwed || isMissing || (await this.#isExposed(response))) {
      const isUrgent = isMissing && this.#pace.takeUrgentAudit()
      const isDue = catchesUp(response, admission) || isUrgent || this.#pace.hasCredit
      await this.#audit(keep(), response, !this.#background && isDue)
    } else if (this.#coverage.kind === 'checkpoint' && this.#options.copies.log.openTransactions().length > 0) {
      // Markers are cheap to check. A lost one proves that delete.retention.ms was lower for a while.
      await this.#compare(keep(), response, false)
      if (this.#pending.aborts.length > 0) await this.#audit(admission.records, response, true)
      this.#coverage = withMarkersChecked(this.#coverage)
    }
    await this.#pass(response, admission)
  }

  #pass(response: FetchedBatches, admission: Admission): Pending {
    this.#pace.onMirrored(admission.records.length)
    if (catchesUp(response, admission)) this.#onCaughtUp(response.receivedMs)
    const storing = this.#store(response, admission)
    // Placeholders are no offset gaps, but the audit has counted them as room for its repairs.
    return admission.verified.hasGaps || this.#hasPendingRepairs ? this.#repair(admission, storing) : storing
  }

  async #repair(admission: Admission, storing: Pending): Promise<void> {
    await storing
    const { records, before } = admission
    const filled = this.#hasPendingRepairs ? fillGaps(records, before.logEndOffset, this.#pending) : records
    admission.records = (await this.#background?.repair(filled)) ?? filled
    admission.isRepaired = admission.records !== records
  }

  #onCaughtUp(sinceMs: number): void {
    this.#caughtUp.sinceMs = sinceMs
    this.#coverage = this.#caughtUp
    this.#lag = 'valid'
    this.#pace.onCaughtUp()
  }

  /** Notes where the response came from. */
  #follow(response: FetchedBatches): void {
    const { replica, leaderEpoch, isFromLeader, highWatermark } = response
    const last = this.#last
    // Each replica of the source is compacted on its own.
    if (leaderEpoch !== last?.leaderEpoch || replica !== last.replica) this.reset()
    const hasLeftFollower = last && !last.isFromLeader && last.replica !== replica
    if (hasLeftFollower || this.#checkpoint.isOfOtherReplica(response)) this.#lag = 'of-other-replica'
    if (last?.replica !== replica || last.leaderEpoch !== leaderEpoch || last.isFromLeader !== isFromLeader)
      this.#last = { replica, leaderEpoch, isFromLeader }
    this.#lastHighWatermark = highWatermark
  }

  #checkStored(response: FetchedBatches, logEndOffset: number): Pending {
    const { replica } = response
    const unchecked = this.#checkpoint.uncheckedReplica
    if (unchecked === undefined || unchecked === replica) return this.#checkpoint.validate(response, logEndOffset)
    return this.#options.report('lost_tombstone', otherReplicaMessage(unchecked, replica))
  }

  /** A gap may be passed only after the stored state stops claiming that it is checked. */
  #store(response: FetchedBatches, admission: Admission): Pending {
    const { copies, compaction } = this.#options
    const coverage = this.#coverage
    if (this.#keys === 'owed') return this.#checkpoint.saveUnchecked(response.replica)
    if (this.#hasPendingRepairs || this.#checkpoint.uncheckedReplica !== undefined) return this.#checkpoint.revoke()
    const settings = compaction()
    if (!settings.isCompacted) return undefined
    const { logStartOffset, logEndOffset } = copies.log.state()
    if (logStartOffset === logEndOffset || this.#expected.length > 0 || !('sinceMs' in coverage)) return undefined
    // Whatever the leader lacked then is new on every replica. A follower may have been behind.
    const replica = catchesUp(response, admission) && response.isFromLeader ? ANY_REPLICA : response.replica
    this.#checkpoint.offer(
      { atMs: coverage.sinceMs, offset: admission.verified.nextOffset, replica, leaderEpoch: response.leaderEpoch },
      settings,
    )
    return undefined
  }

  /** Aborts the transactions that may have ended between the mirror's log end and `next`, which the source deleted. */
  async closeDeleted({ earliest, next }: { earliest: number; next: number }): Promise<void> {
    const { copies, ledger, clock, compaction, followsLogStart, report } = this.#options
    const state = copies.log.state()
    const { logStartOffset, logEndOffset, leaderEpoch } = state
    // A log that restarts at `next` forgets its producers.
    if (restartsAt(state, next)) return
    if (logStartOffset < logEndOffset && compaction().isCompacted && !followsLogStart())
      await report('lost_tombstone', unknownKeysMessage(earliest))
    if (copies.log.openTransactions().length === 0) return
    const scan = new LogScan(copies, earliest, Buffer.alloc(0))
    const markers = await this.#queued(0, () => findLostMarkers(scan, { deletedTo: next, mayHaveExpired: true }))
    await this.#reportMarkers(markers, logEndOffset)
    if (markers.aborts.length === 0) return
    const timestamp = (await lastTimestamp(copies)) ?? BigInt(clock.nowMs())
    const pending = { aborts: [...markers.aborts], keys: [], timestamp }
    const batches = fillGap({ from: logEndOffset, to: next, leaderEpoch }, pending)
    await ledger.extend([], state)
    await appendBatches(copies.log, Buffer.concat(batches), state)
    await copies.log.flush()
  }

  #missesExpected(records: Buffer, { nextOffset, hasGaps }: VerifiedBatches): boolean {
    const passed = this.#expected.splice(this.#expected.findLastIndex(offset => offset >= nextOffset) + 1)
    const { logEndOffset } = this.#options.copies.log.state()
    const due = new Set(passed.filter(offset => offset >= logEndOffset))
    if (!hasGaps || due.size === 0) return false
    for (const header of batchesIn(records)) for (const { offset } of recordsIn(records, header)) due.delete(offset)
    return due.size > 0
  }

  async #isExposed({ receivedMs }: FetchedBatches): Promise<boolean> {
    const { deleteRetentionMs } = await this.#compaction()
    return mayHaveExpired(this.#coverage, receivedMs, deleteRetentionMs)
  }

  async #compaction(): Promise<Compaction> {
    const { copies, compaction, clock } = this.#options
    if (!this.#sourceCompaction || clock.monotonicMs() - this.#sourceCompaction.atMs >= configAgeMsMax) {
      const configs = await copies.source.describeTopicConfigs([copies.sourceTopic], copies.signal).catch(error => {
        // Mirroring does not depend on DescribeConfigs, which the source may deny or lack. After any other error,
        // the default would pass for the source's delete.retention.ms, and a gap could go unchecked.
        if (!(error instanceof SourceError) || !refusals.has(error.failure)) throw error
      })
      const value = compactionOf(key => configs?.get(copies.sourceTopic)?.get(key)?.value)
      this.#sourceCompaction = { value, atMs: clock.monotonicMs() }
    }
    return stricterOf(this.#sourceCompaction.value, compaction())
  }

  /** Compares the mirror with the source before a gap is passed. Without `withKeys`, the keys are checked later. */
  async #audit(fetched: Buffer, response: FetchedBatches, withKeys: boolean): Promise<void> {
    this.#keys = 'owed'
    this.#coverage = withMarkersChecked(this.#coverage)
    try {
      if (withKeys) return await this.#compare(fetched, response, true)
    } catch (error) {
      if (!(error instanceof ScanOutrun)) throw error
      this.#background ??= new BackgroundAudit(this.#options)
    }
    this.#background?.gapPassed()
    if (this.#options.copies.log.openTransactions().length > 0) await this.#compare(fetched, response, false)
  }

  async #compare(fetched: Buffer, response: FetchedBatches, withKeys: boolean): Promise<void> {
    const { copies, metrics, clock } = this.#options
    const { highWatermark, replica, receivedMs } = response
    const onSourceRead = (offset: number) => {
      metrics.auditOffset = offset
    }
    const result = await this.#queued(fetched.length, async () =>
      auditGaps({ ...copies, replica }, { ...(await this.#request(response, withKeys)), fetched, onSourceRead }),
    )
    const { markers, tombstones, timestamp, scan } = result
    await this.#reportMarkers(markers, scan.mirrorEnd)
    this.#pending = { aborts: [...markers.aborts], keys: await this.#reportKeys(result), timestamp }
    this.#expected = [...markers.reliesOn, ...(tombstones?.reliesOn ?? this.#expected)].sort((a, b) => b - a)
    if (!withKeys) return
    this.#pace.onAudited(scan.sourceBytes)
    this.#coverage = { kind: 'verified', sinceMs: receivedMs }
    this.#keys = 'done'
    const durationMs = clock.monotonicMs() - receivedMs
    if (2 * durationMs >= (await this.#compaction()).deleteRetentionMs)
      this.#pace.onSlowAudit({ durationMs, highWatermark })
  }

  #auditInBackground(response: FetchedBatches, signal: AbortSignal): Promise<AuditResult> {
    const { copies, audits } = this.#options
    const { replica, leaderEpoch, logStartOffset } = response
    return audits.run(0, signal, async () => {
      const request = await this.#request({ leaderEpoch, logStartOffset }, true)
      // The mirror may have caught up since, so its lag no longer says whether tombstones can have expired.
      const late = { fetched: Buffer.alloc(0), lagMs: Number.POSITIVE_INFINITY, onSourceRead: () => {} }
      return await auditGaps({ ...copies, replica, signal }, { ...request, ...late })
    })
  }

  async #request(
    { leaderEpoch, logStartOffset }: Pick<FetchedBatches, 'leaderEpoch' | 'logStartOffset'>,
    withKeys: boolean,
  ): Promise<Omit<AuditRequest, 'fetched' | 'onSourceRead'>> {
    const { metrics, clock, sourceTopicId } = this.#options
    const { isCompacted, deleteRetentionMs } = await this.#compaction()
    const nowMs = clock.monotonicMs()
    const lagMs = this.#lag === 'valid' ? metrics.lagsAt(nowMs).lagMs : null
    return {
      origin: { topicId: sourceTopicId, leaderEpoch, logStartOffset },
      keys: withKeys ? this.#keysToCheck(isCompacted) : 'none',
      deleteRetentionMs,
      lagMs: this.#coverage.kind === 'checkpoint' ? nowMs - this.#coverage.sinceMs : lagMs,
      nowMs: clock.nowMs(),
    }
  }

  #keysToCheck(isCompacted: boolean): AuditRequest['keys'] {
    const { copies, followsLogStart } = this.#options
    const { logStartOffset, logEndOffset } = copies.log.state()
    if (isCompacted) return followsLogStart() ? 'shared' : 'all'
    return logEndOffset - logStartOffset <= uncompactedOffsetsMax ? 'shared' : 'none'
  }

  async #queued<T>(bytes: number, audit: () => Promise<T>): Promise<T> {
    const { metrics, audits, copies } = this.#options
    metrics.isAuditing = true
    try {
      return await audits.run(bytes, copies.signal, audit)
    } finally {
      metrics.isAuditing = false
      metrics.auditOffset = undefined
    }
  }

  async #reportMarkers({ aborts, fits }: LostMarkers, end: number): Promise<void> {
    if (!fits) throw new NoRoomForMarkers(aborts, end)
    const fresh = aborts.filter(one => !this.#pending.aborts.some(known => known.producerId === one.producerId))
    if (fresh.length > 0) await this.#options.report('lost_marker', abortedMessage(fresh, end))
  }

  /** Resolves to the keys to delete. None may be left over: a later gap could follow a new value of the key. */
  async #reportKeys({ tombstones, markers, scan }: AuditResult): Promise<Buffer[]> {
    const { report } = this.#options
    if (!tombstones) return this.#pending.keys.slice(Math.max(0, markers.aborts.length - this.#pending.aborts.length))
    const { deleted, unknown, room } = tombstones
    const keys = tombstones.keys.slice(0, Math.max(0, room - markers.aborts.length))
    const unrepaired = deleted - keys.length
    if (keys.length > this.#pending.keys.length || unrepaired > this.#unrepaired)
      await report('lost_tombstone', deletedKeysMessage({ deleted, repaired: keys.length, end: scan.mirrorEnd }))
    if (unknown > 0) await report('lost_tombstone', unknownKeysMessage(scan.sourceStart))
    this.#unrepaired = unrepaired
    return keys
  }
}

const catchesUp = ({ highWatermark }: FetchedBatches, { verified }: Admission): boolean =>
  verified.nextOffset >= highWatermark
