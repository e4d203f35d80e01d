/** The progress bar of a link or mirror that has a backlog. */

import type { CatchUp } from '../../rest/schemas/lag.ts'
import { catchUpText } from '../../rest/text/catch-up-text.ts'
import { RATE_LIMITS } from '../text/lag.ts'
import { counted, numberText } from '../text/numbers.ts'

export function CatchUpBar({ catchUp }: { readonly catchUp: CatchUp }) {
  const isStuck = catchUp.state === 'NOT_SHRINKING' || catchUp.state === 'STALLED'
  return (
    <div class={`catch-up live-figure ${isStuck ? 'stuck' : ''}`}>
      <div class="chart-head">
        <strong>Catch-up: {catchUpText(catchUp)}</strong>
        <span class="muted">
          {numberText(catchUp.lag)} of {counted(catchUp.peak_lag, 'record')} remaining
        </span>
      </div>
      <progress max={100} value={catchUp.percent} aria-label="Catch-up progress" />
      {catchUp.limited_by ? <p class="muted">{RATE_LIMITS[catchUp.limited_by]}</p> : null}
    </div>
  )
}
