/** Requests and responses of a link's cutover and of its readiness report. */

import { type Static, Type } from 'typebox'
import { item, nullable } from './envelope.ts'
import { CheckStatus, FindingData } from './findings.ts'
import { AcceptedLosses } from './mirrors.ts'
import { warningFields } from './warnings.ts'

const Milliseconds = Type.Optional(Type.Integer({ minimum: 1, maximum: 2 ** 31 - 1 }))

/** Without names or a pattern, the request covers all mirrors of the link that are not stopped. */
export const CutoverBody = Type.Object(
  {
    mirror_topic_names: Type.Optional(Type.Array(Type.String())),
    mirror_topic_name_pattern: Type.Optional(Type.String()),
    /** By default, the node blocks writes where the link may, and where that locks out no reader. */
    block_writes: Type.Optional(Type.Boolean()),
    /** The source's allow.everyone.if.no.acl.found. Required to block a topic that has no ACL. */
    source_allows_everyone: Type.Optional(Type.Boolean()),
    /** Proceeds although active clients will be denied access at the destination. */
    allow_lockout: Type.Optional(Type.Boolean()),
    accept: AcceptedLosses,
    /** Warnings also make the link not ready. */
    strict: Type.Optional(Type.Boolean()),
    max_lag_ms: Milliseconds,
    quiet_period_ms: Milliseconds,
    timeout_ms: Milliseconds,
  },
  { additionalProperties: false },
)
export type CutoverBody = Static<typeof CutoverBody>

export const ReadinessData = item('KafkaCutoverReadiness', {
  link_name: Type.String(),
  ready: Type.Boolean(),
  checked_time_ms: Type.Integer(),
  mirror_topic_names: Type.Array(Type.String()),
  checks: Type.Array(
    Type.Object({
      /** mirrors, lag, producers, groups, transactions, configs, acls, users, and write-block if a block is to be set. */
      name: Type.String(),
      /** The worst status of the findings. */
      status: CheckStatus,
      /** The worst come first. A subject is a topic, group, principal or the link. */
      findings: Type.Array(FindingData),
    }),
  ),
})
export type ReadinessData = Static<typeof ReadinessData>

export const CutoverData = item('KafkaCutover', {
  link_name: Type.String(),
  state: Type.Enum(['PREPARING', 'BLOCKING', 'DRAINING', 'PROMOTING', 'COMPLETED', 'ROLLING_BACK', 'ROLLED_BACK']),
  waiting_for: nullable(Type.String()),
  rollback_reason: nullable(Type.String()),
  /** Whether the cutover sets a block. `write_block` has its state. */
  blocks_writes: Type.Boolean(),
  /**
   * CONFIRMED: producers wrote steadily until the block, and stopped with it. UNCONFIRMED: the DENY is in place without
   * that evidence. BYPASSED: records were stranded despite it. MISSING: something else deleted it.
   */
  write_block: Type.Enum([
    'NONE',
    'PENDING',
    'UNCONFIRMED',
    'CONFIRMED',
    'BYPASSED',
    'MISSING',
    'UNKNOWN',
    'LIFTING',
    'LIFTED',
  ]),
  /** The mirror topics that are blocked at the source, including those of earlier cutovers. */
  blocked_topics: Type.Array(Type.String()),
  /** Those of them whose DENY no cutover of this link created. `cutover:unblock` does not remove it. */
  denied_topics: Type.Optional(Type.Array(Type.String())),
  /** The promoted topics that a DENY WRITE for `User:*` keeps read-only on this cluster. Absent if there are none. */
  read_only_topics: Type.Optional(Type.Array(Type.String())),
  quiet_period_ms: Type.Integer(),
  start_time_ms: Type.Integer(),
  /** The cutover is rolled back unless its promote is decided by then. */
  deadline_ms: Type.Integer(),
  /** From the write block, or else the last observed write, until all topics were writable on this cluster. */
  time_without_writers_ms: nullable(Type.Integer()),
  /** Offsets at the source beyond the end offsets. Null if not checked. */
  stranded_records: nullable(Type.Integer()),
  ...warningFields,
  /** `end_offsets` is indexed by partition, and empty until the mirror has stopped. */
  topics: Type.Array(Type.Object({ mirror_topic_name: Type.String(), end_offsets: Type.Array(Type.Integer()) })),
})
export type CutoverData = Static<typeof CutoverData>

/** Without names, the request covers the topics of the link's last cutover. */
export const UnblockBody = Type.Object(
  { mirror_topic_names: Type.Optional(Type.Array(Type.String())), validate_only: Type.Optional(Type.Boolean()) },
  { additionalProperties: false },
)

export const UnblockData = item('KafkaCutoverUnblock', {
  link_name: Type.String(),
  unblocked_topics: Type.Array(Type.String()),
  /** Selected topics that keep a DENY which no cutover of this link created. */
  denied_topics: Type.Array(Type.String()),
  /** All topics of the link that stay blocked. */
  blocked_topics: Type.Array(Type.String()),
})
export type UnblockData = Static<typeof UnblockData>
