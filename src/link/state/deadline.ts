/** Bounds how long an operation waits for work that may never finish. */

import { abortable } from '../../core/abort.ts'
import { type Clock, sleep } from '../../core/clock.ts'
import { durationText } from '../../core/duration-text.ts'

/**
 * Rejects after `timeoutMs` or when `stop` aborts, even if `work` ignores its signal. That signal aborts whenever the
 * call ends.
 */
export async function withDeadline<T>(
  clock: Clock,
  timeoutMs: number,
  work: (signal: AbortSignal) => Promise<T>,
  stop?: AbortSignal,
): Promise<T> {
  const deadline = new AbortController()
  const timer = clock.after(timeoutMs, () => deadline.abort(new Error(`no response within ${durationText(timeoutMs)}`)))
  try {
    return await abortable(abortable(work(deadline.signal), deadline.signal), stop)
  } finally {
    timer.cancel()
    deadline.abort()
  }
}

/**
 * The time limit for retries of transient errors, such as a loading group coordinator. It applies when group offsets
 * are clamped to a truncated or stopped log.
 */
export interface RetryDeadline {
  readonly clock: Clock
  /** Monotonic. All retries of an operation share it, so that thousands of groups take no longer than one. */
  readonly untilMs: number
}

/** The delay between attempts. */
const againMs = 500

/** Retries `work` until it succeeds. Rejects with its last error after the deadline. */
export async function retryUntil<T>({ clock, untilMs }: RetryDeadline, work: () => Promise<T>): Promise<T> {
  for (;;)
    try {
      return await work()
    } catch (error) {
      if (clock.monotonicMs() >= untilMs) throw error
      await sleep(clock, againMs)
    }
}
