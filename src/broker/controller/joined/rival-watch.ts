/** Detects another process that uses this node's id. Two processes must never act as one replica. */
import type { ImageSubscriber } from '../../metadata/controller-port.ts'
import type { BrokerIncarnation } from './broker-incarnation.ts'
import { registeredIdProblem } from './node-id.ts'

/**
 * Subscribe it after the predecessor is fenced and before the replicas, which identify their partitions by broker id.
 * `found` must end the process, so that the replicas never see the rival's leaderships. It is given the problem
 * if the rival is a Kafka broker.
 */
export function rivalWatch(
  nodeId: number,
  incarnation: Pick<BrokerIncarnation, 'id'>,
  found: (problem: string | undefined) => void,
): ImageSubscriber {
  let wasRegistered = false
  return {
    name: 'duplicate node id check',
    onImage: image => {
      const registration = image.brokers.get(nodeId)
      if (registration?.incarnationId === incarnation.id) wasRegistered = true
      else if (registration && (wasRegistered || !registration.fenced)) found(registeredIdProblem(image, nodeId))
    },
  }
}
