/**
 * Measures, just before the write block, how long the source's producers pause. A DENY does not bind super users or
 * Amazon MSK's IAM identities, and Kafka does not report who they are. The only evidence that it binds the producers is
 * that they wrote steadily before it, and are silent after it for longer than they paused.
 */
import { type CutoverLink, sourceTopicsOf } from './cutover-link.ts'

export const OBSERVATION_MS = 3000
/** After a longer pause of any producer, a short silence proves nothing. */
const PAUSE_MS_MAX = 1500
/** A producer that has been silent for longer is also missed by the quiet period of a cutover without a block. */
const RECENT_MS = 10_000
/** The writer that stands for all producers, including those without a producer id. */
const ALL = -1n

/** `silenceMs` is how long the source must be silent to show that the producers have stopped. */
export type Pace = { readonly kind: 'steady'; readonly silenceMs: number } | { readonly kind: 'unsteady' }

export class WriterPace {
  readonly #writers = new Map<bigint, { position: number; changedMs: number | undefined }>()
  #firstPollMs: number | undefined
  #longestPauseMs = 0

  get hasBegun(): boolean {
    return this.#firstPollMs !== undefined
  }

  /** Returns undefined until it has observed enough. */
  async poll(link: CutoverLink): Promise<Pace | undefined> {
    if (!this.hasBegun && (await isIdle(link))) return { kind: 'unsteady' }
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
    this.#firstPollMs ??= nowMs
    if (this.#longestPauseMs > PAUSE_MS_MAX) return { kind: 'unsteady' }
    if (nowMs - this.#firstPollMs < OBSERVATION_MS) return undefined
    return { kind: 'steady', silenceMs: Math.ceil(2 * this.#longestPauseMs) }
  }

  #observe(writer: bigint, position: number, { nowMs, isActive }: { nowMs: number; isActive: boolean }): void {
    const last = this.#writers.get(writer)
    if (last?.position !== position)
      this.#writers.set(writer, { position, changedMs: isActive || this.hasBegun ? nowMs : undefined })
    else if (last.changedMs !== undefined) this.#longestPauseMs = Math.max(this.#longestPauseMs, nowMs - last.changedMs)
  }
}

async function isIdle(link: CutoverLink): Promise<boolean> {
  const rows = await link.promote({ validateOnly: true })
  return rows.every(({ errorCode, sourceLastWriteAgeMs }) => errorCode === null && sourceLastWriteAgeMs === undefined)
}
