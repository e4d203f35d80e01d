/** A promoted topic has its source's configs and behaves like it, across Kafka versions and in both modes. */

import { deepStrictEqual, rejects, strictEqual } from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { chosenSeed } from '../../../src/core/fakes/chosen-seed.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { DescribeConfigsApi } from '../../../src/kafka/protocol/messages/32-describe-configs.ts'
import { withBroker } from '../../support/clients/direct.ts'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/free-port.ts'
import { startTopicConfigsProxy } from '../../support/hostile/topic-configs-proxy.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { OldKafkaCluster } from '../../support/kafka/old-cluster.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { kafkaSide, type ModeDestination, startBothModes } from '../../support/scenarios/both-modes.ts'
import { chosenRounds } from '../../support/scenarios/chance.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { generatedKeys, generateTopicConfigs } from '../../support/scenarios/topic-config-values.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'

const HOUR_MS = 3_600_000
const UNLIMITED = '9223372036854775807'
const redpandaConfigs = {
  'cleanup.policy': 'none',
  'delete.retention.ms': '-1',
  'max.compaction.lag.ms': '9223372036854',
  'redpanda.remote.read': 'false',
  'segment.ms': '-1',
}

const skip = skipWithout('java')
const opened = new Opened()
let destinations: readonly ModeDestination[]
let sources: Readonly<Record<'2.8.2' | '3.9.2', TopicSide>>
let redpandaBootstrap: string

before(async () => {
  if (skip) return
  const [proxyPort = 0, proxiedPort = 0] = await freePorts(2)
  redpandaBootstrap = `127.0.0.1:${proxyPort}`
  const [driver, kafka2, kafka3] = await opened.all<[JavaDriver, OldKafkaCluster, KafkaCluster]>([
    JavaDriver.start({ version: '4.3.1' }),
    OldKafkaCluster.start('2.8.2'),
    KafkaCluster.start({
      version: '3.9.2',
      listeners: { PROXIED: proxiedPort },
      advertised: { PROXIED: redpandaBootstrap },
      properties: { 'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,PROXIED:PLAINTEXT' },
    }),
  ])
  await opened.add(startTopicConfigsProxy(proxyPort, proxiedPort, redpandaConfigs))
  sources = { '2.8.2': new TopicSide(driver, kafka2), '3.9.2': kafkaSide(driver, kafka3) }
  destinations = await startBothModes(opened, driver, { 'log.retention.hours': '1', 'message.max.bytes': '2000000' })
})
after(() => opened.close())

/** Creates a link that syncs every config, and the mirrors, at both destinations. */
function mirror(name: string, bootstrap: string, topics: readonly string[]): Promise<MirrorLink[]> {
  const configs = { 'topic.config.sync.include': generatedKeys.join() }
  return Promise.all(
    destinations.map(async ({ node }) => {
      const link = await MirrorLink.create(node, name, { bootstrap, configs })
      for (const topic of topics) await link.mirror(topic)
      return link
    }),
  )
}

async function promote(links: readonly MirrorLink[], topics: readonly string[]): Promise<void> {
  for (const link of links) await eventually(() => link.promoteAtOnce(topics))
  for (const link of links) for (const topic of topics) await link.waitForStatus(topic, 'STOPPED')
}

/** Effective values from one broker. Kafka prints doubles in Java's format, so they are compared as numbers. */
function configsAt(address: string, topic: string, keys: readonly string[]): Promise<Record<string, unknown>> {
  return withBroker(address, async connection => {
    const resources = [{ resourceType: 2, resourceName: topic, configurationKeys: [...keys] }]
    const { response } = await connection.send(DescribeConfigsApi, { resources })
    const configs = response.results[0]?.configs ?? []
    strictEqual(configs.length, keys.length, `configs of ${topic} at ${address}`)
    return Object.fromEntries(configs.map(({ name, value }) => [name, name.endsWith('.ratio') ? Number(value) : value]))
  })
}

const assertSameConfigs = (source: TopicSide, address: string, of: { topic: string; keys: readonly string[] }) =>
  eventually(async () =>
    deepStrictEqual(await configsAt(address, of.topic, of.keys), await configsAt(source.bootstrap, of.topic, of.keys)),
  )

for (const version of ['2.8.2', '3.9.2'] as const)
  test(`a topic promoted from Kafka ${version} keeps its defaults and its timestamp limit [configs: standalone, joined]`, {
    skip,
  }, async () => {
    const source = sources[version]
    const [plain, limited] = [`plain-${version}`, `limited-${version}`]
    await source.createTopic(plain)
    await source.createTopic(limited, { configs: { 'message.timestamp.difference.max.ms': String(3 * HOUR_MS) } })
    await promote(await mirror(`kafka-${version}`, source.bootstrap, [plain, limited]), [plain, limited])
    for (const side of [source, ...destinations.map(destination => destination.side)]) {
      for (const topic of [plain, limited])
        await assertSameConfigs(source, side.bootstrap, { topic, keys: ['retention.ms', 'max.message.bytes'] })
      const produce = (topic: string, hours: number) =>
        side.produce(topic, { records: [{ value: 'v', timestamp: Date.now() + hours * HOUR_MS }] })
      await eventually(() => produce(plain, 2))
      await side.produce(plain, { records: [{ value: 'v', timestamp: UNLIMITED }] })
      for (const hours of [-2, 2]) await eventually(() => produce(limited, hours))
      for (const hours of [-4, 4]) await rejects(produce(limited, hours), /InvalidTimestamp/)
    }
  })

test('generated values arrive intact at creation and through the sync, and survive a promote [configs: standalone, joined]', {
  skip,
}, async t => {
  const seed = chosenSeed()
  t.diagnostic(`LOCKSTEP_SEED=${seed}`)
  const random = seededRandom(seed)
  const source = sources['3.9.2']
  const topics = Array.from({ length: chosenRounds(10) }, (_, index) => `generated-${index}`)
  await source.call('create-topics', {
    topics: topics.map((name, index) => ({ name, configs: generateTopicConfigs(index, random) })),
  })
  const links = await mirror('generated', source.bootstrap, topics)
  const assertAllSame = async (addresses: readonly string[]) => {
    for (const address of addresses)
      for (const topic of topics) await assertSameConfigs(source, address, { topic, keys: generatedKeys })
  }
  await assertAllSame(destinations.map(({ node }) => node.bootstrap))
  for (const [index, topic] of topics.toReversed().entries()) {
    const configs = generateTopicConfigs(index, random)
    await source.alterConfigs(topic, configs)
    await eventually(async () =>
      strictEqual((await source.describe(topic)).configs['retention.ms'], configs['retention.ms']),
    )
  }
  await promote(links, topics)
  await assertAllSame(destinations.map(({ side }) => side.bootstrap))
})

test('the values of an imitated Redpanda are translated by meaning', { skip }, async () => {
  await sources['3.9.2'].createTopic('vendor')
  await promote(await mirror('redpanda', redpandaBootstrap, ['vendor']), ['vendor'])
  const expected = {
    'cleanup.policy': '',
    'delete.retention.ms': '31536000000000',
    'max.compaction.lag.ms': '9223372036854',
    'message.timestamp.after.max.ms': UNLIMITED,
    'segment.ms': UNLIMITED,
  }
  for (const { side } of destinations)
    deepStrictEqual(await configsAt(side.bootstrap, 'vendor', Object.keys(expected)), expected)
})
