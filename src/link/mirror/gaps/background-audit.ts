/**
 * Checks the keys of a mirror partition while it keeps mirroring. This takes over when an audit lasts so long that a
 * live source removes more tombstones meanwhile, so that each audit would call for the next.
 */
import type { Clock } from '../../../core/async/clock.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Logger } from '../../../core/logger.ts'
import { batchesIn } from '../../../kafka/protocol/batches/batch-iteration.ts'
import type { RepairParts } from '../partition/repairs.ts'
import { fillGaps } from './fill-gaps.ts'
import type { AuditResult } from './gap-audit.ts'
import { passedKeysMessage, unknownKeysMessage } from './gap-incidents.ts'
import { type AuditedCopies, LogScan } from './log-scan.ts'
import { keyedRecords, keysLeftInMirror } from './lost-tombstones.ts'

export interface BackgroundAuditOptions extends Pick<RepairParts, 'report'> {
  readonly copies: AuditedCopies
  readonly clock: Clock
  readonly logger: Logger
}

/** Keys in Latin-1 that the source has deleted, and that the mirror has not written again below `checkedTo`. */
interface DeletedKeys {
  readonly keys: Set<string>
  checkedTo: number
  readonly timestamp: bigint
}

interface Finding extends DeletedKeys {
  /** Deleted keys beyond the memory limit. */
  readonly unlisted: number
  readonly audit: AuditResult
}

/** While the source is written, audits read it for a quarter of the time at most. */
const restFactor = 3
const restMsMin = 1000

export class BackgroundAudit {
  readonly #options: BackgroundAuditOptions
  readonly #stopping = new AbortController()
  #isRunning = false
  #hasFailed = false
  #restsUntilMs = Number.NEGATIVE_INFINITY
  /** The last audit that began covers every gap that the mirror has passed. */
  #isCurrent = false
  #finding: Finding | undefined
  #deleted: DeletedKeys | undefined

  constructor(options: BackgroundAuditOptions) {
    this.#options = options
  }

  stop(): void {
    this.#stopping.abort()
  }

  gapPassed(): void {
    this.#isCurrent = false
  }

  /** Starts an audit unless one is running, or the last one was too recent. Call it between appends. */
  start(audit: (signal: AbortSignal) => Promise<AuditResult>, { isSourceIdle }: { isSourceIdle: boolean }): void {
    const { clock, copies, logger } = this.#options
    const startMs = clock.monotonicMs()
    const isRested = startMs >= this.#restsUntilMs || (isSourceIdle && !this.#hasFailed)
    if (this.#isRunning || this.#finding || !isRested) return
    this.#isRunning = true
    this.#isCurrent = true
    this.#hasFailed = false
    const signal = AbortSignal.any([this.#stopping.signal, ...(copies.signal ? [copies.signal] : [])])
    void this.#run(audit, signal)
      .catch(error => {
        this.#hasFailed = true
        const { partition } = copies
        if (!signal.aborted)
          logger.warn('the check for lost tombstones failed and will be repeated', {
            partition,
            error: messageOf(error),
          })
      })
      .finally(() => {
        const nowMs = clock.monotonicMs()
        this.#restsUntilMs = nowMs + Math.max(restMsMin, restFactor * (nowMs - startMs))
        this.#isRunning = false
      })
  }

  async #run(run: (signal: AbortSignal) => Promise<AuditResult>, signal: AbortSignal): Promise<void> {
    const audit = await run(signal)
    if (!audit.markers.fits) throw new Error('transactions ended while the source was read')
    const { keys: listed = [], deleted = 0 } = audit.tombstones ?? {}
    const scan = this.#mirrorScan(signal)
    const { keys, isCertain } = await keysLeftInMirror(scan, listed, audit.scan.mirrorEnd)
    this.#isCurrent &&= isCertain
    const { timestamp } = audit
    this.#finding = { keys, checkedTo: scan.mirrorEnd, timestamp, unlisted: deleted - listed.length, audit }
  }

  /** Reports what a finished audit has found. Resolves to true if no gap is left to check. */
  async conclude(fetched: Buffer): Promise<boolean> {
    const { report } = this.#options
    const finding = this.#finding
    if (!finding) return false
    const { keys, checkedTo, timestamp, unlisted, audit } = finding
    const deleted = { keys, checkedTo, timestamp }
    const found = keys.size
    await this.#dropRewritten(deleted, fetched)
    // The record that dropped a key may be aborted yet.
    this.#isCurrent &&= keys.size === found
    if (unlisted > 0 || [...keys].some(key => !this.#deleted?.keys.has(key)))
      await report('lost_tombstone', passedKeysMessage({ deleted: keys.size + unlisted, end: audit.scan.mirrorEnd }))
    if (audit.tombstones?.unknown) await report('lost_tombstone', unknownKeysMessage(audit.scan.sourceStart))
    this.#deleted = deleted
    this.#finding = undefined
    return this.#isCurrent
  }

  /** The batches with tombstones at their free offsets. Undefined if no key waits for one. */
  async repair(batches: Buffer): Promise<Buffer | undefined> {
    const deleted = this.#deleted
    if (!deleted) return undefined
    await this.#dropRewritten(deleted, batches)
    if (deleted.keys.size === 0) return undefined
    const keys = Array.from(deleted.keys, key => Buffer.from(key, 'latin1'))
    const { logEndOffset } = this.#options.copies.log.state()
    const filled = fillGaps(batches, logEndOffset, { aborts: [], keys, timestamp: deleted.timestamp })
    this.#deleted = { ...deleted, keys: new Set(keys.map(key => key.toString('latin1'))) }
    return filled
  }

  /** A tombstone must not follow a new value of its key. */
  async #dropRewritten(deleted: DeletedKeys, fetched: Buffer): Promise<void> {
    if (deleted.keys.size === 0) return
    const { copies } = this.#options
    const scan = this.#mirrorScan(copies.signal)
    for await (const batch of scan.mirror(Math.max(deleted.checkedTo, copies.log.state().logStartOffset)))
      for (const { key } of keyedRecords(batch)) deleted.keys.delete(key)
    for (const header of batchesIn(fetched))
      for (const { key } of keyedRecords({ header, buffer: fetched })) deleted.keys.delete(key)
    deleted.checkedTo = scan.mirrorEnd
  }

  #mirrorScan(signal: AbortSignal | undefined): LogScan {
    return new LogScan({ ...this.#options.copies, signal }, 0, Buffer.alloc(0))
  }
}
