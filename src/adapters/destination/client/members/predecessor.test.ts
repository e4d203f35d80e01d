/** A restart while the group still has the node's previous session. */
import { ok } from 'node:assert/strict'
import { test } from 'node:test'
import { MembersBench } from './fakes/members-bench.ts'

test('a node that restarts after a crash pauses the others only briefly', async t => {
  const bench = await MembersBench.start(t)
  const { membership } = await bench.join(1)
  const crashed = await bench.join(2)
  await bench.until(() => membership.hasLease())
  crashed.process.freeze()
  const restarted = await bench.open(2)
  void restarted.start('http://restarted')
  let [lastMs, pausedMs] = [bench.clock.monotonicMs(), 0]
  await bench.until(() => {
    const nowMs = bench.clock.monotonicMs()
    if (!membership.hasLease()) pausedMs += nowMs - lastMs
    lastMs = nowMs
    return restarted.membership.hasLease()
  })
  ok(pausedMs < 1000, `${pausedMs} ms`)
})
