/** Every reason that lowers the health of a mirror or link, as one row. The views, the web UI and the docs read it. */

/** The worst first. INACTIVE means paused or stopped by an operator, with nothing else to report. */
export const healthLevels = ['UNHEALTHY', 'UNKNOWN', 'DEGRADED', 'HEALTHY', 'INACTIVE'] as const
export type HealthLevel = (typeof healthLevels)[number]

export interface HealthRow {
  readonly level: HealthLevel
  /** Present if the reason weighs more in a drill than its level says. */
  readonly drill?: 'FAILED' | 'UNKNOWN'
  /** Completes "3 mirrors ...". */
  readonly words: string
  /** Markdown for the reference, like `remedy`. The message of a condition has the details of both. */
  readonly cause: string
  readonly remedy: string
  /** The mirrors that show the reason: all, all but the stopped ones, or only those that are being fetched. */
  readonly appliesTo: 'any' | 'unstopped' | 'following'
  readonly blocksPromote?: true
  /** The readiness report reads the cause afresh, and ignores the health's reason. */
  readonly hasOwnCheck?: true
  /** The mirror still follows its source, so its released field `reason` omits this one. */
  readonly isAdvisory?: true
}

/** Reasons are sorted in this order, which puts causes before effects. */
const rows = {
  MIRROR_FAILED: {
    level: 'UNHEALTHY',
    words: 'failed',
    cause: 'A partition has [failed](troubleshooting.md#failed-mirrors).',
    remedy: 'Remove the cause that the message names, and resume the mirror.',
    appliesTo: 'unstopped',
  },
  LINK_FAILED: {
    level: 'UNHEALTHY',
    words: 'on a failed link',
    cause: 'The link has [failed](../troubleshooting.md#the-link-cannot-connect).',
    remedy: "Correct the link's properties, or its permissions at the source.",
    appliesTo: 'following',
  },
  CREDENTIALS_REFUSED: {
    level: 'UNHEALTHY',
    words: 'with refused node credentials',
    cause:
      'New connections between the link coordinator and its own cluster fail TLS or authentication, so a failover may not finish.',
    remedy: "[Renew](../production.md#renewing-credentials) the node's certificate, trust store or password.",
    appliesTo: 'unstopped',
  },
  WITHOUT_LEADER: {
    level: 'UNHEALTHY',
    words: 'offline',
    cause: 'A partition has no live in-sync replica.',
    remedy: 'Start the replica that was last in sync.',
    appliesTo: 'unstopped',
  },
  LED_BY_KAFKA: {
    level: 'UNHEALTHY',
    words: 'led by a Kafka broker',
    cause: 'A Kafka broker leads a partition, so nothing is mirrored.',
    remedy: 'Start a node, or move the topic to a running node.',
    appliesTo: 'following',
  },
  SOURCE_UNAVAILABLE: {
    level: 'UNHEALTHY',
    words: 'cannot reach the source',
    cause: 'The source, or the source leader of a partition, does not respond.',
    remedy: 'Check the source and the network path to it. If the source is lost, fail over.',
    appliesTo: 'following',
  },
  NO_BROKER_IN_SYNC: {
    level: 'UNHEALTHY',
    words: 'without an in-sync Kafka broker',
    cause: 'No Kafka broker is in the ISR.',
    remedy: 'Restart the brokers, or let them reach the node.',
    appliesTo: 'unstopped',
    blocksPromote: true,
  },
  NOT_REPLICATED: {
    level: 'UNHEALTHY',
    words: 'not replicated to the Kafka brokers',
    cause: 'No Kafka broker has fetched new records for 10 seconds.',
    remedy: 'Check that the brokers can reach and authenticate to the node.',
    appliesTo: 'following',
    blocksPromote: true,
  },
  UNDER_MIN_ISR: {
    level: 'UNHEALTHY',
    words: 'below min.insync.replicas',
    cause: 'Consumers cannot read new records.',
    remedy: 'Restart the missing replicas.',
    appliesTo: 'following',
  },
  STOP_BLOCKED: {
    level: 'UNHEALTHY',
    words: 'in a blocked failover or promote',
    cause: 'A step of a failover or promote fails and is retried. The topic is neither mirrored nor writable.',
    remedy: 'Remove the cause that the message names. The mirror then stops by itself.',
    appliesTo: 'unstopped',
    isAdvisory: true,
  },
  PARTITION_BLOCKED: {
    level: 'UNHEALTHY',
    words: 'blocked',
    cause: 'A fetch or append fails and is retried. In client mode, a source transaction has been open for 30 seconds.',
    remedy:
      'Remove the cause that the message names. The partition then continues by itself. ' +
      'If the source topic was deleted or recreated, fail over to keep the records of the mirror.',
    appliesTo: 'following',
  },
  RECORDS_MISSING: {
    level: 'UNHEALTHY',
    words: 'with missing records',
    cause: 'Records were deleted at the destination, and the source still has them.',
    remedy:
      'Delete the mirror and create it again, or accept the loss with `lockstep mirror resume --accept-missing-records`.',
    appliesTo: 'unstopped',
    blocksPromote: true,
    hasOwnCheck: true,
    isAdvisory: true,
  },
  PARTITIONS_ADDED: {
    level: 'UNHEALTHY',
    words: 'with more partitions than their source',
    cause: 'An administrator has added partitions to the mirror.',
    remedy: 'Delete the mirror and create it again, or grow the source topic to the same number.',
    appliesTo: 'unstopped',
    blocksPromote: true,
    hasOwnCheck: true,
    isAdvisory: true,
  },
  PARTITIONS_MISSING: {
    level: 'UNHEALTHY',
    words: 'with missing partitions',
    cause: 'The source topic has more partitions than the mirror.',
    remedy: 'Wait for the link to add them, or remove the cause that the message names.',
    appliesTo: 'following',
  },
  MIRROR_LOOP: {
    level: 'UNHEALTHY',
    words: 'in a loop',
    cause: 'The topic is a mirror of itself through other clusters.',
    remedy: 'Promote or delete one mirror of the loop.',
    appliesTo: 'following',
  },
  STRANDED_RECORDS: {
    level: 'UNHEALTHY',
    words: 'with stranded records',
    cause: 'The old source of a stopped mirror has [more records](../migration.md#stranded-records).',
    remedy:
      'Move the remaining producers to this cluster, then copy the records. If the other cluster has failed over since, restore this one instead.',
    appliesTo: 'any',
  },
  SOURCE_WRITE_BLOCKED: {
    level: 'UNHEALTHY',
    words: 'with a blocked source',
    cause: "The source of a running mirror keeps an earlier cutover's block.",
    remedy: 'Lift the block with `lockstep cutover --unblock`.',
    appliesTo: 'unstopped',
  },
  FORWARDING_REFUSED: {
    level: 'UNHEALTHY',
    words: 'cannot forward records',
    cause:
      'The source refuses forwarded records, usually because the link lacks WRITE. ' +
      'It ends when the source accepts a batch, or five minutes after the last refusal.',
    remedy: "Grant the link's principal WRITE on the source topic.",
    appliesTo: 'following',
  },
  STALE_METADATA: {
    level: 'UNKNOWN',
    words: 'of unknown health',
    cause:
      'The queried node has had no heartbeat response for 9 seconds, or cannot apply the metadata. ' +
      'In client mode, it cannot poll the destination.',
    remedy: "Query another node, and check this node's connection to the cluster.",
    appliesTo: 'any',
  },
  CONFIGS_UNREADABLE: {
    level: 'UNKNOWN',
    words: 'with unreadable configs',
    cause: "In client mode, the node cannot read the topic's configs, so it cannot revert a change of them.",
    remedy: "Grant the nodes' principal DESCRIBE_CONFIGS on the topic, and remove any DENY of it.",
    appliesTo: 'unstopped',
    isAdvisory: true,
  },
  NODE_UNREACHABLE: {
    level: 'UNKNOWN',
    words: 'on a node that does not respond',
    cause: 'A leading node does not respond.',
    remedy: 'Restart the node, or wait until another node has taken over.',
    appliesTo: 'following',
  },
  NO_COORDINATOR: {
    level: 'UNKNOWN',
    words: 'without a link coordinator',
    cause: 'No link coordinator collects the reports.',
    remedy: 'Check the nodes with `lockstep node list`.',
    appliesTo: 'unstopped',
    isAdvisory: true,
  },
  LAG_UNKNOWN: {
    level: 'UNKNOWN',
    words: 'with unknown lag',
    cause: 'A leader has not fetched or reported yet.',
    remedy: 'Wait a few seconds.',
    appliesTo: 'following',
    hasOwnCheck: true,
    isAdvisory: true,
  },
  LINK_STATE_BLOCKED: {
    level: 'DEGRADED',
    drill: 'FAILED',
    words: 'cannot change state',
    cause: 'The state topic cannot be written, which blocks mirror actions.',
    remedy: 'Restart the brokers that replicate the state topic.',
    appliesTo: 'unstopped',
    blocksPromote: true,
    isAdvisory: true,
  },
  CUTOVER_IN_PROGRESS: {
    level: 'DEGRADED',
    words: 'in a cutover',
    cause: 'The link has an unfinished cutover.',
    remedy: 'Wait for the cutover, or abort it.',
    appliesTo: 'unstopped',
  },
  CREATION_THROTTLED: {
    level: 'DEGRADED',
    words: 'waiting for a quota',
    cause: "The destination's `controller_mutation_rate` quota delays the creation of mirror topics.",
    remedy: "Wait, or raise the quota of the nodes' principal.",
    appliesTo: 'unstopped',
  },
  IN_TRANSITION: {
    level: 'DEGRADED',
    words: 'changing state',
    cause: 'A promote, failover, restore or reverse is pending.',
    remedy: 'Wait, or remove the blocker that the message names.',
    appliesTo: 'unstopped',
  },
  AUDITING: {
    level: 'DEGRADED',
    words: 'being compared with the source',
    cause:
      'A partition checks for [lost markers and tombstones](../reference/verification.md#lost-markers-and-tombstones).',
    remedy: 'Wait for the check to end.',
    appliesTo: 'following',
  },
  LINK_ERROR: {
    level: 'DEGRADED',
    drill: 'UNKNOWN',
    words: 'on a link with an error',
    cause: 'The probe of the source fails.',
    remedy: 'Remove the cause that the message names.',
    appliesTo: 'unstopped',
  },
  BOOTSTRAP_UNREACHABLE: {
    level: 'DEGRADED',
    words: 'without a bootstrap server',
    cause: 'The link uses the brokers that it knows, but would not find the source after a restart.',
    remedy: "Update the link's `bootstrap.servers`.",
    appliesTo: 'unstopped',
  },
  BROKERS_BEHIND: {
    level: 'DEGRADED',
    words: 'replicated slowly',
    cause: 'Replication to the Kafka brokers takes 10 seconds.',
    remedy: 'Check the load of the brokers, replication throttles and the network path to the node.',
    appliesTo: 'following',
  },
  BROKER_OUT_OF_SYNC: {
    level: 'DEGRADED',
    words: 'under-replicated',
    cause: 'A Kafka replica has left the ISR.',
    remedy: 'Restart the broker, or let it reach the node.',
    appliesTo: 'unstopped',
    isAdvisory: true,
  },
  RECORDS_DELETED_EARLY: {
    level: 'DEGRADED',
    words: 'with records that were deleted early',
    cause: "The mirror lacks records that the source has, and that are within the mirror's own retention.",
    remedy:
      'Delete the mirror and create it again, or accept the loss with `lockstep mirror resume --accept-missing-records`. ' +
      'The reason also ends when the records expire.',
    appliesTo: 'unstopped',
    hasOwnCheck: true,
    isAdvisory: true,
  },
  TOMBSTONES_AT_RISK: {
    level: 'DEGRADED',
    words: 'with tombstones at risk',
    cause: 'The source may remove tombstones that the mirror lacks, or a check of its keys is pending.',
    remedy: "Let the mirror catch up, or raise the source's `delete.retention.ms`.",
    appliesTo: 'unstopped',
    isAdvisory: true,
  },
  VISIBLE_FILLERS: {
    level: 'DEGRADED',
    words: 'with visible fillers',
    cause: 'In client mode, consumers can read [fillers](../reference/client-mode.md#start-offsets).',
    remedy: 'Start consumers after the fillers are gone.',
    appliesTo: 'unstopped',
  },
  TIME_SEARCH_FAILS: {
    level: 'DEGRADED',
    words: 'with failing searches by time',
    cause: 'In client mode, a [search by time](../reference/client-mode.md#searches-by-time) finds no offset.',
    remedy: 'Replace the replicas or create the mirror again, as the message says.',
    appliesTo: 'any',
  },
  RETENTION_REFUSED: {
    level: 'DEGRADED',
    words: 'with stopped retention',
    cause: "The second check stops the mirror's own retention, so the mirror keeps growing.",
    remedy: "Replace the partition's replicas on the Kafka brokers.",
    appliesTo: 'unstopped',
  },
  CONFIG_REFUSED: {
    level: 'DEGRADED',
    words: 'with a refused config',
    cause: 'The destination would [refuse a config](../reference/disaster-recovery.md#refused-configs) at a stop.',
    remedy: "Change the source topic's config, or the destination's policy.",
    appliesTo: 'unstopped',
    hasOwnCheck: true,
    isAdvisory: true,
  },
  FENCE_NOT_REMOVABLE: {
    level: 'DEGRADED',
    drill: 'FAILED',
    words: 'with a fence that cannot be removed',
    cause: "In client mode, the nodes may no longer delete the fence's ACLs, so no stop can finish.",
    remedy: "Grant the nodes' principal ALTER on the cluster.",
    appliesTo: 'unstopped',
    isAdvisory: true,
  },
  FORWARDING_AT_RISK: {
    level: 'DEGRADED',
    words: 'with forwarding at risk',
    cause: 'A joined link forwards, but has no follower node in sync, or a node lacks a listener.',
    remedy: 'Start a second node, and give each node every listener that producers use.',
    appliesTo: 'unstopped',
  },
  COMPARISON_FAILING: {
    level: 'DEGRADED',
    drill: 'UNKNOWN',
    words: 'that cannot be compared',
    cause:
      'The [comparison of the records](../reference/comparison.md#records) has failed three times, and no other reason explains that.',
    remedy: 'Remove the cause that the message names.',
    appliesTo: 'following',
    hasOwnCheck: true,
    isAdvisory: true,
  },
  TASK_FAILING: {
    level: 'DEGRADED',
    drill: 'FAILED',
    words: 'with a failing task',
    cause: 'A sync task fails.',
    remedy: 'Remove the cause that the message names.',
    appliesTo: 'following',
    hasOwnCheck: true,
    isAdvisory: true,
  },
  ACLS_LOST: {
    level: 'DEGRADED',
    drill: 'FAILED',
    words: 'with ACLs that the source has lost',
    cause:
      'The source has lost ACLs together with its topics, and the link [withholds their deletion](../reference/sync.md#deleted-acls).',
    remedy: 'Create the ACLs at the source again, or delete the revoked ones at the destination.',
    appliesTo: 'unstopped',
    isAdvisory: true,
  },
  NO_CONSISTENT_CUT: {
    level: 'DEGRADED',
    words: 'without a consistent cut',
    cause:
      'A [consistency set](../reference/exactly-once.md) has no cut that is known to be valid, so its failover may fall back.',
    remedy: 'Remove the cause that the message names.',
    appliesTo: 'unstopped',
    isAdvisory: true,
  },
  NO_CONSISTENCY_SET: {
    level: 'DEGRADED',
    words: 'without a consistency set',
    cause:
      'A synced group commits its offsets in transactions, and [belongs to no set](../reference/exactly-once.md#applications-without-a-set).',
    remedy: 'Name a set for its application, or list the group in `mirror.consistency.declined.groups`.',
    appliesTo: 'unstopped',
    isAdvisory: true,
  },
  CUT_STALLED: {
    level: 'DEGRADED',
    words: 'held back at an old cut',
    cause:
      'The cut of a consistency set is 30 seconds old or has stopped at an unclean election, so its mirrors show no new records.',
    remedy: 'Remove the cause that the message names.',
    appliesTo: 'following',
    isAdvisory: true,
  },
  LAGGING: {
    level: 'DEGRADED',
    words: 'lagging',
    cause: 'A partition is 30 seconds behind, or has had no fetch response for that long.',
    remedy: 'Check bandwidth, throttles and source quotas.',
    appliesTo: 'following',
    hasOwnCheck: true,
    isAdvisory: true,
  },
  NOT_CAUGHT_UP: {
    level: 'DEGRADED',
    drill: 'FAILED',
    words: 'catching up',
    cause: 'A partition has not caught up since its node started.',
    remedy: 'Wait. If the lag does not shrink, check bandwidth, throttles and source quotas.',
    appliesTo: 'following',
    hasOwnCheck: true,
    isAdvisory: true,
  },
  RECOVERY_POINT_TOO_OLD: {
    level: 'DEGRADED',
    words: 'with an old recovery point',
    cause: 'The recovery point is older than `recovery.point.objective.ms`, or the link has none.',
    remedy: 'Let the mirrors that hold the recovery point back catch up.',
    appliesTo: 'unstopped',
  },
} as const satisfies Record<string, HealthRow>

export type HealthCode = keyof typeof rows
export const healthReasons: Readonly<Record<HealthCode, HealthRow>> = rows

/** A reason that holds now. */
export interface Condition {
  readonly code: HealthCode
  /** Names the cause and the remedy. */
  readonly message: string
  /** Absent if the cause is not specific to partitions. */
  readonly partitions?: readonly number[]
}

/** Empty without a message. */
export const condition = (code: HealthCode, message: string | undefined | false): Condition[] =>
  typeof message === 'string' ? [{ code, message }] : []
