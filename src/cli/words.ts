/** Numbers in sentences and tables for people. Called by the commands. */
import { durationText } from '../core/duration-text.ts'
import { catchUpText } from '../rest/schemas/catch-up-text.ts'
import type { CatchUp } from '../rest/schemas/lag.ts'

/** "1 topic", "12,345 topics". */
export const counted = (count: number, noun: string): string => `${grouped(count)} ${noun}${count === 1 ? '' : 's'}`

/** Digits in groups of three. */
export const grouped = (value: number): string => value.toLocaleString('en-US', { maximumFractionDigits: 0 })

const UNITS = ['B', 'KB', 'MB', 'GB', 'TB', 'PB']

/** Bytes with three digits: "1.53 MB". */
export function byteText(bytes: number): string {
  let value = bytes
  let unit = 0
  for (; value >= 999.5 && unit < UNITS.length - 1; unit++) value /= 1000
  const digits = unit === 0 || value >= 99.95 ? 0 : value >= 9.995 ? 1 : 2
  return `${value.toFixed(digits)} ${UNITS[unit]}`
}

/** "75%, 3 min 20 s left (1,000 of 4,000 records remaining)". */
export const catchUpDetails = (catchUp: CatchUp): string =>
  `${catchUpText(catchUp, durationText)} (${grouped(catchUp.lag)} of ${counted(catchUp.peak_lag, 'record')} remaining)`

/** Date and time in UTC, to the second: "2026-11-30 06:39:20". */
export const dateText = (ms: number): string => new Date(ms).toISOString().slice(0, 19).replace('T', ' ')

/** A value that could not be read is never shown as empty or 0. */
export const orUnknown = (value: number | null | undefined, text: (value: number) => string): string =>
  value === null || value === undefined ? 'unknown' : text(value)
