/** Warnings as the fields of a response. */
import { textsOf, type Warning } from '../../core/vocabulary/warnings.ts'
export const warningData = (warnings: readonly Warning[]): { warnings: string[]; warning_codes: string[] } => ({
  warnings: textsOf(warnings),
  warning_codes: warnings.map(({ code }) => code),
})
