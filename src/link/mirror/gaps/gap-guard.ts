/**
 * Keeps a mirror partition from passing an offset gap that hides a transaction marker or a tombstone. The mirror
 * partition hands it every fetch response before appending. A response without gaps costs no I/O and is not decoded.
 *
 * Nothing here is stored. An incident is durable before its repair is appended, and after a restart the next gap
 * starts an audit that finds whatever is still to repair.
 */
import type { Clock } from '../../../core/clock.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { batchesIn } from '../../../protocol/batches/batch-iteration.ts'
import { recordsIn } from '../../../protocol/batches/records-of.ts'
import { type FetchedBatches, SourceError } from '../../ports/index.ts'
import type { PartitionFigures } from '../partition/partition-figures.ts'
import type { RepairParts } from '../partition/repairs.ts'
import type { VerifiedBatches } from '../partition/verify-batches.ts'
import type { AuditQueue } from './audit-queue.ts'
import { type Compaction, compactionOf, stricterOf } from './compaction.ts'
import { fillGap, fillGaps, type PendingRepairs } from './fill-gaps.ts'
import { type AuditRequest, type AuditResult, auditGaps, lastTimestamp } from './gap-audit.ts'
import { abortedMessage, deletedKeysMessage, NoRoomForMarkers, unknownKeysMessage } from './gap-incidents.ts'
import { type AuditedCopies, LogScan } from './log-scan.ts'
import { findLostMarkers, type LostMarkers } from './lost-markers.ts'

export interface GapGuardOptions extends RepairParts {
  readonly copies: AuditedCopies
  readonly sourceTopicId: Uuid
  readonly figures: PartitionFigures
  readonly audits: AuditQueue
  /** The strictest settings that the mirror topic has had. The source's may have been relaxed after a loss. */
  readonly compaction: () => Compaction
  readonly settings: () => { readonly followLogStart: boolean }
  readonly clock: Clock
}

/** Repeated audits may read this much more than is mirrored. Otherwise catching up would take quadratic time. */
const creditBytesMax = 4 * 1024 * 1024
/** Audits without credit per catch-up, for an expected tombstone that is gone. Later there may be no gap to repair it in. */
const urgentAuditsMax = 3
/** A topic that is not compacted now may have been. Its keys are checked only if that is cheap. */
const uncompactedOffsetsMax = 1_000_000
const configAgeMsMax = 1000

export class GapGuard {
  readonly #options: GapGuardOptions
  #pending: PendingRepairs = { aborts: [], keys: [], timestamp: 0n }
  /** Offsets of markers and tombstones that the last audit saw ahead, descending. They may expire at any time. */
  #expected: number[] = []
  /** When the mirror last had everything or was audited. Nothing else expires within delete.retention.ms of that. */
  #safeAtMs = Number.NEGATIVE_INFINITY
  #creditBytes = creditBytesMax
  #urgentAudits = 0
  /** A gap was passed without a check of the keys, for lack of credit. */
  #owesKeys = false
  /** Deleted keys that were reported and have no room. */
  #unrepaired = 0
  #leaderEpoch: number | undefined
  #replica: number | undefined
  #sourceCompaction: { readonly value: Compaction; readonly atMs: number } | undefined

  constructor(options: GapGuardOptions) {
    this.#options = options
  }

  /** To be called when fetching or appending was interrupted. The next gap starts an audit. */
  reset(): void {
    this.#pending = { aborts: [], keys: [], timestamp: 0n }
    this.#expected = []
    this.#renew(Number.NEGATIVE_INFINITY)
  }

