/** Knows, without waiting, in which topics a search by time fails. The health of a mirror reports them. */
import type { Clock } from '../../../../core/async/clock.ts'
import { SerialQueue } from '../../../../core/async/serial-queue.ts'
import { listed } from '../../../../core/listed.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import type { ClientAppender } from '../append/writer-ports.ts'

interface Check {
  failsAtMs: number | undefined
  dueAtMs: number
  intervalMs: number
}

/** The interval doubles while searches work, because a log that has passed a check rarely fails a later one. */
const INTERVAL_MS_MIN = 5000
const INTERVAL_MS_MAX = 3_600_000
const FAILING_INTERVAL_MS = 15_000

export class SearchWatch {
  readonly #appender: Pick<ClientAppender, 'failingSearch'>
  readonly #clock: Clock
  readonly #topics = new Map<Uuid, Check[]>()
  readonly #reads = new SerialQueue()

  constructor(appender: Pick<ClientAppender, 'failingSearch'>, clock: Clock) {
    this.#appender = appender
    this.#clock = clock
  }

  /** Names the partitions and the remedy, by the last results. It starts the checks that are due. */
  warning(topicId: Uuid, partitionCount: number): string | undefined {
    const checks = this.#topics.getOrInsertComputed(topicId, () => [])
    while (checks.length < partitionCount)
      checks.push({ failsAtMs: undefined, dueAtMs: Number.NEGATIVE_INFINITY, intervalMs: INTERVAL_MS_MIN })
    for (const [partition, check] of checks.entries())
      if (this.#clock.monotonicMs() >= check.dueAtMs) void this.#check(topicId, partition, check)
    const failsAtMs = checks.find(check => check.failsAtMs !== undefined)?.failsAtMs
    if (failsAtMs === undefined) return undefined
    const partitions = checks.flatMap((check, partition) => (check.failsAtMs === undefined ? [] : partition))
    return (
      `a search by time, such as for timestamp ${failsAtMs}, finds no offset in partition ${listed(partitions)}, ` +
      'because deleted fillers or markers in the first segment are newer than its records. Replace every replica ' +
      'with kafka-reassign-partitions, since a new replica copies only what was not deleted. ' +
      'A mirror can also be deleted and created again'
    )
  }

  forget(topicId: Uuid): void {
    this.#topics.delete(topicId)
  }

  async #check(topicId: Uuid, partition: number, check: Check): Promise<void> {
    check.dueAtMs = Number.POSITIVE_INFINITY
    // A check that fails keeps the last result.
    let waitMs = FAILING_INTERVAL_MS
    try {
      check.failsAtMs = await this.#reads.run(() => this.#appender.failingSearch(topicId, partition))
      if (check.failsAtMs === undefined) {
        waitMs = check.intervalMs
        check.intervalMs = Math.min(INTERVAL_MS_MAX, 2 * waitMs)
      }
    } catch {}
    check.dueAtMs = this.#clock.monotonicMs() + waitMs
  }
}
