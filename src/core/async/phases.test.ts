/** Barriers keep the topics of a set together, but a failed or stalled topic holds up no other. */

import { deepStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { KeyedQueues } from '../../link/state/keyed-queues.ts'
import { ManualClock } from '../fakes/manual-clock.ts'
import { sleep } from './clock.ts'
import { Phases } from './phases.ts'

test('topics that arrive at different times share a step, and stalled topics form a set of their own', async () => {
  const clock = new ManualClock()
  const phases = new Phases(clock)
  const sets: (readonly number[])[] = []
  const double = async (seen: typeof sets, items: readonly number[]): Promise<number[]> => {
    seen.push(items)
    return items.map(item => 2 * item)
  }
  const results = [0, 13, 400, 800, 9000, 9100].map(delayMs =>
    phases
      .run(async phase => {
        await sleep(clock, delayMs)
        if (delayMs === 13) throw new Error('offline')
        return await phase.once(double, sets, delayMs)
      })
      .catch(String),
  )
  await clock.advance(2000)
  deepStrictEqual(sets, [[0, 400, 800]])
  await clock.advance(7100)
  deepStrictEqual(sets.slice(1), [[9000, 9100]])
  deepStrictEqual(await Promise.all(results), [0, 'Error: offline', 800, 1600, 18_000, 18_200])
  deepStrictEqual(clock.pending, 0)
})

test('shared jobs overlap with each other, but never with an exclusive job', async () => {
  const clock = new ManualClock()
  const queues = new KeyedQueues()
  const starts = (['runShared', 'runShared', 'run', 'runShared', 'runShared'] as const).map(method =>
    queues[method]('link', async () => {
      const startMs = clock.monotonicMs()
      await sleep(clock, 10)
      return startMs
    }),
  )
  await clock.advance(30)
  deepStrictEqual(await Promise.all(starts), [0, 0, 10, 20, 20])
})
