/**
 * Runs one procedure for many topics, phase by phase. The ports merge calls of the same turn into one request, so
 * topics that leave a barrier together share their requests and state writes. Each topic still succeeds or fails by
 * itself.
 *
 * Barriers only save round trips. Correctness must never depend on one, because a stalled topic is left behind.
 */
import { Batcher } from './batcher.ts'
import { type Clock, sharedSleep, type Timer } from './clock.ts'

/** A barrier opens without the missing topics if none has arrived for this long. */
const STALL_MS = 500
const POLL_MS = 50

/** Work for all topics at once. It returns one result per item, in order. */
type SetStep<Parts, Item, Result> = (
  parts: Parts,
  items: readonly Item[],
) => Promise<readonly (Result | Promise<Result>)[]>

/** One topic's handle on its set. Concurrent barrier calls of a topic count as one arrival. */
export interface Phase {
  /** Waits until the other topics have reached a barrier too, or have ended. */
  barrier(): Promise<void>
  /**
   * A barrier, followed by a single call of `step` for all topics that have reached it. They must pass equal `parts`.
   */
  once<Parts, Item, Result>(step: SetStep<Parts, Item, Result>, parts: NoInfer<Parts>, item: Item): Promise<Result>
  /** The pause of a polling loop. All topics wake in the same turn. */
  poll(): Promise<void>
}

interface Member {
  cohort: Cohort
}

/** The topics that currently advance together. */
class Cohort {
  readonly #clock: Clock
  readonly #running = new Set<Member>()
  readonly #waiting = new Map<Member, PromiseWithResolvers<void>>()
  #timer: Timer | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  join(member: Member): void {
    member.cohort = this
    this.#running.add(member)
  }

  arrive(member: Member): Promise<void> {
    const opened = this.#waiting.get(member) ?? Promise.withResolvers<void>()
    this.#waiting.set(member, opened)
    this.leave(member)
    return opened.promise
  }

  leave(member: Member): void {
    this.#running.delete(member)
    if (this.#running.size === 0) this.#open()
    else if (this.#waiting.size > 0 && !this.#timer) this.#watch()
  }

  #watch(): void {
    const missing = this.#running.size
    this.#timer = this.#clock.after(STALL_MS, () => {
      if (this.#running.size < missing) return this.#watch()
      const stalled = new Cohort(this.#clock)
      for (const member of this.#running) stalled.join(member)
      this.#running.clear()
      this.#open()
    })
  }

  #open(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    for (const [member, opened] of this.#waiting) {
      this.#running.add(member)
      opened.resolve()
    }
    this.#waiting.clear()
  }
}

/** One instance serves one request, or one round of a task. */
export class Phases {
  readonly #cohort: Cohort
  readonly #poll: () => Promise<void>
  readonly #batchers = new Map<unknown, unknown>()

  constructor(clock: Clock) {
    this.#cohort = new Cohort(clock)
    this.#poll = sharedSleep(clock, POLL_MS)
  }

  /** Call this inside a mirror's queue, so that no topic waits at a barrier for one that waits for its queue. */
  async run<T>(procedure: (phase: Phase) => Promise<T>): Promise<T> {
    const member: Member = { cohort: this.#cohort }
    const barrier = (): Promise<void> => member.cohort.arrive(member)
    const once: Phase['once'] = (step, parts, item) => barrier().then(() => this.#batcher(step, parts).call(item))
    this.#cohort.join(member)
    try {
      // The other topics join before this one can reach a barrier.
      await Promise.resolve()
      return await procedure({ barrier, once, poll: this.#poll })
    } finally {
      member.cohort.leave(member)
    }
  }

  #batcher<Parts, Item, Result>(step: SetStep<Parts, Item, Result>, parts: Parts): Batcher<Item, Result> {
    if (!this.#batchers.has(step)) this.#batchers.set(step, new Batcher<Item, Result>(items => step(parts, items)))
    return this.#batchers.get(step) as Batcher<Item, Result>
  }
}
