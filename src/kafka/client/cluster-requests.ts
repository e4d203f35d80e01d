/** Requests about a cluster as a whole: its brokers, quorum and features, and the principal's permissions. */

import type { ItemResult } from '../protocol/admin-entries.ts'
import { ErrorCode } from '../protocol/errors.ts'
import { ApiVersionsApi } from '../protocol/messages/18-api-versions.ts'
import { DescribeQuorumApi, type DescribeQuorumResponse } from '../protocol/messages/55-describe-quorum.ts'
import { DescribeClusterApi, type DescribeClusterResponse } from '../protocol/messages/60-describe-cluster.ts'
import { UnregisterBrokerApi } from '../protocol/messages/64-unregister-broker.ts'
import { checked } from './broker-error.ts'
import { OPERATIONS_OMITTED } from './metadata-request.ts'
import type { Connection } from './shared-requests.ts'

export async function requestCluster(
  to: Connection,
  { withPermissions = false, includeFencedBrokers = false } = {},
  signal?: AbortSignal,
): Promise<DescribeClusterResponse> {
  const request = { includeClusterAuthorizedOperations: withPermissions, includeFencedBrokers }
  return (await to.send(DescribeClusterApi, request, { signal })).response
}

/** The bits of the principal's authorized operations. Undefined if the broker does not report them. */
export async function clusterOperations(to: Connection): Promise<number | undefined> {
  if (to.versionFor(DescribeClusterApi.key) === undefined) return undefined
  const { errorCode, clusterAuthorizedOperations: bits } = await requestCluster(to, { withPermissions: true })
  return errorCode !== ErrorCode.NONE || bits === OPERATIONS_OMITTED ? undefined : bits
}

export async function featureLevel(to: Connection, feature: string): Promise<number | undefined> {
  const request = { clientSoftwareName: 'lockstep', clientSoftwareVersion: 'unknown' }
  const { response } = await to.send(ApiVersionsApi, request, { version: 3 })
  return checked('ApiVersions', response).finalizedFeatures.find(({ name }) => name === feature)?.maxVersionLevel
}

export const describeQuorum = async (to: Connection, topicName: string): Promise<DescribeQuorumResponse> =>
  (await to.send(DescribeQuorumApi, { topics: [{ topicName, partitions: [{ partitionIndex: 0 }] }] })).response

export const unregisterBroker = async (to: Connection, brokerId: number): Promise<ItemResult> =>
  (await to.send(UnregisterBrokerApi, { brokerId })).response