  #renew(safeAtMs: number): void {
    this.#safeAtMs = safeAtMs
    this.#creditBytes = creditBytesMax
    this.#urgentAudits = 0
  }

  /** The batches to append for a response. Rejects with NoRoomForMarkers, or if the source cannot be read. */
  async admit(response: FetchedBatches, verified: VerifiedBatches): Promise<{ records: Buffer; isRepaired: boolean }> {
    const { log } = this.#options.copies
    const { logStartOffset, logEndOffset } = log.state()
    // Each replica of the source is compacted on its own.
    if (response.leaderEpoch !== this.#leaderEpoch || response.replica !== this.#replica) this.reset()
    this.#replica = response.replica
    this.#leaderEpoch = response.leaderEpoch
    let records = response.records.subarray(0, verified.bytes)
    const isCaughtUp = verified.nextOffset >= response.highWatermark
    const isOwed = this.#owesKeys && isCaughtUp
    const isMissing = this.#missesExpected(records, verified)
    if (logStartOffset === logEndOffset && log.openTransactions().length === 0) {
      this.reset()
      this.#safeAtMs = response.receivedMs
    } else if (isOwed || isMissing || (verified.hasGaps && (await this.#isExposed(response)))) {
      records = Buffer.from(records)
      response.release?.()
      const isUrgent = isMissing && this.#urgentAudits++ < urgentAuditsMax
      await this.#audit(records, response, isCaughtUp || isUrgent || this.#creditBytes > 0)
    }
    this.#creditBytes = Math.min(creditBytesMax, this.#creditBytes + verified.bytes)
    if (isCaughtUp) this.#renew(response.receivedMs)
    const isRepaired = verified.hasGaps && this.#pending.aborts.length + this.#pending.keys.length > 0
    return { records: isRepaired ? fillGaps(records, logEndOffset, this.#pending) : records, isRepaired }
  }

  /** Aborts the transactions that may have ended between the mirror's log end and `next`, which the source deleted. */
  async closeDeleted({ earliest, next }: { earliest: number; next: number }): Promise<void> {
    const { copies, ledger, clock, compaction, settings, report } = this.#options
    const state = copies.log.state()
    const { logStartOffset, logEndOffset, leaderEpoch } = state
    // An empty log restarts at `next` without its producers.
    if (logStartOffset === logEndOffset) return
    if (compaction().isCompacted && !settings().followLogStart)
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
    await copies.log.append(Buffer.concat(batches), { expectedEndOffset: logEndOffset, leaderEpoch })
    await copies.log.flush()
  }

  #missesExpected(records: Buffer, { nextOffset, hasGaps }: VerifiedBatches): boolean {
    if (this.#expected.length === 0) return false
    const passed = this.#expected.splice(this.#expected.findLastIndex(offset => offset >= nextOffset) + 1)
    const { logEndOffset } = this.#options.copies.log.state()
    const due = new Set(passed.filter(offset => offset >= logEndOffset))
    if (!hasGaps || due.size === 0) return false
    for (const header of batchesIn(records)) for (const { offset } of recordsIn(records, header)) due.delete(offset)
    return due.size > 0
  }

  async #isExposed({ receivedMs }: FetchedBatches): Promise<boolean> {
    return 2 * (receivedMs - this.#safeAtMs) >= (await this.#compaction()).deleteRetentionMs
  }

  async #compaction(): Promise<Compaction> {
    const { copies, compaction, clock } = this.#options
    if (!this.#sourceCompaction || clock.monotonicMs() - this.#sourceCompaction.atMs >= configAgeMsMax) {
      const configs = await copies.source.describeTopicConfigs([copies.sourceTopic], copies.signal).catch(error => {
        // Mirroring does not depend on DescribeConfigs, which the source may deny or lack.
        if (!(error instanceof SourceError)) throw error
      })
      const value = compactionOf(key => configs?.get(copies.sourceTopic)?.get(key)?.value)
      this.#sourceCompaction = { value, atMs: clock.monotonicMs() }
    }
    return stricterOf(this.#sourceCompaction.value, compaction())
  }

  async #audit(fetched: Buffer, response: FetchedBatches, withKeys: boolean): Promise<void> {
    const { copies, figures, clock, sourceTopicId } = this.#options
    this.#owesKeys = true
    if (!withKeys && copies.log.openTransactions().length === 0) return
    figures.lag.seen(response.highWatermark, response.receivedMs)
    const result = await this.#queued(fetched.length, async () => {
      const { isCompacted, deleteRetentionMs } = await this.#compaction()
      return await auditGaps(
        { ...copies, replica: response.replica },
        {
          fetched,
          origin: {
            topicId: sourceTopicId,
            leaderEpoch: response.leaderEpoch,
            logStartOffset: response.logStartOffset,
          },
          keys: withKeys ? this.#keysToCheck(isCompacted) : 'none',
          deleteRetentionMs,
          lagMs: figures.lagsAt(clock.monotonicMs()).lagMs,
          nowMs: clock.nowMs(),
          onSourceRead: offset => {
            figures.auditOffset = offset
          },
        },
      )
    })
    const { markers, tombstones, timestamp, scan } = result
    await this.#reportMarkers(markers, scan.mirrorEnd)
    this.#pending = { aborts: [...markers.aborts], keys: await this.#reportKeys(result), timestamp }
    this.#expected = [...markers.reliesOn, ...(tombstones?.reliesOn ?? this.#expected)].sort((a, b) => b - a)
    if (!withKeys) return
    this.#creditBytes -= scan.sourceBytes
    this.#safeAtMs = response.receivedMs
    this.#owesKeys = false
  }

  #keysToCheck(isCompacted: boolean): AuditRequest['keys'] {
    const { copies, settings } = this.#options
    const { logStartOffset, logEndOffset } = copies.log.state()
    if (isCompacted) return settings().followLogStart ? 'shared' : 'all'
    return logEndOffset - logStartOffset <= uncompactedOffsetsMax ? 'shared' : 'none'
  }

  async #queued<T>(bytes: number, audit: () => Promise<T>): Promise<T> {
    const { figures, audits, copies } = this.#options
    figures.isAuditing = true
    try {
      return await audits.run(bytes, copies.signal, audit)
    } finally {
      figures.isAuditing = false
      figures.auditOffset = undefined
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
