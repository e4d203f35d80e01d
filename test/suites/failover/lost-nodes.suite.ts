/**
 * A secured Kafka cluster loses its only Lockstep node. The kill switch releases mirrors without a node. Then the node
 * returns with an empty disk, so without its secret key, and fails over the rest. The tests run in order.
 */
import { deepStrictEqual, match, ok, rejects, strictEqual } from 'node:assert/strict'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { HostCluster } from '../../../src/tools/host-cluster/host-cluster.ts'
import { planKillSwitch, runKillSwitch } from '../../../src/tools/kill-switch/kill-switch.ts'
import type { KillSwitchData } from '../../../src/tools/kill-switch/report-data.ts'
import type { ToolResult } from '../../support/child-process.ts'
import { jaasConfig, javaProperties } from '../../support/clients/client-security.ts'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/free-port.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { destinationVersion, NEWEST_KAFKA } from '../../support/kafka/jars.ts'
import { startJoinedNode } from '../../support/kafka/joined-node.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { writeProperties } from '../../support/properties-file.ts'
import { skipWithout } from '../../support/requirements.ts'
import { lockstep } from '../../support/scenarios/command-line.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'
import { Credentials } from '../../support/security/credentials.ts'
import { passwordLinkConfigs, passwordListener } from '../../support/security/password-source.ts'
import {
  allow,
  SCRAM_USERS,
  scramAuth,
  securedNodeProperties,
  securedProperties,
} from '../../support/security/secured-cluster.ts'

const skip = skipWithout('java')
const opened = new Opened()
const OPEN_BY_DEFAULT = { 'allow.everyone.if.no.acl.found': 'true' }
const ORDERS_CONFIGS = { 'max.message.bytes': '500000', 'retention.ms': '86400000' }
const MIRRORS = {
  plain: ['orders'],
  other: ['former', 'ahead', 'unlisted', 'deleted', 'kept'],
  secured: ['failed-over', 'resumed', 'owned'],
}
const records = [{ value: 'a value that the write fence would refuse' }]

let credentials: Credentials
let cluster: KafkaCluster
let node: LockstepNode
let source: TopicSide
let host: TopicSide

const joinNode = (nodeId: number, more: Readonly<Record<string, string>> = {}): Promise<LockstepNode> => {
  const properties = { ...securedNodeProperties(credentials, { user: 'admin' }), ...OPEN_BY_DEFAULT, ...more }
  return opened.add(startJoinedNode(cluster, { nodeId, properties }))
}

/** Writes one record to each topic with a new idempotent producer, which stays open. */
async function startProducer(side: TopicSide, id: string, topics: readonly string[]): Promise<void> {
  await side.call('producer', { id, op: 'open' })
  for (const topic of topics) await side.call('producer', { id, op: 'send', topic, partition: 0, records })
}

const endOf = async (side: TopicSide, topic: string): Promise<number | undefined> =>
  (await side.describe(topic)).partitions[0]?.highWatermark

async function killSwitch(args: readonly string[], user = 'admin'): Promise<ToolResult> {
  const file = credentials.file(`${user}.properties`)
  await writeProperties(file, {
    'security.protocol': 'SASL_SSL',
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': credentials.file('ca.pem'),
    'sasl.mechanism': 'SCRAM-SHA-256',
    'sasl.jaas.config': jaasConfig(scramAuth(credentials, user)),
    acks: 'all',
  })
  return await lockstep(node, ['kill-switch', ...args, '--bootstrap-server', host.bootstrap, '--command-config', file])
}

function outputOf({ status, stdout, stderr }: ToolResult, expectedStatus = 0): string {
  strictEqual(status, expectedStatus, stdout + stderr)
  return stdout + stderr
}

/** Both clusters hand out producer ids from 0. The host uses 0 to 2, and the source 0 to 3. */
async function writeWithCollidingIds(): Promise<void> {
  const properties = { 'transaction.timeout.ms': '900000' }
  await host.call('create-topics', { topics: [{ name: 'local' }, { name: 'scratch' }] })
  await startProducer(host, 'host-0', ['local'])
  await host.produce('local', { records, properties, transaction: { id: 'billing', end: 'open' } })
  await startProducer(host, 'host-2', ['scratch'])
  await host.deleteTopic('scratch')
  await source.createTopic('orders', { configs: ORDERS_CONFIGS })
  const others = [...MIRRORS.other, ...MIRRORS.secured]
  await source.call('create-topics', { topics: others.map(name => ({ name })) })
  await startProducer(source, 'source-0', ['orders'])
  await source.produce('orders', { records, properties, transaction: { id: 'left-open', end: 'open' } })
  await startProducer(source, 'source-2', ['orders'])
  await startProducer(source, 'source-3', ['orders', ...others])
}

