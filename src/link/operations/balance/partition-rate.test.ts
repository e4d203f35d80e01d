/** The traffic of a partition across bursts and changes of its leader. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { PartitionRate } from './partition-rate.ts'

test('a burst, a new leader, a reset counter and a missing report leave the typical rate as it is', () => {
  const rate = new PartitionRate()
  const readings = [
    [1, 0],
    [1, 600],
    [1, 60_600],
    [2, 90_000],
    [2, 0],
    [2, Number.NaN],
    [2, 1200],
    [2, 1800],
  ] as const
  const rates = readings.map(([leader, bytes], minute) =>
    rate.record({ leader, bytes, atMs: minute * 60_000 }, { isTypical: true }),
  )
  deepEqual([rates.join(), rate.typical], ['NaN,10,1000,NaN,NaN,NaN,NaN,10', 10])
})
