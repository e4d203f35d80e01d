/**
 * Joined nodes keep only the tails of their mirrors (`lockstep.log.local.max.bytes`). The Kafka brokers' copies, and
 * everything that clients read, are those of a full copy. The tests build on each other.
 */
import { deepStrictEqual, doesNotMatch, match, ok, strictEqual } from 'node:assert/strict'
import { readdir, readFile, rm, stat, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { runTool } from '../../support/child-process.ts'
import { reportingVersion } from '../../support/clients/kcat.ts'
import { eventually } from '../../support/eventually.ts'
import type { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { partitionsAt } from '../../support/scenarios/broker-view.ts'
import { eagerCleaner } from '../../support/scenarios/compacted-topic.ts'
import { assertEqualTopics, waitUntilInSync } from '../../support/scenarios/equality.ts'
import { type JoinedFixture, startJoinedFixture } from '../../support/scenarios/joined-fixture.ts'
import { dumpLog, tailStartOf } from '../../support/scenarios/logs.ts'
import { type AlterMirrorRow, MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { batchesOf } from '../../support/scenarios/peers-fixture.ts'
import type { TopicSide } from '../../support/scenarios/topic-side.ts'
import { verifyMirrors } from '../../support/scenarios/verification.ts'

const skip = skipWithout('java', 'kcat')
const LIMIT = 512 * 1024
const BROKERS = [1, 2, 3]
const quick = { 'broker.heartbeat.interval.ms': '500', 'replica.fetch.backoff.ms': '200' }
const opened = new Opened()
let fixture: JoinedFixture
let nodes: readonly [LockstepNode, LockstepNode]
let link: MirrorLink
/** Its mirrors have their own retention. */
let own: MirrorLink
let seed = 0

before(async () => {
  if (skip !== false) return
  const cluster = { 'default.replication.factor': '3', 'min.insync.replicas': '2', 'broker.session.timeout.ms': '4000' }
  fixture = await opened.add(startJoinedFixture({ brokers: 3, properties: { ...cluster, ...quick, ...eagerCleaner } }))
  const properties = {
    ...quick,
    'lockstep.log.local.max.bytes': String(LIMIT),
    'log.retention.check.interval.ms': '500',
  }
  nodes = await Promise.all([fixture.join({ nodeId: 1001, properties }), fixture.join({ nodeId: 1002, properties })])
  link = await fixture.link(nodes[0], {
    'replica.fetch.max.bytes': '32768',
    'topic.config.sync.include': 'retention.ms',
  })
})
after(() => opened.close())

/** A committed and an aborted transaction per round, of about 100 KB each. */
async function write(topic: string, rounds: number): Promise<void> {
  for (let round = 0; round < rounds; round++)
    for (const end of ['commit', 'abort'] as const) {
      const generate = { count: 100, keys: 40, valueBytes: 1000, random: true, seed: ++seed }
      await fixture.there.produce(topic, { generate, batch: 10, transaction: { id: `writer-of-${topic}`, end } })
    }
}

async function mirror(topic: string, more: object = {}): Promise<void> {
  const body = { source_topic_name: topic, ...more }
  await eventually(() => nodes[0].rest.call('POST', `/links/${link.name}/mirrors`, body))
}

const placed = async (topic: string) => (await partitionsAt(nodes[0].bootstrap, topic))[0]
const sides = () => ({ source: fixture.there, mirror: fixture.here })
const metrics = async () =>
  (await Promise.all(nodes.map(node => node.rest.request('GET', '/metrics')))).map(is => is.body)

const isInSync = (topic: string) =>
  eventually(async () => {
    const { replicas = [], isr = [], leader = -1 } = (await placed(topic)) ?? {}
    ok(leader > 1000 && isr.length === replicas.length, `${topic}: led by ${leader}, in sync ${isr} of ${replicas}`)
  })

async function mirrorBytes({ dataDirectory }: LockstepNode): Promise<number> {
  const files = (await readdir(dataDirectory, { recursive: true })).filter(name => /^[a-z].*\.log$/.test(name))
  const sizes = await Promise.all(
    files.map(name =>
      stat(join(dataDirectory, name)).then(
        is => is.size,
        () => 0,
      ),
    ),
  )
  return sizes.reduce((sum, size) => sum + size, 0)
}

/** This librdkafka is too old for a redirect, so the node serves it. */
async function readByKcat({ bootstrap }: TopicSide, topic: string, from = 'beginning'): Promise<string> {
  const args = ['-C', '-e', '-q', '-b', bootstrap, '-t', topic, '-o', from, '-f', '%o %k %S %T\n']
  const { status, stdout, stderr } = await runTool('kcat', [...args, ...reportingVersion('2.0.2')])
  strictEqual(status, 0, stderr)
  return stdout
}

/** What a Java consumer with read_committed ends up with for each key. */
async function stateOf(side: TopicSide, topic: string) {
  const { records = [] } = (await side.consume(topic, { isolation: 'read_committed' }))[0] ?? {}
  return new Map(records.map(([offset, , , key, value]) => [key, `${offset} ${value}`]))
}

async function previewFailover(topic: string) {
  const path = `/links/${link.name}/mirrors:failover?validate_only=true`
  const { data } = (await nodes[0].rest.call('POST', path, { mirror_topic_names: [topic] })) as {
    data: AlterMirrorRow[]
  }
  return data[0]
}

async function replaceDisk(brokerId: number): Promise<void> {
  const broker = fixture.cluster.node(brokerId)
  await broker.stop()
  await rm(broker.dataDirectory, { recursive: true })
  await broker.start()
}

test('nodes stay within their limit, and clients read the whole mirror [small-disk: joined]', { skip }, async () => {
  const { there, here, copies, replica } = fixture
  await there.createTopic('events')
  const transaction = { id: 'never-ends', end: 'open' } as const
  await write('events', 10)
  await mirror('events')
  await assertEqualTopics({ ...sides(), replicas: [...nodes.map(copies), ...BROKERS.map(replica)] }, 'events')
  for (const node of nodes) {
    ok((await tailStartOf(node, 'events-0')) > 1000)
    ok((await mirrorBytes(node)) <= LIMIT)
  }
  const expected = await readByKcat(there, 'events')
  strictEqual(expected.split('\n').length, 1001)
  strictEqual(await readByKcat(here, 'events'), expected)
  const since = `s@${expected.split('\n')[250]?.split(' ')[3]}`
  strictEqual(await readByKcat(here, 'events', since), await readByKcat(there, 'events', since))
  match(String(await metrics()), /^lockstep_broker_read_bytes_total [1-9]/m)
  strictEqual((await verifyMirrors(nodes[0], link.name, ['events'])).outcome, 'EQUAL')
  // It stays open far below the tail, for the failover at the end.
  const properties = { 'transaction.timeout.ms': '900000' }
  await there.produce('events', { records: [{ value: 'open' }], transaction, properties })
  await write('events', 10)
})

// Kafka finds no offset for a time if the first segment that is new enough lies below the log start offset, or was
// emptied by compaction. Release 0.4.0 then skipped, or deleted, everything below the tail.
test('retention keeps, and searches find, records behind a deleted or emptied segment', { skip }, async () => {
  const { there, here, source, replica } = fixture
  const small = { 'segment.bytes': '1048576' }
  const configs = { 'replica.fetch.max.bytes': '32768', 'topic.config.sync.include': 'max.message.bytes' }
  own = await MirrorLink.create(nodes[0], 'own', {
    bootstrap: source.bootstrap,
    clusterId: source.clusterId,
    configs,
  })
  const topics = ['trimmed', 'by-size', 'by-time']
  const produce = (topic: string, count: number, keys: number) =>
    there.produce(topic, { generate: { count, keys, valueBytes: 1000, random: true, seed: ++seed }, batch: 10 })
  const uncompacted = { 'cleanup.policy': 'compact,delete', 'min.compaction.lag.ms': '86400000' }
  for (const topic of topics) await there.createTopic(topic, { configs: topic === 'by-time' ? uncompacted : {} })
  await Promise.all([produce('trimmed', 4000, 40), produce('by-size', 4000, 40), produce('by-time', 1200, 1)])
  await produce('by-time', 3000, 3000)
  const week = { ...small, 'retention.ms': '604800000' }
  await link.mirror('trimmed', small)
  await own.mirror('by-size', { ...week, 'retention.bytes': '2500000' })
  await own.mirror('by-time', { ...week, 'min.compaction.lag.ms': '0', 'min.cleanable.dirty.ratio': '0.01' })
  for (const topic of ['trimmed', 'by-time']) await waitUntilInSync(sides(), topic)
  await there.deleteRecords('trimmed', { 0: 1500 })
  const startOf = async (topic: string) => (await here.describe(topic)).partitions[0]?.logStart ?? 0
  await eventually(async () => {
    strictEqual(await startOf('trimmed'), 1500)
    ok((await startOf('by-size')) > 1100)
    for (const id of BROKERS)
      ok((await dumpLog(replica(id), 'by-time')).length < (await dumpLog(there, 'by-time')).length - 90)
  })
  const times = [1, Date.now() - 86_400_000, Date.now() + 1000]
  await eventually(async () => ok((await tailStartOf(nodes[0], 'trimmed-0')) > 3000))
  deepStrictEqual(await here.offsetsForTimes('trimmed', 0, times), await there.offsetsForTimes('trimmed', 0, times))
  // Retention has run again once it has followed these records.
  await produce('by-size', 200, 40)
  // It deletes whole dropped ranges. A node keeps 99 of them, and merges the smallest two to stay within that number.
  const limit = 4200 - 2450
  const rangeMax = Math.ceil((2 * 4200) / 99)
  await eventually(async () => {
    const start = await startOf('by-size')
    ok(start > limit - rangeMax, `by-size starts at ${start}`)
  })
  ok((await startOf('by-size')) <= limit)
  deepStrictEqual(await stateOf(here, 'by-time'), await stateOf(there, 'by-time'))
  // Retention can delete one more range, and a verification rightly reports records that go while it runs.
  const verification = await eventually(async () => {
    const start = await startOf('by-size')
    const found = await verifyMirrors(nodes[0], own.name, ['by-size', 'by-time'])
    strictEqual(await startOf('by-size'), start)
    return found
  })
  strictEqual(verification.outcome, 'EQUAL', JSON.stringify(verification))
  for (const topic of topics) await here.deleteTopic(topic)
})

test('retention by size does not count what the brokers have compacted away', { skip }, async () => {
  const { there, here, replica } = fixture
  const produce = (count: number, keys: number) =>
    there.produce('shrunk', { generate: { count, keys, valueBytes: 1000, random: true, seed: ++seed }, batch: 10 })
  await there.createTopic('shrunk', { configs: { 'cleanup.policy': 'compact', 'min.compaction.lag.ms': '86400000' } })
  const eager = { 'segment.bytes': '1048576', 'min.compaction.lag.ms': '0', 'min.cleanable.dirty.ratio': '0.01' }
  await own.mirror('shrunk', { ...eager, 'retention.bytes': '3000000' })
  await produce(500, 500)
  await produce(4000, 10)
  await waitUntilInSync(sides(), 'shrunk')
  for (const id of BROKERS) await eventually(async () => ok((await dumpLog(replica(id), 'shrunk')).length < 250))
  await there.alterConfigs('shrunk', { 'cleanup.policy': 'delete' })
  await eventually(async () => strictEqual((await here.describe('shrunk')).configs['cleanup.policy'], 'delete'))
  // Retention checks twice a second.
  await delay(2000)
  deepStrictEqual(await stateOf(here, 'shrunk'), await stateOf(there, 'shrunk'))
  strictEqual((await own.describe('shrunk')).health, 'HEALTHY')
  await here.deleteTopic('shrunk')
})

// Followers pass an offset gap only with a batch. In release 0.4.0, a promote or failover waited for them for good.
test('a mirror that retention has overtaken is promoted, although no record follows the gap', { skip }, async () => {
  const { there, here } = fixture
  await there.createTopic('overtaken')
  await write('overtaken', 1)
  await own.mirror('overtaken')
  await waitUntilInSync(sides(), 'overtaken')
  await own.must('pause', ['overtaken'])
  const kept = await readByKcat(there, 'overtaken')
  await write('overtaken', 1)
  await there.deleteRecords('overtaken', { 0: 404 })
  await own.must('resume', ['overtaken'])
  await eventually(async () => strictEqual((await here.describe('overtaken')).partitions[0]?.highWatermark, 404))
  await own.promoteAtOnce(['overtaken'])
  await own.waitForStatus('overtaken', 'STOPPED')
  strictEqual(await readByKcat(here, 'overtaken'), kept)
  await here.produce('overtaken', { records: [{ value: 'new' }] })
  const [[offset = -1] = []] = (await here.consume('overtaken', { from: 404 }))[0]?.records ?? []
  ok(Number(offset) >= 404)
})

test('an empty broker rebuilds a compacted mirror through the tail [small-disk: joined]', { skip }, async () => {
  const { there, replica } = fixture
  const uncompacted = { 'min.compaction.lag.ms': '86400000' }
  await there.createTopic('state', { configs: { 'cleanup.policy': 'compact', ...uncompacted } })
  await there.createTopic('single')
  await Promise.all([write('state', 12), write('single', 3)])
  const eager = { 'segment.bytes': '1048576', 'min.cleanable.dirty.ratio': '0.01', 'min.compaction.lag.ms': '0' }
  await mirror('state', { configs: Object.entries(eager).map(([name, value]) => ({ name, value })) })
  await mirror('single', { replication_factor: 1 })
  await Promise.all(['state', 'single'].map(topic => waitUntilInSync(sides(), topic)))
  await link.must('pause', ['single'])
  await write('state', 3)
  const lost = (await placed('single'))?.replicas.find(id => id < 1000) ?? 0
  const batches = (await dumpLog(there, 'state')).length
  for (const id of BROKERS) await eventually(async () => ok((await dumpLog(replica(id), 'state')).length < batches / 2))
  await replaceDisk(lost)
  await eventually(async () => ok((await dumpLog(replica(lost), 'state')).length > 0))
  await Promise.all(['state', 'events'].map(isInSync))
  deepStrictEqual(await dumpLog(replica(lost), 'events'), await dumpLog(there, 'events'))
})

test('if the brokers have lost everything, a failover keeps the tail', { skip }, async () => {
  const { there, here } = fixture
  const loss = /the stopped topic starts at offset (\d+), and loses the \1 offsets before it/
  const [, start] = await eventually(async () => {
    const preview = JSON.stringify(await previewFailover('single'))
    return loss.exec(preview) ?? Promise.reject(new Error(preview))
  })
  // The response does not wait for the broker, which must first copy the tail and join the ISR.
  await nodes[0].rest.call('POST', `/links/${link.name}/mirrors:failover`, { mirror_topic_names: ['single'] })
  await link.waitForStatus('single', 'STOPPED')
  const from = Number(start)
  const [kept, all] = await Promise.all([here.consume('single'), there.consume('single', { from })])
  deepStrictEqual([kept[0]?.start, kept[0]?.records], [from, all[0]?.records])
  match(JSON.stringify(await link.history('single')), new RegExp(`the stopped topic starts at offset ${from}`))
})

// Release 0.4.0 never recovered, and its failover gave up the brokers' history to keep the tail.
test('brokers that have lost dropped records get them from the source, or a failover keeps their history', {
  skip,
}, async () => {
  const { there, here, cluster, replica } = fixture
  const topics = ['refetched', 'rescued']
  const writeBoth = async (rounds: number) => {
    await Promise.all(topics.map(topic => write(topic, rounds)))
    for (const topic of topics) await assertEqualTopics({ ...sides(), replicas: BROKERS.map(replica) }, topic)
  }
  for (const topic of topics) await there.createTopic(topic).then(() => mirror(topic))
  await writeBoth(2)
  const [{ highWatermark: flushedEnd = 0 } = {}] = (await there.describe('rescued')).partitions
  const history = await stateOf(there, 'rescued')
  const segments = topics.flatMap(topic =>
    BROKERS.map(id => join(cluster.node(id).dataDirectory, `${topic}-0`, `${'0'.repeat(20)}.log`)),
  )
  const flushed = await Promise.all(segments.map(async path => ({ path, size: (await stat(path)).size })))
  await writeBoth(4)
  for (const node of nodes) ok((await tailStartOf(node, 'rescued-0')) > flushedEnd)
  await link.must('pause', ['rescued'])
  await Promise.all(BROKERS.map(id => cluster.node(id).kill()))
  for (const { path, size } of flushed) await truncate(path, size)
  await Promise.all(BROKERS.map(id => cluster.node(id).start()))

  await eventually(() => assertEqualTopics({ ...sides(), replicas: BROKERS.map(replica) }, 'refetched'))
  await isInSync('refetched')
  ok((await link.history('refetched')).some(({ event }) => event === 'lost_replicas'))

  const loss = new RegExp(`the stopped topic ends at offset ${flushedEnd}, and loses the ${2 * flushedEnd} newest`)
  await eventually(async () => {
    const preview = await previewFailover('rescued')
    match(String(preview?.warnings?.[0]), loss)
    doesNotMatch(JSON.stringify(preview), /Restart broker|when it returns/)
    strictEqual(preview?.partitions?.[0]?.stop_offset, flushedEnd)
  })
  await link.tryAlter('failover', ['rescued'])
  await link.waitForStatus('rescued', 'STOPPED')
  match(String((await link.history('rescued')).findLast(({ event }) => event === 'failover')?.reason), loss)
  const { reason = '' } = (await link.history('rescued')).findLast(({ event }) => event === 'lost_replicas') ?? {}
  const [, exported = ''] = /has exported the records from offset \d+ on to (\S+\.log)/.exec(reason) ?? []
  strictEqual(batchesOf(await readFile(exported)).at(-1)?.lastOffset, 3 * flushedEnd - 1)
  strictEqual((await here.consume('rescued'))[0]?.start, 0)
  deepStrictEqual(await stateOf(here, 'rescued'), history)
})

test('a higher replication factor copies the whole mirror to the new brokers', { skip }, async () => {
  const { there, here, replica } = fixture
  await there.createTopic('raised')
  await write('raised', 5)
  await mirror('raised', { replication_factor: 1 })
  await waitUntilInSync(sides(), 'raised')
  const replicas = [...new Set([...((await placed('raised'))?.replicas ?? []), ...BROKERS])]
  ok((await tailStartOf(nodes[0], 'raised-0')) > 0)
  const cordon = (value: string) =>
    here.call('alter-configs', { type: 'broker', name: '', set: { 'lockstep.cordon.enable': value } })
  await cordon('false')
  await eventually(() => here.call('admin-cluster', { op: 'reassign', partitions: { 'raised-0': replicas } }))
  await write('raised', 3)
  await assertEqualTopics({ ...sides(), replicas: BROKERS.map(replica) }, 'raised')
})

test('without enough brokers, a full node stops fetching and reports why', { skip }, async () => {
  const { cluster, replica } = fixture
  await Promise.all([cluster.node(2).stop(), cluster.node(3).stop()])
  await write('raised', 5)
  const cause = /has reached lockstep\.log\.local\.max\.bytes.* is on 1 of the 2 in-sync Kafka brokers/
  await eventually(async () => match(JSON.stringify((await link.describe('raised')).health_reasons), cause))
  await eventually(async () => match(JSON.stringify(await nodes[0].rest.call('GET', '/nodes')), cause))
  for (const node of nodes) ok((await mirrorBytes(node)) <= 1.1 * LIMIT)
  await Promise.all([cluster.node(2).start(), cluster.node(3).start()])
  await assertEqualTopics({ ...sides(), replicas: BROKERS.map(replica) }, 'raised')
})

test('empty nodes start at the tail, and their failover ends an old transaction [small-disk: joined]', {
  skip,
}, async () => {
  const { there, here, replica } = fixture
  await Promise.all(['state', 'events'].map(isInSync))
  await Promise.all(nodes.map(node => node.kill()))
  for (const { dataDirectory } of nodes) await rm(dataDirectory, { recursive: true })
  await Promise.all(nodes.map(node => node.start()))
  await Promise.all(['state', 'events'].map(isInSync))
  const [{ highWatermark = 0, lastStable = 0 } = {}] = (await there.describe('events')).partitions
  ok(lastStable < highWatermark - 2000)
  for (const node of nodes) strictEqual(await tailStartOf(node, 'events-0'), highWatermark)
  await write('state', 1)
  await eventually(() => Promise.all(['state', 'events'].map(topic => waitUntilInSync(sides(), topic))))
  const rows = await eventually(() => link.failOver(['events', 'state']))
  deepStrictEqual(
    rows.map(row => row.open_transactions),
    [1, 0],
  )
  await there.endTransaction('never-ends', 'abort')
  const [events, state] = await Promise.all([stateOf(there, 'events'), stateOf(there, 'state')])
  const source = await dumpLog(there, 'events')
  // Each broker has built its own index of aborted transactions.
  for (const id of BROKERS) {
    deepStrictEqual((await dumpLog(replica(id), 'events')).slice(0, source.length - 1), source.slice(0, -1))
    const replicas = [id, ...BROKERS.filter(other => other !== id)]
    await here.call('admin-cluster', { op: 'reassign', partitions: { 'events-0': replicas, 'state-0': replicas } })
    for (const topic of ['events', 'state'])
      await eventually(async () => {
        await here.electLeaders(topic, 'preferred')
        strictEqual((await placed(topic))?.leader, id)
      })
    deepStrictEqual([await stateOf(here, 'events'), await stateOf(here, 'state')], [events, state])
  }
})
