/** The destination's end of a tunnel on one node: the connected source-side nodes, and dialling through them. */

import { randomUUID } from 'node:crypto'
import type { Duplex } from 'node:stream'
import { createWebSocketStream, type WebSocket } from 'ws'
import type { Clock } from '../../core/async/clock.ts'
import { durationText } from '../../core/duration-text.ts'
import { printableLine } from '../../core/printable.ts'
import type { DialOptions } from '../../kafka/network/dial.ts'
import { INBOUND_BOOTSTRAP, SourceError, type TunnelOwner } from '../../link/ports/index.ts'
import { ControlChannel, type SourceStatus, ToDestination, type ToSource } from './control-channel.ts'

export interface InboundEnvironment {
  readonly clock: Clock
  readonly clusterId: () => string
  /** The `host:port` of every joined node's REST listener. */
  readonly nodes: () => string[]
}

/** A source-side node. It is not used before its first status, which a dry run never sends. */
interface Relay {
  readonly channel: ControlChannel<typeof ToDestination, ToSource>
  /** The pending dials by ticket. Each takes the data connection, or the reason why there is none. */
  readonly dials: Map<string, (result: WebSocket | string) => void>
  status?: SourceStatus
}

const NOT_CONNECTED = 'no node at the source site is connected; create or check the link of the same name there'

const unreachable = (reason: string): SourceError => new SourceError('tcp', printableLine(reason.slice(0, 1000)))

export class InboundTunnel {
  readonly #owner: TunnelOwner
  readonly #environment: InboundEnvironment
  /** In the order in which they are tried. */
  readonly #relays = new Set<Relay>()

  constructor(owner: TunnelOwner, environment: InboundEnvironment) {
    this.#owner = owner
    this.#environment = environment
    this.#report()
  }

  acceptControl(socket: WebSocket, isAllowed: () => boolean): void {
    const { clock, clusterId, nodes } = this.#environment
    const sendStatus = (): void => {
      const sourceClusterId = this.#owner.remoteClusterId()
      const pinned = sourceClusterId === undefined ? {} : { sourceClusterId }
      channel.send({ type: 'status', clusterId: clusterId(), nodes: nodes(), ...pinned })
    }
    const channel: Relay['channel'] = new ControlChannel(socket, {
      incoming: ToDestination,
      clock,
      onHeartbeat: () => (isAllowed() ? sendStatus() : channel.close()),
      onMessage: message => {
        if (message.type === 'refused') return relay.dials.get(message.ticket)?.(message.reason)
        relay.status = message
        this.#report()
      },
      onClose: () => {
        this.#relays.delete(relay)
        for (const settle of relay.dials.values()) settle('the node disconnected')
        this.#report()
      },
    })
    const relay: Relay = { channel, dials: new Map() }
    this.#relays.add(relay)
    sendStatus()
  }

  acceptData(socket: WebSocket, ticket: string): void {
    const relay = [...this.#relays].find(({ dials }) => dials.has(ticket))
    if (!relay) return socket.terminate()
    relay.channel.adopt(socket)
    relay.dials.get(ticket)?.(socket)
  }

  /** Opens a connection to a source broker that is already authenticated. Rejects with SourceError. */
  async dial(options: DialOptions): Promise<Duplex> {
    options.signal?.throwIfAborted()
    let reason = this.#whyUnusable()
    for (const relay of this.#usable()) {
      if (!relay.channel.isOpen) continue
      const result = await requestConnection(relay, options)
      if (typeof result !== 'string') return streamOf(result).on('data', options.onBytes)
      options.signal?.throwIfAborted()
      reason = `at the source site: ${result}`
      if (this.#relays.delete(relay)) this.#relays.add(relay)
    }
    throw unreachable(reason)
  }

  close(): void {
    for (const { channel } of this.#relays) channel.close()
  }

  #usable(): Relay[] {
    const pinned = this.#owner.remoteClusterId()
    return [...this.#relays].filter(
      ({ status }) => status && status.failure === undefined && (pinned === undefined || status.clusterId === pinned),
    )
  }

  #whyUnusable(): string {
    const [failure] = [...this.#relays].flatMap(({ status }) => status?.failure ?? [])
    return failure === undefined ? NOT_CONNECTED : `at the source site: ${failure}`
  }

  #report(): void {
    const failures = this.#usable().map(({ status }) => status?.partialFailure)
    if (failures.length === 0) this.#owner.report(unreachable(this.#whyUnusable()))
    else if (failures.includes(undefined)) this.#owner.report(undefined)
    else this.#owner.report(unreachable(`at the source site: ${failures[0]}`), true)
  }
}

function requestConnection({ channel, dials }: Relay, options: DialOptions): Promise<WebSocket | string> {
  const { clock, signal, connectTimeoutMs } = options
  const ticket = randomUUID()
  const address = `${options.host}:${options.port}`
  return new Promise(resolve => {
    const settle = (result: WebSocket | string): void => {
      dials.delete(ticket)
      timer.cancel()
      signal?.removeEventListener('abort', giveUp)
      resolve(result)
    }
    const giveUp = (): void => settle(`no broker connection was opened in ${durationText(connectTimeoutMs)}`)
    const timer = clock.after(connectTimeoutMs, giveUp)
    signal?.addEventListener('abort', giveUp)
    dials.set(ticket, settle)
    channel.send({ type: 'connect', ticket, ...(address === INBOUND_BOOTSTRAP ? {} : { address }) })
  })
}

/** The reason with which the source side closes the WebSocket becomes the error of the stream. */
function streamOf(socket: WebSocket): Duplex {
  socket.once('close', (_code, reason) => stream.destroy(unreachable(String(reason) || 'the tunnel was closed')))
  const stream = createWebSocketStream(socket).on('error', () => socket.terminate())
  return stream
}
