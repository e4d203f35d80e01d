/** Runs suites side by side: a fixed number of them, and one more while they leave a core idle. Used by scripts/test.ts. */
import { cpus } from 'node:os'
import { setTimeout as delay } from 'node:timers/promises'

/** Longer than the pause between two busy steps of a suite, and than the start of a broker. */
const SAMPLE_MS = 5_000
/** Most short suites use less than this on average. */
const IDLE_CORES_MIN = 0.8

export interface PoolOptions<Suite> {
  readonly concurrency: number
  readonly run: (suite: Suite) => Promise<void>
  /** Watches the machine for a while, or until `signal`. Without it, no extra suite runs. */
  readonly hasIdleCore?: ((signal: AbortSignal) => Promise<boolean>) | undefined
}

/**
 * Takes the suites from the front of the list. The extra suite comes from its end, where the short ones are, so that
 * it does not compete for long with suites that have become busy again.
 */
export async function runPool<Suite>(suites: readonly Suite[], options: PoolOptions<Suite>): Promise<void> {
  const { concurrency, run, hasIdleCore } = options
  const waiting = [...suites]
  const finished = new AbortController()
  const runRegular = async (): Promise<void> => {
    for (let suite = waiting.shift(); suite !== undefined; suite = waiting.shift()) await run(suite)
    finished.abort()
  }
  const runExtra = async (): Promise<void> => {
    while (hasIdleCore && waiting.length > 0) {
      const suite = (await hasIdleCore(finished.signal)) ? waiting.pop() : undefined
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
