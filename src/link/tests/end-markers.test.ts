/** A group that had read every record had a lag after the stop, because the handover ends a partition with markers. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import { FakeMirrorLog } from '../fakes/fake-mirror-log.ts'
import { commitAtSource, here, round, syncing } from '../fakes/groups-fixture.ts'

/** The mirror has offsets 0 to 4 of a producer that gets a reset marker. Group `done` has read them. */
async function setUp(t: TestContext) {
  const fixture = new EngineFixture()
  t.after(() => fixture.engine.stop())
  fixture.cluster.fence.override(new Map([['max.message.bytes', '78']]))
  fixture.cluster.brokerProducerIdEnd = 1000n
  await fixture.start()
  await fixture.engine.createLink(linkRequest('west', syncing), { validateOnly: false, validateLink: true })
  fixture.source.addTopic('orders', 1).partitions[0]?.append(batchAt(0, 5, { producerId: 4n }))
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  await fixture.mirrorAll()
  commitAtSource(fixture, 'done', { 'orders/0': 5 })
  await round(fixture)
  const log = fixture.cluster.topicNamed('orders')?.logs[0]
  ok(log)
  log.flushedOffset = log.logEndOffset
  const alter = async (action: 'promote' | 'failover', validateOnly = false) => {
    const [row] = await fixture.engine.alterMirrors('west', action, { selection: { names: ['orders'] }, validateOnly })
    return row?.warnings?.flatMap(({ code, message }) => (code === 'ENDS_WITH_MARKER' ? message : [])).join() ?? ''
  }
  return { fixture, log, alter }
}

for (const action of ['promote', 'failover'] as const)
  test(`a ${action} moves the groups that have read every record past its markers, and warns of readers`, async t => {
    const { fixture, log, alter } = await setUp(t)
    for (const group of ['moved', 'foreign']) commitAtSource(fixture, group, { 'orders/0': 5 })
    commitAtSource(fixture, 'behind', { 'orders/0': 4 })
    fixture.source.shareGroups?.set('workers', new Map([['orders/0', 5]]))
    fixture.cluster.commit('foreign', [{ topic: 'orders', partition: 0, offset: 5, metadata: 'of foreign' }])
    await round(fixture)
    await fixture.engine.moveGroup('west', 'moved')
    for (const validateOnly of [true, false])
      match(await alter(action, validateOnly), /partition 0 .*waits for a record/)
    await round(fixture)
    equal(log.logEndOffset, 6)
    deepEqual(
      ['done', 'moved', 'behind', 'foreign'].map(group => here(fixture, group)['orders/0']),
      [6, 6, 4, 5],
    )
    equal(fixture.cluster.groups.get('done')?.offsets.get('orders/0')?.metadata, 'of done')
    equal(fixture.cluster.shareGroups.get('workers')?.offsets.get('orders/0')?.offset, 6)
  })

test('a stop that crashes before the commit still moves the group', async t => {
  const { fixture, log, alter } = await setUp(t)
  fixture.source.failure = { failure: 'tcp', message: 'connection refused' }
  fixture.process.planCrashAt('commit group offsets', 'before')
  await alter('failover')
  deepEqual([log.logEndOffset, here(fixture, 'done')], [6, { 'orders/0': 5 }])
  log.flushedOffset = log.logEndOffset
  await fixture.start()
  await round(fixture)
  deepEqual(here(fixture, 'done'), { 'orders/0': 6 })
})

test('a group is not moved past a record', async t => {
  const { fixture, log, alter } = await setUp(t)
  t.mock.method(FakeMirrorLog.prototype, 'readBatches', async () => batchAt(5, 1))
  await alter('failover')
  deepEqual([log.logEndOffset, here(fixture, 'done')], [6, { 'orders/0': 5 }])
})

test('a log that cannot be read leaves the group where it is, and the stop says so', async t => {
  const { fixture, alter } = await setUp(t)
  t.mock.method(FakeMirrorLog.prototype, 'readBatches', async () => Buffer.alloc(0))
  match(await alter('failover'), /could not be moved past the last markers.*done \(offset 5 cannot be read\)/)
  deepEqual(
    [fixture.engine.describeMirror('west', 'orders').status, here(fixture, 'done')],
    ['STOPPED', { 'orders/0': 5 }],
  )
})
