/** Runs the kept seeds of a simulator as tests. */
import { deepEqual } from 'node:assert/strict'
import { after, describe, test } from 'node:test'
import { simulatorInWorker } from './in-worker.ts'
import { runHistory, type SimulatorName } from './simulators.ts'

export interface Histories {
  /**
   * Seeds that once found a fault, or that reach a count of `exercises`. They lose that history when the simulator
   * changes, so a fault needs a test too.
   */
  readonly kept: readonly number[]
  /** The counts that must be above 0 after all histories. */
  readonly exercises: readonly string[]
}

export function testHistories(title: string, name: SimulatorName, { kept, exercises }: Histories): void {
  describe(title, () => {
    const simulator = simulatorInWorker(name)
    after(() => simulator.close())
    const totals: Record<string, number> = {}
    for (const seed of kept) test(`seed ${seed}`, () => runHistory(simulator, seed, totals))
    test('the histories exercise every rule', t => {
      t.diagnostic(JSON.stringify(totals))
      const missing = exercises.filter(each => !totals[each])
      deepEqual(missing, [], `No kept seed reaches: ${missing.join(', ')}. Find one with: npm run simulate -- ${name}`)
    })
  })
}
