/** The age of another node's report counts as lag. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { silentLogger } from '../../core/logger.ts'
import { ZERO_UUID } from '../../core/uuid.ts'
import type { PartitionReport } from '../api/node-api.ts'
import { NodeReports } from './node-reports.ts'
import { PartitionMetrics } from './partition/partition-metrics.ts'

/** The time lag when the report arrives, and nine seconds later. */
async function lagsOf(fields: Partial<PartitionReport>, delayMs = 0): Promise<unknown[]> {
  const clock = new ManualClock()
  const reports = new NodeReports({ clock, logger: silentLogger })
  const sentMs = clock.monotonicMs()
  await clock.advance(delayMs)
  reports.receive(2, [{ ...new PartitionMetrics(0).report(ZERO_UUID, 0), ...fields }], sentMs)
  const first = reports.of(ZERO_UUID, 0)?.lagMs
  await clock.advance(9000)
  return [first, reports.of(ZERO_UUID, 0)?.lagMs]
}

test('the lag in a report grows with its age, unless the source has confirmed it recently', async () => {
  deepEqual(await lagsOf({ lagMs: 25_000, unconfirmedMs: 25_000 }), [25_000, 34_000])
  deepEqual(await lagsOf({ lagMs: 0, unconfirmedMs: 14_000 }), [0, 23_000])
  deepEqual(await lagsOf({ lagMs: 0, unconfirmedMs: 1000 }), [0, 0])
  deepEqual(await lagsOf({ lagMs: null }), [null, null])
})

test('a delayed report counts from its request', async () => {
  deepEqual(await lagsOf({ lagMs: 0, unconfirmedMs: 1000 }, 40_000), [41_000, 50_000])
})

test('a report without a confirmation ages from its lag', async () => {
  deepEqual(await lagsOf({ lagMs: 25_000 }), [25_000, 34_000])
})
