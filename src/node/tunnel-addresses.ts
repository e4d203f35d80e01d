/** The addresses of this node's cluster that source-initiated links need. */

import type { ClusterView } from '../adapters/destination/cluster-view.ts'
import type { Controller } from '../broker/metadata/controller-port.ts'
import { lockstepEndpoint, lockstepNodes } from '../broker/metadata/lockstep-nodes.ts'
import type { MetadataImage } from '../broker/metadata/metadata-image.ts'
import type { BrokerPool } from '../kafka/client/pool/broker-pool.ts'
import type { ListenerEndpoint } from './listeners.ts'

export interface TunnelAddresses {
  /** `host:port` of the REST listeners of the live nodes. Empty if this node is the only one. */
  nodes(): string[]
  ownBrokers(listener: string | undefined, protocol: string): string[]
}

export const brokerAddresses = (
  controller: Pick<Controller, 'image'>,
  { listen, hasOtherNodes }: { readonly listen: readonly ListenerEndpoint[]; readonly hasOtherNodes: boolean },
): TunnelAddresses => ({
  nodes: () => (hasOtherNodes ? restAddresses(controller.image) : []),
  ownBrokers: (name, protocol) => listenerAddresses(controller.image, listen, { name, protocol }),
})

export const clientModeAddresses = (
  cluster: Pick<ClusterView, 'liveNodes' | 'restUrlOf'>,
  pool: Pick<BrokerPool, 'brokers'>,
): TunnelAddresses => ({
  nodes: () =>
    cluster
      .liveNodes()
      .flatMap(id => cluster.restUrlOf(id) ?? [])
      .map(url => addressOf(lockstepEndpoint(url))),
  ownBrokers(name) {
    if (name === undefined) return pool.brokers.map(addressOf)
    throw new Error('a node in client mode does not know the names of listeners; set local.bootstrap.servers instead')
  },
})

const addressOf = ({ host, port }: { readonly host: string; readonly port: number }): string =>
  `${host.includes(':') ? `[${host}]` : host}:${port}`

const restAddresses = (image: MetadataImage): string[] =>
  lockstepNodes(image).flatMap(node => (node.fenced ? [] : addressOf(node)))

/** Without a name, the first of this node's listeners with that security protocol is chosen. */
function listenerAddresses(
  image: MetadataImage,
  ownListeners: readonly ListenerEndpoint[],
  wanted: { readonly name: string | undefined; readonly protocol: string },
): string[] {
  const name = wanted.name?.toUpperCase() ?? ownListeners.find(({ protocol }) => protocol === wanted.protocol)?.name
  const endpoints = [...image.brokers.values()].flatMap(({ listeners }) => listeners.get(name ?? '') ?? [])
  if (endpoints.length > 0) return endpoints.map(addressOf)
  const missing = name === undefined ? `with the protocol ${wanted.protocol}` : `named ${name}`
  throw new Error(`there is no listener ${missing}; set local.listener.name or local.bootstrap.servers`)
}
