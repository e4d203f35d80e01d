/** Repeats a request while a node restarts or the link coordinator changes. */
import { pause } from './pause.ts'
import { isAway, NodeUnreachable, RestFailure } from './rest-failure.ts'

export interface RetryOptions {
  /** In the time of `performance.now()`. */
  readonly deadlineMs: number
  readonly intervalMs?: number | undefined
  readonly signal?: AbortSignal | undefined
  /** Set for a command's first request, where an unreachable node probably means a wrong address. */
  readonly mustBeReachable?: boolean
  /** Called at the first failure. */
  readonly onUnavailable?: ((error: Error) => void) | undefined
}

export const RETRY_MS = 500

/** A load balancer returns 502 or 504 for a node that has died. */
const isTransient = (error: unknown): error is Error =>
  isAway(error) || (error instanceof RestFailure && (error.status === 502 || error.status === 504))

/** Rejects with the last error after the deadline. `request` must be safe to repeat. */
export async function retryWhileAway<T>(
  request: () => Promise<T>,
  { deadlineMs, intervalMs = RETRY_MS, signal, mustBeReachable, onUnavailable }: RetryOptions,
): Promise<T> {
  for (let attempt = 0; ; attempt++) {
    try {
      return await request()
    } catch (error) {
      if (!isTransient(error) || performance.now() > deadlineMs) throw error
      if (attempt === 0 && mustBeReachable && error instanceof NodeUnreachable) throw error
      if (attempt === 0) onUnavailable?.(error)
      await pause(intervalMs, signal)
      signal?.throwIfAborted()
    }
  }
}
