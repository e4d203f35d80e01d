/**
 * Fills the offset gaps of one partition where WriteTxnMarkers is not permitted. Each empty transaction makes its
 * coordinator write one marker. A coordinator that retries or fails over can write two, which fails the mirror at the
 * end of a gap.
 */

import { type Clock, sleep } from '../../../../core/async/clock.ts'
import { checked, hasErrorCode } from '../../../../kafka/client/broker-error.ts'
import { findCoordinators } from '../../../../kafka/client/group-requests.ts'
import type { Connection } from '../../../../kafka/client/shared-requests.ts'
import {
  addPartitionToTransaction,
  endTransaction,
  initProducerId,
  over,
} from '../../../../kafka/client/transaction-requests.ts'
import { ErrorCode } from '../../../../kafka/protocol/errors.ts'
import type { LogCursor } from './log-cursor.ts'
import { refusalOf } from './write-failures.ts'
import type { WriterClient } from './writer-ports.ts'

export const FILL_TRANSACTIONAL_ID_PREFIX = '__lockstep_fill_'

const TRANSACTION_KEY = 1
const TRANSACTION_TIMEOUT_MS = 60_000
const POLL_MS_MAX = 100
const REMEDIES = new Map([
  [
    ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
    `Grant Write on the transactional ids that begin with ${FILL_TRANSACTIONAL_ID_PREFIX}`,
  ],
])

export interface EmptyTransactionsOptions {
  readonly client: Pick<WriterClient, 'connections' | 'pool'>
  readonly requestTimeoutMs: number
  readonly clock: Clock
}

interface Session {
  readonly coordinator: number
  readonly producerId: bigint
  readonly producerEpoch: number
  readonly interruptions: number
}

export class EmptyTransactions {
  readonly #cursor: LogCursor
  readonly #options: EmptyTransactionsOptions
  readonly #transactionalId: string
  /** Undefined if a transaction may be open. */
  #session: Session | undefined

  constructor(cursor: LogCursor, options: EmptyTransactionsOptions) {
    this.#cursor = cursor
    this.#options = options
    this.#transactionalId = `${FILL_TRANSACTIONAL_ID_PREFIX}${cursor.log.topicId}-${cursor.log.partition}`
  }

  /** True if a transaction of this node or an earlier owner may be open, whose marker would arrive later. */
  get mayBeOpen(): boolean {
    return (
      this.#session?.interruptions !== this.#cursor.interruptions && this.#cursor.facts.get('transactions') === true
    )
  }

  /** Fills at most one offset. Afterwards the cursor has advanced or has no position. */
  async step(gapEnd: number, signal: AbortSignal | undefined): Promise<void> {
    const cursor = this.#cursor
    const session = this.#session
    if (session?.interruptions !== cursor.interruptions) return await this.fence(signal)
    this.#session = undefined
    try {
      await this.#abortEmpty(session, signal)
      // The coordinator responds before it writes the marker.
      await this.#until(async () => (await cursor.logEnd()) !== cursor.end || undefined, signal)
      await cursor.confirmMarkers(1, { gapEnd, isReplicated: false })
    } catch (error) {
      cursor.forgetPosition()
      throw refusalOf(error, cursor.end, REMEDIES)
    }
    this.#session = session
  }

  /** Refuses all earlier requests, and waits until the marker of an open transaction is in the log. */
  async fence(signal: AbortSignal | undefined): Promise<void> {
    const cursor = this.#cursor
    const { interruptions } = cursor
    const transactionalId = this.#transactionalId
    await cursor.register()
    if (!cursor.facts.get('transactions')) await cursor.facts.save('transactions', true)
    cursor.forgetPosition()
    try {
      const found = await this.#options.client.pool.sendToAny(connection =>
        findCoordinators(connection, [transactionalId], { keyType: TRANSACTION_KEY }),
      )
      const coordinator = checked('FindCoordinator', found.get(transactionalId)).nodeId
      const { producerId, producerEpoch } = await this.#send(coordinator, signal, async to =>
        checked('InitProducerId', await initProducerId(over(to), transactionalId, TRANSACTION_TIMEOUT_MS)),
      )
      this.#session = { coordinator, producerId, producerEpoch, interruptions }
    } catch (error) {
      throw refusalOf(error, cursor.end, REMEDIES)
    }
  }

  async #abortEmpty(
    { coordinator, producerId, producerEpoch }: Session,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    const transaction = { transactionalId: this.#transactionalId, producerId, producerEpoch }
    const target = this.#cursor.log.target()
    await this.#send(coordinator, signal, async to =>
      checked('AddPartitionsToTxn', await addPartitionToTransaction(over(to), transaction, target)),
    )
    await this.#send(coordinator, signal, async to =>
      checked('EndTxn', await endTransaction(over(to), transaction, 'abort')),
    )
  }

  /** Repeats the request while the coordinator completes the previous transaction. */
  #send<T>(coordinator: number, signal: AbortSignal | undefined, send: (to: Connection) => Promise<T>): Promise<T> {
    return this.#until(async () => {
      const connection = await this.#options.client.connections.to(coordinator)
      this.#cursor.permit()
      return await send(connection).catch(error => {
        if (!hasErrorCode(error, ErrorCode.CONCURRENT_TRANSACTIONS)) throw error
        return undefined
      })
    }, signal)
  }

  async #until<T>(attempt: () => Promise<T | undefined>, signal: AbortSignal | undefined): Promise<T> {
    const { clock, requestTimeoutMs } = this.#options
    const deadlineMs = clock.monotonicMs() + requestTimeoutMs
    for (let waitMs = 1; clock.monotonicMs() < deadlineMs; waitMs = Math.min(POLL_MS_MAX, 2 * waitMs)) {
      const result = await attempt()
      if (result !== undefined) return result
      await sleep(clock, waitMs, signal)
      signal?.throwIfAborted()
    }
    throw new Error(`the coordinator of ${this.#transactionalId} has not completed its transaction`)
  }
}
