/** The values of `mirror.start.offset.spec`. They mean the same on every node, whatever its time zone. */
import { ConfigValueError } from '../../core/config-rows.ts'
import type { OffsetSpec } from '../ports/index.ts'

export const START_KEY = 'mirror.start.offset.spec'

const TIME = /^(\d{4}-\d{2}-\d{2})(?:[T ]([\d:.]+) ?(Z|[+-]\d{2}:?\d{2})?)?$/

/**
 * Parses `earliest`, `latest` or an ISO-8601 time, which is UTC unless it has a zone. Earlier releases stored days such
 * as 30 February, so those still parse, as a day of the next month.
 */
export function parseStartOffsetSpec(text: string): OffsetSpec {
  const lower = text.trim().toLowerCase()
  if (lower === 'earliest' || lower === 'latest') return lower
  const timeMs = TIME.test(text.trim()) ? Date.parse(withZone(text)) : Number.NaN
  if (Number.isNaN(timeMs))
    throw new ConfigValueError(
      `must be earliest, latest or an ISO-8601 time such as 2024-03-01T10:00:00Z, not "${text}"`,
    )
  // ListOffsets gives negative timestamps other meanings: -1 is the latest offset.
  return { timestampMs: BigInt(Math.max(0, timeMs)) }
}

/** A time without a zone is in UTC, so that all nodes agree on it. */
export const withZone = (text: string): string =>
  text.trim().replace(TIME, (all, day, time, zone = 'Z') => (time === undefined ? all : `${day}T${time}${zone}`))

/** The text must parse. */
export function impossibleDayProblem(text: string): string | undefined {
  const day = TIME.exec(text)?.[1]
  return day === undefined || new Date(day).toISOString().startsWith(day) ? undefined : `has the impossible date ${day}`
}

/** Names the instant of a time that its author may have meant otherwise. The text must parse. */
export function startWarnings(text: string): string[] {
  const match = TIME.exec(text)
  const doubt = impossibleDayProblem(text) ?? (match && match[3] === undefined ? 'has no time zone' : undefined)
  if (doubt === undefined) return []
  const instant = new Date(withZone(text)).toISOString()
  return [
    `${START_KEY} ${doubt}, so mirrors start at ${instant} (UTC). Write a time with Z or an offset such as +01:00.`,
  ]
}
