/**
 * Measures, just before the write block, how long the source's producers pause. A DENY does not bind super users or
 * Amazon MSK's IAM identities, and Kafka does not report who they are. The only evidence that it binds the producers is
 * that they wrote steadily before it, and are silent after it for longer than they paused. Each recently written
 * topic needs such a producer, because the producers of one topic prove nothing about those of another.
 */
import { mapBounded } from '../../../core/async/bounded-work.ts'
import { type CutoverLink, sourceTopicsOf } from './cutover-link.ts'

export const OBSERVATION_MS = 3000
/** A cutover with a shorter timeout does not observe the producers. */
export const OBSERVING_TIMEOUT_MS_MIN = 3 * OBSERVATION_MS
/** After a longer pause of any producer, a short silence proves nothing. */
const PAUSE_MS_MAX = 1500
/** A producer that has been silent for longer is also missed by the quiet period of a cutover without a block. */
const RECENT_MS = 10_000
/** A producer that rotates through many topics counts for those that it wrote this recently. */
const ROTATION_MS = 60_000
const TOPICS_AT_ONCE = 256
/** The writer that stands for all producers, including those without a producer id. */
const ALL = -1n

/** `silenceMs` is how long the source must be silent to show that the producers have stopped. */
export type Pace = { readonly kind: 'steady'; readonly silenceMs: number } | { readonly kind: 'unsteady' }

export class WriterPace {
  readonly #writers = new Map<bigint, { position: number; changedMs: number | undefined }>()
  readonly #topics = new Map<string, { end: string; changedMs: number; longestPauseMs: number }>()
  /** The source topics that were written before or during the observation. */
  #written = new Set<string>()
  #firstPollMs: number | undefined
  #longestPauseMs = 0

  get hasBegun(): boolean {
    return this.#firstPollMs !== undefined
  }

  /** Returns undefined until it has observed enough. */
  async poll(link: CutoverLink): Promise<Pace | undefined> {
    if (!this.hasBegun) this.#written = await recentlyWritten(link)
    if (this.#written.size === 0) return { kind: 'unsteady' }
    const { source, clock, signal } = link
    const topics = sourceTopicsOf(link)
    const [ends, timestamps] = await Promise.all([
      source.admin.logEndOffsets(topics, signal),
      source.admin.lastTimestamps(topics, signal),
    ])
    const nowMs = clock.monotonicMs()
    const total = [...ends.values()].flat().reduce((sum, end) => sum + end, 0)
    this.#observe(ALL, total, { nowMs, isActive: true })
    for (const [producerId, timestampMs] of timestamps)
      this.#observe(producerId, timestampMs, { nowMs, isActive: Math.abs(clock.nowMs() - timestampMs) < RECENT_MS })
    for (const [topic, offsets] of ends) this.#observeTopic(topic, offsets.join(), nowMs)
    this.#firstPollMs ??= nowMs
    if (this.#longestPauseMs > PAUSE_MS_MAX) return { kind: 'unsteady' }
    if (nowMs - this.#firstPollMs < OBSERVATION_MS) return undefined
    const pauses = await mapBounded([...this.#written], TOPICS_AT_ONCE, topic => this.#pauseOf(link, topic))
    const pauseMs = pauses.reduce((longest, ms) => Math.max(longest, ms), this.#longestPauseMs)
    return pauseMs > PAUSE_MS_MAX ? { kind: 'unsteady' } : { kind: 'steady', silenceMs: Math.ceil(2 * pauseMs) }
  }

  /** The longest pause of the topic, or of the steady producers if one of them writes it. */
  async #pauseOf({ source, clock, signal }: CutoverLink, topic: string): Promise<number> {
    const pauseMs = this.#topics.get(topic)?.longestPauseMs ?? Number.POSITIVE_INFINITY
    if (pauseMs <= this.#longestPauseMs) return pauseMs
    for (const [producerId, timestampMs] of await source.admin.lastTimestamps([topic], signal))
      if (this.#writers.get(producerId)?.changedMs !== undefined && Math.abs(clock.nowMs() - timestampMs) < ROTATION_MS)
        return this.#longestPauseMs
    return pauseMs
  }

  #observeTopic(topic: string, end: string, nowMs: number): void {
    const last = this.#topics.get(topic)
    if (last?.end === end) last.longestPauseMs = Math.max(last.longestPauseMs, nowMs - last.changedMs)
    else this.#topics.set(topic, { end, changedMs: nowMs, longestPauseMs: last?.longestPauseMs ?? 0 })
    if (last && last.end !== end) this.#written.add(topic)
  }

  #observe(writer: bigint, position: number, { nowMs, isActive }: { nowMs: number; isActive: boolean }): void {
    const last = this.#writers.get(writer)
    if (last?.position !== position)
      this.#writers.set(writer, { position, changedMs: isActive || this.hasBegun ? nowMs : undefined })
    else if (last.changedMs !== undefined) this.#longestPauseMs = Math.max(this.#longestPauseMs, nowMs - last.changedMs)
  }
}

/** Includes the topics that could not be checked. */
async function recentlyWritten(link: CutoverLink): Promise<Set<string>> {
  const rows = await link.previewPromote({ isPoll: true })
  const idle = new Set(
    rows
      .filter(row => row.errorCode === null && row.sourceLastWriteAgeMs === undefined)
      .map(row => row.mirrorTopicName),
  )
  return new Set(link.mirrors.filter(({ mirrorTopic }) => !idle.has(mirrorTopic)).map(({ sourceTopic }) => sourceTopic))
}
