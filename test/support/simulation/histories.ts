/** Runs a simulator over many seeds: as a test, with new seeds for each commit, and as a command. */
import { createHash } from 'node:crypto'
import { after, test } from 'node:test'
import { messageOf } from '../../../src/core/errors.ts'
import { git } from '../runner/changed-suites.ts'
import { exitWithUsage, parsedOrUsage } from '../usage.ts'
import { simulatorInWorker } from './in-worker.ts'
import type { Simulator } from './simulator.ts'

export interface Histories {
  readonly count: number
  /**
   * Seeds that once found a fault, or that reach a rare count of `exercises`. They lose that history when the simulator
   * changes, so a fault needs a test too.
   */
  readonly kept?: readonly number[]
  /** The counts that must be above 0 after all histories. */
  readonly exercises: readonly string[]
}

/** The timeout of a test must detect a history that hangs, and not measure the machine's speed over all of them. */
const SEEDS_PER_TEST = 25

/** From the commit's files, so that neither a new message nor an empty commit makes a failing seed go away. */
function firstSeed(): number {
  const tree = git('rev-parse', 'HEAD^{tree}') ?? ''
  return Number(process.env['LOCKSTEP_SEED'] ?? createHash('sha256').update(tree).digest().readUInt32BE() % 2 ** 30)
}

const seedsFrom = (first: number, count: number): number[] => Array.from({ length: count }, (_, index) => first + index)

async function runSeeds(
  { script, run }: Simulator,
  seeds: readonly number[],
  totals: Record<string, number>,
  onFailure: (text: string) => void,
): Promise<void> {
  // Most errors are simulated, and their stack traces are never read.
  if (seeds.length > 1) Error.stackTraceLimit = 0
  for (const seed of seeds)
    try {
      for (const [name, count] of Object.entries(await run(seed))) totals[name] = (totals[name] ?? 0) + count
    } catch (error) {
      onFailure(`${messageOf(error)}\nReplay it with: npm run ${script} -- --from ${seed} --seeds 1`)
    }
}

/** `script` names the simulator. */
export function testHistories(name: string, script: string, { count, kept = [], exercises }: Histories): void {
  const simulator = simulatorInWorker(script)
  after(() => simulator.close())
  const first = firstSeed()
  const totals: Record<string, number> = {}
  const testSeeds = (title: string, seeds: readonly number[]): void =>
    void test(title, t => runSeeds(simulator, seeds, totals, text => t.assert.fail(text)))
  if (kept.length > 0) testSeeds(`${name}: the kept seeds`, kept)
  for (let done = 0; done < count; done += SEEDS_PER_TEST) {
    const seeds = seedsFrom(first + done, Math.min(SEEDS_PER_TEST, count - done))
    testSeeds(`${name}: --from ${first + done} --seeds ${seeds.length}`, seeds)
  }
  test('the histories exercise every rule', t => {
    t.diagnostic(JSON.stringify(totals))
    t.assert.deepEqual(
      exercises.filter(each => !totals[each]),
      [],
    )
  })
}

/** Exits with the usage text unless the arguments name at least one history. */
function commandOptions({ script }: Simulator): { from: number; count: number; stop: number } {
  const usage = `usage: npm run ${script} -- [options]
  --from S   the first seed (default 1)
  --seeds N  the number of histories (default 100)
  --stop F   end after F failures (default 20); --first means --stop 1`
  const values = parsedOrUsage(usage, {
    seeds: { type: 'string', default: '100' },
    from: { type: 'string', default: '1' },
    stop: { type: 'string', default: '20' },
    first: { type: 'boolean', default: false },
  })
  const integer = (name: 'from' | 'seeds' | 'stop', min: number): number =>
    /^\d{1,15}$/.test(values[name]) && Number(values[name]) >= min
      ? Number(values[name])
      : exitWithUsage(usage, `--${name} must be an integer of at least ${min}, not "${values[name]}"`)
  return { from: integer('from', 0), count: integer('seeds', 1), stop: values.first ? 1 : integer('stop', 1) }
}

export async function runCommand(simulator: Simulator): Promise<void> {
  const { from, count, stop } = commandOptions(simulator)
  const seeds = seedsFrom(from, count)
  let failed = 0
  const totals: Record<string, number> = {}
  await runSeeds(simulator, seeds, totals, text => {
    console.error(text)
    if (++failed >= stop) process.exit(1)
  })
  console.log(`${seeds.length - failed} of ${seeds.length} seeds from ${from} held: ${JSON.stringify(totals)}`)
  process.exitCode = failed === 0 ? 0 : 1
}
