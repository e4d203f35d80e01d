/** The groups and share groups of the destination in client mode. */

import type { ApiError } from '../../../broker/metadata/api-error.ts'
import type { Clock } from '../../../core/async/clock.ts'
import type { Random } from '../../../core/async/random.ts'
import type { ConfigAlteration } from '../../../kafka/client/config-requests.ts'
import { alterConfigs } from '../../../kafka/client/config-requests.ts'
import { describeGroupConfigs } from '../../../kafka/client/group-config-requests.ts'
import { GroupLister, type GroupListerParts } from '../../../kafka/client/group-listing.ts'
import { findCoordinators } from '../../../kafka/client/group-requests.ts'
import type { KafkaClient } from '../../../kafka/client/kafka-client.ts'
import { mergingNames } from '../../../kafka/client/shared-requests.ts'
import { type DestinationAdapter, type DestinationGroups, NotLinkCoordinator } from '../../../link/ports/index.ts'
import { batched } from '../controller-batches.ts'
import { configRefusal } from '../group-commit.ts'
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

type ClientGroups = Pick<
  DestinationAdapter,
  'groups' | 'commitGroupOffsets' | 'removeGroupMembers' | 'setShareGroupOffsets' | 'groupConfigs' | 'alterGroupConfigs'
> & {
  readonly shareGroups: DestinationGroups
  readonly missingOnGroups: GroupRequests['missingPermissions']
}

export function clientGroups({ client, commits, ...options }: ClientGroupsOptions): ClientGroups {
  const cluster = { kafkaBrokers: () => client.pool.brokers }
  const brokers = { ...client.connections, open: (brokerId: number) => client.pool.connectTo(brokerId) }
  const metadata: GroupListerParts['metadata'] = mergingNames(names => client.pool.metadata(names))
  const requests = new GroupRequests({ ...options, track: commits.track, cluster, metadata, brokers })
  const find = (ids: readonly string[]) => client.pool.sendToAny(to => findCoordinators(to, ids))
  const probe = { findCoordinators: find, clock: options.clock }
  const lister = new GroupLister({ cluster: 'destination', metadata, probe, connections: brokers })
  // The nodes' own groups have this prefix.
  lister.describableGroup = '__lockstep'
  const retentionMs = brokersOffsetRetention({ cluster, brokers, clock: options.clock })
  const alterGroup = batched<ConfigAlteration, ApiError & { readonly name: string }>(
    alterations =>
      client.pool.sendToAny(async connection => {
        if (!options.mayWrite()) throw new NotLinkCoordinator('this node is no longer the link coordinator')
        return await commits.track(() => alterConfigs(connection, 'group', alterations))
      }),
    { keyOf: ({ name }) => name, sizeOf: ({ changes }) => [...changes].length },
  )
  return {
    groupConfigs: groupIds => client.pool.sendToAny(connection => describeGroupConfigs(connection, groupIds)),
    alterGroupConfigs: async (name, changes) => configRefusal(name, await alterGroup({ name, changes })),
    groups: {
      groupIds: () => listGroupIds(lister, 'committing'),
      offsets: groupId => requests.read(groupId),
      get retentionMs() {
        return retentionMs()
      },
    },
    shareGroups: {
      groupIds: () => listGroupIds(lister, 'share'),
      offsets: groupId => requests.readShareStarts(groupId),
    },
    missingOnGroups: groupIds => requests.missingPermissions(groupIds),
    commitGroupOffsets: (groupId, offsets) => requests.commit(groupId, offsets),
    removeGroupMembers: (groupId, members) => requests.removeMembers(groupId, members),
    setShareGroupOffsets: (groupId, offsets) => requests.setShareStarts(groupId, offsets),
  }
}
