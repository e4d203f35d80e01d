/** Bounds how long an operation waits for work that may never finish. */
import { abortable } from '../../core/abort.ts'
import type { Clock } from '../../core/clock.ts'

/** Rejects after `timeoutMs`, even if `work` ignores its signal. The signal aborts whenever the call ends. */
export async function withDeadline<T>(
  clock: Clock,
  timeoutMs: number,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const deadline = new AbortController()
  const timer = clock.after(timeoutMs, () => deadline.abort(new Error(`no response within ${timeoutMs} ms`)))
  try {
    return await abortable(work(deadline.signal), deadline.signal)
  } finally {
    timer.cancel()
    deadline.abort()
  }
}
