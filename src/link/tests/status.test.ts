/** What a cluster publishes of its mirrors: always what the state says, through kills, and what others make of it. */

import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { ZERO_UUID } from '../../core/uuid.ts'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { buildBatch } from '../../kafka/protocol/batches/build-batch.ts'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import { published } from '../fakes/published-status.ts'
import type { StateRecord } from '../ports/index.ts'
import { statusTopicName } from '../remote/status/status-key.ts'
import { encodeStateKey, type StateKey } from '../state/records/state-key.ts'

const all = { validateOnly: false, validateLink: true }

async function mirroring(): Promise<EngineFixture> {
  const fixture = new EngineFixture()
  await fixture.start()
  fixture.source.addTopic('orders', 2)
  await fixture.engine.createLink(linkRequest('west'), all)
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  await publishes(fixture)
  return fixture
}

/** Long enough for a publication, and for what follows from it. */
async function publishes(fixture: EngineFixture): Promise<void> {
  await fixture.clock.advance(200)
  await fixture.settle()
}

const orders = (fixture: EngineFixture) => {
  const [record, ...others] = published(fixture).mirrorsNamed('orders')
  ok(record && others.length === 0)
  return record
}

test('a node publishes its cluster, its links and its mirrors with their chain and true configs', async () => {
  const fixture = await mirroring()
  const contents = published(fixture)
  equal(contents.clusterId, 'destination-cluster')
  deepEqual(
    contents.links().map(({ name, mode, remoteClusterId }) => ({ name, mode, remoteClusterId })),
    [{ name: 'west', mode: 'DESTINATION', remoteClusterId: 'source-cluster' }],
  )
  const { state, chain, chainEnd, configs, partitions, topicId } = orders(fixture)
  deepEqual({ state, chainEnd, partitions }, { state: 'ACTIVE', chainEnd: 'origin', partitions: 2 })
  equal(topicId, fixture.cluster.topicNamed('orders')?.topicId)
  const sourceTopicId = fixture.source.topics.get('orders')?.topicId
  deepEqual(chain, [{ clusterId: 'source-cluster', topic: 'orders', topicId: sourceTopicId }])
  const retention = configs.find(({ name }) => name === 'retention.ms')
  deepEqual(retention, { name: 'retention.ms', value: '604800000', overridden: false })
  await fixture.engine.stop()
})

test('configs that change are published, and nothing is written when nothing changes', async () => {
  const fixture = await mirroring()
  fixture.source.topics.get('orders')?.configs.set('retention.ms', { value: '1000', overridden: true })
  for (let second = 0; second < 20; second++) {
    await fixture.clock.advance(1000)
    await fixture.settle()
  }
  equal(orders(fixture).configs.find(({ name }) => name === 'retention.ms')?.value, '1000')
  const count = fixture.cluster.statusRecords.length
  await fixture.clock.advance(60_000)
  await fixture.settle()
  equal(fixture.cluster.statusRecords.length, count)
  await fixture.engine.stop()
})

test('a stopped mirror is published with its stop points and source epochs, and goes with its link', async () => {
  const fixture = await mirroring()
  fixture.source.topics.get('orders')?.partitions[0]?.append(batchAt(0, 3, { epoch: 0 }), batchAt(3, 2, { epoch: 4 }))
  await fixture.mirrorAll()
  await fixture.engine.alterMirrors('west', 'failover', { selection: { names: ['orders'] }, validateOnly: false })
  await publishes(fixture)
  const { state, topicId, configs } = orders(fixture)
  deepEqual({ state, configs }, { state: 'STOPPED', configs: [] })
  deepEqual(
    published(fixture)
      .stopPoints(topicId)
      .map(({ partition, stopOffset, lastSourceEpoch, sourceEpochs }) => ({
        partition,
        stopOffset,
        lastSourceEpoch,
        sourceEpochs,
      })),
    [
      {
        partition: 0,
        stopOffset: 5,
        lastSourceEpoch: 4,
        sourceEpochs: [
          { epoch: 0, firstOffset: 0 },
          { epoch: 4, firstOffset: 3 },
        ],
      },
      { partition: 1, stopOffset: 0, lastSourceEpoch: undefined, sourceEpochs: [] },
    ],
  )
  await fixture.engine.deleteLink('west', { force: false, validateOnly: false })
  await publishes(fixture)
  deepEqual([published(fixture).links(), published(fixture).mirrorsNamed('orders')], [[], []])
  deepEqual(published(fixture).stopPoints(topicId), [])
  await fixture.engine.stop()
})

