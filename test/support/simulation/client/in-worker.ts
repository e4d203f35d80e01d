/** Runs the histories in a thread of their own. The test runner tracks each promise of its thread, which is slow. */
import { once } from 'node:events'
import { isMainThread, parentPort, Worker } from 'node:worker_threads'
import { messageOf } from '../../../../src/core/errors.ts'
import type { Simulator } from '../histories.ts'
import { clientSimulator } from './simulate-client.ts'

/** One history at a time. */
export function clientSimulatorInWorker(): Simulator & { close(): Promise<unknown> } {
  const worker = new Worker(new URL(import.meta.url))
  return {
    script: clientSimulator.script,
    async run(seed) {
      worker.postMessage(seed)
      const [{ counts, failure }] = await once(worker, 'message')
      if (failure !== undefined) throw new Error(failure)
      return counts
    },
    close: () => worker.terminate(),
  }
}

if (!isMainThread) {
  // Most errors are simulated, and their stack traces are never read.
  Error.stackTraceLimit = 0
  parentPort?.on('message', async (seed: number) => {
    const result = await clientSimulator.run(seed).then(
      counts => ({ counts }),
      error => ({ failure: messageOf(error) }),
    )
    parentPort?.postMessage(result)
  })
}
