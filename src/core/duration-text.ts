/** The one format of durations in messages, the CLI and the web UI. */

const UNITS = [
  ['d', 86_400],
  ['h', 3600],
  ['min', 60],
  ['s', 1],
] as const

/** A length of time with at most two units: "350 ms", "4.2 s", "45 s", "2 min 34 s", "3 h", "4 d 3 h". */
export function durationText(ms: number): string {
  if (ms < 999.5) return `${Math.round(ms)} ms`
  if (ms < 9950) return `${Math.round(ms / 100) / 10} s`
  const seconds = Math.round(ms / 1000)
  const [[unit, size] = UNITS[3], smaller] = UNITS.filter(([, least]) => seconds >= least)
  const rest = smaller ? Math.floor((seconds % size) / smaller[1]) : 0
  return `${Math.floor(seconds / size)} ${unit}${rest > 0 ? ` ${rest} ${smaller?.[0]}` : ''}`
}
