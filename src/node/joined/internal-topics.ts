/**
 * Before a node joins a cluster that cannot cordon it: the topics of coordinators are created while only Kafka brokers
 * are there to hold them. Called by the start.
 */

import type { NewTopic } from '../../broker/metadata/controller-port.ts'
import { missingInternalTopics } from '../../broker/metadata/placement/missing-internal-topics.ts'
import { type Clock, sleep } from '../../core/async/clock.ts'
import type { Logger } from '../../core/logger.ts'
import type { CoordinatorsController } from '../coordinators.ts'

/** A broker creates it within a moment, or not at all: it must not keep the node from joining. */
const WAIT_MS = 15_000
const RETRY_MS = 1000
const POLL_MS = 100

/**
 * The coordinators' controller asks Kafka brokers to create what is missing, as they would when first needed. Never
 * rejects: what is not there in the end may later be placed on this node, and is moved away by the evictor then.
 */
export async function prepareInternalTopics(of: {
  readonly controller: Pick<CoordinatorsController, 'image' | 'createTopics'>
  readonly clock: Clock
  readonly logger: Logger
}): Promise<void> {
  const { controller, clock, logger } = of
  const deadlineMs = clock.monotonicMs() + WAIT_MS
  let requestedMs = Number.NEGATIVE_INFINITY
  for (;;) {
    const missing = missingInternalTopics(controller.image)
    if (missing.length === 0) return
    const nowMs = clock.monotonicMs()
    if (nowMs >= deadlineMs)
      return logger.warn('internal topics are missing and may be placed on this node temporarily', { missing })
    if (nowMs - requestedMs >= RETRY_MS) {
      requestedMs = nowMs
      await controller.createTopics(missing.map(requested), { validateOnly: false }).catch(() => [])
    }
    await sleep(clock, POLL_MS)
  }
}

/** Brokers take everything but the name from their own files. */
const requested = (name: string): NewTopic => ({
  name,
  partitions: -1,
  replicationFactor: -1,
  assignments: new Map(),
  configs: new Map(),
})
