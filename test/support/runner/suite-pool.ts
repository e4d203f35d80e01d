/**
 * Runs suites side by side: a fixed number of them, and one more while they leave a core idle. Used by scripts/test.ts.
 */
import { cpus } from 'node:os'
import { setTimeout as delay } from 'node:timers/promises'

/** Longer than the pause between two busy steps of a suite, and than the start of a broker. */
const SAMPLE_MS = 5_000
/** Most suites without Kafka use less than this on average. */
const IDLE_CORES_MIN = 0.8

export interface PoolOptions<Suite> {
  readonly concurrency: number
  readonly run: (suite: Suite) => Promise<void>
  readonly mayBeExtra: (suite: Suite) => boolean
  /** Watches the machine for a while, or until `signal`. */
  readonly hasIdleCore: (signal: AbortSignal) => Promise<boolean>
}

/**
 * Keeps the order of the list, except that possible extra suites wait for an idle core or for the end of the others.
 */
export async function runPool<Suite>(suites: readonly Suite[], options: PoolOptions<Suite>): Promise<void> {
  const { concurrency, run, mayBeExtra, hasIdleCore } = options
  const regular = suites.filter(suite => !mayBeExtra(suite))
  const extra = suites.filter(mayBeExtra)
  const next = (): Suite | undefined => regular.shift() ?? extra.shift()
  const finished = new AbortController()
  const runRegular = async (): Promise<void> => {
    for (let suite = next(); suite !== undefined; suite = next()) await run(suite)
    finished.abort()
  }
  const runExtra = async (): Promise<void> => {
    while (extra.length > 0) {
      const suite = (await hasIdleCore(finished.signal)) ? extra.shift() : undefined
      if (suite !== undefined) await run(suite)
    }
  }
  await Promise.all([...Array.from({ length: concurrency }, runRegular), runExtra()])
}

/** Many suites mostly wait, for sessions and timeouts of real brokers. */
export async function hasIdleCore(signal: AbortSignal): Promise<boolean> {
  const idleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0)
  const [idleBeforeMs, startedMs] = [idleMs(), performance.now()]
  await delay(SAMPLE_MS, undefined, { signal }).catch(() => {})
  return (idleMs() - idleBeforeMs) / (performance.now() - startedMs) >= IDLE_CORES_MIN
}
