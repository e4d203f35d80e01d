/** The warnings of an operation. */
import { Type } from 'typebox'

export const warningFields = {
  warnings: Type.Array(Type.String()),
  warning_codes: Type.Array(Type.String(), { description: 'The code of each warning, in the same order.' }),
}
