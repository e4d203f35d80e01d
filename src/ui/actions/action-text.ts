/** The labels of mirror actions, and the impact that a dry run found. Pure. */

import { findMirrorAction } from '../../core/vocabulary/mirror-actions.ts'
import type { AlterRow } from '../../rest/schemas/mirrors.ts'
import { hasUnknownLag } from '../../rest/text/health-text.ts'

export type { AlterRow }

export const capitalized = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1)

/** An action that this web UI does not know is shown by its name. */
export function textOf(actionName: string): { readonly label: string; readonly what: string } {
  if (actionName === 'delete')
    return { label: 'Delete', what: 'Delete the mirror topic and all its records. The source topic is not changed.' }
  const action = findMirrorAction(actionName)
  const isFinal = actionName === 'promote' || actionName === 'failover'
  const warning = isFinal ? ' Mirroring stops permanently, and later writes to the source are not copied.' : ''
  return action
    ? { label: action.label, what: `${capitalized(action.summary)}.${warning}` }
    : { label: actionName, what: '' }
}

export const isRefused = (row: AlterRow): boolean => (row.error_code ?? 0) !== 0

export interface Impact {
  readonly topics: number
  readonly refused: readonly AlterRow[]
  /** Records of the source that are not here, as last seen. */
  readonly missing: number
  /** Partitions of which it is not known. */
  readonly unknown: number
  /** How long ago the worst partition had all that its source had. */
  readonly behindMs: number
  readonly transactions: number
  /** Records that groups had committed, and will read again. */
  readonly repeated: number
  /** About how many more they have processed after the last offset sync. */
  readonly estimated: number
  readonly groupsBehind: readonly string[]
  readonly groupsInUse: readonly string[]
  readonly retentionBytes: number
  readonly deletedAtSource: number
  readonly truncated: number
  readonly overlappingIds: number
  /** Topics whose source received writes in the last minute. */
  readonly recentlyWritten: number
}

/** What the answer to a dry run adds up to. */
export function impactOf(rows: readonly AlterRow[]): Impact {
  const accepted = rows.filter(row => !isRefused(row))
  const sum = (of: (row: AlterRow) => number) => accepted.reduce((total, row) => total + of(row), 0)
  const union = (of: (row: AlterRow) => readonly string[]) => [...new Set(accepted.flatMap(of))].sort()
  const partitions = accepted.flatMap(row => row.mirror_lags)
  return {
    topics: accepted.length,
    refused: rows.filter(isRefused),
    missing: partitions.reduce((total, { lag }) => total + (lag ?? 0), 0),
    unknown: partitions.filter(hasUnknownLag).length,
    behindMs: Math.max(0, ...partitions.map(({ lag_ms: ms }) => ms ?? 0)),
    transactions: sum(row => row.open_transactions),
    repeated: sum(row => row.group_offsets.reduce((total, group) => total + (group.repeated_records ?? 0), 0)),
    estimated: sum(row => row.group_offsets.reduce((total, group) => total + (group.estimated_repeats ?? 0), 0)),
    groupsBehind: union(row => row.groups_behind),
    groupsInUse: union(row => row.groups_in_use),
    retentionBytes: sum(row => row.retention_bytes_at_risk ?? 0),
    deletedAtSource: sum(row => row.partitions.reduce((total, part) => total + (part.deleted_at_source ?? 0), 0)),
    truncated: sum(row => row.messages_truncated ?? 0),
    overlappingIds: sum(row => row.overlapping_producer_ids.length),
    recentlyWritten: accepted.filter(row => row.source_last_write_age_ms !== null).length,
  }
}
