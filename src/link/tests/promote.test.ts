/** Promote: nothing is missing when a mirror becomes writable, and while something is it says what. */

import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'

async function mirroring(...topics: string[]): Promise<EngineFixture> {
  const fixture = new EngineFixture()
  await fixture.start()
  await fixture.engine.createLink(linkRequest('west'), { validateOnly: false, validateLink: true })
  for (const name of topics) {
    fixture.source.addTopic(name, 1).partitions[0]?.append(batchAt(0, 3, { producerId: 9n }))
    await fixture.engine.createMirror('west', mirrorRequest(name))
  }
  await fixture.mirrorAll()
  return fixture
}

const sourceOf = (fixture: EngineFixture, topic: string) => {
  const partition = fixture.source.topics.get(topic)?.partitions[0]
  ok(partition)
  return partition
}

const promote = (fixture: EngineFixture, names: string[], more: { validateOnly?: boolean; together?: boolean } = {}) =>
  fixture.engine.alterMirrors('west', 'promote', { selection: { names }, validateOnly: false, ...more })

const status = (fixture: EngineFixture, topic: string) => fixture.engine.describeMirror('west', topic).status

const isWritable = (fixture: EngineFixture, topic: string) =>
  fixture.engine.writeStatus(fixture.cluster.topicNamed(topic)?.topicId ?? '', topic).kind === 'writable'

/** Long enough for a few rounds. */
async function later(fixture: EngineFixture, ms = 2000): Promise<void> {
  await fixture.settle()
  await fixture.clock.advance(ms)
  await fixture.settle()
}

test('a mirror that has everything stops at the high watermark of its source', async () => {
  const fixture = await mirroring('orders')
  const [row] = await promote(fixture, ['orders'])
  deepEqual([row?.errorCode, row?.partitions[0]?.waitingFor], [null, null])
  await later(fixture)
  const view = fixture.engine.describeMirror('west', 'orders')
  equal(view.status, 'STOPPED')
  equal(view.reason, 'stopped by promote')
  deepEqual(
    view.stopPoints.map(({ stopOffset, lastSourceEpoch }) => [stopOffset, lastSourceEpoch]),
    [[3, 0]],
  )
  equal(isWritable(fixture, 'orders'), true)
  equal(fixture.cluster.producerIdFloor, 9n)
  equal(fixture.cluster.topicNamed('orders')?.logs[0]?.leaderEpoch, 1)
  equal(
    (await promote(fixture, ['orders']))[0]?.errorMessage,
    "Topic 'orders' has already stopped its mirror from 'west'",
  )
  await fixture.engine.stop()
})

test('one that is behind mirrors on, says what it waits for, and stops when it has it', async () => {
  const fixture = await mirroring('orders')
  sourceOf(fixture, 'orders').append(batchAt(3, 4))
  const [dry] = await promote(fixture, ['orders'], { validateOnly: true })
  match(dry?.partitions[0]?.waitingFor ?? '', /^4 offsets behind the source/)
  equal(status(fixture, 'orders'), 'ACTIVE')
  await promote(fixture, ['orders'])
  await later(fixture)
  const view = fixture.engine.describeMirror('west', 'orders')
  equal(view.status, 'PENDING_STOPPED')
  match(view.reason ?? '', /^waiting for partition 0: 4 offsets behind/)
  equal(isWritable(fixture, 'orders'), false)
  await fixture.mirrorAll()
  await later(fixture)
  equal(status(fixture, 'orders'), 'STOPPED')
  equal(fixture.engine.describeMirror('west', 'orders').stopPoints[0]?.stopOffset, 7)
  await fixture.engine.stop()
})

test('an open transaction at the source is waited for', async () => {
  const fixture = await mirroring('orders')
  sourceOf(fixture, 'orders').openSince = 1
  await promote(fixture, ['orders'])
  await later(fixture)
  match(
    fixture.engine.describeMirror('west', 'orders').reason ?? '',
    /transaction at the source \(producer 9\) is open since offset 1/,
  )
  equal(isWritable(fixture, 'orders'), false)
  sourceOf(fixture, 'orders').openSince = undefined
  await later(fixture)
  equal(status(fixture, 'orders'), 'STOPPED')
  await fixture.engine.stop()
})

test('another topic of the name at the source, as long as the mirror, ends no promote', async () => {
  const fixture = await mirroring('orders')
  fixture.source.addTopic('orders', 1).partitions[0]?.append(batchAt(0, 3, { producerId: 9n }))
  const [row] = await promote(fixture, ['orders'])
  match(row?.partitions[0]?.waitingFor ?? '', /deleted and recreated/)
  await later(fixture)
  equal(isWritable(fixture, 'orders'), false)
  await fixture.engine.stop()
})

