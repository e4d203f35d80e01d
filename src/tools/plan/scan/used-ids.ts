/** The ids that brokers and controllers of a cluster have or had, as far as a client can see them. */

import { CLUSTER_METADATA_TOPIC } from '../../../broker/metadata/topic-names.ts'
import { itemsOf } from '../../../core/properties.ts'
import { describeQuorum, requestCluster } from '../../../kafka/client/cluster-requests.ts'
import { DescribeClusterApi } from '../../../kafka/protocol/messages/60-describe-cluster.ts'
import { type ClusterScan, orUnknown } from './cluster-scan.ts'

const BLOCK = 1000
const BLOCK_MAX = Math.floor(2 ** 31 / BLOCK) - 1
/** The first DescribeCluster version with fenced brokers. */
const FENCED_VERSION = 2

export interface UsedIds {
  readonly ids: readonly number[]
  /** False if the voters could not be read. The brokers' configs do not name those of a dynamic quorum. */
  readonly hasControllers: boolean
}

/** Metadata omits stopped brokers, and no single request shows them in every release. A node checks its id again. */
export async function usedIds({ access, brokers, topics, brokerConfig }: ClusterScan): Promise<UsedIds> {
  const { pool } = access.cluster.kafka
  const [cluster, quorum] = await Promise.all([
    // A broker closes the connection at a version that it lacks, which would fail the other request too.
    orUnknown(
      pool.sendToAny(async to =>
        (to.versionFor(DescribeClusterApi.key) ?? 0) < FENCED_VERSION
          ? undefined
          : requestCluster(to, { includeFencedBrokers: true }),
      ),
    ),
    orUnknown(pool.sendToAny(to => describeQuorum(to, CLUSTER_METADATA_TOPIC))),
  ])
  const staticVoters = itemsOf(brokerConfig?.get('controller.quorum.voters')?.value ?? '').map(Number.parseFloat)
  const { currentVoters = [], observers = [] } = quorum?.topics[0]?.partitions[0] ?? {}
  const ids = [
    ...brokers.map(({ id }) => id),
    ...topics.flatMap(({ partitions }) => partitions.flatMap(({ replicaNodes }) => replicaNodes)),
    ...(cluster?.brokers.map(({ brokerId }) => brokerId) ?? []),
    ...[...currentVoters, ...observers].map(({ replicaId }) => replicaId),
    ...staticVoters,
  ]
  return {
    ids: [...new Set(ids)].filter(id => id >= 0),
    hasControllers: currentVoters.length + staticVoters.length > 0,
  }
}

export const blockOf = (id: number): number => id - (id % BLOCK)

/** The start of a thousand ids without a used one. Clusters number upwards, so it lies above them if it can. */
export function freeIdBlock(used: readonly number[]): number {
  const taken = new Set(used.map(id => Math.floor(id / BLOCK)))
  let block = Math.max(0, ...taken) + 1
  if (block > BLOCK_MAX) block = 1
  while (taken.has(block)) block++
  return block * BLOCK
}
