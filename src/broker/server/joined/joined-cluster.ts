/**
 * What the broker of a node that joined an Apache Kafka cluster is given of that cluster; node/ makes it, and without
 * it the broker is a cluster of its own.
 */

import type {
  DescribeConfigsRequest,
  DescribeConfigsResponse,
} from '../../../kafka/protocol/messages/32-describe-configs.ts'
import type { VersionRange } from '../../../kafka/protocol/schema/version-range.ts'
import type { ClientRequest } from '../../controller/joined/request-forwarding.ts'
import type { TrueTopicConfigs } from '../../metadata/config-resolution.ts'
import type { ReadRedirect } from '../read-redirect.ts'
import type { RemoteVerification } from './remote-transactions.ts'

/** The Kafka broker whose defaults a node reports, with its file, or the reason why they are unknown. */
export type ConfigDefaults =
  { readonly brokerId: number; readonly file: ReadonlyMap<string, string> } | { readonly unknown: string }

/** Configs as the Kafka brokers have them. They depend on the brokers' files and version, which the metadata lacks. */
export interface BrokerConfigs {
  /** Sends the request to a Kafka broker under the node's own principal. Resolves to no results if none responds. */
  describe(request: DescribeConfigsRequest): Promise<DescribeConfigsResponse['results']>
  defaults(resourceType: number): ConfigDefaults
  /** The API versions of the Kafka broker that was reached last. Undefined until one was reached. */
  readonly apis?: ReadonlyMap<number, VersionRange> | undefined
}

export interface JoinedCluster {
  /** Absent: the node reports the defaults of its own file. */
  readonly brokerConfigs?: BrokerConfigs | undefined
  /**
   * Passes a client's request on to the active controller, which judges it by the client's own rights. Resolves to the
   * body of the answer; rejects with an OperationalError of `controller/joined`.
   */
  forward(request: ClientRequest): Promise<Buffer>
  /**
   * What the active controller takes of an API; undefined while no controller is known, or if it does not have the API.
   */
  controllerVersions(apiKey: number): VersionRange | undefined
  /** What clients are told of a mirror's configs in place of those that keep them from writing it. */
  readonly trueTopicConfigs: TrueTopicConfigs
  /** Sends AddPartitionsToTxn to a coordinator. Resolves to the error code of each partition, by its key. */
  verifyTransaction?(verification: RemoteVerification): Promise<ReadonlyMap<string, number>>
  /** Where consumers are sent to read. */
  readonly readRedirect: ReadRedirect
}
