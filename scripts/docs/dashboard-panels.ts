/**
 * The panels of the Grafana dashboard as rows; dashboard makes it of them, and a check holds their queries to the
 * metrics.
 */

export interface PanelRow {
  readonly title: string
  /** What it shows, and what to make of it. */
  readonly text: string
  readonly kind: 'timeseries' | 'stat' | 'table' | 'state-timeline'
  readonly unit?: 'short' | 's' | 'Bps' | 'bytes' | 'percentunit' | 'reqps'
  /** Query by what it is called in the legend, with Grafana's `{{label}}`. */
  readonly queries: Readonly<Record<string, string>>
  /** From which value on a figure is red; below it is green. */
  readonly redFrom?: number
}

interface DashboardSection {
  readonly title: string
  readonly panels: readonly PanelRow[]
}

const ofLinks = 'cluster=~"$cluster",link=~"$link"'
const ofMirrors = `${ofLinks},topic=~"$topic"`
const ofCluster = 'cluster=~"$cluster"'

/** The first section is what somebody sees in five seconds: red is wrong. */
export const dashboardSections: readonly DashboardSection[] = [
  {
    title: 'Now',
    panels: [
      {
        title: 'Unhealthy mirrors',
        text: 'Mirrors that have failed, whose records do not reach the cluster, or whose health is unknown.',
        kind: 'stat',
        queries: {
          mirrors:
            'count(max by (cluster, link, topic) ' +
            `(lockstep_mirror_health{${ofLinks},health=~"UNHEALTHY|UNKNOWN"}) == 1) or vector(0)`,
        },
        redFrom: 1,
      },
      {
        title: 'Links down',
        text: 'Links in state UNAVAILABLE or FAILED.',
        kind: 'stat',
        queries: {
          links:
            'count(max by (cluster, link) ' +
            `(lockstep_link_state{${ofLinks},state=~"UNAVAILABLE|FAILED"}) == 1) or vector(0)`,
        },
        redFrom: 1,
      },
      {
        title: 'Maximum lag',
        text: 'Time since the slowest mirror last caught up with its source.',
        kind: 'stat',
        unit: 's',
        queries: { lag: `max(lockstep_mirror_lag_seconds{${ofLinks}})` },
        redFrom: 300,
      },
      {
        title: 'Tasks in error',
        text: 'Config, partition, offset, ACL and topic syncs that report errors.',
        kind: 'stat',
        queries: {
          tasks:
            'count(max by (cluster, link, task) ' +
            `(lockstep_link_task_state{${ofLinks},state="IN_ERROR"}) == 1) or vector(0)`,
        },
        redFrom: 1,
      },
      {
        title: 'Incidents in 24 hours',
        text: 'Source truncations, offsets lost to source retention, corruption and write fence changes.',
        kind: 'stat',
        queries: { incidents: `sum(increase(lockstep_incidents_total{${ofCluster}}[1d]))` },
        redFrom: 1,
      },
      {
        title: 'Mirrors',
        text: 'Mirrors by state. Check any state other than ACTIVE and STOPPED.',
        kind: 'table',
        queries: {
          '{{state}}': `sum by (state) (max by (cluster, link, topic, state) (lockstep_mirror_state{${ofMirrors}})) > 0`,
        },
      },
    ],
  },
  {
    title: 'Mirrors',
    panels: [
      {
        title: 'Lag in time',
        text: 'Maximum over the partitions of each mirror.',
        kind: 'timeseries',
        unit: 's',
        queries: { '{{link}} {{topic}}': `topk(20, max by (link, topic) (lockstep_mirror_lag_seconds{${ofMirrors}}))` },
      },
      {
        title: 'Lag in records',
        text: 'Distance to the source high watermark, summed over the partitions of each mirror.',
        kind: 'timeseries',
        unit: 'short',
        queries: { '{{link}} {{topic}}': `topk(20, sum by (link, topic) (lockstep_mirror_lag_records{${ofMirrors}}))` },
      },
      {
        title: 'Mirrored bytes',
        text: "Size on disk, with the producer's compression.",
        kind: 'timeseries',
        unit: 'Bps',
        queries: { '{{link}}': `sum by (link) (rate(lockstep_mirror_bytes_total{${ofMirrors}}[5m]))` },
      },
      {
        title: 'Mirrored batches',
        text: "Small batches cost the most CPU time per byte. The source's producers determine the batch size.",
        kind: 'timeseries',
        unit: 'reqps',
        queries: { '{{link}}': `sum by (link) (rate(lockstep_mirror_batches_total{${ofMirrors}}[5m]))` },
      },
    ],
  },
  {
    title: 'Links',
    panels: [
      {
        title: 'Recovery point age',
        text: 'A failover keeps everything that the source acknowledged before the recovery point.',
        kind: 'timeseries',
        unit: 's',
        queries: {
          '{{link}}': `max by (link) (lockstep_recovery_point_age_seconds{${ofLinks}})`,
          '{{link}} objective': `max by (link) (lockstep_recovery_point_objective_seconds{${ofLinks}})`,
        },
      },
      {
        title: 'Topics that hold the recovery point back',
        text: 'Up to ten per link. Check their lag, and their open transactions.',
        kind: 'table',
        queries: { '{{link}} {{topic}}': `max by (link, topic) (lockstep_recovery_point_held_back{${ofMirrors}})` },
      },
      {
        title: 'Source request latency',
        text: '99th percentile, excluding requests that wait for data.',
        kind: 'timeseries',
        unit: 's',
        queries: {
          '{{link}}':
            'histogram_quantile(0.99, sum by (link, ' +
            `le) (rate(lockstep_source_request_seconds_bucket{${ofLinks},request="other"}[5m])))`,
        },
      },
      {
        title: 'Fetch throttle time',
        text:
          'Fraction of time that the link or the source throttled fetches. ' +
          'It can exceed 1 with several connections.',
        kind: 'timeseries',
        unit: 'percentunit',
        queries: { '{{link}}': `sum by (link) (rate(lockstep_fetch_throttle_seconds{${ofLinks}}[5m]))` },
      },
      {
        title: 'Tasks: time since the last success',
        text: 'Resets after each successful run.',
        kind: 'timeseries',
        unit: 's',
        queries: {
          '{{link}} {{task}}': `time() - max by (link, task) (lockstep_link_task_last_success_seconds{${ofLinks}})`,
        },
      },
      {
        title: 'Group offsets',
        text: 'Synced offsets, and skipped offsets by reason.',
        kind: 'timeseries',
        unit: 'reqps',
        queries: {
          '{{link}} written': `sum by (link) (rate(lockstep_group_offsets_synced_total{${ofLinks}}[5m]))`,
          '{{link}} {{reason}}': `sum by (link, reason) (rate(lockstep_group_offsets_skipped_total{${ofLinks}}[5m]))`,
        },
      },
    ],
  },
  {
    title: 'Nodes',
    panels: [
      {
        title: 'Disk usage',
        text: 'The file system of the data directory. A node with a full disk stops mirroring.',
        kind: 'timeseries',
        unit: 'percentunit',
        queries: {
          '{{instance}}': `1 - lockstep_disk_free_bytes{${ofCluster}} / lockstep_disk_size_bytes{${ofCluster}}`,
        },
      },
      {
        title: 'CPU',
        text: 'CPU usage relative to one core, including the threads for file I/O and compression.',
        kind: 'timeseries',
        unit: 'percentunit',
        queries: {
          '{{instance}}': `rate(process_cpu_seconds_total{${ofCluster}}[5m]) and on (job, instance) lockstep_info`,
        },
      },
      {
        title: 'Memory',
        text: 'Resident memory. Node properties limit the fetch and response buffers.',
        kind: 'timeseries',
        unit: 'bytes',
        queries: { '{{instance}}': `process_resident_memory_bytes{${ofCluster}} and on (job, instance) lockstep_info` },
      },
      {
        title: 'Event loop lag',
        text: 'Maximum since the previous scrape. A few ms are normal. At 3 s, a joined node requests fencing.',
        kind: 'timeseries',
        unit: 's',
        queries: {
          '{{instance}}': `nodejs_eventloop_lag_max_seconds{${ofCluster}} and on (job, instance) lockstep_info`,
        },
      },
      {
        title: 'Groups and transactions',
        text: 'Members of groups that the nodes coordinate, and the oldest open transaction.',
        kind: 'timeseries',
        queries: {
          'members {{type}}': `sum by (type) (lockstep_group_members{${ofCluster}})`,
          'oldest transaction, s': `max(lockstep_transactions_oldest_open_seconds{${ofCluster}})`,
        },
      },
    ],
  },
  {
    title: 'Joined mode',
    panels: [
      {
        title: 'Fenced nodes',
        text: '1 if the controller has fenced the node, so that it cannot lead partitions.',
        kind: 'state-timeline',
        queries: { 'node {{node}}': `max by (node) (lockstep_node_fenced{${ofCluster}})` },
        redFrom: 1,
      },
      {
        title: 'Kafka brokers in sync',
        text: 'Minimum over the partitions of each mirror. A promote waits until it reaches min.insync.replicas.',
        kind: 'timeseries',
        queries: { '{{topic}}': `bottomk(20, min by (topic) (lockstep_mirror_java_isr{${ofCluster}}))` },
      },
      {
        title: 'Misplaced partitions',
        text: 'Partitions that are LED_BY_KAFKA or WITHOUT_LEADER are not mirrored.',
        kind: 'timeseries',
        queries: {
          '{{condition}}': `max by (condition) (lockstep_mirror_partitions_misplaced{${ofCluster}})`,
          foreign: `max(lockstep_foreign_partitions{${ofCluster}})`,
        },
      },
      {
        title: 'Metadata lag',
        text: 'Metadata records that a node has not applied. It normally returns to 0 within a second.',
        kind: 'timeseries',
        queries: { '{{instance}}': `max by (instance) (lockstep_membership_metadata_lag{${ofCluster}})` },
      },
    ],
  },
  {
    title: 'Client mode',
    panels: [
      {
        title: 'Nodes without a lease',
        text: '1 while the node may not write to the destination. A rebalance suspends the lease briefly.',
        kind: 'state-timeline',
        queries: { '{{instance}}': `1 - max by (instance) (lockstep_client_mode_lease{${ofCluster}})` },
        redFrom: 1,
      },
      {
        title: 'Nodes in the group',
        text: 'As each node has last seen it. Frequent changes mean that a node keeps losing its session.',
        kind: 'timeseries',
        queries: { '{{instance}}': `max by (instance) (lockstep_client_mode_nodes{${ofCluster}})` },
      },
      {
        title: 'Assigned partitions',
        text: 'The mirror partitions that each node writes.',
        kind: 'timeseries',
        queries: { '{{instance}}': `max by (instance) (lockstep_client_mode_partitions{${ofCluster}})` },
      },
      {
        title: 'Mirrors with visible fillers',
        text: 'Consumers of these mirrors can read records that only use up offsets.',
        kind: 'timeseries',
        queries: {
          '{{link}}':
            'count by (link) (max by (cluster, link, topic) ' +
            `(lockstep_mirror_health_reason{${ofMirrors},reason="VISIBLE_FILLERS"}))`,
        },
      },
    ],
  },
]
