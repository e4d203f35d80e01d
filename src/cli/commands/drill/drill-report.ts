/** The report of a drill, as its JSON file has it, and the rule that derives a result from findings. Pure. */

/** The worst first. UNKNOWN and NOT_TESTED both lack a value, but only UNKNOWN decides whether a failover works. */
const STATUSES = ['FAILED', 'UNKNOWN', 'WARNING', 'NOT_TESTED', 'INFO'] as const
export type FindingStatus = (typeof STATUSES)[number]
export type CheckStatus = Exclude<FindingStatus, 'INFO'> | 'PASSED'

export interface DrillFinding {
  readonly status: FindingStatus
  /** What `--accept` takes. A finding without a code cannot be accepted. */
  readonly code: string | null
  readonly message: string
  /** The affected topics, unless the message names them. */
  readonly topics: readonly string[]
  /** Shell commands that apply the remedy. */
  readonly commands?: readonly string[]
  /** Present if `--accept` has lowered the finding to a warning. */
  readonly accepted_status?: FindingStatus
}

/** What one part of the drill has found. */
export interface Outcome {
  readonly summary: string
  readonly findings: readonly DrillFinding[]
  /** Whole sentences. */
  readonly notTested?: readonly string[]
}

export const CHECK_TITLES = {
  mirrors: 'Mirrors',
  topics: 'Topics',
  recovery_point: 'Recovery point',
  consistency: 'Consistency',
  failover: 'Dry run',
  records: 'Records',
  comparison: 'Comparison',
  canary: 'Canary',
  clean_up: 'Clean-up',
} as const
export type CheckName = keyof typeof CHECK_TITLES

export interface DrillCheck extends Omit<Outcome, 'notTested'> {
  readonly name: CheckName
  readonly status: CheckStatus
}

export interface DrillCost {
  readonly lost: string
  readonly repeated: string
  /** The sum of the last known lags. Null if one of them is unknown or outdated. */
  readonly known_lost_records: number | null
}

export interface CanaryTimes {
  readonly topic: string
  /** Until the clone had caught up and had a recovery point. */
  readonly copy_ms: number
  /** From the request until the clone was writable. */
  readonly failover_ms: number
}

/** A value that could not be read is null. */
export interface DrillReport {
  readonly link_name: string
  readonly result: Exclude<CheckStatus, 'NOT_TESTED'>
  readonly start_time: string
  readonly end_time: string
  readonly source_cluster_id: string | null
  readonly destination_cluster_id: string | null
  readonly mode: string | null
  readonly mirror_topics: readonly string[] | null
  readonly recovery_point_age_ms: number | null
  readonly recovery_point_objective_ms: number | null
  readonly cost: DrillCost | null
  /** Null unless a canary has failed over. */
  readonly canary: CanaryTimes | null
  readonly checks: readonly DrillCheck[]
  readonly not_tested: readonly string[]
}

export const found = (
  status: FindingStatus,
  message: string,
  { code = null, topics = [] }: Partial<Pick<DrillFinding, 'code' | 'topics'>> = {},
): DrillFinding => ({ status, code, message, topics })

export const unknown = (summary: string, cause: string): Outcome => ({ summary, findings: [found('UNKNOWN', cause)] })

/** Merges the findings that differ only in their topics, and puts the worst first. */
export function checkOf(name: CheckName, { summary, findings }: Outcome, accepted: ReadonlySet<string>): DrillCheck {
  const merged = [...Map.groupBy(findings, ({ status, code, message }) => `${status} ${code} ${message}`).values()]
    .flatMap(same => (same[0] ? { ...same[0], topics: [...new Set(same.flatMap(({ topics }) => topics))] } : []))
    .map((each): DrillFinding => {
      const isAccepted = each.code !== null && accepted.has(each.code) && isBlocking(each.status)
      return isAccepted ? { ...each, status: 'WARNING', accepted_status: each.status } : each
    })
    .sort((a, b) => STATUSES.indexOf(a.status) - STATUSES.indexOf(b.status))
  const worst = merged[0]?.status ?? 'INFO'
  return { name, status: worst === 'INFO' ? 'PASSED' : worst, summary, findings: merged }
}

/** True if the drill does not pass with this status. */
export const isBlocking = (status: FindingStatus | CheckStatus): boolean => status === 'FAILED' || status === 'UNKNOWN'

/** A drill passes without a warning only if every check has passed. */
export function resultOf(checks: readonly DrillCheck[]): DrillReport['result'] {
  const has = (status: CheckStatus): boolean => checks.some(check => check.status === status)
  if (has('FAILED')) return 'FAILED'
  if (has('UNKNOWN')) return 'UNKNOWN'
  return has('WARNING') || has('NOT_TESTED') ? 'WARNING' : 'PASSED'
}
