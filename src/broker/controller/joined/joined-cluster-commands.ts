/**
 * Administrators' commands as requests to the active controller: elections, reassignments, features, brokers, the
 * quorum. Part of the joined Controller.
 */
import { offsetFromWire } from '../../../core/offset.ts'
import { firstFailure } from '../../../kafka/protocol/admin-entries.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { ElectLeadersApi } from '../../../kafka/protocol/messages/43-elect-leaders.ts'
import { AlterPartitionReassignmentsApi } from '../../../kafka/protocol/messages/45-alter-partition-reassignments.ts'
import { DescribeQuorumApi, type DescribeQuorumResponse } from '../../../kafka/protocol/messages/55-describe-quorum.ts'
import { UpdateFeaturesApi } from '../../../kafka/protocol/messages/57-update-features.ts'
import { UnregisterBrokerApi } from '../../../kafka/protocol/messages/64-unregister-broker.ts'
import type {
  ClusterCommands,
  ElectionType,
  FeatureUpdate,
  NamedPartition,
  QuorumDescription,
  Reassignment,
  UpgradeType,
} from '../../metadata/cluster-commands.ts'
import type { ApiError } from '../../metadata/controller-port.ts'
import { explained } from '../../metadata/missing-permission.ts'
import { REPEATABLE } from './controller-requests.ts'
import { QUORUM_OPTIONS, QUORUM_REQUEST, quorumIn } from './describe-quorum.ts'
import { COMMAND_MS, type Forwarding } from './forwarded-commands.ts'

const ELECTION: Readonly<Record<ElectionType, number>> = { preferred: 0, unclean: 1 }
const UPGRADE: Readonly<Record<UpgradeType, number>> = {
  unknown: 0,
  upgrade: 1,
  'safe-downgrade': 2,
  'unsafe-downgrade': 3,
}

type DescribedReplica = DescribeQuorumResponse['topics'][number]['partitions'][number]['observers'][number]

export class JoinedClusterCommands implements ClusterCommands {
  readonly #forwarding: Forwarding

  constructor(forwarding: Forwarding) {
    this.#forwarding = forwarding
  }

  async updateFeatures(
    updates: readonly FeatureUpdate[],
    { validateOnly }: { readonly validateOnly: boolean },
  ): Promise<ApiError> {
    const featureUpdates = updates.map(({ feature, level, upgradeType }) => ({
      feature,
      maxVersionLevel: level,
      upgradeType: UPGRADE[upgradeType],
    }))
    const response = await this.#forwarding.changeUnless(validateOnly, UpdateFeaturesApi, {
      request: { timeoutMs: COMMAND_MS, featureUpdates, validateOnly },
      ...REPEATABLE,
    })
    return explained(firstFailure(response, response.results), ALTER)
  }

  async electLeaders(
    type: ElectionType,
    partitions: readonly NamedPartition[] | null,
  ): Promise<(ApiError & NamedPartition)[]> {
    const topicPartitions =
      partitions &&
      [...byTopic(partitions)].map(([topic, requested]) => ({ topic, partitions: requested.map(p => p.partition) }))
    const { errorCode, replicaElectionResults } = await this.#forwarding.change(
      ElectLeadersApi,
      { electionType: ELECTION[type], topicPartitions, timeoutMs: COMMAND_MS },
      REPEATABLE,
    )
    if (errorCode !== ErrorCode.NONE)
      return (partitions ?? []).map(partition => explained({ ...partition, errorCode, errorMessage: null }, ALTER))
    return replicaElectionResults.flatMap(({ topic, partitionResult }) =>
      partitionResult.map(({ partitionId: partition, ...result }) => ({ topic, partition, ...errorOf(result) })),
    )
  }

  async alterPartitionReassignments(requested: readonly Reassignment[]): Promise<(ApiError & NamedPartition)[]> {
    const topics = [...byTopic(requested)].map(([name, reassignments]) => ({
      name,
      partitions: reassignments.map(({ partition, replicas }) => ({
        partitionIndex: partition,
        replicas: replicas && [...replicas],
      })),
    }))
    const { errorCode, errorMessage, responses } = await this.#forwarding.change(
      AlterPartitionReassignmentsApi,
      { timeoutMs: COMMAND_MS, topics },
      {
        assignment: {
          brokerIds: requested.flatMap(({ replicas }) => replicas ?? []),
          errorsOf: ({ responses }) => responses.flatMap(({ partitions }) => partitions),
        },
        ...REPEATABLE,
      },
    )
    if (errorCode !== ErrorCode.NONE)
      return requested.map(({ topic, partition }) => explained({ topic, partition, errorCode, errorMessage }, ALTER))
    return responses.flatMap(({ name: topic, partitions }) =>
      partitions.map(({ partitionIndex: partition, ...result }) => ({ topic, partition, ...errorOf(result) })),
    )
  }

  async unregisterBroker(brokerId: number): Promise<ApiError> {
    const response = await this.#forwarding.change(UnregisterBrokerApi, { brokerId }, REPEATABLE)
    return explained(errorOf(response), ALTER)
  }

  async describeQuorum(): Promise<QuorumDescription> {
    const partition = quorumIn(await this.#forwarding.query(DescribeQuorumApi, QUORUM_REQUEST, QUORUM_OPTIONS))
    return {
      leaderId: partition.leaderId,
      leaderEpoch: partition.leaderEpoch,
      highWatermark: offsetFromWire(partition.highWatermark),
      voters: partition.currentVoters.map(replicaOf),
      observers: partition.observers.map(replicaOf),
    }
  }
}

/** What these commands need, each on the cluster. */
const ALTER = { operation: 'ALTER', resource: 'CLUSTER' } as const

const replicaOf = ({ replicaId: id, replicaDirectoryId: directoryId, logEndOffset }: DescribedReplica) => ({
  id,
  directoryId,
  logEndOffset: offsetFromWire(logEndOffset),
})

const errorOf = ({ errorCode, errorMessage }: ApiError): ApiError => ({ errorCode, errorMessage })

const byTopic = <P extends NamedPartition>(partitions: readonly P[]): Map<string, P[]> =>
  Map.groupBy(partitions, ({ topic }) => topic)
