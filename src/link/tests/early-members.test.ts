/** Applications whose position is not their group's offset: pods that were started too early, and restored checkpoints. */
import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import type { AlterMirrorRow } from '../api/engine-api.ts'
import { commitAtSource } from '../fakes/groups-fixture.ts'
import { RecoveryFixture } from '../fakes/recovery-fixture.ts'

const warningsOf = (row: AlterMirrorRow): string => textsOf(row.warnings).join('\n')
const billingIn = (row: AlterMirrorRow) => row.groupOffsets?.find(({ group }) => group === 'billing')

function join({ cluster }: RecoveryFixture, group = 'billing'): void {
  const members = [{ memberId: 'pod', clientId: 'billing', clientHost: '/10.0.0.1', instanceId: null }]
  cluster.groups.set(group, { offsets: new Map(), ...cluster.groups.get(group), hasMembers: true, members })
}

async function lag(fixture: RecoveryFixture): Promise<void> {
  fixture.source.stalled.add('invoices')
  fixture.work(300)
  await fixture.pass(65)
}

for (const isSourceLost of [false, true])
  test(`a member that has committed nothing does not prevent the rewind (source lost: ${isSourceLost})`, async () => {
    const fixture = await RecoveryFixture.start()
    await lag(fixture)
    if (isSourceLost) fixture.loseSource()
    join(fixture)
    for (const validateOnly of [true, false]) {
      equal(fixture.cluster.groups.get('billing')?.hasMembers, true)
      const row = await fixture.failOver({ validateOnly })
      doesNotMatch(warningsOf(row), /may be missing/)
      equal(billingIn(row)?.repeatedRecords, 300)
    }
    deepEqual([fixture.offsetOf(), fixture.cluster.groups.get('billing')?.hasMembers], [100, false])
  })

test('a member that joins again before the commit is removed again', async t => {
  const fixture = await RecoveryFixture.start()
  await lag(fixture)
  fixture.loseSource()
  const commit = fixture.cluster.commit.bind(fixture.cluster)
  let rejoins = 3
  t.mock.method(fixture.cluster, 'commit', (...of: Parameters<typeof commit>) => {
    if (of[0] === 'billing' && rejoins-- > 0) join(fixture)
    return commit(...of)
  })
  await fixture.failOver()
  equal(fixture.offsetOf(), 100)
})

test('a member stays if the sync has left its group at an offset that needs no rewind', async () => {
  const fixture = await RecoveryFixture.start()
  join(fixture)
  await lag(fixture)
  const row = await fixture.failOver()
  deepEqual([fixture.offsetOf(), fixture.cluster.groups.get('billing')?.hasMembers], [100, true])
  equal(billingIn(row)?.repeatedRecords, 300)
})

test('a group that had a member before its first sync gets its offset', async () => {
  const fixture = await RecoveryFixture.start()
  join(fixture, 'late')
  commitAtSource(fixture, 'late', { 'orders/1': 60 })
  await fixture.pass(65)
  equal(fixture.offsetOf('late'), undefined)
  await fixture.failOver()
  equal(fixture.offsetOf('late'), 60)
})

for (const hasLeft of [false, true])
  test(`a new link coordinator sets that offset without the source (member has left: ${hasLeft})`, async () => {
    const fixture = await RecoveryFixture.start()
    join(fixture, 'late')
    commitAtSource(fixture, 'late', { 'orders/1': 60 })
    await fixture.pass(65)
    fixture.loseSource()
    if (hasLeft) fixture.cluster.groups.delete('late')
    await fixture.start()
    await fixture.failOver()
    equal(fixture.offsetOf('late'), 60)
  })

test("a member's own commit stays, and the failover names the offset to reset it to", async () => {
  const fixture = await RecoveryFixture.start()
  await lag(fixture)
  fixture.cluster.commit('billing', [{ topic: 'orders', partition: 1, offset: 399, metadata: '' }])
  join(fixture)
  match(warningsOf(await fixture.failOver()), /may be missing.*"billing" to 100 in partition 1/)
  equal(fixture.offsetOf(), 399)
})

test('a failover says what a job skips if it restores a checkpoint beyond the mirror', async () => {
  const fixture = await RecoveryFixture.start()
  fixture.work(178)
  await fixture.pass(35)
  doesNotMatch(warningsOf(await fixture.failOver({ validateOnly: true })), /checkpoint/)
  fixture.source.stalled.add('orders')
  fixture.work(252)
  await fixture.pass(35)
  fixture.loseSource()
  const rows = [await fixture.failOver({ validateOnly: true }), await fixture.failOver()]
  await fixture.start()
  for (const row of [...rows, ...fixture.engine.describeFailover('west').rows.slice(1)]) {
    equal(billingIn(row)?.checkpointSkips, 252)
    match(warningsOf(row), /skips up to 252 new records for "billing" \(offsets 278 to 529 in partition 1\)\. Start it/)
  }
})
