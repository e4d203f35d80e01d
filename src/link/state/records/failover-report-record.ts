/** The report of one topic as release 0.5.0 stored it after a failover. It is only read. */

import type { Warning } from '../../../core/vocabulary/warnings.ts'
import { array, bool, int32, list, string, struct } from '../../../kafka/protocol/schema/field.ts'
import { optional, optionalLong, optionalString, storedWarnings } from './stored-fields.ts'

export interface FailoverReportRecord {
  /** The mirror's state epoch at the stop. The report does not describe a later stop. */
  readonly stateEpoch: number
  readonly groups: readonly {
    readonly group: string
    readonly state: string
    readonly reason: string | undefined
    readonly ageMs: number | undefined
    readonly repeatedRecords: number | undefined
    readonly estimatedRepeats: number | undefined
  }[]
  readonly recovery:
    | { readonly timeMs: number | undefined; readonly isUsed: boolean; readonly heldBackBy: readonly string[] }
    | undefined
  readonly offsetSyncMs: number | undefined
  readonly retentionBytesAtRisk: number | undefined
  /** False if more producers may have split transactions than the stop points list. */
  readonly hasAllWriters: boolean
  readonly warnings: readonly Warning[]
}

export const failoverReportFields = struct({
  stateEpoch: int32(),
  groups: array(
    struct({
      group: string(),
      state: string(),
      reason: optionalString(),
      ageMs: optionalLong(),
      repeatedRecords: optionalLong(),
      estimatedRepeats: optionalLong(),
    }),
  ),
  recovery: optional(struct({ timeMs: optionalLong(), isUsed: bool(), heldBackBy: list(string) }), {}),
  offsetSyncMs: optionalLong(),
  retentionBytesAtRisk: optionalLong(),
  hasAllWriters: bool(),
  warnings: storedWarnings(),
})
