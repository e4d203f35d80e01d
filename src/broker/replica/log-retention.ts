/** Periodically deletes old segments of led partitions, by `retention.ms` and `retention.bytes`. */

import type { Clock, Timer } from '../../core/async/clock.ts'
import { repeat } from '../../core/async/clock.ts'
import { messageOf } from '../../core/errors.ts'
import type { Logger } from '../../core/logger.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { RetentionEvidence } from '../../core/vocabulary/evidence.ts'
import type { RetentionRefusal } from '../../core/vocabulary/retention-limits.ts'
import { type BoundedRetention, stillApplies } from '../../core/vocabulary/retention-limits.ts'
import {
  CHECKED_BYTES,
  checkRetention,
  type PlannedDeletion,
  type RetentionVerdict,
} from '../../kafka/client/retention-check.ts'
import { LogError } from '../log/log-error.ts'
import { batchReader } from './log-batches.ts'
import { isStorageFailure } from './log-failure.ts'
import type { Partition } from './partition.ts'
import { deleteBelow } from './remove-records.ts'
import type { RetentionGate } from './retention-gate.ts'
import { bytesFrom, expiredEnd } from './tail/tail-retention.ts'

export interface LogRetentionOptions {
  readonly replicas: {
    readonly partitions: Iterable<Partition>
    storageFailed(partition: Partition, error: unknown): void
  }
  readonly gate: RetentionGate
  readonly onRefused: (topicId: Uuid, refusal: RetentionRefusal) => Promise<void>
  /** `log.retention.check.interval.ms` */
  readonly intervalMs: number
  readonly clock: Clock
  readonly logger: Logger
}

interface Decision {
  readonly endOffset: number
  /** Undefined for a tail. */
  readonly ofSegments: RetentionEvidence | undefined
}

/** Kafka's delay before the first check. */
const FIRST_DELAY_MS = 30_000
/** If the wall clock gains this much on the monotonic clock between checks, it was set or the machine was suspended. */
const CLOCK_JUMP_MS = 3_600_000
/**
 * Time-based retention pauses this long after a jump, so that the operator can fix the clock before data is deleted.
 */
const AFTER_JUMP_MS = 3_600_000

/** Handles one partition at a time, so that retention does not compete with requests for the disk. */
export class LogRetention {
  readonly #options: LogRetentionOptions
  readonly #logger: Logger
  readonly #timer: Timer
  #running: Promise<void> | undefined
  #closed = false
  #lastCheck: { readonly wallMs: number; readonly monotonicMs: number }
  #ageCountsFromMs = 0

  constructor(options: LogRetentionOptions) {
    this.#lastCheck = timesOf(options.clock)
    this.#options = options
    this.#logger = options.logger.child({ component: 'retention' })
    const sweep = (): Promise<void> => {
      this.#running = this.#sweep()
      return this.#running
    }
    this.#timer = repeat(options.clock, options.intervalMs, sweep, Math.min(FIRST_DELAY_MS, options.intervalMs))
  }

  /** Resolves when no deletion is in flight. */
  async close(): Promise<void> {
    this.#closed = true
    this.#timer.cancel()
    await this.#running
  }

