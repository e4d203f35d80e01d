/** Catch-up estimates for given sequences of lags. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import type { CatchUpView } from '../api/engine-api.ts'
import { type Backlog, CatchUpEstimator } from './catch-up.ts'

/** Records one reading every 5 seconds and returns the last estimate. */
function estimateAfter(...readings: readonly (number | Partial<Backlog>)[]): CatchUpView | null {
  const estimator = new CatchUpEstimator()
  let estimate: CatchUpView | null = null
  for (const [index, reading] of readings.entries()) {
    const change = typeof reading === 'number' ? { lag: reading } : reading
    const backlog = { lag: null, partitions: 2, isBehind: true, isStalled: false, ...change }
    estimate = estimator.estimate(backlog, index * 5000)
    estimator.record(backlog, index * 5000)
  }
  return estimate
}

test('the time remaining is the lag divided by its net decrease', () => {
  equal(estimateAfter(1000)?.state, 'ESTIMATING')
  deepEqual(estimateAfter(1000, 900, 800), {
    state: 'CATCHING_UP',
    lag: 800,
    peakLag: 1000,
    percent: 20,
    remainingMs: 40_000,
  })
  equal(estimateAfter(1_000_000, 1)?.percent, 99)
})

test('a lag that is constant, grows, or has started to grow again gets no time', () => {
  for (const lags of [
    [500, 500, 500, 500],
    [500, 700, 900, 800],
    [9000, 100, 200, 300, 400],
    [9000, ...Array<number>(14).fill(100)],
  ]) {
    const estimate = estimateAfter(...lags)
    deepEqual([estimate?.state, estimate?.remainingMs], ['NOT_SHRINKING', null], String(lags))
  }
})

test('the estimate survives the wait between two large fetch responses', () => {
  equal(estimateAfter(1000, 500, 500, 500, 500, 500)?.remainingMs, 25_000)
})

test('a stall or an unknown lag keeps the progress and does not count towards the rate', () => {
  for (const gap of [{ lag: 500, isStalled: true }, { lag: null }]) {
    const estimate = estimateAfter(1000, gap, gap, 500, 400)
    deepEqual([estimate?.percent, estimate?.remainingMs], [60, 20_000])
  }
})

test('removing a lagging mirror from a link is not progress', () => {
  const estimate = estimateAfter(1000, 1000, { lag: 100, partitions: 1 })
  deepEqual([estimate?.state, estimate?.percent], ['ESTIMATING', 0])
})

test('a new backlog starts from its own peak', () => {
  equal(estimateAfter(1000, { lag: 3, isBehind: false }), null)
  equal(estimateAfter(1000, { lag: 3, isBehind: false }, 100, 50)?.percent, 50)
})
