/** Repeats the requests that begin a cutover while a node restarts or the link coordinator changes. */
import { pause } from '../../../admin/pause.ts'
import { isAway } from '../../../admin/rest-failure.ts'
import { RETRY_MS, type RetryOptions, retryWhileAway } from '../../../admin/retry-while-away.ts'

/** A new coordinator reports a link as not ready until leaders are elected and have reported their lag. */
const SETTLE_MS = 15_000

/** `isSettling` is true shortly after an outage. The request can then resolve to undefined, and is repeated. */
export async function acrossOutages<T>(
  request: (isSettling: boolean) => Promise<T | undefined>,
  options: RetryOptions,
): Promise<T> {
  let settledMs = 0
  const attempt = (): Promise<T | undefined> =>
    request(performance.now() < settledMs).catch(error => {
      if (isAway(error)) settledMs = performance.now() + SETTLE_MS
      throw error
    })
  for (;;) {
    const result = await retryWhileAway(attempt, options)
    if (result !== undefined) return result
    await pause(options.intervalMs ?? RETRY_MS, options.signal)
    options.signal?.throwIfAborted()
  }
}
