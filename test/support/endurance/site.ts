/**
 * The site of the endurance run: the secured clusters of the client-mode fixture, two nodes in either mode, and a link
 * that syncs everything. Whatever expires after hours or days in production expires within minutes here.
 */
import { deepStrictEqual, ok } from 'node:assert/strict'
import { readdir } from 'node:fs/promises'
import { defaultIncludedTopicConfigs } from '../../../src/link/config/link-config-rows.ts'
import { type ClientFixture, startClientFixture } from '../client-mode/client-fixture.ts'
import { javaProperties } from '../clients/client-security.ts'
import { PERMISSIONS } from '../degraded/joined-site.ts'
import { eventually } from '../eventually.ts'
import { startJoinedNode } from '../kafka/joined-node.ts'
import type { LockstepNode } from '../lockstep-process.ts'
import type { Opened } from '../opened.ts'
import { type MirrorData, MirrorLink } from '../scenarios/mirror-link.ts'
import { authOf, grant, SUPER_USERS, securityOf } from '../security/plain-cluster.ts'
import { writeSecretKey } from '../security/secret-key-file.ts'

export type Mode = 'joined' | 'client'

export interface Site extends Pick<ClientFixture, 'source' | 'cluster' | 'here' | 'there'> {
  readonly mode: Mode
  /** The first node is never restarted, so that a leak accumulates in it. */
  readonly nodes: readonly [lasting: LockstepNode, restarted: LockstepNode]
  readonly link: MirrorLink
  /** Holds the results of the memory probes. */
  readonly folder: string
}

/** A busy machine needs minutes to recover 1,000 partitions. */
export const PATIENT = { timeoutMs: 600_000, intervalMs: 2000 }

const PRODUCER_EXPIRY_MS = '300000'

/** Of the brokers of both clusters, and of joined nodes. */
const SHORT_LIVES = {
  'connections.max.reauth.ms': '60000',
  'log.retention.check.interval.ms': '30000',
  'log.cleaner.backoff.ms': '5000',
  'offsets.retention.minutes': '5',
  'offsets.retention.check.interval.ms': '30000',
  'producer.id.expiration.ms': PRODUCER_EXPIRY_MS,
  'metadata.log.max.snapshot.interval.ms': '60000',
  'metadata.log.segment.ms': '60000',
  'metadata.max.retention.ms': '120000',
}

const OF_BROKERS = {
  ...SHORT_LIVES,
  'producer.id.expiration.check.interval.ms': '30000',
  'leader.imbalance.check.interval.seconds': '20',
  'log.index.size.max.bytes': '65536',
  'log.segment.delete.delay.ms': '5000',
}

/** The fixture's short timeouts would end leases whenever the machine is busy. */
const OF_CLIENT_NODES = {
  'destination.request.timeout.ms': '30000',
  'lockstep.client.session.timeout.ms': '15000',
  'lockstep.client.producer.id.expiration.ms': PRODUCER_EXPIRY_MS,
}

const EVERYTHING = [{ name: '*', patternType: 'LITERAL', filterType: 'INCLUDE' }]
const EVERY_ACL = {
  resourceFilter: { resourceType: 'any', patternType: 'any' },
  accessFilter: { operation: 'any', permissionType: 'any' },
}
const LINK_CONFIGS = {
  ...javaProperties(authOf('peer')),
  'consumer.offset.sync.enable': 'true',
  'consumer.offset.sync.ms': '5000',
  'consumer.offset.group.filters': JSON.stringify({ groupFilters: EVERYTHING }),
  'group.sync.state.max.age.ms': '120000',
  // Retention and compaction need closed segments.
  'topic.config.sync.include': [...defaultIncludedTopicConfigs, 'segment.ms', 'min.cleanable.dirty.ratio'].join(),
  'acl.sync.enable': 'true',
  'acl.sync.scope': 'ALL',
  'acl.filters': JSON.stringify({ aclFilters: [EVERY_ACL] }),
  'auto.create.mirror.topics.enable': 'true',
  'auto.create.mirror.topics.filters': JSON.stringify({ topicFilters: EVERYTHING }),
  'auto.create.mirror.topics.interval.ms': '10000',
}

