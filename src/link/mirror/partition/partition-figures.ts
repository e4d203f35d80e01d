/**
 * Live figures of one mirror partition, kept over stops and starts of its pipeline; views and other nodes read them as
 * a PartitionReport.
 */
import type { Uuid } from '../../../core/uuid.ts'
import type { PartitionReport } from '../../api/node-api.ts'
import type { MirrorLogState } from '../../ports/index.ts'
import { LagClock } from './lag-clock.ts'
import { minIsrProblem, readableEnd } from './min-isr.ts'

/** What happened to a partition that an operator should be able to count. */
export const incidentKinds = [
  'out_of_range',
  'lost_marker',
  'lost_tombstone',
  'truncation',
  'topic_id_changed',
  'corruption',
  'fork',
  'foreign_write',
  'stalled',
  'fence_changed',
  'config_changed',
  'taken_away',
  'group_beyond_end',
] as const

export type IncidentKind = (typeof incidentKinds)[number]

export class PartitionFigures {
  readonly partition: number
  readonly lag = new LagClock()
  mirroredBytes = 0
  mirroredBatches = 0
  /** Where the last answered fetch left the mirror; -1 = never fetched. */
  lastSourceFetchOffset = -1
  /** Wall clock of the last answer with something new in it. */
  lastFetchTimeMs: number | undefined
  /** What the watchdog found at this log end; it is over as soon as the end moves. */
  stall: { readonly logEnd: number; readonly message: string } | undefined
  /** The partition waits while it is compared with its source. */
  isAuditing = false
  /** The source offset that the comparison is reading. */
  auditOffset: number | undefined
  /** How often a trouble was met. */
  troublesSeen = 0
  #trouble: string | undefined
  /** The source is being asked and has answered. */
  #asked = false
  /** Monotonic time since when the source does not answer; undefined while it does. */
  silentSinceMs: number | undefined
  /** Offsets that became a hole because the source deleted them before they were mirrored. */
  lostOffsets = 0
  #log: { state(): MirrorLogState } | undefined
  #lastStableOffset: number | undefined

  constructor(partition: number) {
    this.partition = partition
  }

  /** What keeps the partition from going on, while it does. */
  get trouble(): string | undefined {
    return this.#trouble
  }

  set trouble(trouble: string | undefined) {
    this.#trouble = trouble
    if (trouble !== undefined) this.troublesSeen++
  }

  /** The trouble, or else that nothing moves although there is none. */
  get reason(): string | undefined {
    if (this.isAuditing) {
      const progress = this.auditOffset === undefined ? '' : ` (reading source offset ${this.auditOffset})`
      return `checking whether the source removed markers or tombstones before they were mirrored${progress}`
    }
    const log = this.logState()
    const stall = this.stall?.logEnd === log?.logEndOffset ? this.stall?.message : undefined
    return this.trouble ?? (log && minIsrProblem(log)) ?? stall
  }

  attach(log: { state(): MirrorLogState } | undefined): void {
    this.#log = log
  }

  logState(): MirrorLogState | undefined {
    return this.#log?.state()
  }

  /** An answer arrived and what it brought is appended. Both ends are from the same moment. */
  answered(answer: {
    highWatermark: number
    lastStableOffset: number
    receivedMs: number
    wallClockMs: number
    logEndOffset: number
  }): void {
    // An old broker does not tell it.
    this.#lastStableOffset = answer.lastStableOffset < 0 ? undefined : answer.lastStableOffset
    this.lag.seen(answer.highWatermark, answer.receivedMs)
    const log = this.logState()
    this.lag.reached(log?.underMinIsr ? log.highWatermark : answer.logEndOffset)
    this.lastSourceFetchOffset = answer.logEndOffset
    this.lastFetchTimeMs = answer.wallClockMs
    this.#asked = true
    this.silentSinceMs = undefined
    this.trouble = undefined
  }

  /** Nobody asks the source any more (pause, failure, stop). */
  unasked(atMs: number): void {
    const log = this.logState()
    if (this.#asked && this.silentSinceMs === undefined && log) this.lag.silentFrom(atMs, readableEnd(log))
    this.#asked = false
    this.silentSinceMs = undefined
  }

  /** The source's leader did not answer. */
  silent(message: string, atMs: number): void {
    this.trouble = message
    if (this.silentSinceMs !== undefined) return
    this.silentSinceMs = atMs
    const log = this.logState()
    if (log) this.lag.silentFrom(atMs, readableEnd(log))
  }

  /** Both from the same moment. */
  lagsAt(atMs: number): Pick<PartitionReport, 'lag' | 'lagMs'> {
    const log = this.logState()
    if (!log) return { lag: null, lagMs: null }
    const end = readableEnd(log)
    // An answer about other partitions, or that there is no such topic any more, says nothing of what this one has.
    const answering = this.#asked && this.silentSinceMs === undefined && this.#trouble === undefined
    return { lag: this.lag.lag(end), lagMs: this.lag.lagMs(end, { atMs, answering }) }
  }

  /** As other nodes are told. */
  report(topicId: Uuid, atMs: number): PartitionReport {
    const log = this.logState()
    const end = log && readableEnd(log)
    const stable = this.#lastStableOffset
    return {
      topicId,
      partition: this.partition,
      ...this.lagsAt(atMs),
      lastSourceFetchOffset: this.lastSourceFetchOffset,
      logStartOffset: log?.logStartOffset ?? null,
      logEndOffset: log?.logEndOffset ?? null,
      sourceHighWatermark: this.lag.highWatermark ?? null,
      sourceLastStableOffset: stable ?? null,
      stableLag: end === undefined || stable === undefined ? null : Math.max(0, stable - end),
      mirroredBytes: this.mirroredBytes,
      mirroredBatches: this.mirroredBatches,
      lastFetchTimeMs: this.lastFetchTimeMs ?? null,
      reason: this.reason ?? null,
      silentMs: this.silentSinceMs === undefined ? null : Math.max(0, Math.round(atMs - this.silentSinceMs)),
    }
  }
}

/** How often which kind of incident happened on this node since it started; /metrics reads it. */
export class IncidentCounts {
  readonly #counts = new Map<IncidentKind, number>(incidentKinds.map(kind => [kind, 0]))

  count(kind: IncidentKind): void {
    this.#counts.set(kind, (this.#counts.get(kind) ?? 0) + 1)
  }

  all(): ReadonlyMap<IncidentKind, number> {
    return this.#counts
  }
}
