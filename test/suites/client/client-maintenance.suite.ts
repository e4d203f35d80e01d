/**
 * What a managed service does to its brokers without asking, while mirrors are written to them: it moves replicas and
 * leaders, restarts one broker after the other, and moves old segments to tiered storage. In the end the link is
 * deleted. The tests share one deployment and run in order.
 */
import { deepStrictEqual, ok, rejects, strictEqual } from 'node:assert/strict'
import { basename } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { lockstepAt } from '../../../src/cli/fakes/run-command.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { assertCompactedCopy, ClientLoad, COMPACTED, TOPICS } from '../../support/chaos/client-load.ts'
import { StatusWatch } from '../../support/chaos/status-watch.ts'
import { type ClientFixture, diagnosing, startClientFixture } from '../../support/client-mode/client-fixture.ts'
import { assertHoldsExactly, readCommitted } from '../../support/client-mode/committed-records.ts'
import { retryingKafkaJs } from '../../support/clients/kafkajs.ts'
import { highWatermarks } from '../../support/degraded/truthful-status.ts'
import { eventually } from '../../support/eventually.ts'
import { siteTopicConfigs } from '../../support/kafka/cluster.ts'
import { openSecuredTieredStorage } from '../../support/kafka/tiered-storage.ts'
import type { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'
import { passwordOf } from '../../support/security/secured-cluster.ts'

const WAIT = { timeoutMs: 120_000, intervalMs: 400 }
const BROKERS = [1, 2, 3]
const STATE_TOPICS = ['__lockstep_client_inbox', '__lockstep_client_state']
const TIERED = 'tiered'
const TIERED_START = 1003
const TIERED_CONFIGS = { 'remote.storage.enable': 'true', 'local.retention.ms': '1000' }
const HOUR_MS = 3_600_000

const opened = new Opened()
const diagnosed = diagnosing(() => fixture)
let fixture: ClientFixture
let nodes: readonly [LockstepNode, LockstepNode]
let link: MirrorLink
let load: ClientLoad
let statusWatch: StatusWatch
let aclsBefore: string[]

describe('maintenance of the destination in client mode', { skip: skipWithout('java') }, () => {
  before(diagnosed(start))
  after(async () => {
    await Promise.allSettled([load?.stop(), statusWatch?.stop()])
    await opened.close()
  })
  test('mirrors continue while their replicas and leaders move', diagnosed(survivesReassignments))
  test('another client cannot change the link state', diagnosed(undoesForeignWrites))
  test('mirrors continue through a rolling restart and leader balancing', diagnosed(survivesRollingRestart))
  test('a new owner continues a mirror whose records are all in tiered storage', diagnosed(continuesTiered))
  test('deleting the link leaves exact, writable topics without a fence', diagnosed(deletesLink))
})

async function start(): Promise<void> {
  const tier = await opened.add(openSecuredTieredStorage())
  const destinationProperties = {
    'rlmm.config.remote.log.metadata.topic.replication.factor': '3',
    'replica.fetch.backoff.ms': '200',
  }
  fixture = await opened.add(startClientFixture({ destinationProperties, tier }))
  const { source, cluster, there, startNode } = fixture
  aclsBefore = await acls()
  ;[nodes, load] = await Promise.all([
    Promise.all([startNode(), startNode()]),
    ClientLoad.prepare(there, seededRandom(1)),
  ])
  link = await MirrorLink.create(nodes[0], 'west', { bootstrap: source.bootstrap })
  await Promise.all(TOPICS.map(topic => link.mirror(topic)))
  load.start()
  statusWatch = new StatusWatch({ there, brokers: cluster.brokers, nodes, link: link.name }, TOPICS)
  await assertCatchesUp()
}

async function survivesReassignments(): Promise<void> {
  const { here } = fixture
  // Each step leaves out the leader. After the second, every broker has lost a replica or has fetched a new one.
  for (const step of ['shrink', 'move', 'grow']) {
    const partitions: Record<string, number[]> = {}
    for (const topic of [...TOPICS, ...STATE_TOPICS])
      for (const { partition, leader } of (await here.describe(topic)).partitions)
        partitions[`${topic}-${partition}`] =
          step === 'grow' ? BROKERS.map(id => 1 + ((id + partition) % 3)) : BROKERS.filter(id => id !== leader)
    const outcomes = await here.call<object>('admin-cluster', { op: 'reassign', partitions })
    deepStrictEqual(new Set(Object.values(outcomes)), new Set(['ok']))
    await eventually(async () => {
      for (const { name, replicas } of await allPartitions()) deepStrictEqual(replicas, partitions[name], name)
    }, WAIT)
    await assertCatchesUp()
  }
}

/** Deletes every key. The later tests restart the nodes, which then read these records again. */
async function undoesForeignWrites(): Promise<void> {
  const topic = '__lockstep_client_state'
  const sasl = { mechanism: 'plain', username: 'admin', password: passwordOf('admin') } as const
  const kafka = retryingKafkaJs(fixture.cluster.bootstrap, { sasl })
  const [consumer, producer] = [kafka.consumer({ groupId: 'stranger' }), kafka.producer()]
  const values = new Map<string, Buffer | null>()
  let tombstones = 0
  try {
    await Promise.all([consumer.connect(), producer.connect()])
    await consumer.subscribe({ topic, fromBeginning: true })
    await consumer.run({
      eachMessage: async ({ message: { key, value, headers } }) => {
        values.set(key?.toString('hex') ?? '', value)
        if (headers?.['foreign']) tombstones++
      },
    })
    await eventually(async () => ok([...values.values()].some(value => value?.includes(COMPACTED))), WAIT)
    const keys = [...values].flatMap(([key, value]) => (value ? [key] : []))
    const messages = keys.map(key => ({ key: Buffer.from(key, 'hex'), value: null, headers: { foreign: 'yes' } }))
    await producer.send({ topic, messages })
    await eventually(async () => {
      strictEqual(tombstones, keys.length)
      const mirrors = [...values.values()].filter(value => TOPICS.some(name => value?.includes(name)))
      ok(mirrors.length >= TOPICS.length, 'compaction would keep the records of the mirrors')
    }, WAIT)
  } finally {
    await Promise.all([consumer.disconnect(), producer.disconnect()])
  }
  ok(nodes.some(({ output }) => output.includes('another client has written to the link state')))
  await assertCatchesUp()
}

async function survivesRollingRestart(): Promise<void> {
  const { cluster, here } = fixture
  for (const id of BROKERS.toReversed()) {
    await cluster.node(id).stop()
    await cluster.node(id).start()
    await eventually(async () => {
      for (const { name, isr } of await allPartitions()) strictEqual(isr.length, BROKERS.length, name)
    }, WAIT)
  }
  await eventually(async () => {
    await here.call('admin-cluster', { op: 'elect', type: 'PREFERRED' })
    for (const { name, leader, replicas } of await allPartitions()) strictEqual(leader, replicas[0], name)
  }, WAIT)
  await assertCatchesUp()
  await load.stop()
  ok((await statusWatch.stop()).caughtUp > 0)
}

async function continuesTiered(): Promise<void> {
  const { cluster, there, here } = fixture
  const write = async (hoursAgo: number) => {
    const generate = { count: 10, timestamp: Date.now() - hoursAgo * HOUR_MS }
    for (const end of ['abort', 'commit'] as const)
      await there.produce(TIERED, { generate, transaction: { id: TIERED, end } })
    await assertCatchesUp([TIERED])
  }
  await there.createTopic(TIERED)
  await there.produce(TIERED, { generate: { count: TIERED_START + 2, timestamp: Date.now() - 9 * HOUR_MS } })
  await there.deleteRecords(TIERED, { 0: TIERED_START })
  await link.mirror(TIERED, TIERED_CONFIGS)
  await write(8)
  await write(7)
  // Retention rolls the active segment once it is too old to keep, so the brokers end up with an empty one.
  await eventually(async () => {
    const [end] = await highWatermarks(here, TIERED)
    for (const { dataDirectory } of cluster.brokers) {
      const replica = new TopicSide(here.driver, { bootstrap: here.bootstrap, dataDirectory })
      const segments = await replica.files(TIERED, 0, ['.log'])
      deepStrictEqual(
        segments.map(file => Number(basename(file, '.log'))),
        [end],
      )
    }
  }, WAIT)
  await Promise.all(nodes.map(node => node.stop().then(() => node.start())))
  await write(6)
  await assertHoldsExactly(here, TIERED, await readCommitted(there, TIERED))
}

async function deletesLink(): Promise<void> {
  const { there, here, application } = fixture
  const topics = [...TOPICS, TIERED]
  const record = { partition: 0, records: [{ key: 'local', value: 'local' }] }
  await assertCatchesUp(topics)
  const refused = await lockstepAt(nodes[0].rest.origin, ['link', 'delete', link.name, '--force'])
  ok(refused.code !== 0 && refused.err.includes('--fail-over-mirrors'), refused.err)
  await rejects(application.produce(TIERED, record), { javaClass: 'TopicAuthorizationException' })

  const deleted = await lockstepAt(nodes[1].rest.origin, [
    'link',
    'delete',
    link.name,
    '--fail-over-mirrors',
    '--force',
  ])
  strictEqual(deleted.code, 0, deleted.err)
  deepStrictEqual(await nodes[0].rest.call('GET', '/links').then(list => (list as { data: unknown }).data), [])
  await eventually(async () => deepStrictEqual(await acls(), aclsBefore), WAIT)
  for (const topic of topics) {
    if (topic === COMPACTED) await assertCompactedCopy(here, there)
    else await assertHoldsExactly(here, topic, await readCommitted(there, topic))
    const [moved, original] = await Promise.all([here.describe(topic), there.describe(topic)])
    const defaults = { ...siteTopicConfigs, 'cleanup.policy': 'delete', 'message.timestamp.type': 'CreateTime' }
    for (const [name, value] of Object.entries(defaults))
      strictEqual(moved.configs[name] ?? value, original.configs[name] ?? value, `${name} of ${topic}`)
    const { first } = await eventually(() => application.produce(topic, record), WAIT)
    // A request that a restart left without a response makes the failover end the partition with a marker.
    const marker = new RegExp(`\\b${topic}\\b[^:]*: partition 0\\b[^:]* ends with a marker`)
    const markers = Number(marker.test(deleted.err.replace(/\s+/g, ' ')))
    strictEqual((first[0] ?? -1) - markers, original.partitions[0]?.highWatermark, `${topic}: ${deleted.err}`)
  }
}

const acls = async (): Promise<string[]> =>
  (await fixture.here.call<string[]>('admin-security', { op: 'acls', filter: [] })).sort()

async function allPartitions() {
  const described = [...TOPICS, ...STATE_TOPICS].map(async topic => {
    const { partitions } = await fixture.here.describe(topic)
    return partitions.map(partition => ({ ...partition, name: `${topic}-${partition.partition}` }))
  })
  return (await Promise.all(described)).flat()
}

/** Resolves when the mirrors have what the source has now, and are still active. */
async function assertCatchesUp(topics: readonly string[] = TOPICS): Promise<void> {
  const check = async (topic: string) => {
    const wanted = await highWatermarks(fixture.there, topic)
    await eventually(async () => {
      const held = await highWatermarks(fixture.here, topic)
      const isCaughtUp = wanted.every((end, partition) => (held[partition] ?? -1) >= end)
      ok(isCaughtUp, `${topic} ends at [${held}], before [${wanted}]`)
    }, WAIT)
    await link.waitForStatus(topic, 'ACTIVE')
  }
  await Promise.all(topics.map(check))
}
