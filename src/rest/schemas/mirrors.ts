/** Bodies and answers of the mirror operations. */

import { type Static, Type } from 'typebox'
import { ACCEPT_SUMMARY } from '../../core/vocabulary/losses.ts'
import { type MirrorActionOption, mirrorActionOptions } from '../../core/vocabulary/mirror-actions.ts'
import { FailoverConsistencyData } from './consistency.ts'
import { ConfigEntries, item, list, nullable } from './envelope.ts'
import { mirrorHealthFields } from './health.ts'
import { lagFields } from './lag.ts'
import { ExportedRange, RecopyData } from './recopy.ts'
import { FailoverRecoveryData, SplitTransactionsData } from './recovery.ts'
import { type MirrorStatus, openState } from './states.ts'
import { warningFields } from './warnings.ts'

export const CreateMirrorBody = Type.Object(
  {
    source_topic_name: Type.String({ minLength: 1 }),
    mirror_topic_name: Type.Optional(nullable(Type.String())),
    replication_factor: Type.Optional(nullable(Type.Integer({ minimum: 1, maximum: 32767 }))),
    configs: Type.Optional(ConfigEntries),
  },
  { additionalProperties: false },
)
export type CreateMirrorBody = Static<typeof CreateMirrorBody>

const actionField = (description: string) => Type.Optional(nullable(Type.Boolean({ description })))
const actionFields = Object.fromEntries(
  Object.values(mirrorActionOptions).map(({ field, summary }) => [field, actionField(summary)]),
) as Record<(typeof mirrorActionOptions)[MirrorActionOption]['field'], ReturnType<typeof actionField>>

export const AcceptedLosses = Type.Optional(nullable(Type.Array(Type.String(), { description: ACCEPT_SUMMARY })))

/** Every action accepts all options, and ignores those of other actions. */
export const AlterMirrorsBody = Type.Object(
  {
    mirror_topic_names: Type.Optional(nullable(Type.Array(Type.String()))),
    mirror_topic_name_pattern: Type.Optional(nullable(Type.String())),
    ...actionFields,
    accept: AcceptedLosses,
    await_export: actionField('with recopy, keep a diverged topic read-only until a request names the exported ranges'),
    exported: Type.Optional(
      nullable(Type.Array(ExportedRange, { description: 'with recopy, the ranges that the caller has saved durably' })),
    ),
  },
  { additionalProperties: false },
)
export type AlterMirrorsBody = Static<typeof AlterMirrorsBody>

const MirrorLag = Type.Object({
  partition: Type.Integer(),
  lag: nullable(Type.Integer()),
  last_source_fetch_offset: Type.Integer(),
  lag_ms: nullable(Type.Integer()),
  /** When the source last responded to a fetch. */
  last_fetch_time_ms: nullable(Type.Integer()),
  log_start_offset: nullable(Type.Integer()),
  log_end_offset: nullable(Type.Integer()),
  source_high_watermark: nullable(Type.Integer()),
  source_last_stable_offset: nullable(Type.Integer()),
  /** Behind the source's last stable offset. */
  stable_lag: nullable(Type.Integer()),
  mirrored_bytes: Type.Integer(),
  partition_state: Type.String(),
  reason: nullable(Type.String()),
})

const TransitionError = Type.Object({
  error_code: Type.String(),
  error_message: Type.String(),
  since_ms: Type.Integer(),
})

