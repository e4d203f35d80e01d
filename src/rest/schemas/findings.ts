/** A finding of the readiness report, or of the comparison that `verify` makes. */
import { Type } from 'typebox'

/** INFO is normal for a source in use. FAILED prevents a cutover. */
export const CheckStatus = Type.Enum(['PASSED', 'INFO', 'WARNING', 'FAILED'])

export const FindingData = Type.Object({
  status: CheckStatus,
  subject: Type.String(),
  message: Type.String(),
  code: Type.Optional(Type.String()),
  /** No application is known to be affected, so a drill only warns. */
  uncertain: Type.Optional(Type.Boolean()),
  /** Shell commands that apply the remedy. */
  commands: Type.Optional(Type.Array(Type.String())),
})
