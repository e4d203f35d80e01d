/** The backfill's window on a model line, where the source's send buffer limits each connection. */
import { equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { BackfillWindow } from './backfill-window.ts'

const BUDGET = 56 * 1024 * 1024
const SEND_BUFFER = 100 * 1024

/** Runs rounds in which all requests of one partition start together, and returns the last round. */
function settle({ bytesPerMs = 12_500, roundTripMs = 100, batchBytes = 16_000 }) {
  const window = new BackfillWindow(BUDGET)
  window.observeRoundTrip(roundTripMs)
  let last = { requests: 0, bytes: 0, rate: 0 }
  for (let round = 0; round < 15; round++) {
    const { requests, bytes } = window.shareOf(1, batchBytes)
    ok(requests * bytes <= BUDGET)
    const elapsedMs = roundTripMs + bytes / Math.min(SEND_BUFFER / roundTripMs, bytesPerMs / requests)
    for (const received of Array.from({ length: requests }, () => window.sent(0))) received(bytes, elapsedMs)
    last = { requests, bytes, rate: (requests * (bytes - batchBytes)) / elapsedMs }
  }
  return last
}

// One connection at the limit of the send buffer measured a window too small for two ranges, so it stayed alone.
for (const roundTripMs of [50, 100, 200])
  for (const batchBytes of [1000, 16_000, 64_000])
    test(`one partition of ${batchBytes}-byte batches fills a line of ${roundTripMs} ms`, () => {
      const { rate } = settle({ roundTripMs, batchBytes })
      ok(rate > 0.8 * 12_500, `${rate} bytes/ms`)
    })

test('one partition of large batches uses as many connections as the budget allows', () => {
  equal(settle({ batchBytes: 250_000 }).requests, 14)
  equal(settle({ batchBytes: 1_000_000 }).requests, 7)
})

test('a thin line and very large batches get one request, without overlapping ranges', () => {
  equal(settle({ bytesPerMs: 500, roundTripMs: 60 }).requests, 1)
  equal(settle({ bytesPerMs: 500, roundTripMs: 60, batchBytes: 1_000_000 }).requests, 1)
  equal(settle({ batchBytes: 20_000_000 }).requests, 1)
})
