/** Wires `lockstep.log.local.max.bytes` for a joined node: the way to the brokers' copies, and the metrics. */

import { forwardingConfigs, hasSizeLimit, missingConfigs } from '../../adapters/destination/joined/fence-values.ts'
import type { MetadataImage } from '../../broker/metadata/metadata-image.ts'
import type { ReplicaSet } from '../../broker/replica/replica-set.ts'
import type { TailPeers } from '../../broker/replica/tail/tailed-replica.ts'
import type { Clock } from '../../core/async/clock.ts'
import { BrokerClient } from '../../kafka/client/broker-client.ts'
import { FrameBuffers } from '../../kafka/network/frame-buffers.ts'
import type { MetricsSource } from '../../rest/ports.ts'
import { sampledMetrics } from '../sampled-metrics.ts'
import type { NodeSettings } from '../settings.ts'
import type { Startup } from '../startup.ts'
import { clusterConnections } from './cluster-connections.ts'
import type { JoinedSettings } from './joined-settings.ts'

const INTERNAL_TOPICS = /^__(lockstep_.*|consumer_offsets|transaction_state|share_group_state)$/
const IDLE_FRAME_BYTES_MAX = 32 * 1024 * 1024

/** Undefined if the node has no limit. */
export async function openTailPeers(
  { nodeId, joined, credentials, localBytesMax: bytesMax }: NodeSettings & { readonly joined: JoinedSettings },
  { image, clock }: { readonly image: () => MetadataImage; readonly clock: Clock },
  startup: Startup,
): Promise<TailPeers | undefined> {
  if (bytesMax === undefined) return undefined
  const frames = new FrameBuffers({ idleBytesMax: IDLE_FRAME_BYTES_MAX, clock })
  const connections = await clusterConnections({ nodeId, joined, credentials, image, clock, frames })
  startup.onStop('connections for older records', () => connections.close())
  return {
    bytesMax,
    client: new BrokerClient(connections),
    kindOf(topic) {
      if (INTERNAL_TOPICS.test(topic)) return 'internal'
      if (!hasSizeLimit(image(), topic)) return 'ordinary'
      return missingConfigs(image(), topic, forwardingConfigs).size === 0 ? 'forwarding-mirror' : 'mirror'
    },
  }
}

export function tailMetrics(
  { tails }: Pick<ReplicaSet, 'tails'>,
  { localBytesMax }: Pick<NodeSettings, 'localBytesMax'>,
): MetricsSource {
  return sampledMetrics(({ gauge, counter }) => {
    gauge('local_log_limit_bytes', 'lockstep.log.local.max.bytes, or 0 if it is not set').set(localBytesMax ?? 0)
    gauge('local_log_bytes', 'Size of the logs that count against that limit').set(tails?.limit.usedBytes ?? 0)
    counter('broker_read_bytes_total', 'Bytes of dropped records that were read from Kafka brokers').inc(
      tails?.brokers.bytesTotal ?? 0,
    )
    counter('broker_read_errors_total', 'Requests for dropped records that no Kafka broker served').inc(
      tails?.brokers.errorsTotal ?? 0,
    )
  })
}
