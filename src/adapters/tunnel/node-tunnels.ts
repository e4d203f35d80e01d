/** All tunnels of a node: the link engine opens them, REST hands them connections, and sources dial through them. */
import type { ClientSettings } from '../../kafka/client/properties/client-settings.ts'
import type { Dial } from '../../kafka/network/dial.ts'
import {
  INBOUND_BOOTSTRAP,
  type OutboundSettings,
  SourceError,
  type Tunnel,
  type TunnelOwner,
  type TunnelSettings,
  type Tunnels,
} from '../../link/ports/index.ts'
import { type InboundEnvironment, InboundTunnel } from './inbound-tunnel.ts'
import type { LocalEnvironment } from './local-cluster.ts'
import { checkOutbound, OutboundTunnel } from './outbound-tunnel.ts'

export class NodeTunnels implements Tunnels {
  /** By link name. */
  readonly inbound = new Map<string, InboundTunnel>()
  readonly #environment: InboundEnvironment & LocalEnvironment

  constructor(environment: InboundEnvironment & LocalEnvironment) {
    this.#environment = environment
  }

  open(settings: TunnelSettings, owner: TunnelOwner): Tunnel {
    if (settings.direction === 'outbound') return new OutboundTunnel(settings, owner, this.#environment)
    const tunnel = new InboundTunnel(owner, this.#environment)
    this.inbound.set(settings.linkName, tunnel)
    return {
      started: Promise.resolve(),
      close: async () => {
        if (this.inbound.get(settings.linkName) === tunnel) this.inbound.delete(settings.linkName)
        tunnel.close()
      },
    }
  }

  check(settings: OutboundSettings): Promise<string> {
    return checkOutbound(settings, this.#environment)
  }

  /** Undefined for a link that opens its own connections. */
  dialFor({ bootstrapServers, linkName = '' }: ClientSettings): Dial | undefined {
    if (bootstrapServers[0] !== INBOUND_BOOTSTRAP) return undefined
    return options =>
      this.inbound.get(linkName)?.dial(options) ?? Promise.reject(new SourceError('tcp', 'the tunnel is closed'))
  }
}
