/** Every warning of an operation or a check, as one row. A code is a released name, and its text is not. */

export interface WarningRow {
  /**
   * `request`: the first row of a response returns it for all topics, and another check of a drill has all of them.
   * `set`: it says the same as the `consistency` of a failover's row.
   */
  readonly scope: 'topic' | 'request' | 'set'
  /** The order in a failover's summary. Missing records and blocked producers come first. Default: `USUAL_RANK`. */
  readonly rank?: number
  /** It fails a drill if an application would break, warns if the operator can and should act, and is otherwise INFO. */
  readonly drill: 'FAILED' | 'UNKNOWN' | 'WARNING' | 'INFO'
  readonly meaning: string
}

export const USUAL_RANK = 50

const rows = {
  // Links
  LINK_PROPERTY: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'A link property is valid, but probably does not do what its author intended.',
  },
  LINK_CHECK: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'A check of the source has found a problem that does not prevent the link.',
  },
  SOURCE_NOT_CHECKED: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'The source was not contacted, or did not respond to a check.',
  },
  LINK_NOT_PUBLISHED: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'The remote cluster cannot see the new side of a bidirectional link yet.',
  },
  MODE_LIMIT: {
    scope: 'topic',
    drill: 'INFO',
    meaning: 'The mode of this cluster limits what the link can do, or what it guarantees.',
  },
  FORWARDING_RISK: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'Forwarded producers could get errors that they do not retry.',
  },
  LINK_STATE_DELETED: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'The deletion of a link removes its history, and leaves its ACLs.',
  },
  // New mirrors
  MIRROR_EXACT: {
    scope: 'topic',
    drill: 'INFO',
    meaning: 'A dry run has found that a new mirror can be exact, and states its size. This needs no action.',
  },
  MIRROR_PREVIEW: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'A new mirror has a limit or a cost, such as fillers or a missing permission.',
  },
  CONFIG_NOT_COPIED: { scope: 'topic', drill: 'WARNING', meaning: 'A topic config of the source is not copied.' },
  CHAIN_NOT_CHECKED: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'The clusters behind the source could not be checked for a loop.',
  },
  NO_TOPIC_ID: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'The source has no topic ids, so a recreated topic is not detected by its id.',
  },
  WRITABLE_MIRROR: { scope: 'topic', drill: 'WARNING', meaning: 'Clients can write to the mirror.' },
  PROGRESS_TOPIC: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'A topic may need to be a progress topic, or a progress topic is not part of the action.',
  },
  // Records
  RECORDS_LOST: {
    scope: 'topic',
    rank: 2,
    drill: 'FAILED',
    meaning: 'The Kafka brokers have lost records that the node has dropped.',
  },
  RECORDS_STRANDED: { scope: 'topic', drill: 'WARNING', meaning: 'The source has records that this cluster lacks.' },
  LAG_OUTDATED: {
    scope: 'topic',
    drill: 'UNKNOWN',
    meaning: 'The last known lag omits records that the source has received since.',
  },
  END_UNKNOWN: {
    scope: 'topic',
    drill: 'UNKNOWN',
    meaning: 'The end offsets or the markers of the handover could not be read.',
  },
  PARTITIONS_OMITTED: {
    scope: 'topic',
    rank: 8,
    drill: 'FAILED',
    meaning: 'The source topic has partitions that the mirror lacks.',
  },
  TOPICS_LEFT_BEHIND: {
    scope: 'request',
    rank: 7,
    drill: 'FAILED',
    meaning: 'Some source topics have no mirror, or the source topics could not be listed.',
  },
  SOURCE_WRITES: {
    scope: 'topic',
    drill: 'INFO',
    meaning:
      'Producers may still write to the source topic. The records that they write after the promote are missing on this cluster.',
  },
  COPY_UNCHECKED: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'A part of the mirror has not been compared with its source.',
  },
  COPY_DAMAGED: { scope: 'topic', rank: 11, drill: 'FAILED', meaning: 'The mirror is not an exact copy.' },
  TOMBSTONE_RISK: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'The source may remove tombstones before they are mirrored.',
  },
  FILLERS: { scope: 'topic', drill: 'WARNING', meaning: 'Consumers can read records that only use up offsets.' },
  CONTROL_BATCHES: {
    scope: 'topic',
    drill: 'INFO',
    meaning: 'The topic has or gets markers, which some clients cannot read, or deliver as messages.',
  },
  ENDS_WITH_MARKER: {
    scope: 'topic',
    rank: 53,
    drill: 'INFO',
    meaning: 'A partition ends with a marker, so a reader that waits for a record at its last offset does not finish.',
  },
  SPLIT_TRANSACTIONS: {
    scope: 'topic',
    rank: 13,
    drill: 'INFO',
    meaning: 'The failover may have kept only a part of some transactions.',
  },
  CUT_NOT_USED: {
    scope: 'set',
    drill: 'FAILED',
    meaning: 'The failover of a consistency set falls back, so its application does not continue exactly once.',
  },
  CUT_UNFINISHED: {
    scope: 'set',
    drill: 'WARNING',
    meaning: 'The failover of a consistency set has not finished, so its application must not start yet.',
  },
  CUT_BLOCKED: {
    scope: 'topic',
    rank: 3,
    drill: 'WARNING',
    meaning: 'The failover of a consistency set may wait for the brokers of __consumer_offsets.',
  },
  CUT_GIVEN_UP: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'The request ends the cut of a consistency set, so a failover falls back until it has a new one.',
  },
  CUT_PAUSED: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'The pause of a mirror stops the cut of its consistency set.',
  },
  RECORDS_EXPORTED: {
    scope: 'set',
    drill: 'WARNING',
    meaning: 'The failover has exported and dropped the records beyond a consistent cut.',
  },
  WRITE_BACK_REQUIRED: {
    scope: 'set',
    drill: 'WARNING',
    meaning: "A consistent cut lacks transactions that its groups' offsets may rely on. Run the printed command.",
  },
  OPEN_TRANSACTIONS: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'The source has open transactions, or they could not be listed.',
  },
  RETENTION_DELETES: {
    scope: 'topic',
    rank: 10,
    drill: 'INFO',
    meaning: 'Retention deletes records soon after the stop, or its effect is unknown.',
  },
  RETENTION_HELD: {
    scope: 'topic',
    rank: 54,
    drill: 'INFO',
    meaning: 'Retention is unlimited until the groups have read the old records.',
  },
  RECORDS_DELETED: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: "A change of a mirror's retention, by an update or a switch, deletes records, or its effect is unknown.",
  },
  LAST_COPY: {
    scope: 'topic',
    drill: 'WARNING',
    meaning:
      'The deletion of a mirror removes the only copy of some records, or the mirror could not be compared with its source.',
  },
  TRUNCATION: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'A restore or repair truncates more than the divergent records, or exports them.',
  },
  PRIMARY_RESTORED: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'A restore would make a mirror of the cluster that has taken over last, and remove its new records.',
  },
  RECORDS_NOT_EXPORTED: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'A restore would remove records that are neither on the other cluster nor in an export.',
  },
  GROUP_OFFSETS_DELETED: {
    scope: 'topic',
    drill: 'WARNING',
    meaning:
      'A restore or the deletion of a link affects group offsets that the nodes cannot read or commit now, so those groups can skip records.',
  },
  STILL_WRITTEN: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'Within the last hour, clients have written to a topic that a restore makes read-only.',
  },
  // Groups
  GROUPS_NOT_SYNCED: {
    scope: 'topic',
    rank: 52,
    drill: 'WARNING',
    meaning: 'The offsets of some groups could not be synced.',
  },
  GROUP_COMMITS_PENDING: {
    scope: 'topic',
    drill: 'INFO',
    meaning: 'A transaction at the source holds the last commit of a group.',
  },
  GROUP_COMMITS_UNKNOWN: {
    scope: 'topic',
    drill: 'INFO',
    meaning: 'A pending transactional commit at the source may have been missed.',
  },
  GROUP_CONFIGS_DIFFER: {
    scope: 'request',
    drill: 'WARNING',
    meaning: 'A group has other configs at the destination than at the source.',
  },
  GROUP_CONFIGS_UNKNOWN: {
    scope: 'request',
    drill: 'WARNING',
    meaning: 'The configs of a group could not be read at one of the clusters.',
  },
  GROUP_SKIPS_RECORDS: {
    scope: 'topic',
    rank: 9,
    drill: 'FAILED',
    meaning: 'A group would skip records, because the mirror lacks them or another client has committed beyond them.',
  },
  CHECKPOINT_AHEAD: {
    scope: 'topic',
    rank: 14,
    drill: 'INFO',
    meaning:
      "A job that restores its own checkpoint, as Flink does, skips new records. Start it from its group's offsets.",
  },
  GROUPS_ACTIVE: { scope: 'topic', drill: 'INFO', meaning: 'Some groups are still active at the source.' },
  GROUPS_REWOUND: {
    scope: 'topic',
    rank: 51,
    drill: 'INFO',
    meaning: 'Groups resume from the recovery point, and repeat records.',
  },
  STATE_NOT_REWOUND: {
    scope: 'topic',
    rank: 6,
    drill: 'WARNING',
    meaning: "The state of a Kafka Streams application can be ahead of its group's offsets.",
  },
  GROUPS_NOT_REWOUND: {
    scope: 'topic',
    rank: 5,
    drill: 'FAILED',
    meaning: 'Some groups do not return to the recovery point, so their output may be missing.',
  },
  GROUPS_NEED_RESET: {
    scope: 'topic',
    rank: 4,
    drill: 'FAILED',
    meaning: 'Some groups are in use on this cluster, and their output may be missing until you reset them.',
  },
  UNREPLICATED_UNKNOWN: {
    scope: 'topic',
    drill: 'INFO',
    meaning: 'The recovery point does not cover output that the source had not replicated.',
  },
  GROUPS_NOT_SELECTED: {
    scope: 'request',
    drill: 'FAILED',
    meaning: 'A group reads mirrored topics, but the link neither syncs nor excludes it, so it can skip records.',
  },
  GROUPS_UNKNOWN: {
    scope: 'request',
    drill: 'WARNING',
    meaning:
      'The link cannot find out whether groups that it neither syncs nor excludes read mirrored topics, or it selects groups that it may not describe. Such groups can skip records.',
  },
  GROUP_OFFSETS_CLEARED: {
    scope: 'topic',
    drill: 'INFO',
    meaning: 'The link has cleared offsets because the source reported none. The warning lists their last values.',
  },
  // Access
  LOCKOUT: {
    scope: 'request',
    rank: 12,
    drill: 'FAILED',
    meaning: 'A resource that needs, or may need, no ACL at the source is closed at the destination.',
  },
  DENY_REPLACED: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'A restore replaces the DENY that has kept producers away from the old primary.',
  },
  ACCESS_LOST: {
    scope: 'request',
    drill: 'FAILED',
    meaning: 'A principal has a permission at the source that it lacks at the destination.',
  },
  ACCESS_GAINED: {
    scope: 'request',
    drill: 'WARNING',
    meaning: 'A principal has a permission at the destination that it lacks at the source.',
  },
  ACCESS_REVOKED: {
    scope: 'request',
    drill: 'FAILED',
    meaning: 'The destination still has an ACL that was deleted at the source.',
  },
  ACL_TOO_WIDE: {
    scope: 'request',
    drill: 'FAILED',
    meaning: "The link has copied an ACL earlier that grants access outside the link's selection.",
  },
  ACCESS_UNKNOWN: {
    scope: 'request',
    drill: 'UNKNOWN',
    meaning:
      'ACLs, a default, users or quotas could not be read and compared, so clients may be refused at the destination.',
  },
  CREDENTIALS_NOT_COPIED: {
    scope: 'request',
    drill: 'FAILED',
    meaning: 'A user of the source may be unable to authenticate at the destination.',
  },
  USER_REVOKED: {
    scope: 'request',
    drill: 'FAILED',
    meaning: 'A user that the source no longer has can still authenticate at the destination.',
  },
  QUOTAS_NOT_COPIED: {
    scope: 'request',
    drill: 'INFO',
    meaning: 'A client quota differs between the source and the destination.',
  },
  // The comparison of the clusters
  RECORDS_DIFFER: {
    scope: 'request',
    drill: 'FAILED',
    meaning: 'The mirror lacks records of its source, or has other partitions.',
  },
  LESS_DURABLE: {
    scope: 'request',
    drill: 'WARNING',
    meaning:
      'A mirror has fewer replicas than its source topic, or a lower min.insync.replicas, so fewer broker failures can lose records. It fails a cutover and a drill if the cluster allows more.',
  },
  CLUSTERS_DIFFER: {
    scope: 'request',
    drill: 'WARNING',
    meaning: 'The destination differs from the source in another way that applications can notice.',
  },
  NOT_COMPARED: {
    scope: 'request',
    drill: 'UNKNOWN',
    meaning: 'A part of the comparison could not be read, so its result is unknown.',
  },
  SOURCE_CONNECTION: {
    scope: 'request',
    drill: 'FAILED',
    meaning: 'A new connection to the source fails, so mirroring can stop.',
  },
  CONNECT_STATUS: {
    scope: 'request',
    drill: 'WARNING',
    meaning: "Kafka Connect's status topic is mirrored, or is missing at the destination.",
  },
  // Handover
  BROKER_UNAVAILABLE: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'A Kafka broker is out of sync, or has not confirmed a change.',
  },
  WRITES_REFUSED: { scope: 'topic', rank: 1, drill: 'FAILED', meaning: 'The topic will refuse writes after the stop.' },
  CONFIG_NOT_RESTORED: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'The destination refuses a topic config at the stop.',
  },
  PRODUCERS_AT_RISK: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'A batch of a producer could be dropped or stored twice after the stop.',
  },
  ALREADY_RELEASED: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'The topic was made writable or reassigned without the link.',
  },
  RETRY_WINDOW: {
    scope: 'topic',
    drill: 'INFO',
    meaning: 'The nodes lead the topic for a time after the stop, for the retries of forwarded producers.',
  },
  SCHEMAS: { scope: 'topic', drill: 'WARNING', meaning: 'Schemas may be missing or locked at the destination.' },
  WRITE_BLOCK: { scope: 'topic', drill: 'WARNING', meaning: 'A write block stays at the source, or is missing there.' },
  REVERSE: { scope: 'topic', drill: 'WARNING', meaning: 'A reverse waits for the other cluster, or ends without it.' },
  ACTION_PENDING: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'The action or a cutover has not finished, or cannot be recorded now.',
  },
  RESPONSE_LOST: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'The node has accepted the action, but the client has not received its response.',
  },
  REPORT_INCOMPLETE: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'The stored report of a failover lacks some of its groups or warnings.',
  },
  RECORDED_EARLIER: {
    scope: 'topic',
    drill: 'WARNING',
    meaning: 'An earlier step has recorded the warning, and only its text is stored.',
  },
} as const satisfies Record<string, WarningRow>

export type WarningCode = keyof typeof rows

export const warningCodes: Readonly<Record<WarningCode, WarningRow>> = rows

/** Undefined for a code of a later release. */
export const warningRowOf = (code = ''): WarningRow | undefined =>
  Object.hasOwn(rows, code) ? rows[code as WarningCode] : undefined
