/** The port for source-initiated links, whose Kafka requests travel over connections that the source site opens. */
import type { SourceError } from '../../core/vocabulary/source-error.ts'
import type { SourceConnectionSettings } from './source-settings.ts'

/** The only bootstrap server of an INBOUND link. It stands for any source broker, and is never resolved. */
export const INBOUND_BOOTSTRAP = 'tunnel.invalid:9092'

export interface OutboundSettings {
  readonly direction: 'outbound'
  readonly linkName: string
  /** The REST listeners of the destination. */
  readonly remote: SourceConnectionSettings
  /** The source cluster. Without bootstrap servers, it is this node's own cluster. */
  readonly local: SourceConnectionSettings
  readonly localListener: string | undefined
  readonly allowsWriteBlock: boolean
  readonly allowsProduce: boolean
}

export type TunnelSettings = OutboundSettings | { readonly direction: 'inbound'; readonly linkName: string }

/** The link that a tunnel belongs to. */
export interface TunnelOwner {
  remoteClusterId(): string | undefined
  /** Pins the id, or rejects with SourceError if another one is pinned. */
  acceptClusterId(clusterId: string): Promise<void>
  /** Called after every heartbeat and change. A partial failure leaves some destination nodes connected. */
  report(failure: SourceError | undefined, isPartial?: boolean): void
}

export interface Tunnel {
  /** Resolves after the first report. */
  readonly started: Promise<void>
  close(): Promise<void>
}

export interface Tunnels {
  open(settings: TunnelSettings, owner: TunnelOwner): Tunnel
  /** Tries both clusters without relaying anything. Returns the destination's id, or rejects with SourceError. */
  check(settings: OutboundSettings): Promise<string>
}
