/** The DescribeQuorum request for the metadata log, and its response. */

import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import type { DescribeQuorumResponse } from '../../../kafka/protocol/messages/55-describe-quorum.ts'
import { CLUSTER_METADATA_TOPIC } from '../../metadata/topic-names.ts'
import type { ControllerRequestOptions } from './controller-requests.ts'
import { joinedError } from './joined-errors.ts'

export const QUORUM_REQUEST = { topics: [{ topicName: CLUSTER_METADATA_TOPIC, partitions: [{ partitionIndex: 0 }] }] }

export const QUORUM_OPTIONS: ControllerRequestOptions<DescribeQuorumResponse> = {
  // An inactive controller responds like every follower.
  codes: response =>
    codesOf(response).map(code => (code === ErrorCode.NOT_LEADER_OR_FOLLOWER ? ErrorCode.NOT_CONTROLLER : code)),
  repeatable: true,
}

/** Throws CONTROLLER_REFUSED. */
export function quorumIn(
  response: DescribeQuorumResponse,
): DescribeQuorumResponse['topics'][number]['partitions'][number] {
  const partition = response.topics[0]?.partitions[0]
  const refused = codesOf(response).find(code => code !== ErrorCode.NONE)
  if (partition !== undefined && refused === undefined) return partition
  const error = errorName(refused ?? ErrorCode.UNKNOWN_SERVER_ERROR)
  throw joinedError('CONTROLLER_REFUSED', { address: 'the active controller', api: 'DescribeQuorum', error })
}

const codesOf = ({ errorCode, topics }: DescribeQuorumResponse): number[] => [
  errorCode,
  ...topics.flatMap(({ partitions }) => partitions.map(partition => partition.errorCode)),
]
