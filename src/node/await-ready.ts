/** Waits until a started node passes `/readyz`. Operators and scripts send their first command when its log says so. */
import { type Clock, sleep } from '../core/async/clock.ts'
import type { Logger } from '../core/logger.ts'
import type { RunningNode } from './running-node.ts'

const POLL_MS = 50
/** Longer than an ordinary start, which needs no explanation. */
const EXPLAIN_MS = 10_000

interface Waiting {
  readonly clock: Clock
  readonly logger: Logger
  readonly signal: AbortSignal
}

/** Resolves to false if `signal` aborts first. */
export async function awaitReady(
  { health, restUrl }: Pick<RunningNode, 'health' | 'restUrl'>,
  { clock, logger, signal }: Waiting,
): Promise<boolean> {
  const explanation = clock.after(EXPLAIN_MS, () =>
    logger.info('the node is not ready yet', { reasons: health.notReadyReasons().join('; '), rest: restUrl }),
  )
  while (!signal.aborted && health.notReadyReasons().length > 0) await sleep(clock, POLL_MS, signal)
  explanation.cancel()
  return !signal.aborted
}
