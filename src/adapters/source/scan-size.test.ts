/** The size of a scan's reads on model lines. Each read takes two round trips: Metadata and Fetch. */
import { equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { nextScanBytes, SCAN_BYTES_MIN } from './scan-size.ts'

function settle(bytesPerMs: number, roundTripMs: number): number {
  let bytes = SCAN_BYTES_MIN
  for (let read = 0; read < 5; read++) bytes = nextScanBytes(bytes, 2 * roundTripMs + bytes / bytesPerMs)
  return bytes
}

test('reads grow on a fast line until they take about a second', () => {
  const bytes = settle(12_500, 100)
  ok(bytes > 9_000_000 && bytes <= 10_000_000, `${bytes}`)
})

test('reads stay small on a thin or very distant line', () => {
  equal(settle(500, 60), SCAN_BYTES_MIN)
  equal(settle(12_500, 600), SCAN_BYTES_MIN)
})
