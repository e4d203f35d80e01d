/**
 * An application keeps its access to stopped mirrors, whatever is revoked at the Kafka source. All clusters set
 * allow.everyone.if.no.acl.found=true, and every client is User:ANONYMOUS.
 */
import { deepStrictEqual, doesNotMatch, match, rejects, strictEqual } from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { after, before, test } from 'node:test'
import type { LinkAclDataList, WithheldAclChange } from '../../../src/rest/schemas/acls.ts'
import { eventually } from '../../support/eventually.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { KafkaCluster, shortSession } from '../../support/kafka/cluster.ts'
import { startJoinedNode } from '../../support/kafka/joined-node.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { AT_ONCE, MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'

const skip = skipWithout('java')
const properties = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
}
const configs = {
  'acl.sync.enable': 'true',
  'acl.sync.scope': 'ALL',
  'acl.sync.ms': '1000',
  'acl.filters': '{"aclFilters":[{"resourceFilter":{"resourceType":"any"}}]}',
}
const soon = { timeoutMs: 45_000, intervalMs: 200 }

const STOPPED = ['granted', 'public', 'no-acls']
const KEPT = [
  ['TOPIC', 'public', 'LITERAL', 'User:link', '*', 'READ', 'ALLOW'],
  ['TOPIC', 'running', 'LITERAL', 'User:ANONYMOUS', '*', 'ALL', 'ALLOW'],
]
const REVOKED = [
  ['TOPIC', 'grant', 'PREFIXED', 'User:ANONYMOUS', '*', 'ALL', 'ALLOW'],
  ['TOPIC', 'public', 'LITERAL', 'User:*', '*', 'ALL', 'ALLOW'],
  ['GROUP', "o'brien", 'LITERAL', 'User:ANONYMOUS', '*', 'READ', 'ALLOW'],
  ['TRANSACTIONAL_ID', 'tx-', 'PREFIXED', 'User:ANONYMOUS', '*', 'WRITE', 'ALLOW'],
  ['TOPIC', 'running', 'LITERAL', 'User:leaver', '*', 'READ', 'ALLOW'],
]
/** The destinations have this before the source does, so the link has not written it. */
const LOCAL = ['TOPIC', 'elsewhere', 'LITERAL', 'User:local', '*', 'READ', 'ALLOW']
const ADDED = [
  ['TOPIC', 'no-acls', 'LITERAL', 'User:link', '*', 'READ', 'ALLOW'],
  ['TOPIC', 'granted', 'LITERAL', 'User:*', '*', 'WRITE', 'DENY'],
  ['GROUP', '*', 'LITERAL', 'User:ANONYMOUS', '*', 'READ', 'DENY'],
  ['TRANSACTIONAL_ID', '*', 'LITERAL', 'User:*', '*', 'ALL', 'DENY'],
]
const WITHHELD = [
  'CREATE ALLOW TOPIC no-acls',
  'CREATE DENY GROUP *',
  'CREATE DENY TOPIC granted',
  'CREATE DENY TRANSACTIONAL_ID *',
  "DELETE ALLOW GROUP o'brien",
  'DELETE ALLOW TOPIC grant',
  'DELETE ALLOW TOPIC public',
  'DELETE ALLOW TRANSACTIONAL_ID tx-',
]

interface Destination {
  readonly node: LockstepNode
  readonly side: TopicSide
  readonly link: MirrorLink
  readonly action: 'promote' | 'failover'
}

const opened = new Opened()
let driver: JavaDriver
let source: TopicSide
let destinations: readonly Destination[]

async function inBothModes(check: (destination: Destination) => Promise<unknown>): Promise<void> {
  await Promise.all(destinations.map(check))
}

const aclsOf = async (side: TopicSide): Promise<string> =>
  JSON.stringify(await side.call('admin-security', { op: 'acls', filter: [] }))

const listOf = async ({ node }: Destination) => (await node.rest.call('GET', '/links/west/acls')) as LinkAclDataList

const withholds = (destination: Destination, expected: readonly string[]): Promise<WithheldAclChange[]> =>
  eventually(async () => {
    const changes = (await listOf(destination)).withheld_changes
    const texts = changes?.map(row => `${row.change} ${row.permission} ${row.resource_type} ${row.resource_name}`)
    deepStrictEqual(texts?.sort(), expected)
    return changes ?? []
  }, soon)

