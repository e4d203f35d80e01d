/** Numbers in sentences and tables for people. Called by the commands. */
import { counted, grouped } from '../core/counted.ts'
import type { CatchUp } from '../rest/schemas/lag.ts'
import { catchUpText } from '../rest/text/catch-up-text.ts'

export { byteText } from '../core/byte-text.ts'
export { counted, grouped }

/** "75%, 3 min 20 s left (1,000 of 4,000 records remaining)". */
export const catchUpDetails = (catchUp: CatchUp): string =>
  `${catchUpText(catchUp)} (${grouped(catchUp.lag)} of ${counted(catchUp.peak_lag, 'record')} remaining)`

/** Date and time in UTC, to the second: "2026-11-30 06:39:20". */
export const dateText = (ms: number): string => new Date(ms).toISOString().slice(0, 19).replace('T', ' ')

/** A value that could not be read is never shown as empty or 0. */
export const orUnknown = (value: number | null | undefined, text: (value: number) => string): string =>
  value === null || value === undefined ? 'unknown' : text(value)