test('what the source gets between the two looks is not lost', async () => {
  const fixture = await mirroring('orders')
  let requested = 0
  const fetchedDuringSecondCheck: string[] = []
  await promote(fixture, ['orders'], { validateOnly: true })
  fixture.source.afterListOffsets = () => {
    requested++
    if (requested > 4) fetchedDuringSecondCheck.push(...fixture.source.fetched)
    // The request lists offsets twice, and so does each check of the promotion task. Append between its checks.
    if (requested === 4) sourceOf(fixture, 'orders').append(batchAt(3, 1))
  }
  await promote(fixture, ['orders'])
  await later(fixture, 100)
  equal(status(fixture, 'orders'), 'PENDING_STOPPED')
  ok(requested >= 6, `asked ${requested} times`)
  deepEqual(fetchedDuringSecondCheck, [])
  deepEqual(fixture.source.fetched, ['orders-0'], 'it is fetched again')
  await fixture.mirrorAll()
  await later(fixture)
  equal(status(fixture, 'orders'), 'STOPPED')
  equal(fixture.engine.describeMirror('west', 'orders').stopPoints[0]?.stopOffset, 4)
  await fixture.engine.stop()
})

test('a promote is refused while the source does not answer or the link is paused, and waits when that comes later', async () => {
  const fixture = await mirroring('orders')
  fixture.source.failure = { failure: 'tcp', message: 'connection refused' }
  const [refused] = await promote(fixture, ['orders'])
  equal(refused?.errorCode, 50003)
  equal(status(fixture, 'orders'), 'ACTIVE')
  fixture.source.failure = undefined
  const pause = { name: 'cluster.link.paused', operation: 'SET', value: 'true' } as const
  await fixture.engine.alterLinkConfigs('west', [pause], { validateOnly: false })
  match((await promote(fixture, ['orders']))[0]?.errorMessage ?? '', /is paused/)
  await fixture.engine.alterLinkConfigs('west', [{ ...pause, value: 'false' }], { validateOnly: false })
  sourceOf(fixture, 'orders').append(batchAt(3, 1))
  await promote(fixture, ['orders'])
  fixture.source.failure = { failure: 'tcp', message: 'connection refused' }
  await later(fixture)
  const { stateTransitionErrors: errors, reason } = fixture.engine.describeMirror('west', 'orders')
  deepEqual(
    errors.map(({ code, message }) => [code, message]),
    [['INTERNAL_ERROR', 'connection refused']],
  )
  equal(reason, 'waiting: connection refused')
  const since = errors[0]?.sinceMs
  await later(fixture)
  equal(fixture.engine.describeMirror('west', 'orders').stateTransitionErrors[0]?.sinceMs, since)
  fixture.source.failure = undefined
  await fixture.mirrorAll()
  await later(fixture)
  equal(status(fixture, 'orders'), 'STOPPED')
  deepEqual(fixture.engine.describeMirror('west', 'orders').stateTransitionErrors, [])
  await fixture.engine.stop()
})

test('a paused mirror is fetched again for its promote; failover ends a promote at once', async () => {
  const fixture = await mirroring('orders')
  const action = (name: 'pause' | 'failover') =>
    fixture.engine.alterMirrors('west', name, { selection: { names: ['orders'] }, validateOnly: false })
  await action('pause')
  sourceOf(fixture, 'orders').append(batchAt(3, 2))
  await promote(fixture, ['orders'])
  deepEqual(fixture.source.fetched, ['orders-0'])
  deepEqual(fixture.engine.describeMirror('west', 'orders').allowedActions, ['promote', 'failover', 'delete'])
  await action('failover')
  equal(status(fixture, 'orders'), 'STOPPED')
  equal(fixture.engine.describeMirror('west', 'orders').stopPoints[0]?.stopOffset, 3)
  await fixture.engine.stop()
})

// A failover once waited behind a promote, which waited for a source that did not answer.
test('a failover does not wait for a promote that waits for the source', async () => {
  const fixture = await mirroring('orders')
  const { promise, resolve } = Promise.withResolvers<void>()
  fixture.source.silence = promise
  const promoted = promote(fixture, ['orders'])
  await fixture.settle()
  const selection = { names: ['orders'] }
  await fixture.engine.alterMirrors('west', 'failover', { selection, validateOnly: false })
  equal(status(fixture, 'orders'), 'STOPPED')
  resolve()
  match((await promoted)[0]?.errorMessage ?? '', /already stopped/)
  await fixture.engine.stop()
})

test('topics promoted together become writable together, through a restart', async () => {
  const fixture = await mirroring('orders', 'payments')
  sourceOf(fixture, 'payments').append(batchAt(3, 2))
  await promote(fixture, ['orders', 'payments'], { together: true })
  await later(fixture)
  deepEqual([status(fixture, 'orders'), status(fixture, 'payments')], ['PENDING_STOPPED', 'PENDING_STOPPED'])
  await fixture.start()
  await later(fixture)
  deepEqual([isWritable(fixture, 'orders'), isWritable(fixture, 'payments')], [false, false])
  await fixture.mirrorAll()
  const before = fixture.process.effects.length
  await later(fixture)
  deepEqual([status(fixture, 'orders'), status(fixture, 'payments')], ['STOPPED', 'STOPPED'])
  ok(fixture.process.effects.length > before)
  await fixture.engine.stop()
})

