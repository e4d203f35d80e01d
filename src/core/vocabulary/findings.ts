/** The result of a check. The link preflight, the readiness report, `server --check` and `plan` all return a list. */
import type { WarningCode } from './warning-codes.ts'

/** The worst first. SKIPPED means that the check is not needed, or that an earlier one has failed. */
export const findingStatuses = ['FAILED', 'WARNING', 'INFO', 'PASSED', 'SKIPPED'] as const
export type FindingStatus = (typeof findingStatuses)[number]

export interface Finding<Status extends FindingStatus = FindingStatus> {
  readonly status: Status
  /** What was checked, such as a topic, a group or the name of the check. */
  readonly subject: string
  /** Never holds a secret. */
  readonly message: string
  /** The remedy, unless the message names it. */
  readonly hint?: string
  /** Present if an operation reports the same as a warning. */
  readonly code?: WarningCode
  /** No application is known to be affected, so a drill only warns. */
  readonly uncertain?: boolean
  /** Shell commands that apply the remedy. */
  readonly commands?: string[]
}

/** The subjects of an INFO about settings that could not be read, if no value could be a warning, or the ACLs stand in for them. */
export const optionalSubjects = ['client quotas', 'SCRAM users', 'transactional ids'] as const
export type OptionalSubject = (typeof optionalSubjects)[number]

export const finding = <Status extends FindingStatus>(
  status: Status,
  subject: string,
  message: string,
  hint?: string | null,
): Finding<Status> => ({ status, subject, message, ...(hint && { hint }) })

/** One finding for each message. */
export const findingsOf = (status: FindingStatus, subject: string, messages: readonly string[]): Finding[] =>
  messages.map(message => finding(status, subject, message))

export const messagesOf = (findings: readonly Finding[], status: FindingStatus): string[] =>
  findings.flatMap(each => (each.status === status ? each.message : []))

export const worstFirst = (a: Finding, b: Finding): number =>
  findingStatuses.indexOf(a.status) - findingStatuses.indexOf(b.status)

/** The subject of a failure with which a node refuses to start, whatever the state of the cluster. */
export const CONFIGURATION = 'configuration'

/** The commands of the findings that need attention. */
export const remedyCommands = (findings: readonly Pick<Finding, 'status' | 'commands'>[]): string[] =>
  findings.flatMap(({ status, commands = [] }) => (status === 'INFO' ? [] : commands))
