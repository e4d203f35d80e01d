/** When a progress topic reports that it waits. */
import { equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { batchAt } from '../../fakes/engine-fixture.ts'
import type { FetchedBatches } from '../../ports/index.ts'
import { ProgressGate } from './progress-gate.ts'

const fetched = (records: Buffer) => ({ records, fetchOffset: 0, highWatermark: 10, leaderEpoch: 0 }) as FetchedBatches

test('a cut-off response does not end the wait, also if the limit lies inside its batch', () => {
  const limit = { offset: 5, leaderEpoch: 0, waitsFor: () => ['orders'] }
  const gate = new ProgressGate(() => limit)
  const batch = batchAt(0, 10)
  equal(gate.admitted(fetched(batch)), undefined)
  equal(gate.wait(batch, 0).reason, undefined)
  for (const length of [0, 45, batch.length - 1]) equal(gate.admitted(fetched(batch.subarray(0, length))), undefined)
  match(gate.wait(batch, 10_000).reason ?? '', /must not run ahead of orders/)
  limit.offset = 10
  equal(gate.admitted(fetched(batch.subarray(0, 45)))?.length, 45)
  equal(gate.admitted(fetched(batch)), batch)
  equal(gate.wait(batch, 20_000).reason, undefined)
})

test('a mirror that has reached the last stable offset does not wait for the limit', () => {
  const gate = new ProgressGate(() => ({ offset: 0, leaderEpoch: 0, waitsFor: () => ['orders'] }))
  const empty = Buffer.alloc(0)
  gate.wait(empty, 0)
  equal(gate.admitted({ ...fetched(empty), readableEnd: 0 }), empty)
  equal(gate.wait(empty, 10_000).reason, undefined)
})
