/** Which broker a consumer is sent to, and who is served here all the same. */

import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { MetadataRecordType as T } from '../../../kafka/protocol/metadata-records/registry.ts'
import { createTopics } from '../../controller/local/create-topics.ts'
import { after, clusterOf, newTopic, ownBroker, topicDefaults } from '../../controller/local/fakes/cluster-images.ts'
import { registerBroker, unfenceBroker } from '../../controller/local/register-broker.ts'
import { LOCKSTEP_LISTENER } from '../../metadata/lockstep-nodes.ts'
import { type MetadataImage, topicByName } from '../../metadata/metadata-image.ts'
import { testClient } from '../fakes/test-node.ts'
import { NO_REPLICA } from '../read-redirect.ts'
import { ReplicaRedirect } from './replica-redirect.ts'

const endpoint = (name: string, port: number) => ({ name, host: 'h', port, securityProtocol: 0 })

/**
 * Broker 1001 is a Lockstep node, 1 and 2 are Java brokers in racks a and b, 3 lacks the client listener, 4 is fenced.
 */
function image(): MetadataImage {
  let now = clusterOf()
  const brokers = [
    { id: 1001, rack: 'a', listeners: [endpoint('PLAINTEXT', 1), endpoint(LOCKSTEP_LISTENER, 2)] },
    { id: 1, rack: 'a', listeners: [endpoint('PLAINTEXT', 3)] },
    { id: 2, rack: 'b', listeners: [endpoint('PLAINTEXT', 4)] },
    { id: 3, rack: 'a', listeners: [endpoint('INTERNAL', 5)] },
    { id: 4, rack: 'a', listeners: [endpoint('PLAINTEXT', 6)] },
  ]
  for (const broker of brokers) {
    now = after(now, registerBroker(now, { ...ownBroker, ...broker }, 7).records)
    now = after(now, unfenceBroker(now, broker.id, true).records)
  }
  const all = [1001, 4, 3, 2, 1]
  const assignments = new Map([0, 1, 2, 3].map(index => [index, all]))
  now = after(now, createTopics(now, [newTopic('t', { assignments })], topicDefaults).records)
  return after(now, [
    { type: T.BrokerRegistrationChange, version: 0, value: { brokerId: 4, brokerEpoch: 7n, fenced: 1 } },
  ])
}

function reader(options: { rack?: string } = {}) {
  const clock = new ManualClock()
  const redirect = new ReplicaRedirect({ clock })
  const now = image()
  const topic = topicByName(now, 't')
  if (!topic) throw new Error('no topic')
  const read = (partition = 0, client = testClient()) =>
    redirect.replicaFor({ image: now, topic, partition, client, rack: options.rack ?? '' })
  return { clock, read, redirect }
}

test('consumers are spread over in-sync Java brokers that they can reach', () => {
  const { read } = reader()
  deepStrictEqual(new Set([0, 1, 2, 3].map(partition => read(partition))), new Set([1, 2]))
  strictEqual(read(0), read(0))
})

test('a broker of the rack of the client comes first, and any other is better than none', () => {
  const near = reader({ rack: 'b' })
  deepStrictEqual(new Set([0, 1, 2, 3].map(partition => near.read(partition))), new Set([2]))
  const far = reader({ rack: 'elsewhere' })
  deepStrictEqual(new Set([0, 1, 2, 3].map(partition => far.read(partition))), new Set([1, 2]))
})

for (const [name, version, isServed] of [
  ['librdkafka', '1.9.2', true],
  ['librdkafka', '2.0.2', true],
  ['librdkafka', 'v2.1.0-RC3', true],
  ['confluent-kafka-go', '1.8.2', true],
  ['confluent-kafka-python', '2.2.0-rdkafka-2.0.2', true],
  ['librdkafka', '2.1.1', false],
  ['librdkafka', '2.10.0', false],
  ['confluent-kafka-javascript', '1.0.0-librdkafka-2.6.1', false],
  ['librdkafka', 'v2.0.9-rdkafka-ruby-v0.15.0-librdkafka-v2.3.0', false],
  ['kgo', '1.18.0', false],
  ['apache-kafka-java', '4.3.1', false],
] as const)
  test(`${name} ${version} is ${isServed ? 'served, because it mishandles redirects' : 'redirected'}`, () => {
    const client = { ...testClient(), clientSoftware: { name, version } }
    strictEqual(reader().read(0, client) === undefined, isServed)
  })

test('one more fetch after a redirect gets no records and no second redirect, and is not counted as served', () => {
  const { read, redirect } = reader()
  const client = testClient()
  ok([1, 2].includes(read(0, client) ?? NO_REPLICA))
  strictEqual(read(0, client), NO_REPLICA)
  deepStrictEqual(redirect.metrics, { redirected: 1, served: 0 })
})

test('a client that ignores redirects is served even if it fetches only every few seconds', async () => {
  const { clock, read } = reader()
  const client = testClient()
  for (let empty = 0; empty < 2; empty++) {
    read(0, client)
    await clock.advance(4900)
  }
  strictEqual(read(0, client), undefined)
})

test('a client that keeps fetching here is served for a minute, then redirected again', async () => {
  const { clock, read } = reader()
  const client = testClient()
  const replica = read(0, client)
  strictEqual(typeof replica, 'number')
  await clock.advance(100)
  strictEqual(read(0, client), NO_REPLICA)
  strictEqual(read(0, client), undefined)
  strictEqual(typeof read(1, client), 'number')
  strictEqual(read(0), replica, 'another connection')
  await clock.advance(59_000)
  strictEqual(read(0, client), undefined)
  await clock.advance(2000)
  strictEqual(read(0, client), replica)
  strictEqual(read(0, client), NO_REPLICA)
  strictEqual(read(0, client), undefined)
})

test('a client that follows is sent away each time that its lease ends', async () => {
  const { clock, read } = reader()
  const client = testClient()
  const replica = read(0, client)
  await clock.advance(300_000)
  strictEqual(read(0, client), replica)
})
