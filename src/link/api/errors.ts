/** The errors of the link engine. REST responses, CLI exit codes and docs/generated/errors.md derive from them. */
import { errorFactory } from '../../core/errors.ts'
import { listed } from '../../core/listed.ts'
import { howToAccept } from '../../core/vocabulary/losses.ts'
import type { Warning } from '../../core/vocabulary/warnings.ts'
import { copiedConfigRemedy } from '../ports/index.ts'

const invalid = { status: 400, restCode: 40002, kafka: 'INVALID_REQUEST', retriable: false } as const
const unsupported = { status: 400, restCode: 40035, kafka: 'UNSUPPORTED_VERSION', retriable: false } as const
const missing = { status: 404, restCode: 40403, retriable: false } as const
const unavailable = { status: 503, restCode: 50003, retriable: true } as const

export const linkErrors = {
  COORDINATOR_NOT_AVAILABLE: {
    ...unavailable,
    kafka: 'COORDINATOR_NOT_AVAILABLE',
    message: (d: { reason: string }) => `The link coordinator is not available: ${d.reason}.`,
    hint: () => 'Try again in a moment.',
  },
  STATE_RECORD_UNREADABLE: {
    status: 500,
    restCode: 500,
    kafka: 'UNSUPPORTED_VERSION',
    retriable: false,
    message: (d: { link: string; reason: string }) => `Cluster link '${d.link}' is stopped: ${d.reason}.`,
    hint: () => 'Upgrade this node to the Lockstep version that wrote the record, or a newer one.',
  },
  LINK_EXISTS: {
    ...invalid,
    message: (d: { link: string }) => `Cluster link '${d.link}' already exists.`,
  },
  LINK_NOT_FOUND: {
    ...missing,
    kafka: 'INVALID_REQUEST',
    message: (d: { link: string }) => `The cluster link doesn't exist: '${d.link}'.`,
  },
  LINK_NAME_INVALID: {
    ...invalid,
    message: (d: { link: string; problem: string }) => `Invalid Cluster Link Name. '${d.link}' ${d.problem}.`,
  },
  LINK_CLUSTER_ID_MISPLACED: {
    ...invalid,
    message: (d: { field: string; mode: string; expected: string }) =>
      `${d.field} is not valid with link.mode ${d.mode}; use ${d.expected}.`,
  },
  LINK_IS_SOURCE_SIDE: {
    ...invalid,
    message: (d: { link: string }) => `Cluster link '${d.link}' has link.mode SOURCE, so it has no mirror topics here.`,
    hint: () => 'Use the link of the same name at the destination.',
  },
  LINK_ID_NOT_ALLOWED: {
    ...invalid,
    message: () => 'cluster_link_id may only be given for the second side of a bidirectional link.',
  },
  LINK_ID_INVALID: {
    ...invalid,
    message: (d: { given: string }) =>
      `cluster_link_id '${d.given}' is not a valid link id (22 characters of base64url).`,
  },
  LINK_ID_TAKEN: {
    ...invalid,
    message: (d: { linkId: string; link: string }) =>
      `Link '${d.link}' on this cluster already has the id '${d.linkId}'.`,
  },
  LINK_ID_MISMATCH: {
    ...invalid,
    message: (d: { given: string; found: string; link: string }) =>
      `cluster_link_id '${d.given}' was given, but link '${d.link}' of the remote cluster has the id '${d.found}'.`,
  },
  LINK_PEER_UNFIT: {
    ...invalid,
    message: (d: { link: string; problem: string }) =>
      `Cluster link '${d.link}' cannot be bidirectional: ${d.problem}.`,
    hint: () => 'Correct the link on the remote cluster, or create the link without validation (validate_link=false).',
  },
  LINK_CONFIG_UNKNOWN: {
    ...invalid,
    kafka: 'INVALID_CONFIG',
    message: (d: { key: string; nearest: string | undefined }) =>
      `Invalid Config Name. '${d.key}' is not a property of cluster links` +
      `${d.nearest ? `; did you mean '${d.nearest}'?` : '.'}`,
  },
  LINK_CONFIG_INVALID: {
    ...invalid,
    kafka: 'INVALID_CONFIG',
    message: (d: { key: string; problem: string }) => `Link property '${d.key}' ${d.problem}.`,
  },
  LINK_CONFIG_READ_ONLY: {
    ...invalid,
    kafka: 'INVALID_CONFIG',
    message: (d: { key: string }) => `Link property '${d.key}' cannot be changed after the link is created.`,
  },
  LINK_CONFIG_UNSUPPORTED: {
    ...invalid,
    kafka: 'INVALID_CONFIG',
    message: (d: { key: string; value: string; reason: string }) =>
      `Link property '${d.key}' cannot be '${d.value}': ${d.reason}.`,
  },
  LINK_CONNECTION_NOT_COPIED: {
    ...invalid,
    message: (d: { link: string; reason: string }) =>
      `The connection of cluster link '${d.link}' cannot be copied, because ${d.reason}.`,
    hint: () => 'Give the new link its own address and credentials.',
  },
  LINK_PREFIX_TAKEN: {
    ...invalid,
    message: (d: { prefix: string; link: string }) =>
      `The prefix '${d.prefix}' already exists: link '${d.link}' uses it.`,
  },
  LINK_VALIDATION_FAILED: {
    ...invalid,
    message: (d: { link: string; error: string; reason: string }) =>
      `Cluster link '${d.link}' could not be validated (${d.error}): ${d.reason}.`,
    hint: () => 'Correct the connection settings, or create the link without validation (validate_link=false).',
  },
  LINK_REMOTE_ID_MISMATCH: {
    ...invalid,
    message: (d: { expected: string; found: string }) =>
      `Remote cluster id mismatch: expected '${d.expected}', but the bootstrap servers belong to '${d.found}'.`,
  },
  LINK_REMOTE_IS_SELF: {
    ...invalid,
    message: (d: { clusterId: string }) =>
      `The remote cluster '${d.clusterId}' is this cluster itself. Set bootstrap.servers to a different cluster.`,
  },
  LINK_HAS_MIRRORS: {
    status: 403,
    restCode: 40301,
    kafka: 'CLUSTER_AUTHORIZATION_FAILED',
    retriable: false,
    message: (d: { link: string; topics: readonly string[] }) =>
      `Cluster link '${d.link}' still has ${d.topics.length} mirror topic(s) that are not stopped: ` +
      `${listed(d.topics)}.`,
    hint: () => 'Fail over these topics first, or as part of the deletion (force=true).',
  },
  LINK_HAS_WRITE_BLOCK: {
    ...invalid,
    message: (d: { link: string; state: string }) =>
      `The cutover of link '${d.link}' is ${d.state}. Deleting the link now would leave its write block at the source.`,
    hint: () =>
      'Wait until it ends, or roll it back with lockstep cutover --abort. ' +
      'If the source is lost, fail over its topics, then delete the link with force=true.',
  },
  LINK_HAS_LOCKED_SUBJECTS: {
    ...invalid,
    message: (d: { link: string; subjects: readonly string[]; reason: string }) =>
      `Cluster link '${d.link}' could not release the subjects ${listed(d.subjects)}: ${d.reason}`,
    hint: () => "Try again when the destination's schema registry is available. With force=true, they stay locked.",
  },
  SCHEMA_REGISTRY_UNUSABLE: {
    ...invalid,
    message: (d: { reason: string }) => `Schemas cannot be synced: ${d.reason}`,
  },
  LINK_BEING_DELETED: {
    ...invalid,
    message: (d: { link: string }) => `Cluster link '${d.link}' is being deleted.`,
  },
  LINK_PAUSED: {
    ...invalid,
    message: (d: { link: string }) => `Cluster link '${d.link}' is paused.`,
  },
  SOURCE_NOT_AVAILABLE: {
    ...unavailable,
    kafka: 'BROKER_NOT_AVAILABLE',
    message: (d: { link: string; error: string; reason: string }) =>
      `A request to the remote cluster of link '${d.link}' failed (${d.error}): ${d.reason}.`,
  },
  SOURCE_TOPIC_NOT_FOUND: {
    ...missing,
    kafka: 'UNKNOWN_TOPIC_OR_PARTITION',
    message: (d: { topic: string; link: string }) =>
      `Topic '${d.topic}' does not exist on the remote cluster of link '${d.link}', ` +
      `or the link is not authorized to describe it.`,
  },
  SOURCE_TOPIC_REFUSED: {
    ...invalid,
    kafka: 'POLICY_VIOLATION',
    message: (d: { topic: string }) => `Topic '${d.topic}' is an internal topic and is never mirrored.`,
  },
  MIRROR_LOOP: {
    ...invalid,
    kafka: 'POLICY_VIOLATION',
    message: (d: { topic: string; of: string }) =>
      `Topic '${d.topic}' would be a mirror of itself: its source is a mirror of ${d.of}.`,
    hint: () => 'Fail over or delete the mirror on the remote cluster first.',
  },
  TOPIC_EXISTS: {
    ...invalid,
    kafka: 'TOPIC_ALREADY_EXISTS',
    message: (d: { topic: string }) => `Topic '${d.topic}' already exists.`,
  },
  TOPIC_NAME_INVALID: {
    ...invalid,
    kafka: 'INVALID_TOPIC_EXCEPTION',
    message: (d: { topic: string; problem: string }) => `Topic name '${d.topic}' is invalid: it ${d.problem}.`,
  },
  MIRROR_NAME_NOT_PREFIXED: {
    ...unsupported,
    message: (d: { given: string; expected: string; prefix: string }) =>
      d.prefix === ''
        ? `Topic renaming for mirroring not yet supported: '${d.given}' must be '${d.expected}', ` +
          `since the link has no prefix.`
        : `The mirror topic must be named '${d.expected}' (prefix '${d.prefix}' and the source name), ` +
          `not '${d.given}'.`,
  },
  TOPIC_CONFIG_SYNCED: {
    ...invalid,
    kafka: 'INVALID_CONFIG',
    message: (d: { key: string; link: string }) =>
      `Topic config '${d.key}' cannot be set: link '${d.link}' copies it from the source.`,
    hint: (d: { key: string; link: string }) => copiedConfigRemedy([d.key]),
  },
  RETENTION_INVALID: {
    ...invalid,
    kafka: 'INVALID_CONFIG',
    message: (d: { key: string; value: string; reason: string }) =>
      `Topic config '${d.key}' cannot be set to '${d.value}': ${d.reason}.`,
  },
  RETENTION_NOT_CHANGED: {
    ...unavailable,
    kafka: 'REQUEST_TIMED_OUT',
    message: (d: { topic: string; reason: string }) => `The retention of '${d.topic}' was not changed: ${d.reason}.`,
    hint: () => 'Try again in a moment.',
  },
  TOPIC_CREATION_REFUSED: {
    ...invalid,
    message: (d: { topic: string; reason: string }) => `Topic '${d.topic}' cannot be created: ${d.reason}`,
  },
  TOPIC_CREATION_FAILED: {
    ...unavailable,
    kafka: 'UNKNOWN_SERVER_ERROR',
    message: (d: { topic: string; reason: string }) => `Topic '${d.topic}' could not be created: ${d.reason}`,
  },
  MIRROR_NOT_FOUND: {
    ...missing,
    kafka: 'UNKNOWN_TOPIC_OR_PARTITION',
    message: (d: { topic: string; link: string; mirror?: string | undefined }) =>
      `Link '${d.link}' has no mirror topic '${d.topic}'${d.mirror ? `; did you mean '${d.mirror}'?` : '.'}`,
  },
  MIRROR_NOT_CREATED: {
    ...missing,
    kafka: 'UNKNOWN_TOPIC_OR_PARTITION',
    message: (d: { topic: string; outcome: string }) =>
      `Topic '${d.topic}' cannot be failed over, because it has no mirror yet. ${d.outcome}`,
  },
  MIRROR_ALREADY_STOPPED: {
    ...invalid,
    restCode: 400,
    message: (d: { topic: string; link: string }) =>
      `Topic '${d.topic}' has already stopped its mirror from '${d.link}'`,
  },
  MIRROR_CANNOT_RESUME: {
    ...invalid,
    restCode: 400,
    message: (d: { topic: string; reason: string; remedy?: string }) =>
      `Mirror topic '${d.topic}' cannot be resumed: ${d.reason}. ` +
      `${d.remedy ?? 'Delete the topic and create the mirror again'}.`,
    hint: () => 'The mirror topic stays readable. A failover makes it writable.',
  },
  MIRROR_CANNOT_STOP: {
    ...invalid,
    restCode: 400,
    message: (d: { topic: string; reason: string }) => `Mirror topic '${d.topic}' cannot be stopped: ${d.reason}.`,
  },
  MIRROR_CANNOT_REVERSE: {
    ...invalid,
    restCode: 400,
    message: (d: { topic: string; reason: string }) => `Mirror topic '${d.topic}' cannot be reversed: ${d.reason}.`,
  },
  MIRROR_CANNOT_RESTORE: {
    ...invalid,
    restCode: 400,
    message: (d: { topic: string; reason: string }) => `Topic '${d.topic}' cannot be restored: ${d.reason}.`,
    hint: () => 'If no common offset can be verified, delete the topic on this cluster and recreate it as a mirror.',
  },
  /** It rests on the remote cluster's published status, which trails a stop. */
  STILL_MIRRORED: {
    ...invalid,
    restCode: 400,
    message: (d: { topic: string; state: string }) =>
      `Topic '${d.topic}' cannot be restored: the remote cluster mirrors it (${d.state}): promote it or fail it over there first.`,
  },
  MIRROR_NEEDS_RECOPY: {
    ...invalid,
    restCode: 400,
    message: (d: { topic: string; reason: string }) =>
      `Topic '${d.topic}' cannot be restored without a new copy: ${d.reason}. ` +
      'The command for that is "lockstep mirror truncate-and-restore --recopy --export-dir DIR".',
    hint: () =>
      'A diverged topic that cannot be truncated is exported, deleted and mirrored again. ' +
      'Preview that with "lockstep mirror truncate-and-restore --recopy --export-dir DIR --dry-run".',
  },
  EXPORT_REFUSED: {
    ...invalid,
    message: (d: { topic: string; reason: string }) => `Topic '${d.topic}' cannot be exported: ${d.reason}.`,
    hint: () => 'Use the topic id and the ranges of a new dry run of truncate-and-restore with the option recopy.',
  },
  EXPORT_NOT_AVAILABLE: {
    ...unavailable,
    kafka: 'LEADER_NOT_AVAILABLE',
    message: (d: { topic: string; partition: number; reason: string }) =>
      `Partition ${d.partition} of topic '${d.topic}' cannot be read: ${d.reason}.`,
    hint: () => 'Try again when the partition has a leader and its replicas are in sync.',
  },
  MIRROR_TRANSITION_REFUSED: {
    ...invalid,
    restCode: 400,
    message: (d: { topic: string; state: string; action: string; legal: readonly string[] }) =>
      `Mirror topic '${d.topic}' is ${d.state}, so ${d.action} is not allowed. ` +
      `Allowed actions: ${d.legal.join(', ') || 'none'}.`,
  },
  LOSS_NOT_ACCEPTED: {
    ...invalid,
    message: (d: Warning) => `${d.message} ${howToAccept(d.code)}`,
  },
  MIRROR_BUSY: {
    ...unavailable,
    kafka: 'CONCURRENT_TRANSACTIONS',
    message: (d: { topic: string; action: string; step: string; reason: string }) =>
      `The ${d.action} of mirror topic '${d.topic}' was accepted but has not finished (${d.step}): ${d.reason}.`,
    hint: () => 'The node retries until it succeeds. Describe the mirror to see its progress.',
  },
  ACL_NOT_RESTORED: {
    ...invalid,
    message: (d: { reason: string }) =>
      `This cluster has refused ${d.reason}. Remove the cause, and repeat the request for the remaining ACLs.`,
  },
  GROUP_NOT_ADOPTABLE: {
    ...invalid,
    message: (d: { group: string; reason: string }) => `Group '${d.group}' cannot be adopted: ${d.reason}.`,
  },
  GROUP_NOT_MOVABLE: {
    ...invalid,
    message: (d: { group: string; reason: string }) => `Group '${d.group}' cannot be moved: ${d.reason}.`,
  },
  GROUP_NOT_READY: {
    ...invalid,
    status: 409,
    restCode: 40903,
    message: (d: { group: string; reason: string }) => `Group '${d.group}' cannot be moved yet: ${d.reason}.`,
  },
  TASK_NOT_CONFIGURED: {
    ...invalid,
    message: (d: { task: string; link: string; known: readonly string[] }) =>
      `Link '${d.link}' does not run the task '${d.task}'; it runs: ${d.known.join(', ')}.`,
  },
  // Never returned. A released code stays reserved.
  VERB_NOT_SUPPORTED: {
    ...unsupported,
    message: (d: { action: string }) => `'${d.action}' is not supported yet by this version of Lockstep.`,
  },
  VERIFICATION_IMPOSSIBLE: {
    ...invalid,
    message: (d: { topic: string; reason: string }) =>
      `Mirror topic '${d.topic}' cannot be compared with its source: ${d.reason}.`,
  },
  VERIFICATION_NOT_FOUND: {
    ...missing,
    kafka: 'INVALID_REQUEST',
    message: (d: { id: string }) => `Verification '${d.id}' was not found for this link.`,
    hint: () => 'A node keeps only its most recent verifications, and discards them when it restarts.',
  },
  VERIFICATIONS_BUSY: {
    status: 429,
    restCode: 429,
    kafka: 'THROTTLING_QUOTA_EXCEEDED',
    retriable: true,
    message: (d: { max: number }) => `Too many concurrent verifications (limit ${d.max}).`,
    hint: () => 'Wait for a verification to finish, or cancel one.',
  },
  CUTOVER_NOT_READY: {
    ...invalid,
    message: (d: { link: string; problem: string }) => `Link '${d.link}' is not ready for a cutover. ${d.problem}`,
    hint: () => 'lockstep cutover --dry-run prints the full readiness report.',
  },
  CUTOVER_IN_PROGRESS: {
    ...invalid,
    message: (d: { link: string }) => `Another cutover of link '${d.link}' is in progress.`,
    hint: () => 'Follow it by selecting the same topics, or end it with lockstep cutover --abort.',
  },
  CUTOVER_NOT_FOUND: {
    ...missing,
    kafka: 'INVALID_REQUEST',
    message: (d: { link: string }) => `Link '${d.link}' has had no cutover.`,
  },
  FAILOVER_OPTIONS_CONFLICT: {
    ...invalid,
    message: (d: { other: string }) =>
      `A failover cannot use both ${d.other} and the latest offsets. Choose one, or neither to let the link decide.`,
  },
  PATTERN_INVALID: {
    ...invalid,
    message: (d: { pattern: string; problem: string }) => `'${d.pattern}' is not a regular expression: ${d.problem}.`,
  },
} as const

export const linkError = errorFactory(linkErrors)
