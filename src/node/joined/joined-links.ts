/** The link engine of a joined node: its topics in the cluster, the cluster as its destination. Called by the start. */

import { InboxReader } from '../../adapters/destination/internal-topics/inbox-reader.ts'
import { NetworkTopicLog } from '../../adapters/destination/internal-topics/network-topic-log.ts'
import type { ProposalSignatures } from '../../adapters/destination/internal-topics/proposal-codec.ts'
import { TopicWriter } from '../../adapters/destination/internal-topics/topic-writer.ts'
import { CoordinatorTerms } from '../../adapters/destination/joined/coordinator-terms.ts'
import type { JoinedDestination } from '../../adapters/destination/joined/joined-destination.ts'
import { JoinedStateTopic } from '../../adapters/destination/joined/joined-state-topic.ts'
import { joinedView } from '../../adapters/destination/joined/joined-view.ts'
import { MirrorLogService } from '../../adapters/destination/joined/mirror-log-service.ts'
import { NodeLogs } from '../../adapters/destination/joined/other-node-log.ts'
import { OwnTopic } from '../../adapters/destination/joined/own-topic.ts'
import { keptTopicConfigs, stateTopicName } from '../../adapters/destination/state-topic.ts'
import type { KafkaSourceOptions } from '../../adapters/source/source-cluster.ts'
import type { Controller } from '../../broker/metadata/controller-port.ts'
import { topicByName } from '../../broker/metadata/metadata-image.ts'
import { type Engine, statusTopicName } from '../../link/index.ts'
import type { ReservedProducerIds, WriteStatus } from '../../link/ports/index.ts'
import type { Forwarding, TunnelEndpoint } from '../../rest/ports.ts'
import { NodeCallService } from '../calls/node-call-service.ts'
import { NodeCalls } from '../calls/node-calls.ts'
import { linkEngine } from '../link-engine.ts'
import type { Startup } from '../startup.ts'
import { brokerAddresses } from '../tunnel-addresses.ts'
import { type DestinationParts, openDestination } from './open-destination.ts'

const INBOX_TOPIC = '__lockstep_inbox'

/** What the link coordinator publishes, and what is proposed to it, is produced over the network. */
export const topicsOfNodes: ReadonlySet<string> = new Set([statusTopicName, INBOX_TOPIC])

/** Proposals are worth nothing a moment later. */
const inboxConfigs: ReadonlyMap<string, string> = new Map([
  ['cleanup.policy', 'delete'],
  ['retention.ms', String(60 * 60 * 1000)],
  ['segment.ms', String(60 * 60 * 1000)],
])

/** What is made hears of the cluster's metadata, behind the replicas. */
export async function joinedLinks(
  of: Omit<DestinationParts, 'coordinates' | 'fences' | 'nodeLogs' | 'reservedIds'> & {
    readonly forwarding: Forwarding
    readonly proposalSignatures: ProposalSignatures
    readonly observe: NonNullable<KafkaSourceOptions['observe']>
  },
  startup: Startup,
): Promise<{
  readonly engine: Engine
  readonly tunnels: ReadonlyMap<string, TunnelEndpoint>
  readonly destination: JoinedDestination
  readonly nodeCalls: NodeCallService
  readonly outdatedState: () => string | undefined
}> {
  const { controller, forwarding, settings } = of
  const stateLog = stateTopic(of)
  const coordinates = () => stateLog.leadership.term !== undefined
  await controller.subscribe(stateLog)
  const term = () => stateLog.leadership.term
  const nodes = new NodeCalls({
    nodeId: settings.nodeId,
    cluster: joinedView(() => controller.image),
    term,
    forwarding,
  })
  const nodeLogs = new NodeLogs({ send: (node, requests) => nodes.logs(node, requests) })
  let reserved: ReservedProducerIds | undefined
  const destination = await openDestination(
    { ...of, nodeLogs, coordinates, fences: () => engine.fences, reservedIds: () => reserved },
    startup,
  )
  const statusLog = new NetworkTopicLog({
    ...of,
    ...ownTopic(of, { name: statusTopicName, configs: keptTopicConfigs }),
  })
  const addresses = brokerAddresses(controller, { listen: settings.listeners.listen, hasOtherNodes: true })
  const { engine, tunnels } = await linkEngine({ ...of, addresses, stateLog, statusLog, destination, nodes })
  reserved = engine.reservedProducerIds
  const nodeCalls = nodeCallService(controller, { engine, destination })
  return { engine, tunnels, destination, nodeCalls, outdatedState: () => stateLog.outdatedReason() }
}

function nodeCallService(
  controller: Pick<Controller, 'image'>,
  { engine, destination }: { readonly engine: Engine; readonly destination: JoinedDestination },
): NodeCallService {
  const terms = new CoordinatorTerms(() => topicByName(controller.image, stateTopicName)?.partitions[0])
  const logs = new MirrorLogService({
    open: (topicId, partition) => destination.openMirrorLog(topicId, partition),
    endingProblem: topicId => engine.nodeService.endingProblem(topicId),
  })
  return new NodeCallService({ terms, engine: engine.nodeService, logs })
}

type Parts = Parameters<typeof joinedLinks>[0]

function stateTopic(of: Parts): JoinedStateTopic {
  const { topic: state } = ownTopic(of, { name: stateTopicName, configs: keptTopicConfigs })
  const inbox = ownTopic(of, { name: INBOX_TOPIC, configs: inboxConfigs })
  const signatures = of.proposalSignatures
  const reader = new InboxReader({ ...of, topic: inbox.topic, signatures })
  return new JoinedStateTopic({ ...of, brokerId: of.settings.nodeId, state, inbox: { ...inbox, reader, signatures } })
}

function ownTopic(of: Parts, { name, configs }: { name: string; configs: ReadonlyMap<string, string> }) {
  const topic = new OwnTopic({ ...of, name, configs })
  return { topic, writer: new TopicWriter({ topic, brokers: of.connections, clock: of.clock }) }
}

/** A cluster without state topic has no mirrors: everything may be written. */
export const joinedWriteStatus =
  (of: {
    readonly engine: { writeStatus(topicId: string, topic: string): WriteStatus }
    readonly controller: Pick<Controller, 'image'>
  }) =>
  (topicId: string, topic: string): WriteStatus =>
    of.controller.image.topicIds.has(stateTopicName) ? of.engine.writeStatus(topicId, topic) : { kind: 'writable' }
