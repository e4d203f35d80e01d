/**
 * Promote and failover in a joined cluster under adverse conditions: colliding producer ids, too few in-sync replicas,
 * foreign records and a lost node. LOCKSTEP_DESTINATION_VERSION selects the Kafka version of the host cluster.
 */
import {
  deepStrictEqual,
  doesNotMatch,
  match,
  ok,
  partialDeepStrictEqual,
  rejects,
  strictEqual,
} from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { buildBatch } from '../../../src/kafka/protocol/batches/build-batch.ts'
import { ErrorCode } from '../../../src/kafka/protocol/errors.ts'
import { ListOffsetsApi } from '../../../src/kafka/protocol/messages/02-list-offsets.ts'
import { InitProducerIdApi } from '../../../src/kafka/protocol/messages/22-init-producer-id.ts'
import { withBroker } from '../../support/clients/direct.ts'
import { eventually } from '../../support/eventually.ts'
import { type KafkaCluster, siteTopicConfigs } from '../../support/kafka/cluster.ts'
import type { LockstepNode } from '../../support/lockstep-process.ts'
import { skipWithout } from '../../support/requirements.ts'
import { topicConfigAt } from '../../support/scenarios/broker-view.ts'
import { CollidingProducers, PLANTED, produceBatch } from '../../support/scenarios/colliding-producers.ts'
import { lockstep } from '../../support/scenarios/command-line.ts'
import { eagerCleaner } from '../../support/scenarios/compacted-topic.ts'
import { isResetMarker } from '../../support/scenarios/handed-over.ts'
import { type JoinedFixture, startJoinedFixture } from '../../support/scenarios/joined-fixture.ts'
import { JoinedMirrors, javaReplicasOf } from '../../support/scenarios/joined-mirrors.ts'
import { batchField, dumpLog } from '../../support/scenarios/logs.ts'
import { type MirrorData, MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { batchesOf } from '../../support/scenarios/peers-fixture.ts'
import type { TopicOptions } from '../../support/scenarios/topic-side.ts'

const skip = skipWithout('java')
const NODE_ID = 1001
let fixture: JoinedFixture
let mirrors: JoinedMirrors
let node: LockstepNode
let link: MirrorLink
let producers: CollidingProducers

before(async () => {
  if (skip !== false) return
  const properties = { 'default.replication.factor': '2', 'broker.heartbeat.interval.ms': '500', ...eagerCleaner }
  fixture = await startJoinedFixture({ version: '4.4.0', properties })
  mirrors = new JoinedMirrors(fixture)
  producers = new CollidingProducers(fixture.here)
  await producers.open()
  node = await fixture.join({ nodeId: NODE_ID })
  link = await fixture.link(node)
})
after(() => fixture?.close())

/** Mirrors a topic whose partition 0 has records with the ids of the host's producers. */
async function mirrored(topic: string, options: TopicOptions = {}): Promise<void> {
  await fixture.there.createTopic(topic, options)
  await producers.plant(fixture.source.bootstrap, topic)
  await link.mirror(topic)
  await eventually(() => mirrors.areLedBy(topic, NODE_ID))
  await eventually(async () => strictEqual(await highWatermark(topic), PLANTED))
}

async function highWatermark(topic: string): Promise<number | undefined> {
  return (await fixture.here.describe(topic)).partitions.find(({ partition }) => partition === 0)?.highWatermark
}

/** Runs a command on the link, which must succeed, and returns its output. */
async function cli(...args: string[]): Promise<string> {
  const { status, stdout, stderr } = await lockstep(node, [...args, '--link', link.name])
  strictEqual(status, 0, stdout + stderr)
  return stdout + stderr
}

/** A rejected write would bump the producer's epoch and hide the collision, so tests wait for this first. */
async function writable(topic: string): Promise<void> {
  await link.waitForStatus(topic, 'STOPPED')
  for (const { address } of fixture.cluster.brokers)
    await eventually(async () =>
      strictEqual(await topicConfigAt(address, topic, 'max.message.bytes'), siteTopicConfigs['max.message.bytes']),
    )
}

async function promoted(topic: string, options: TopicOptions = {}): Promise<void> {
  await mirrored(topic, options)
  await link.promoteAtOnce([topic])
  await writable(topic)
}

async function moveTo(topic: string, broker: number): Promise<void> {
  await fixture.here.call('admin-cluster', { op: 'reassign', partitions: { [`${topic}-0`]: [broker] } })
  await eventually(async () => deepStrictEqual((await mirrors.view(topic))[0]?.replicas, [broker]))
}

test('control: without a reset marker, Kafka drops 3 of 5 acknowledged records', { skip }, async () => {
  await fixture.here.createTopic('control', { assignments: [[1]] })
  await producers.plant(fixture.cluster.node(1).address, 'control')
  await producers.writeIdempotent('control')
  deepStrictEqual(await producers.read('control'), ['host 3', 'host 4'])
})

test('a failover reports the bytes at risk from retention, although the node gives up its log', { skip }, async () => {
  await mirrored('retained')
  const [row] = await link.tryAlter('failover', ['retained'])
  partialDeepStrictEqual(row, { error_code: null, retention_bytes_at_risk: 0 })
})

/** The id that this broker gives to a new producer of the host cluster. */
const issuedBy = (broker: number): Promise<bigint> =>
  withBroker(fixture.cluster.node(broker).address, connection =>
    eventually(async () => {
      const request = { transactionalId: null, transactionTimeoutMs: -1 }
      const { response } = await connection.send(InitProducerIdApi, request, { version: 4 })
      strictEqual(response.errorCode, 0)
      return response.producerId
    }),
  )

/** Mirrors one record for each broker, under an id that the broker is about to issue. Returns the ids by broker. */
async function mirroredWithUnusedIds(topic: string): Promise<Map<number, bigint>> {
  await fixture.there.createTopic(topic)
  const ids = new Map<number, bigint>()
  for (const broker of [1, 2]) {
    let producerId = (await issuedBy(broker)) + 3n
    // The next block of 1,000 ids may be another broker's, which has issued its first ones.
    while (producerId % 1000n < 3n) producerId = (await issuedBy(broker)) + 3n
    ids.set(broker, producerId)
    const records = [{ timestamp: BigInt(Date.now()), key: null, value: Buffer.from('source') }]
    const batch = buildBatch({ records, producerId, producerEpoch: 0, baseSequence: 0 })
    await eventually(() => produceBatch(fixture.source.bootstrap, topic, batch))
  }
  await link.mirror(topic)
  await eventually(async () => strictEqual(await highWatermark(topic), ids.size))
  return ids
}

async function dryRun(action: string, topic: string): Promise<{ ids: number[]; warnings: string }> {
  const path = `/links/${link.name}/mirrors:${action}?validate_only=true`
  const { data } = (await node.rest.call('POST', path, { mirror_topic_names: [topic] })) as {
    data: { error_message: string | null; overlapping_producer_ids: number[]; warnings: string[] }[]
  }
  strictEqual(data[0]?.error_message, null)
  return { ids: data[0].overlapping_producer_ids, warnings: data[0].warnings.join('\n') }
}

test('ids that a broker has not issued yet get no marker, and no producer gets them', { skip }, async () => {
  const ids = await mirroredWithUnusedIds('unused')
  await link.failOver(['unused'])
  doesNotMatch((await link.describe('unused')).reason ?? '', /same id/)
  await writable('unused')
  strictEqual(await highWatermark('unused'), ids.size)
  for (const [broker, id] of ids) ok((await issuedBy(broker)) > id)
})

test('the dry runs predict that unused ids get no marker', { skip }, async () => {
  await mirroredWithUnusedIds('reserved')
  for (const action of ['promote', 'failover']) {
    const { ids, warnings } = await dryRun(action, 'reserved')
    deepStrictEqual(ids, [])
    doesNotMatch(warnings, /marker/)
  }
})

/** The offsets of the largest timestamp, and of the first record after it. */
async function searches(cluster: KafkaCluster, name: string): Promise<bigint[]> {
  const [{ leader = 1 } = {}] = cluster === fixture.cluster ? await mirrors.view(name) : []
  return await withBroker(cluster.node(leader).address, async connection => {
    const search = async (timestamp: bigint) => {
      const topics = [{ name, partitions: [{ partitionIndex: 0, timestamp }] }]
      const { response } = await connection.send(ListOffsetsApi, { replicaId: -1, topics }, { version: 7 })
      const found = response.topics[0]?.partitions[0]
      strictEqual(found?.errorCode, 0)
      return found
    }
    const largest = await eventually(() => search(-3n))
    return [largest.offset, largest.timestamp, (await search(largest.timestamp + 1n)).offset]
  })
}

test('a promote resets exactly the colliding ids, and verify ignores the markers [stop-markers: joined]', {
  skip,
}, async () => {
  await mirrored('promoted')
  for (const action of ['promote', 'failover']) {
    const { ids, warnings } = await dryRun(action, 'promoted')
    deepStrictEqual(ids, producers.ids.map(Number))
    match(warnings, /reset markers.*kafka-go/)
  }
  await link.promoteAtOnce(['promoted'])
  await writable('promoted')
  for (const broker of [1, 2]) {
    const added = await dumpLog(fixture.replica(broker), 'promoted', { fromOffset: PLANTED })
    ok(added.every(isResetMarker))
    deepStrictEqual(
      added.map(batch => batchField(batch, 'producerId')),
      producers.ids.map(String),
    )
  }
  deepStrictEqual(await searches(fixture.cluster, 'promoted'), await searches(fixture.source, 'promoted'))
  await producers.assertUnharmed('promoted')
  match(await cli('verify', 'promoted'), /equal/i)
})

/** Returns once the leader's cleaner has made the pass that would also remove an ordinary marker of the topic. */
async function compact(topic: string): Promise<void> {
  const { here } = fixture
  await here.alterConfigs(topic, {
    'cleanup.policy': 'compact',
    'delete.retention.ms': '1',
    'segment.ms': '100',
    'min.cleanable.dirty.ratio': '0',
  })
  const write = (key: string, value: string | null) =>
    here.produce(topic, { idempotent: false, records: [{ key, value }] })
  await write('deleted', null)
  await eventually(async () => {
    await write('filler', 'rolls the segment')
    const consumed = await here.consume(topic, { content: true })
    ok(consumed[0]?.records.every(row => row[6] !== 'deleted'))
  })
}

for (const [topic, policy] of [
  ['compacted', 'compact'],
  ['compacted-later', 'delete'],
] as const)
  test(`the reset of '${topic}' survives the log cleaner and reaches a new replica`, { skip }, async () => {
    await promoted(topic, { configs: { 'cleanup.policy': policy } })
    await moveTo(topic, 1)
    await compact(topic)
    await moveTo(topic, 2)
    await producers.assertUnharmed(topic)
  })

/** The write fence lets through a batch as small as a transaction marker. */
const tinyBatch = (): Buffer =>
  buildBatch({ records: [{ timestamp: BigInt(Date.now()), key: null, value: Buffer.from('x') }] })

test('a 1-byte record written while the node is down fails the mirror, and resume names the remedy [foreign-write: joined]', {
  skip,
}, async () => {
  const topics = ['repaired', 'reassigned', 'kept']
  await Promise.all(topics.map(topic => mirrored(topic)))
  await node.stop()
  for (const topic of topics)
    await eventually(async () => {
      const [partition] = await mirrors.view(topic)
      await produceBatch(fixture.cluster.node(partition?.leader ?? -1).address, topic, tinyBatch())
    })
  await moveTo('reassigned', 1)
  await node.start()
  for (const topic of topics) {
    await link.waitForStatus(topic, 'FAILED')
    const [row] = await link.tryAlter('resume', [topic])
    strictEqual(row?.error_code, 400, row?.error_message ?? '')
    match(row.error_message ?? '', /Run truncate-and-restore/)
  }
})

for (const topic of ['repaired', 'reassigned'])
  test(`truncate-and-restore on a one-way link exports and removes the foreign record of '${topic}'`, {
    skip,
  }, async () => {
    await fixture.there.produce(topic, { idempotent: false, generate: { count: 3 } })
    strictEqual((await link.restore(topic, { validateOnly: true }))?.messages_truncated, 1)
    const output = await cli('mirror', 'truncate-and-restore', topic, '--force', '--wait=90s')
    const [, path = ''] = /exports the records to (.*)/.exec(output) ?? []
    deepStrictEqual(
      batchesOf(await readFile(path)).map(({ baseOffset, lastOffset }) => [baseOffset, lastOffset]),
      [[PLANTED, PLANTED]],
    )
    await mirrors.areEqualEverywhere(topic, node)
  })

test('a failover keeps the foreign record and resets the producers', { skip }, async () => {
  await link.failOver(['kept'])
  await writable('kept')
  strictEqual((await fixture.here.consume('kept', { content: true }))[0]?.records[PLANTED]?.[7], 'x')
  await producers.assertUnharmed('kept')
})

const setMinIsr = (topic: string, count: number) =>
  fixture.here.alterConfigs(topic, { 'min.insync.replicas': String(count) })

async function committedCount(topic: string): Promise<number | undefined> {
  return (await fixture.here.consume(topic, { isolation: 'read_committed' }))[0]?.records.length
}

test('with min ISR 2 and a broker down, the dry run and the failover give a remedy that works', { skip }, async () => {
  await Promise.all([promoted('restarted'), mirrored('min-2'), mirrored('min-3')])
  await setMinIsr('min-2', 2)
  await setMinIsr('min-3', 3)
  await fixture.cluster.node(2).stop()
  const warning = /NOT_ENOUGH_REPLICAS.*Restart\s+broker\s+2.*min.insync.replicas=1/s
  await eventually(async () => match(await cli('mirror', 'failover', 'min-2', '--dry-run'), warning))
  const output = await cli('mirror', 'failover', 'min-2', '--force')
  match(output, warning)
  const write = () => produceBatch(fixture.cluster.node(1).address, 'min-2', tinyBatch())
  await eventually(() => rejects(write(), { actual: ErrorCode.NOT_ENOUGH_REPLICAS }))
  await mirrors.runTool(
    'kafka.admin.ConfigCommand',
    '--alter',
    '--topic',
    'min-2',
    '--add-config',
    'min.insync.replicas=1',
  )
  await eventually(write)
})

test('with min ISR 3 and a broker down, unreadable records count as lag, and a failover makes them readable', {
  skip,
}, async () => {
  await fixture.there.produce('min-3', { idempotent: false, generate: { count: 5 } })
  await eventually(async () => {
    const {
      mirror_lags: [partition],
      reason,
    } = await link.describe('min-3')
    deepStrictEqual([partition?.lag, partition?.log_end_offset], [5, PLANTED + 5])
    ok((partition?.lag_ms ?? 0) > 0)
    match(reason ?? '', /the ISR has 2 of the 3 replicas.*lower the topic's min.insync.replicas/)
  })
  strictEqual(await committedCount('min-3'), PLANTED)
  const [row] = await link.failOver(['min-3'])
  match(row?.warnings?.join() ?? '', /NOT_ENOUGH_REPLICAS/)
  strictEqual(await committedCount('min-3'), PLANTED + 5)
})

test('the reset survives a broker restart, which reloads the producer snapshot', { skip }, async () => {
  await fixture.cluster.node(2).start()
  await moveTo('restarted', 2)
  await producers.assertUnharmed('restarted')
})

test("Kafka's cleaner compacts Lockstep's own topics", { skip }, async () => {
  const topics = ['__lockstep_state', '__lockstep_status']
  const eager = { 'segment.ms': '100', 'min.cleanable.dirty.ratio': '0', 'delete.retention.ms': '1' }
  for (const topic of topics) await fixture.here.alterConfigs(topic, eager)
  // The records about this mirror roll the segments.
  await promoted('rolls-state')
  for (const topic of topics) {
    const brokers = (await mirrors.view(topic)).flatMap(javaReplicasOf)
    ok(brokers.length > 0)
    for (const broker of brokers) {
      const checkpoint = join(fixture.cluster.node(broker).dataDirectory, 'cleaner-offset-checkpoint')
      await eventually(async () => match(await readFile(checkpoint, 'utf8'), new RegExp(`^${topic} 0 [1-9]`, 'm')))
    }
  }
})

async function stoppedMirrors(): Promise<string[]> {
  const { data } = (await node.rest.call('GET', `/links/${link.name}/mirrors`)) as { data: MirrorData[] }
  return data.flatMap(mirror => (mirror.mirror_status === 'STOPPED' ? mirror.mirror_topic_name : [])).sort()
}

test('a replacement node resets the producers of a mirror that a Kafka broker leads', { skip }, async () => {
  await Promise.all([mirrored('orphaned'), mirroredWithOpenTransaction('orphaned-min-3')])
  const stopped = await stoppedMirrors()
  await node.stop()
  node = await fixture.join({ nodeId: NODE_ID + 1 })
  link = MirrorLink.of(node, link.name)
  await link.waitForStatus('orphaned', 'ACTIVE')
  // The new node has replayed the state that Kafka compacted.
  deepStrictEqual(await stoppedMirrors(), stopped)
  await eventually(() => link.tryAlter('failover', ['orphaned']))
  await writable('orphaned')
  await producers.assertUnharmed('orphaned')
})

test('a replacement node knows which ids its predecessor reserved', { skip }, async () => {
  await link.failOver(['reserved'])
  await writable('reserved')
  strictEqual(await highWatermark('reserved'), 2)
})

/** The transaction's producer id cannot collide, so the failover leaves the Kafka broker as the leader. */
async function mirroredWithOpenTransaction(topic: string): Promise<void> {
  const { there, source } = fixture
  await there.createTopic(topic)
  const records = [{ timestamp: BigInt(Date.now()), key: null, value: Buffer.from('open') }]
  const open = buildBatch({ records, producerId: 10n ** 9n, producerEpoch: 0, baseSequence: 0, transactional: true })
  await there.call('admin-topics', {
    op: 'alter',
    type: 'BROKER',
    name: '',
    ops: [['SET', 'transaction.partition.verification.enable', 'false']],
  })
  await eventually(() => produceBatch(source.bootstrap, topic, open))
  await produceBatch(source.bootstrap, topic, tinyBatch())
  await link.mirror(topic, { 'min.insync.replicas': '3' })
  await eventually(async () => strictEqual(await highWatermark(topic), 2))
}

test('a failover aborts open transactions although the Kafka leader is below min ISR', { skip }, async () => {
  const [row] = await link.failOver(['orphaned-min-3'])
  strictEqual(row?.open_transactions, 1)
  await eventually(async () => strictEqual(await committedCount('orphaned-min-3'), 1))
})
