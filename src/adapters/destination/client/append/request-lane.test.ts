/** A write does not outlive its permit, whether the process freezes or a quota throttles it. */
import { deepEqual, equal, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { sleep } from '../../../../core/async/clock.ts'
import { ManualClock } from '../../../../core/fakes/manual-clock.ts'
import { type LaneApi, NotSent, RequestLane } from './request-lane.ts'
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
  const connect = async () => ({ isOpen: true, mutedUntilMs: Number.NEGATIVE_INFINITY }) as WriteConnection
  const lane = new RequestLane(api, connect, { clock, requestTimeoutMs: 1000 })
  const isOverdueAfter = (freezeMs: number) => lane.call('write', () => clock.setWallClock(clock.nowMs() + freezeMs))
  equal(await isOverdueAfter(999), false)
  equal(await isOverdueAfter(1000), true)
})

/** Each request takes 100 ms. The first one has been throttled for a minute when this resolves. */
async function throttledLane() {
  const clock = new ManualClock()
  const connection = { isOpen: true, mutedUntilMs: Number.NEGATIVE_INFINITY, close() {} }
  const requests: string[] = []
  const api: LaneApi<string, undefined> = {
    keyOf: item => item,
    sizeOf: () => 1,
    sizeMax: 32,
    inFlightMax: 5,
    async send(_connection, items) {
      requests.push(items.join(''))
      await sleep(clock, 100)
      if (items.includes('!')) connection.mutedUntilMs = clock.monotonicMs() + 60_000
      return () => undefined
    },
  }
  const lane = new RequestLane(api, async () => connection as WriteConnection, { clock, requestTimeoutMs: 1000 })
  const permitted: string[] = []
  const write = async (items: string, waitMs: number): Promise<void> => {
    for (const item of items) void lane.call(item, () => permitted.push(item))
    await setImmediate()
    await clock.advance(waitMs)
  }
  await write('!', 100)
  return { clock, lane, requests, permitted, write }
}

test('a throttled lane takes no permit until the throttle ends, and then sends one small request at a time', async () => {
  const { clock, requests, permitted, write } = await throttledLane()
  await write('abcd', 59_999)
  deepEqual(permitted, ['!'])
  await clock.advance(1)
  deepEqual(requests, ['!', 'ab'])
  await clock.advance(60_000)
  await write('efgh', 100)
  deepEqual(requests, ['!', 'ab', 'cd', 'efgh'])
})

test('a close does not wait for the end of a throttle', async () => {
  const { clock, lane } = await throttledLane()
  const refused = rejects(
    lane.call('a', () => {}),
    NotSent,
  )
  await setImmediate()
  lane.close()
  await clock.advance(250)
  await refused
})
