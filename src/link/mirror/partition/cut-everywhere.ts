/** Waits until a cut has reached every replica that may be elected. Called behind the cuts of restores and reverses. */

import { type Clock, sleep } from '../../../core/clock.ts'
import type { ReadableLog } from '../../ports/index.ts'
import { minIsrProblem } from './min-isr.ts'

/** What is on its way to other replicas has this time to arrive; then it is tried again. */
const replicationMs = 10_000
const lookMs = 50

/** Whoever may be elected from now on has nothing of what was cut off. Rejects where that takes long. */
export async function cutEverywhere(clock: Clock, partition: number, log: ReadableLog): Promise<void> {
  const untilMs = clock.monotonicMs() + replicationMs
  for (;;) {
    const { logEndOffset, highWatermark, replicasEnd } = await log.refresh()
    if (replicasEnd === logEndOffset && highWatermark === logEndOffset) return
    if (clock.monotonicMs() >= untilMs) {
      const problem =
        minIsrProblem(log.state()) ?? `its in-sync replicas have not confirmed the log end offset ${logEndOffset}`
      throw new Error(`partition ${partition}: ${problem}`)
    }
    await sleep(clock, lookMs)
  }
}
