/** The skew against the controller, from the timestamps of metadata batches. */

import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { metadataBatch } from '../metadata-batches.ts'
import { ClockSkew } from './clock-skew.ts'
import { feature } from './fakes/observe-quorum.ts'

test('a fresh batch gives the skew, and batches from before a start or an outage do not', async () => {
  const clock = new ManualClock()
  await clock.advance(3_600_000)
  const skew = new ClockSkew(clock)
  const fetched = (ageMs: number, isCaughtUp: boolean): number | undefined => {
    const timestamp = BigInt(clock.nowMs() - ageMs)
    skew.fetched(metadataBatch([feature('group.version', 1)], { timestamp, baseOffset: 0, leaderEpoch: 1 }), {
      isCaughtUp,
    })
    return skew.skewMs
  }
  equal(fetched(900_000, false), undefined)
  equal(fetched(600_000, true), undefined)
  equal(fetched(-300_000, true), -300_000)
  equal(fetched(20, true), 20)
  await clock.advance(60_000)
  equal(fetched(60_000, true), 20)
})
