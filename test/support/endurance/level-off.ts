/** Decides whether a series of samples has levelled off. */
import { median } from '../../../bench/mirror/report.ts'

/** A series may rise by this share of its middle value, plus this amount in its own unit. */
export interface Tolerance {
  readonly share: number
  readonly amount: number
}

export interface Verdict {
  readonly middle: number
  readonly late: number
  readonly limit: number
  readonly outcome: 'level' | 'GROWS' | 'TOO FEW SAMPLES'
}

const WINDOW_SAMPLES_MIN = 3

/** Compares the medians of the middle and the last third. The first third is the warm-up. */
export function levelOff(series: readonly number[], { share, amount }: Tolerance): Verdict {
  const size = Math.floor(series.length / 3)
  const middle = median(series.slice(series.length - 2 * size, series.length - size))
  const late = median(series.slice(series.length - size))
  const limit = middle * (1 + share) + amount
  if (size < WINDOW_SAMPLES_MIN) return { middle, late, limit, outcome: 'TOO FEW SAMPLES' }
  return { middle, late, limit, outcome: late <= limit ? 'level' : 'GROWS' }
}
