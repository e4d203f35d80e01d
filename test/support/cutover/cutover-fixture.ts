/**
 * A loaded Kafka source with an authorizer behind a slow line, and a destination in each mode. For suites and the
 * benchmark.
 */
import { deepEqual, equal } from 'node:assert/strict'
import type { Admin } from 'kafkajs'
import type { ReadinessData } from '../../../src/rest/schemas/cutover.ts'
import type { LinkData } from '../../../src/rest/schemas/links.ts'
import { retryingKafkaJs } from '../clients/kafkajs.ts'
import { eventually } from '../eventually.ts'
import { freePorts } from '../free-port.ts'
import { type Line, startSlowLine } from '../hostile/slow-line.ts'
import { KafkaCluster, shortSession } from '../kafka/cluster.ts'
import { startJoinedNode } from '../kafka/joined-node.ts'
import { LockstepNode } from '../lockstep-process.ts'
import type { Opened } from '../opened.ts'
import { MirrorLink } from '../scenarios/mirror-link.ts'

export const MODES = ['standalone', 'joined'] as const
export type Mode = (typeof MODES)[number]

export interface CutoverSource {
  readonly bootstrap: string
  readonly distantBootstrap: string
  /** The line to `distantBootstrap`. */
  readonly line: Line
  /** A SASL listener for the super user `root`, whose password is `secret`. */
  readonly rootBootstrap: string
  readonly admin: Admin
}

export interface CutoverDestination {
  readonly node: LockstepNode
  readonly bootstrap: string
}

const authorizer = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' }
const ANY_ACL = { resourceType: 1, resourcePatternType: 1, operation: 1, permissionType: 1 }
const EVERY_NAME = '[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]'

export async function startSource(
  opened: Opened,
  topics: readonly string[],
  roundTripMs: number,
): Promise<CutoverSource> {
  const [near = 0, far = 0, root = 0] = await freePorts(3)
  const distantBootstrap = `127.0.0.1:${near}`
  const line = { roundTripMs, bytesPerSecond: 125_000_000 }
  await opened.add(startSlowLine(near, far, line))
  const { bootstrap } = await opened.add(
    KafkaCluster.start({
      version: '4.3.1',
      listeners: { WAN: far, ROOT: root },
      advertised: { WAN: distantBootstrap },
      properties: {
        ...authorizer,
        'allow.everyone.if.no.acl.found': 'true',
        'super.users': 'User:root',
        'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,WAN:PLAINTEXT,ROOT:SASL_PLAINTEXT',
        'sasl.enabled.mechanisms': 'PLAIN',
        'listener.name.root.plain.sasl.jaas.config':
          'org.apache.kafka.common.security.plain.PlainLoginModule required user_root="secret";',
        'transaction.abort.timed.out.transaction.cleanup.interval.ms': '1000',
      },
    }),
  )
  const admin = retryingKafkaJs(bootstrap).admin()
  await opened.add(admin.connect().then(() => ({ close: () => admin.disconnect() })))
  await admin.createTopics({ topics: topics.map(topic => ({ topic })), waitForLeaders: false, timeout: 60_000 })
  await eventually(async () => equal((await admin.listTopics()).length, topics.length))
  return { bootstrap, distantBootstrap, line, rootBootstrap: `127.0.0.1:${root}`, admin }
}

export async function startDestination(
  opened: Opened,
  mode: Mode,
  root: string,
  session = shortSession,
): Promise<CutoverDestination> {
  const properties = { ...authorizer, 'super.users': 'User:ANONYMOUS' }
  if (mode === 'standalone') {
    const quick = {
      'offsets.topic.num.partitions': '4',
      'transaction.state.log.num.partitions': '4',
      'group.initial.rebalance.delay.ms': '0',
    }
    const node = await opened.add(LockstepNode.start({ root, properties: { ...properties, ...quick } }))
    return { node, bootstrap: node.bootstrap }
  }
  const cluster = await opened.add(KafkaCluster.start({ version: '4.3.1', properties: { ...properties, ...session } }))
  const node = await opened.add(startJoinedNode(cluster, { root, properties }))
  return { node, bootstrap: cluster.bootstrap }
}

/** Creates the link `old`, which mirrors every topic and syncs all groups and ACLs. */
export async function createLink(node: LockstepNode, source: CutoverSource): Promise<void> {
  const configs = {
    'consumer.offset.sync.enable': 'true',
    'consumer.offset.group.filters': `{"groupFilters":${EVERY_NAME}}`,
    'acl.sync.enable': 'true',
    'acl.sync.scope': 'ALL',
    'acl.sync.ms': '1000',
    'acl.filters': '{"aclFilters":[{"resourceFilter":{"resourceType":"any"}}]}',
    'auto.create.mirror.topics.enable': 'true',
    'auto.create.mirror.topics.filters': `{"topicFilters":${EVERY_NAME}}`,
  }
  await MirrorLink.create(node, 'old', { bootstrap: source.distantBootstrap, configs })
}

export async function waitUntilReady({ rest }: LockstepNode, topics: number): Promise<void> {
  const check = async () => {
    // The report also lists the mirrors that a cutover would create first.
    equal(((await rest.call('GET', '/links/old')) as LinkData).topic_names.length, topics)
    const report = (await rest.call('POST', '/links/old/cutover:check', {})) as ReadinessData
    deepEqual(
      report.checks.filter(({ status }) => status === 'FAILED'),
      [],
    )
    equal(report.mirror_topic_names.length, topics)
  }
  await eventually(check, { intervalMs: 500 })
}

export const aclResources = async ({ admin }: CutoverSource): Promise<string[]> =>
  (await admin.describeAcls(ANY_ACL)).resources.map(({ resourceName }) => resourceName)

/** Removes the block of a completed cutover, so that the same topics can be migrated again. */
export async function unblock({ admin }: CutoverSource): Promise<void> {
  const filters = [
    { principal: 'User:*', permissionType: 2 },
    { principal: 'User:*' },
    { principal: 'User:lockstep-cutover' },
  ]
  for (const filter of filters) await admin.deleteAcls({ filters: [{ ...ANY_ACL, ...filter }] })
}
