/** The offsets to which the kill switch returns the groups, from the state that an engine has stored. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { RecoveryFixture } from '../../link/fakes/recovery-fixture.ts'
import { DesiredState } from '../../link/state/desired-state.ts'
import { decodeStateRecord } from '../../link/state/records/record-codec.ts'
import { rewindsOf } from './rewind-points.ts'

/** The job has processed 400 orders. Unless `stalled` is false, the mirror has the invoices of only 100. */
async function rewindsAfter(
  configs: Record<string, string>,
  { stalled = true, idleSeconds = 0 } = {},
): Promise<string[]> {
  const fixture = await RecoveryFixture.start(configs)
  if (stalled) fixture.source.stalled.add('invoices')
  fixture.work(150)
  await fixture.pass(idleSeconds, 60)
  fixture.work(150)
  await fixture.pass(95)
  await fixture.engine.stop()
  const state = new DesiredState()
  for (const stored of fixture.cluster.stateRecords) state.apply(decodeStateRecord(stored))
  return [...rewindsOf(state).values()]
    .flat()
    .map(({ group, own, offset }) => `${group} ${own.topic}-${own.partition} ${offset}`)
}

test('a group that is ahead of its mirrored output returns to the recovery point', async () => {
  deepEqual(await rewindsAfter({}), ['billing orders-1 100'])
})

test('only a limit that the operator has set keeps a group from an old recovery point', async () => {
  deepEqual(await rewindsAfter({}, { idleSeconds: 1200 }), ['billing orders-1 100'])
  deepEqual(await rewindsAfter({ 'consumer.offset.rewind.max.ms': '900000' }, { idleSeconds: 1200 }), [])
})

test('no group is rewound if its output is complete, or if the link forbids it', async () => {
  deepEqual(await rewindsAfter({}, { stalled: false }), [])
  deepEqual(await rewindsAfter({ 'consumer.offset.rewind.max.ms': '0' }), [])
})
