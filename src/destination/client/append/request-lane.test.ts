/** The deadline of a write covers everything that happens after its permit. */
import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { Deadline } from '../../../core/deadline.ts'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { type LaneApi, RequestLane } from './request-lane.ts'
import type { WriteConnection } from './writer-ports.ts'

test("a freeze between a write's permit and its sending counts towards the request's deadline", async () => {
  const clock = new ManualClock()
  const api: LaneApi<string, boolean> = {
    keyOf: item => item,
    sizeOf: () => 1,
    sizeMax: 1,
    inFlightMax: 1,
    send: async (_connection, _items, sendBy) => () => sendBy.hasPassed,
  }
  const connect = async () => ({ isOpen: true }) as WriteConnection
  const lane = new RequestLane(api, connect, () => new Deadline(clock, 1000))
  const isOverdueAfter = (freezeMs: number) => lane.call('write', () => clock.setWallClock(clock.nowMs() + freezeMs))
  equal(await isOverdueAfter(999), false)
  equal(await isOverdueAfter(1000), true)
})