before(async () => {
  if (skip) return
  credentials = await opened.add(Credentials.make())
  const [port = 0] = await freePorts(1)
  const properties = { ...securedProperties(credentials, { user: 'broker' }), ...OPEN_BY_DEFAULT }
  const [kafka, origin, driver] = await opened.all<[KafkaCluster, LockstepNode, JavaDriver]>([
    KafkaCluster.start({ version: destinationVersion() ?? NEWEST_KAFKA, properties, format: SCRAM_USERS }),
    LockstepNode.start(passwordListener(port)),
    JavaDriver.start({ version: '4.3.1' }),
  ])
  cluster = kafka
  source = new TopicSide(driver, origin)
  host = new TopicSide(driver, {
    bootstrap: kafka.bootstrap,
    dataDirectory: '',
    auth: scramAuth(credentials, 'alice'),
  })
  await writeWithCollidingIds()
  node = await joinNode(1001)
  for (const [name, topics] of Object.entries(MIRRORS)) {
    const remote = name === 'secured' ? { bootstrap: `127.0.0.1:${port}`, configs: passwordLinkConfigs } : origin
    const link = await MirrorLink.create(node, name, remote)
    for (const topic of topics) await link.mirror(topic)
  }
  for (const topic of Object.values(MIRRORS).flat())
    await eventually(async () => strictEqual(await endOf(host, topic), topic === 'orders' ? 4 : 1))
})
after(() => opened.close())

test('the kill switch refuses while a node is running, and reports a failed authentication', { skip }, async () => {
  match(outputOf(await killSwitch(['--all']), 1), /Lockstep node 1001 is running/)
  match(outputOf(await killSwitch(['--all'], 'unknown'), 1), /Authentication failed/)
})

test('without a node, the connection error points to the kill switch', { skip }, async () => {
  await node.kill()
  match(outputOf(await lockstep(node, ['mirror', 'failover', 'orders', '--link', 'plain']), 4), /lockstep kill-switch/)
})

test('a new producer loses no record in a released topic, and other topics are refused', { skip }, async () => {
  const output = outputOf(await killSwitch(['former', 'local', 'missing']), 3)
  match(
    output,
    /"former" is now writable.*"local".* not a mirror topic.*"missing".* does not exist.*No known producer/s,
  )
  // This producer would get id 3, and the broker would drop its record as a duplicate of the source's.
  await host.produce('former', { records, idempotent: true })
  strictEqual(await endOf(host, 'former'), 2)
})

test("the dry run lists exactly the host's colliding producers, and changes nothing", { skip }, async () => {
  await host.call('producer', { id: 'host-2', op: 'send', topic: 'former', partition: 0, records })
  const fenced = await host.describe('orders')
  const data: KillSwitchData = JSON.parse(outputOf(await killSwitch(['--link', 'plain', '--dry-run', '-o', 'json'])))
  deepStrictEqual(
    data.colliding_producers?.map(found => [found.producer_id, found.transactional_id ?? found.last_topic]),
    [
      ['0', 'local'],
      ['1', 'billing'],
      ['2', 'former'],
    ],
  )
  deepStrictEqual(
    data.topics.map(topic => [topic.status, topic.removed_replicas, topic.aborted_transactions, topic.deleted_acls]),
    [['PLANNED', [1001], 1, ['DENY WRITE', 'ALLOW ALL']]],
  )
  strictEqual(data.topics[0]?.retention_bytes_at_risk, 0)
  deepStrictEqual(await host.describe('orders'), fenced)
  await rejects(host.produce('orders', { records }), /TopicAuthorization/)
})

test('the kill switch aborts open transactions, restores configs, and can be repeated', { skip }, async () => {
  match(outputOf(await killSwitch(['--link', 'plain'])), /"orders" is now writable/)
  const { configs } = await host.describe('orders')
  for (const [name, value] of Object.entries(ORDERS_CONFIGS)) strictEqual(configs[name], value)
  await host.produce('orders', { records, transaction: { id: 'new', end: 'open' } })
  match(outputOf(await killSwitch(['orders'])), /already writable/)
  await host.endTransaction('new', 'commit')
  await eventually(async () => {
    const committed = await host.consume('orders', { isolation: 'read_committed' })
    deepStrictEqual(
      committed[0]?.records.map(([offset]) => offset),
      [0, 2, 3, 5],
    )
  })
})

