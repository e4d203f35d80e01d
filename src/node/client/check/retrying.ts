/** Repeats a step of `--check` while a new topic or coordinator is not ready. */

import { isFatal, isRefused } from '../../../adapters/destination/client/append/write-failures.ts'
import type { Clock } from '../../../core/async/clock.ts'
import { retryUntil } from '../../../core/async/time-limit.ts'
import { BrokerError } from '../../../kafka/client/broker-error.ts'
import { errorOf } from '../../../kafka/protocol/errors.ts'

const TIMEOUT_MS = 15_000
const RETRY_MS = 100

const isFinal = (error: unknown): boolean =>
  isFatal(error) || isRefused(error) || (error instanceof BrokerError && !errorOf(error.errorCode)?.retriable)

export const retrying = <T>(clock: Clock, step: () => Promise<T>): Promise<T> =>
  retryUntil(
    { clock, untilMs: clock.monotonicMs() + TIMEOUT_MS, delay: RETRY_MS, when: error => !isFinal(error) },
    step,
  )
