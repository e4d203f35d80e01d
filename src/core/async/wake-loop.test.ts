/** Wake-ups that arrive before, during and right after a run. */
import { deepEqual, equal, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { WakeLoop } from './wake-loop.ts'

test('a wake-up in any microtask is followed by a run', async () => {
  for (let microtasks = 0; microtasks < 8; microtasks++) {
    let runs = 0
    const loop = new WakeLoop(async () => void runs++)
    void loop.wake()
    for (let count = 0; count < microtasks; count++) await Promise.resolve()
    await loop.wake()
    equal(runs, 2, `after ${microtasks} microtasks`)
  }
})

test('wake-ups during a run share the next one, also those of the job itself', async () => {
  const steps: string[] = []
  const loop: WakeLoop = new WakeLoop(async () => {
    if (steps.push('begin') === 1) void loop.wake()
    await Promise.resolve()
    steps.push('end')
  })
  void loop.wake()
  void loop.wake()
  await loop.idle()
  deepEqual(steps, ['begin', 'end', 'begin', 'end'])
})

test('a failed run rejects its callers, and the loop can run again', async () => {
  let runs = 0
  const loop = new WakeLoop(async () => {
    if (runs++ === 0) throw new Error('first run')
  })
  await rejects(loop.wake(), /first run/)
  await loop.wake()
  equal(runs, 2)
})
