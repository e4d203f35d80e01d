/** The creations of mirror topics that wait for the destination's mutation quota, in the order of their arrival. */
import { type Clock, sleep } from '../../core/async/clock.ts'
import { listed } from '../../core/listed.ts'
import type { Logger } from '../../core/logger.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { Throttle } from '../ports/index.ts'

interface Creation {
  readonly linkId: Uuid
  readonly mirrorTopic: string
}

/** `untilMs` is the earliest monotonic time at which the present quota admits the topic. */
type Watcher = (message: string, untilMs: number) => void

const TICK_MS = 1000
/** The operator may raise the quota during a long throttle. */
const WAIT_MS_MAX = 30_000
/** The controller validates and logs every topic of a request, also those that the quota then refuses. */
const TOPICS_PER_TICK = 100

export class ThrottledCreations {
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #stopping = new AbortController()
  /** The link of each topic. */
  readonly #waiting = new Map<string, Uuid>()
  readonly #cancelled = new Set<string>()
  readonly #watchers = new Map<string, Set<Watcher>>()
  #message = ''
  #retryAtMs = 0
  #tick: Promise<ReadonlySet<string>> | undefined

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock
    this.#logger = logger
  }

  /**
   * Resolves to true when the creation is to be sent again, and to false once it is cancelled or not wanted. The
   * creation keeps its place until `end`. All creations of a tick continue in the same turn, so that they share a
   * request.
   */
  async wait({ linkId, mirrorTopic }: Creation, throttle: Throttle, isWanted: () => boolean): Promise<boolean> {
    if (this.#waiting.size === 0)
      this.#logger.warn('the creation of mirror topics waits for a quota', { reason: throttle.message })
    this.#waiting.set(mirrorTopic, linkId)
    this.#message = throttle.message
    this.#retryAtMs = this.#clock.monotonicMs() + Math.min(throttle.waitMs, WAIT_MS_MAX)
    const untilMs = this.#clock.monotonicMs() + throttle.waitMs
    for (;;) {
      for (const watcher of this.#watchers.get(mirrorTopic) ?? [])
        watcher(throttle.message, Math.max(untilMs, this.#clock.monotonicMs()))
      const due = await this.#nextTick()
      this.#stopping.signal.throwIfAborted()
      if (!isWanted() || this.#cancelled.has(mirrorTopic)) return false
      if (due.has(mirrorTopic)) return true
    }
  }

  end(mirrorTopic: string): void {
    this.#waiting.delete(mirrorTopic)
    this.#cancelled.delete(mirrorTopic)
  }

  /** Takes effect at the next tick. A later creation of this name is not affected. */
  cancel(mirrorTopic: string): void {
    if (this.#waiting.has(mirrorTopic)) this.#cancelled.add(mirrorTopic)
  }

  /** Calls `watcher` every second while the creation of this topic waits. Returns the function that ends that. */
  watch(mirrorTopic: string, watcher: Watcher): () => void {
    const watchers = this.#watchers.get(mirrorTopic) ?? new Set()
    this.#watchers.set(mirrorTopic, watchers.add(watcher))
    return () => {
      if (watchers.delete(watcher) && watchers.size === 0) this.#watchers.delete(mirrorTopic)
    }
  }

  /** A clause that names the quota. Undefined unless the creation of this topic waits. */
  reasonOf(mirrorTopic: string): string | undefined {
    return this.#waiting.has(mirrorTopic) ? this.#message : undefined
  }

  /** Undefined unless a creation of this link waits. */
  describe(linkId: Uuid): string | undefined {
    const topics = [...this.#waiting].flatMap(([topic, link]) => (link === linkId ? topic : []))
    return topics.length === 0 ? undefined : `the creation of ${listed(topics)} waits, because ${this.#message}`
  }

  /** Every `wait` rejects with `reason`. */
  stop(reason: Error): void {
    this.#stopping.abort(reason)
  }

  /** Resolves to the topics that may be sent. */
  #nextTick(): Promise<ReadonlySet<string>> {
    this.#tick ??= sleep(this.#clock, TICK_MS, this.#stopping.signal).then(() => {
      this.#tick = undefined
      return new Set(this.#clock.monotonicMs() < this.#retryAtMs ? [] : this.#waiting.keys().take(TOPICS_PER_TICK))
    })
    return this.#tick
  }
}