test('killed between the record of the state and that of the status, the next start publishes what holds', async () => {
  const outcomes = new Set<string>()
  for (const side of ['before', 'after'] as const)
    for (let at = 0; at < 12; at++) {
      const fixture = await mirroring()
      fixture.process.planCrash({ at, side })
      const selection = { names: ['orders'] }
      await fixture.engine.alterMirrors('west', 'pause', { selection, validateOnly: false }).catch(() => {})
      await publishes(fixture)
      outcomes.add(`${fixture.process.effects.at(-1)}, published ${orders(fixture).state}`)
      const wasKilled = fixture.process.killed
      await fixture.start()
      await publishes(fixture)
      equal(orders(fixture).state, fixture.engine.describeMirror('west', 'orders').status)
      await fixture.engine.stop()
      if (!wasKilled) break
    }
  ok(
    outcomes.has('append status, published ACTIVE') && outcomes.has('append status, published PAUSED'),
    [...outcomes].join(),
  )
})

test('a status topic that cannot be written holds up nothing and is written later', async () => {
  const fixture = await mirroring()
  fixture.process.failNext('append status', new Error('the disk is full'))
  await fixture.engine.alterMirrors('west', 'pause', { selection: { names: ['orders'] }, validateOnly: false })
  await publishes(fixture)
  equal(orders(fixture).state, 'ACTIVE')
  equal(fixture.engine.describeMirror('west', 'orders').status, 'PAUSED')
  fixture.process.failNext('append status', undefined)
  await fixture.clock.advance(11_000)
  await fixture.settle()
  equal(orders(fixture).state, 'PAUSED')
  await fixture.engine.stop()
})

test('what another version publishes stays, and what is about unreadable state is not taken back', async () => {
  const fixture = await mirroring()
  const keyOfOther: StateKey = { kind: 40, scope: orders(fixture).linkId, name: 'later', partition: -1 }
  fixture.cluster.statusRecords.push({ key: encodeStateKey(keyOfOther), value: Buffer.from('of a later version') })
  // The state of the mirror is written anew by a later version, which this one cannot read at its start.
  const isMirror = ({ key, value }: StateRecord) => value !== null && key.readInt16BE(0) === 2
  for (const [index, record] of fixture.cluster.stateRecords.entries()) {
    if (!isMirror(record)) continue
    const newer = Buffer.from(record.value ?? [])
    newer.writeInt16BE(99)
    fixture.cluster.stateRecords[index] = { key: record.key, value: newer }
  }
  await fixture.start()
  await publishes(fixture)
  equal(orders(fixture).state, 'ACTIVE')
  equal(
    fixture.cluster.statusRecords.some(({ key, value }) => value === null && key.readInt16BE(0) === 40),
    false,
  )
  await fixture.engine.stop()
})

/** Lets the source of `fixture` publish what `remote` does, under the source's cluster id. */
function showStatus(fixture: EngineFixture, remote: EngineFixture): void {
  const [partition] = fixture.source.addTopic(statusTopicName, 1).partitions
  const records = remote.cluster.statusRecords.map(({ key, value }, offsetDelta) => ({
    offsetDelta,
    timestamp: 1n,
    key,
    value,
  }))
  partition?.append(buildBatch({ records }))
}

