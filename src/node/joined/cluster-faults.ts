/** Conditions of the cluster that keep a registered node from working. Reported by /readyz and as node health. */

import { stateTopicName } from '../../adapters/destination/state-topic.ts'
import {
  ConfigResourceType,
  configOverrides,
  type MetadataImage,
  topicByName,
} from '../../broker/metadata/metadata-image.ts'
import { skewWarnings } from '../../kafka/client/wrong-clock.ts'

/** Kafka's default broker session. After that long the node may be fenced, which its stale metadata does not show. */
const HEARTBEAT_AGE_MAX_MS = 9000

export function controllerFaults(heartbeatAgeMs: number | undefined, intervalMs: number): string[] {
  if (heartbeatAgeMs === undefined || heartbeatAgeMs <= Math.max(HEARTBEAT_AGE_MAX_MS, 3 * intervalMs)) return []
  return [`no controller has accepted a heartbeat for ${Math.round(heartbeatAgeMs / 1000)} s`]
}

export const clockFaults = (skewMs: number | undefined): string[] => skewWarnings(skewMs, "the active controller's")

/** Why the node cannot know the state of its mirrors. Undefined while it follows the controller. */
export function staleMetadata(of: {
  readonly nodeId: number
  readonly observer: { readonly failure: Error | undefined }
  readonly membership: { readonly heartbeatAgeMs: number | undefined }
  readonly heartbeatIntervalMs: number
}): string | undefined {
  const { nodeId, observer, membership, heartbeatIntervalMs } = of
  if (observer.failure) return `node ${nodeId} no longer applies the cluster metadata: ${observer.failure.message}`
  const [fault] = controllerFaults(membership.heartbeatAgeMs, heartbeatIntervalMs)
  if (fault === undefined) return undefined
  return (
    `node ${nodeId} is cut off from the controller quorum and may no longer lead its partitions: ${fault}. ` +
    'Check the controllers and the network path to them, or query another node'
  )
}

export function stateTopicFaults(image: MetadataImage): string[] {
  const partition = topicByName(image, stateTopicName)?.partitions[0]
  if (!partition) return []
  const configs = configOverrides(image, { type: ConfigResourceType.TOPIC, name: stateTopicName })
  const required = Math.min(Number(configs.get('min.insync.replicas') ?? 1), partition.replicas.length)
  if (partition.isr.length >= required) return []
  const missing = partition.replicas.filter(id => !partition.isr.includes(id))
  return [`${stateTopicName} is below min.insync.replicas (${required}): restore broker ${missing.join(' or ')}`]
}
