/** The health of mirrors and links. `views/mirror-health.ts` decides it. */
import type { HealthCode, HealthLevel } from '../../core/vocabulary/health-reasons.ts'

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
  /** Completes "3 mirrors ...". */
  readonly summary: string
  readonly mirrorCount: number
  /** The first few of the affected mirrors. */
  readonly mirrors: readonly { readonly topic: string; readonly message: string }[]
}

export interface LinkHealthView {
  readonly level: HealthLevel
  readonly reasons: readonly LinkHealthReason[]
  readonly mirrorCounts: readonly { readonly level: HealthLevel; readonly count: number }[]
}
