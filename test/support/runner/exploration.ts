/** What `npm run explore` runs with new seeds, and how it shares the time. */
import { readFileSync } from 'node:fs'
import { messageOf } from '../../../src/core/errors.ts'
import { skipWithout } from '../requirements.ts'
import { simulatorInWorker } from '../simulation/in-worker.ts'
import { replayCommand, SIMULATOR_NAMES, type SimulatorName } from '../simulation/simulators.ts'
import { type Job, runJob, withoutPassedTests } from './job.ts'
import { suiteJob, unitFiles, unitJob } from './jobs.ts'
import { fileOf } from './suite-plan.ts'

interface Turn {
  /** The number of seeds that have passed. */
  readonly passed: number
  readonly failure?: { readonly text: string; readonly replay: string }
}

export interface Exploration {
  readonly name: string
  /** The tools that it needs and this machine lacks. */
  readonly missing?: () => string | false
  /** Tries this seed, and perhaps those that follow it. */
  readonly run: (seed: number) => Promise<Turn>
}

/** Long enough that loading a simulator matters little. */
const SIMULATOR_TURN_MS = 20_000
const LOG_FOLDER = '.cache/explore-logs'

const ofSimulator = (name: SimulatorName): Exploration => ({
  name,
  async run(seed) {
    const simulator = simulatorInWorker(name)
    const endMs = performance.now() + SIMULATOR_TURN_MS
    let passed = 0
    try {
      for (; performance.now() < endMs; passed++) await simulator.run(seed + passed)
      return { passed }
    } catch (error) {
      return { passed, failure: { text: messageOf(error), replay: replayCommand(name, seed + passed) } }
    } finally {
      await simulator.close()
    }
  },
})

export async function runWithSeed(job: Job, files: readonly string[], seed: number): Promise<Turn> {
  const env = { ...job.env, LOCKSTEP_SEED: String(seed) }
  const { failed, output } = await runJob({ ...job, label: `${job.label} ${seed}`, env }, LOG_FOLDER)
  if (failed === 0) return { passed: 1 }
  const named = files.filter(file => output.includes(file))
  const variables = Object.entries(env).map(entry => entry.join('='))
  const replay = `${variables.join(' ')} npm test -- ${(named.length > 0 ? named : files).join(' ')}`
  return { passed: 0, failure: { text: withoutPassedTests(output), replay } }
}

export const propertyFiles = (): string[] =>
  unitFiles().filter(file => /^import .*\/fakes\/(chosen-seed|fast-check)\.ts'$/m.test(readFileSync(file, 'utf8')))

const ofSuite = (name: string, suite: string, env: Readonly<Record<string, string>> = {}): Exploration => ({
  name,
  run: seed => runWithSeed({ ...suiteJob({ name: suite }), env }, [fileOf(suite)], seed),
})

/** A full wave of 100 histories would take most of a short exploration. */
const ofSwarm = (name: string, suite: string): Exploration => ({
  ...ofSuite(name, suite, { LOCKSTEP_ROUNDS: '25' }),
  missing: () => skipWithout('java'),
})

/** The longest turns come first. */
export const EXPLORATIONS: readonly Exploration[] = [
  {
    ...ofSuite('year', 'failover/year', { LOCKSTEP_MODE: 'joined', LOCKSTEP_ROUNDS: '4' }),
    missing: () => skipWithout('java'),
  },
  ofSwarm('joined-swarm', 'joined/joined-swarm'),
  ofSwarm('client-swarm', 'client/client-swarm'),
  ofSwarm('standalone-swarm', 'mirroring/swarm'),
  {
    name: 'properties',
    run(seed) {
      const files = propertyFiles()
      return runWithSeed(unitJob('properties', files), files, seed)
    },
  },
  ...SIMULATOR_NAMES.map(ofSimulator),
  ofSuite('parsers', 'security/parser-fuzz'),
]

export interface ExploreOptions {
  readonly durationMs: number
  readonly concurrency: number
  readonly nowMs: () => number
  readonly newSeed: () => number
  readonly print: (text: string) => void
}

/** Each turn goes to the exploration that has had the least time. All get one turn, however short the duration is. */
export async function explore(
  explorations: readonly Exploration[],
  { durationMs, concurrency, nowMs, newSeed, print }: ExploreOptions,
): Promise<{ passed: number; replays: string[] }> {
  const endMs = nowMs() + durationMs
  const shares = explorations.map(exploration => ({ exploration, hasBegun: false, running: 0, spentMs: 0 }))
  const next = (): (typeof shares)[number] | undefined =>
    shares.find(({ hasBegun }) => !hasBegun) ??
    (nowMs() < endMs ? shares.toSorted((a, b) => a.running - b.running || a.spentMs - b.spentMs)[0] : undefined)
  const result = { passed: 0, replays: [] as string[] }
  const takeTurns = async (): Promise<void> => {
    for (let share = next(); share; share = next()) {
      const [{ name, run }, seed, startedMs] = [share.exploration, newSeed(), nowMs()]
      share.hasBegun = true
      share.running++
      const { passed, failure } = await run(seed)
      share.running--
      share.spentMs += nowMs() - startedMs
      result.passed += passed
      if (failure) result.replays.push(failure.replay)
      print(
        failure
          ? `${failure.text}\n✖ ${name} failed. Replay it with: ${failure.replay}`
          : `✔ ${name} passed ${passed === 1 ? `seed ${seed}` : `${passed} seeds from ${seed}`}`,
      )
    }
  }
  await Promise.all(Array.from({ length: concurrency }, takeTurns))
  return result
}
