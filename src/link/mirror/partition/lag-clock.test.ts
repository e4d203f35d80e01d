/** Lag in offsets and ms from what fetches saw. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { LagClock } from './lag-clock.ts'

function clockOf(...responses: (readonly [highWatermark: number, atMs: number])[]): LagClock {
  const lag = new LagClock()
  for (const [highWatermark, atMs] of responses) lag.seen({ highWatermark, sentMs: atMs, receivedMs: atMs })
  return lag
}

test('before the first response nothing is known', () => {
  deepEqual([clockOf().lag(0), clockOf().unconfirmedMs(0, 5)], [null, null])
})

test('the time lag is the age of the newest high watermark that was reached', () => {
  const lag = clockOf([100, 1000], [200, 2000], [300, 3000])
  equal(lag.lag(120), 180)
  deepEqual(
    [40, 120, 250, 300].map(end => lag.unconfirmedMs(end, 3500)),
    [null, 2500, 1500, 500],
  )
})

test('a high watermark counts from the last response that had it', () => {
  const lag = clockOf([100, 1000], [100, 90_000], [200, 91_000])
  lag.forgetBelow(150)
  equal(lag.unconfirmedMs(150, 92_000), 2000)
})

test('a response that has waited counts from its request', () => {
  const lag = new LagClock()
  lag.seen({ highWatermark: 100, sentMs: 1000, receivedMs: 41_000 })
  equal(lag.unconfirmedMs(100, 41_000), 40_000)
})

test('many samples stay bounded and keep their order', () => {
  const lag = clockOf(...Array.from({ length: 10_000 }, (_, index) => [(index + 1) * 10, index + 1] as const))
  const shown = lag.unconfirmedMs(99_000, 10_000)
  ok(shown !== null && shown >= 100 && shown < 10_000)
  equal(lag.highWatermark, 100_000)
})

test('a high watermark that went back never gives a negative lag', () => {
  equal(clockOf([100, 1], [50, 2]).lag(100), 0)
})