async function runTool(tool: string, args: readonly string[]): Promise<string> {
  const result = await driver.call<{ status: number; out: string }>('run-tool', { tool, args })
  strictEqual(result.status, 0, JSON.stringify(result))
  return result.out
}

const write = (side: TopicSide, topic: string) => side.produce(topic, { generate: { count: 1 } })

async function applicationWorks({ side }: Destination): Promise<void> {
  for (const topic of STOPPED) await write(side, topic)
  await side.produce('granted', { generate: { count: 1 }, transaction: { id: 'tx-1', end: 'commit' } })
  const reset = ['--reset-offsets', '--group', "o'brien", '--topic', 'granted', '--to-latest', '--execute']
  const tool = 'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand'
  match(await runTool(tool, ['--bootstrap-server', side.bootstrap, ...reset]), /o'brien +granted +0 +\d+/)
}

before(async () => {
  if (skip !== false) return
  const few = { 'offsets.topic.num.partitions': '1', 'transaction.state.log.num.partitions': '1' }
  const [cluster, host, started, standalone] = await opened.all<[KafkaCluster, KafkaCluster, JavaDriver, LockstepNode]>(
    [
      KafkaCluster.start({ version: '4.3.1', properties }),
      KafkaCluster.start({ version: '4.3.1', properties: { ...properties, ...few, ...shortSession } }),
      JavaDriver.start({ version: '4.3.1' }),
      LockstepNode.start({ properties: { ...properties, ...few } }),
    ],
  )
  const joined = await opened.add(startJoinedNode(host, { properties }))
  driver = started
  const sideOf = ({ bootstrap }: { bootstrap: string }) => new TopicSide(driver, { bootstrap, dataDirectory: '' })
  const linkOf = (node: LockstepNode) => MirrorLink.create(node, 'west', { bootstrap: cluster.bootstrap, configs })
  source = sideOf(cluster)
  destinations = [
    { node: standalone, side: sideOf(standalone), link: await linkOf(standalone), action: 'promote' },
    { node: joined, side: sideOf(host), link: await linkOf(joined), action: 'failover' },
  ]
  await inBothModes(({ side }) => side.call('admin-security', { op: 'create-acls', acls: [LOCAL] }))
  for (const topic of [...STOPPED, 'running']) {
    await source.createTopic(topic)
    await write(source, topic)
    await inBothModes(({ link }) => link.mirror(topic))
  }
  // The joined mirrors have their fences by now, whose ALLOW on `public` equals the source's.
  await source.call('admin-security', { op: 'create-acls', acls: [...KEPT, ...REVOKED, LOCAL] })
  await inBothModes(destination =>
    eventually(async () => strictEqual((await listOf(destination)).data.length, KEPT.length + REVOKED.length), soon),
  )
})
after(() => opened.close())

test('a stop leaves the synced ACLs in force, without another ACL sync', { skip }, () =>
  inBothModes(async destination => {
    const { link, action } = destination
    await link.alter({ 'acl.sync.enable': 'false' })
    await link.must(action, STOPPED, AT_ONCE)
    for (const topic of STOPPED) await link.waitForStatus(topic, 'STOPPED')
    await applicationWorks(destination)
    await link.alter(configs)
  }),
)

test('revocations at the source reach only the running mirror, also after a crash [stopped-acls: standalone, joined] [own-acls: standalone, joined]', {
  skip,
}, async () => {
  await source.call('admin-security', { op: 'create-acls', acls: ADDED })
  await source.call('admin-security', { op: 'delete-acls', filters: [LOCAL, ...REVOKED] })
  await inBothModes(async destination => {
    await withholds(destination, WITHHELD)
    await eventually(async () => doesNotMatch(await aclsOf(destination.side), /User:leaver/), soon)
    await destination.node.crash()
    await withholds(destination, WITHHELD)
    match(await aclsOf(destination.side), /User:local/)
    await applicationWorks(destination)
  })
})

test('the listed kafka-acls commands apply the withheld changes', { skip }, () =>
  inBothModes(async destination => {
    const { side } = destination
    for (const { command } of await withholds(destination, WITHHELD)) {
      const line = command.replace('kafka-acls', "printf '%s\\n'").replace('DESTINATION:9092', side.bootstrap)
      const args = execFileSync('sh', ['-c', line], { encoding: 'utf8' }).trim().split('\n')
      await runTool('org.apache.kafka.tools.AclCommand', args)
    }
    await withholds(destination, [])
    for (const topic of STOPPED) await eventually(() => rejects(write(side, topic), /Authorization/), soon)
  }),
)
