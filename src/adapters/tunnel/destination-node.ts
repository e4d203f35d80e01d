/** A source-side node's control connection to one destination node, and the data connections requested over it. */
import type { WebSocket } from 'ws'
import type { Clock } from '../../core/async/clock.ts'
import { messageOf } from '../../core/errors.ts'
import type { Logger } from '../../core/logger.ts'
import type { BrokerConnection } from '../../kafka/network/broker-connection.ts'
import { SourceError } from '../../link/ports/index.ts'
import {
  ControlChannel,
  type DestinationStatus,
  type SourceStatus,
  type ToDestination,
  ToSource,
} from './control-channel.ts'
import type { LocalCluster } from './local-cluster.ts'
import { openWebSocket, type WebSocketOptions } from './open-websocket.ts'
import { relayRequests } from './relay-requests.ts'

export interface NodeOptions extends WebSocketOptions {
  readonly local: LocalCluster
  readonly clock: Clock
  readonly logger: Logger
}

const DATA_CONNECTIONS_MAX = 2048

export class DestinationNode {
  readonly closed: Promise<unknown>
  /** The node's latest heartbeat. */
  status: DestinationStatus = { type: 'status', clusterId: '', nodes: [] }
  readonly #server: string
  readonly #options: NodeOptions
  readonly #channel: ControlChannel<typeof ToSource, ToDestination>
  readonly #greeted = Promise.withResolvers<void>()
  #offered: SourceStatus | undefined
  #connections = 0

  /** Resolves when the node has sent its status. */
  static async connect(server: string, options: NodeOptions): Promise<DestinationNode> {
    const node = new DestinationNode(server, await openWebSocket(server, options), options)
    await node.#greeted.promise
    return node
  }

  private constructor(server: string, socket: WebSocket, options: NodeOptions) {
    this.#server = server
    this.#options = options
    this.closed = new Promise(resolve => socket.once('close', resolve))
    const close = (): void => this.close()
    options.signal.addEventListener('abort', close)
    this.#channel = new ControlChannel(socket, {
      incoming: ToSource,
      clock: options.clock,
      onHeartbeat: () => this.#offered && this.#channel.send(this.#offered),
      onMessage: message => {
        if (message.type === 'connect') return void this.#serve(message.ticket, message.address)
        this.status = message
        this.#greeted.resolve()
      },
      onClose: () => {
        options.signal.removeEventListener('abort', close)
        this.#greeted.reject(new SourceError('tcp', `${server} closed the tunnel`))
      },
    })
    if (options.signal.aborted) close()
  }

  /** Offers the source cluster to the node. Nothing is relayed before the first call. */
  offer(status: SourceStatus): void {
    if (JSON.stringify(status) !== JSON.stringify(this.#offered)) this.#channel.send(status)
    this.#offered = status
  }

  close(): void {
    this.#channel.close()
  }

  async #serve(ticket: string, address: string | undefined): Promise<void> {
    if (!this.#offered) return this.close()
    const { local, settings, logger } = this.#options
    let broker: BrokerConnection | undefined
    try {
      if (++this.#connections > DATA_CONNECTIONS_MAX)
        throw new Error(`too many broker connections (limit ${DATA_CONNECTIONS_MAX})`)
      broker = await local.connect(address)
      const socket = await openWebSocket(this.#server, this.#options, ticket)
      this.#channel.adopt(socket)
      await relayRequests(socket, broker, { policy: settings, logger })
    } catch (error) {
      this.#channel.send({ type: 'refused', ticket, reason: messageOf(error) })
      // The node accepts no new connections, for example after a password change. Reconnecting reports the cause.
      // A timeout may only mean that the other connections fill the line.
      const isCongested = error instanceof SourceError && error.failure === 'timeout' && this.#connections > 1
      if (broker && !isCongested) this.close()
    } finally {
      this.#connections--
      broker?.close()
    }
  }
}
