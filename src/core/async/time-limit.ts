/** Bounds a wait, or the retries of a request, on the given clock. */

import { durationText } from '../duration-text.ts'
import { abortable } from './abort.ts'
import { type Clock, sleep } from './clock.ts'

const silenceOf = (timeoutMs: number): string => `no response within ${durationText(timeoutMs)}`

/** Rejects after `timeoutMs` with the message that `reason` returns then. The work itself is not interrupted. */
export async function within<T>(
  work: Promise<T>,
  clock: Clock,
  timeoutMs: number,
  reason: (timeoutMs: number) => string = silenceOf,
): Promise<T> {
  const expired = new AbortController()
  const timer = clock.after(timeoutMs, () => expired.abort(new Error(reason(timeoutMs))))
  try {
    return await abortable(work, expired.signal)
  } finally {
    timer.cancel()
  }
}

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
  const timer = clock.after(timeoutMs, () => deadline.abort(new Error(silenceOf(timeoutMs))))
  try {
    return await abortable(abortable(work(deadline.signal), deadline.signal), stop)
  } finally {
    timer.cancel()
    deadline.abort()
  }
}

export interface RetryDeadline {
  readonly clock: Clock
  /** Monotonic. All retries of an operation can share it, so that thousands of groups take no longer than one. */
  readonly untilMs: number
}

export interface RetryPolicy extends RetryDeadline {
  /** A fixed delay, or a backoff. The default is 500 ms. */
  readonly delay?: number | { nextMs(): number }
  /** By default, every error is retried. */
  readonly when?: (error: unknown) => boolean
  readonly onRetry?: (error: unknown) => void
  /** Ends a delay early. */
  readonly signal?: AbortSignal
}

/** Repeats `work` until it succeeds. Rejects with an error that is not retried, or the last one after the deadline. */
export async function retryUntil<T>(policy: RetryPolicy, work: () => Promise<T>): Promise<T> {
  const { clock, untilMs, delay = 500, when, onRetry, signal } = policy
  for (;;)
    try {
      return await work()
    } catch (error) {
      if (when?.(error) === false || clock.monotonicMs() >= untilMs) throw error
      onRetry?.(error)
      await sleep(clock, typeof delay === 'number' ? delay : delay.nextMs(), signal)
    }
}
