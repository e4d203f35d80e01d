/** What happens to errors that nobody caught: the process says so and ends; `lockstep server` calls it. */
import type { Logger } from '../core/logger.ts'

/** As for a node that cannot go on. */
const EXIT_CODE = 1

/**
 * After such an error nobody knows what the memory of this process is worth, so nothing is tidied up: what was
 * acknowledged is on disk, and the next start recovers as after a kill. Whoever supervises the process starts it again.
 */
export function endOnFatalErrors(logger: Logger): void {
  process.on('uncaughtException', (error: unknown, origin) => {
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error)
    logger.error('the node is exiting because of an unexpected error', { origin, error: text })
    process.exit(EXIT_CODE)
  })
}

/** Ends the process without a shutdown, because the cluster would attribute its requests to the other process. */
export function endAsDuplicate(logger: Logger, nodeId: number, problem: string | undefined): never {
  logger.error('another process has registered with this node.id; give each node its own id', {
    nodeId,
    ...(problem && { problem }),
  })
  process.exit(EXIT_CODE)
}

/** Ends the process without a shutdown, during which it would still serve clients that the brokers refuse. */
export function endAsTooOpen(logger: Logger, problem: string): never {
  logger.error('the node is exiting, because it allows requests that the brokers deny', { problem })
  process.exit(EXIT_CODE)
}
