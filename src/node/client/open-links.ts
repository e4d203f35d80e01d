/** Wires the parts of a node in client mode that need no listener and no file. The simulator runs the same wiring. */

import { type ClientDestination, openClientDestination } from '../../adapters/destination/client/client-destination.ts'
import { clientNodePlacement } from '../../adapters/destination/client/members/client-node-placement.ts'
import type { Members, Membership } from '../../adapters/destination/client/members/members.ts'
import { openMembers } from '../../adapters/destination/client/members/open-members.ts'
import { startOwnRetention } from '../../adapters/destination/client/own-retention.ts'
import type { Clock } from '../../core/async/clock.ts'
import type { Random } from '../../core/async/random.ts'
import type { Logger } from '../../core/logger.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { KafkaClient } from '../../kafka/client/kafka-client.ts'
import type { Engine, EngineOptions } from '../../link/index.ts'
import { NodeCallService } from '../calls/node-call-service.ts'
import { NodeCalls } from '../calls/node-calls.ts'
import { NodeForwarding, type NodeForwardingOptions } from '../calls/node-forwarding.ts'
import type { NodeSignatures } from '../calls/node-signatures.ts'
import type { Startup } from '../startup.ts'
import type { ClientModeSettings } from './client-mode-settings.ts'

type EnginePorts = Required<
  Pick<EngineOptions, 'stateLog' | 'statusLog' | 'destination' | 'nodes' | 'clock' | 'random' | 'logger'>
>

export interface OpenLinksOptions<Opened> {
  readonly mode: ClientModeSettings
  readonly nodeId: number
  readonly signatures: { readonly ofRequests: NodeSignatures; readonly ofProposals: NodeSignatures }
  readonly client: KafkaClient
  /** Receives what has been opened, also if a later part fails. */
  readonly startup: Startup
  /** Gives the engine its sources and its secret key. */
  readonly openEngine: (ports: EnginePorts, membership: Membership) => Promise<Opened>
  /** The transport of calls to other nodes. Default: HTTP. */
  readonly transport?: Pick<NodeForwardingOptions, 'fetch'>
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

export interface ClientLinks {
  readonly members: Members
  readonly destination: ClientDestination
  readonly engine: Engine
  readonly forwarding: NodeForwarding
  readonly nodeCalls: NodeCallService
}

/** The caller starts the members, and then the engine. */
export async function openLinks<Opened extends Pick<ClientLinks, 'engine'>>(
  options: OpenLinksOptions<Opened>,
): Promise<ClientLinks & Opened> {
  const { mode, nodeId, signatures, client, startup, transport, clock, random, logger } = options
  const shared = { client, clock, random, logger }
  const { statusTopic, sessionTimeoutMs, unsignedPolicy } = mode
  const members = await openMembers({
    ...shared,
    nodeId,
    signatures: signatures.ofProposals,
    statusTopic,
    sessionTimeoutMs,
    unsignedPolicy,
  })
  let closeDestination = async (): Promise<void> => {}
  // The appender must outlive the membership, which drains it.
  startup.onStop('destination', () => closeDestination())
  startup.onStop('group of nodes', () => members.close())
  const { membership, stateLog, statusLog, relay } = members
  const caller = { nodeId, cluster: membership }
  const forwarding = new NodeForwarding({ ...caller, ...transport, signatures: signatures.ofRequests, clock })
  const nodes = new NodeCalls({ ...caller, term: () => stateLog.leadership.term, forwarding, relay })
  const { principal, allowsIfNoAcl, hasAclFence, appender } = mode
  const destination = await openClientDestination({
    ...shared,
    members,
    principal,
    allowsIfNoAcl,
    hasAclFence,
    appender,
    finishAt: (id, requests) => nodes.finish(id, requests),
  })
  closeDestination = () => destination.close()
  const ports = { stateLog, statusLog, destination, nodes, clock, random, logger }
  const opened = await options.openEngine(ports, membership)
  const { engine } = opened
  startup.onStop('link engine', () => engine.stop())
  const mirroredPartitions = (topicId: Uuid): number => {
    const topic = destination.topicById(topicId)
    return topic && engine.writeStatus(topicId, topic.name).kind === 'mirror' ? topic.partitions : 0
  }
  engine.balancer.use(clientNodePlacement(membership, mirroredPartitions))
  const retention = startOwnRetention({
    ...shared,
    destination,
    mirrors: () => engine.activeMirrorNames().flatMap(name => destination.topic(name) ?? []),
    retentionOf: (...of) => engine.fences.retentionOf(...of),
    onRefused: (...of) => engine.fences.onRetentionRefused(...of),
  })
  startup.onStop('retention', async () => retention.cancel())
  const { finishCalls } = destination
  const nodeCalls = new NodeCallService({ terms: membership, engine: engine.nodeService, finishCalls })
  relay.serve(({ name, body }, from) => nodeCalls.respond(name, body, from))
  return { ...opened, members, destination, forwarding, nodeCalls }
}
