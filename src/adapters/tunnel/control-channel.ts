/** The control connection between a source-side node and a destination node: JSON messages and heartbeats. */
import { type Static, type TSchema, Type } from 'typebox'
import { Check } from 'typebox/value'
import type { WebSocket } from 'ws'
import type { Clock, Timer } from '../../core/async/clock.ts'

const Text = Type.Optional(Type.String())

const DestinationStatus = Type.Object({
  type: Type.Literal('status'),
  clusterId: Type.String(),
  /** The source cluster that the link is pinned to. */
  sourceClusterId: Text,
  /** The `host:port` of every joined node's REST listener. Empty for a standalone node. */
  nodes: Type.Array(Type.String(), { maxItems: 1000 }),
})
export type DestinationStatus = Static<typeof DestinationStatus>

const SourceStatus = Type.Object({
  type: Type.Literal('status'),
  clusterId: Text,
  /** Why the node cannot reach the source cluster. */
  failure: Text,
  /** Why it cannot reach another node of the destination. */
  partialFailure: Text,
})
export type SourceStatus = Static<typeof SourceStatus>

export const ToSource = Type.Union([
  DestinationStatus,
  /** Requests a data connection to the broker at `address`, or to any broker. */
  Type.Object({ type: Type.Literal('connect'), ticket: Type.String(), address: Text }),
])
export type ToSource = Static<typeof ToSource>

export const ToDestination = Type.Union([
  SourceStatus,
  Type.Object({ type: Type.Literal('refused'), ticket: Type.String(), reason: Type.String() }),
])
export type ToDestination = Static<typeof ToDestination>

const HEARTBEAT_MS = 2000
const MISSED_HEARTBEATS_MAX = 7

export interface ControlOptions<Incoming extends TSchema> {
  readonly incoming: Incoming
  readonly clock: Clock
  onMessage(message: Static<Incoming>): void
  /** Must send a message, or the peer closes the connection. */
  onHeartbeat(): void
  onClose(): void
}

export class ControlChannel<Incoming extends TSchema, Outgoing> {
  readonly #socket: WebSocket
  readonly #options: ControlOptions<Incoming>
  readonly #dataSockets = new Set<WebSocket>()
  #timer: Timer
  #missed = 0

  constructor(socket: WebSocket, options: ControlOptions<Incoming>) {
    this.#socket = socket
    this.#options = options
    this.#timer = options.clock.after(HEARTBEAT_MS, () => this.#heartbeat())
    socket.on('message', data => this.#receive(String(data)))
    socket.once('close', () => {
      this.#timer.cancel()
      for (const data of this.#dataSockets) data.terminate()
      options.onClose()
    })
    socket.resume()
  }

  get isOpen(): boolean {
    return this.#socket.readyState === this.#socket.OPEN
  }

  send(message: Outgoing): void {
    this.#socket.send(JSON.stringify(message))
  }

  /** A data connection has no heartbeats, so it ends with the control connection. */
  adopt(data: WebSocket): void {
    this.#dataSockets.add(data)
    data.once('close', () => this.#dataSockets.delete(data))
    if (!this.isOpen) data.terminate()
  }

  close(): void {
    this.#socket.terminate()
  }

  #heartbeat(): void {
    if (++this.#missed > MISSED_HEARTBEATS_MAX) return this.close()
    this.#timer = this.#options.clock.after(HEARTBEAT_MS, () => this.#heartbeat())
    this.#options.onHeartbeat()
  }

  #receive(text: string): void {
    let message: unknown
    try {
      message = JSON.parse(text)
    } catch {
      return this.close()
    }
    // An unknown message may come from a newer release.
    if (!Check(this.#options.incoming, message)) return
    this.#missed = 0
    this.#options.onMessage(message)
  }
}
