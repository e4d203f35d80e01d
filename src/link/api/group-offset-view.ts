/** Offsets of groups as the engine tells them to REST; part of its API. */
/** The offset of one group in one partition of a topic that is mirrored, as the group offset sync sees it. */
export interface GroupOffsetView {
  readonly group: string
  readonly sourceGroup: string
  /** REMOTE_MIRROR: the topic is this cluster's own, and the group reads the peer's mirror of it. */
  readonly topicType: 'LOCAL_MIRROR' | 'REMOTE_MIRROR'
  readonly topic: string
  readonly partition: number
  readonly sourceOffset: number
  /** What the link wrote last, and when; null = nothing since the node started. */
  readonly syncedOffset: number | null
  readonly syncedTimeMs: number | null
  readonly clamped: boolean
  /** Time since the source was last seen to have the commit that this cluster holds; null = it holds none. */
  readonly ageMs: number | null
  readonly state: GroupSyncState
  readonly reason: string | null
}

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

/** One group's offsets in one topic, summarized over the partitions. */
export type GroupOffsetAge = Pick<GroupOffsetView, 'group' | 'state' | 'reason' | 'ageMs'>
