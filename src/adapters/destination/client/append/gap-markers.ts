/** Fills the offset gaps of one partition with ABORT markers, which most consumers skip. */
import type { Clock } from '../../../../core/async/clock.ts'
import type { BrokerPace } from './broker-pace.ts'
import type { LogCursor } from './log-cursor.ts'
import type { ProducerIds } from './producer-ids.ts'
import { MARKERS_MAX } from './write-requests.ts'

export interface GapMarkersOptions {
  readonly producerIds: ProducerIds
  readonly markerPace: BrokerPace
  readonly clock: Clock
}

/** Kafka's cleaner keeps 61 bytes of each marker until its producer has a later epoch. */
const EPOCH_AGE_MS_MAX = 24 * 3_600_000
const EPOCH_MARKERS_MAX = 1_000_000
const EPOCH_MAX = 0x7ffe

export class GapMarkers {
  readonly #cursor: LogCursor
  readonly #options: GapMarkersOptions
  /** The epoch in use. The leader has a marker of it, so it refuses all earlier ones. */
  #current: { producerId: bigint; producerEpoch: number; raisedAtMs: number; interruptions: number } | undefined
  #written = 0

  constructor(cursor: LogCursor, options: GapMarkersOptions) {
    this.#cursor = cursor
    this.#options = options
  }

  /** Sends one request towards `gapEnd`. Afterwards the cursor has advanced or has no position. */
  async step(gapEnd: number, signal: AbortSignal | undefined): Promise<void> {
    const cursor = this.#cursor
    const current = this.#current
    if (
      current?.interruptions !== cursor.interruptions ||
      cursor.epochOf(current.producerId) > current.producerEpoch ||
      this.#options.clock.nowMs() - current.raisedAtMs > EPOCH_AGE_MS_MAX ||
      this.#written >= EPOCH_MARKERS_MAX
    )
      return await this.#raiseEpoch(gapEnd)
    const { producerId, producerEpoch } = current
    const count = Math.min(MARKERS_MAX, gapEnd - cursor.end)
    await this.#options.markerPace.take(cursor.leader, count, signal)
    this.#written += count
    await cursor.mark({ producerId, producerEpoch, count }, gapEnd)
  }

  /** An epoch begins with a single marker, so that a late request before it is least likely to overshoot. */
  async #raiseEpoch(gapEnd: number): Promise<void> {
    const { producerIds, clock } = this.#options
    const cursor = this.#cursor
    const { interruptions } = cursor
    await cursor.register()
    const stored = cursor.facts.get('markers')
    let producerId = stored ? BigInt(stored.id) : await producerIds.forMarkers()
    let producerEpoch = Math.max(stored?.epoch ?? -1, cursor.epochOf(producerId)) + 1
    if (producerEpoch > EPOCH_MAX) {
      producerId = await producerIds.allocate()
      producerEpoch = 0
    }
    cursor.permit()
    await cursor.facts.save('markers', { id: String(producerId), epoch: producerEpoch })
    this.#current = undefined
    // The write to the state topic may have taken long.
    await cursor.poll()
    if (!cursor.isLocated) return
    await cursor.mark({ producerId, producerEpoch, count: 1 }, gapEnd)
    this.#current = { producerId, producerEpoch, raisedAtMs: clock.nowMs(), interruptions }
    this.#written = 0
  }
}
