/** Periodically deletes old segments of led partitions, by `retention.ms` and `retention.bytes`. */

import type { Clock, Timer } from '../core/clock.ts'
import { repeat } from '../core/clock.ts'
import type { RetentionEvidence } from '../core/evidence.ts'
import type { Logger } from '../core/logger.ts'
import { isStorageFailure } from './log-failure.ts'
import type { Partition } from './partition.ts'
import { deleteBelow } from './remove-records.ts'
import type { RetentionGate } from './retention-gate.ts'
import { retainedFrom } from './tail/tail-retention.ts'

export interface LogRetentionOptions {
  readonly replicas: {
    readonly partitions: Iterable<Partition>
    storageFailed(partition: Partition, error: unknown): void
  }
  readonly gate: RetentionGate
  /** `log.retention.check.interval.ms` */
  readonly intervalMs: number
  readonly clock: Clock
  readonly logger: Logger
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
      if (!this.#isBounded(partition)) continue
      try {
        const limits = this.#options.gate.limitsOf(partition.topicId) ?? partition.settings
        const ofTail = partition.log.tail.isPartial ? await retainedFrom(partition, limits, nowMs) : undefined
        await partition.writes.run(() => this.#apply(partition, { nowMs, ofTail }))
      } catch (error) {
        if (!partition.unavailable && isStorageFailure(error)) this.#options.replicas.storageFailed(partition, error)
      }
    }
  }

  #isBounded({ topicId, settings }: Partition): boolean {
    const { retentionMs, retentionBytes } = this.#options.gate.limitsOf(topicId) ?? settings
    return settings.deletes && (retentionMs >= 0 || retentionBytes >= 0)
  }

  /**
   * Runs in the partition's write queue, so that the gate's result still holds when segments are deleted. A log whose
   * segments are not all here needs `ofTail`.
   */
  async #apply(
    partition: Partition,
    { nowMs, ofTail }: { nowMs: number | undefined; ofTail: RetentionEvidence | undefined },
  ): Promise<void> {
    const { topicId, topic, log, highWatermark } = partition
    if (partition.unavailable || !this.#options.gate.mayDelete(topicId, topic)) return
    const rules = { nowMs, limits: this.#options.gate.limitsOf(topicId) }
    const evidence = log.tail.isPartial ? ofTail : await log.retentionEvidence(highWatermark, rules)
    if (!evidence) return
    await deleteBelow(partition, Math.min(evidence.endOffset, highWatermark), evidence)
    partition.logStartMoved()
  }
}

const timesOf = (clock: Clock) => ({ wallMs: clock.nowMs(), monotonicMs: clock.monotonicMs() })
