/**
 * The client's side of `controller_mutation_rate` (KIP-599). The controller charges one token for each partition that
 * it creates, deletes or only validates. It refuses a topic while the client is in debt, and that refusal is free.
 */
import { type Clock, sleep } from '../../core/async/clock.ts'
import type { ItemResult } from '../protocol/admin-entries.ts'
import { ErrorCode } from '../protocol/errors.ts'

/** The result for one topic of CreateTopics, CreatePartitions or DeleteTopics. */
export interface MutationResult extends ItemResult {
  /** Only if the quota has refused the topic. */
  readonly throttleTimeMs?: number
}

/** Resolves to true when the request is to be sent again. */
export type OnThrottled = (throttle: { readonly message: string; readonly waitMs: number }) => Promise<boolean>

const MESSAGE =
  "the controller_mutation_rate quota of this node's principal or client id is used up " +
  '(THROTTLING_QUOTA_EXCEEDED). To shorten the wait, raise it with kafka-configs'
/** Below the timeouts of REST clients. */
const BRIEF_WAIT_MS = 60_000
/** The controller rounds the throttle time, and may return 0. */
const WAIT_MS_MIN = 100
const MUTED_MS_MAX = 1000

export const isThrottled = ({ errorCode }: { readonly errorCode: number }): boolean =>
  errorCode === ErrorCode.THROTTLING_QUOTA_EXCEEDED

/** Kafka's own message does not say which quota it means. */
export const withThrottle = <Result extends MutationResult>(
  results: readonly Result[],
  throttleTimeMs: number,
): Result[] =>
  results.map(result => (isThrottled(result) ? { ...result, errorMessage: MESSAGE, throttleTimeMs } : result))

/**
 * Kafka reads no further request of a connection until the throttle time has passed. After a long one, the caller
 * closes the connection, or the next request would time out with an unknown outcome.
 */
export const mutesConnection = (results: readonly MutationResult[]): boolean =>
  results.some(({ throttleTimeMs = 0 }) => throttleTimeMs > MUTED_MS_MAX)

/** The controller checks the quota last, so a throttled validation has passed every other check. */
export const asValidation = <Result extends MutationResult>(result: Result): Result =>
  isThrottled(result) ? { ...result, errorCode: ErrorCode.NONE, errorMessage: null } : result

/** Repeats `send` while the quota refuses one of its topics, and resolves to the last results. */
export async function outlastThrottle<Results extends MutationResult | readonly MutationResult[]>(
  send: () => Promise<Results>,
  onThrottled: OnThrottled | undefined,
): Promise<Results> {
  for (;;) {
    const results = await send()
    const throttled = ([] as MutationResult[]).concat(results).find(isThrottled)
    if (!throttled) return results
    const waitMs = Math.max(WAIT_MS_MIN, throttled.throttleTimeMs ?? 0)
    if (!(await onThrottled?.({ message: MESSAGE, waitMs }))) return results
  }
}

/** Waits for up to a minute in all, and gives up at once if the throttle lasts longer. */
export function briefWait(clock: Clock, signal: AbortSignal): OnThrottled {
  const untilMs = clock.monotonicMs() + BRIEF_WAIT_MS
  return async ({ waitMs }) => {
    if (clock.monotonicMs() + waitMs > untilMs) return false
    await sleep(clock, waitMs, signal)
    return !signal.aborted
  }
}
