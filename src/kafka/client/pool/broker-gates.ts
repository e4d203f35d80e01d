/** Paces the new connections of a node's links to each source broker, and reports a broker that accepts no more. */
import { abortable } from '../../../core/async/abort.ts'
import { type Clock, sleep, type Timer } from '../../../core/async/clock.ts'
import { SerialQueue } from '../../../core/async/serial-queue.ts'
import { RecentEntries } from '../../../core/recent-entries.ts'

/** After a broker has rejected a connection for its rate, it gets one per interval for this long. */
const SLOWED_MS = 10_000
const SLOWED_INTERVAL_MS = 1000
/** At `max.connections`, Kafka does not respond on a new connection. This delay, plus a margin, is taken as that. */
const STALL_MS_MIN = 2000
const STALL_FACTOR = 4
/** Covers the time in which the backfill's busy connections finish their responses and close. */
const MAKING_ROOM_MS = 5000
const UNUSED_MS_MAX = 600_000

export class BrokerGate {
  readonly #clock: Clock
  readonly #queue = new SerialQueue()
  readonly #makeRoom: () => boolean
  #startedMs = Number.NEGATIVE_INFINITY
  #slowedUntilMs = 0
  #makingRoomUntilMs = 0
  #acceptMs = 0

  constructor(clock: Clock, makeRoom: () => boolean) {
    this.#clock = clock
    this.#makeRoom = makeRoom
  }

  /** True while essential connections wait for their turn. */
  get hasQueue(): boolean {
    return this.#queue.length > 0
  }

  /** Resolves when an essential connection may start, in the order of the calls. */
  async turn(intervalMs: number, signal: AbortSignal): Promise<void> {
    if (!this.hasQueue && this.#delayMs(intervalMs) <= 0) return this.#start(signal)
    const turn = this.#queue.run(async () => {
      const delayMs = this.#delayMs(intervalMs)
      if (delayMs > 0) await sleep(this.#clock, delayMs, signal)
      this.#start(signal)
    })
    await abortable(turn, signal)
  }

  /** Resolves when an optional connection may start. Essential ones go first. */
  async optionalTurn(intervalMs: number, signal: AbortSignal): Promise<void> {
    while (!signal.aborted && (this.hasQueue || this.#delayMs(intervalMs) > 0))
      await (this.hasQueue
        ? abortable(this.#queue.idle(), signal)
        : sleep(this.#clock, this.#delayMs(intervalMs), signal))
    this.#start(signal)
  }

  slowDown(): void {
    this.#slowedUntilMs = this.#clock.monotonicMs() + SLOWED_MS
  }

  /** Calls `onStall` repeatedly until the attempt that starts now gets a response (`accepted`) or has `ended`. */
  watch(onStall: () => void): { accepted(): void; ended(): void } {
    const startMs = this.#clock.monotonicMs()
    const stallMs = STALL_MS_MIN + STALL_FACTOR * this.#acceptMs
    const arm = (): Timer =>
      this.#clock.after(stallMs, () => {
        timer = arm()
        onStall()
      })
    let timer = arm()
    return {
      ended: () => timer.cancel(),
      accepted: () => {
        timer.cancel()
        // A stalled attempt raises the threshold only a little, but enough to learn a long round trip.
        this.#acceptMs = Math.min(this.#clock.monotonicMs() - startMs, this.#acceptMs + STALL_MS_MIN / 2)
      },
    }
  }

  /** Makes every link give up optional connections. True if some are closing, so that another attempt may succeed. */
  makeRoom(): boolean {
    const nowMs = this.#clock.monotonicMs()
    if (this.#makeRoom()) this.#makingRoomUntilMs = nowMs + MAKING_ROOM_MS
    return nowMs < this.#makingRoomUntilMs
  }

  #delayMs(intervalMs: number): number {
    const nowMs = this.#clock.monotonicMs()
    return this.#startedMs + Math.max(intervalMs, nowMs < this.#slowedUntilMs ? SLOWED_INTERVAL_MS : 0) - nowMs
  }

  #start(signal: AbortSignal): void {
    signal.throwIfAborted()
    this.#startedMs = this.#clock.monotonicMs()
  }
}

/** Closes some optional connections behind that gate. False if the listener has none. */
type RoomListener = (key: string) => boolean

export class BrokerGates {
  readonly #clock: Clock
  readonly #gates = new RecentEntries({
    max: Number.POSITIVE_INFINITY,
    forgetMs: UNUSED_MS_MAX,
    create: key =>
      new BrokerGate(this.#clock, () => [...this.#listeners].map(listener => listener(key)).includes(true)),
  })
  readonly #listeners = new Set<RoomListener>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  of(key: string): BrokerGate {
    return this.#gates.get(key, this.#clock.monotonicMs())
  }

  /** The listener stays until `signal` aborts. */
  onRoomNeeded(listener: RoomListener, signal: AbortSignal): void {
    this.#listeners.add(listener)
    signal.addEventListener('abort', () => this.#listeners.delete(listener), { once: true })
  }
}
