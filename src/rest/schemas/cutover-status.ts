/** What links and events show of a cutover, and the groups that resume after it. */
import { type Static, Type } from 'typebox'
import { item, list, nullable } from './envelope.ts'

export const cutoverSummaryFields = {
  state: Type.String({
    description: 'PREPARING, BLOCKING, DRAINING, PROMOTING, COMPLETED, ROLLING_BACK or ROLLED_BACK',
  }),
  mirror_topic_names: Type.Array(Type.String()),
  start_time_ms: Type.Integer(),
  /** The cutover rolls back at this time unless its promote is decided. Null once that no longer applies. */
  deadline_ms: nullable(Type.Integer()),
  /** When the unfinished cutover set its write block. Null if it has set none, or has ended. */
  blocked_since_ms: nullable(Type.Integer()),
  /** The mirror topics with a write block at the source, including those of earlier cutovers. */
  blocked_topics: Type.Array(Type.String()),
  rollback_reason: nullable(Type.String()),
  /** The same in sentences. */
  message: Type.String(),
}

export const CutoverSummaryData = Type.Object(cutoverSummaryFields)
export type CutoverSummaryData = Static<typeof CutoverSummaryData>

/** A value that could not be read is null, and `problem` says why. */
const CutoverGroupData = item('KafkaCutoverGroup', {
  link_name: Type.String(),
  group_id: Type.String(),
  /** True if the group has members on this cluster, or has committed beyond the synced offsets. */
  resumed: nullable(Type.Boolean()),
  has_members: nullable(Type.Boolean()),
  /** In the topics of the cutover, on this cluster. */
  lag: nullable(Type.Integer()),
  problem: nullable(Type.String()),
})
export type CutoverGroupData = Static<typeof CutoverGroupData>

export const CutoverGroupDataList = list('KafkaCutoverGroupList', CutoverGroupData)
export type CutoverGroupDataList = Static<typeof CutoverGroupDataList>
