/** A joined node reports and applies the defaults in the Kafka brokers' files. A test node plays the Kafka broker. */

import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { stateTopicName } from '../../adapters/destination/state-topic.ts'
import { type Authorizer, allowAll } from '../../broker/metadata/authorizer.ts'
import { javaBroker } from '../../broker/metadata/fakes/joined-images.ts'
import { emptyImage } from '../../broker/metadata/metadata-image.ts'
import { STANDARD_AUTHORIZER_CLASS } from '../../broker/metadata/standard-authorizer.ts'
import { FakeCluster } from '../../broker/server/fakes/fake-cluster.ts'
import { TestNode } from '../../broker/server/fakes/test-node.ts'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { silentLogger } from '../../core/logger.ts'
import type { Connection } from '../../kafka/client/shared-requests.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { ApiVersionsApi } from '../../kafka/protocol/messages/18-api-versions.ts'
import { DescribeConfigsApi } from '../../kafka/protocol/messages/32-describe-configs.ts'
import { DescribeDelegationTokenApi } from '../../kafka/protocol/messages/41-describe-delegation-token.ts'
import { brokerAuthorizerProblem } from './authorizer-check.ts'
import { BrokerDefaults } from './broker-defaults.ts'
import { readBrokerFile } from './broker-file.ts'
import { fileDifferences } from './check-broker-files.ts'

const fileOf = (properties: Record<string, string>) => new Map(Object.entries(properties))
const SITE = { 'log.retention.hours': '-1', 'log.roll.ms': '5000', 'message.max.bytes': '2000', 'num.partitions': '3' }
const ownTopicsOnly: Authorizer = {
  allows: (_image, _who, { name }) => name === stateTopicName,
  allowsSome: () => true,
}

async function kafkaBroker(t: TestContext, file: Record<string, string>, authorizer = allowAll): Promise<Connection> {
  const broker = await TestNode.start({ file: fileOf(file), authorizer })
  t.after(() => broker.close())
  await broker.createTopic(stateTopicName, { configs: { 'max.message.bytes': '9000' } })
  await broker.createTopic('orders', { configs: { 'max.message.bytes': '78' } })
  const send = async (api: typeof DescribeConfigsApi, request: never) => ({ response: await broker.call(api, request) })
  return { send, versionFor: () => 4, brokerApis: broker.broker.served } as unknown as Connection
}

async function joinedTo(t: TestContext, first: Connection | undefined) {
  const broker = { connection: first, epoch: 1 }
  const clock = new ManualClock()
  const defaults = new BrokerDefaults({
    own: fileOf({ 'log.retention.ms': '1000', 'log.roll.hours': '2', 'num.partitions': '1' }),
    image: () => ({ ...emptyImage('c'), brokers: new Map([[1, javaBroker(1, { epoch: broker.epoch })]]) }),
    connections: { to: async () => broker.connection ?? Promise.reject(new Error('connection refused')) },
    clock,
    logger: silentLogger,
  })
  t.after(() => defaults.close())
  await defaults.start()
  const cluster = Object.assign(new FakeCluster(), { brokerConfigs: defaults })
  const node = await TestNode.start({ joined: cluster, file: defaults.properties })
  t.after(() => node.close())
  const { topicId } = await node.createTopic('orders', { configs: { 'max.message.bytes': '78' } })
  const described = async (configurationKeys = ['retention.ms', 'segment.ms']) => {
    const resources = [{ resourceType: 2, resourceName: 'orders', configurationKeys }]
    const result = (await node.call(DescribeConfigsApi, { resources }))?.results[0]
    return result?.errorCode === ErrorCode.NONE ? result.configs.map(({ value }) => value) : result?.errorMessage
  }
  const poll = async () => {
    await clock.advance(1000)
    await new Promise(resolve => setTimeout(resolve, 20))
  }
  return { broker, defaults, cluster, topicId, described, poll }
}

test("the brokers' defaults outrank the node's file, also after the brokers have gone down", async t => {
  const { broker, defaults, described } = await joinedTo(t, await kafkaBroker(t, SITE))
  deepEqual(await described(), ['-1', '5000'])
  broker.connection = undefined
  deepEqual(await described(), ['-1', '5000'])
  deepEqual(defaults.apis?.get(DescribeConfigsApi.key), { min: 1, max: 4 })
  const applied = ['num.partitions', 'log.retention.ms', 'log.roll.ms', 'log.roll.hours']
  deepEqual(
    applied.map(name => defaults.properties.get(name)),
    ['3', undefined, undefined, '2'],
  )
})

test('the defaults are unknown until a broker responds, and follow a broker that restarts', async t => {
  const { broker, defaults, described, poll } = await joinedTo(t, undefined)
  match(String(await described()), /defaults of the Kafka brokers are unknown: broker 1: connection refused/)
  equal(defaults.properties.get('log.retention.ms'), '-1')
  broker.connection = await kafkaBroker(t, SITE)
  await poll()
  equal(defaults.properties.get('num.partitions'), '3')
  Object.assign(broker, { connection: await kafkaBroker(t, { 'num.partitions': '8' }), epoch: 2 })
  await poll()
  broker.connection = undefined
  deepEqual([defaults.properties.get('num.partitions'), await described()], ['8', ['604800000', '604800000']])
})