export const MirrorData = item('KafkaMirrorData', {
  link_name: Type.String(),
  mirror_topic_name: Type.String(),
  source_topic_name: Type.String(),
  num_partitions: Type.Integer(),
  mirror_lags: Type.Array(MirrorLag),
  mirror_status: openState<MirrorStatus>(),
  mirror_topic_error: Type.String(),
  state_time_ms: Type.Integer(),
  mirror_state_transition_errors: Type.Optional(nullable(Type.Array(TransitionError))),
  allowed_actions: Type.Array(Type.String()),
  /** Only in client mode: actions that the state allows but the mode cannot do. The reason names an alternative. */
  refused_actions: Type.Optional(Type.Array(Type.Object({ action: Type.String(), reason: Type.String() }))),
  /** Only in client mode, and not in lists: what the mirror keeps of its source. */
  guarantee: Type.Optional(Type.String()),
  /** Null if the lag of a partition is unknown, or the mirror lacks source partitions. */
  max_lag: nullable(Type.Integer()),
  total_lag: nullable(Type.Integer()),
  lag_ms: nullable(Type.Integer()),
  reason: nullable(Type.String()),
  ...mirrorHealthFields,
  held: Type.Boolean(),
  /** Present if the topic of a stopped mirror has been deleted since. */
  is_topic_deleted: Type.Optional(Type.Boolean()),
  ...lagFields,
  /** Only in client mode, while clients can write to the mirror. It names the cause and the remedy. */
  write_fence_warning: Type.Optional(Type.String()),
  /** What deletes the mirror's records. Absent once it has stopped. A limit of -1 does not apply. */
  retention: Type.Optional(
    Type.Object({
      /** SOURCE, MIRROR, DEFAULT or UNKNOWN. */
      origin: Type.String(),
      retention_ms: Type.Number(),
      retention_bytes: Type.Number(),
      keeps_source_records: Type.Boolean(),
      /** The retention configs that the operator has set on the mirror. */
      own_configs: Type.Array(Type.String()),
      description: Type.String(),
    }),
  ),
  /**
   * Only while the link forwards produce requests, and until the mirror has stopped. Unknown values are null, for
   * example after a restart or while the mirror lags. The rates are averages over at most the last minute.
   */
  produce_traffic: Type.Optional(
    Type.Object({
      direct_records_per_second: nullable(Type.Number()),
      forwarded_records_per_second: nullable(Type.Number()),
      /** A lower bound on the time for which no record has reached the source directly. */
      direct_quiet_ms: nullable(Type.Integer()),
    }),
  ),
  stop_points: Type.Array(
    Type.Object({
      partition: Type.Integer(),
      stop_offset: Type.Integer(),
      last_source_epoch: nullable(Type.Integer()),
      stop_time_ms: Type.Integer(),
    }),
  ),
  /** Only after a failover that may have split transactions. */
  split_transactions: Type.Optional(SplitTransactionsData),
  /** What the old source has beyond the stop points; null unless the mirror is STOPPED and the source was checked. */
  stranded: nullable(
    Type.Object({
      /** A count of offsets, which includes transaction markers. */
      records: Type.Integer(),
      checked_time_ms: Type.Integer(),
      /** Present if the link forwards: producers have retried the records that were in flight at a failover. */
      may_be_retried: Type.Optional(Type.Boolean()),
      /** Present if the source has stopped a mirror of this topic too, so that it may be the primary. */
      both_stopped: Type.Optional(Type.Boolean()),
      /** The end offset is exclusive. */
      partitions: Type.Array(
        Type.Object({ partition: Type.Integer(), start_offset: Type.Integer(), end_offset: Type.Integer() }),
      ),
    }),
  ),
  /** The last time that the topic and its counterpart changed roles, or were to; null = not since the verb after it. */
  reversal: nullable(
    Type.Object({
      /** MIRROR or SOURCE: what it was when the reverse began. */
      role: Type.String(),
      /** State of the counterpart as read last; null = it is an ordinary topic, UNKNOWN = it was not read. */
      peer_status: nullable(Type.String()),
      peer_reason: nullable(Type.String()),
      /** How long nobody could write either of both; null = not over. */
      read_only_ms: nullable(Type.Integer()),
      aborted_transactions: Type.Integer(),
    }),
  ),
})
export type MirrorData = Static<typeof MirrorData>

export const MirrorDataList = list('KafkaMirrorDataList', MirrorData)
export type MirrorDataList = Static<typeof MirrorDataList>

/** One entry of a mirror's history: the state from then on, the one before, what caused it, why. */
export const MirrorStateChange = item('KafkaMirrorStateChange', {
  link_name: Type.String(),
  mirror_topic_name: Type.String(),
  time_ms: Type.Integer(),
  mirror_status: openState<MirrorStatus>(),
  /** null = it was no mirror before, or the entry before is not kept any more; equal for an incident. */
  previous_status: nullable(Type.String()),
  /** The verb or event; the kind of an incident. */
  event: Type.String(),
  reason: Type.String(),
})

/** The newest first, at most 100. */
export const MirrorStateChangeList = list('KafkaMirrorStateChangeList', MirrorStateChange)
export type MirrorStateChangeList = Static<typeof MirrorStateChangeList>

