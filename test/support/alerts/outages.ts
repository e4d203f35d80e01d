/** Outages as Prometheus sees them, each with all the alerts that it may raise. */
import { healthReasons } from '../../../src/core/vocabulary/health-reasons.ts'

type Series = Readonly<Record<string, string>>

export interface Outage {
  readonly name: string
  /** Replaces series of a healthy cluster, with one value a minute. Faults begin after ten minutes. */
  readonly series: Series
  /** An alert is listed once for each notification: for each set of labels, and each time that it begins to fire. */
  readonly raises: readonly string[]
  /** How long the alerts are observed. The default is 40, because promtool evaluates every rule for every minute. */
  readonly minutes?: number
}

/** How long the series last. */
const OUTAGE_MINUTES = 260

const ofNode = (id: number): string => `cluster="east",job="lockstep",instance="n${id}:8090"`
const [first, second] = [ofNode(1), ofNode(2)]
const west = `${first},link="west"`
const always = (value: number): string => `${value}x${OUTAGE_MINUTES}`
const change = (from: number, to: number | 'stale', minute = 10): string =>
  `${from}x${minute - 1} ${to === 'stale' ? to : always(to)}`
const between = (from: number, to = OUTAGE_MINUTES): string => `_x${from} 1x${to - from - 1} stale`

export const healthyCluster: Series = {
  [`up{${first}}`]: always(1),
  [`up{${second}}`]: always(1),
  [`lockstep_link_coordinator{${first}}`]: always(1),
  [`lockstep_link_coordinator{${second}}`]: always(0),
  [`lockstep_link_state{${west},state="ACTIVE"}`]: always(1),
  [`lockstep_link_state{${west},state="PAUSED"}`]: always(0),
}

type Code = keyof typeof healthReasons

const reason = (code: Code, values: string = between(10), link: string = west): Series => ({
  [`lockstep_link_health_reason{${link},reason="${code}",health="${healthReasons[code].level}"}`]: values,
})

const [CLUSTER, SOURCE, UNHEALTHY] = ['LockstepClusterImpaired', 'LockstepSourceLost', 'LockstepLinkUnhealthy']
const [DEGRADED, NODE] = ['LockstepLinkDegraded', 'LockstepNodeNeedsAttention']

const CLUSTER_REASONS: readonly Code[] = [
  'CREDENTIALS_REFUSED',
  'WITHOUT_LEADER',
  'LED_BY_KAFKA',
  'NO_BROKER_IN_SYNC',
  'NOT_REPLICATED',
  'UNDER_MIN_ISR',
  'STALE_METADATA',
  'NODE_UNREACHABLE',
  'NO_COORDINATOR',
]

function alertOf(code: Code): string {
  if (code === 'SOURCE_UNAVAILABLE' || code === 'LINK_FAILED') return SOURCE
  if (CLUSTER_REASONS.includes(code)) return CLUSTER
  return healthReasons[code].level === 'DEGRADED' ? DEGRADED : UNHEALTHY
}

const lostSource: Series = {
  ...reason('SOURCE_UNAVAILABLE'),
  ...reason('LAG_UNKNOWN', between(20)),
  ...reason('RECOVERY_POINT_TOO_OLD', between(12)),
  [`lockstep_group_offsets{${west},state="STALE"}`]: change(0, 40),
  [`lockstep_schema_sync_age_seconds{${west}}`]: `5x9 60+60x${OUTAGE_MINUTES}`,
}

const north = `${first},link="north"`
const alone = (alert: string, series: readonly Series[], minutes = 40): Outage[] =>
  series.map(one => ({ name: Object.keys(one).join(), series: one, raises: [alert], minutes }))

