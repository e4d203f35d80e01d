/** docs/generated/metrics.md: the families of /metrics. */

import { joinedImage, lockstepBroker } from '../../src/broker/metadata/fakes/joined-images.ts'
import { clientModeMetrics } from '../../src/node/client/client-nodes.ts'
import { coordinatorMetrics } from '../../src/node/coordinator-metrics.ts'
import { deletionMetrics } from '../../src/node/deletion-metrics.ts'
import { clientMetrics } from '../../src/node/joined/joined-broker.ts'
import { membershipMetrics } from '../../src/node/joined/membership-metrics.ts'
import { tailMetrics } from '../../src/node/joined/open-tails.ts'
import { placementMetrics } from '../../src/node/joined/placement-metrics.ts'
import { cleanerMetrics } from '../../src/node/log-cleaning.ts'
import { nodeMetrics } from '../../src/node/node-metrics.ts'
import { quotaMetrics } from '../../src/node/quota-metrics.ts'
import { credentialMetrics } from '../../src/node/security/credential-watch.ts'
import { shareMetrics } from '../../src/node/share-metrics.ts'
import { sourceMetrics } from '../../src/node/source-metrics.ts'
import { storageMetrics } from '../../src/node/storage-health.ts'
import { linkMetricRows, type MetricRow } from '../../src/rest/metrics.ts'
import { code, type Page, plain, table } from './markdown.ts'

/** A family as /metrics shows it. */
export type MetricFamily = Omit<MetricRow, 'type'> & { readonly type: string }

/**
 * Every family that a node of any mode may show, those of the process included; alerts and dashboards may use no
 * others.
 */
export async function metricFamilies(): Promise<MetricFamily[]> {
  const shownSource = sourceMetrics()
  shownSource.observe({ linkName: 'west', api: 'FetchRequest', ms: 1 })
  const sources = [
    nodeMetrics({ version: '', commit: '' }),
    shownSource,
    coordinatorMetrics({
      groups: () => ({
        groups: [{ type: 'classic', state: 'Empty', count: 0 }],
        members: new Map([['classic', 0]]),
        offsetCommits: 0,
      }),
      transactions: () => ({ byState: { Empty: 0 }, completing: 0, oldestOpenMs: 0 }),
    }),
    shareMetrics({
      partitions: () => ({ partitions: 0, acquired: 0, delivered: 0, acknowledged: 0 }),
      state: () => ({ states: 0, writes: 0 }),
    }),
    placementMetrics({
      evictor: { foreignPartitions: () => [], evictedTotal: 0, failuresTotal: 0 },
      watch: { misplacedPartitions: () => [], begunTotal: new Map([['LED_BY_KAFKA', 0]]), returnedTotal: 0 },
      javaReplicas: () => ({ fewest: new Map([['', 0]]), below: 0 }),
    }),
    membershipMetrics({
      nodeId: 0,
      observer: { image: joinedImage({ brokers: [lockstepBroker(0)] }), lag: 0, failure: undefined, clockSkewMs: 0 },
      membership: { brokerEpoch: -1, heartbeatAgeMs: undefined, lastHeartbeat: undefined, stallsTotal: 0 },
    }),
    clientModeMetrics({
      membership: { nodeId: 0, liveNodes: () => [], ownerOf: () => undefined, leaseFault: () => undefined },
      mirrorTopics: () => [],
    }),
    storageMetrics({
      disk: { problem: undefined, space: undefined, errorsTotal: 0 },
      replicas: { problems: () => [], damagedTotal: 0 },
    }),
    tailMetrics({ tails: undefined }, { localBytesMax: undefined }),
    credentialMetrics({ expiriesMs: new Map([['', 0]]), error: undefined }),
    deletionMetrics({ offsetsTotal: new Map([['', 0]]) }),
    quotaMetrics({ metrics: () => ({ requests: 0, ms: 0 }) }),
    clientMetrics(() => ({ redirected: 0, served: 0, forwarded: 0 })),
    cleanerMetrics({
      metrics: {
        uncleanable: [{ partition: '', reason: '' }],
        dirtiestRatio: 0,
        overdueMsMax: 0,
        msSinceLastCheck: 0,
        passes: 0,
        bytesRead: 0,
        bytesWritten: 0,
        recordsRemoved: 0,
      },
    }),
  ]
  const texts = await Promise.all(sources.map(source => source.text()))
  return [...linkMetricRows, ...families(texts.join('\n'))]
}

/** The page. */
export async function metricsPage(): Promise<Page> {
  const own = (await metricFamilies()).filter(({ name }) => name.startsWith('lockstep_'))
  return {
    name: 'metrics.md',
    title: 'Metrics',
    sources: [
      'src/rest/metrics.ts',
      'src/node/node-metrics.ts',
      'src/node/source-metrics.ts',
      'src/node/coordinator-metrics.ts',
      'src/node/share-metrics.ts',
      'src/node/joined/placement-metrics.ts',
      'src/node/joined/membership-metrics.ts',
      'src/node/quota-metrics.ts',
      'src/node/storage-health.ts',
      'src/node/deletion-metrics.ts',
      'src/node/joined/joined-broker.ts',
      'src/node/log-cleaning.ts',
    ],
    body: [
      'The REST listener serves these metrics at `/metrics` in the Prometheus text format, ' +
        'together with the standard process metrics (`process_*`: CPU time, memory, ' +
        'file descriptors) and Node.js metrics (`nodejs_*`: event loop lag, heap, garbage collection).',
      table(
        ['metric', 'type', 'labels', 'meaning'],
        own.map(({ name, type, labels, help }) => [code(name), type, labels.map(code).join(', '), plain(help)]),
      ),
    ].join('\n\n'),
  }
}

/** Families as Prometheus text describes them; labels are those of the first sample. */
function families(text: string): MetricFamily[] {
  return [...text.matchAll(/^# HELP (\S+) (.*)\n# TYPE \S+ (\S+)(?:\n[^#\n{]+\{([^}\n]*)\})?/gm)].map(
    ([, name = '', help = '', type = '', labels = '']) => ({
      name,
      help,
      type,
      labels: [...labels.matchAll(/(\w+)="/g)].map(([, label = '']) => label),
    }),
  )
}
