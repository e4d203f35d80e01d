/** The wording of a mirror's direct and forwarded traffic, shared by the CLI and the web UI. */
import { durationText } from '../../core/duration-text.ts'
import type { MirrorData } from '../schemas/mirrors.ts'

type Traffic = NonNullable<MirrorData['produce_traffic']>

/** Significant digits, so that a rare producer never appears as 0. */
export const recordRateText = (rate: number | null): string =>
  rate === null ? 'unknown' : `${rate.toLocaleString('en-US', { maximumSignificantDigits: 3 })}/s`

export function trafficText(traffic: Traffic): string {
  const { direct_records_per_second: direct, forwarded_records_per_second: forwarded, direct_quiet_ms: ms } = traffic
  const quiet = ms !== null && ms >= 1000 ? ` No direct write for at least ${durationText(ms)}.` : ''
  const rates = `${recordRateText(direct)}. Forwarded: ${recordRateText(forwarded)} (one-minute averages).`
  return `Records written directly to the source: ${rates}${quiet}`
}