export const outages: readonly Outage[] = [
  { name: 'nothing is wrong', series: {}, raises: [] },
  ...(Object.keys(healthReasons) as Code[]).map(code => ({
    name: code,
    series: reason(code),
    raises: [alertOf(code)],
  })),
  { name: 'the source is lost', series: lostSource, raises: [SOURCE], minutes: 255 },
  {
    name: 'the source returns, and the mirrors catch up',
    series: { ...reason('SOURCE_UNAVAILABLE', between(10, 20)), ...reason('LAGGING', between(20, 30)) },
    raises: [SOURCE],
  },
  {
    name: 'a revoked ACL blocks the mirrors, which fail later',
    series: {
      ...reason('PARTITION_BLOCKED', between(10, 20)),
      ...reason('MIRROR_FAILED', between(20)),
      ...reason('TASK_FAILING'),
    },
    raises: [UNHEALTHY],
  },
  {
    name: 'the brokers of two links fail',
    series: {
      ...reason('NOT_REPLICATED', between(10, 11)),
      ...reason('NO_BROKER_IN_SYNC', between(11)),
      ...reason('UNDER_MIN_ISR', between(10), north),
      ...reason('LINK_STATE_BLOCKED'),
    },
    raises: [CLUSTER],
  },
  {
    name: 'all nodes stop',
    series: {
      [`up{${first}}`]: change(1, 0),
      [`up{${second}}`]: change(1, 0),
      [`lockstep_link_coordinator{${first}}`]: change(1, 'stale'),
      [`lockstep_link_coordinator{${second}}`]: change(0, 'stale'),
    },
    raises: [CLUSTER, NODE, NODE],
  },
  {
    name: 'all nodes vanish from service discovery',
    series: Object.fromEntries(
      Object.entries(healthyCluster).map(([name, values]) => [name, change(Number.parseInt(values, 10), 'stale')]),
    ),
    raises: [CLUSTER],
  },
  {
    name: 'a node stops, and the other takes over',
    series: {
      [`up{${first}}`]: change(1, 0),
      [`lockstep_link_coordinator{${first}}`]: change(1, 'stale'),
      [`lockstep_link_coordinator{${second}}`]: change(0, 1, 11),
      ...reason('NODE_UNREACHABLE', between(11, 12), `${second},link="west"`),
    },
    raises: [NODE],
  },
  {
    name: 'a node restarts after one long pause',
    series: {
      [`nodejs_eventloop_lag_max_seconds{${second}}`]: `0.02x9 12 ${always(0.02)}`,
      [`up{${second}}`]: `1x10 0 0 ${always(1)}`,
    },
    raises: [],
  },
  {
    name: 'a source that flaps does not hide a failed mirror',
    series: { ...reason('MIRROR_FAILED'), ...reason('SOURCE_UNAVAILABLE', `_x10 ${'1 stale '.repeat(150)}`.trim()) },
    raises: [UNHEALTHY],
  },
  {
    name: 'stranded records do not hide a lost source',
    series: { ...reason('STRANDED_RECORDS'), ...reason('SOURCE_UNAVAILABLE', between(20)) },
    raises: [UNHEALTHY, SOURCE],
  },
  {
    name: 'a lost source does not hide the failed mirror of another link',
    series: { ...lostSource, ...reason('MIRROR_FAILED', between(20), north) },
    raises: [SOURCE, UNHEALTHY],
  },
  {
    name: 'a cutover leaves its write block',
    series: {
      [`lockstep_cutover_write_block_seconds{${west}}`]: `0x9 30+60x${OUTAGE_MINUTES}`,
      ...reason('CUTOVER_IN_PROGRESS', between(10, 12)),
      ...reason('SOURCE_WRITE_BLOCKED', between(12)),
    },
    raises: ['LockstepProducersBlocked'],
  },
  {
    name: 'a truncation of the source fails a mirror',
    series: { [`lockstep_incidents_total{${first},kind="truncation"}`]: change(0, 1), ...reason('MIRROR_FAILED') },
    raises: [UNHEALTHY],
  },
  {
    name: 'a joined node stops, and the controller fences it',
    series: { [`up{${second}}`]: change(1, 0), [`lockstep_node_fenced{${first},node="1002"}`]: change(0, 1) },
    raises: [NODE],
  },
  {
    name: 'a joined node vanishes from service discovery, and two others report it',
    series: {
      [`up{${second}}`]: change(1, 'stale'),
      [`lockstep_node_fenced{${first},node="1002"}`]: change(0, 1),
      [`lockstep_node_fenced{${ofNode(3)},node="1002"}`]: change(0, 1),
    },
    raises: [NODE],
  },
  {
    name: 'one heartbeat response is late',
    series: { [`lockstep_membership_heartbeat_age_seconds{${second}}`]: `1x9 6 ${always(1)}` },
    raises: [],
  },
  {
    name: 'a Kafka broker leaves the ISR, so a promote would wait',
    series: {
      ...reason('BROKER_OUT_OF_SYNC'),
      [`lockstep_mirror_partitions_below_min_java_isr{${second}}`]: change(0, 4),
    },
    raises: [DEGRADED],
  },
  ...alone('LockstepRecordsAtRisk', [
    ...['out_of_range', 'lost_marker', 'lost_tombstone', 'lost_replicas', 'group_beyond_end', 'fence_changed'].map(
      kind => ({ [`lockstep_incidents_total{${first},kind="${kind}"}`]: change(0, 1) }),
    ),
    { [`lockstep_damaged_leader_total{${first}}`]: between(10) },
  ]),
  ...alone(DEGRADED, [
    { [`lockstep_group_offsets{${west},state="CONFLICT"}`]: between(10) },
    { [`lockstep_schema_subjects{${west},state="PENDING_RELEASE"}`]: change(0, 2) },
    { [`lockstep_schema_sync_age_seconds{${west}}`]: change(5, 400) },
  ]),
  ...alone(
    'LockstepMirroringPaused',
    [
      { [`lockstep_mirror_state{${west},topic="t0",state="PAUSED"}`]: change(0, 1) },
      {
        [`lockstep_link_state{${west},state="PAUSED"}`]: change(0, 1),
        [`lockstep_schema_sync_age_seconds{${west}}`]: change(5, 400),
      },
    ],
    255,
  ),
  ...alone(NODE, [
    ...[
      'lockstep_membership_fenced',
      'lockstep_credentials_refused',
      'lockstep_disk_failed',
      'lockstep_replicas_impaired',
      'lockstep_membership_metadata_stopped',
      'lockstep_membership_metadata_lag',
      'lockstep_foreign_partitions',
      'lockstep_mirror_partitions_below_min_java_isr',
      'lockstep_main_loop_stalls_total',
    ].map(metric => ({ [`${metric}{${second}}`]: change(0, 1) })),
    { [`lockstep_membership_heartbeat_age_seconds{${second}}`]: `1x9 ${'6 1 '.repeat(20)}`.trim() },
    { [`lockstep_mirror_partitions_misplaced{${first},condition="NOT_PREFERRED"}`]: change(0, 2) },
    { [`lockstep_client_mode_lease{${second}}`]: change(1, 0) },
    { [`lockstep_membership_clock_skew_seconds{${second}}`]: change(0, -300) },
    { [`nodejs_eventloop_lag_max_seconds{${second}}`]: change(0, 12) },
    { [`lockstep_disk_free_bytes{${second}}`]: change(50, 10), [`lockstep_disk_size_bytes{${second}}`]: always(100) },
    { [`process_open_fds{${second}}`]: change(100, 900), [`process_max_fds{${second}}`]: always(1000) },
    {
      [`lockstep_certificate_expiry_timestamp_seconds{${second},use="brokers"}`]: always(1_210_200),
      [`lockstep_link_certificate_expiry_timestamp_seconds{${second},link="west"}`]: always(1_210_200),
    },
  ]),
]
