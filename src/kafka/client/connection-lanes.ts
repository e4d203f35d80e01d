/**
 * Spreads slow requests that have no batch API, such as OffsetCommit, over several connections. Pipelining would not
 * help, because a Kafka broker handles one request of a connection at a time.
 */
import type { Clock } from '../../core/async/clock.ts'
import { ConnectionError } from '../network/connection-error.ts'
import { type Closable, ElasticConnections } from './elastic-connections.ts'
import type { Connection } from './shared-requests.ts'

type LaneConnection = Connection & Closable

/** Opens dedicated connections, and closes them when the node stops. */
export interface ConnectionOpener {
  open(brokerId: number): Promise<LaneConnection>
}

const LANES_PER_BROKER = 16

/** A further connection is opened only while all others are busy. */
export class ConnectionLanes {
  readonly #opener: ConnectionOpener
  readonly #clock: Clock
  readonly #lanes = new Map<number, ElasticConnections<LaneConnection>>()

  constructor(opener: ConnectionOpener, clock: Clock) {
    this.#opener = opener
    this.#clock = clock
  }

  /** A timeout also fails the requests behind it, so that each does not wait for its own. */
  async run<T>(brokerId: number, send: (connection: Connection) => Promise<T>): Promise<T> {
    const open = (): Promise<LaneConnection> => this.#opener.open(brokerId)
    const lanes =
      this.#lanes.get(brokerId) ?? new ElasticConnections({ open, min: 1, max: LANES_PER_BROKER, clock: this.#clock })
    this.#lanes.set(brokerId, lanes)
    const connection = await lanes.acquire()
    try {
      return await send(connection)
    } catch (error) {
      if (error instanceof ConnectionError && error.kind === 'timeout') lanes.rejectWaiting(error)
      throw error
    } finally {
      lanes.release(connection)
    }
  }
}