export async function startSite(opened: Opened, mode: Mode, folder: string): Promise<Site> {
  const fixture = await opened.add(
    startClientFixture({ isSourceSecured: true, sourceProperties: OF_BROKERS, destinationProperties: OF_BROKERS }),
  )
  const { source, cluster, here, there } = fixture
  const ofUser = (user: string) => PERMISSIONS.filter(acl => acl.includes(`User:${user}`))
  await grant(source, there, ofUser('peer'))
  if (mode === 'joined') await grant(cluster, here, ofUser('lockstep'))

  const probe = new URL('memory-probe.ts', import.meta.url)
  const env = {
    NODE_OPTIONS: `${process.env['NODE_OPTIONS'] ?? ''} --expose-gc --import=${probe}`,
    LOCKSTEP_PROBE_FOLDER: folder,
  }
  const properties = {
    ...SHORT_LIVES,
    ...securityOf('lockstep'),
    'super.users': `${SUPER_USERS};User:ANONYMOUS`,
    'lockstep.secret.key.file': await writeSecretKey(opened),
  }
  const startNode = (nodeId: number): Promise<LockstepNode> =>
    mode === 'joined'
      ? opened.add(startJoinedNode(cluster, { nodeId, properties, env, deadlineMs: PATIENT.timeoutMs }))
      : fixture.startNode(OF_CLIENT_NODES, env)
  const nodes = [await startNode(1001), await startNode(1002)] as const
  const remote = { bootstrap: source.bootstrap, clusterId: source.clusterId, configs: LINK_CONFIGS }
  const link = await MirrorLink.create(nodes[0], 'west', remote)
  return { mode, source, cluster, here, there, nodes, link, folder }
}

/** The destination's topics that the nodes write to, besides the mirrors. Broker 1 has a replica of each. */
export async function internalTopics({ here }: Site): Promise<string[]> {
  const folders = await readdir(here.dataDirectory)
  const topics = folders.flatMap(name => /^(__(?!cluster_metadata).+)-0$/.exec(name)?.[1] ?? [])
  return topics.sort()
}

/** As shipped, an internal topic is first compacted or trimmed after an hour, a day or a week. */
export async function shortenInternalTopics(site: Site): Promise<void> {
  const configs = { 'segment.ms': '60000', 'delete.retention.ms': '180000', 'min.cleanable.dirty.ratio': '0.1' }
  for (const topic of await internalTopics(site))
    await site.here.alterConfigs(topic, { ...configs, ...(topic.endsWith('_inbox') && { 'retention.ms': '120000' }) })
}

/** Waits until both nodes report these mirrors as healthy, and all their replicas are in sync. */
export async function awaitHealthy({ nodes, link, here }: Site, topics: readonly string[]): Promise<void> {
  await eventually(async () => {
    for (const { rest } of nodes) {
      const { data } = (await rest.call('GET', `/links/${link.name}/mirrors`)) as { data: MirrorData[] }
      const mirrors = new Map(data.map(mirror => [mirror.mirror_topic_name, mirror]))
      for (const topic of topics) {
        const { health, mirror_status, reason, health_reasons } = mirrors.get(topic) ?? {}
        const problem = JSON.stringify({ topic, mirror_status, health, reason, health_reasons })
        ok(health === 'HEALTHY' && mirror_status === 'ACTIVE', `${rest.origin} reports ${problem}`)
      }
    }
  }, PATIENT)
  for (const topic of topics)
    await eventually(async () => {
      const { partitions } = await here.describe(topic)
      const behind = partitions.filter(({ isr, replicas }) => isr.length < replicas.length)
      deepStrictEqual(behind.slice(0, 3), [], `${behind.length} partitions of ${topic} are under-replicated`)
    }, PATIENT)
}
