/** The port for connections to the other brokers of this cluster. Only a joined node implements it. */
import type { BrokerConnection } from '../../kafka/network/broker-connection.ts'
import type { FrameBuffers } from '../../kafka/network/frame-buffers.ts'

export interface OwnConnectionOptions {
  /** The buffer pool for responses. */
  readonly frames?: FrameBuffers
  /** Aborts the connection attempt. */
  readonly signal?: AbortSignal
}

export interface BrokerConnections {
  /**
   * The shared connection for short requests. Reconnects if it was lost or the broker moved. Rejects with
   * ConnectionError.
   */
  to(brokerId: number): Promise<BrokerConnection>
  /**
   * A dedicated connection, for requests that wait at the broker. The caller closes it. Rejects with ConnectionError.
   */
  open(brokerId: number, options?: OwnConnectionOptions): Promise<BrokerConnection>
  /** Closes all connections, including dedicated ones. */
  close(): Promise<void>
}
