/**
 * A joined cluster has moved the start of a topic to tiered storage. A node follows and leads that topic, with a full
 * copy or with `LOCKSTEP_LOCAL_BYTES`, and the remote history stays. The tests build on each other.
 */
import { deepStrictEqual, match, ok, strictEqual } from 'node:assert/strict'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { runTool } from '../../support/child-process.ts'
import { reportingVersion } from '../../support/clients/kcat.ts'
import { eventually } from '../../support/eventually.ts'
import { shortSession } from '../../support/kafka/cluster.ts'
import { destinationVersion } from '../../support/kafka/jars.ts'
import { openTieredStorage } from '../../support/kafka/tiered-storage.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { partitionsAt } from '../../support/scenarios/broker-view.ts'
import { endsOf, javaOf } from '../../support/scenarios/joined-copies.ts'
import { type JoinedPeersFixture, startJoinedPeers } from '../../support/scenarios/joined-peers-fixture.ts'
import { tailStartOf } from '../../support/scenarios/logs.ts'
import type { TopicSide } from '../../support/scenarios/topic-side.ts'

const skip = skipWithout('java', 'kcat')
const hasLimit = (process.env['LOCKSTEP_LOCAL_BYTES'] ?? 'all') !== 'all'
const opened = new Opened()
let fixture: JoinedPeersFixture
let seed = 0

before(async () => {
  if (skip !== false) return
  const { version, plugins, properties } = await opened.add(openTieredStorage(destinationVersion() ?? '4.3.1'))
  const brokers = { ...properties, ...shortSession, 'broker.session.timeout.ms': '9000' }
  fixture = await opened.add(startJoinedPeers(brokers, {}, { version, plugins, brokers: 2 }))
})
after(() => opened.close())

const java = (): TopicSide => javaOf(fixture)

/** A committed and an aborted transaction, of `count` kilobytes each. */
async function write(side: TopicSide, topic: string, count: number): Promise<void> {
  for (const end of ['commit', 'abort'] as const) {
    const generate = { count, valueBytes: 1000, random: true, seed: ++seed }
    await side.produce(topic, { generate, batch: 10, transaction: { id: `writer-${seed}`, end } })
  }
}

/** Leaves the brokers no local record. Later records stay local. */
async function moveToTier(topic: string): Promise<void> {
  const [end = 0] = await endsOf(java(), topic)
  await java().alterConfigs(topic, { 'local.retention.ms': '1' })
  for (const broker of fixture.copies.slice(0, 2))
    await eventually(async () => {
      const bases = (await broker.files(topic, 0, ['.log'])).map(path => Number(/(\d+)\.log$/.exec(path)?.[1]))
      deepStrictEqual(bases, [end])
    })
  await java().alterConfigs(topic, { 'local.retention.ms': '86400000' })
}

/** The survivor mirrors a topic of the brokers, and takes over from them. */
async function failOver(topic: string): Promise<void> {
  const { survivor, there } = fixture
  const configs = { 'remote.storage.enable': 'true', 'segment.bytes': '1048576' }
  await java().createTopic(topic, { assignments: [[1, 2]], configs })
  await write(java(), topic, 1200)
  await eventually(() => survivor.link.mirror(topic))
  await eventually(async () => deepStrictEqual(await endsOf(there, topic), await endsOf(java(), topic)))
  await survivor.link.failOver([topic])
}

/** This librdkafka is too old for a redirect, so the leader serves it. */
async function readByKcat({ bootstrap }: TopicSide): Promise<string> {
  const args = ['-C', '-e', '-q', '-b', bootstrap, '-t', 'orders', '-o', 'beginning', '-f', '%o %S %T\n']
  const { status, stdout, stderr } = await runTool('kcat', [...args, ...reportingVersion('2.0.2')])
  strictEqual(status, 0, stderr)
  return stdout
}

const isLedBy = (leaders: readonly number[], inSync: number): Promise<void> =>
  eventually(async () => {
    const [{ leader = -1, isr = [] } = {}] = await partitionsAt(fixture.cluster.node(1).address, 'orders')
    ok(leaders.includes(leader) && isr.length === inSync, `led by ${leader}, in sync ${isr}`)
  })

/** A Java consumer reads from a broker. */
async function assertWholeHistory(): Promise<void> {
  const { there } = fixture
  await eventually(async () => deepStrictEqual(await endsOf(java(), 'orders'), await endsOf(there, 'orders')))
  const read = (side: TopicSide) => side.consume('orders', { isolation: 'read_committed' })
  const expected = await read(there)
  strictEqual(expected[0]?.start, 0)
  deepStrictEqual(await read(java()), expected)
  strictEqual(await readByKcat(java()), await readByKcat(there))
}

test('a topic whose start is in tiered storage is restored', { skip }, async () => {
  const { original, there } = fixture
  await failOver('orders')
  await moveToTier('orders')
  await write(java(), 'orders', 5)
  await write(there, 'orders', 20)
  await eventually(async () => {
    const row = await original.link.restore('orders', { validateOnly: true })
    strictEqual(row?.messages_truncated, 10, JSON.stringify(row))
  })
  strictEqual((await original.link.restore('orders'))?.error_message, null)
  await original.link.waitForStatus('orders', 'ACTIVE')
  await isLedBy([1001], 3)
  await assertWholeHistory()
  strictEqual((await tailStartOf(original.node, 'orders-0')) > 0, hasLimit)
})

test('an emptied node follows such a mirror, and leads it again', { skip }, async () => {
  const { original, there } = fixture
  await original.node.stop()
  await rm(original.node.dataDirectory, { recursive: true })
  await isLedBy([1, 2], 2)
  await original.node.start()
  await isLedBy([1001], 3)
  await write(there, 'orders', 20)
  await assertWholeHistory()
  strictEqual((await tailStartOf(original.node, 'orders-0')) > 0, hasLimit)
})

test('a broker gets its replica back through the node, and leads with the whole history', { skip }, async () => {
  const { original, cluster } = fixture
  const broker = cluster.node(2)
  await broker.stop()
  await rm(join(broker.dataDirectory, 'orders-0'), { recursive: true })
  await broker.start()
  await isLedBy([1001], 3)
  await original.node.stop()
  await isLedBy([1, 2], 2)
  await assertWholeHistory()
  await original.node.start()
})

// A broker would start its log at the truncation offset, and delete the remote history below it.
test('a restore is refused if it would truncate records in tiered storage', { skip }, async () => {
  await failOver('diverged')
  await write(java(), 'diverged', 5)
  await moveToTier('diverged')
  const reason = /offsets 2402 to 2413 of diverged-0 .* in tiered storage.* Delete the topic and mirror it again/
  await eventually(async () => match((await fixture.original.link.restore('diverged'))?.error_message ?? '', reason))
  const [{ logStart, highWatermark } = {}] = (await java().describe('diverged')).partitions
  deepStrictEqual([logStart, highWatermark], [0, 2414])
})