export const AlterMirrorsData = Type.Object({
  kind: Type.Literal('AlterMirrorsData'),
  metadata: Type.Object({ self: Type.String(), resource_name: nullable(Type.String()) }),
  mirror_topic_name: Type.String(),
  error_code: nullable(Type.Integer()),
  /** Distinguishes errors that share a code, such as MIRROR_BUSY. Absent for an unlisted error. */
  error_name: Type.Optional(Type.String()),
  /** With LOSS_NOT_ACCEPTED, the code that `accept` must contain. */
  loss_code: Type.Optional(Type.String()),
  error_message: nullable(Type.String()),
  mirror_lags: Type.Array(MirrorLag),
  // Only in a dry run.
  health: Type.Optional(mirrorHealthFields.health),
  health_reasons: Type.Optional(mirrorHealthFields.health_reasons),
  messages_truncated: nullable(Type.Integer()),
  partition_level_truncation_data: Type.Array(
    Type.Object({
      partition_id: Type.Integer(),
      offset_truncated_to: Type.Integer(),
      messages_truncated: Type.Integer(),
    }),
  ),
  /** Only in a restore that replaces the topic by a new mirror. */
  recopy: Type.Optional(RecopyData),
  partitions: Type.Array(
    Type.Object({
      partition: Type.Integer(),
      end_offset: nullable(Type.Integer()),
      stop_offset: nullable(Type.Integer()),
      last_known_lag: nullable(Type.Integer()),
      waiting_for: nullable(Type.String()),
      /**
       * resume: offsets above the mirror's log start that the source has deleted meanwhile; null = not known, or not a
       * resume.
       */
      deleted_at_source: nullable(Type.Integer()),
    }),
  ),
  open_transactions: Type.Integer(),
  groups_behind: Type.Array(Type.String()),
  groups_in_use: Type.Array(Type.String()),
  /** failover: the state and age of each synced group's offsets in this topic. */
  group_offsets: Type.Array(
    Type.Object({
      group_id: Type.String(),
      state: Type.String(),
      age_ms: nullable(Type.Integer()),
      reason: nullable(Type.String()),
      /**
       * The offsets between where the group resumes and its last known commit at the source. Null if the link does not
       * set where it resumes.
       */
      repeated_records: nullable(Type.Integer()),
      /**
       * About how many more records the group has processed at the source after that commit, and repeats too. Null if it
       * is unknown.
       */
      estimated_repeats: nullable(Type.Integer()),
      /** Only if that commit lies beyond the mirror: the new records that a job skips if it restores it from a checkpoint. */
      checkpoint_skips: Type.Optional(Type.Integer()),
    }),
  ),
  /** Only in a failover with estimated repeats: the link's `consumer.offset.sync.ms`. */
  offset_sync_ms: Type.Optional(Type.Integer()),
  /** Only in a failover of a link that takes recovery points: that of the topics in the request. */
  recovery_point: Type.Optional(FailoverRecoveryData),
  /** Only in a failover of a topic that belongs to a consistency set. */
  consistency: Type.Optional(FailoverConsistencyData),
  /** Only in a failover that may split transactions. */
  split_transactions: Type.Optional(SplitTransactionsData),
  /** promote: an upper bound on the age of the last write at the source; null = none was found in the last minute. */
  source_last_write_age_ms: nullable(Type.Integer()),
  /** Only in a failover with schema sync: the time since the last complete sync began. Null if none is known. */
  schema_sync_age_ms: Type.Optional(nullable(Type.Integer())),
  /** failover: bytes that the topic's own retention would delete soon; null = not known, or not a failover. */
  retention_bytes_at_risk: nullable(Type.Integer()),
  /** failover: producer ids of the source that may have been handed out here too, before the barrier. */
  overlapping_producer_ids: Type.Array(Type.Integer()),
  /** promote, failover: what an operator should know about how the topic becomes writable. */
  ...warningFields,
})
export type AlterRow = Static<typeof AlterMirrorsData>

export const AlterMirrorsResponse = Type.Object({
  kind: Type.String(),
  metadata: Type.Object({ self: Type.String(), resource_name: nullable(Type.String()) }),
  data: Type.Array(AlterMirrorsData),
})
export type AlterMirrorsResponse = Static<typeof AlterMirrorsResponse>

export const FailoverReportData = item('KafkaFailoverReportData', {
  /** When the last of the topics stopped. Null if no mirror of the link is failed over. */
  time_ms: nullable(Type.Integer()),
  /** Sentences for people, with one finding for each cause. */
  summary: Type.Object({ lost: Type.String(), repeated: Type.String(), findings: Type.Array(Type.String()) }),
  /** For each mirror that a failover has stopped, the row of that failover's response. */
  data: Type.Array(AlterMirrorsData),
  /** Present while a failover is accepted but has not finished. These topics have no row yet. */
  unfinished_topics: Type.Optional(Type.Array(Type.String())),
})
export type FailoverReportData = Static<typeof FailoverReportData>
