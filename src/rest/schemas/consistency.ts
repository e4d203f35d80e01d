/** The consistency sets of a link, and how a failover ends them. */
import { type Static, Type } from 'typebox'
import { nullable } from './envelope.ts'
import { type ConsistencyState, openState } from './states.ts'

export const ConsistencySetData = Type.Object({
  name: Type.String(),
  /** The mirror topics that belong to the set now. */
  topics: Type.Array(Type.String()),
  /** Their names on this cluster. */
  groups: Type.Array(Type.String()),
  state: openState<ConsistencyState>(),
  /** Why the state is not CONSISTENT, or why the cut has not advanced for long. */
  reason: nullable(Type.String()),
  /** The cut has all that the source had committed before this time. Null without a cut. */
  cut_time_ms: nullable(Type.Integer()),
  cut_age_ms: nullable(Type.Integer()),
  /** The longest outage after which the set keeps its cut. Absent while the traffic is unknown, or the cut does not advance. */
  outage: Type.Optional(
    Type.Object({
      /** At the recent traffic. Null if no disk limit bounds it, or no record has arrived. */
      max_ms: nullable(Type.Integer()),
      /** `mirror.consistency.hold.max.ms`, within which the mirrors must then catch up. */
      hold_max_ms: Type.Integer(),
    }),
  ),
})
export type ConsistencySetData = Static<typeof ConsistencySetData>

export const FailoverConsistencyData = Type.Object({
  set: Type.String(),
  /** False if the failover falls back, so that transactions can be split and inputs processed twice. */
  is_consistent: Type.Boolean(),
  /** True if the set is not consistent yet, because some of its topics are still mirrors. Absent otherwise. */
  is_unfinished: Type.Optional(Type.Boolean()),
  /** Why it is not consistent. */
  reason: nullable(Type.String()),
  cut_time_ms: nullable(Type.Integer()),
  /** The topic's records beyond the cut, which the failover has exported and dropped. Null in a dry run. */
  exported_records: nullable(Type.Integer()),
  /** On the link coordinator. Null if nothing was exported. */
  export_directory: nullable(Type.String()),
  /** All exports of the topic's records beyond the cut. Absent in a dry run, and if the failover's record does not list them. */
  exports: Type.Optional(
    Type.Object({
      /** `export_directory`, and the files of former leaders. The node id is null in standalone mode. */
      paths: Type.Array(Type.Object({ node_id: nullable(Type.Integer()), path: Type.String() })),
      /** The nodes whose exports are unknown. */
      unknown_nodes: Type.Array(Type.Integer()),
      /** True if the exports have records without a transaction, which `lockstep tail produce --skip-transactions` writes back exactly once. */
      can_write_back: Type.Boolean(),
      /** The set's transactions that are lost unless `--except` writes them back, if this topic has one of them. Each is `producerId:epoch`. */
      transactions: Type.Array(Type.String()),
    }),
  ),
})
export type FailoverConsistencyData = Static<typeof FailoverConsistencyData>
