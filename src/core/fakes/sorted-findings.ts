/** The messages of findings by status, for assertions. */
import { CONFIGURATION, type Finding, messagesOf } from '../vocabulary/findings.ts'

export const sortedFindings = (findings: readonly Finding[]) => ({
  facts: messagesOf(findings, 'INFO'),
  warnings: messagesOf(findings, 'WARNING'),
  problems: messagesOf(findings, 'FAILED'),
  isInvalid: findings.some(({ subject }) => subject === CONFIGURATION),
})
