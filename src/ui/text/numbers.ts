/** The formats of the CLI, with a dash for an unknown value, and the short numbers of charts. Pure. */
import { byteText } from '../../core/byte-text.ts'
import { counted, grouped } from '../../core/counted.ts'
import { durationText as knownDurationText } from '../../core/duration-text.ts'

export { byteText, counted }

const short = new Intl.NumberFormat('en', { maximumFractionDigits: 1 })

/** 1,234,567; – where it is not known. */
export const numberText = (value: number | null | undefined): string =>
  value === null || value === undefined ? '–' : grouped(value)

/** 12.4k, 3.1M: for charts and small places. */
export function shortNumber(value: number): string {
  for (const [size, suffix] of [
    [1e9, 'G'],
    [1e6, 'M'],
    [1e4, 'k'],
  ] as const)
    if (Math.abs(value) >= size) return `${short.format(value / (size === 1e4 ? 1e3 : size))}${suffix}`
  return short.format(value)
}

export const rateText = (bytesPerSecond: number | null): string =>
  bytesPerSecond === null ? '–' : `${byteText(bytesPerSecond)}/s`

export const durationText = (ms: number | null | undefined): string =>
  ms === null || ms === undefined ? '–' : knownDurationText(ms)

/** 2 of 5 mirrors, or 5 mirrors if a filter has left all. */
export const countedOf = (shown: number, count: number, what: string): string =>
  `${shown === count ? '' : `${grouped(shown)} of `}${counted(count, what)}`

/** PENDING_STOPPED → pending stopped */
export const statusWords = (status: string): string => status.toLowerCase().replaceAll('_', ' ')

const NAMES_SHOWN = 20

/** "a, b, c", or the first names and the number of others. */
export const namesText = (names: readonly string[]): string =>
  names.slice(0, NAMES_SHOWN).join(', ') +
  (names.length > NAMES_SHOWN ? ` and ${grouped(names.length - NAMES_SHOWN)} more` : '')
