/**
 * Uses up the producer ids that brokers and nodes still hold in their blocks, with InitProducerId. Without a
 * transactional id, that request only advances a counter of the broker. The producer id barrier calls this.
 */

import { isActiveBroker } from '../../../broker/metadata/lockstep-nodes.ts'
import type { MetadataImage } from '../../../broker/metadata/metadata-image.ts'
import { type Clock, sleep } from '../../../core/async/clock.ts'
import { SerialQueue } from '../../../core/async/serial-queue.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Logger } from '../../../core/logger.ts'
import type { Connections } from '../../../kafka/client/shared-requests.ts'
import { initProducerId, over } from '../../../kafka/client/transaction-requests.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'

export interface BrokerIdBlocksOptions {
  readonly image: () => MetadataImage
  readonly brokers: Connections
  /** Receives the ids that were returned to this node. No producer has or gets them. */
  readonly onTaken: (producerIds: readonly bigint[]) => void
  readonly signal: AbortSignal
  readonly clock: Clock
  readonly logger: Logger
}

interface Issuer {
  readonly queue: SerialQueue
  /** A broker issues ascending ids, also across its restarts, so it holds none up to this one. */
  lastTaken: bigint
  /** Monotonic. After a failure, the broker gets no request until then. */
  skippedUntilMs: number
}

const IN_FLIGHT_MAX = 50n
/** A broker holds at most two blocks of 1,000 ids, which take 40 rounds. The rest is for its waits for a block. */
const ROUNDS_MAX = 100
const NEXT_BLOCK_MS = 50
const SKIP_MS = 30_000

export class BrokerIdBlocks {
  readonly #options: BrokerIdBlocksOptions
  readonly #issuers = new Map<number, Issuer>()

  constructor(options: BrokerIdBlocksOptions) {
    this.#options = options
  }

  /** True if `useUp` may still take this id. */
  mayTake(producerId: bigint): boolean {
    return this.#usable().some(([, issuer]) => issuer.lastTaken < producerId)
  }

  /** Takes the ids up to `lastId`, which later blocks must lie above. Never rejects: a broker that fails keeps its ids. */
  async useUp(lastId: bigint): Promise<void> {
    const behind = this.#usable().filter(([, issuer]) => issuer.lastTaken < lastId)
    await Promise.all(behind.map(([id, issuer]) => issuer.queue.run(() => this.#useUp(id, issuer, lastId))))
  }

  #usable(): (readonly [number, Issuer])[] {
    const { image, clock } = this.#options
    return [...image().brokers.values()].filter(isActiveBroker).flatMap(({ id }) => {
      const issuer = this.#issuers.getOrInsertComputed(id, () => ({
        queue: new SerialQueue(),
        lastTaken: -1n,
        skippedUntilMs: 0,
      }))
      return clock.monotonicMs() < issuer.skippedUntilMs ? [] : [[id, issuer] as const]
    })
  }

  async #useUp(brokerId: number, issuer: Issuer, lastId: bigint): Promise<void> {
    const { onTaken, signal, clock, logger } = this.#options
    if (clock.monotonicMs() < issuer.skippedUntilMs) return
    try {
      // The first request shows where the broker is. Most brokers are above `lastId` already.
      let count = 1n
      for (let round = 0; issuer.lastTaken < lastId && !signal.aborted; round++) {
        if (round === ROUNDS_MAX) throw new Error(`it has not passed producer id ${lastId}`)
        const results = await Promise.allSettled(Array.from({ length: Number(count) }, () => this.#take(brokerId)))
        const ids = results.flatMap(result => (result.status === 'fulfilled' ? (result.value ?? []) : []))
        onTaken(ids)
        for (const id of ids) if (id > issuer.lastTaken) issuer.lastTaken = id
        for (const result of results) if (result.status === 'rejected') throw result.reason
        const left = lastId - issuer.lastTaken
        if (ids.length > 0) count = left < IN_FLIGHT_MAX ? left : IN_FLIGHT_MAX
        else await sleep(clock, NEXT_BLOCK_MS, signal)
      }
    } catch (error) {
      issuer.skippedUntilMs = clock.monotonicMs() + SKIP_MS
      if (signal.aborted) return
      const details = { broker: brokerId, reason: messageOf(error) }
      logger.warn('could not reserve the producer ids of a broker, so mirrors may get more reset markers', details)
    }
  }

  /** Undefined while the broker waits for its next block. */
  async #take(brokerId: number): Promise<bigint | undefined> {
    const connection = await this.#options.brokers.to(brokerId)
    const { errorCode, producerId } = await initProducerId(over(connection), null, -1)
    if (errorCode === ErrorCode.NONE) return producerId
    if (errorCode === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS) return undefined
    throw new Error(`InitProducerId failed: ${errorName(errorCode)}`)
  }
}
