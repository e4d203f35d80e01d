/** Sends a verification's requests to the source, and retries transient errors until a deadline. */

import { Backoff } from '../../../core/async/backoff.ts'
import type { Clock } from '../../../core/async/clock.ts'
import type { Random } from '../../../core/async/random.ts'
import { type RetryPolicy, retryUntil } from '../../../core/async/time-limit.ts'
import { messageOf } from '../../../core/errors.ts'
import { type SourceCluster, SourceError, type SourceFailure } from '../../ports/index.ts'

export interface RetryingSourceOptions {
  /** The current connection, or undefined while there is none. Throws if the link will never reconnect. */
  readonly source: () => SourceCluster | undefined
  readonly retryTimeoutMs: number
  /** Called with the reason for a wait, and with undefined once the source has responded. */
  readonly waiting: (reason: string | undefined) => void
  readonly signal: AbortSignal
  readonly clock: Clock
  readonly random: Random
}

/** Failures that a retry cannot fix. */
const lasting: ReadonlySet<SourceFailure> = new Set([
  'login',
  'authorization',
  'cluster-id',
  'unsupported-version',
  'protocol',
])

export class RetryingSource {
  readonly #options: RetryingSourceOptions

  constructor(options: RetryingSourceOptions) {
    this.#options = options
  }

  /** Rejects with a permanent SourceError, the last error after `retryTimeoutMs`, or the signal's reason. */
  async query<T>(query: (source: SourceCluster, signal: AbortSignal) => Promise<T>): Promise<T> {
    const { source, retryTimeoutMs, waiting, signal, clock, random } = this.#options
    const policy: RetryPolicy = {
      clock,
      untilMs: clock.monotonicMs() + retryTimeoutMs,
      delay: new Backoff({ initialMs: 200, maxMs: 5000, random }),
      when: error => !signal.aborted && error instanceof SourceError && !lasting.has(error.failure),
      onRetry: error => waiting(`waiting for the source: ${messageOf(error)}`),
      signal,
    }
    const response = await retryUntil(policy, async () => {
      signal.throwIfAborted()
      const present = source()
      if (!present) throw new SourceError('retriable', 'the link is not connected to its source')
      return await query(present, signal)
    }).catch(error => Promise.reject(signal.aborted ? signal.reason : error))
    waiting(undefined)
    return response
  }
}