test('a node that may describe only its own topics still learns the topic defaults', async t => {
  const { cluster, topicId, defaults, described } = await joinedTo(t, await kafkaBroker(t, SITE, ownTopicsOnly))
  cluster.trueConfigs.set(topicId, new Map([['max.message.bytes', null]]))
  deepEqual(await described(['retention.ms', 'segment.ms', 'max.message.bytes']), ['-1', '5000', '2000'])
  match(JSON.stringify(defaults.defaults(32)), /lacks DESCRIBE_CONFIGS on the cluster/)
})

test("a mirror shows its intended configs in the broker's response", async t => {
  const { cluster, topicId, described } = await joinedTo(t, await kafkaBroker(t, SITE))
  cluster.trueConfigs.set(topicId, new Map([['max.message.bytes', '5000']]))
  deepEqual(await described(['max.message.bytes', 'retention.ms']), ['5000', '-1'])
})

test('--check reports what the operator must still copy, and brokers that disagree', async t => {
  const secured = { 'authorizer.class.name': STANDARD_AUTHORIZER_CLASS, 'super.users': 'User:a' }
  const first = await readBrokerFile(
    await kafkaBroker(t, { ...SITE, ...secured, 'inter.broker.listener.name': 'IN' }),
    1,
  )
  deepEqual(fileDifferences(fileOf(secured), 'IN', [first]), [])
  const own = { 'authorizer.class.name': STANDARD_AUTHORIZER_CLASS }
  const withoutSuperUsers = await readBrokerFile(await kafkaBroker(t, own), 1)
  deepEqual(fileDifferences(fileOf(secured), 'PLAINTEXT', [withoutSuperUsers]), [
    'super.users is set here but not on broker 1: remove it',
  ])
  const second = { ...first, brokerId: 2, shared: new Map([...first.shared, ['num.partitions', '4']]) }
  deepEqual(fileDifferences(fileOf(own), 'OUT', [first, second]), [
    'super.users is set on broker 1 but not here: copy it',
    'the inter-broker listener is IN on broker 1 and OUT here: copy inter.broker.listener.name',
    'the brokers disagree on num.partitions (3 on broker 1, 4 on broker 2); ' +
      'this node follows the one that started last',
  ])
})

test('a node may not be more open than a broker', async t => {
  const standard = { 'authorizer.class.name': STANDARD_AUTHORIZER_CLASS }
  const open = { ...standard, 'allow.everyone.if.no.acl.found': 'true' }
  const closed = { ...standard, 'allow.everyone.if.no.acl.found': 'false' }
  const clusterOnly: Authorizer = {
    allows: (_image, _who, { resource }) => resource === 'CLUSTER',
    allowsSome: () => true,
  }
  const rows: [node: Record<string, string>, broker: Record<string, string>, Authorizer, RegExp][] = [
    [{}, {}, allowAll, /^none/],
    [standard, {}, allowAll, /^none/],
    [standard, open, allowAll, /^none/],
    [open, open, allowAll, /^none/],
    [standard, standard, ownTopicsOnly, /^none/],
    [{}, standard, allowAll, /^broker 1 has an authorizer, but this node has no authorizer/],
    [{}, open, allowAll, /this node has no authorizer/],
    [{}, standard, ownTopicsOnly, /this node has no authorizer/],
    [open, standard, allowAll, /denies access to a resource without an ACL/],
    [open, closed, clusterOnly, /denies access to a resource without an ACL/],
    [open, standard, ownTopicsOnly, /denies access to a resource without an ACL/],
    [standard, { 'authorizer.class.name': 'com.example.Other' }, allowAll, /Use client mode/],
  ]
  for (const [node, file, authorizer, expected] of rows) {
    const broker = { connection: await kafkaBroker(t, file, authorizer), brokerId: 1 }
    const problem = await brokerAuthorizerProblem(fileOf(node), broker, emptyImage('c'))
    match(problem ?? 'none', expected, JSON.stringify([node, file, problem]))
  }
})

// source/config-authority.ts relies on both marks.
test('a link can tell a standalone node from a joined one, and both from a Kafka broker', async t => {
  for (const joined of [undefined, new FakeCluster()]) {
    const node = await TestNode.start(joined ? { joined } : {})
    t.after(() => node.close())
    await node.createTopic('orders')
    const apis = await node.call(ApiVersionsApi, { clientSoftwareName: 'test', clientSoftwareVersion: '1' })
    equal(
      apis?.apiKeys.some(({ apiKey }) => apiKey === DescribeDelegationTokenApi.key),
      joined !== undefined,
    )
    const resources = [{ resourceType: 2, resourceName: 'orders', configurationKeys: ['retention.ms'] }]
    const described = await node.call(DescribeConfigsApi, { resources, includeDocumentation: true })
    ok(described?.results[0]?.configs[0]?.documentation?.startsWith('Age above which segments are deleted'))
  }
})
