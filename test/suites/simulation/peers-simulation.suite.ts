/**
 * Two clusters that reverse, fail over and restore: several topics, transactions and groups over them, crashes at every
 * effect, bad disks, a network that is cut, links that are deleted, and logs that grow and shrink.
 */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { testHistories } from '../../support/simulation/histories.ts'
import { simulatePeers } from '../../support/simulation/peers/simulate-peers.ts'

testHistories(
  'two clusters return to one writer and its mirror, lose nothing silently, and no group skips a record',
  'peers',
  {
    kept: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 700_000_876],
    exercises: ['divergences', 'restores', 'acknowledged', 'consumed', 'switches', 'disasters', 'revocations'],
  },
)

test('a seed gives the same history every time', async () => {
  const [first, second] = [await simulatePeers(11), await simulatePeers(11)]
  // Ids are drawn anew in each run, and stand in a few messages.
  const withoutIds = (trace: readonly string[]) => trace.map(step => step.replaceAll(/[\w-]{22}/g, 'id'))
  deepEqual(withoutIds(second.trace), withoutIds(first.trace))
})
