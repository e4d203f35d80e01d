/**
 * An application commits output with a second transactional producer, and then its offsets with the first. The logs do
 * not show that dependency. A cut with those offsets must not lose the output, because the application never repeats it.
 */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { SETS_KEY } from '../config/consistency-configs.ts'
import { SecondProducer } from '../fakes/second-producer.ts'
import { INVOICES, QUIET_INVOICES, SetFixture, storedCut, withSet } from '../fakes/set-fixture.ts'
import type { Place } from '../fakes/source-writer.ts'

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

for (const hasMarker of [false, true])
  test(`a failover warns if the cut of another set drops the output (marker: ${hasMarker})`, async t => {
    const sets = [...JSON.parse(withSet()[SETS_KEY]).sets, { name: 'alarms', topics: ['alerts'], groups: [] }]
    const [fixture, second] = await start(t, [{ topic: 'alerts', partition: 1 }], {
      [SETS_KEY]: JSON.stringify({ sets }),
    })
    await fixture.mirror('alerts')
    await fixture.pass(10)
    second.work()
    if (hasMarker) second.mark()
    await fixture.pass(4)
    const rows = await fixture.failOver({}, ['orders', 'invoices', 'alerts'])
    const warns = /before its cut: alerts\. If the groups/.test(textsOf(rows[0]?.warnings).join())
    deepEqual([second.damaged(rows), warns], hasMarker ? [[], false] : [[0], true])
  })
