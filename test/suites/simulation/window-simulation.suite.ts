/** The retry windows of stopped mirrors, with crashes, a second node, and leaders that do not respond. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { testHistories } from '../../support/simulation/histories.ts'
import { simulateWindow } from '../../support/simulation/retry-window/simulate-window.ts'

testHistories('a partition stays on the nodes as long as a producer can retry, and no longer', 'window', {
  // Seed 2 has the rare deletion of the link.
  kept: [1, 2, 3, 4, 5, 6, 7, 8, 20, 42_001_047, 665_827_324],
  exercises: ['fiveBatches', 'newEpochs', 'brokerLeaders', 'expiredWindows', 'deletedLinks', 'unreachableLeaders'],
})

test('a seed gives the same history every time', async () => {
  const [first, second] = [await simulateWindow(3), await simulateWindow(3)]
  // Ids are drawn anew in each run, and stand in a few messages.
  const withoutIds = (trace: readonly string[]) => trace.map(step => step.replaceAll(/[\w-]{22}/g, 'id'))
  deepEqual(withoutIds(second.trace), withoutIds(first.trace))
})
