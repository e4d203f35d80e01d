/** Where a group of a consistency set resumes if its first commit in a partition lies beyond the cut. */
import { deepEqual, equal, match, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { SETS_KEY } from '../config/consistency-configs.ts'
import { here } from '../fakes/groups-fixture.ts'
import { INVOICES, SetFixture, withSet } from '../fakes/set-fixture.ts'
import { offsetsPlace } from '../fakes/source-writer.ts'

const TOPICS = ['orders', 'invoices', 'transfers']
const TRANSFERS = { topic: 'transfers', partition: 1 }
const OLD = 2000

/** `transfers-1` has old records, and then five new ones. The job commits `offset` while the mirror of its output lags. */
async function committed(t: TestContext, offset: number, configs: Record<string, string> = {}) {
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
  return fixture
}

async function outcomeOf(fixture: SetFixture, accept: readonly string[] = []) {
  const row = (await fixture.failOver({ accept }, TOPICS)).at(-1)
  return {
    isConsistent: row?.consistency?.isConsistent,
    offset: here(fixture, 'billing')['transfers/1'],
    isWarned: row?.warnings?.some(({ code }) => code === 'GROUPS_NOT_REWOUND') ?? false,
  }
}

for (const offset of [OLD, OLD + 5])
  test(`a job that began at the latest offset and has committed ${offset} gets no old record, as without a set`, async t => {
    const withCut = await outcomeOf(await committed(t, offset), ['GROUPS_NOT_REWOUND'])
    deepEqual(withCut, { isConsistent: true, offset: OLD, isWarned: true })
    equal((await outcomeOf(await committed(t, offset, { [SETS_KEY]: '' }))).offset, OLD)
  })

// A job that has read its whole backlog between two syncs has the same commit. It skipped that backlog with a warning.
test('no topic stops until the request accepts that a job may skip the old records', async t => {
  const fixture = await committed(t, OLD + 5)
  for (const options of [{ accept: [], validateOnly: true }, { accept: [] }, { accept: ['CUT_NOT_USED'] }])
    for (const row of await fixture.failOver(options, TOPICS))
      match(row.errorMessage ?? '', /"billing" at 2000 in transfers-1.*earliest.*--accept GROUPS_NOT_REWOUND/)
  await rejects(fixture.engine.deleteLink('west', { force: true, validateOnly: false }), /--accept GROUPS_NOT_REWOUND/)
  for (const topic of TOPICS) equal(fixture.engine.describeMirror('west', topic).status === 'STOPPED', false)
})

test('a job that was reading the old records gets them all again', async t => {
  deepEqual(await outcomeOf(await committed(t, 500)), { isConsistent: true, offset: 0, isWarned: false })
})
