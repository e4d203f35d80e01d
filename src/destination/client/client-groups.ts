/** The groups and share groups of the destination in client mode. */
import type { KafkaClient } from '../../client/kafka-client.ts'
import type { Clock } from '../../core/clock.ts'
import type { Random } from '../../core/random.ts'
import type { DestinationAdapter, DestinationGroups } from '../../link/ports/index.ts'
import { listGroupIds } from '../groups/group-listing.ts'
import { GroupRequests } from '../groups/group-requests.ts'
import { brokersOffsetRetention } from '../groups/offset-retention.ts'
import type { ChangesInFlight } from './changes-in-flight.ts'

export interface ClientGroupsOptions {
  readonly client: KafkaClient
  /** False unless this node is the link coordinator. */
  readonly mayWrite: () => boolean
  readonly commits: Pick<ChangesInFlight, 'track'>
  readonly clock: Clock
  readonly random: Random
}

type ClientGroups = Pick<DestinationAdapter, 'groups' | 'commitGroupOffsets' | 'setShareGroupOffsets'> & {
  readonly shareGroups: DestinationGroups
}

export function clientGroups({ client, commits, ...options }: ClientGroupsOptions): ClientGroups {
  const cluster = { kafkaBrokers: () => client.pool.brokers }
  const brokers = { ...client.connections, open: (brokerId: number) => client.pool.connectTo(brokerId) }
  const requests = new GroupRequests({ ...options, track: commits.track, cluster, brokers })
  const retentionMs = brokersOffsetRetention({ cluster, brokers, clock: options.clock })
  return {
    groups: {
      groupIds: () => listGroupIds({ cluster, kind: 'committing' }, brokers),
      offsets: groupId => requests.read(groupId),
      get retentionMs() {
        return retentionMs()
      },
    },
    shareGroups: {
      groupIds: () => listGroupIds({ cluster, kind: 'share' }, brokers),
      offsets: groupId => requests.readShareStarts(groupId),
    },
    commitGroupOffsets: (groupId, offsets) => requests.commit(groupId, offsets),
    setShareGroupOffsets: (groupId, offsets) => requests.setShareStarts(groupId, offsets),
  }
}
