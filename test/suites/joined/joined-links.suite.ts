/**
 * Links into a complete Apache Kafka 4.3.1 that Lockstep nodes have joined: mirrors on every Java replica, groups, and
 * what two nodes do for each other.
 */
import { deepStrictEqual, fail, match, ok, rejects, strictEqual } from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { after, before, test } from 'node:test'
import { alertRules } from '../../../scripts/docs/alerts.ts'
import { topicByName } from '../../../src/broker/metadata/metadata-image.ts'
import {
  alterNodeConfigs,
  followUpKey,
  followUpValue,
  nodeConfigs,
} from '../../../src/broker/metadata/placement/node-configs.ts'
import { lockstepAt } from '../../../src/cli/fakes/run-command.ts'
import { metricsIn } from '../../support/alerts/alert-rules.ts'
import { retryingKafkaJs } from '../../support/clients/kafkajs.ts'
import { eventually } from '../../support/eventually.ts'
import { JoinedClient } from '../../support/joined-client.ts'
import type { LockstepNode } from '../../support/lockstep-process.ts'
import { skipWithout } from '../../support/requirements.ts'
import { topicConfigAt } from '../../support/scenarios/broker-view.ts'
import { drill, summaryOf, tracesAt, unpassed } from '../../support/scenarios/drills.ts'
import { assertEqualBatches, assertEqualReads, waitUntilInSync } from '../../support/scenarios/equality.ts'
import { type JoinedFixture, startJoinedFixture } from '../../support/scenarios/joined-fixture.ts'
import { dumpLog } from '../../support/scenarios/logs.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { consumerGroupsMove } from '../../support/scenarios/moving-groups.ts'

const skip = skipWithout('java')
let fixture: JoinedFixture
let first: LockstepNode
let link: MirrorLink
let folder: string | undefined
let sameKey: Readonly<Record<string, string>>

before(async () => {
  if (skip !== false) return
  folder = await mkdtemp(join(tmpdir(), 'lockstep-key-'))
  const file = join(folder, 'secret.key')
  await writeFile(file, `${randomBytes(32).toString('base64')}\n`)
  sameKey = { 'lockstep.secret.key.file': file }
  // The second test is about a session that ends.
  const session = { 'broker.session.timeout.ms': '9000' }
  const often = { 'log.retention.check.interval.ms': '500' }
  const ofBrokers = { ...often, 'log.initial.task.delay.ms': '500' }
  fixture = await startJoinedFixture({ properties: { 'default.replication.factor': '2', ...session, ...ofBrokers } })
  first = await fixture.join({ nodeId: 1001, properties: { ...sameKey, ...often } })
})
after(async () => {
  await fixture?.close()
  if (folder !== undefined) await rm(folder, { recursive: true, force: true })
})

/** Batches of every Java replica are those of the source, but for the leader epoch. */
async function assertOnEveryReplica(topic: string, partitions: number): Promise<void> {
  const { there, here, replica, cluster } = fixture
  await waitUntilInSync({ source: there, mirror: here }, topic)
  for (let partition = 0; partition < partitions; partition++) {
    const expected = await dumpLog(there, topic, { partition })
    ok(expected.length > 0)
    for (const { id } of cluster.brokers)
      await eventually(async () => {
        const found = await dumpLog(replica(id), topic, { partition })
        assertEqualBatches(found, expected, `${topic}-${partition} on broker ${id}`)
      })
  }
}

test('a mirror of a real source is on every Java replica, led by the Lockstep node [bytes: joined]', {
  skip,
}, async () => {
  const { there, here } = fixture
  await there.createTopic('orders', { partitions: 2 })
  for (const partition of [0, 1]) await there.produce('orders', { partition, generate: { count: 500 } })
  await there.produce('orders', { partition: 0, generate: { count: 20 }, transaction: { id: 'a', end: 'abort' } })
  link = await fixture.link(first, { 'metadata.max.age.ms': '1000' })
  await link.mirror('orders')
  await assertOnEveryReplica('orders', 2)
  await assertEqualReads({ source: there, mirror: here }, 'orders')
  const { partitions } = await here.describe('orders')
  for (const { leader, isr } of partitions) {
    strictEqual(leader, 1001)
    strictEqual(isr.length, 3)
  }
})

async function cli(line: string, node = first): Promise<string> {
  const { code, out, err } = await lockstepAt(node.rest.origin, line.split(' '))
  strictEqual(code, 0, `${line}: ${out}${err}`)
  return out
}

// The node coordinates no group, and used to report that the cluster has none.
test('a joined node lists the groups of the Kafka brokers, with their lag', { skip }, async () => {
  const admin = retryingKafkaJs(fixture.cluster.node(1).address).admin()
  await admin.connect()
  await admin.setOffsets({ groupId: 'auditors', topic: 'orders', partitions: [{ partition: 1, offset: '120' }] })
  await admin.disconnect()
  await eventually(async () => match(await cli('consumer-group list'), /^auditors +CLASSIC +EMPTY/m))
  match(await cli('consumer-group lag auditors'), /^orders +1 +120 +500 +380$/m)
})

