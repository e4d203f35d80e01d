/**
 * Finds out whether the destination's controller responds. Brokers keep serving their last metadata without it, so only
 * a request that they forward can show that.
 */

import type { Clock } from '../../../../core/async/clock.ts'
import { within } from '../../../../core/async/time-limit.ts'
import { messageOf } from '../../../../core/errors.ts'
import { alterConfigs } from '../../../../kafka/client/config-requests.ts'
import type { KafkaClient } from '../../../../kafka/client/kafka-client.ts'
import { clientStateTopicName } from '../members/names.ts'
import { sendToController } from './admin-requests.ts'
import { NO_CONTROLLER } from './controller-requests.ts'

const WAIT_MS = 5000
/** A response counts for this long, so that the checks of many topics share a request. */
const FRESH_MS = 2000

/** The returned function resolves to why topics, configs and ACLs cannot be changed now, or to undefined. */
export function controllerCheck(client: KafkaClient, clock: Clock): () => Promise<string | undefined> {
  const noChange = [{ name: clientStateTopicName, changes: [] }]
  let respondedAtMs = Number.NEGATIVE_INFINITY
  let inFlight: Promise<string | undefined> | undefined
  const probe = async (): Promise<undefined> => {
    await sendToController(client, (to, signal) => alterConfigs(to, 'topic', noChange, { validateOnly: true, signal }))
    respondedAtMs = clock.monotonicMs()
  }
  return async () => {
    if (clock.monotonicMs() - respondedAtMs < FRESH_MS) return undefined
    // Later calls get the same result at once, until the request has ended.
    if (!inFlight) {
      const probing = probe().finally(() => (inFlight = undefined))
      inFlight = within(probing, clock, WAIT_MS, () => NO_CONTROLLER).catch(messageOf)
    }
    return await inFlight
  }
}
