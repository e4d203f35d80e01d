/** Wires what the REST routes of a node in client mode read and change. The simulator runs the same wiring. */

import { clientInboxTopicName, clientStateTopicName } from '../../adapters/destination/client/members/names.ts'
import { lostNodes, recordDeparture } from '../../adapters/destination/client/members/roster.ts'
import { linkWriteGate } from '../../adapters/destination/link-write-gate.ts'
import type { KafkaClient } from '../../kafka/client/kafka-client.ts'
import { conditionOf } from '../../link/ports/index.ts'
import type { NodeList } from '../../rest/cluster-ports.ts'
import { withOtherNodesHealth } from '../calls/other-nodes-health.ts'
import type { RestServerOptions } from '../rest/rest-server.ts'
import { CLIENT_MODE_GUARANTEE, clientHealth, clientModeMetrics, clientNodes } from './client-nodes.ts'
import type { ClientLinks } from './open-links.ts'
import { clientAclAdmin } from './rest/acl-admin.ts'
import { ClientClusterAdmin } from './rest/cluster-admin.ts'
import { clientGroupAdmin } from './rest/group-admin.ts'
import { clientPlacement, refuseUnregister } from './rest/placement-admin.ts'

export interface ClientApplicationOptions {
  readonly client: KafkaClient
  readonly clusterId: string
  readonly statusTopic: string
  readonly version: string
  /** A random port is known only once the listener is bound. */
  readonly restUrl: () => string
}

export function clientApplication(
  { engine, destination, forwarding, nodeCalls, members }: ClientLinks,
  { client, clusterId, statusTopic, version, restUrl }: ClientApplicationOptions,
): RestServerOptions['application'] {
  const { membership, store } = members
  const mirrorTopics = () =>
    (engine.replayed ? engine.listMirrors({ link: undefined, status: undefined }) : []).flatMap(mirror =>
      mirror.status === 'STOPPED' ? [] : (destination.topic(mirror.mirrorTopicName) ?? []),
    )
  const parts = {
    membership,
    engine,
    mirrorTopics,
    staleReason: () => conditionOf(destination, 'STALE_METADATA'),
    stateBlocker: () => conditionOf(destination, 'LINK_STATE_BLOCKED'),
  }
  const writeGate = linkWriteGate((topicId, topic) => engine.writeStatus(topicId, topic), {
    producedTo: new Set(),
    overriddenConfigs: destination.fence?.overriddenConfigs ?? new Set(),
    otherOwnTopics: new Set([clientStateTopicName, clientInboxTopicName, statusTopic]),
  })
  const intendedOf = (name: string) => {
    const topic = destination.topic(name)
    const overrides = topic && engine.fences.trueConfigs(topic.topicId)
    return overrides && { overrides, defaultOf: (key: string) => destination.defaultTopicConfig(key) }
  }
  const nodes: NodeList['nodes'] = options => {
    const listed = clientNodes(parts, { version, restUrl: restUrl() }, lostNodes(store))
    return withOtherNodesHealth(listed, membership.nodeId, forwarding, options)
  }
  const unregister = (id: number): Promise<void> => {
    const lost = lostNodes(store).find(node => node.nodeId === id)
    return lost ? recordDeparture(store, lost) : refuseUnregister(id)
  }
  return {
    engine,
    forwarding,
    nodeCalls,
    version,
    guarantee: CLIENT_MODE_GUARANTEE,
    cluster: new ClientClusterAdmin({ client, clusterId, writeGate, intendedOf }),
    groups: clientGroupAdmin(client),
    acls: clientAclAdmin(client),
    nodes: { nodes, unregister },
    placement: clientPlacement,
    health: clientHealth(parts),
    metrics: [clientModeMetrics(parts)],
  }
}
