/** What a source can lose or gain behind a consistency set, and how the set keeps that out of its cut. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { SETS_KEY } from '../config/consistency-configs.ts'
import { membersOf } from '../consistency/set-members.ts'
import { INVOICES, ORDERS, SetFixture, storedCut, withSet } from '../fakes/set-fixture.ts'
import { offsetsPlace } from '../fakes/source-writer.ts'
import { DesiredState } from '../state/desired-state.ts'
import { decodeStateRecord, mirrorStateRecord } from '../state/records/record-codec.ts'
import { withHistory } from '../state/transition.ts'

const COMMITS = offsetsPlace('billing')

async function start(t: TestContext, configs?: Record<string, string>) {
  const fixture = await SetFixture.start(configs)
  t.after(() => fixture.engine.stop())
  return fixture
}

function flush({ cluster }: SetFixture, ...topics: string[]) {
  for (const log of topics.flatMap(topic => cluster.topicNamed(topic)?.logs ?? [])) log.flushedOffset = log.logEndOffset
}

const setSets = ({ engine }: SetFixture, value: string) =>
  engine.alterLinkConfigs('west', [{ name: SETS_KEY, value, operation: 'SET' }], { validateOnly: false })

async function assertFailsOverAt(fixture: SetFixture, ends: number[], topics?: string[]) {
  for (const validateOnly of [true, false])
    for (const row of await fixture.failOver({ validateOnly }, topics)) equal(row.consistency?.isConsistent, true)
  deepEqual([fixture.ends('logEndOffset'), fixture.offsetOf()], [ends, ends[0]])
}

test('a torn cut is not refilled with the records of another leader', async t => {
  const fixture = await start(t)
  flush(fixture, 'invoices')
  fixture.work(5)
  await fixture.pass(5)
  flush(fixture, 'orders')
  fixture.writer.log(INVOICES).truncateTo(11)
  fixture.work(2)
  fixture.work(2)
  fixture.source.stalled.add('orders')
  await fixture.start()
  await fixture.pass(8)
  deepEqual([fixture.set.state, fixture.ends('logEndOffset')], ['NO_CUT', [15, 17]])
  equal((await fixture.failOver())[0]?.consistency?.isConsistent, false)
})

/** Each leaves the cut after 10 orders, and no mirror fails. */
const elections: Record<string, (fixture: SetFixture) => Promise<unknown>> = {
  'offsets 11 to 16 of invoices-1': async fixture => {
    fixture.source.stalled.add('invoices')
    fixture.work(5)
    await fixture.pass(4)
    fixture.writer.log(INVOICES).truncateTo(11)
    fixture.work(8)
    fixture.source.stalled.clear()
  },
  'offsets 0 to 3 of __consumer_offsets-1': async ({ writer }) => writer.log(COMMITS).truncateTo(0),
  'offsets 0 to 10 of invoices-1': async ({ engine, writer }) => {
    await engine.alterMirrors('west', 'pause', { selection: { names: ['invoices'] }, validateOnly: false })
    writer.log(INVOICES).truncateTo(0)
  },
}
for (const [lost, elect] of Object.entries(elections))
  test(`the cut stays, also after a restart, if the source loses ${lost}`, async t => {
    const fixture = await start(t)
    await elect(fixture)
    await fixture.pass(5)
    flush(fixture, 'orders', 'invoices')
    await fixture.start()
    fixture.work(1)
    await fixture.pass(10)
    match(fixture.set.reason ?? '', new RegExp(`has lost ${lost} in an unclean election`))
    ok(fixture.engine.describeMirror('west', 'orders').health.reasons.some(({ code }) => code === 'CUT_STALLED'))
    await assertFailsOverAt(fixture, [10, 11])
  })

test('the cut stays if the source loses a commit between two listings of its topics', async t => {
  const fixture = await start(t, withSet(['orders', 'invoices*']))
  fixture.source.addTopic('other', 10_000)
  await fixture.pass(1)
  fixture.work(5)
  await fixture.pass(2)
  fixture.writer.log(COMMITS).truncateTo(2)
  await fixture.pass(15)
  await assertFailsOverAt(fixture, [10, 11])
})

test('the cut stays if the source loses records between two readings of a round', async t => {
  const fixture = await start(t, { 'consumer.offset.rewind.max.ms': '0' })
  fixture.source.stalled.add('invoices')
  fixture.work(5)
  let requests = 0
  fixture.source.afterListOffsets = () => {
    if (++requests === 6) fixture.writer.log(INVOICES).truncateTo(11)
  }
  await fixture.pass(5)
  fixture.source.stalled.clear()
  await fixture.pass(5)
  await assertFailsOverAt(fixture, [10, 11])
})

