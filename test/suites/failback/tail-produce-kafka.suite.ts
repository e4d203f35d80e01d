/** `lockstep tail produce` against Apache Kafka, with Java's consumer as the oracle. */
import { deepStrictEqual, match, ok, strictEqual } from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { type ClientFixture, startClientFixture } from '../../support/client-mode/client-fixture.ts'
import { javaProperties } from '../../support/clients/client-security.ts'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/free-port.ts'
import { HoldingProxy } from '../../support/hostile/holding-proxy.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { destinationVersion, NEWEST_KAFKA } from '../../support/kafka/jars.ts'
import { Opened } from '../../support/opened.ts'
import { writeProperties } from '../../support/properties-file.ts'
import { skipWithout } from '../../support/requirements.ts'
import { eagerCleaner } from '../../support/scenarios/compacted-topic.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import {
  batch,
  exportOf,
  type ReadRecord,
  type TailSite,
  TIME_MS,
  tailProduce,
  tailProduceTests,
} from '../../support/scenarios/tail-produce.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'
import { authOf, grant } from '../../support/security/plain-cluster.ts'
import { allow } from '../../support/security/secured-cluster.ts'

const skip = skipWithout('java')
const JOURNAL = '__lockstep_tail_produced'
const WAIT = { timeoutMs: 60_000, intervalMs: 300 }

const directory = await mkdtemp(join(tmpdir(), 'lockstep-tail-produce-'))
after(() => rm(directory, { recursive: true }))

async function consumed(side: TopicSide, topic: string, partition = 0): Promise<ReadRecord[]> {
  const rows = (await side.consume(topic, { content: true }))[partition]?.records ?? []
  return rows.map(
    ([, timestamp, , , , , key, value, headers]) => ({ timestamp, key, value, headers }) as unknown as ReadRecord,
  )
}

describe('one broker', { skip }, () => {
  const opened = new Opened()
  let site: TailSite
  let side: TopicSide

  before(async () => {
    const [port = 0, proxied = 0] = await freePorts(2)
    const bootstrap = `127.0.0.1:${port}`
    const [cluster, driver, proxy] = await opened.all<[KafkaCluster, JavaDriver, HoldingProxy]>([
      KafkaCluster.start({
        version: destinationVersion() ?? NEWEST_KAFKA,
        listeners: { PROXIED: proxied },
        advertised: { PROXIED: bootstrap },
        properties: {
          ...eagerCleaner,
          'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,PROXIED:PLAINTEXT',
        },
      }),
      JavaDriver.start({ version: '4.3.1' }),
      HoldingProxy.start(port, proxied),
    ])
    side = new TopicSide(driver, { bootstrap: cluster.bootstrap, dataDirectory: cluster.node(1).dataDirectory })
    site = {
      bootstrap,
      proxy,
      exportDirectory: directory,
      async createTopic(topic, configs = {}) {
        await side.createTopic(topic, { partitions: 2, configs })
        await eventually(() => side.describe(topic))
      },
      write: (topic, values) =>
        side.produce(topic, {
          partition: 0,
          records: values.map((value, at) => ({ key: value, value, timestamp: TIME_MS + at })),
        }),
      deleteAllRecords: topic => side.deleteRecords(topic, { 0: -1 }),
      read: (topic, partition) => consumed(side, topic, partition),
    }
  })
  after(() => opened.close())

  tailProduceTests(() => site)

  test('a run after the compaction of the topic and of the journal writes nothing', async () => {
    const eager = { 'segment.ms': '100', 'min.cleanable.dirty.ratio': '0.001', 'min.compaction.lag.ms': '0' }
    await site.createTopic('cleaned', { ...eager, 'cleanup.policy': 'compact' })
    const args = [await exportOf(directory, 'cleaned', [batch(10, ['a', 'b'])]), '--overwrite-newer-values']
    deepStrictEqual((await tailProduce(site.bootstrap, args)).counts, [[2, 0, 0]])
    await side.alterConfigs(JOURNAL, eager)
    const journal = await consumed(side, JOURNAL)
    const hasOrigin = async () => (await site.read('cleaned')).some(({ headers }) => headers.length > 0)
    await eventually(async () => {
      await side.produce('cleaned', { partition: 0, records: ['a', 'b'].map(key => ({ key, value: 'newer' })) })
      await side.produce(JOURNAL, { records: [{ key: 'rolls the segment', value: null }] })
      ok(!(await hasOrigin()), 'the topic is compacted')
      const kept = new Set((await consumed(side, JOURNAL)).map(({ value }) => value))
      ok(
        journal.some(({ value }) => !kept.has(value)),
        'the journal is compacted',
      )
    }, WAIT)
    deepStrictEqual((await tailProduce(site.bootstrap, args)).counts, [[0, 2, 0]])
    ok(!(await hasOrigin()))
  })
})

describe('three secured brokers with a node in client mode', { skip }, () => {
  let fixture: ClientFixture
  let link: MirrorLink

  before(async () => {
    fixture = await startClientFixture()
    await fixture.there.createTopic('orders')
    await fixture.there.produce('orders', { records: [{ key: 'a', value: 'mirrored' }] })
    const { bootstrap, clusterId } = fixture.source
    link = await MirrorLink.create(await fixture.startNode(), 'west', { bootstrap, clusterId })
    await link.mirror('orders')
    await eventually(async () => strictEqual((await consumed(fixture.here, 'orders')).length, 1), WAIT)
  })
  after(() => fixture?.close())

  test('a mirror is refused, and after its failover the documented permissions suffice', async () => {
    const { cluster, here } = fixture
    const path = await exportOf(directory, 'orders', [batch(1, ['stranded'])])
    const runAs = async (user: 'admin' | 'peer') => {
      const config = join(directory, `${user}.properties`)
      await writeProperties(config, javaProperties(authOf(user)))
      return await tailProduce(cluster.bootstrap, [path, '--command-config', config])
    }
    match((await runAs('admin')).err, /topic "orders" is a mirror on this cluster/)
    strictEqual((await here.describe('orders')).partitions[0]?.highWatermark, 1)
    await link.failOver(['orders'])
    match((await runAs('peer')).err, /Grant Read on the topics whose names begin with __lockstep/)
    await grant(cluster, here, [
      ...allow('peer', ['TOPIC', '__lockstep', 'PREFIXED'], 'READ'),
      ...allow('peer', ['TOPIC', 'orders'], 'READ', 'DESCRIBE_CONFIGS'),
    ])
    match((await runAs('peer')).err, /may not write to topic "orders"/)
    await grant(cluster, here, [
      ...allow('peer', ['TOPIC', 'orders'], 'WRITE'),
      ...allow('peer', ['TOPIC', JOURNAL], 'CREATE', 'WRITE', 'DESCRIBE_CONFIGS'),
    ])
    match((await runAs('peer')).err, /grant Write on the transactional id __lockstep_tail_produce/)
    await grant(cluster, here, allow('peer', ['TRANSACTIONAL_ID', '__lockstep_tail_produce'], 'WRITE'))
    for (const expected of [
      [1, 0, 0],
      [0, 1, 0],
    ]) {
      const { counts, err } = await runAs('peer')
      deepStrictEqual(counts, [expected], err)
    }
    deepStrictEqual(
      (await consumed(here, 'orders')).map(({ value }) => value),
      ['mirrored', 'stranded'],
    )
  })
})
