/** A repeated warning takes a bounded part of the log. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from './fakes/manual-clock.ts'
import { LimitedWarning } from './limited-warning.ts'
import { silentLogger } from './logger.ts'

test('five lines pass in ten seconds, and the next line counts the others', async () => {
  const clock = new ManualClock()
  const lines: unknown[] = []
  const logger = { ...silentLogger, warn: (_: string, fields?: unknown) => lines.push(fields) }
  const warning = new LimitedWarning('waiting', { lines: 5, windowMs: 10_000 }, { logger, clock })
  for (let partition = 0; partition < 1000; partition++) warning.log({ partition })
  await clock.advance(9999)
  warning.log({ partition: 1000 })
  deepEqual(
    lines.splice(0),
    [0, 1, 2, 3, 4].map(partition => ({ partition })),
  )
  await clock.advance(1)
  warning.log({ partition: 7 })
  warning.log({ partition: 8 })
  await clock.advance(10_000)
  warning.log({ partition: 9 })
  deepEqual(lines, [{ partition: 7, suppressed: 996 }, { partition: 8 }, { partition: 9 }])
})
