/**
 * Mirrors among brokers that others write through: the fence is configuration that has to be kept, and taken off
 * without touching what clients write then.
 */

import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import { decodeStatusRecord } from '../remote/status/status-codec.ts'
import { StatusContents } from '../remote/status/status-contents.ts'

const overridden = new Map([
  ['max.message.bytes', '78'],
  ['retention.ms', '-1'],
])

async function fencedMirror(
  configs: Record<string, string> = {},
  fixture = new EngineFixture(),
): Promise<EngineFixture> {
  fixture.cluster.fence.override(overridden)
  await fixture.start()
  await fixture.engine.createLink(linkRequest('west', configs), { validateOnly: false, validateLink: true })
  const topic = fixture.source.addTopic('orders', 2)
  topic.configs.set('max.message.bytes', { value: '5000', overridden: true })
  topic.configs.set('retention.ms', { value: '1000', overridden: true })
  for (const partition of topic.partitions) partition.append(batchAt(0, 3, { producerId: 9n }))
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  await fixture.mirrorAll()
  return fixture
}

function topicOf(fixture: EngineFixture) {
  const topic = fixture.cluster.topicNamed('orders')
  ok(topic)
  return topic
}

const view = (fixture: EngineFixture) => fixture.engine.describeMirror('west', 'orders')
const action = (fixture: EngineFixture, name: 'failover' | 'promote' | 'pause', more = {}) =>
  fixture.engine.alterMirrors('west', name, { selection: { names: ['orders'] }, validateOnly: false, ...more })

async function later(fixture: EngineFixture, ms = 2000): Promise<void> {
  for (let round = 0; round < 4; round++) {
    await fixture.settle()
    await fixture.clock.advance(ms / 4)
  }
  await fixture.settle()
}

test('a mirror is created with the values of the fence, and what they are meant to be is shown and published', async () => {
  const fixture = await fencedMirror()
  const { topicId, configs } = topicOf(fixture)
  deepEqual([configs.get('max.message.bytes'), configs.get('retention.ms')], ['78', '-1'])
  deepEqual([...(fixture.engine.fences.trueConfigs(topicId) ?? [])].sort(), [
    ['max.message.bytes', '5000'],
    ['retention.ms', '1000'],
  ])
  await later(fixture, 20_000)
  const contents = new StatusContents()
  for (const record of fixture.cluster.statusRecords) contents.apply(decodeStatusRecord(record))
  const [mirror] = contents.mirrorsNamed('orders')
  const published = new Map(mirror?.configs.map(({ name, value }) => [name, value]))
  deepEqual([published.get('max.message.bytes'), published.get('retention.ms')], ['5000', '1000'])
  await fixture.engine.stop()
})

test('a config that the source changes changes what holds after the fence, not the fence', async () => {
  const fixture = await fencedMirror()
  const { topicId } = topicOf(fixture)
  fixture.source.topics.get('orders')?.configs.set('max.message.bytes', { value: '1048588', overridden: false })
  fixture.source.topics.get('orders')?.configs.set('retention.ms', { value: '2000', overridden: true })
  await later(fixture, 12_000)
  equal(topicOf(fixture).configs.get('max.message.bytes'), '78')
  deepEqual(fixture.engine.fences.trueConfigs(topicId)?.get('max.message.bytes'), '1048588')
  deepEqual(fixture.engine.fences.trueConfigs(topicId)?.get('retention.ms'), '2000')
  await action(fixture, 'failover')
  // This node's default stays an override: the brokers that lead the topic now can have another default.
  deepEqual(Object.fromEntries(topicOf(fixture).configs), {
    'max.message.bytes': '1048588',
    'retention.bytes': '-1',
    'retention.ms': '2000',
  })
  equal(fixture.engine.fences.trueConfigs(topicId), undefined)
  await fixture.engine.stop()
})

test('a failover tells what the retention that is meant would delete, not that of the fence', async () => {
  const fixture = await fencedMirror()
  for (const log of topicOf(fixture).logs) log.bytesAtRisk = 1000
  const [row] = await action(fixture, 'failover', { validateOnly: true })
  equal(row?.retentionBytesAtRisk, 2000)
  const [kept] = await action(fixture, 'failover', { validateOnly: true, keepRetention: true })
  equal(kept?.retentionBytesAtRisk, 0)
  await fixture.engine.stop()
})

