/** The watchdog's view of a partition that waits for a gap audit or a rate limit. */

import { equal, fail, match } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { seededRandom } from '../../../core/fakes/seeded-random.ts'
import { PartitionMetrics } from './partition-metrics.ts'
import { PartitionWatch } from './partition-watch.ts'

test('the lag keeps growing during an audit, and the partition is not restarted', () => {
  const metrics = new PartitionMetrics(0)
  const state = { logStartOffset: 0, logEndOffset: 10, highWatermark: 10, leaderEpoch: 0, isEmpty: false }
  metrics.attach({ state: () => state })
  const watch = new PartitionWatch({
    sourceTopic: 'orders',
    metrics,
    pipeline: { isWanted: true, restart: () => fail('restarted') },
    stallMs: 60_000,
    report: message => fail(message),
    clock: new ManualClock(),
    random: seededRandom(1),
  })
  metrics.isAuditing = true
  equal(watch.check(), true)
  watch.judge(500)
  equal(metrics.lagsAt(0).lag, 490)

  // The audit ends while the source is asked.
  equal(watch.check(), true)
  metrics.isAuditing = false
  watch.judge(600)
  equal(metrics.stall, undefined)
})

for (const [limit, remedy] of [
  ['SOURCE_QUOTA', /raise the link's client quota/],
  ['LINK_RATE_LIMIT', /raise mirror\.max\.bytes\.per\.second/],
] as const)
  test(`a stall names ${limit} as its cause`, async () => {
    const clock = new ManualClock()
    const metrics = new PartitionMetrics(0, undefined, () => limit)
    const state = { logStartOffset: 0, logEndOffset: 10, highWatermark: 10, leaderEpoch: 0, isEmpty: false }
    metrics.attach({ state: () => state })
    const pipeline = { isWanted: true, restart: () => true }
    const parts = { sourceTopic: 'orders', metrics, pipeline, clock, random: seededRandom(1) }
    const watch = new PartitionWatch({ ...parts, stallMs: 20_000, report: () => {} })
    metrics.throttled(clock.monotonicMs())
    watch.check()
    await clock.advance(20_000)
    equal(watch.check(), true)
    watch.judge(16)
    match(metrics.reason ?? '', remedy)
  })
