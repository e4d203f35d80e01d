/** What a drain reports about changes that are in flight, slow or lost. */
import { equal, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { sleep } from '../../../core/async/clock.ts'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { ChangesInFlight } from './changes-in-flight.ts'

for (const [responseMs, isDrained] of [
  [100, true],
  [6000, false],
] as const)
  test(`a drain waits for a response after ${responseMs} ms, and reports ${isDrained}`, async () => {
    const clock = new ManualClock()
    const changes = new ChangesInFlight(clock)
    void changes.track(() => sleep(clock, responseMs))
    const drained = changes.drain()
    await clock.advance(responseMs)
    equal(await drained, isDrained)
  })

test('a request without a response prevents a drain for ten seconds', async () => {
  const clock = new ManualClock()
  const changes = new ChangesInFlight(clock)
  await rejects(changes.track(() => Promise.reject(new Error('the connection was reset'))))
  equal(await changes.drain(), false)
  await clock.advance(10_000)
  equal(await changes.drain(), true)
})
