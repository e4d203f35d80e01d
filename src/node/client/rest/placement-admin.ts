/** Refuses to place partitions or to unregister nodes in client mode, where the group of nodes does both. */
import type { NodeList } from '../../../rest/cluster-ports.ts'
import { restError } from '../../../rest/errors.ts'
import type { PlacementAdmin } from '../../../rest/placement-ports.ts'

const refuse = (action: string, reason: string, alternative: string) => (): Promise<never> =>
  Promise.reject(restError('NOT_IN_CLIENT_MODE', { action, reason, alternative }))

const SHARED = 'the running nodes share the partitions automatically'

export const clientPlacement: PlacementAdmin = {
  move: refuse('moving a mirror', SHARED, 'start or stop nodes to change the load of each'),
  drain: refuse('draining a node', SHARED, 'stop the node with SIGTERM, and it hands its partitions to the others'),
  resume: refuse('resuming a node', SHARED, 'a node receives partitions when it starts'),
  foreignPartitions: () => [],
  misplacedPartitions: () => [],
}

export const refuseUnregister: NodeList['unregister'] = refuse(
  'unregistering a running node',
  'nodes are not registered as brokers',
  'stop the node, and it disappears from the list',
)
