/** Client mode from end to end without Kafka: standalone nodes are the source and the destination. */

import { deepEqual, doesNotMatch, equal, match, rejects } from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { lockstepAt } from '../../../src/cli/fakes/run-command.ts'
import { sortedFindings } from '../../../src/core/fakes/sorted-findings.ts'
import { checkDestination } from '../../../src/node/client/check/check-destination.ts'
import { parseSettings } from '../../../src/node/settings.ts'
import { retryingKafkaJs } from '../../support/clients/kafkajs.ts'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/free-port.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { RestClient } from '../../support/rest-client.ts'
import { writeSecretKey } from '../../support/security/secret-key-file.ts'

const opened = new Opened()
const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
let folder: string
let source: LockstepNode
let destination: LockstepNode
let first: LockstepNode
let saslAddress: string
let secretKeyFile: string

/** A standalone destination keeps `__lockstep_status` for itself. */
const clientProperties = (user: string): Record<string, string> => ({
  'destination.bootstrap.servers': saslAddress,
  'lockstep.secret.key.file': secretKeyFile,
  'destination.security.protocol': 'SASL_PLAINTEXT',
  'destination.sasl.mechanism': 'PLAIN',
  'destination.sasl.username': user,
  'destination.sasl.password': 'secret',
  // After a crash, a takeover waits this long for late requests.
  'destination.request.timeout.ms': '8000',
  'super.users': 'User:ANONYMOUS',
  'lockstep.client.status.topic': '__lockstep_client_status',
})

const startClientNode = (more: Record<string, string> = {}): Promise<LockstepNode> =>
  opened.add(
    LockstepNode.start({
      clusterId: destination.clusterId,
      properties: { ...clientProperties('lockstep'), ...more },
    }),
  )

async function run(line: string, node: LockstepNode = first): Promise<string> {
  const { code, out, err } = await lockstepAt(node.rest.origin, line.split(' '), { answer: 'y' })
  equal(code, 0, `${line}: ${out}${err}\n${node.output.slice(-3000)}`)
  return out + err
}

function grant(
  user: string,
  [resource_type, resource_name, pattern_type]: string[],
  operation = 'ALL',
): Promise<unknown> {
  const entry = { principal: `User:${user}`, host: '*', operation, permission: 'ALLOW' }
  return destination.rest.call('POST', '/acls', { resource_type, resource_name, pattern_type, ...entry })
}

function check(user: string, more: Record<string, string> = {}) {
  const settings = parseSettings(new Map(Object.entries({ ...clientProperties(user), ...more })))
  if (!settings.client) throw new Error('the properties do not select client mode')
  return checkDestination(settings, settings.client).then(sortedFindings)
}

async function transact(topic: string, outcomes: readonly ('commit' | 'abort')[]): Promise<void> {
  const producer = retryingKafkaJs(source.bootstrap).producer({ transactionalId: topic, maxInFlightRequests: 1 })
  await producer.connect()
  for (const [index, outcome] of outcomes.entries()) {
    const transaction = await producer.transaction()
    const messages = [0, 0, 1, 2, 3].map(partition => ({
      partition,
      key: `key-${index}`,
      value: `${outcome}-${index}`,
      headers: { origin: 'source' },
    }))
    await transaction.send({ topic, messages })
    await transaction[outcome]()
  }
  await producer.disconnect()
}

/** Reads until it has `count` records. */
async function read(
  node: LockstepNode,
  of: { topic: string; count: number; readUncommitted: boolean },
): Promise<string[]> {
  const { topic, count, readUncommitted } = of
  const consumer = retryingKafkaJs(node.bootstrap).consumer({
    groupId: `reader-${readUncommitted}`,
    readUncommitted,
    maxWaitTimeInMs: 50,
  })
  const records: string[] = []
  await consumer.connect()
  try {
    await consumer.subscribe({ topic, fromBeginning: true })
    await consumer.run({
      autoCommit: false,
      eachMessage: async ({ partition, message: { offset, timestamp, key, value, headers } }) =>
        void records.push(`${partition} ${offset} ${timestamp} ${key} ${value} ${headers?.['origin']}`),
    })
    await eventually(async () => equal(records.length, count), { timeoutMs: 30_000 })
    return records.sort()
  } catch (error) {
    throw new Error(
      `${records.length} of ${count} records\n${await run(`mirror describe ${topic} --link west`)}\n${first.output}`,
      { cause: error },
    )
  } finally {
    await consumer.disconnect()
  }
}