test('a chain is told on by who mirrors a mirror, and configs come from what is published', async () => {
  const first = await mirroring()
  first.source.topics.get('orders')?.configs.set('retention.ms', { value: '1000', overridden: true })
  for (let period = 0; period < 100; period++) await publishes(first)
  const second = new EngineFixture()
  await second.start()
  second.source.clusterId = 'destination-cluster'
  showStatus(second, first)
  const topic = second.source.addTopic('orders', 2)
  topic.topicId = orders(first).topicId
  topic.configs.set('retention.ms', { value: '-1', overridden: true })
  // The second cluster of this test would have the id of its source.
  Object.assign(second.cluster, { clusterId: 'third-cluster' })
  await second.start()
  await second.engine.createLink(linkRequest('chain'), all)
  const { warnings } = await second.engine.createMirror('chain', mirrorRequest('orders'))
  deepEqual(textsOf(warnings), [], 'the chain ends at plain Kafka')
  await publishes(second)
  deepEqual(
    orders(second).chain.map(({ clusterId }) => clusterId),
    ['destination-cluster', 'source-cluster'],
  )
  deepEqual(
    Object.fromEntries(second.cluster.topicNamed('orders')?.configs ?? []),
    { 'retention.ms': '1000' },
    'not the parked -1',
  )
  await first.engine.stop()
  await second.engine.stop()
})

test('a loop that comes to be later is told by the task, and a mirror that would close one is refused', async () => {
  const second = new EngineFixture()
  Object.assign(second.cluster, { clusterId: 'source-cluster' })
  second.source.clusterId = 'destination-cluster'
  await second.start()
  second.source.addTopic('orders', 2).topicId = ZERO_UUID
  await second.engine.createLink(linkRequest('back'), all)
  // Nothing is published yet when it is created.
  second.source.addTopic('__lockstep_status', 1)
  const { warnings } = await second.engine.createMirror('back', mirrorRequest('orders'))
  match(textsOf(warnings).join(), /Not checked for loops: the remote cluster publishes no __lockstep_status/)
  const task = () => second.engine.describeLink('back').tasks.find(({ name }) => name === 'ChainCheck')
  const first = new EngineFixture()
  await first.start()
  first.source.addTopic('orders', 2).topicId = second.cluster.topicNamed('orders')?.topicId ?? ZERO_UUID
  await first.engine.createLink(linkRequest('there'), all)
  await first.engine.createMirror('there', mirrorRequest('orders'))
  await publishes(first)
  showStatus(second, first)
  await second.clock.advance(70_000)
  await second.settle()
  equal(task()?.state, 'IN_ERROR')
  match(task()?.errors[0]?.message ?? '', /orders is in a mirror loop with no writable topic/)
  const shown = second.engine.describeMirror('back', 'orders')
  equal(shown.status, 'ACTIVE')
  match(shown.reason ?? '', /is in a mirror loop/)
  await publishes(second)
  equal(orders(second).chainEnd, 'loop')
  second.cluster.deleteTopic('orders')
  await second.settle()
  await rejects(
    second.engine.createMirror('back', mirrorRequest('orders')),
    /would be a mirror of itself: its source is a mirror of orders of cluster source-cluster/,
  )
  await first.engine.alterMirrors('there', 'failover', { selection: { names: ['orders'] }, validateOnly: false })
  await publishes(first)
  showStatus(second, first)
  deepEqual(
    textsOf((await second.engine.createMirror('back', mirrorRequest('orders'))).warnings).filter(text =>
      /loops/.test(text),
    ),
    [],
  )
  await first.engine.stop()
  await second.engine.stop()
})

// Each of two clusters made mirrors of the other's mirrors that were created, and not published, a moment ago.
test('with a prefix what is new at a cluster with links is mirrored once it can be told from a mirror', async () => {
  const first = await mirroring()
  const second = new EngineFixture()
  Object.assign(second.cluster, { clusterId: 'third-cluster' })
  second.source.clusterId = 'destination-cluster'
  await second.start()
  showStatus(second, first)
  second.source.addTopic('young', 1)
  const configs = {
    'cluster.link.prefix': 'p-',
    'auto.create.mirror.topics.enable': 'true',
    'auto.create.mirror.topics.filters':
      '{"topicFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}',
  }
  await second.engine.createLink(linkRequest('east', configs), all)
  await second.settle()
  const names = () => second.engine.listMirrors({ link: 'east', status: undefined }).map(view => view.mirrorTopicName)
  deepEqual(names(), [])
  await second.clock.advance(10_000)
  await second.settle()
  deepEqual(names(), [])
  await second.clock.advance(10_000)
  await second.settle()
  deepEqual(names(), ['p-young'])
  await first.engine.stop()
  await second.engine.stop()
})
