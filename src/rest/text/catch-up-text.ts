/** The wording of a catch-up estimate, shared by the CLI and the web UI. */
import { durationText } from '../../core/duration-text.ts'
import type { CatchUp } from '../schemas/lag.ts'

/** For example "42%, 3 min left" or "0%, lag not shrinking". */
export function catchUpText(catchUp: CatchUp): string {
  const texts = {
    CATCHING_UP: `${durationText(Math.ceil((catchUp.remaining_ms ?? 0) / 1000) * 1000)} left`,
    ESTIMATING: 'estimating time',
    NOT_SHRINKING: 'lag not shrinking',
    STALLED: 'stalled',
  }
  return `${catchUp.percent}%, ${texts[catchUp.state]}`
}
