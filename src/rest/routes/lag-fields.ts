/** Builds the catch-up and lag history fields for the link and mirror routes. */

import type { LagHistoryApi } from '../../link/api/engine-api.ts'
import { fromView } from '../from-view.ts'
import { CatchUp, LagSample } from '../schemas/lag.ts'

export function lagFieldsOf(
  history: LagHistoryApi,
  { link, topic }: { readonly link: string; readonly topic?: string },
  query: { readonly include_lag_history?: string } = {},
): { catch_up: CatchUp | null; lag_history?: LagSample[] } {
  const view = history.catchUp(link, topic)
  const catchUp = view && fromView(CatchUp, { ...view, limitedBy: view.limitedBy ?? undefined })
  if (query.include_lag_history !== 'true') return { catch_up: catchUp }
  return { catch_up: catchUp, lag_history: history.samples(link, topic).map(sample => fromView(LagSample, sample)) }
}