test('a unit waits for a topic that cannot stop, and no longer when that one is failed over', async () => {
  const fixture = await mirroring('orders', 'payments')
  sourceOf(fixture, 'payments').append(batchAt(3, 2))
  await promote(fixture, ['orders', 'payments'], { together: true })
  await fixture.source.reportError({ kind: 'topic-id-changed', message: 'another topic', topicId: undefined } as never)
  await later(fixture)
  ok(['PENDING_STOPPED', 'FAILED'].includes(status(fixture, 'orders')))
  await fixture.engine.alterMirrors('west', 'failover', { selection: { names: ['payments'] }, validateOnly: false })
  await fixture.mirrorAll()
  await later(fixture)
  equal(status(fixture, 'payments'), 'STOPPED')
  await fixture.engine.stop()
})

test('a topic that has everything waits for one of its unit that has failed', async () => {
  const fixture = await mirroring('orders', 'payments')
  const damaged = batchAt(3, 1)
  damaged.writeUInt8(damaged.readUInt8(damaged.length - 1) ^ 1, damaged.length - 1)
  sourceOf(fixture, 'payments').append(damaged)
  await promote(fixture, ['orders', 'payments'], { together: true })
  await fixture.mirrorAll()
  equal(status(fixture, 'payments'), 'FAILED')
  await later(fixture)
  equal(status(fixture, 'orders'), 'PENDING_STOPPED')
  const waiting = fixture.engine.describeMirror('west', 'orders').reason
  match(waiting ?? '', /'payments', which must stop together with this topic, is FAILED/)
  await fixture.engine.alterMirrors('west', 'failover', { selection: { names: ['payments'] }, validateOnly: false })
  await later(fixture)
  equal(status(fixture, 'orders'), 'STOPPED')
  await fixture.engine.stop()
})

test('configs and partitions are brought in step before a mirror stops', async () => {
  const fixture = await mirroring('orders')
  fixture.source.topics.get('orders')?.configs.set('retention.ms', { value: '1000', overridden: true })
  // The fake destination does not have this config.
  const removed = { value: '5', overridden: true }
  fixture.source.topics.get('orders')?.configs.set('min.compaction.lag.ms', removed)
  fixture.source.growTopic('orders', 2)
  await promote(fixture, ['orders'])
  await later(fixture, 100)
  await fixture.mirrorAll()
  await later(fixture)
  equal(status(fixture, 'orders'), 'STOPPED')
  equal(fixture.cluster.topicNamed('orders')?.configs.get('retention.ms'), '1000')
  equal(fixture.engine.describeMirror('west', 'orders').numPartitions, 2)
  await fixture.engine.stop()
})

// The final syncs ran before the last check of the source, so a partition that was added in between was left out.
test('a promote does not pass while a source partition is missing, whenever it is added', async () => {
  for (let addedAt = 1; addedAt <= 6; addedAt++) {
    const fixture = await mirroring('orders')
    let requests = 0
    fixture.source.afterListOffsets = () => {
      if (++requests === addedAt) fixture.source.growTopic('orders', 2)
    }
    await promote(fixture, ['orders'])
    await later(fixture, 100)
    await fixture.mirrorAll()
    await later(fixture)
    deepEqual(
      [status(fixture, 'orders'), fixture.cluster.topicNamed('orders')?.partitions],
      ['STOPPED', 2],
      `${addedAt}`,
    )
    await fixture.engine.stop()
  }
})

test('dry runs and a failover name the source partitions that the mirror lacks', async () => {
  const fixture = await mirroring('orders', 'payments')
  fixture.source.growTopic('orders', 3)
  const missing = /partitions 1 to 2 of source topic "orders"/
  match(textsOf((await promote(fixture, ['orders'], { validateOnly: true }))[0]?.warnings).join(), missing)
  for (const validateOnly of [true, false]) {
    const selection = { names: ['orders', 'payments'] }
    const [orders, payments] = await fixture.engine.alterMirrors('west', 'failover', { selection, validateOnly })
    match(textsOf(orders?.warnings).join(), missing)
    ok(!textsOf(payments?.warnings).join().includes('leaves out'))
  }
  await fixture.engine.stop()
})

test('partitions that cannot be created hold a promote, and a failover names them without the source', async () => {
  const fixture = await mirroring('orders')
  fixture.cluster.growTopic = () => {
    throw new Error('too few brokers')
  }
  fixture.source.growTopic('orders', 2)
  await promote(fixture, ['orders'])
  await later(fixture)
  equal(status(fixture, 'orders'), 'PENDING_STOPPED')
  match(fixture.engine.describeMirror('west', 'orders').reason ?? '', /too few brokers/)
  fixture.source.failure = { failure: 'tcp', message: 'connection refused' }
  const request = { selection: { names: ['orders'] }, validateOnly: false }
  const [row] = await fixture.engine.alterMirrors('west', 'failover', request)
  match(textsOf(row?.warnings).join(), /leaves out partition 1 of source topic "orders"/)
  await fixture.engine.stop()
})
