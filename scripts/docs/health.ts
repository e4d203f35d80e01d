/** docs/generated/health.md. The compiler asks for a row for each new health code and each new kind of incident. */
import { warningCodes } from '../../src/core/warning-codes.ts'
import { type HealthCode, healthCodes } from '../../src/link/api/health-api.ts'
import { type IncidentKind, incidentKinds } from '../../src/link/mirror/partition/partition-metrics.ts'
import { code, type Page, table } from './markdown.ts'

const CAUSES: Readonly<Record<HealthCode, string>> = {
  MIRROR_FAILED: 'A partition has [failed](troubleshooting.md#failed-mirrors).',
  LINK_FAILED: 'The link has [failed](../links-and-mirrors.md#link-states-and-errors).',
  WITHOUT_LEADER: 'A partition has no live in-sync replica.',
  LED_BY_KAFKA: 'A Kafka broker leads a partition, so nothing is mirrored.',
  SOURCE_UNAVAILABLE: 'The source, or the source leader of a partition, does not respond.',
  NO_BROKER_IN_SYNC: 'No Kafka broker is in the ISR.',
  NOT_REPLICATED: 'No Kafka broker has fetched new records for 10 seconds.',
  UNDER_MIN_ISR: 'Consumers cannot read new records.',
  PARTITION_BLOCKED:
    'A fetch or append fails and is retried. In client mode, a source transaction has been open for 30 seconds.',
  PARTITIONS_MISSING: 'The source topic has more partitions than the mirror.',
  MIRROR_LOOP: 'The topic is a mirror of itself through other clusters.',
  STRANDED_RECORDS: 'The old source of a stopped mirror has [more records](../migration.md#stranded-records).',
  SOURCE_WRITE_BLOCKED: "The source of a running mirror keeps an earlier cutover's block. `--unblock` lifts it.",
  FORWARDING_REFUSED:
    'The source refuses forwarded records, usually because the link lacks WRITE. ' +
    'It ends when the source accepts a batch, or five minutes after the last refusal.',
  STALE_METADATA:
    'The queried node has had no heartbeat response for 9 seconds, or cannot apply the metadata. ' +
    'In client mode, it cannot poll the destination.',
  NODE_UNREACHABLE: 'A leading node does not respond.',
  NO_COORDINATOR: 'No link coordinator collects the reports.',
  LAG_UNKNOWN: 'A leader has not fetched or reported yet.',
  LINK_STATE_BLOCKED: 'The state topic cannot be written, which blocks mirror actions.',
  CUTOVER_IN_PROGRESS: 'The link has an unfinished cutover.',
  IN_TRANSITION: 'A promote, failover, restore or reverse is pending.',
  AUDITING: 'A partition checks for [lost markers and tombstones](../verification.md#lost-markers-and-tombstones).',
  LINK_ERROR: 'The probe of the source fails.',
  BROKERS_BEHIND: 'Replication to the Kafka brokers takes 10 seconds.',
  BROKER_OUT_OF_SYNC: 'A Kafka replica has left the ISR.',
  TOMBSTONES_AT_RISK: 'The source may remove tombstones that the mirror lacks, or a check of its keys is pending.',
  VISIBLE_FILLERS: 'In client mode, consumers can read [fillers](../client-mode.md#start-offsets).',
  TIME_SEARCH_FAILS: 'In client mode, a [search by time](../client-mode.md#searches-by-time) finds no offset.',
  RETENTION_REFUSED: "The second check stops the mirror's own retention, so the mirror keeps growing.",
  CONFIG_REFUSED: 'The destination would [refuse a config](../disaster-recovery.md#refused-configs) at a stop.',
  FENCE_NOT_REMOVABLE: "In client mode, the nodes may no longer delete the fence's ACLs, so no stop can finish.",
  FORWARDING_AT_RISK: 'A joined link forwards, but has no standby in sync, or a node lacks a listener.',
  TASK_FAILING: 'A sync task fails.',
  LAGGING: 'A partition is 30 seconds behind, or has had no fetch response for that long.',
  NOT_CAUGHT_UP: 'A partition has not caught up since its node started.',
  RECOVERY_POINT_TOO_OLD: 'The recovery point is older than `recovery.point.objective.ms`, or the link has none.',
}

const SEE_FAILURES = 'See [failed mirrors](troubleshooting.md#failed-mirrors).'
const EXCLUDE = 'Exclude mirrors from the tool that changed it.'

const INCIDENTS: Readonly<Record<IncidentKind, readonly [event: string, remedy: string]>> = {
  out_of_range: ['The source deleted records before they were mirrored.', 'Raise its retention and reduce the lag.'],
  lost_marker: [
    'The source removed the end of a transaction, and the mirror aborted it.',
    'If it was committed, read the named offsets with `read_uncommitted` before compaction removes them.',
  ],
  lost_tombstone: [
    'The source removed tombstones before they were mirrored.',
    'If the history says that keys keep their values, delete them again at the source.',
  ],
  truncation: ['The source lost its tail.', SEE_FAILURES],
  topic_id_changed: ['The source topic was recreated.', SEE_FAILURES],
  corruption: ['The source sent an invalid batch.', SEE_FAILURES],
  fork: ['Stray markers were truncated.', 'None is needed.'],
  foreign_write: ['A client wrote to the mirror.', SEE_FAILURES],
  stalled: [
    'A partition made no progress for about two minutes, and was restarted.',
    'If it repeats, check the disk and the source.',
  ],
  fence_changed: ['The write fence was changed, and has been restored.', EXCLUDE],
  config_changed: ['A synced config was changed, and has been restored.', EXCLUDE],
  taken_away: ['A partition was reassigned to Kafka brokers.', 'Move it back, or fail over.'],
  group_beyond_end: ["A group's offset is beyond a restored topic's end.", "Reset the group's offsets."],
  lost_replicas: [
    'All Kafka brokers have lost records that the node has dropped.',
    'The mirror fetches them from the source again. If a failover came first, the topic lacks them.',
  ],
  retention_refused: [
    "The mirror's own retention was about to delete records that neither their age nor their size justifies.",
    "Nothing was deleted. Replace the partition's replicas on the Kafka brokers, whose time index may be damaged. If that does not help, report the incident as a bug.",
  ],
}

export const healthPage = (): Page => ({
  name: 'health.md',
  title: 'Health reasons, warnings and incidents',
  sources: ['src/link/api/health-api.ts', 'scripts/docs/health.ts'],
  body: [
    '## Health reasons',
    'Each entry of `health_reasons` has one of these codes, the affected partitions, and a message with the remedy. ' +
      'See the [health levels](../monitoring.md#health).',
    table(
      ['code', 'health', 'cause'],
      Object.entries(healthCodes).map(([name, level]) => [code(name), level, CAUSES[name as HealthCode]]),
    ),
    '## Warnings',
    'Beside `warnings`, a response has `warning_codes` in the same order. A finding can have such a `code` too.',
    table(
      ['code', 'meaning'],
      Object.entries(warningCodes).map(([name, meaning]) => [code(name), meaning]),
    ),
    '## Incidents',
    '`lockstep mirror history` shows the partitions and offsets of an incident.',
    table(
      ['kind', 'event', 'remedy'],
      incidentKinds.map(kind => [code(kind), ...INCIDENTS[kind]]),
    ),
  ].join('\n\n'),
})
