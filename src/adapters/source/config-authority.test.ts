/**
 * A node that had joined the source reported 7 days for topics that its Kafka brokers keep for ever, and a promote
 * deleted them.
 */
import { deepEqual, equal, ok, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { startBench } from './fakes/fetch-bench.ts'
import { during, failure } from './fakes/responses.ts'

const DESCRIBE_DELEGATION_TOKEN = 41
/** Of the two releases that report their own defaults. */
const DOCUMENTATION = [
  'Age above which segments are deleted; -1 = no bound.',
  'Age above which segments are deleted; -1 = unlimited.',
]

/** Brokers 2 to 4 are Lockstep nodes, and the link bootstraps from one of them. */
async function sourceWithNodes(t: TestContext, { joined }: { readonly joined: boolean }) {
  const { kafka, open, until } = await startBench(t, { brokers: 4 })
  if (joined) kafka.missingApis.delete(DESCRIBE_DELEGATION_TOKEN)
  for (const id of [2, 3, 4]) kafka.lockstepNodes.set(id, DOCUMENTATION[id % 2] ?? '')
  kafka.addTopic('orders', [1]).configs = [{ name: 'retention.ms', value: '-1', configSource: 4 }]
  const source = open({ bootstrapServers: [`127.0.0.1:${kafka.brokers.get(2)?.server.port}`] })
  const retention = async () =>
    (await during(until, source.describeTopicConfigs(['orders']))).get('orders')?.get('retention.ms')?.value
  return { kafka, retention, source, until }
}

test('the configs of a joined source always come from a Kafka broker', async t => {
  const { retention } = await sourceWithNodes(t, { joined: true })
  const values: unknown[] = []
  for (let round = 0; round < 20; round++) values.push(await retention())
  deepEqual(new Set(values), new Set(['-1']))
})

test('the configs are unknown while only the nodes of a joined source respond', async t => {
  const { kafka, retention } = await sourceWithNodes(t, { joined: true })
  await kafka.stopBroker(1)
  await rejects(retention(), failure('retriable', /only Lockstep nodes of the source cluster respond/))
})

test('a joined node is no replica of a source topic, but a broker that does not respond is', async t => {
  const { source, until } = await sourceWithNodes(t, { joined: true })
  const [topic] = await during(until, source.describeTopics(['orders']))
  ok(topic)
  equal(await during(until, source.replicationFactor({ ...topic, replicas: [2, 3, 1, 9] })), 2)
})

test('a standalone node is the authority for its own topics', async t => {
  const { kafka, retention } = await sourceWithNodes(t, { joined: false })
  await kafka.stopBroker(1)
  equal(await retention(), '604800000')
})
