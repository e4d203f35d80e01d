/** The kill switch reads the recovery points from the stored link state. */
import { deepEqual, match } from 'node:assert/strict'
import { test } from 'node:test'
import { RecoveryFixture } from '../link/fakes/recovery-fixture.ts'
import { DesiredState } from '../link/state/desired-state.ts'
import { decodeStateRecord } from '../link/state/records/record-codec.ts'
import { uncoveredGroupWarnings } from './uncovered-groups.ts'

test('a group is named with its earlier offset only if a released topic lacks its output', async () => {
  const fixture = await RecoveryFixture.start()
  const warningsOf = (...topics: string[]) => {
    const state = new DesiredState()
    for (const record of fixture.cluster.stateRecords) state.apply(decodeStateRecord(record))
    return uncoveredGroupWarnings(state, new Set(topics))
  }
  deepEqual(warningsOf('orders', 'invoices'), [])
  fixture.source.stalled.add('invoices')
  fixture.work(300)
  await fixture.pass(65)
  match(warningsOf('orders', 'invoices').join(), /recovery point of .*Z: "billing" in orders-0 at 100\.$/)
  deepEqual([warningsOf('orders'), warningsOf('invoices')], [[], []])
})
