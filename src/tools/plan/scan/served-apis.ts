/** What a broker's ApiVersions response says about the uses of its cluster. */
import type { Connection } from '../../../kafka/client/shared-requests.ts'
import { allApis } from '../../../kafka/protocol/api-registry.ts'

export interface ServedApis {
  /** The names of the APIs that a node in client mode needs, and the broker lacks. */
  readonly missingForClientMode: readonly string[]
  readonly lacksDescribeAcls: boolean
  readonly lacksAclChanges: boolean
  /** It serves Fetch versions for the message formats v0 and v1, as brokers before Kafka 4 do. */
  readonly servesOldFormats: boolean
}

/** The lowest usable version of each API, with the default way to fill offset gaps. */
const CLIENT_MODE: Readonly<Record<string, number>> = {
  Produce: 3,
  Fetch: 4,
  ListOffsets: 1,
  Metadata: 4,
  OffsetCommit: 0,
  OffsetFetch: 2,
  FindCoordinator: 1,
  JoinGroup: 0,
  Heartbeat: 0,
  LeaveGroup: 0,
  SyncGroup: 0,
  DescribeGroups: 0,
  CreateTopics: 0,
  DeleteTopics: 1,
  DeleteRecords: 0,
  InitProducerId: 0,
  AddPartitionsToTxn: 0,
  AddOffsetsToTxn: 0,
  EndTxn: 0,
  WriteTxnMarkers: 1,
  TxnOffsetCommit: 0,
  DescribeAcls: 0,
  DescribeConfigs: 1,
  CreatePartitions: 0,
  IncrementalAlterConfigs: 0,
  DescribeProducers: 0,
}

const FETCH = 1
const FIRST_FETCH_OF_FORMAT_2 = 4

export function servedApis(
  connection: Pick<Connection, 'versionFor'> & { readonly brokerApis: ReadonlyMap<number, { readonly min: number }> },
): ServedApis {
  const lacks = (wanted: string, min = 0): boolean =>
    !allApis.some(
      ({ name, key }) => name === wanted && connection.versionFor(key, { min, max: Infinity }) !== undefined,
    )
  return {
    missingForClientMode: Object.keys(CLIENT_MODE).filter(name => lacks(name, CLIENT_MODE[name])),
    lacksDescribeAcls: lacks('DescribeAcls'),
    lacksAclChanges: lacks('CreateAcls') || lacks('DeleteAcls'),
    servesOldFormats: (connection.brokerApis.get(FETCH)?.min ?? Infinity) < FIRST_FETCH_OF_FORMAT_2,
  }
}
