/** Runs a job, which is one process of tests, and reads the result from its log. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, mkdirSync, openSync, readFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { repositoryRoot } from '../cache.ts'

export interface Job {
  readonly label: string
  /** For Node. The process must print the report of node:test's `spec` reporter. */
  readonly args: readonly string[]
  readonly env?: Readonly<Record<string, string>>
  /** A test that blocks the event loop or leaves a socket open would otherwise keep the run from ending. */
  readonly timeoutMs: number
}

export interface Counts {
  passed: number
  failed: number
  skipped: number
}

export interface JobResult extends Counts {
  readonly passedNames: readonly string[]
  /** The name and the reason of each skipped test. */
  readonly skippedLines: readonly string[]
  /** Everything but the closing counts, which a reader could take for those of the whole run. */
  readonly output: string
  readonly durationMs: number
}

const COUNT_LINE = /^ℹ (tests|suites|pass|fail|cancelled|skipped|todo|duration_ms) ([\d.]+)\n/gm
/** A skipped or unfinished test has a remark after its time. */
const PASSED_LINE = /^ *✔ (.*) \([\d.]+ms\)\n/gm
const KILL_GRACE_MS = 5_000

const running = new Set<ChildProcess>()
let interruption: Promise<never> | undefined

/** A process that crashes, hangs, or ends without a test counts as one failure. */
export async function runJob(job: Job, logFolder: string): Promise<JobResult> {
  const startedMs = performance.now()
  mkdirSync(logFolder, { recursive: true })
  const logFile = join(logFolder, `${job.label.replace(/[^\w+]+/g, '-').replace(/-$/, '')}.log`)
  const problem = await runProcess(job, logFile)
  const log = readFileSync(logFile, 'utf8')
  const printed = new Map(Array.from(log.matchAll(COUNT_LINE), ([, label, count]) => [label, Number(count)]))
  const count = (label: string): number => printed.get(label) ?? 0
  // The counts leave out a skipped `describe`.
  const skippedLines = log.match(/﹣ .* \([\d.]+ms\) # .*/g) ?? []
  // Node neither counts a failed `after` hook of a whole file, nor exits with an error for it.
  const uncounted = /^✖ failing tests:$/m.test(log) ? 'reported a failure' : undefined
  const failure = problem ?? uncounted ?? (count('tests') + skippedLines.length === 0 ? 'reported no test' : undefined)
  return {
    passed: count('pass'),
    failed: Math.max(count('fail') + count('cancelled'), failure ? 1 : 0),
    skipped: skippedLines.length,
    skippedLines,
    passedNames: Array.from(log.matchAll(PASSED_LINE), ([, name = '']) => name),
    output: log.replace(COUNT_LINE, '') + (failure ? `${job.label} ${failure}.\n` : ''),
    durationMs: performance.now() - startedMs,
  }
}

export const withoutPassedTests = (output: string): string => output.replace(PASSED_LINE, '').replace(/^ *▶ .*\n/gm, '')

export const countsLine = ({ passed, failed, skipped }: Counts): string =>
  `${passed} passed, ${failed} failed, ${skipped} skipped`

/** Resolves to what went wrong, if anything did. */
async function runProcess({ args, env, timeoutMs }: Job, logFile: string): Promise<string | undefined> {
  if (interruption) await interruption
  const log = openSync(logFile, 'w')
  const child = spawn(process.execPath, args, {
    stdio: ['ignore', log, log],
    env: {
      // Each process would otherwise strip the types of the same files again.
      NODE_COMPILE_CACHE: join(repositoryRoot, '.cache/compiled'),
      ...process.env,
      // Both change the report.
      FORCE_COLOR: undefined,
      NODE_TEST_CONTEXT: undefined,
      ...env,
    },
  })
  closeSync(log)
  running.add(child)
  const timer = setTimeout(() => void stop(child), timeoutMs)
  const [status, signal] = await once(child, 'exit')
  running.delete(child)
  clearTimeout(timer)
  if (interruption) await interruption
  if (child.killed) return `did not end in ${timeoutMs / 1000} s: a test hangs, or has left something open`
  return status === 0 ? undefined : `ended with ${signal ?? `exit code ${status}`}`
}

/** On SIGTERM, a suite ends its clusters. One that blocks the event loop cannot react to that signal. */
async function stop(child: ChildProcess): Promise<void> {
  child.kill('SIGTERM')
  const timer = setTimeout(() => child.kill('SIGKILL'), KILL_GRACE_MS)
  await once(child, 'exit')
  clearTimeout(timer)
}

/** For a command that runs jobs: they find the Helm of `.ci/run`, and they end with the command. */
export function prepareForJobs(): void {
  process.env['PATH'] += delimiter + join(repositoryRoot, '.cache/helm/bin')
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
    process.on(signal, () => {
      interruption ??= Promise.all(Array.from(running, stop)).then(() => process.exit(1))
    })
  process.on('exit', () => {
    for (const child of running) child.kill('SIGTERM')
  })
}
