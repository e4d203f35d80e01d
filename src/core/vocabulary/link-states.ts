/** The states of a link and of its synced group offsets, which the engine, REST and the admin client share. */

export type LinkState = 'ACTIVE' | 'FAILED' | 'UNAVAILABLE' | 'PAUSED' | 'UNKNOWN'

export type GroupSyncState =
  /** This cluster holds the offset and the metadata of the source's commit, and the sync is running. */
  | 'SYNCED'
  /** The commit is not confirmed: the sync is not running, or the commit has changed at this cluster. */
  | 'STALE'
  /** The source's offset is outside the mirror's log, so this cluster holds the nearest one. */
  | 'CLAMPED'
  /** This cluster holds the offset, but refused the metadata. */
  | 'INCOMPLETE'
  /** The topic was promoted or failed over. */
  | 'STOPPED'
  | 'SYNCED_BY_PEER'
  | 'IN_USE'
  | 'CONFLICT'
  | 'WAITING'
  | 'OTHER_TYPE'
  | 'FAILED'

export type SubjectState =
  /** The last round found all versions at the destination. */
  | 'SYNCED'
  | 'FAILED'
  /** The last round did not complete, or none has run on this link coordinator. */
  | 'UNKNOWN'
  /** The subject is no longer synced, but the destination's registry still refuses other writers. */
  | 'PENDING_RELEASE'
  | 'RELEASED'

export const subjectStates: readonly SubjectState[] = ['SYNCED', 'FAILED', 'UNKNOWN', 'PENDING_RELEASE', 'RELEASED']
