/** Repeats a step of `--check` while a new topic or coordinator is not ready. */
import { BrokerError } from '../../../client/broker-error.ts'
import { type Clock, sleep } from '../../../core/clock.ts'
import { isFatal, isRefused } from '../../../destination/client/append/write-failures.ts'
import { errorOf } from '../../../protocol/errors.ts'

const TIMEOUT_MS = 15_000
const RETRY_MS = 100

const isFinal = (error: unknown): boolean =>
  isFatal(error) || isRefused(error) || (error instanceof BrokerError && !errorOf(error.errorCode)?.retriable)

export async function retrying<T>(clock: Clock, step: () => Promise<T>): Promise<T> {
  const deadlineMs = clock.monotonicMs() + TIMEOUT_MS
  for (;;) {
    try {
      return await step()
    } catch (error) {
      if (isFinal(error) || clock.monotonicMs() >= deadlineMs) throw error
      await sleep(clock, RETRY_MS)
    }
  }
}
