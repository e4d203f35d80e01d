/** A bounded log of this node's numbered events, and its subscribers. The engine and the event sampler add to it. */
import type { Clock } from '../../core/async/clock.ts'
import {
  type EventSubscription,
  type EventsApi,
  everythingKept,
  type LinkEngineEvent,
  type NumberedEvent,
} from '../api/event-api.ts'

/** The number of past events that a reconnecting subscriber can rely on. */
export const keptMax = 1000

export class EventLog implements EventsApi {
  /** Prefixes event ids, so that an id from another node or an earlier process is not mistaken for one of this log. */
  readonly #run: string
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #listeners = new Set<(event: NumberedEvent) => void>()
  #kept: NumberedEvent[] = []
  #last = 0

  /** `run` must differ at each start of the node. */
  constructor(run: string, clock: Pick<Clock, 'nowMs'>) {
    this.#run = run
    this.#clock = clock
  }

  get hasListeners(): boolean {
    return this.#listeners.size > 0
  }

  /** Sends the event to all subscribers, and keeps it. */
  add(event: LinkEngineEvent): void {
    const numbered = { id: `${this.#run}-${++this.#last}`, event }
    this.#kept.push(numbered)
    // Trim in bulk, to avoid copying the list for every event.
    if (this.#kept.length >= 2 * keptMax) this.#kept = this.#kept.slice(-keptMax)
    for (const listener of this.#listeners) listener(numbered)
  }

  /** Sends the event to the current subscribers without keeping it. */
  emit(event: LinkEngineEvent): void {
    for (const listener of this.#listeners) listener({ id: undefined, event })
  }

  subscribe(listener: (event: NumberedEvent) => void, afterId?: string): EventSubscription {
    this.#listeners.add(listener)
    const timeMs = this.#clock.nowMs()
    const close = () => void this.#listeners.delete(listener)
    if (afterId === undefined) return { timeMs, missed: false, events: [], close }
    if (afterId === everythingKept) return { timeMs, missed: false, events: [...this.#kept], close }
    const [run, text] = [afterId.slice(0, afterId.lastIndexOf('-')), afterId.slice(afterId.lastIndexOf('-') + 1)]
    const after = run === this.#run && /^\d{1,15}$/.test(text) ? Number(text) : Number.NaN
    const firstKept = this.#last - this.#kept.length + 1
    const isKnown = after <= this.#last && after >= firstKept - 1
    return { timeMs, missed: !isKnown, events: isKnown ? this.#kept.slice(after - firstKept + 1) : [], close }
  }
}
