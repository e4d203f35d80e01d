/** The refusal of a step that would lose or skip records, for the operations. */
import { OperationalError } from '../../core/errors.ts'
import { type Acceptance, accepts } from '../../core/vocabulary/losses.ts'
import type { Warning } from '../../core/vocabulary/warnings.ts'
import { linkError } from './errors.ts'

export class UnacceptedLoss extends OperationalError {
  readonly loss: Warning

  constructor(loss: Warning) {
    const { code, row, message, hint } = linkError('LOSS_NOT_ACCEPTED', loss)
    super(code, row, { message, hint })
    this.loss = loss
  }
}

/** Throws for the first loss that the request does not name. Its message says what is lost, and how to avoid that. */
export function assertAccepted(request: Acceptance, losses: readonly Warning[]): void {
  const loss = losses.find(({ code }) => !accepts(request, code))
  if (loss) throw new UnacceptedLoss(loss)
}
