/** The status of schema sync, as REST sees it. Part of the engine's API. */
import type { SubjectState } from '../../core/vocabulary/link-states.ts'

export interface SubjectView {
  readonly subject: string
  /** Null until a round on this link coordinator has reported the subject. */
  readonly destinationSubject: string | null
  /** Null if the subject belongs to no mirror of the link. */
  readonly mirrorTopic: string | null
  readonly state: SubjectState
  /** At the source, including soft-deleted ones. Both counts are null if they are unknown. */
  readonly versions: number | null
  readonly syncedVersions: number | null
  readonly reason: string | null
}

export interface SchemaSyncView {
  /** When the last round began in which every subject was in sync. Null if no such round is known. */
  readonly lastSyncMs: number | null
  /** The time since then. Null also if no subject is left to sync. */
  readonly ageMs: number | null
  /** Why the subjects are UNKNOWN, if they are. */
  readonly reason: string | null
  readonly counts: readonly { readonly state: SubjectState; readonly count: number }[]
}
