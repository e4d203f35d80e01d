/** Where a group of a consistency set resumes if its first commit in a partition lies beyond the cut. */
import { deepEqual } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { SETS_KEY } from '../config/consistency-configs.ts'
import { here } from '../fakes/groups-fixture.ts'
import { INVOICES, SetFixture, withSet } from '../fakes/set-fixture.ts'
import { offsetsPlace } from '../fakes/source-writer.ts'

const TOPICS = ['orders', 'invoices', 'transfers']
const TRANSFERS = { topic: 'transfers', partition: 1 }
const OLD = 2000

/** `transfers-1` has old records, and then five new ones. The job commits `offset` while the mirror of its output lags. */
async function outcomeOf(t: TestContext, offset: number, configs: Record<string, string> = {}) {
  const limits = { 'consumer.offset.sync.ms': '2000', 'consumer.offset.rewind.max.ms': '15000' }
  const fixture = await SetFixture.start({ ...withSet(TOPICS), ...limits, ...configs })
  t.after(() => fixture.engine.stop())
  const { writer, clock } = fixture
  await fixture.mirror('transfers')
  writer.write(TRANSFERS, OLD)
  await fixture.pass(15)
  writer.timestampMs = clock.nowMs()
  writer.write(TRANSFERS, 5)
  await fixture.pass(3)
  fixture.source.stalled.add('invoices')
  writer.write(INVOICES, 5, { id: 8, epoch: 0 })
  writer.write(offsetsPlace('billing'), [{ ...TRANSFERS, group: 'billing', offset }], { id: 8, epoch: 0 })
  for (const place of [INVOICES, offsetsPlace('billing')]) writer.mark(place, 'commit', { id: 8, epoch: 1 })
  await fixture.pass(8)
  const row = (await fixture.failOver({ accept: [] }, TOPICS)).at(-1)
  return {
    isConsistent: row?.consistency?.isConsistent,
    offset: here(fixture, 'billing')['transfers/1'],
    isWarned: row?.warnings?.some(({ code }) => code === 'GROUPS_NOT_REWOUND') ?? false,
  }
}

for (const offset of [OLD, OLD + 5])
  test(`a job that began at the latest offset and has committed ${offset} gets no old record, as without a set`, async t => {
    deepEqual(await outcomeOf(t, offset), { isConsistent: true, offset: OLD, isWarned: true })
    deepEqual((await outcomeOf(t, offset, { [SETS_KEY]: '' })).offset, OLD)
  })

test('a job that was reading the old records gets them all again', async t => {
  deepEqual(await outcomeOf(t, 500), { isConsistent: true, offset: 0, isWarned: false })
})
