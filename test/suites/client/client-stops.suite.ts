/** The fence and the stops of client mode with two nodes. Standalone nodes are the source and the destination. */
import { deepEqual, doesNotMatch, equal, match, rejects } from 'node:assert/strict'
import { after, before, test } from 'node:test'
import type { KafkaConfig } from 'kafkajs'
import { lockstepAt } from '../../../src/cli/fakes/run-command.ts'
import { retryingKafkaJs } from '../../support/clients/kafkajs.ts'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/free-port.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { writeSecretKey } from '../../support/security/secret-key-file.ts'

const opened = new Opened()
const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
const PARTITIONS = [0, 1, 2, 3, 4, 5]
const TOPICS = ['app.compacted', 'app.foreign', 'app.orphaned']
let source: LockstepNode
let destination: LockstepNode
let first: LockstepNode
let second: LockstepNode
let saslAddress: string

async function run(line: string): Promise<string> {
  const { code, out, err } = await lockstepAt(first.rest.origin, line.split(' '), { answer: 'y' })
  equal(code, 0, `${line}: ${out}${err}\n${first.output.slice(-3000)}`)
  return out + err
}

function grant(
  node: LockstepNode,
  user: string,
  resource: readonly string[],
  operation: string,
  permission = 'ALLOW',
): Promise<unknown> {
  const [resource_type, resource_name, pattern_type] = resource
  const entry = { principal: `User:${user}`, host: '*', operation, permission }
  return node.rest.call('POST', '/acls', { resource_type, resource_name, pattern_type, ...entry })
}

/** Writes one record to each partition, and resolves to their offsets. */
async function produce(bootstrap: string, topic: string, more: Partial<KafkaConfig> = {}): Promise<string[]> {
  const producer = retryingKafkaJs(bootstrap, more).producer()
  await producer.connect()
  try {
    const messages = PARTITIONS.map(partition => ({ partition, key: 'key', value: 'value' }))
    return (await producer.send({ topic, messages })).map(({ baseOffset }) => String(baseOffset))
  } finally {
    await producer.disconnect()
  }
}

const produceAsApp = (topic: string): Promise<string[]> =>
  produce(saslAddress, topic, { sasl: { mechanism: 'plain', username: 'app', password: 'secret' } })

const configsOf = (topic: string, keys: readonly string[]): Promise<string[]> =>
  Promise.all(
    keys.map(async key => {
      const config = await destination.rest.call('GET', `/topics/${topic}/configs/${key}`)
      return (config as { value: string }).value
    }),
  )

before(async () => {
  const [port = 0] = await freePorts(1)
  saslAddress = `127.0.0.1:${port}`
  const secured = {
    'group.initial.rebalance.delay.ms': '0',
    'group.min.session.timeout.ms': '1000',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  }
  const properties = {
    ...secured,
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.sasl.plain.sasl.jaas.config': `${PLAIN} user_lockstep="secret" user_app="secret";`,
  }
  ;[source, destination] = await opened.all<[LockstepNode, LockstepNode]>([
    LockstepNode.start({ properties: secured }),
    LockstepNode.start({ properties, listeners: { SASL: port } }),
  ])
  for (const type of ['TOPIC', 'GROUP', 'TRANSACTIONAL_ID'])
    await grant(destination, 'lockstep', [type, '*', 'LITERAL'], 'ALL')
  await grant(destination, 'lockstep', ['CLUSTER', 'kafka-cluster', 'LITERAL'], 'ALTER')
  const ofNodes = {
    'destination.bootstrap.servers': saslAddress,
    'destination.security.protocol': 'SASL_PLAINTEXT',
    'destination.sasl.mechanism': 'PLAIN',
    'destination.sasl.username': 'lockstep',
    'destination.sasl.password': 'secret',
    'destination.request.timeout.ms': '4000',
    'lockstep.secret.key.file': await writeSecretKey(opened),
    'lockstep.client.status.topic': '__lockstep_client_status',
    'lockstep.client.session.timeout.ms': '5000',
  }
  const startNode = () => opened.add(LockstepNode.start({ clusterId: destination.clusterId, properties: ofNodes }))
  first = await startNode()
  second = await startNode()

  const compacted = { 'cleanup.policy': 'compact', 'message.timestamp.type': 'LogAppendTime' }
  for (const topic of TOPICS) {
    const configs = Object.entries(topic === 'app.compacted' ? compacted : {}).map(([name, value]) => ({ name, value }))
    await source.rest.call('POST', '/topics', { topic_name: topic, partitions_count: PARTITIONS.length, configs })
    await produce(source.bootstrap, topic)
  }
  const anyAcl = {
    resourceFilter: { resourceType: 'any', patternType: 'any' },
    accessFilter: { operation: 'any', permissionType: 'any' },
  }
  const configs = Object.entries({
    'bootstrap.servers': source.bootstrap,
    'acl.sync.enable': 'true',
    'acl.sync.scope': 'ALL',
    'acl.sync.ms': '1000',
    'acl.filters': JSON.stringify({ aclFilters: [anyAcl] }),
    'consumer.offset.sync.enable': 'true',
    'consumer.offset.group.filters': '{"groupFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}',
  }).map(([name, value]) => ({ name, value }))
  await first.rest.call('POST', '/links?link_name=west', { configs })
})
after(() => opened.close())

