/** A switchover once showed a topic that only waited for another, and hid that a producer had to be stopped. */
import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { slowestOf } from './dialogue.ts'

test('the line of progress names a topic with lag, or else one that holds up the reverse', () => {
  const caughtUp = { mirror_status: 'PENDING_STOPPED', max_lag: 0 } as const
  const written = { mirror_status: 'PENDING_SYNCHRONIZE', max_lag: 0 } as const
  const lagging = { ...written, max_lag: 3 }
  equal(slowestOf([caughtUp, written, lagging]), lagging)
  equal(slowestOf([caughtUp, written]), written)
  equal(slowestOf([caughtUp]), caughtUp)
})
