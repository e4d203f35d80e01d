/** The jobs that run static checks, unit tests and suites. */
import { globSync } from 'node:fs'
import { join } from 'node:path'
import type { Job } from './job.ts'
import { fileOf, labelOf, type PlannedSuite, VARIANTS } from './suite-plan.ts'

const MINUTE_MS = 60_000
const UNTRACKED_PROMISES = `--import=${import.meta.resolve('./untracked-promises.ts')}`
const SHARED_PROCESS = join(import.meta.dirname, 'shared-process.ts')
const SUITE_PROCESS = join(import.meta.dirname, 'suite-process.ts')

/**
 * The files of a shard import much the same code. In one process, all of them would take 2 GB and only one core. A file
 * belongs to the first shard that matches. The longest shards come first, as far as that rule allows.
 */
const UNIT_SHARDS: Readonly<Record<string, RegExp>> = {
  engine: /^src\/link\/tests\//,
  broker: /^src\/broker\//,
  interfaces: /^src\/(cli|rest|admin|ui)\//,
  kafka: /^src\/(kafka|adapters\/source)\//,
  destination: /^src\/adapters\/destination\//,
  link: /^src\/link\//,
  others: /./,
}

export const checkFiles = (): string[] => globSync('test/checks/*.check.ts').sort()

export const unitFiles = (): string[] => globSync(['src/**/*.test.ts', 'test/unit/**/*.test.ts']).sort()

export const checkJobs = (files: readonly string[]): Job[] =>
  files.length === 0
    ? []
    : [{ label: 'checks', args: [SHARED_PROCESS, String(5 * MINUTE_MS), ...files], timeoutMs: 15 * MINUTE_MS }]

export function unitJob(label: string, files: readonly string[]): Job {
  return { label, args: [UNTRACKED_PROMISES, SHARED_PROCESS, String(MINUTE_MS), ...files], timeoutMs: 15 * MINUTE_MS }
}

export function unitJobs(files: readonly string[]): Job[] {
  const shards = Object.keys(UNIT_SHARDS)
  const filesByShard = Map.groupBy(files, file => shards.find(shard => UNIT_SHARDS[shard]?.test(file)))
  return shards.flatMap(shard => {
    const own = filesByShard.get(shard)
    return own ? [unitJob(`unit/${shard}`, own)] : []
  })
}

/** A crash sweep repeats an operation with a crash at each of its steps. Its name begins with "sweep: ". */
export const withoutSweeps = (job: Job): Job => ({ ...job, args: ['--test-skip-pattern=^sweep: ', ...job.args] })

export function suiteJob(suite: PlannedSuite): Job {
  const { tests, without, env } = suite.short ?? {}
  return {
    label: labelOf(suite),
    args: [
      ...(suite.name.startsWith('simulation/') ? [UNTRACKED_PROMISES] : []),
      '--test-reporter=spec',
      `--test-timeout=${8 * MINUTE_MS}`,
      // A process that a failed test left behind would keep its suite from ending.
      '--test-force-exit',
      ...(tests ? [`--test-name-pattern=${tests}`] : []),
      ...(without ? [`--test-skip-pattern=${without}`] : []),
      SUITE_PROCESS,
      fileOf(suite.name),
    ],
    env: { ...VARIANTS[suite.name], ...env },
    timeoutMs: 60 * MINUTE_MS,
  }
}
