/**
 * An application commits output with a second transactional producer, and then its offsets with the first. The logs do
 * not show that dependency. A cut with those offsets must not lose the output, because the application never repeats it.
 */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import type { AlterMirrorRow } from '../api/engine-api.ts'
import { SETS_KEY } from '../config/consistency-configs.ts'
import { SecondProducer } from '../fakes/second-producer.ts'
import { INVOICES, ORDERS, QUIET_INVOICES, SetFixture, storedCut, withSet } from '../fakes/set-fixture.ts'
import { offsetsPlace, type Place } from '../fakes/source-writer.ts'

async function start(
  t: TestContext,
  places: readonly Place[],
  configs: Record<string, string> = {},
): Promise<[SetFixture, SecondProducer]> {
  const fixture = await SetFixture.start({ 'consumer.offset.sync.ms': '2000', ...configs })
  t.after(() => fixture.engine.stop())
  return [fixture, new SecondProducer(fixture, places)]
}

/** The job processes orders between any two requests of the link, so no reading finds it at rest. */
async function busy(t: TestContext, places: readonly Place[]): Promise<[SetFixture, SecondProducer]> {
  const [fixture, second] = await start(t, places)
  fixture.source.afterListOffsets = () => {
    for (let order = 0; order < 2; order++) {
      second.mark()
      second.work()
    }
  }
  await fixture.pass(8)
  ok(fixture.set.state === 'CONSISTENT' && (fixture.set.cutAgeMs ?? 0) < 5000, JSON.stringify(fixture.set))
  return [fixture, second]
}

for (const state of ['PrepareCommit', undefined])
  for (const hasMarker of [false, true])
    test(`a cut has the offsets only with the output (state: ${state}, late marker: ${hasMarker})`, async t => {
      const [fixture, second] = await start(t, [QUIET_INVOICES])
      fixture.writer.log(QUIET_INVOICES).transaction = { state }
      second.work()
      await fixture.pass(6)
      if (hasMarker) second.mark()
      await fixture.pass(2)
      const rows = await fixture.failOver()
      deepEqual(
        [second.damaged(rows), rows[0]?.consistency?.isConsistent, fixture.offsetOf()],
        [[], true, hasMarker ? 11 : 10],
      )
    })

for (const [state, seconds] of [
  ['Ongoing', 4],
  [undefined, 64],
] as const)
  test(`a cut passes an open transaction within ${seconds} s (state: ${state})`, async t => {
    const [fixture, second] = await start(t, [QUIET_INVOICES])
    fixture.writer.log(QUIET_INVOICES).transaction = { state }
    second.work()
    await fixture.pass(seconds - 10)
    if (!state) match(fixture.set.reason ?? '', /producer 30 is open in invoices-0 since offset 3.*DESCRIBE/)
    await fixture.pass(Math.min(seconds, 10))
    equal(fixture.ends('visibleEnd')[0], 11)
  })

test('a cut also waits for a producer whose last transaction had offsets', async t => {
  const [fixture, second] = await start(t, [QUIET_INVOICES])
  second.commitOffsets()
  await fixture.pass(3)
  fixture.writer.log(QUIET_INVOICES).transaction = { state: 'PrepareCommit' }
  second.work()
  await fixture.pass(6)
  const rows = await fixture.failOver()
  deepEqual([second.damaged(rows), rows[0]?.consistency?.isConsistent], [[], true])
})

for (const [commitMs, writeMs, state, ageMsMax] of [
  [100, 100, undefined, 2000],
  [20_000, 100, undefined, 2000],
  [20_000, 20_000, 'Ongoing', 3000],
  [20_000, 20_000, undefined, 42_000],
] as const)
  test(`a job that always has an open transaction gets cuts (commits: ${commitMs} ms, writes: ${writeMs} ms, state: ${state})`, async t => {
    const [fixture] = await start(t, [])
    const { writer, source, clock } = fixture
    const producer = { id: 7, epoch: 1 }
    writer.log(INVOICES).transaction = { state }
    for (let ms = 0; ms < 5000 + 2 * commitMs; ms += 100) {
      if (ms % commitMs === 0) {
        const commit = { ...ORDERS, group: 'billing', offset: writer.log(ORDERS).highWatermark }
        writer.write(offsetsPlace('billing'), [commit], producer)
        producer.epoch++
        for (const place of [INVOICES, offsetsPlace('billing')]) writer.mark(place, 'commit', producer)
      }
      if (ms % writeMs === 0) {
        writer.write(ORDERS, 1)
        writer.write(INVOICES, 1, producer)
      }
      await source.deliver()
      await clock.advance(100)
      ok(fixture.set.state === 'CONSISTENT' && (fixture.set.cutAgeMs ?? 0) < ageMsMax, JSON.stringify(fixture.set))
    }
  })

