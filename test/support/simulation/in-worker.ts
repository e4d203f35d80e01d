/** Runs a simulator in a thread of its own. The test runner tracks each promise of its thread, which is slow. */
import { once } from 'node:events'
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads'
import { messageOf } from '../../../src/core/errors.ts'
import type { Simulator } from './simulator.ts'

const simulators: Readonly<Record<string, () => Promise<Simulator>>> = {
  simulate: async () => (await import('./simulate.ts')).engineSimulator,
  'simulate:client': async () => (await import('./client/simulate-client.ts')).clientSimulator,
  'simulate:cuts': async () => (await import('./cuts/simulate-cuts.ts')).cutsSimulator,
  'simulate:failback': async () => (await import('./client/failback/simulate-failback.ts')).failbackSimulator,
  'simulate:peers': async () => (await import('./peers/simulate-peers.ts')).peersSimulator,
  'simulate:tails': async () => (await import('./tails/simulate-tails.ts')).tailsSimulator,
  'simulate:window': async () => (await import('./retry-window/simulate-window.ts')).windowSimulator,
}

/** The simulator of this npm script. It runs one history at a time. */
export function simulatorInWorker(script: string): Simulator & { close(): Promise<unknown> } {
  const worker = new Worker(new URL(import.meta.url), { workerData: script })
  return {
    script,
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
  const load = simulators[workerData]
  if (!load) throw new Error(`there is no simulator "${workerData}"`)
  const loading = load()
  // Most errors are simulated, and their stack traces are never read.
  Error.stackTraceLimit = 0
  parentPort?.on('message', async (seed: number) => {
    const result = await (await loading).run(seed).then(
      counts => ({ counts }),
      error => ({ failure: messageOf(error) }),
    )
    parentPort?.postMessage(result)
  })
}
