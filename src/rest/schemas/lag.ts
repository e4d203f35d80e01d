/** The catch-up estimate and lag history of links and mirrors. */
import { type Static, Type } from 'typebox'
import { nullable } from './envelope.ts'

export const CatchUp = Type.Object({
  state: Type.Enum(['ESTIMATING', 'CATCHING_UP', 'NOT_SHRINKING', 'STALLED']),
  /** The sum over all partitions. */
  lag: Type.Integer(),
  /** The largest lag since the backlog began. */
  peak_lag: Type.Integer(),
  /** How much of the peak lag is cleared, from 0 to 99. */
  percent: Type.Integer(),
  /** Null unless the state is CATCHING_UP. */
  remaining_ms: nullable(Type.Integer()),
  /** Present only while `mirror.max.bytes.per.second` or a client quota of the source holds the backlog up. */
  limited_by: Type.Optional(Type.Enum(['LINK_RATE_LIMIT', 'SOURCE_QUOTA'])),
  /** Present only for a link that is CATCHING_UP or ESTIMATING, while some of its mirrors are NOT_SHRINKING. */
  stuck_mirror_count: Type.Optional(Type.Integer()),
})
export type CatchUp = Static<typeof CatchUp>

export const LagSample = Type.Object({
  time_ms: Type.Integer(),
  /** A mirror's total lag, or a link's largest partition lag. */
  lag: nullable(Type.Integer()),
  bytes_per_second: nullable(Type.Integer()),
  /** Only for a link that had a recovery point. */
  recovery_point_age_ms: Type.Optional(Type.Integer()),
})
export type LagSample = Static<typeof LagSample>

export const lagFields = {
  /** Null if there is no backlog or the lag is unknown. */
  catch_up: nullable(CatchUp),
  /** Only with `include_lag_history=true`; oldest first. */
  lag_history: Type.Optional(Type.Array(LagSample)),
}
