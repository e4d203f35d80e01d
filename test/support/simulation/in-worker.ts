/**
 * Runs a simulator in a thread of its own, so that a history that hangs can be ended. The test runner also tracks each
 * promise of its own thread, which is slow.
 */
import { once } from 'node:events'
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads'
import { messageOf } from '../../../src/core/errors.ts'
import type { Simulator } from './simulator.ts'
import { SIMULATORS, type SimulatorName } from './simulators.ts'

/** A history takes seconds. */
const HISTORY_MS_MAX = 5 * 60_000

export interface SimulatorWorker {
  readonly name: SimulatorName
  /** Takes one history at a time. */
  readonly run: Simulator
  close(): Promise<void>
}

export function simulatorInWorker(name: SimulatorName): SimulatorWorker {
  let worker: Worker | undefined
  const close = async (): Promise<void> => {
    await worker?.terminate()
    worker = undefined
  }
  const run: Simulator = async seed => {
    worker ??= new Worker(new URL(import.meta.url), { workerData: name })
    worker.postMessage(seed)
    const signal = AbortSignal.timeout(HISTORY_MS_MAX)
    const [{ counts, failure }] = await once(worker, 'message', { signal }).catch(async error => {
      await close()
      throw signal.aborted ? new Error(`seed ${seed}: the history does not end`) : error
    })
    if (failure !== undefined) throw new Error(failure)
    return counts
  }
  return { name, run, close }
}

if (!isMainThread) {
  const loading = SIMULATORS[workerData as SimulatorName]()
  // Most errors are simulated, and their stack traces are never read.
  Error.stackTraceLimit = 0
  parentPort?.on('message', async (seed: number) => {
    const result = await (await loading)(seed).then(
      counts => ({ counts }),
      error => ({ failure: messageOf(error) }),
    )
    parentPort?.postMessage(result)
  })
}