  /** The time for time-based retention, or undefined after a forward clock jump. */
  #trustedTime(): number | undefined {
    const before = this.#lastCheck
    const now = timesOf(this.#options.clock)
    this.#lastCheck = now
    const jumpMs = now.wallMs - before.wallMs - (now.monotonicMs - before.monotonicMs)
    if (jumpMs > CLOCK_JUMP_MS) {
      this.#ageCountsFromMs = now.monotonicMs + AFTER_JUMP_MS
      this.#logger.warn('the clock jumped forward; time-based retention is suspended for an hour', {
        jumpMs: Math.round(jumpMs),
      })
    } else if (jumpMs < -CLOCK_JUMP_MS) this.#ageCountsFromMs = now.monotonicMs
    return now.monotonicMs >= this.#ageCountsFromMs ? now.wallMs : undefined
  }

  async #sweep(): Promise<void> {
    const nowMs = this.#trustedTime()
    for (const partition of [...this.#options.replicas.partitions]) {
      if (this.#closed) return
      try {
        await this.#retain(partition, nowMs)
      } catch (error) {
        if (partition.unavailable) continue
        if (error instanceof LogError && isStorageFailure(error)) this.#options.replicas.storageFailed(partition, error)
        else this.#logger.warn('retention was not applied', { partition: partition.name, error: messageOf(error) })
      }
    }
  }

  /** Undefined if retention must delete nothing. */
  #limitsOf({ topicId, topic, index, settings, unavailable }: Partition): BoundedRetention | undefined {
    const { gate } = this.#options
    const { retentionMs, retentionBytes, deletes } = settings
    if (!deletes || unavailable) return undefined
    const own = { retentionMs, retentionBytes, endOffset: Number.POSITIVE_INFINITY }
    const limits = gate.isOrdinary(topicId, topic) ? own : gate.limitsOf(topicId, index)
    return limits && (limits.retentionMs >= 0 || limits.retentionBytes >= 0) ? limits : undefined
  }

  /** The decision can wait for a Kafka broker, so it is made outside the write queue. */
  async #retain(partition: Partition, nowMs: number | undefined): Promise<void> {
    const { leaderEpoch, truncations } = partition
    const limits = this.#limitsOf(partition)
    if (!limits) return
    // The decision is void if the limits have changed, or if other records may have taken these offsets.
    const isCurrent = (): boolean =>
      partition.leaderEpoch === leaderEpoch &&
      partition.truncations === truncations &&
      stillApplies(limits, this.#limitsOf(partition))
    const decision = await decide(partition, limits, nowMs)
    if (!decision) return
    const verdict = await this.#secondCheck(partition, { endOffset: decision.endOffset, limits, nowMs })
    if (!verdict) return
    if (verdict.kind === 'refused') {
      // The second check corrects the recorded sizes, and the log may have changed while it was reading.
      const again = isCurrent() ? await decide(partition, limits, nowMs) : undefined
      if (again && again.endOffset >= decision.endOffset && isCurrent()) await this.#report(partition, verdict.reason)
      return
    }
    // Only a local segment shows when its records were written.
    const evidence = decision.ofSegments ?? (verdict.kind === 'justified' ? verdict.evidence : undefined)
    if (!evidence) return
    await partition.writes.run(async () => {
      if (!isCurrent()) return
      await deleteBelow(partition, Math.min(evidence.endOffset, partition.highWatermark), evidence)
      partition.logStartMoved()
    })
  }

  /** Undefined if the log could not be read. */
  async #secondCheck(
    partition: Partition,
    planned: Pick<PlannedDeletion, 'endOffset' | 'limits' | 'nowMs'>,
  ): Promise<RetentionVerdict | undefined> {
    const { name, log, whole } = partition
    const keptBytes = () => bytesFrom(partition, planned.endOffset)
    const deletion = { ...planned, startOffset: log.logStartOffset, keptBytes }
    return await checkRetention({ read: batchReader(whole, CHECKED_BYTES) }, deletion).catch(error => {
      this.#logger.warn('retention was not applied', { partition: name, error: messageOf(error) })
      return undefined
    })
  }

  async #report({ topicId, index, name }: Partition, reason: string): Promise<void> {
    this.#logger.error(reason, { partition: name })
    await this.#options.onRefused(topicId, { partition: index, reason, repeatMs: this.#options.intervalMs })
  }
}

/** Undefined if nothing is to be deleted. */
async function decide(
  partition: Partition,
  { endOffset: bound, ...limits }: BoundedRetention,
  nowMs: number | undefined,
): Promise<Decision | undefined> {
  const { log, highWatermark } = partition
  const { isPartial } = log.tail
  const ofSegments = isPartial
    ? undefined
    : await log.retentionEvidence(Math.min(highWatermark, bound), { nowMs, limits })
  const endOffset = isPartial
    ? Math.min(bound, await expiredEnd(partition, limits, nowMs))
    : (ofSegments?.endOffset ?? 0)
  // After a drop, the local segments say nothing about the records before them.
  return endOffset <= log.logStartOffset || log.tail.isPartial !== isPartial ? undefined : { endOffset, ofSegments }
}

const timesOf = (clock: Clock) => ({ wallMs: clock.nowMs(), monotonicMs: clock.monotonicMs() })
