/** A failover estimates what it cannot know, and its report outlasts the response. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import type { AlterMirrorRow } from '../api/engine-api.ts'
import { commitAtSource } from '../fakes/groups-fixture.ts'
import { RecoveryFixture } from '../fakes/recovery-fixture.ts'

const countsOf = ({ groupOffsets = [] }: AlterMirrorRow) =>
  Object.fromEntries(groupOffsets.map(each => [each.group, [each.repeatedRecords, each.estimatedRepeats]]))

/** The job processes 548 orders after the last sync. All of them are mirrored. */
async function afterLastSync(fixture: RecoveryFixture): Promise<void> {
  fixture.work(548)
  await fixture.mirrorAll()
  fixture.loseSource()
}

test('what a group has processed after the last sync is estimated, not reported as 0', async () => {
  const fixture = await RecoveryFixture.start()
  await afterLastSync(fixture)
  for (const validateOnly of [true, false]) {
    const row = await fixture.failOver({ validateOnly })
    deepEqual(countsOf(row), { archive: [0, 5], billing: [0, 548] })
    equal(row.offsetSyncMs, 30_000)
  }
})

test('the backlog of an abandoned group does not count as repeated', async () => {
  const fixture = await RecoveryFixture.start()
  commitAtSource(fixture, 'abandoned', { 'orders/1': 1 })
  await fixture.pass(400, 25)
  await afterLastSync(fixture)
  deepEqual(countsOf(await fixture.failOver()), { abandoned: [0, 548], archive: [0, 0], billing: [0, 548] })
})

test('a final sync leaves nothing to estimate', async () => {
  const fixture = await RecoveryFixture.start()
  fixture.work(548)
  fixture.write('orders', 20)
  await fixture.mirrorAll()
  deepEqual(countsOf(await fixture.failOver()), { archive: [0, 0], billing: [0, 0] })
})

test('the report of a failover survives a restart, and a dry run or a repeated request does not change it', async () => {
  const fixture = await RecoveryFixture.start()
  fixture.source.stalled.add('invoices')
  fixture.work(300)
  await fixture.pass(65)
  await afterLastSync(fixture)
  await fixture.failOver({ validateOnly: true })
  deepEqual(fixture.engine.describeFailover('west'), { timeMs: null, rows: [] })
  const response = await fixture.failOver()
  deepEqual(countsOf(response), { archive: [0, 5], billing: [300, 548] })
  await fixture.failOver()
  await fixture.start()
  const { timeMs, rows } = fixture.engine.describeFailover('west')
  ok(timeMs)
  deepEqual(
    rows.map(row => row.mirrorTopicName),
    ['invoices', 'orders'],
  )
  for (const key of ['groupOffsets', 'warnings', 'recovery', 'offsetSyncMs', 'openTransactions'] as const)
    deepEqual(rows[1]?.[key], response[key], key)
  deepEqual(rows[1]?.partitions[1]?.stopOffset, 948)
})

test('a report that would be too large says what it omits', async () => {
  const fixture = await RecoveryFixture.start()
  for (let index = 0; index < 40; index++) commitAtSource(fixture, `${index}`.padEnd(1000, 'g'), { 'orders/1': 1 })
  await fixture.pass(35)
  equal((await fixture.failOver()).groupOffsets?.length, 42)
  const [, row] = fixture.engine.describeFailover('west').rows
  match(textsOf(row?.warnings).join('\n'), /omits 11 group/)
})

test('a promoted mirror is not in the report', async () => {
  const fixture = await RecoveryFixture.start()
  await fixture.engine.alterMirrors('west', 'promote', { selection: { names: ['orders'] }, validateOnly: false })
  await fixture.pass(35)
  equal(fixture.engine.describeMirror('west', 'orders').status, 'STOPPED')
  deepEqual(fixture.engine.describeFailover('west').rows, [])
})
