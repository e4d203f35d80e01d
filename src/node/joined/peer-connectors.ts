/** The new connections with which a joined node tries its credentials. */

import { quorumConnections } from '../../broker/controller/joined/quorum-connection.ts'
import { isLockstepNode } from '../../broker/metadata/lockstep-nodes.ts'
import type { MetadataImage } from '../../broker/metadata/metadata-image.ts'
import type { Clock } from '../../core/async/clock.ts'
import type { BrokerConnection } from '../../kafka/network/broker-connection.ts'
import type { Connectors } from '../security/credential-watch.ts'
import type { NodeSettings } from '../settings.ts'
import type { ClusterConnections } from './cluster-connections.ts'
import type { JoinedSettings } from './joined-settings.ts'

const TIMEOUT_MS = 5000

/** One controller and one Kafka broker stand for all. The node's own listener shows what a broker gets from it. */
export async function peerConnectors(
  { nodeId, joined, credentials }: NodeSettings & { readonly joined: JoinedSettings },
  {
    connections,
    image,
    clock,
  }: { readonly connections: ClusterConnections; readonly image: () => MetadataImage; readonly clock: Clock },
): Promise<() => Connectors> {
  const security = await credentials.ofPeer('controllers')
  const open = quorumConnections({ clientId: `lockstep-${nodeId}`, security, clock, timeoutMs: TIMEOUT_MS })
  const controllers = [...joined.addresses.bootstrap, ...joined.addresses.voters.values()]
  let turn = 0
  return () => {
    const brokers = [...image().brokers].flatMap(([id, { fenced }]) =>
      fenced || isLockstepNode(image(), id) ? [] : id,
    )
    const [controller, broker] = [controllers[++turn % controllers.length], brokers[turn % brokers.length]]
    const connectors = new Map<string, () => Promise<BrokerConnection>>()
    if (controller && joined.controllers.protocol !== 'PLAINTEXT')
      connectors.set('a controller', () => open(controller))
    if (joined.brokers.protocol === 'PLAINTEXT') return connectors
    if (broker !== undefined) connectors.set('a Kafka broker', () => connections.open(broker))
    return connectors.set("the node's own listener", () => connections.open(nodeId))
  }
}
