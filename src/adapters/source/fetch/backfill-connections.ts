/**
 * The connections of one link's backfill. The backfill closes some when a broker nears a connection limit: after its
 * own attempt fails, after an essential connection of any link fails, and when a periodic test connection fails.
 */

import type { Clock, Timer } from '../../../core/async/clock.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Logger } from '../../../core/logger.ts'
import { ElasticConnections } from '../../../kafka/client/elastic-connections.ts'
import type { BrokerPool } from '../../../kafka/client/pool/broker-pool.ts'
import type { BrokerConnection } from '../../../kafka/network/broker-connection.ts'

const FIRST_CHECK_MS = 500
const CHECK_PERIOD_MS = 5000
/**
 * Up to this many connections need no check. On a saturated slow network, a check could time out and suggest a limit.
 */
const UNCHECKED_CONNECTIONS = 2

interface Options {
  readonly pool: Pick<BrokerPool, 'connectOptional' | 'hasQueue' | 'onRoomNeeded' | 'signal'>
  readonly clock: Clock
  readonly logger: Logger
}

export class BackfillConnections {
  readonly #options: Options
  readonly #brokers = new Map<number, ElasticConnections<BrokerConnection>>()
  readonly #checks = new Map<number, Timer>()

  constructor(options: Options) {
    this.#options = options
    options.pool.onRoomNeeded(brokerId => this.#shrink(brokerId))
  }

  /** False if a partition would wait for a connection, so that it is better served by its fetch slot. */
  isAvailable(brokerId: number): boolean {
    const { limit, size } = this.to(brokerId)
    return limit > 0 && (size > 0 || !this.#options.pool.hasQueue(brokerId))
  }

  to(brokerId: number): ElasticConnections<BrokerConnection> {
    const connections =
      this.#brokers.get(brokerId) ??
      new ElasticConnections({
        open: () => this.#open(brokerId),
        min: 0,
        max: Number.POSITIVE_INFINITY,
        clock: this.#options.clock,
        onOpened: () => this.#checkIn(brokerId, FIRST_CHECK_MS),
      })
    this.#brokers.set(brokerId, connections)
    return connections
  }

  async #open(brokerId: number): Promise<BrokerConnection> {
    const { pool, logger } = this.#options
    try {
      return await pool.connectOptional(brokerId)
    } catch (error) {
      if (!pool.signal.aborted)
        logger.info('the backfill reduces its connections to a source broker that accepts no more', {
          broker: brokerId,
          error: messageOf(error),
        })
      throw error
    }
  }

  #shrink(brokerId: number): boolean {
    const connections = this.#brokers.get(brokerId)
    if (!connections?.size) return false
    connections.shrink()
    return true
  }

  /**
   * The backfill may have used up a broker's connection limit without any failure. Only one more attempt shows that.
   */
  #checkIn(brokerId: number, delayMs: number): void {
    const check = async (): Promise<void> => {
      if (this.to(brokerId).size <= UNCHECKED_CONNECTIONS) return
      await this.#open(brokerId).then(
        connection => connection.close(),
        () => this.#shrink(brokerId),
      )
      this.#checkIn(brokerId, CHECK_PERIOD_MS)
    }
    this.#checks.get(brokerId)?.cancel()
    this.#checks.set(
      brokerId,
      this.#options.clock.after(delayMs, () => void check()),
    )
  }
}
