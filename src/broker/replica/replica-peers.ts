/**
 * What the replicas of a joined node need: access to other brokers and the controller, and the replication settings.
 */
import { effectiveBrokerConfig } from '../metadata/config-resolution.ts'
import type { Controller } from '../metadata/controller-port.ts'
import type { BrokerConnections } from './broker-connections.ts'
import type { FollowLimits } from './following/follow-request.ts'
import type { TailPeers } from './tail/tailed-replica.ts'

export interface ReplicaPeers {
  readonly connections: Pick<BrokerConnections, 'open'>
  readonly alterPartition: Controller['alterPartition']
  /** This node's broker epoch, which changes with every registration. */
  readonly brokerEpoch: () => number
  /** Gives up every leadership and ISR membership of this node. Healthy replicas rejoin by fetching. */
  readonly resign: () => void
  readonly segments?: FollowerSegments
  /** Absent if the node keeps its logs in full. */
  readonly tails?: TailPeers | undefined
}

/** A Kafka follower that gets more than its `segment.bytes` at once stops replicating the partition. */
export interface FollowerSegments {
  /** The largest response that the follower is known to accept. */
  bytesMax(topic: string, follower: number): number
  /** Called for each fetch that a batch above that limit holds up. */
  onTooLarge(topic: string, batchBytes: number, follower: number): void
}

export interface ReplicationSettings {
  readonly lagTimeMaxMs: number
  readonly backoffMs: number
  readonly limits: FollowLimits
}

/** `replica.*` of the server's properties. */
export function replicationSettings(file: ReadonlyMap<string, string>): ReplicationSettings {
  const layers = { topic: new Map(), broker: new Map(), defaultBroker: new Map(), file }
  const number = (name: string): number => Number(effectiveBrokerConfig(name, layers))
  return {
    lagTimeMaxMs: number('replica.lag.time.max.ms'),
    backoffMs: number('replica.fetch.backoff.ms'),
    limits: {
      waitMs: number('replica.fetch.wait.max.ms'),
      bytesMin: number('replica.fetch.min.bytes'),
      partitionBytesMax: number('replica.fetch.max.bytes'),
      responseBytesMax: number('replica.fetch.response.max.bytes'),
    },
  }
}