before(async () => {
  folder = await mkdtemp(join(tmpdir(), 'lockstep-client-mode-'))
  secretKeyFile = await writeSecretKey(opened)
  const [port = 0] = await freePorts(1)
  saslAddress = `127.0.0.1:${port}`
  const noDelay = { 'group.initial.rebalance.delay.ms': '0' }
  const properties = {
    ...noDelay,
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.sasl.plain.sasl.jaas.config': `${PLAIN} user_lockstep="secret" user_limited="secret";`,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  }
  ;[source, destination] = await opened.all<[LockstepNode, LockstepNode]>([
    LockstepNode.start({ properties: noDelay }),
    LockstepNode.start({ properties, listeners: { SASL: port } }),
  ])
  for (const type of ['TOPIC', 'GROUP', 'TRANSACTIONAL_ID']) await grant('lockstep', [type, '*', 'LITERAL'])
  await grant('lockstep', ['CLUSTER', 'kafka-cluster', 'LITERAL'], 'ALTER')
  first = await startClientNode()
})
after(async () => {
  await opened.close()
  await rm(folder, { recursive: true })
})

test('--check probes a scratch topic, removes it, and leaves a running node alone', async () => {
  const { facts, warnings, problems } = await check('lockstep')
  deepEqual([warnings, problems], [[], []])
  match(facts.join(' '), /Idempotent writes work.*any offset.*filled with markers/)
  equal(JSON.stringify(await destination.rest.call('GET', '/topics')).includes('__lockstep_check'), false)
  equal((await first.rest.request('GET', '/readyz')).status, 200)
})

test('--check warns of a clock that is behind, although the destination accepts its records', async t => {
  const { now } = Date
  t.mock.method(Date, 'now', () => now() - 2 * 3_600_000)
  const { warnings, problems } = await check('lockstep')
  deepEqual(problems, [])
  match(warnings.join(), /^the node's clock is 7\d{3} s behind the destination's: synchronize/)
})

test('--check names the missing permissions, and the fallback that works without them', async () => {
  const { problems } = await check('limited')
  for (const missing of [
    /CREATE on the topic __lockstep_client_state.*also lacks READ, WRITE/,
    /READ on the group __lockstep_nodes/,
    /WRITE on the transactional id __lockstep_state/,
    /--operation Create --topic __lockstep --resource-pattern-type prefixed/,
  ])
    match(problems.join('\n'), missing)
  for (const type of ['GROUP', 'TRANSACTIONAL_ID']) await grant('limited', [type, '__lockstep', 'PREFIXED'])
  for (const operation of ['READ', 'WRITE', 'DELETE', 'ALTER_CONFIGS'])
    await grant('limited', ['TOPIC', '__lockstep', 'PREFIXED'], operation)
  await grant('limited', ['CLUSTER', 'kafka-cluster', 'LITERAL'], 'CREATE')
  const withoutAlter = await check('limited')
  equal(withoutAlter.problems.length, 1, withoutAlter.problems.join('\n'))
  match(withoutAlter.problems.join(), /lacks ALTER on the cluster.*gap.fill to transactions, which works here/)
  match(withoutAlter.warnings.join('\n'), /^[^\n]*lacks DESCRIBE on the cluster[^\n]*$/)
  match(JSON.stringify(withoutAlter), /Each mirror topic needs that.*Each synced group needs that/)
  deepEqual((await check('limited', { 'lockstep.client.gap.fill': 'transactions' })).problems, [])
})

test('--check reports a wrong password and another cluster', async () => {
  match((await check('lockstep', { 'destination.sasl.password': 'wrong' })).problems.join(), /Authentication failed/i)
  const other = await check('lockstep', { 'cluster.id': source.clusterId })
  deepEqual([other.isInvalid, other.problems.length], [true, 1])
})

test('topics, configs, groups and ACLs are served through the client port', async () => {
  await run('topic create plain --partitions 2 --config retention.ms=1234567')
  await first.rest.call('PATCH', '/topics/plain', { partitions_count: 3 })
  await first.rest.call('PUT', '/topics/plain/configs/segment.ms', { value: '7654321' })
  const acl = { resource_type: 'TOPIC', resource_name: 'plain', pattern_type: 'LITERAL', principal: 'User:app' }
  await first.rest.call('POST', '/acls', { ...acl, host: '*', operation: 'READ', permission: 'ALLOW' })
  const admin = retryingKafkaJs(destination.bootstrap).admin()
  await admin.setOffsets({ groupId: 'idle', topic: 'plain', partitions: [{ partition: 1, offset: '0' }] })
  await admin.disconnect()
  const paths = [
    '/topics/plain',
    '/topics/plain/partitions',
    '/topics/plain/configs/segment.ms',
    '/acls?principal=User:app',
  ]
  for (const path of [...paths, '/consumer-groups', '/consumer-groups/idle/lags']) {
    const [through, direct] = await Promise.all(
      [first, destination].map(async ({ rest }) =>
        JSON.stringify(await rest.call('GET', path)).replaceAll(rest.origin, ''),
      ),
    )
    equal(through, direct, path)
  }
  match(JSON.stringify(await first.rest.call('GET', '/topics/new/default-configs')), /retention\.ms/)
  await rejects(first.rest.call('GET', '/broker-configs'), /403.*the destination does not authorize this node/)
  await run('topic delete plain')
  for (const path of ['/topics/plain', '/consumer-groups/none']) await rejects(first.rest.call('GET', path), /404/)
  await rejects(first.rest.call('DELETE', '/topics/__lockstep_client_state'), /cannot be deleted/)
})

test('two nodes mirror transactions from a start offset, one is killed, and the mirror is promoted', async () => {
  await source.rest.call('POST', '/topics', { topic_name: 'orders', partitions_count: 4 })
  await transact('orders', ['commit', 'abort', 'commit', 'commit'])
  const admin = retryingKafkaJs(source.bootstrap).admin()
  await admin.fetchTopicOffsets('orders')
  await admin.deleteTopicRecords({ topic: 'orders', partitions: [{ partition: 0, offset: '3' }] })
  await admin.disconnect()
  match(
    await run(`link create west --source-bootstrap-server ${source.bootstrap} -o json`),
    /every committed record at its source offset/,
  )
  doesNotMatch(await run('node list'), /every committed record/)
  match(await run('mirror create orders --link west --dry-run'), /Nothing was changed/)
  await rejects(destination.rest.call('GET', '/topics/orders'), /404/)
  await run('mirror create orders --link west --config compression.type=zstd')
  match(await run('export'), /topic: orders\s+configs:\s+compression.type: zstd\n/)
  // Until then, consumers would read the fillers below the start offset.
  await eventually(async () => match(await run('mirror describe orders --link west'), / 0 +0 +12 +\S.*\n/))
  await read(destination, { topic: 'orders', count: 13, readUncommitted: false })
  await rejects(first.rest.call('PATCH', '/topics/orders', { partitions_count: 5 }), /mirror/)

  await writeFile(join(folder, 'users'), 'guest: two\n')
  const second = await startClientNode({ 'rest.users': join(folder, 'users') })
  const as = (credentials: string): RestClient => new RestClient(second.rest.origin, second.clusterId, credentials)
  match(JSON.stringify(await as('guest:two').call('GET', '/links')), /"link_name":"west"/)
  await rejects(as('guest:two').call('DELETE', '/links/west'), /403.*super\.users/)
  await rejects(second.rest.call('GET', '/links'), /401/)
  await eventually(async () => equal((await run('node list')).match(/CLIENT +\S+ +HEALTHY/g)?.length, 2))
  await transact('orders', ['abort', 'commit'])
  await read(destination, { topic: 'orders', count: 18, readUncommitted: true })

  await second.kill()
  await transact('orders', ['commit', 'abort'])
  await eventually(async () => equal((await run('node list')).match(/CLIENT +\S+ +HEALTHY/g)?.length, 1), {
    timeoutMs: 60_000,
  })
  await run('mirror promote orders --link west --wait')
  const committed = await read(source, { topic: 'orders', count: 23, readUncommitted: false })
  for (const readUncommitted of [false, true])
    deepEqual(await read(destination, { topic: 'orders', count: 23, readUncommitted }), committed)
})

test('what the mode cannot do is refused with an alternative, and metrics show the lease', async () => {
  const { data } = (await first.rest.call('GET', '/nodes')) as { data: { node_id: number; health: string }[] }
  // The killed node stays in the list, and may be unregistered.
  const path = `/nodes/${data.find(({ health }) => health === 'HEALTHY')?.node_id}`
  await rejects(first.rest.call('POST', `${path}:drain`), /not possible in client mode.*SIGTERM/)
  await rejects(first.rest.call('DELETE', path), /not possible in client mode.*stop the node/)
  match(String((await first.rest.request('GET', '/metrics')).body), /^lockstep_client_mode_lease 1$/m)
})
