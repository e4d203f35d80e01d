/** Derives from the times of a topic's writes how long it must be quiet before its producers count as stopped. Pure. */

/** Writes that lie further apart count as unrelated. A producer that writes once a minute stays below this. */
const PAUSE_MS_MAX = 70_000
/** Covers the error of a sampled time, and a fast producer that has only just begun. */
const MARGIN_MS = 2000
const SILENCE_PER_PAUSE = 1.5
/** A pause says nothing more once the topic has been written without such a pause for this many times its length. */
const MEMORY_PER_PAUSE = 3
const MEMORY_MS_MIN = 30_000

/** Writes that are this much older than the last one have no effect on the pace. */
export const HISTORY_MS = (MEMORY_PER_PAUSE + 1) * PAUSE_MS_MAX

export interface WritePace {
  /** The longest recent pause between two writes. It is 0 for a single write. */
  readonly pauseMs: number
  readonly silenceMs: number
}

/** `writesMs` is ascending. */
export function paceOf(writesMs: readonly number[]): WritePace {
  const lastMs = writesMs.at(-1) ?? 0
  const pauseMs = writesMs.reduce((longestMs, endMs, index) => {
    const ms = endMs - (writesMs[index - 1] ?? endMs)
    const isRecent = lastMs - endMs <= Math.max(MEMORY_MS_MIN, MEMORY_PER_PAUSE * ms)
    return isRecent && ms <= PAUSE_MS_MAX ? Math.max(longestMs, ms) : longestMs
  }, 0)
  return { pauseMs, silenceMs: MARGIN_MS + SILENCE_PER_PAUSE * pauseMs }
}

/**
 * Removes the silence of a period in which producers could not write, or the link could not see them. It would otherwise
 * count as their stop, and later as their pause. The earlier writes move forward by its length. Returns undefined if the
 * producers had already stopped.
 */
export function withoutSilence(writesMs: readonly number[], fromMs: number, untilMs: number): number[] | undefined {
  const earlier = writesMs.filter(ms => ms <= untilMs)
  const lastMs = earlier.at(-1)
  if (lastMs === undefined || fromMs - lastMs >= paceOf(earlier).silenceMs) return undefined
  const silentMs = untilMs - Math.max(fromMs, lastMs)
  return writesMs.map(ms => (ms <= untilMs ? ms + silentMs : ms))
}
