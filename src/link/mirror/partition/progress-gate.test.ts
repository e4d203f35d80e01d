/** When a progress topic reports that it waits. */
import { equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { batchAt } from '../../fakes/engine-fixture.ts'
import type { FetchedBatches } from '../../ports/index.ts'
import { ProgressGate } from './progress-gate.ts'

const fetched = (records: Buffer) => ({ records, fetchOffset: 0, highWatermark: 10, leaderEpoch: 0 }) as FetchedBatches

test('only a whole batch ends the wait, also if the limit lies inside that batch', () => {
  const limit = { offset: 5, leaderEpoch: 0, waitsFor: () => ['orders'] }
  const gate = new ProgressGate(() => limit)
  const batch = batchAt(0, 10)
  equal(gate.admitted(fetched(batch)), undefined)
  equal(gate.wait(batch, 0).reason, undefined)
  for (const length of [0, 45]) gate.admitted(fetched(batch.subarray(0, length)))
  match(gate.wait(batch, 10_000).reason ?? '', /must not run ahead of orders/)
  limit.offset = 10
  equal(gate.admitted(fetched(batch)), batch)
  equal(gate.wait(batch, 20_000).reason, undefined)
})
