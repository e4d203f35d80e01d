/** From client properties to a client that reaches a cluster. */
import { deepEqual, rejects, throws } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { FakeKafka } from '../../adapters/source/fakes/fake-kafka.ts'
import { systemClock } from '../../core/async/clock.ts'
import { silentLogger } from '../../core/logger.ts'
import { SourceError } from '../../core/vocabulary/source-error.ts'
import { MetadataApi } from '../protocol/messages/03-metadata.ts'
import { type KafkaClient, openKafkaClient } from './kafka-client.ts'
import { parseClientProperties } from './properties/parse-client-properties.ts'

const parse = (properties: Record<string, string>) => parseClientProperties(new Map(Object.entries(properties)), 'own')

async function connect(t: TestContext, apis?: ReadonlySet<number>): Promise<KafkaClient> {
  const kafka = new FakeKafka(systemClock)
  const { server } = await kafka.addBroker(1)
  kafka.addTopic('orders', [1])
  const environment = { clientId: 'test', clock: systemClock, random: Math.random, logger: silentLogger, apis }
  const client = openKafkaClient(new Map([['bootstrap.servers', `127.0.0.1:${server.port}`]]), environment)
  t.after(() => client.close().then(() => kafka.close()))
  return client
}

test('the metadata cache finds the leaders, and the pool learns the brokers', async t => {
  const client = await connect(t)
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  const cache = client.openMetadataCache({ onUpdate: resolve, onFailure: reject })
  cache.track('orders')
  await promise.finally(() => cache.close())
  const found = cache.find('orders')
  deepEqual([found?.kind === 'present' && found.topic.partitions[0]?.leader, client.pool.brokers[0]?.id], [1, 1])
})

test('a client with declared APIs sends no others', async t => {
  const client = await connect(t, new Set([MetadataApi.key]))
  deepEqual((await client.describeTopics(['orders'])).length, 1)
  await rejects(client.describeAcls(), /DescribeAclsRequest is not among the declared APIs/)
})

test('a denial names the user and the cluster once, and another error stays as it is', async t => {
  const properties = {
    'bootstrap.servers': '127.0.0.1:1,127.0.0.1:2',
    'security.protocol': 'SASL_PLAINTEXT',
    'sasl.mechanism': 'PLAIN',
    'sasl.username': 'alice',
    'sasl.password': 'secret',
  }
  const environment = { clientId: 'test', clock: systemClock, random: Math.random, logger: silentLogger }
  const client = openKafkaClient(new Map(Object.entries(properties)), environment)
  t.after(() => client.close())
  const failing = (failure: SourceError['failure']) =>
    client.timeout.run(() => Promise.reject(new SourceError(failure, 'no')))
  await rejects(
    client.timeout.run(() => failing('authorization')),
    { message: 'no (user "alice" at 127.0.0.1:1)' },
  )
  await rejects(failing('retriable'), { message: 'no' })
})

test("librdkafka's properties are translated, and those of consumers are ignored", () => {
  const { bootstrapServers, clientId, security } = parse({
    'metadata.broker.list': 'SASL_SSL://a:1,b:2',
    'security.protocol': 'SASL_SSL',
    'sasl.mechanisms': 'SCRAM-SHA-512',
    'sasl.username': 'alice',
    'sasl.password': 'secret',
    'group.id': 'readers',
  })
  deepEqual([bootstrapServers, clientId, security['sasl.mechanism']], [['a:1', 'b:2'], 'own', 'SCRAM-SHA-512'])
  deepEqual(/ScramLoginModule.*alice.*secret/.test(security['sasl.jaas.config'] ?? ''), true)
})

test('one error lists every problem, and credentials are never left unused', () => {
  throws(
    () => parse({ 'request.timeout.m': '5', 'sasl.mechanism': 'PLAIN' }),
    /3 problems:\n.*did you mean 'request.timeout.ms'.*\n.*'bootstrap.servers' is required.*\n.*'security.protocol' is not set/,
  )
})