test('output in a partition of its own stays in the cut', async t => {
  const [fixture, second] = await busy(t, [QUIET_INVOICES])
  const rows = await fixture.failOver()
  deepEqual(
    [second.damaged(rows), rows[1]?.consistency?.isConsistent, rows[1]?.consistency?.exports?.transactions],
    [[], true, []],
  )
})

test('output behind later transactions of the job is named, and exported whole', async t => {
  const [fixture, second] = await busy(t, [QUIET_INVOICES, INVOICES])
  const rows = await fixture.failOver()
  deepEqual([second.damaged(rows), rows[1]?.consistency?.isConsistent], [[], true])
  match(textsOf(rows[1]?.warnings).join(), /no application repeats: 30:\d+.* lost unless you write them back/)
  await fixture.start()
  const stored = fixture.engine.describeFailover('west').rows.find(row => row.mirrorTopicName === 'invoices')
  deepEqual(stored?.consistency, rows[1]?.consistency)
})

test('a failover falls back if the node has lost such output', async t => {
  const [fixture, second] = await busy(t, [QUIET_INVOICES, INVOICES])
  fixture.source.failure = { failure: 'tcp', message: 'no connection' }
  ok(storedCut(fixture.cluster)?.writeBack.length)
  for (const { logs } of fixture.cluster.topics.values())
    for (const log of logs) log.flushedOffset = log.visibleEnd ?? 0
  await fixture.start()
  const rows = await fixture.failOver()
  match(rows[0]?.consistency?.reason ?? '', /torn: invoices-0 has lost a part of offsets/)
  deepEqual(second.damaged(rows), [])
})

const ALERTS = { topic: 'alerts', partition: 1 }
const BOTH_SETS = ['orders', 'invoices', 'alerts']

/** The second producer writes the topic of another set, and has committed the offsets of that set's groups. */
async function withOtherSet(t: TestContext, groups: string[] = []): Promise<[SetFixture, SecondProducer]> {
  const sets = [...JSON.parse(withSet()[SETS_KEY]).sets, { name: 'alarms', topics: ['alerts'], groups }]
  const [fixture, second] = await start(t, [ALERTS], { [SETS_KEY]: JSON.stringify({ sets }) })
  await fixture.mirror('alerts')
  for (let seconds = 0; seconds < 10; seconds += 2) {
    for (const group of groups) second.commitOffsets(group, ALERTS)
    await fixture.pass(2)
  }
  return [fixture, second]
}

const warnsOfAlerts = (rows: readonly AlterMirrorRow[]): boolean =>
  /before its cut: alerts\. If the groups/.test(textsOf(rows[0]?.warnings).join())

for (const groups of [[], ['pager']])
  for (const hasMarker of [false, true])
    test(`a failover warns if the cut of another set drops the output (groups: ${groups.length}, marker: ${hasMarker})`, async t => {
      const [fixture, second] = await withOtherSet(t, groups)
      second.work()
      if (hasMarker) second.mark()
      await fixture.pass(4)
      const rows = await fixture.failOver({}, BOTH_SETS)
      deepEqual([second.damaged(rows).length, warnsOfAlerts(rows)], hasMarker ? [0, false] : [1, true])
    })

test('a failover warns if the earlier failover of another set has aborted the output', async t => {
  const [fixture, second] = await withOtherSet(t)
  second.work()
  await fixture.pass(4)
  equal((await fixture.failOver({}, ['alerts']))[0]?.consistency?.exportedRecords, 0)
  const rows = await fixture.failOver()
  deepEqual([second.damaged(rows), warnsOfAlerts(rows)], [[0], true])
})

test('a failover warns if a node has lost the output in another set', async t => {
  const [fixture, second] = await withOtherSet(t)
  second.work()
  second.mark()
  await fixture.pass(4)
  fixture.source.failure = { failure: 'tcp', message: 'no connection' }
  for (const topic of BOTH_SETS)
    for (const log of fixture.cluster.topicNamed(topic)?.logs ?? [])
      log.flushedOffset = topic === 'alerts' ? 0 : log.logEndOffset
  await fixture.start()
  const rows = await fixture.failOver({}, BOTH_SETS)
  deepEqual([second.damaged(rows), warnsOfAlerts(rows)], [[0], true])
})

test('a dry run warns of another busy set only once the cut of that set has stopped', async t => {
  const [fixture] = await withOtherSet(t)
  const { writer, engine } = fixture
  const dryRun = () => engine.alterMirrors('west', 'failover', { selection: { names: BOTH_SETS }, validateOnly: true })
  for (let epoch = 0; epoch < 15; epoch++) {
    writer.mark(ALERTS, 'commit', { id: 40, epoch })
    writer.write(ALERTS, 1, { id: 40, epoch })
    fixture.work(1)
    await fixture.pass(1)
    equal(warnsOfAlerts(await dryRun()), false)
  }
  fixture.source.failure = { failure: 'tcp', message: 'no connection' }
  await fixture.pass(10)
  ok(warnsOfAlerts(await dryRun()))
})