test('a fence that somebody changes is restored at once, counted and told', async () => {
  const fixture = await fencedMirror()
  const { topicId } = topicOf(fixture)
  fixture.cluster.fence.disturb(topicId, new Map([['max.message.bytes', '1000000']]))
  await fixture.settle()
  equal(topicOf(fixture).configs.get('max.message.bytes'), '78')
  equal(fixture.engine.incidentCounts().get('fence_changed'), 1)
  const [entry] = fixture.engine.describeHistory('west', 'orders')
  deepEqual([entry?.event, entry?.reason, entry?.state], ['fence_changed', 'restored: max.message.bytes', 'ACTIVE'])
  await fixture.engine.stop()
})

test('a config that follows the source is taken back at once when somebody changes it, counted and told', async () => {
  const fixture = await fencedMirror()
  const { topicId } = topicOf(fixture)
  fixture.source.topics.get('orders')?.configs.set('cleanup.policy', { value: 'compact', overridden: true })
  await later(fixture, 6000)
  fixture.cluster.fence.disturb(topicId, new Map([['cleanup.policy', 'delete']]))
  await fixture.settle()
  equal(topicOf(fixture).configs.get('cleanup.policy'), 'compact')
  equal(fixture.engine.incidentCounts().get('config_changed'), 1)
  const [entry] = fixture.engine.describeHistory('west', 'orders')
  deepEqual([entry?.event, entry?.reason], ['config_changed', 'restored: cleanup.policy'])

  // The source's own changes are nobody's incident, and a paused mirror is left as it is.
  fixture.source.topics.get('orders')?.configs.set('cleanup.policy', { value: 'delete', overridden: false })
  await later(fixture, 6000)
  equal(topicOf(fixture).configs.get('cleanup.policy'), 'delete')
  await action(fixture, 'pause')
  fixture.cluster.fence.disturb(topicId, new Map([['cleanup.policy', 'compact']]))
  await fixture.settle()
  equal(topicOf(fixture).configs.get('cleanup.policy'), 'compact')
  equal(fixture.engine.incidentCounts().get('config_changed'), 1)
  await fixture.engine.stop()
})

test('what changes while no coordinator is there is restored by the next one', async () => {
  const fixture = await fencedMirror()
  const { topicId } = topicOf(fixture)
  fixture.process.kill()
  fixture.cluster.fence.forget()
  fixture.cluster.fence.disturb(topicId, new Map([['retention.ms', '5']]))
  await fixture.start()
  equal(topicOf(fixture).configs.get('retention.ms'), '-1')
  equal(fixture.engine.incidentCounts().get('fence_changed'), 1)
  await fixture.engine.stop()
})

test('partitions that somebody moved to other brokers are given up: the mirror fails, and its fence is left as they want it', async () => {
  const fixture = await fencedMirror()
  const { topicId, logs } = topicOf(fixture)
  fixture.cluster.fence.takenAway.add(`${topicId}/0`).add(`${topicId}/1`)
  fixture.cluster.fence.disturb(topicId, new Map([['max.message.bytes', '1000000']]))
  await fixture.settle()
  equal(topicOf(fixture).configs.get('max.message.bytes'), '1000000')
  equal(view(fixture).status, 'FAILED')
  match(view(fixture).reason ?? '', /reassigned away from the Lockstep nodes/)
  // A client of theirs has begun a transaction: the end of the mirror is none of its business.
  logs[0]?.append(batchAt(3, 1, { producerId: 500n, transactional: true }))
  const [row] = await action(fixture, 'failover')
  equal(row?.errorCode, null)
  deepEqual(textsOf(row?.warnings), [
    'the mirror has failed, so the last known lag omits the records that the source received since',
    "2 of 2 partitions of 'orders' were reassigned away from the Lockstep nodes. Their logs are left unchanged",
    'the kill switch or an operator has already released the topic, so its configs and ACLs are left unchanged',
  ])
  equal(view(fixture).status, 'STOPPED')
  equal(logs[0]?.openTransactions().length, 1)
  await fixture.engine.stop()
})

test('a promote waits for what a release needs, and a dry run says it', async () => {
  const fixture = await fencedMirror()
  fixture.cluster.fence.blockers.set(1, '1 of 2 in-sync brokers')
  fixture.cluster.fence.warnings = ['broker 3 does not answer']
  const [dry] = await action(fixture, 'promote', { validateOnly: true })
  deepEqual(
    dry?.partitions.map(row => row.waitingFor),
    [null, '1 of 2 in-sync brokers'],
  )
  deepEqual(textsOf(dry?.warnings), ['broker 3 does not answer'])
  await action(fixture, 'promote')
  await later(fixture)
  equal(view(fixture).reason, 'waiting for partition 1: 1 of 2 in-sync brokers')
  fixture.cluster.fence.blockers.clear()
  await later(fixture)
  deepEqual([view(fixture).status, view(fixture).reason], ['STOPPED', 'stopped by promote; broker 3 does not answer'])
  await fixture.engine.stop()
})