test('the dry run says that a topic can be exact, and what it costs', async () => {
  const command = 'mirror create app.compacted --link west --dry-run'
  match(await run(command), /Nothing was changed\.\s+Warning: .*timestamp type CreateTime/)
  match(await run(`${command} -o json`), /app.compacted\\" can be exact.*about \d+ B per replica/)
})

test('a synced writer is kept out until the promote, which restores the configs and syncs the offsets', async () => {
  const keys = ['cleanup.policy', 'message.timestamp.type', 'retention.ms']
  for (const topic of TOPICS) await run(`mirror create ${topic} --link west`)
  await grant(source, 'app', ['TOPIC', 'app.', 'PREFIXED'], 'WRITE')
  const admin = retryingKafkaJs(source.bootstrap).admin()
  await admin.setOffsets({ groupId: 'app', topic: 'app.compacted', partitions: [{ partition: 1, offset: '1' }] })
  await admin.disconnect()
  await eventually(async () => match(JSON.stringify(await destination.rest.call('GET', '/acls')), /"app\."/))
  await rejects(produceAsApp('app.compacted'), /Not authorized/)
  deepEqual(await configsOf('app.compacted', keys), ['compact,delete', 'CreateTime', '-1'])

  await run('mirror promote app.compacted --link west --wait --accept SOURCE_WRITES')
  deepEqual(await configsOf('app.compacted', keys), ['compact', 'LogAppendTime', '604800000'])
  deepEqual(await produceAsApp('app.compacted'), Array(PARTITIONS.length).fill('1'))
  await rejects(produceAsApp('app.foreign'), /Not authorized/)
  match(JSON.stringify(await destination.rest.call('GET', '/consumer-groups/app/lags')), /"current_offset":1/)
})

test('revocations at the source spare a stopped mirror and a local ACL [stopped-acls: client] [own-acls: client]', async () => {
  const acls = async () => JSON.stringify(await destination.rest.call('GET', '/acls'))
  const running = ['TOPIC', 'app.foreign', 'LITERAL']
  await grant(destination, 'local', running, 'READ')
  for (const user of ['local', 'leaver']) await grant(source, user, running, 'READ')
  await eventually(async () => match(await acls(), /User:leaver/))
  await grant(source, 'app', ['TOPIC', 'app.compacted', 'LITERAL'], 'WRITE', 'DENY')
  await source.rest.call('DELETE', '/acls?resource_type=TOPIC&pattern_type=ANY&operation=ANY&permission=ALLOW')
  await eventually(async () => doesNotMatch(await acls(), /User:leaver/))
  match(await acls(), /User:local/)
  deepEqual(await produceAsApp('app.compacted'), Array(PARTITIONS.length).fill('2'))
})

test('the write of a super user fails the mirror, and its failover says that it is not exact', async () => {
  await produce(destination.bootstrap, 'app.foreign')
  await eventually(async () => match(await run('mirror list --link west'), /app\.foreign.*FAILED/))
  match(await run('mirror failover app.foreign --link west --wait'), /app\.foreign-\d is not an exact copy/)
})

test('a failover without the source and one node shuts that node out, and admits the synced writer', async () => {
  await Promise.all([source.kill(), second.kill()])
  const rows = await run('mirror failover app.orphaned --link west --wait=90s')
  const { stop_points: points } = (await first.rest.call('GET', '/links/west/mirrors/app.orphaned')) as {
    stop_points: { stop_offset: number }[]
  }
  deepEqual(
    points.map(({ stop_offset }) => stop_offset),
    Array(PARTITIONS.length).fill(1),
    rows,
  )
  // A marker ends each partition of the lost node.
  match((await produceAsApp('app.orphaned')).join(''), /^[12]{6}$/)
  deepEqual(await destination.rest.call('GET', '/acls?permission=DENY').then(list => (list as { data: [] }).data), [])
})
