/** The time lag of a partition whose fetches are throttled, fail or stop. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { PartitionMetrics } from './partition-metrics.ts'

/** A partition that has been caught up at offset 10 since 1 s. */
function caughtUp() {
  const metrics = new PartitionMetrics(0, undefined, () => 'SOURCE_QUOTA')
  const state = { logStartOffset: 0, logEndOffset: 10, highWatermark: 10, leaderEpoch: 0, isEmpty: false }
  metrics.attach({ state: () => state })
  const respond = (receivedMs: number, highWatermark = 10) =>
    metrics.onResponse(
      {
        highWatermark,
        lastStableOffset: highWatermark,
        sentMs: receivedMs,
        receivedMs,
      },
      state,
      0,
    )
  respond(1000)
  return { metrics, respond }
}

test('the time lag grows from the first throttle until the next response, without an error', () => {
  const { metrics, respond } = caughtUp()
  metrics.throttled(5000)
  metrics.throttled(8000)
  const { lag, lagMs, reason, limitedBy } = metrics.progressAt(9000)
  deepEqual({ lag, lagMs, reason, limitedBy }, { lag: 0, lagMs: 4000, reason: null, limitedBy: 'SOURCE_QUOTA' })
  equal(metrics.lagsAt(9000).lagMs, 8000)
  respond(10_000)
  equal(metrics.progressAt(20_000).lagMs, 0)
  equal(metrics.progressAt(20_000).limitedBy, undefined)
})

test('records that the throttle withheld count from its start', () => {
  const { metrics, respond } = caughtUp()
  metrics.throttled(5000)
  respond(14_000, 500)
  equal(metrics.progressAt(15_000).lagMs, 10_000)
})

test('the time for which an append kept the next response away counts as lag', () => {
  const { metrics, respond } = caughtUp()
  respond(29_000, 500)
  equal(metrics.progressAt(31_000).lagMs, 30_000)
})

test('the wait for a silent source counts as lag when its fetch times out', () => {
  const { metrics } = caughtUp()
  metrics.silent('no response', 31_000)
  equal(metrics.progressAt(32_000).lagMs, 31_000)
})

test('a response that was received before the throttle does not end it', () => {
  const { metrics, respond } = caughtUp()
  metrics.throttled(5000)
  respond(4990)
  equal(metrics.progressAt(9000).lagMs, 4000)
})

test('an outage during a throttle does not reset the time lag', () => {
  const { metrics } = caughtUp()
  metrics.throttled(5000)
  metrics.silent('no response', 8000)
  equal(metrics.progressAt(9000).lagMs, 4000)
})

test('an outage or a pause does not reset the time lag of a partition that already saw nothing of its source', () => {
  const paused = caughtUp().metrics
  paused.onFetchStopped(5000)
  paused.silent('no response', 60_000)
  equal(paused.progressAt(61_000).lagMs, 60_000)

  const denied = caughtUp().metrics
  denied.transientError = 'not authorized'
  denied.onFetchStopped(60_000)
  equal(denied.lagsAt(61_000).lagMs, 60_000)
})

test('a sample shows at once an append in flight, and a silent source', () => {
  const [appending, silent] = [caughtUp().metrics, caughtUp().metrics]
  appending.lag.seen({ highWatermark: 15, sentMs: 1000, receivedMs: 1000 })
  silent.silent('timed out', 1000)
  deepEqual([appending.sampleAt(1200).lag, silent.sampleAt(1200).silentMs], [5, 200])
})
