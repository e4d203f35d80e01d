/** Recovery points of links and failovers, and the transactions that a failover may have split. */
import { type Static, Type } from 'typebox'
import { nullable } from './envelope.ts'

const point = {
  /** The mirrors hold all that the source had acknowledged before this time. Null if no such time is known. */
  time_ms: nullable(Type.Integer()),
  /** Up to ten mirror topics that keep the recovery point from advancing. */
  held_back_by: Type.Array(Type.String()),
}

export const RecoveryPointData = Type.Object({
  ...point,
  age_ms: nullable(Type.Integer()),
  /** The link's `recovery.point.objective.ms`. */
  objective_ms: nullable(Type.Integer()),
  /** Why the source's end offsets could not be read. */
  error: nullable(Type.String()),
})
export type RecoveryPointData = Static<typeof RecoveryPointData>

export const FailoverRecoveryData = Type.Object({
  ...point,
  /** False if the groups keep their latest offsets. */
  is_used: Type.Boolean(),
})

export const SplitTransactionsData = Type.Object({
  producers: Type.Array(
    Type.Object({
      producer_id: Type.Integer(),
      /** Null if the source did not report it. */
      transactional_id: nullable(Type.String()),
      partition: Type.Integer(),
      /** The producer's transactions below this offset are whole. Null if it is unknown. */
      first_offset: nullable(Type.Integer()),
      /** The last offset that was mirrored of this producer. Null if it is unknown. */
      last_offset: nullable(Type.Integer()),
      /** The first offset of its open transaction, which the failover aborts. */
      aborted_offset: nullable(Type.Integer()),
    }),
  ),
  /** False if more producers may be affected, for example because a node has restarted. */
  is_complete: Type.Boolean(),
})
export type SplitTransactionsData = Static<typeof SplitTransactionsData>
