/** The log lines and the counts of deletions. */
import { deepStrictEqual, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { DeletionLog } from './deletion-log.ts'
import { ManualClock } from './fakes/manual-clock.ts'
import { silentLogger } from './logger.ts'

test('thousands of partitions that follow their source hide no truncation, and are all counted', async () => {
  const clock = new ManualClock()
  const lines: unknown[] = []
  const deletions = new DeletionLog({ clock, logger: { ...silentLogger, info: (_, fields) => lines.push(fields) } })
  const follow = (partition: number) =>
    deletions.record(`orders-${partition}`, { from: 2, to: 5 }, { reason: 'source_log_start', sourceLogStart: 5 })
  for (let partition = 0; partition < 5000; partition++) follow(partition)
  strictEqual(lines.splice(0).length, 10)
  deletions.record('orders-1', { from: 7, to: 9 }, { reason: 'restore', recordedOffset: 7 })
  deletions.record('orders-2', { from: 7, to: 7 }, { reason: 'restore', recordedOffset: 7 })
  await clock.advance(60_000)
  follow(0)
  const followed = { reason: 'source_log_start', sourceLogStart: 5, suppressed: 4990 }
  deepStrictEqual(lines, [
    { partition: 'orders-1', firstOffset: 7, lastOffset: 8, reason: 'restore', recordedOffset: 7 },
    { partition: 'orders-0', firstOffset: 2, lastOffset: 4, ...followed },
  ])
  deepStrictEqual(
    ['source_log_start', 'restore', 'retention_time'].map(reason => deletions.offsetsTotal.get(reason)),
    [15_003, 2, 0],
  )
})
