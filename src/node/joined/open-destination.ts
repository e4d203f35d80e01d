/**
 * Makes the joined cluster as the link engine's Destination, with what keeps clients from mirrors there and what ends a
 * mirror; called by the start of a joined node.
 */

import { GroupRequests } from '../../adapters/destination/groups/group-requests.ts'
import { brokersOffsetRetention } from '../../adapters/destination/groups/offset-retention.ts'
import { EpochBump } from '../../adapters/destination/joined/epoch-bump.ts'
import { JoinedDestination } from '../../adapters/destination/joined/joined-destination.ts'
import { JoinedFence, type JoinedFenceOptions } from '../../adapters/destination/joined/joined-fence.ts'
import { joinedCoordinatorMetadata, joinedView } from '../../adapters/destination/joined/joined-view.ts'
import { MirrorReclaim, type MirrorReclaimOptions } from '../../adapters/destination/joined/mirror-reclaim.ts'
import { mirroredProducerIds } from '../../adapters/destination/joined/mirrored-producer-ids.ts'
import type { NodeLogs } from '../../adapters/destination/joined/other-node-log.ts'
import { ProducerIdBarrier } from '../../adapters/destination/joined/producer-id-barrier.ts'
import { tieredTruncationRefusal } from '../../adapters/destination/joined/tiered-truncation.ts'
import { joinedCoordinators, TransactionAborts } from '../../adapters/destination/joined/transaction-aborts.ts'
import { allowAll } from '../../broker/metadata/authorizer.ts'
import type { Controller } from '../../broker/metadata/controller-port.ts'
import type { BrokerConnections } from '../../broker/replica/broker-connections.ts'
import type { ReplicaSet } from '../../broker/replica/replica-set.ts'
import type { Clock } from '../../core/async/clock.ts'
import type { Random } from '../../core/async/random.ts'
import type { Logger } from '../../core/logger.ts'
import type { Uuid } from '../../core/uuid.ts'
import { BrokerClient } from '../../kafka/client/broker-client.ts'
import type { ReservedProducerIds, WriteStatus } from '../../link/ports/index.ts'
import { type NodeSettings, numberOf } from '../settings.ts'
import type { Startup } from '../startup.ts'
import { exportDirectoryOf, tailExports } from '../tail-exports.ts'

export interface DestinationParts {
  readonly settings: NodeSettings
  readonly controller: Controller
  readonly connections: BrokerConnections
  readonly replicas: ReplicaSet
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  readonly statusOf: (topicId: string, topic: string) => WriteStatus
  /** Is this node the link coordinator, as far as the metadata say? */
  readonly coordinates: () => boolean
  readonly nodeLogs: Pick<NodeLogs, 'call'>
  /** Why this node's metadata may be outdated. */
  readonly staleReason: () => string | undefined
  /** Gives up all leaderships for a moment. */
  readonly resign: () => void
  /** Undefined until the engine exists. */
  readonly reservedIds: () => ReservedProducerIds | undefined
  /** Looked up when it is needed: the engine is made with the destination. */
  readonly fences: () => Omit<MirrorReclaimOptions, 'bumpEpoch' | 'endEpoch' | 'exports' | 'clock'> &
    Pick<JoinedFenceOptions, 'kindOf'> & { isMirroring(topicId: Uuid): boolean }
}

/** It and its fence hear of changes from now on. */
export async function openDestination(parts: DestinationParts, startup: Startup): Promise<JoinedDestination> {
  const { settings, controller, connections, replicas, clock, random, logger, fences } = parts
  const { nodeId: brokerId, kafka: file } = settings
  const image = () => controller.image
  const client = new BrokerClient(connections)
  const hasAuthorizer = settings.authorizer !== allowAll
  // The file of a node that joins says of its authorizer what those of the other brokers say.
  const allowsIfNoAcl = file.get('allow.everyone.if.no.acl.found')?.toLowerCase() === 'true'
  const security = hasAuthorizer ? { allowsIfNoAcl } : undefined
  const kindOf = (topicId: Uuid) => fences().kindOf(topicId)
  const defaultOf = (key: string): string | null | undefined => destination.defaultTopicConfig(key)
  const fence = new JoinedFence({ brokerId, controller, client, replicas, security, kindOf, defaultOf, clock, logger })
  const forwards = (topicId: Uuid) => kindOf(topicId) === 'forwarding' && fences().isMirroring(topicId)
  const epochBump = new EpochBump({ brokerId, controller, forwards, resign: parts.resign, logger })
  const mirroredIds = mirroredProducerIds({
    ...parts,
    brokerId,
    image,
    replicas: () => replicas.partitions,
    isMirror: (topicId, topic) => parts.statusOf(topicId, topic).kind === 'mirror',
    openNodeLog: (topicId, partition) => destination.openNodeLog(topicId, partition),
  })
  const barrier: ProducerIdBarrier = new ProducerIdBarrier({ ...parts, brokers: connections, mirroredIds })
  startup.onStop('producer id barrier', () => barrier.close())
  const destination = new JoinedDestination({
    ...{ brokerId, file, controller, replicas, hasAuthorizer, random, fence, client, nodeLogs: parts.nodeLogs },
    brokers: connections,
    staleReason: parts.staleReason,
    transactions: new TransactionAborts({ coordinators: () => joinedCoordinators(image()), brokers: connections }),
    reclaim: new MirrorReclaim({
      leadershipOf: (...of) => fences().leadershipOf(...of),
      catchUp: (...of) => fences().catchUp(...of),
      writtenByOthers: (...of) => fences().writtenByOthers(...of),
      onMarkersTruncated: (...of) => fences().onMarkersTruncated(...of),
      onRecordsLost: (...of) => fences().onRecordsLost(...of),
      exports: tailExports(exportDirectoryOf(settings.exportDirectory, settings.dataDirectory)),
      clock,
      bumpEpoch: (topicId, partition) => epochBump.begin(topicId, partition),
      endEpoch: (topicId, partition) => epochBump.end(topicId, partition),
      truncationRefusal: truncation => tieredTruncationRefusal({ image: image(), client }, truncation),
    }),
    barrier,
    groups: new GroupRequests({
      cluster: joinedView(image),
      metadata: joinedCoordinatorMetadata(image),
      brokers: connections,
      mayWrite: parts.coordinates,
      clock,
      random,
    }),
    groupOffsetRetentionMs: file.has('offsets.retention.minutes')
      ? () => numberOf(settings, 'offsets.retention.minutes') * 60_000
      : brokersOffsetRetention({ cluster: joinedView(image), brokers: connections, clock }),
  })
  await controller.subscribe(destination)
  await controller.subscribe(fence)
  return destination
}
