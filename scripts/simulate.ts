/** `npm run simulate -- NAME`: runs one simulator over a range of seeds. */
import { messageOf } from '../src/core/errors.ts'
import { runHistory, SIMULATOR_NAMES, SIMULATORS, type SimulatorName } from '../test/support/simulation/simulators.ts'
import { integerOrUsage, parsedOrUsage, takeName } from '../test/support/usage.ts'

const usage = `usage: npm run simulate -- NAME [options]
  NAME       ${SIMULATOR_NAMES.join(', ')},
             or month, which has no options
  --from S   the first seed (default 1)
  --seeds N  the number of histories (default 100)
  --stop F   end after F failures (default 20)`

const chosen = takeName(usage, [...SIMULATOR_NAMES, 'month'])
if (chosen === 'month') {
  parsedOrUsage(usage, {})
  await import('../test/support/simulation/run-month.ts')
} else await runSeeds(chosen)

async function runSeeds(name: SimulatorName): Promise<void> {
  const values = parsedOrUsage(usage, {
    from: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '100' },
    stop: { type: 'string', default: '20' },
  })
  const from = integerOrUsage(usage, '--from', values.from, 0)
  const count = integerOrUsage(usage, '--seeds', values.seeds)
  const stop = integerOrUsage(usage, '--stop', values.stop)
  const simulator = { name, run: await SIMULATORS[name]() }
  // Most errors are simulated, and their stack traces are never read.
  if (count > 1) Error.stackTraceLimit = 0
  const totals: Record<string, number> = {}
  const firstSeeds = new Map<string, number>()
  let [passed, failed] = [0, 0]
  for (let seed = from; seed < from + count && failed < stop; seed++) {
    try {
      await runHistory(simulator, seed, totals)
      passed++
    } catch (error) {
      console.error(messageOf(error))
      failed++
    }
    for (const what in totals) if (totals[what] && !firstSeeds.has(what)) firstSeeds.set(what, seed)
  }
  for (const [what, seed] of firstSeeds)
    console.log(`${String(totals[what]).padStart(8)}  ${what}, first in seed ${seed}`)
  console.log(`${passed} passed, ${failed} failed`)
  process.exitCode = failed === 0 ? 0 : 1
}
