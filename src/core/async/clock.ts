/** Time as an argument: every component that waits or stamps receives a Clock; tests pass a ManualClock. */

/** A pending timer; `cancel` is idempotent. */
export interface Timer {
  cancel(): void
}

export interface Clock {
  /** Wall clock, milliseconds since 1970 UTC. May jump: never use it to measure a duration. */
  nowMs(): number
  /** Monotonic milliseconds since an arbitrary point; for durations and deadlines. */
  monotonicMs(): number
  /**
   * Runs `action` once after `delayMs` (≥ 0; beyond 24 days it may run early). A pending timer does not keep the
   * process alive.
   */
  after(delayMs: number, action: () => void): Timer
}

/** What setTimeout can wait; a longer delay would fire at once. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1

export const systemClock: Clock = {
  nowMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  after(delayMs, action) {
    const handle = setTimeout(action, Math.min(delayMs, TIMEOUT_MS_MAX))
    handle.unref()
    return { cancel: () => clearTimeout(handle) }
  },
}

/** Resolves after `delayMs`, or at once (without an error) when `signal` aborts. */
export function sleep(clock: Clock, delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise(resolve => {
    if (signal?.aborted) return resolve()
    const done = () => {
      timer.cancel()
      signal?.removeEventListener('abort', done)
      resolve()
    }
    const timer = clock.after(delayMs, done)
    signal?.addEventListener('abort', done, { once: true })
  })
}

/** A sleep of at most `delayMs` whose callers all wake in the same turn, so that their next calls share a request. */
export function sharedSleep(clock: Clock, delayMs: number): () => Promise<void> {
  let next: Promise<void> | undefined
  return () => {
    next ??= sleep(clock, delayMs).then(() => {
      next = undefined
    })
    return next
  }
}

/**
 * Runs `work` until it is cancelled, first after `firstMs`. The period is counted from the end of the work, so runs
 * never overlap. The work must handle its own errors.
 */
export function repeat(
  clock: Clock,
  periodMs: number,
  work: () => void | Promise<void>,
  firstMs: number = periodMs,
): Timer {
  let isCancelled = false
  const next = (): void => {
    if (!isCancelled) timer = clock.after(periodMs, run)
  }
  const run = (): void => {
    const running = work()
    if (running) void running.finally(next)
    else next()
  }
  let timer = clock.after(firstMs, run)
  return {
    cancel: () => {
      isCancelled = true
      timer.cancel()
    },
  }
}
