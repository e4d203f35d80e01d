/**
 * How connections to controllers and other brokers are made: from plain data, so that the heartbeat thread can make its
 * own.
 */
import type { SecureContextOptions } from 'node:tls'
import type { Clock } from '../../../core/async/clock.ts'
import { BrokerConnection } from '../../../kafka/network/broker-connection.ts'
import type { FrameBuffers } from '../../../kafka/network/frame-buffers.ts'
import { plainClient, type ScramClientCredentials, scramClient } from '../../../kafka/network/sasl/client-mechanisms.ts'
import { isScram } from '../../../kafka/network/sasl/scram.ts'

/** Where a controller or broker listens. */
export interface ServerPlace {
  readonly host: string
  readonly port: number
}

export const placeText = ({ host, port }: ServerPlace): string => `${host.includes(':') ? `[${host}]` : host}:${port}`

/** Everything that a connection needs but its address. Can be handed to another thread. Holds secrets: never log it. */
export interface QuorumSecurity {
  readonly tls: { readonly options: SecureContextOptions; readonly checksHost: boolean } | undefined
  readonly sasl: ({ readonly mechanism: string } & ScramClientCredentials) | undefined
}

const NONE: QuorumSecurity = { tls: undefined, sasl: undefined }
export const openToAll = (): QuorumSecurity => NONE

/** Opens a connection; rejects with ConnectionError or the signal's reason. */
export type OpenConnection = (
  place: ServerPlace & { readonly peerName?: string },
  signal?: AbortSignal,
  frames?: FrameBuffers,
) => Promise<BrokerConnection>

export interface QuorumConnectionOptions {
  readonly clientId: string
  /** Called for each connection, because credentials are renewed. */
  readonly security: () => QuorumSecurity
  readonly clock: Clock
  /**
   * For connecting, and for an answer beyond what a request itself asks to wait. A controller that hangs gives no error
   * of the socket, so this is how it is noticed: keep it well below `broker.session.timeout.ms`.
   */
  readonly timeoutMs: number
  /** For an answer, where it may take longer than connecting. */
  readonly requestTimeoutMs?: number
}

export function quorumConnections(options: QuorumConnectionOptions): OpenConnection {
  const { clientId, security, clock, timeoutMs, requestTimeoutMs = timeoutMs } = options
  return (place, signal, frames) => {
    const { tls, sasl } = security()
    return BrokerConnection.connect({
      ...place,
      clientId,
      connectTimeoutMs: timeoutMs,
      requestTimeoutMs,
      clock,
      signal,
      frames,
      tls,
      sasl: sasl && mechanismOf(sasl),
    })
  }
}

function mechanismOf({ mechanism, ...sasl }: NonNullable<QuorumSecurity['sasl']>) {
  if (isScram(mechanism)) return scramClient(mechanism, sasl)
  return plainClient(sasl)
}
