/** A Kafka broker rebuilds a compacted mirror through a node that has only its tail, from two brokers that differ. */
import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { eventually } from '../../support/eventually.ts'
import { shortSession } from '../../support/kafka/cluster.ts'
import { skipWithout } from '../../support/requirements.ts'
import { partitionsAt } from '../../support/scenarios/broker-view.ts'
import { eagerCleaner } from '../../support/scenarios/compacted-topic.ts'
import { waitUntilInSync } from '../../support/scenarios/equality.ts'
import { startJoinedFixture } from '../../support/scenarios/joined-fixture.ts'
import { dumpLog } from '../../support/scenarios/logs.ts'
import type { TopicSide } from '../../support/scenarios/topic-side.ts'

const BROKERS = [1, 2, 3]
const OLD_VALUE = 0
const TOMBSTONE = 2001
const EAGER = {
  'segment.bytes': '1048576',
  'min.cleanable.dirty.ratio': '0.01',
  'min.compaction.lag.ms': '0',
  'delete.retention.ms': '1000',
}

// The new replica has a key's old value from a broker that has not compacted. The node forgets that with its restart,
// and continues with a broker that has removed the key's tombstone.
test('a rebuild that changes its source during a restart of the node revives no deleted key', {
  skip: skipWithout('java'),
}, async t => {
  const quick = { 'replica.fetch.backoff.ms': '200', 'replica.fetch.max.bytes': '32768' }
  const shared = { ...shortSession, 'broker.session.timeout.ms': '9000', 'default.replication.factor': '3' }
  const fixture = await startJoinedFixture({ brokers: 3, properties: { ...shared, ...quick, ...eagerCleaner } })
  t.after(() => fixture.close())
  const { there, here, cluster, replica } = fixture
  const properties = { 'lockstep.log.local.max.bytes': '262144' }
  const nodes = await Promise.all([1001, 1002].map(nodeId => fixture.join({ nodeId, properties })))
  const [node = fail()] = nodes
  const link = await fixture.link(node, { 'topic.config.sync.include': 'retention.ms' })
  const placed = async () => (await partitionsAt(node.bootstrap, 'state'))[0] ?? fail()
  const configure = (id: number, set: object) => here.call('alter-configs', { type: 'broker', name: String(id), set })
  const holds = async (id: number): Promise<boolean[]> => {
    const batches = await dumpLog(replica(id), 'state')
    return [OLD_VALUE, TOMBSTONE].map(offset => batches.some(({ baseOffset }) => baseOffset === offset))
  }

  const fill = (keyPrefix: string) => {
    const generate = { count: 2000, keys: 2000, keyPrefix, valueBytes: 1000, random: true }
    return there.produce('state', { generate, batch: 10, idempotent: false })
  }
  const put = (value: string | null) =>
    there.produce('state', { records: [{ key: 'deleted', value }], idempotent: false })
  await there.createTopic('state', { configs: { 'cleanup.policy': 'compact', 'min.compaction.lag.ms': '86400000' } })
  await eventually(() => link.mirror('state', EAGER))
  const [stale = 0, compacted = 0, rebuilt = 0] = (await eventually(placed)).replicas.filter(id => BROKERS.includes(id))
  for (const id of [stale, rebuilt]) await configure(id, { 'log.cleaner.backoff.ms': '3600000' })
  await put('old')
  await fill('a')
  await put(null)
  // The cleaner removes a tombstone in a second pass, which needs a new segment.
  let round = 0
  const removeTombstone = async (): Promise<void> => {
    await fill(`b${round++}-`)
    await waitUntilInSync({ source: there, mirror: here }, 'state')
    deepStrictEqual(await holds(compacted), [false, false])
  }
  await eventually(removeTombstone, { intervalMs: 2000 })
  deepStrictEqual(await holds(stale), [true, true])

  const throttle = (rate: number) => configure(rebuilt, { 'follower.replication.throttled.rate': String(rate) })
  await here.alterConfigs('state', { 'follower.replication.throttled.replicas': `0:${rebuilt}` })
  await throttle(1000)
  // A starting broker fetches before it applies its throttles. If it gets the tombstone in that time, it starts over.
  await eventually(async () => {
    await cluster.node(rebuilt).stop()
    await rm(join(cluster.node(rebuilt).dataDirectory, 'state-0'), { recursive: true })
    await cluster.node(rebuilt).start()
    const [, hasTombstone] = await eventually(() => holds(rebuilt))
    strictEqual(hasTombstone, false)
  })
  await eventually(async () => deepStrictEqual(await holds(rebuilt), [true, false]))
  // One at a time, so that a node always leads.
  for (const each of nodes) {
    await each.stop()
    await each.start()
    await eventually(async () => strictEqual((await placed()).isr.filter(id => id > 1000).length, 2))
  }
  await cluster.node(stale).stop()
  deepStrictEqual(await holds(rebuilt), [true, false])
  await throttle(1e9)
  await eventually(async () => ok((await placed()).isr.includes(rebuilt)))
  deepStrictEqual(await holds(rebuilt), [false, false])
  deepStrictEqual(await offsetsOf(replica(rebuilt)), await offsetsOf(replica(compacted)))
})

const offsetsOf = async (side: TopicSide) => (await dumpLog(side, 'state')).map(({ baseOffset }) => baseOffset)

function fail(): never {
  throw new Error('the mirror is not placed yet')
}
