/** Answers about the groups that a link keeps in step (our own addition). */
import { type Static, Type } from 'typebox'
import { item, list, nullable } from './envelope.ts'
import { type GroupSyncState, state } from './states.ts'

/** The offset of one group in one partition of a mirror. */
export const LinkGroupData = item('KafkaLinkGroupData', {
  link_name: Type.String(),
  group_id: Type.String(),
  source_group_id: Type.String(),
  topic_type: Type.String(),
  topic_name: Type.String(),
  partition: Type.Integer(),
  source_offset: Type.Integer(),
  /** The group's lag at the source: the high watermark minus `source_offset`. Null if unknown. */
  source_lag: nullable(Type.Integer()),
  synced_offset: nullable(Type.Integer()),
  synced_time_ms: nullable(Type.Integer()),
  /** Time since the source was last seen to have the commit that this cluster holds; null = it holds none. */
  age_ms: nullable(Type.Integer()),
  clamped: Type.Boolean(),
  state: state<GroupSyncState>(),
  reason: nullable(Type.String()),
})
export type LinkGroupData = Static<typeof LinkGroupData>

export const LinkGroupDataList = list('KafkaLinkGroupDataList', LinkGroupData)
export type LinkGroupDataList = Static<typeof LinkGroupDataList>

/** The losses for which a promote, reverse or cutover would be refused. */
export const GroupSelectionReport = Type.Object({
  losses: Type.Array(Type.Object({ code: Type.String(), message: Type.String() })),
})
export type GroupSelectionReport = Static<typeof GroupSelectionReport>

export const AdoptGroupResponse = Type.Object({ group_id: Type.String(), adopted_offsets: Type.Integer() })
export type AdoptGroupResponse = Static<typeof AdoptGroupResponse>

export const MoveGroupResponse = Type.Object({
  group_id: Type.String(),
  destination_group_id: Type.String(),
  /** A filter had already excluded the group by name, so nothing was synced. */
  was_excluded: Type.Boolean(),
  synced_offsets: Type.Integer(),
  /** The source topics without a mirror in which the group has offsets. */
  other_topics: Type.Array(Type.String()),
  /** Why the group's configs may differ from the source's. */
  config_warning: Type.Optional(Type.String()),
})
export type MoveGroupResponse = Static<typeof MoveGroupResponse>
