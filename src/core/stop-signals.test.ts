/** Which signals count as a second request to stop. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { StopSignals } from './stop-signals.ts'

test('the same signal within a second is a copy, and a later or different one is a second request', () => {
  const signals = new StopSignals()
  const received = [
    ['SIGTERM', 5000],
    ['SIGTERM', 5999],
    ['SIGINT', 5999],
    ['SIGTERM', 6000],
  ] as const
  deepEqual(
    received.map(([signal, nowMs]) => signals.isSecond(signal, nowMs)),
    [false, false, true, true],
  )
})