test('the cut stays if the source has lost commits of its group while the node was down', async t => {
  const fixture = await start(t)
  fixture.work(5)
  await fixture.pass(5)
  flush(fixture, 'orders', 'invoices')
  fixture.writer.log(COMMITS).truncateTo(4)
  fixture.source.groups.get('billing')?.set('orders/1', { offset: 10, metadata: '' })
  await fixture.start()
  await fixture.pass(10)
  match(fixture.set.reason ?? '', /has lost offsets 4 to 5 of __consumer_offsets-1/)
  await assertFailsOverAt(fixture, [15, 17])
})

test('the cut advances after a clean election, and after an unclean one once the set is renamed', async t => {
  const fixture = await start(t)
  for (const place of [INVOICES, COMMITS]) fixture.writer.log(place).leaderEpoch++
  fixture.work(5)
  await fixture.pass(8)
  deepEqual([fixture.set.reason, fixture.ends('visibleEnd')], [null, [15, 17]])
  fixture.writer.log(COMMITS).truncateTo(2)
  await fixture.pass(3)
  match(fixture.set.reason ?? '', /rename the set/)
  await setSets(fixture, withSet()[SETS_KEY].replace('shop', 'store'))
  fixture.work(1)
  await fixture.pass(12)
  await assertFailsOverAt(fixture, [16, 19])
})

test('an offset that has expired at the source ends the cut, and the group has none here either', async t => {
  const fixture = await start(t, { 'consumer.offset.sync.ms': '1000' })
  fixture.source.groups.get('billing')?.delete('orders/1')
  fixture.writer.log(COMMITS).leaderEpoch++
  await fixture.pass(10)
  match(fixture.set.reason ?? '', /"billing" in orders-1 has expired or was deleted/)
  deepEqual([(await fixture.failOver())[0]?.consistency?.isConsistent, fixture.offsetOf()], [false, undefined])
})

for (const partitions of [1, 10_000])
  test(`no cut has a transaction that wrote to a new topic of its prefix, beside ${partitions} partitions`, async t => {
    const fixture = await start(t)
    fixture.source.addTopic('other', partitions)
    await setSets(fixture, withSet(['orders', 'invoices*'])[SETS_KEY])
    await fixture.pass(2)
    fixture.source.addTopic('invoices-changelog', 1)
    fixture.writer.write({ topic: 'invoices-changelog', partition: 0 }, 5, { id: 7, epoch: 1 })
    fixture.work(5)
    for (let second = 0; second < 10; second++) {
      await fixture.pass(1)
      if (storedCut(fixture.cluster)) equal(fixture.ends('visibleEnd')[1], 11)
    }
    match(fixture.set.reason ?? '', /does not mirror these source topics of the set: invoices-changelog/)
  })

test("a reset of the group ends the cut only once, although another application's transaction stays open", async t => {
  const fixture = await start(t)
  fixture.writer.write(COMMITS, [{ ...ORDERS, group: 'other', offset: 1 }], { id: 99, epoch: 0 })
  fixture.work(5)
  fixture.writer.write(COMMITS, [{ ...ORDERS, group: 'billing', offset: 12 }])
  fixture.work(1)
  await fixture.pass(80)
  deepEqual([(await fixture.failOver())[0]?.consistency?.isConsistent, fixture.offsetOf()], [true, 16])
})

test('a promote keeps the cut until all topics of the set are ready, and stops other topics at once', async t => {
  const names = ['orders', 'invoices', 'rates']
  const fixture = await start(t, withSet(names))
  for (const topic of ['rates', 'other']) await fixture.mirror(topic)
  await fixture.pass(15)
  fixture.source.stalled.add('invoices')
  fixture.work(5)
  await fixture.engine.alterMirrors('west', 'promote', { selection: { pattern: '.*' }, validateOnly: false })
  await fixture.pass(15)
  const statuses = ['rates', 'other'].map(topic => fixture.engine.describeMirror('west', topic).status)
  deepEqual(statuses, ['PENDING_STOPPED', 'STOPPED'])
  await assertFailsOverAt(fixture, [10, 11], names)
})

test('a mirror that has missed tombstones has no cut, however long its history grows', async t => {
  const { cluster } = await start(t)
  const desired = new DesiredState()
  for (const stored of cluster.stateRecords) desired.apply(decodeStateRecord(stored))
  const linkId = storedCut(cluster)?.linkId
  let record = linkId && desired.mirror(linkId, 'invoices')
  ok(linkId && record)
  const problem = () => membersOf(desired, linkId, { name: 'shop', topics: ['invoices'], groups: [] }).problem
  equal(problem(), undefined)
  for (const event of ['lost_tombstone', ...Array(200).fill('stalled')])
    record = withHistory(record, { event, reason: '', timeMs: 1 })
  desired.apply(decodeStateRecord(mirrorStateRecord(record)))
  equal(record.history.length, 100)
  match(problem() ?? '', /may keep deleted keys.*: invoices\. Create them again/)
})
