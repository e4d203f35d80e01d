/**
 * Keeps the host cluster from issuing producer ids that occur in mirrored logs, by taking those ids first: whole blocks
 * from the controller, and single ids from the brokers that hold a block. An id counts as reserved only if a response
 * gave it to a node. Any other id may belong to an idle producer, and gets a reset marker when a mirror stops.
 */

import type { Controller } from '../../../broker/metadata/controller-port.ts'
import { abortable } from '../../../core/async/abort.ts'
import { type Clock, repeat, sleep, type Timer } from '../../../core/async/clock.ts'
import { SerialQueue } from '../../../core/async/serial-queue.ts'
import { messageOf } from '../../../core/errors.ts'
import { type IdRange, mergeRanges, rangeWith } from '../../../core/id-ranges.ts'
import type { Logger } from '../../../core/logger.ts'
import type { Connections } from '../../../kafka/client/shared-requests.ts'
import type { ReservedProducerIds } from '../../../link/ports/index.ts'
import { BrokerIdBlocks } from './broker-id-blocks.ts'

export interface ProducerIdBarrierOptions {
  readonly controller: Pick<Controller, 'image' | 'allocateProducerIds'>
  readonly brokers: Connections
  /** The largest producer id of each mirror partition, as far as this node knows. */
  readonly mirroredIds: () => Iterable<bigint>
  /** True if this node is the link coordinator, which alone can store reserved ids. */
  readonly coordinates: () => boolean
  /** Undefined while the node is starting. */
  readonly reservedIds: () => ReservedProducerIds | undefined
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Ids further ahead are ignored. Skipping them would take more than 10,000 controller requests, and a collision would
 * take ten million new producers within `producer.id.expiration.ms`.
 */
const DISTANCE_MAX = 10_000_000n
const BLOCK_SIZE = 1000n
const PERIOD_MS = 2000
/** After this time, another node reserves the blocks that the link coordinator has not. */
const COORDINATOR_MS = 30_000
/** How long a stop waits for brokers. The ids that it has not taken by then get markers. */
const BROKERS_MS = 3000
const POLL_MS = 50
const RANGES_MAX = 1000

export class ProducerIdBarrier {
  readonly #options: ProducerIdBarrierOptions
  readonly #queue = new SerialQueue()
  readonly #closing = new AbortController()
  readonly #blocks: BrokerIdBlocks
  readonly #timer: Timer
  /** A forgotten range only causes markers that were not needed. */
  #ranges: readonly IdRange[] = []
  #mergedStored: readonly IdRange[] | undefined
  /** A mirrored id that the link coordinator has not reserved yet. */
  #overdue: { readonly id: bigint; readonly atMs: number } | undefined
  #running: Promise<void> | undefined

