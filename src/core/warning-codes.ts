/** Every warning of an operation or a check, with its meaning. A code is a released name, and its text is not. */

export const warningCodes = {
  // Links
  LINK_PROPERTY: 'A link property is valid, but probably does not do what its author intended.',
  LINK_CHECK: 'A check of the source has found a problem that does not prevent the link.',
  SOURCE_NOT_CHECKED: 'The source was not contacted, or did not respond to a check.',
  LINK_NOT_PUBLISHED: 'The remote cluster cannot see the new side of a bidirectional link yet.',
  MODE_LIMIT: 'The mode of this cluster limits what the link can do, or what it guarantees.',
  FORWARDING_RISK: 'Forwarded producers could get errors that they do not retry.',
  LINK_STATE_DELETED: 'The deletion of a link removes its history, and leaves its ACLs.',
  // New mirrors
  MIRROR_EXACT: 'A dry run has found that a new mirror can be exact, and states its size. This needs no action.',
  MIRROR_PREVIEW: 'A new mirror has a limit or a cost, such as fillers or a missing permission.',
  CONFIG_NOT_COPIED: 'A topic config of the source is not copied.',
  CHAIN_NOT_CHECKED: 'The clusters behind the source could not be checked for a loop.',
  NO_TOPIC_ID: 'The source has no topic ids, so a recreated topic is not detected by its id.',
  WRITABLE_MIRROR: 'Clients can write to the mirror.',
  PROGRESS_TOPIC: 'A topic may need to be a progress topic, or a progress topic is not part of the action.',
  // Records
  RECORDS_LOST: 'The Kafka brokers have lost records that the node has dropped.',
  RECORDS_STRANDED: 'The source has records that this cluster lacks.',
  LAG_OUTDATED: 'The last known lag omits records that the source has received since.',
  END_UNKNOWN: 'The end offsets or the markers of the handover could not be read.',
  PARTITIONS_OMITTED: 'The source topic has partitions that the mirror lacks.',
  TOPICS_LEFT_BEHIND: 'Some source topics have no mirror, or the source topics could not be listed.',
  SOURCE_WRITES: 'The source topic has received writes recently, or could not be checked for them.',
  COPY_UNCHECKED: 'A part of the mirror has not been compared with its source.',
  COPY_DAMAGED: 'The mirror is not an exact copy.',
  TOMBSTONE_RISK: 'The source may remove tombstones before they are mirrored.',
  FILLERS: 'Consumers can read records that only use up offsets.',
  CONTROL_BATCHES: 'The topic has or gets markers, which some clients cannot read.',
  ENDS_WITH_MARKER:
    'A partition ends with a marker, so a reader that waits for a record at its last offset does not finish.',
  SPLIT_TRANSACTIONS: 'The failover may have kept only a part of some transactions.',
  CUT_NOT_USED: 'The failover of a consistency set falls back, so its application does not continue exactly once.',
  CUT_UNFINISHED: 'The failover of a consistency set has not finished, so its application must not start yet.',
  CUT_BLOCKED: 'The failover of a consistency set may wait for the brokers of __consumer_offsets.',
  CUT_GIVEN_UP: 'The request ends the cut of a consistency set, so a failover falls back until it has a new one.',
  CUT_PAUSED: 'The pause of a mirror stops the cut of its consistency set.',
  RECORDS_EXPORTED: 'The failover has exported and dropped the records beyond a consistent cut.',
  OPEN_TRANSACTIONS: 'The source has open transactions, or they could not be listed.',
  RETENTION_DELETES: 'Retention deletes records soon after the stop, or its effect is unknown.',
  RECORDS_DELETED: "A change of a mirror's retention deletes records, or its effect is unknown.",
  TRUNCATION: 'A restore or repair truncates more than the divergent records, or exports them.',
  // Groups
  GROUPS_NOT_SYNCED: 'The offsets of some groups could not be synced.',
  GROUP_COMMITS_PENDING: 'A transaction at the source holds the last commit of a group.',
  GROUP_COMMITS_UNKNOWN: 'A pending transactional commit at the source may have been missed.',
  GROUP_CONFIGS_DIFFER: 'A group has other configs at the destination than at the source.',
  GROUP_CONFIGS_UNKNOWN: 'The configs of a group could not be read at one of the clusters.',
  GROUP_SKIPS_RECORDS:
    'A group would skip records, because the mirror lacks them or another client has committed beyond them.',
  GROUPS_ACTIVE: 'Some groups are still active at the source.',
  GROUPS_REWOUND: 'Groups resume from the recovery point, and repeat records.',
  STATE_NOT_REWOUND: "The state of a Kafka Streams application can be ahead of its group's offsets.",
  GROUPS_NOT_REWOUND: 'Some groups do not return to the recovery point, so their output may be missing.',
  GROUPS_NEED_RESET: 'Some groups are in use on this cluster, and their output may be missing until you reset them.',
  UNREPLICATED_UNKNOWN: 'The recovery point does not cover output that the source had not replicated.',
  // Access
  LOCKOUT: 'A resource that needs, or may need, no ACL at the source is closed at the destination.',
  DENY_REPLACED: 'A restore replaces the DENY that has kept producers away from the old primary.',
  ACCESS_LOST: 'A principal has a permission at the source that it lacks at the destination.',
  ACCESS_GAINED: 'A principal has a permission at the destination that it lacks at the source.',
  ACCESS_REVOKED: 'The destination still has an ACL that was deleted at the source.',
  ACCESS_UNKNOWN: 'ACLs, a default, users or quotas could not be read, so they were not compared.',
  CREDENTIALS_NOT_COPIED: 'A user of the source may be unable to authenticate at the destination.',
  QUOTAS_NOT_COPIED: 'A client quota differs between the source and the destination.',
  // The comparison of the clusters
  RECORDS_DIFFER: 'The mirror lacks records of its source, or has other partitions.',
  CLUSTERS_DIFFER: 'The destination differs from the source in another way that applications can notice.',
  NOT_COMPARED: 'A part of the comparison could not be read, so its result is unknown.',
  // Handover
  BROKER_UNAVAILABLE: 'A Kafka broker is out of sync, or has not confirmed a change.',
  WRITES_REFUSED: 'The topic will refuse writes after the stop.',
  CONFIG_NOT_RESTORED: 'The destination refuses a topic config at the stop.',
  PRODUCERS_AT_RISK: 'A batch of a producer could be dropped or stored twice after the stop.',
  ALREADY_RELEASED: 'The topic was made writable or reassigned without the link.',
  RETRY_WINDOW: 'The nodes lead the topic for a time after the stop, for the retries of forwarded producers.',
  SCHEMAS: 'Schemas may be missing or locked at the destination.',
  WRITE_BLOCK: 'A write block stays at the source, or is missing there.',
  REVERSE: 'A reverse waits for the other cluster, or ends without it.',
  ACTION_PENDING: 'The action or a cutover has not finished, or cannot be recorded now.',
  REPORT_INCOMPLETE: 'The stored report of a failover lacks some of its groups or warnings.',
  RECORDED_EARLIER: 'An earlier step has recorded the warning, and only its text is stored.',
} as const satisfies Record<string, string>

export type WarningCode = keyof typeof warningCodes

/** These say the same as the `consistency` of a failover's row. */
export const SET_OUTCOME_CODES: readonly string[] = [
  'CUT_NOT_USED',
  'CUT_UNFINISHED',
  'RECORDS_EXPORTED',
] satisfies WarningCode[]
