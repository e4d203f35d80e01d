/** The health of mirrors and links, and the causes that can lower it. `views/mirror-health.ts` decides it. */

/** The worst first. INACTIVE means paused or stopped by an operator, with nothing else to report. */
export const healthLevels = ['UNHEALTHY', 'UNKNOWN', 'DEGRADED', 'HEALTHY', 'INACTIVE'] as const
export type HealthLevel = (typeof healthLevels)[number]

/** Every cause with the health that it implies. Reasons are sorted in this order, which puts causes before effects. */
export const healthCodes = {
  MIRROR_FAILED: 'UNHEALTHY',
  LINK_FAILED: 'UNHEALTHY',
  WITHOUT_LEADER: 'UNHEALTHY',
  LED_BY_KAFKA: 'UNHEALTHY',
  SOURCE_UNAVAILABLE: 'UNHEALTHY',
  NO_BROKER_IN_SYNC: 'UNHEALTHY',
  NOT_REPLICATED: 'UNHEALTHY',
  UNDER_MIN_ISR: 'UNHEALTHY',
  PARTITION_BLOCKED: 'UNHEALTHY',
  PARTITIONS_MISSING: 'UNHEALTHY',
  MIRROR_LOOP: 'UNHEALTHY',
  STRANDED_RECORDS: 'UNHEALTHY',
  SOURCE_WRITE_BLOCKED: 'UNHEALTHY',
  FORWARDING_REFUSED: 'UNHEALTHY',
  STALE_METADATA: 'UNKNOWN',
  NODE_UNREACHABLE: 'UNKNOWN',
  NO_COORDINATOR: 'UNKNOWN',
  LAG_UNKNOWN: 'UNKNOWN',
  LINK_STATE_BLOCKED: 'DEGRADED',
  CUTOVER_IN_PROGRESS: 'DEGRADED',
  IN_TRANSITION: 'DEGRADED',
  AUDITING: 'DEGRADED',
  LINK_ERROR: 'DEGRADED',
  BROKERS_BEHIND: 'DEGRADED',
  BROKER_OUT_OF_SYNC: 'DEGRADED',
  TOMBSTONES_AT_RISK: 'DEGRADED',
  VISIBLE_FILLERS: 'DEGRADED',
  TIME_SEARCH_FAILS: 'DEGRADED',
  RETENTION_REFUSED: 'DEGRADED',
  CONFIG_REFUSED: 'DEGRADED',
  FENCE_NOT_REMOVABLE: 'DEGRADED',
  FORWARDING_AT_RISK: 'DEGRADED',
  TASK_FAILING: 'DEGRADED',
  LAGGING: 'DEGRADED',
  NOT_CAUGHT_UP: 'DEGRADED',
  RECOVERY_POINT_TOO_OLD: 'DEGRADED',
} as const satisfies Record<string, HealthLevel>
export type HealthCode = keyof typeof healthCodes

export interface HealthReason {
  readonly code: HealthCode
  readonly level: HealthLevel
  /** Names the cause and the remedy. If several partitions are affected, it describes the first. */
  readonly message: string
  /** Empty if the cause is not specific to partitions. */
  readonly partitions: readonly number[]
}

export interface MirrorHealth {
  readonly level: HealthLevel
  /** The worst first, and at most one per code. */
  readonly reasons: readonly HealthReason[]
}

/** A cause of the link itself, or one that its mirrors share. */
export interface LinkHealthReason extends Omit<HealthReason, 'partitions'> {
  readonly mirrorCount: number
  /** The first few of the affected mirrors. */
  readonly mirrors: readonly { readonly topic: string; readonly message: string }[]
}

export interface LinkHealthView {
  readonly level: HealthLevel
  readonly reasons: readonly LinkHealthReason[]
  readonly mirrorCounts: readonly { readonly level: HealthLevel; readonly count: number }[]
}
