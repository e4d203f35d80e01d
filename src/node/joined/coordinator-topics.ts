/**
 * Internal topics of a joined cluster, when a client needs one that is missing: a Kafka broker is asked to create it.
 * Brokers take the number of its partitions from their own files when they start; with any other number they and we
 * would look for groups in different places. The coordinators of a joined node get their controller from here.
 */

import type { CreatedTopic, NewTopic } from '../../broker/metadata/controller-port.ts'
import { isActiveBroker, javaBrokers } from '../../broker/metadata/lockstep-nodes.ts'
import { isRefusal, missingPermission, type NeededPermission } from '../../broker/metadata/missing-permission.ts'
import type { BrokerConnections } from '../../broker/replica/broker-connections.ts'
import type { Logger } from '../../core/logger.ts'
import { ZERO_UUID } from '../../core/uuid.ts'
import { findCoordinator } from '../../kafka/client/group-requests.ts'
import { ConnectionError } from '../../kafka/network/connection-error.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import type { CoordinatorsController } from '../coordinators.ts'

/** What to ask for, so that a broker creates the topic. */
interface Wanted {
  readonly keyType: number
  readonly key: string
  readonly permission: NeededPermission
}

const PROBE_KEY = '__lockstep'

const wantedFor: ReadonlyMap<string, Wanted> = new Map([
  [
    '__consumer_offsets',
    { keyType: 0, key: PROBE_KEY, permission: { operation: 'DESCRIBE', resource: 'GROUP', name: PROBE_KEY } },
  ],
  [
    '__transaction_state',
    {
      keyType: 1,
      key: PROBE_KEY,
      permission: { operation: 'DESCRIBE', resource: 'TRANSACTIONAL_ID', name: PROBE_KEY },
    },
  ],
  [
    '__share_group_state',
    {
      keyType: 2,
      key: `${PROBE_KEY}:${ZERO_UUID}:0`,
      permission: { operation: 'CLUSTER_ACTION', resource: 'CLUSTER' },
    },
  ],
])

/**
 * The controller, but for `createTopics`, which begins the creation by a Kafka broker and says that the topic is not
 * there yet.
 */
export function controllerOfCoordinators(of: {
  readonly controller: CoordinatorsController
  readonly connections: Pick<BrokerConnections, 'to'>
  readonly logger: Logger
}): CoordinatorsController {
  const { controller, connections, logger } = of
  const begin = async ({ name }: NewTopic): Promise<CreatedTopic> => {
    const wanted = wantedFor.get(name)
    const problem = wanted ? await queryBrokers(wanted) : `${name} is not a coordinator topic`
    if (problem !== undefined)
      logger.warn('could not request the creation of a missing internal topic', { name, problem })
    const errorMessage = problem ?? 'its creation was requested from a Kafka broker'
    const errorCode = ErrorCode.COORDINATOR_NOT_AVAILABLE
    return {
      name,
      errorCode,
      errorMessage,
      topicId: ZERO_UUID,
      partitions: -1,
      replicationFactor: -1,
      configs: new Map(),
    }
  }
  /** undefined once one has taken the question, or why nobody did. */
  const queryBrokers = async ({ keyType, key, permission }: Wanted): Promise<string | undefined> => {
    let problem = 'no Kafka broker is available'
    for (const { id } of javaBrokers(controller.image).filter(isActiveBroker)) {
      try {
        const found = await findCoordinator(await connections.to(id), key, { keyType })
        if (!isRefusal(found.errorCode)) return undefined
        problem = missingPermission(permission)
      } catch (error) {
        if (!(error instanceof ConnectionError)) throw error
        problem = error.message
      }
    }
    return problem
  }
  return {
    get image() {
      return controller.image
    },
    subscribe: subscriber => controller.subscribe(subscriber),
    createTopics: topics => Promise.all(topics.map(begin)),
  }
}
