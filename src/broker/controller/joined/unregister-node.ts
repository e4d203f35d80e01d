/**
 * Removes a Lockstep node that has gone for good from the cluster (UnregisterBroker, key 64); REST asks for it on a
 * node that stays.
 */

import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import type { Controller } from '../../metadata/controller-port.ts'
import { isActiveBroker } from '../../metadata/lockstep-nodes.ts'
import type { MetadataImage } from '../../metadata/metadata-image.ts'
import { alterNodeConfigs, nodeConfigs } from '../../metadata/placement/node-configs.ts'
import { joinedError } from './joined-errors.ts'

/** Rejects with NODE_ALIVE, NODE_HOLDS_PARTITIONS, CONTROLLER_REFUSED, or as the controller's commands do. */
export async function unregisterNode(
  controller: Pick<Controller, 'image' | 'cluster' | 'incrementalAlterConfigs'>,
  node: number,
): Promise<void> {
  const { image } = controller
  const broker = image.brokers.get(node)
  if (broker && isActiveBroker(broker)) throw joinedError('NODE_ALIVE', { node })
  const held = partitionsOn(image, node)
  const [example] = held
  if (example !== undefined) throw joinedError('NODE_HOLDS_PARTITIONS', { node, count: held.length, example })
  const refusal = (api: string, error: string): Error =>
    joinedError('CONTROLLER_REFUSED', { address: 'the active controller', api, error })
  // The controller changes only the configs of registered brokers, so these could never be deleted afterwards.
  const configs = broker ? nodeConfigs(image, node).map(([key]) => [key, null] as const) : []
  const reason = await alterNodeConfigs(controller, node, configs)
  if (reason !== undefined) throw refusal('IncrementalAlterConfigs', reason)
  const { errorCode } = await controller.cluster.unregisterBroker(node)
  if (errorCode !== ErrorCode.NONE) throw refusal('UnregisterBroker', errorName(errorCode))
}

const partitionsOn = (image: MetadataImage, node: number): string[] =>
  [...image.topics.values()].flatMap(({ name, partitions }) =>
    partitions.flatMap(({ replicas }, index) => (replicas.includes(node) ? [`${name}-${index}`] : [])),
  )
