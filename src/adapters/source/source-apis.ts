/**
 * The APIs that a link calls at its source. Its connections refuse all others, the preflight checks their versions, and
 * a tunnel relays only these.
 */
import { ProduceApi } from '../../kafka/protocol/messages/00-produce.ts'
import { FetchApi } from '../../kafka/protocol/messages/01-fetch.ts'
import { ListOffsetsApi } from '../../kafka/protocol/messages/02-list-offsets.ts'
import { MetadataApi } from '../../kafka/protocol/messages/03-metadata.ts'
import { OffsetFetchApi } from '../../kafka/protocol/messages/09-offset-fetch.ts'
import { FindCoordinatorApi } from '../../kafka/protocol/messages/10-find-coordinator.ts'
import { DescribeGroupsApi } from '../../kafka/protocol/messages/15-describe-groups.ts'
import { ListGroupsApi } from '../../kafka/protocol/messages/16-list-groups.ts'
import { ApiVersionsApi } from '../../kafka/protocol/messages/18-api-versions.ts'
import { OffsetForLeaderEpochApi } from '../../kafka/protocol/messages/23-offset-for-leader-epoch.ts'
import { DescribeAclsApi } from '../../kafka/protocol/messages/29-describe-acls.ts'
import { CreateAclsApi } from '../../kafka/protocol/messages/30-create-acls.ts'
import { DeleteAclsApi } from '../../kafka/protocol/messages/31-delete-acls.ts'
import { DescribeConfigsApi } from '../../kafka/protocol/messages/32-describe-configs.ts'
import { DescribeClientQuotasApi } from '../../kafka/protocol/messages/48-describe-client-quotas.ts'
import { DescribeUserScramCredentialsApi } from '../../kafka/protocol/messages/50-describe-user-scram-credentials.ts'
import { DescribeClusterApi } from '../../kafka/protocol/messages/60-describe-cluster.ts'
import { DescribeProducersApi } from '../../kafka/protocol/messages/61-describe-producers.ts'
import { DescribeTransactionsApi } from '../../kafka/protocol/messages/65-describe-transactions.ts'
import { ListTransactionsApi } from '../../kafka/protocol/messages/66-list-transactions.ts'
import { ConsumerGroupDescribeApi } from '../../kafka/protocol/messages/69-consumer-group-describe.ts'
import { ShareGroupDescribeApi } from '../../kafka/protocol/messages/77-share-group-describe.ts'
import { StreamsGroupDescribeApi } from '../../kafka/protocol/messages/89-streams-group-describe.ts'
import { DescribeShareGroupOffsetsApi } from '../../kafka/protocol/messages/90-describe-share-group-offsets.ts'

interface SourceApi {
  /** The lowest usable version, if a link or one of its syncs cannot work without the API. */
  readonly neededVersion?: number
  /** The API changes the source. A tunnel refuses it unless its request policy has a rule for it. */
  readonly writes?: true
}

/** By API key. */
export const sourceApis: ReadonlyMap<number, SourceApi> = new Map<number, SourceApi>([
  [ProduceApi.key, { writes: true }],
  [FetchApi.key, { neededVersion: 4 }],
  [ListOffsetsApi.key, { neededVersion: 1 }],
  [MetadataApi.key, { neededVersion: 4 }],
  [OffsetFetchApi.key, { neededVersion: 2 }],
  [FindCoordinatorApi.key, { neededVersion: 0 }],
  [DescribeGroupsApi.key, {}],
  [ListGroupsApi.key, { neededVersion: 0 }],
  [ApiVersionsApi.key, {}],
  [OffsetForLeaderEpochApi.key, { neededVersion: 2 }],
  [DescribeAclsApi.key, { neededVersion: 0 }],
  [CreateAclsApi.key, { writes: true }],
  [DeleteAclsApi.key, { writes: true }],
  [DescribeConfigsApi.key, { neededVersion: 1 }],
  [DescribeClientQuotasApi.key, {}],
  [DescribeUserScramCredentialsApi.key, {}],
  [DescribeClusterApi.key, {}],
  [DescribeProducersApi.key, {}],
  [DescribeTransactionsApi.key, {}],
  [ListTransactionsApi.key, {}],
  [ConsumerGroupDescribeApi.key, {}],
  [ShareGroupDescribeApi.key, {}],
  [StreamsGroupDescribeApi.key, {}],
  [DescribeShareGroupOffsetsApi.key, {}],
])
