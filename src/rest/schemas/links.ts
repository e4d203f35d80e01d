/** Bodies and answers of the link operations. */

import { type Static, Type } from 'typebox'
import { ConfigChanges } from './configs.ts'
import { ConsistencySetData } from './consistency.ts'
import { CutoverSummaryData } from './cutover-status.ts'
import { ConfigEntries, item, list, nullable } from './envelope.ts'
import { linkHealthFields } from './health.ts'
import { lagFields } from './lag.ts'
import { AcceptedLosses } from './mirrors.ts'
import { RecoveryPointData } from './recovery.ts'
import { type LinkState, type MirrorStatus, openState } from './states.ts'
import { SchemaSyncData } from './subjects.ts'
import { warningFields } from './warnings.ts'

export const CreateLinkBody = Type.Object(
  {
    source_cluster_id: Type.Optional(nullable(Type.String())),
    destination_cluster_id: Type.Optional(nullable(Type.String())),
    remote_cluster_id: Type.Optional(nullable(Type.String())),
    cluster_link_id: Type.Optional(nullable(Type.String())),
    connection_from: Type.Optional(
      nullable(Type.String({ description: 'A link whose addresses, security settings and secrets are copied.' })),
    ),
    configs: Type.Optional(ConfigEntries),
  },
  { additionalProperties: false },
)
export type CreateLinkBody = Static<typeof CreateLinkBody>

const LinkTask = Type.Object({
  task_name: Type.String(),
  state: Type.String(),
  errors: Type.Array(
    Type.Object({ error_code: Type.String(), error_message: Type.String(), topic_name: Type.Optional(Type.String()) }),
  ),
  last_success_ms: nullable(Type.Integer()),
  /** Why the task is NOT_CONFIGURED; null in every other state. */
  reason: nullable(Type.String()),
})

export const LinkData = item('KafkaLinkData', {
  source_cluster_id: nullable(Type.String()),
  destination_cluster_id: nullable(Type.String()),
  remote_cluster_id: nullable(Type.String()),
  link_name: Type.String(),
  link_id: Type.String(),
  cluster_link_id: Type.String(),
  topic_names: Type.Array(Type.String()),
  link_state: openState<LinkState>(),
  link_error: Type.String(),
  link_error_message: nullable(Type.String()),
  link_error_time_ms: nullable(Type.Integer()),
  tasks: Type.Optional(nullable(Type.Array(LinkTask))),
  /** The worst of its mirrors that are not stopped; null = not known of one that should be fetched. */
  max_lag: nullable(Type.Integer()),
  max_lag_ms: nullable(Type.Integer()),
  /** The same without the paused and failed mirrors. Present if the link has both kinds. */
  active_lag: Type.Optional(Type.Object({ max_lag: nullable(Type.Integer()), max_lag_ms: nullable(Type.Integer()) })),
  /** Bytes appended to its mirrors that are not stopped since the node started; falls when one of them ends. */
  mirrored_bytes: Type.Integer(),
  /** Mirrors by the status that is shown of them; `category_counts` counts partitions. */
  mirror_status_counts: Type.Array(Type.Object({ mirror_status: openState<MirrorStatus>(), count: Type.Integer() })),
  /** Of those that are ACTIVE: mirrors that something keeps from following their source; `reason` of each says what. */
  troubled_mirror_count: Type.Integer(),
  /** Stopped mirrors whose old source has stranded records. */
  stranded_mirror_count: Type.Integer(),
  category_counts: Type.Array(Type.Object({ state_category: Type.String(), count: Type.Integer() })),
  link_mode: Type.String(),
  bootstrap_servers: Type.Array(Type.String()),
  /** Up to five mirrors each that are FAILED, SOURCE_UNAVAILABLE, or ACTIVE with an error. */
  mirror_problems: Type.Array(
    Type.Object({
      mirror_topic_name: Type.String(),
      mirror_status: openState<MirrorStatus>(),
      reason: Type.String(),
    }),
  ),
  /** The link's last cutover. Absent if it has had none. */
  cutover: Type.Optional(CutoverSummaryData),
  /** Absent if the link neither syncs schemas nor has subjects to release. */
  schema_sync: Type.Optional(SchemaSyncData),
  /** Absent if the link takes no recovery points, or has no running mirror. */
  recovery_point: Type.Optional(RecoveryPointData),
  /** Absent if the link names none. */
  consistency_sets: Type.Optional(Type.Array(ConsistencySetData)),
  ...linkHealthFields,
  ...lagFields,
})
export type LinkData = Static<typeof LinkData>

export const LinkDataList = list('KafkaLinkDataList', LinkData)
export type LinkDataList = Static<typeof LinkDataList>

export const LinkConfigData = item('KafkaLinkConfigData', {
  cluster_id: Type.String(),
  name: Type.String(),
  value: nullable(Type.String()),
  is_default: Type.Boolean(),
  is_read_only: Type.Boolean(),
  is_sensitive: Type.Boolean(),
  source: Type.String(),
  synonyms: Type.Array(Type.String()),
  link_name: Type.String(),
  /** boolean, int, long, double, string, list, password, enum or json. */
  type: Type.String(),
  /** null = none, or sensitive. */
  default_value: nullable(Type.String()),
  /** The values that are taken, in words; null = the type and the documentation say enough. */
  allowed_values: nullable(Type.String()),
  documentation: Type.String(),
})
export type LinkConfigData = Static<typeof LinkConfigData>

export const LinkConfigDataList = list('KafkaLinkConfigDataList', LinkConfigData)
export type LinkConfigDataList = Static<typeof LinkConfigDataList>

export const AlterLinkConfigsBody = Type.Object(
  { data: ConfigChanges, validate_only: Type.Optional(Type.Boolean()), accept: AcceptedLosses },
  { additionalProperties: false },
)

export const SetLinkConfigBody = Type.Object({ value: Type.String() }, { additionalProperties: false })

/** The answer of changes when `report=true` asks for one. */
export const LinkReport = Type.Object({
  ...warningFields,
  /** Properties that went with the change: filters of a feature that was switched off. */
  cleared_configs: Type.Optional(Type.Array(Type.String())),
  /** Whether a connection with changed addresses or credentials has worked. Absent if none was tried. */
  is_connected: Type.Optional(Type.Boolean()),
  failed_over: Type.Optional(Type.Array(Type.String())),
  cluster_link_id: Type.Optional(Type.String()),
})
export type LinkReport = Static<typeof LinkReport>