test('a joined node tells all the figures that alerts are about', { skip }, async () => {
  const metrics = async () => String((await first.rest.request('GET', '/metrics')).body)
  // Both Kafka brokers follow, and the Lockstep node itself does not count.
  await eventually(async () => match(await metrics(), /^lockstep_mirror_java_isr\{topic="orders"\} 2$/m))
  const body = await metrics()
  match(body, /^lockstep_node_fenced\{node="1001"\} 0$/m)
  match(body, /^lockstep_link_coordinator 1$/m)
  const reported = new Set([...body.matchAll(/^# TYPE (\S+) /gm)].map(([, name = '']) => name))
  const wanted = alertRules().flatMap(({ expr }) => metricsIn(expr).map(({ name }) => name))
  const absent = [...new Set(wanted)].filter(name => !reported.has(name))
  // Only nodes in client mode have a lease. Prometheus makes the other two.
  deepStrictEqual(absent.sort(), ['ALERTS', 'lockstep_client_mode_lease', 'up'])
})

test('a mirror with a retention of its own is shortened by it on every replica, and told apart from its fence', {
  skip,
}, async () => {
  const { there, here, replica, cluster } = fixture
  const { bootstrap, clusterId } = fixture.source
  const include = 'delete.retention.ms,min.compaction.lag.ms,max.compaction.lag.ms'
  const configs = { 'metadata.max.age.ms': '1000', 'topic.config.sync.include': include }
  const own = await MirrorLink.create(first, 'own-retention', { bootstrap, clusterId, configs })
  await there.createTopic('readings')
  await own.mirror('readings', { 'segment.bytes': '1048576', 'retention.bytes': '1500000' })
  await there.produce('readings', { batch: 10, generate: { count: 4000, valueBytes: 1000 } })
  await eventually(async () => {
    const [partition] = (await here.describe('readings')).partitions
    strictEqual(partition?.highWatermark, 4000)
    const start = partition.logStart
    ok(start > 1000 && start < 3000, `it starts at ${start}`)
    for (const { id } of cluster.brokers) {
      const files = await replica(id).files('readings', 0, ['.log'])
      const first = Math.min(...files.map(file => Number.parseInt(basename(file), 10)))
      // It cuts its segments elsewhere.
      ok(first > 0 && first <= start, `broker ${id} begins at ${first}, not ${start}`)
    }
  })
  strictEqual(await topicConfigAt(cluster.node(1).address, 'readings', 'retention.bytes'), '-1')
  strictEqual(await topicConfigAt(first.bootstrap, 'readings', 'retention.bytes'), '1500000')
  strictEqual((await there.describe('readings')).partitions[0]?.logStart, 0)
  const { body } = await first.rest.request('GET', '/metrics')
  match(String(body), /^lockstep_deleted_offsets_total\{reason="(retention_size|leader_log_start)"\} [1-9]/m)

  await cli('mirror update readings --config retention.bytes=500000 --accept RECORDS_DELETED')
  await eventually(async () => ok(((await here.describe('readings')).partitions[0]?.logStart ?? 0) >= 3000))
  strictEqual(await topicConfigAt(cluster.node(1).address, 'readings', 'retention.bytes'), '-1')
  await rejects(cli('mirror update orders --config retention.ms=5'), /topic\.config\.sync\.include/)
})

test("a batch above the mirror's segment.bytes reaches every replica, also if the link syncs that config", {
  skip,
}, async () => {
  const { there, cluster } = fixture
  const { bootstrap, clusterId } = fixture.source
  const include =
    'segment.bytes,retention.ms,retention.bytes,delete.retention.ms,min.compaction.lag.ms,max.compaction.lag.ms'
  const configs = { 'topic.config.sync.ms': '1000', 'topic.config.sync.include': include }
  const syncing = await MirrorLink.create(first, 'segments', { bootstrap, clusterId, configs })
  for (const topic of ['scans', 'synced-scans']) {
    await there.createTopic(topic, { configs: { 'max.message.bytes': '5000000' } })
    for (const valueBytes of [10, 1_500_000, 10, 3_000_000, 10])
      await there.produce(topic, { properties: { 'max.request.size': '5000000' }, generate: { count: 1, valueBytes } })
  }
  await there.alterConfigs('synced-scans', { 'segment.bytes': '1048576' })
  await eventually(async () => strictEqual(await topicConfigAt(bootstrap, 'synced-scans', 'segment.bytes'), '1048576'))
  await link.mirror('scans', { 'segment.bytes': '1048576' })
  await syncing.mirror('synced-scans')
  for (const topic of ['scans', 'synced-scans']) {
    await assertOnEveryReplica(topic, 1)
    strictEqual(await topicConfigAt(cluster.node(1).address, topic, 'segment.bytes'), '4194305')
  }
})

test('groups keep their configs and last transactional commits, and pass the markers of a stop', { skip }, () =>
  consumerGroupsMove({ ...fixture, mode: 'joined', node: first }),
)

test('a drill passes, and its canary leaves nothing on the Kafka brokers', { skip }, async () => {
  const { there, here } = fixture
  await there.createTopic('drilled', { partitions: 2 })
  await there.produce('drilled', { generate: { count: 20 }, transaction: { id: 'drilled', end: 'commit' } })
  await there.call('admin-groups', { op: 'alter-offsets', group: 'drillers', offsets: { 'drilled-0': 0 } })
  const configs =
    'consumer.offset.sync.ms=1000,recovery.point.objective.ms=60000,mirror.failover.source.timeout.ms=5000'
  await cli(
    `link create standby --source-bootstrap-server ${there.bootstrap} --topics drilled --groups drillers --config ${configs}`,
  )
  await eventually(async () => deepStrictEqual(unpassed(await drill(first, '--link standby')), []))
  const before = await tracesAt(here)
  const report = await drill(first, '--link standby --canary drilled')
  deepStrictEqual([report.mode, unpassed(report)], ['JOINED', []])
  match(summaryOf(report, 'canary'), /with 1 group$/)
  await eventually(async () => deepStrictEqual(await tracesAt(here), before))
  await cli('link delete standby --fail-over-mirrors')
})

test('any node takes requests, each mirrors what it leads, and the other goes on where the coordinator was killed [crash: joined]', {
  skip,
}, async () => {
  const { there, here } = fixture
  const second = await fixture.join({ nodeId: 1002, properties: sameKey })
  await there.createTopic('payments', { partitions: 4 })
  for (const partition of [0, 1, 2, 3]) await there.produce('payments', { partition, generate: { count: 200 } })
  const through = MirrorLink.of(second, link.name)
  await through.mirror('payments')
  await assertOnEveryReplica('payments', 4)
  const [state] = (await here.describe('__lockstep_state')).partitions
  strictEqual(state?.leader, 1001)
  await cli('mirror update readings --config retention.ms=86400000,segment.ms=7200000', second)
  strictEqual(await topicConfigAt(first.bootstrap, 'readings', 'retention.ms'), '86400000')
  await eventually(async () => strictEqual(await topicConfigAt(first.bootstrap, 'readings', 'segment.ms'), '7200000'))
  await first.kill()
  for (const partition of [0, 1, 2, 3]) await there.produce('payments', { partition, generate: { count: 200 } })
  await eventually(async () => {
    const mirror = await through.describe('payments')
    strictEqual(mirror.mirror_status, 'ACTIVE')
    for (const { lag, log_end_offset: end } of mirror.mirror_lags) ok(lag === 0 && end === 400, `${lag} ${end}`)
  })
  await assertOnEveryReplica('payments', 4)
  await assertOnEveryReplica('orders', 2)
})

// The moment between two controller requests is too short for a kill, so a tool sends the dead node's first requests.
test('the other node completes the eviction and the truncation that a dead node has begun', { skip }, async t => {
  const { there, here, cluster } = fixture
  const { clusterId, controllerAddresses: controller } = cluster
  const tool = await JoinedClient.start({
    controller,
    clusterId,
    nodeId: 7000,
    directory: String(folder),
  })
  t.after(() => tool.close())
  await here.createTopic('evicted', { replicationFactor: 1 })
  const idOf = (name: string) => eventually(() => topicByName(tool.observer.image, name)?.id ?? fail(name))
  const followUps = [
    { topicId: await idOf('evicted'), partition: 0, replicas: [1, 2] },
    { topicId: await idOf('payments'), partition: 0, briefLeader: 2 },
  ]
  const reordered = { topic: 'payments', partition: 0, replicas: [2, 1001, 1002, 1] }
  await tool.controller.cluster.alterPartitionReassignments([reordered])
  await tool.controller.cluster.electLeaders('preferred', [reordered])
  await eventually(async () => strictEqual((await here.describe('payments')).partitions[0]?.leader, 2))
  const values = followUps.map(each => [followUpKey(each), followUpValue(each)] as const)
  strictEqual(await alterNodeConfigs(tool.controller, 1001, values), undefined)
  await eventually(async () => deepStrictEqual((await here.describe('evicted')).partitions[0]?.isr.toSorted(), [1, 2]))
  await there.produce('payments', { partition: 0, generate: { count: 10 } })
  await assertOnEveryReplica('payments', 4)
  await eventually(() => deepStrictEqual(nodeConfigs(tool.observer.image, 1001), []))
})
