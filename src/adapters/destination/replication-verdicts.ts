/** Asks a Kafka cluster whether it accepts a replication factor and `min.insync.replicas`, in joined and client mode. */

import type { ApiError } from '../../broker/metadata/api-error.ts'
import { asValidation } from '../../kafka/network/mutation-quota.ts'
import { ErrorCode, errorName } from '../../kafka/protocol/errors.ts'
import type { ReplicaRules, ReplicatedTopic } from '../../link/ports/index.ts'
import { smallValidations } from './small-validations.ts'

interface Cluster {
  /** A validate-only CreateTopics request. The result has a factor of -1 if it is throttled. */
  validate(
    topic: Omit<ReplicatedTopic, 'minIsr'> & { readonly configs: ReadonlyMap<string, string> },
  ): Promise<ApiError & { readonly replicationFactor?: number }>
  /** The controller takes a joined node for a broker, unless the node is cordoned. */
  needsJoinedNodes(replicationFactor: number): Promise<boolean>
}

/** Kafka returns the last one for a policy that throws an unexpected exception. */
const FORBIDDEN: ReadonlySet<number> = new Set([
  ErrorCode.POLICY_VIOLATION,
  ErrorCode.INVALID_CONFIG,
  ErrorCode.INVALID_REQUEST,
  ErrorCode.INVALID_PARTITIONS,
  ErrorCode.UNKNOWN_SERVER_ERROR,
])

const UNPLACED: ReadonlySet<number> = new Set([
  ErrorCode.INVALID_REPLICATION_FACTOR,
  ErrorCode.INVALID_TOPIC_EXCEPTION,
  ErrorCode.TOPIC_ALREADY_EXISTS,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
])

export function replicationVerdicts(cluster: Cluster): ReplicaRules['validate'] {
  let defaultFactor: number | undefined
  return async ({ name, partitions: count, replicationFactor, minIsr }) => {
    if (replicationFactor > 1 && (await cluster.needsJoinedNodes(replicationFactor))) return { kind: 'unplaced' }
    const configs = new Map(minIsr === undefined ? [] : [['min.insync.replicas', String(minIsr)]])
    const result = await smallValidations(count)(async partitions =>
      asValidation(await cluster.validate({ name, partitions, replicationFactor, configs })),
    )
    const { errorCode, errorMessage, replicationFactor: placed = -1 } = result
    if (FORBIDDEN.has(errorCode)) return { kind: 'forbidden' }
    if (UNPLACED.has(errorCode)) return { kind: 'unplaced' }
    if (errorCode !== ErrorCode.NONE) throw new Error(errorMessage ?? errorName(errorCode))
    if (replicationFactor !== -1) return { kind: 'accepted', replicationFactor }
    if (placed > 0) defaultFactor = placed
    return { kind: 'accepted', replicationFactor: defaultFactor }
  }
}
