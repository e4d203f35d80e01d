/** Logs and counts the deletions of records on one node, each with its evidence. */
import type { Clock } from './async/clock.ts'
import type { Logger } from './logger.ts'
import type { RecordEvidence } from './vocabulary/evidence.ts'

export type DeletionReason = RecordEvidence['reason']

/** Thousands of partitions can repeat these every second, and they repeat what another log has decided. */
const ROUTINE = 10
const PERIODIC = 200

/** The info lines per minute. Further deletions are logged at debug level, and the next info line counts them. */
const LINES_MAX: Readonly<Record<DeletionReason, number>> = {
  source_log_start: ROUTINE,
  leader_log_start: ROUTINE,
  on_kafka_brokers: ROUTINE,
  fillers: ROUTINE,
  brokers_log_start: PERIODIC,
  retention_time: PERIODIC,
  retention_size: PERIODIC,
  delete_records: PERIODIC,
  topic_deleted: PERIODIC,
  replica_moved: PERIODIC,
  lost_range: Infinity,
  leader_divergence: Infinity,
  leader_log_end: Infinity,
  source_divergence: Infinity,
  lost_marker: Infinity,
  restore: Infinity,
  never_visible: Infinity,
  foreign_markers: Infinity,
  brokers_log_end: Infinity,
  follower_rewind: Infinity,
}
const WINDOW_MS = 60_000

export class DeletionLog {
  readonly #logger: Logger
  readonly #clock: Clock
  readonly #offsets = new Map(Object.keys(LINES_MAX).map(reason => [reason, 0]))
  readonly #windows = new Map<DeletionReason, { readonly endMs: number; deletions: number }>()

  constructor({ logger, clock }: { readonly logger: Logger; readonly clock: Clock }) {
    this.#logger = logger
    this.#clock = clock
  }

  /** The deleted offsets by reason. Every reason has an entry, so that a rate also shows the first deletion. */
  get offsetsTotal(): ReadonlyMap<string, number> {
    return this.#offsets
  }

  /** Call it once the offsets from `from` up to `to`, exclusive, are gone. */
  record(
    partition: string,
    { from, to }: { readonly from: number; readonly to: number },
    evidence: RecordEvidence,
  ): void {
    if (to <= from) return
    const { reason } = evidence
    this.#offsets.set(reason, (this.#offsets.get(reason) ?? 0) + to - from)
    const nowMs = this.#clock.monotonicMs()
    const last = this.#windows.get(reason)
    const window = last && nowMs < last.endMs ? last : { endMs: nowMs + WINDOW_MS, deletions: 0 }
    this.#windows.set(reason, window)
    const suppressed = last && last !== window ? last.deletions - LINES_MAX[reason] : 0
    this.#logger[++window.deletions > LINES_MAX[reason] ? 'debug' : 'info']('records deleted', {
      partition,
      firstOffset: from,
      lastOffset: to - 1,
      ...evidence,
      ...('reportedEnds' in evidence && { reportedEnds: Object.fromEntries(evidence.reportedEnds) }),
      ...(suppressed > 0 && { suppressed }),
    })
  }
}