  /**
   * Also runs periodically. That takes an id before a local producer does, keeps a failover short, and protects new
   * producers after the kill switch.
   */
  constructor(options: ProducerIdBarrierOptions) {
    this.#options = options
    this.#blocks = new BrokerIdBlocks({
      ...options,
      image: () => options.controller.image,
      onTaken: ids => this.#add(ids.map(id => ({ first: id, end: id + 1n }))),
      signal: this.#closing.signal,
    })
    this.#timer = repeat(options.clock, PERIOD_MS, () => {
      this.#running = this.#reserveMirroredIds().catch(error =>
        options.logger.warn('could not reserve the producer ids of mirrors', { reason: messageOf(error) }),
      )
      return this.#running
    })
  }

  /** True if a producer of this cluster may have this id, or can get it from a block that a broker holds. */
  mayBeInUse(producerId: bigint): boolean {
    return producerId < this.#nextId && !rangeWith(this.#reserved, producerId)
  }

  /**
   * Resolves when no block that is allocated later contains one of these ids, and the brokers have given up those that
   * they still held. A broker that is slow or refuses does not fail the call.
   */
  async raiseAbove(producerIds: readonly bigint[]): Promise<void> {
    await this.#reserveBlocks(this.#highestInReach(producerIds))
    const highest = this.#highestInUse(producerIds)
    if (highest >= 0n) void this.#blocks.useUp(highest)
    await this.#whileTakeable(producerIds, BROKERS_MS)
  }

  /** Waits for the periodic run if it may still reserve one of these ids. Changes nothing. */
  settled(producerIds: readonly bigint[]): Promise<void> {
    return this.#whileTakeable(producerIds, PERIOD_MS + BROKERS_MS)
  }

  async close(): Promise<void> {
    this.#closing.abort(new Error('the node is shutting down'))
    this.#timer.cancel()
    await this.#running
  }

  /** The ids that this process has taken, and those of all earlier link coordinators. */
  get #reserved(): readonly IdRange[] {
    const stored = this.#options.reservedIds()?.read()
    if (stored && stored !== this.#mergedStored) this.#add(stored)
    this.#mergedStored = stored
    return this.#ranges
  }

  #add(ranges: readonly IdRange[]): void {
    this.#ranges = mergeRanges([...this.#ranges, ...ranges]).slice(-RANGES_MAX)
  }

  /** The metadata image can lag behind the controller's response to an allocation. */
  get #nextId(): bigint {
    const { nextProducerId } = this.#options.controller.image
    const end = this.#reserved.at(-1)?.end ?? 0n
    return end > nextProducerId ? end : nextProducerId
  }

  #highestInReach(producerIds: Iterable<bigint>): bigint {
    const limit = this.#nextId + DISTANCE_MAX
    let highest = -1n
    for (const id of producerIds) if (id > highest && id < limit) highest = id
    return highest
  }

  #highestInUse(producerIds: readonly bigint[]): bigint {
    return this.#highestInReach(producerIds.filter(id => this.mayBeInUse(id)))
  }

  async #whileTakeable(producerIds: readonly bigint[], timeoutMs: number): Promise<void> {
    const { clock } = this.#options
    const { signal } = this.#closing
    const untilMs = clock.monotonicMs() + timeoutMs
    let highest = this.#highestInUse(producerIds)
    while (clock.monotonicMs() < untilMs && !signal.aborted && this.#blocks.mayTake(highest)) {
      await sleep(clock, POLL_MS, signal)
      if (!this.mayBeInUse(highest)) highest = this.#highestInUse(producerIds)
    }
  }

  async #reserveBlocks(highest: bigint): Promise<void> {
    while (this.#nextId <= highest)
      await this.#queue.run(async () => {
        this.#closing.signal.throwIfAborted()
        if (this.#nextId > highest) return
        const { firstId, length } = await this.#options.controller.allocateProducerIds()
        this.#add([{ first: firstId, end: firstId + BigInt(length) }])
      })
  }

  async #reserveMirroredIds(): Promise<void> {
    const { mirroredIds, coordinates, reservedIds } = this.#options
    if (!reservedIds()) return
    const highest = this.#highestInReach(mirroredIds())
    if (!coordinates()) return await this.#reserveOverdue(highest)
    await this.#reserveBlocks(highest)
    // The source issues the rest of this block next. Taking it now also saves a state record for each of those ids.
    const lastId = highest - (highest % BLOCK_SIZE) + BLOCK_SIZE - 1n
    const mayBeHeld = highest >= 0n && (rangeWith(this.#reserved, 0n)?.end ?? 0n) <= lastId
    if (mayBeHeld) {
      // A broker that does not respond must not hold up the next run, or the record of what the others returned.
      const waiting = new AbortController()
      const signal = AbortSignal.any([waiting.signal, this.#closing.signal])
      await Promise.race([this.#blocks.useUp(lastId), sleep(this.#options.clock, BROKERS_MS, signal)])
      waiting.abort()
    }
    await this.#store()
  }

  /** The link coordinator would not learn what this node takes, so this node acts only if the coordinator does not. */
  async #reserveOverdue(highest: bigint): Promise<void> {
    const nowMs = this.#options.clock.monotonicMs()
    if (this.#overdue && nowMs < this.#overdue.atMs) return
    await this.#reserveBlocks(this.#overdue?.id ?? -1n)
    this.#overdue = highest < this.#nextId ? undefined : { id: highest, atMs: nowMs + COORDINATOR_MS }
  }

  async #store(): Promise<void> {
    const stored = this.#options.reservedIds()
    const { signal } = this.#closing
    if (!stored || signal.aborted) return
    const known = stored.read()
    const isStored = ({ first, end }: IdRange): boolean => end <= (rangeWith(known, first)?.end ?? 0n)
    if (!this.#reserved.every(isStored)) await abortable(stored.write(this.#reserved), signal)
  }
}
