/** Builds the catch-up and lag history fields for the link and mirror routes. */
import type { LagHistoryApi } from '../../link/api/engine-api.ts'
import type { CatchUp, LagSample } from '../schemas/lag.ts'

export function lagFieldsOf(
  history: LagHistoryApi,
  { link, topic }: { readonly link: string; readonly topic?: string },
  query: { readonly include_lag_history?: string } = {},
): { catch_up: CatchUp | null; lag_history?: LagSample[] } {
  const view = history.catchUp(link, topic)
  const catchUp = view && {
    state: view.state,
    lag: view.lag,
    peak_lag: view.peakLag,
    percent: view.percent,
    remaining_ms: view.remainingMs,
    ...(view.limitedBy && { limited_by: view.limitedBy }),
  }
  if (query.include_lag_history !== 'true') return { catch_up: catchUp }
  const samples = history.samples(link, topic).map(({ timeMs, lag, bytesPerSecond, recoveryPointAgeMs }) => ({
    time_ms: timeMs,
    lag,
    bytes_per_second: bytesPerSecond,
    ...(recoveryPointAgeMs !== undefined && { recovery_point_age_ms: recoveryPointAgeMs }),
  }))
  return { catch_up: catchUp, lag_history: samples }
}