test('the kill switch resets a synced group offset that lies beyond the log end', { skip }, async t => {
  await host.call('admin-groups', { op: 'alter-offsets', group: 'readers', offsets: { 'ahead-0': 9 } })
  const brokers = new HostCluster(
    new Map(Object.entries({ ...javaProperties(host.auth), 'bootstrap.servers': host.bootstrap })),
  )
  t.after(() => brokers.close())
  const planned = await planKillSwitch(brokers, {
    topics: ['ahead'],
    link: undefined,
    keepRetention: false,
    keepAllowAcl: false,
  })
  const linkId = planned.state.linkByName('other')?.linkId
  ok(linkId)
  // The state that an unclean election leaves: the link has synced an offset that the log no longer reaches.
  const written = [{ topic: 'ahead', partition: 0, offset: 9, previousOffset: -1 }]
  planned.state.apply({ kind: 'group-offsets', record: { linkId, group: 'readers', written } })
  deepStrictEqual((await runKillSwitch(brokers, planned)).topics[0]?.resets, [
    { group: 'readers', offsets: [{ topic: 'ahead', partition: 0, offset: 1, metadata: '' }] },
  ])
  strictEqual((await brokers.groupOffsets('readers'))[0]?.offset, 1)
})

/** The topics that their users change after the kill switch. One is failed over, and the other's link is deleted. */
const USERS_TOPICS = ['owned', 'kept']

async function assertUsersSettings(): Promise<void> {
  for (const topic of USERS_TOPICS) {
    const { configs } = await host.describe(topic)
    deepStrictEqual([configs['retention.ms'], configs['max.message.bytes']], ['-1', '5000000'], topic)
    await rejects(host.produce(topic, { records }), /TopicAuthorization/)
  }
}

test('a repeated kill switch keeps the configs and the DENY that users have set since', { skip }, async () => {
  outputOf(await killSwitch([...USERS_TOPICS, '--keep-retention']))
  for (const topic of USERS_TOPICS) {
    await host.alterConfigs(topic, { 'max.message.bytes': '5000000' })
    const everyone = ['TOPIC', topic, 'LITERAL', 'User:*', '*']
    const acls = [
      [...everyone, 'ALL', 'ALLOW'],
      [...everyone, 'WRITE', 'DENY'],
    ]
    await host.call('admin-security', { op: 'create-acls', acls })
  }
  await eventually(assertUsersSettings)
  match(outputOf(await killSwitch(USERS_TOPICS)), /"owned" is already released, but a DENY .* keeps it read-only/)
  await assertUsersSettings()
})

test('without the link state, a named topic is released with unlimited retention', { skip }, async () => {
  await host.call('admin-security', { op: 'create-acls', acls: allow('bob', ['TOPIC', '__lockstep_state'], 'READ') })
  await eventually(async () =>
    match(outputOf(await killSwitch(['--all', '--dry-run'], 'alice'), 1), /Name the mirror topics/),
  )
  match(outputOf(await killSwitch(['unlisted'], 'alice')), /is now writable.*Retention stays unlimited/s)
  await host.produce('unlisted', { records })
  strictEqual((await host.describe('unlisted')).configs['retention.ms'], '-1')
})

test('nodes without the old secret key fail over mirrors and delete links', { skip }, async () => {
  await rm(node.dataDirectory, { recursive: true })
  await node.start()
  await joinNode(1002, { 'lockstep.secret.key.file': join(node.dataDirectory, 'lockstep-secret.key') })
  const secured = MirrorLink.of(node, 'secured')
  await eventually(async () => match((await secured.describeLink()).link_error_message ?? '', /encrypted with key/))
  // The coordinator may change during a request, because each node offers the role to the other once.
  await eventually(async () => {
    await secured.tryAlter('failover', ['failed-over'])
    strictEqual((await secured.describe('failed-over')).mirror_status, 'STOPPED')
  })
  await eventually(() => rejects(node.rest.call('DELETE', '/links/other?force=true'), /answered 404/))
  for (const topic of ['failed-over', 'deleted']) await eventually(() => host.produce(topic, { records }))
})

test('a node that returns leaves a topic writable that the kill switch released', { skip }, async () => {
  const plain = MirrorLink.of(node, 'plain')
  await plain.waitForStatus('orders', 'FAILED')
  await plain.failOver(['orders'])
  strictEqual((await host.produce('orders', { records })).first[0], 7)
})

test('a failover and the deletion of a link keep the configs and the DENY of a released topic', { skip }, async () => {
  const secured = MirrorLink.of(node, 'secured')
  await secured.failOver(['owned'])
  match((await secured.describe('owned')).reason ?? '', /left unchanged.*has a DENY WRITE/)
  await assertUsersSettings()
})

test('after a key reset, only the password must be set again', { skip }, async () => {
  const secured = MirrorLink.of(node, 'secured')
  const password = { 'sasl.jaas.config': passwordLinkConfigs['sasl.jaas.config'] }
  match(outputOf(await lockstep(node, ['link', 'reset-secret-key', '--dry-run'])), /Would replace/)
  await rejects(secured.alter(password), /reset-secret-key/)
  match(outputOf(await lockstep(node, ['link', 'reset-secret-key'])), /^Replaced .*\n {2}secured: sasl.jaas.config\n$/s)
  await secured.alter(password)
  await source.produce('resumed', { records })
  await eventually(async () => strictEqual(await endOf(host, 'resumed'), 2))
})