test('a node that goes on with a release does not touch what clients have written since', async () => {
  for (const side of ['before', 'after'] as const) {
    const fixture = await fencedMirror()
    const { logs } = topicOf(fixture)
    fixture.process.planCrashAt('hand over', side)
    await action(fixture, 'failover').catch(() => {})
    equal(fixture.process.killed, true)
    const client = batchAt(3, 1, { producerId: 500n, transactional: true })
    for (const log of logs) {
      log.append(client)
      log.flushedOffset = log.logEndOffset
    }
    await fixture.start()
    await later(fixture)
    equal(view(fixture).status, 'STOPPED')
    for (const log of logs) equal(log.openTransactions().length, 1, 'the transaction of the client goes on')
    deepEqual(
      view(fixture).stopPoints.map(({ stopOffset }) => stopOffset),
      [3, 3],
    )
    equal(topicOf(fixture).configs.get('max.message.bytes'), '5000')
    await fixture.engine.stop()
  }
})

test('which leader epochs a mirror was appended in is known before it is, and only of mirrors', async () => {
  const fixture = await fencedMirror()
  const { topicId, logs } = topicOf(fixture)
  const led = (partition: number) => {
    const leadership = fixture.engine.fences.leadershipOf(topicId, { topic: 'orders', partition })
    return leadership.kind === 'mirror' ? [...leadership.ledEpochs] : leadership.kind
  }
  deepEqual(led(0), [0])
  if (logs[0]) logs[0].leaderEpoch = 4
  fixture.source.topics.get('orders')?.partitions[0]?.append(batchAt(3, 1))
  await fixture.mirrorAll()
  deepEqual([led(0), led(1)], [[0, 4], [0]])
  await action(fixture, 'failover')
  equal(led(0), 'ordinary')
  await fixture.engine.stop()
})

test('a topic is mirroring while its mirror is active or paused, not once it stops', async () => {
  const fixture = await fencedMirror()
  const { topicId } = topicOf(fixture)
  const isMirroring = () => fixture.engine.fences.isMirroring(topicId)
  equal(isMirroring(), true)
  await action(fixture, 'pause')
  equal(isMirroring(), true)
  await action(fixture, 'failover')
  equal(isMirroring(), false)
  await fixture.engine.stop()
})

test('an engine that stops interrupts a handover that waits, and the next one completes the failover', async t => {
  const fixture = new EngineFixture()
  const { cluster } = fixture
  const interrupted = Promise.withResolvers<never>()
  const prepare = t.mock.fn(() => interrupted.promise)
  const interrupt = () => interrupted.reject(new Error('this node is stopping'))
  const destinationOf = cluster.destination.bind(cluster)
  const waiting = t.mock.method(cluster, 'destination', (process: typeof fixture.process) => {
    const destination = destinationOf(process)
    Object.assign(destination.handOver, { prepare, interrupt })
    return destination
  })
  await fencedMirror({}, fixture)
  const failover = Promise.allSettled([action(fixture, 'failover')])
  await later(fixture)
  equal(prepare.mock.callCount(), 1)
  await fixture.engine.stop()
  await failover
  waiting.mock.restore()
  await fixture.start()
  await later(fixture)
  equal(topicOf(fixture).configs.get('max.message.bytes'), '5000')
  await fixture.engine.stop()
})

test('the deletion of a link reports the warnings of its failovers, whichever caller makes them', async () => {
  const fixture = await fencedMirror()
  fixture.cluster.fence.warnings = ['it keeps a config']
  const deletions = [1, 2].map(() => fixture.engine.deleteLink('west', { force: true, validateOnly: false }))
  for (const { warnings } of await Promise.all(deletions))
    deepEqual(
      textsOf(warnings).filter(text => text.includes('keeps a config')),
      ['orders: it keeps a config'],
    )
  await fixture.engine.stop()
})

test('a failover and its dry run say that the lag is outdated if the source does not respond', async t => {
  const fixture = await fencedMirror()
  t.after(() => fixture.engine.stop())
  deepEqual(textsOf((await action(fixture, 'failover', { validateOnly: true }))[0]?.warnings), [])
  fixture.source.requestFailure = { failure: 'tcp', message: 'timed out' }
  for (const validateOnly of [true, false])
    match(
      String(textsOf((await action(fixture, 'failover', { validateOnly }))[0]?.warnings)),
      /lag is as of its last response/,
    )
})
