/** Derives the engine's events from replayed state records and from periodic samples. */

import type { EventSubscription, EventsApi, NumberedEvent, StateEvent } from '../api/event-api.ts'
import type { LinkRecord } from '../state/records/link-record.ts'
import type { StateChange } from '../state/records/mirror-history.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import type { StateChangeRecord } from '../state/records/record-codec.ts'
import { recordKinds } from '../state/records/state-key.ts'
import { cutoverSummary } from './cutover-view.ts'
import { EventLog } from './event-log.ts'
import { EventSampler } from './event-sampler.ts'
import { linkView } from './link-view.ts'
import { mirrorRow, type ViewParts } from './mirror-view.ts'

export class LinkEvents implements EventsApi {
  readonly #context: ViewParts
  readonly #log: EventLog
  readonly #sampler: EventSampler
  /** Records replayed before the start are history, and produce no events. */
  #started = false

  constructor(context: ViewParts) {
    const { desired, clock } = context
    this.#context = context
    this.#log = new EventLog(Math.floor(clock.nowMs()).toString(36), clock)
    this.#sampler = new EventSampler({
      events: this.#log,
      links: rows =>
        [...desired.links()].map(link =>
          linkView(
            context,
            link,
            rows.filter(row => row.linkId === link.linkId),
          ),
        ),
      mirrors: () => [...desired.mirrors()].map(record => mirrorRow(context, record)),
      partitions: () => [...desired.mirrors()].reduce((sum, { startOffsets }) => sum + startOffsets.length, 0),
      clock,
    })
  }

  start(): void {
    this.#started = true
    this.#sampler.start()
  }

  stop(): void {
    this.#sampler.stop()
  }

  subscribe(listener: (event: NumberedEvent) => void, afterId?: string): EventSubscription {
    return this.#log.subscribe(listener, afterId)
  }

  /** Calls `apply` to replay a record, and emits the resulting changes as events. */
  emitChangesOf(change: StateChangeRecord, apply: () => void): void {
    if (this.#started && change.kind === 'link') this.#reportCutover(change.record)
    const mirror = this.#started ? mirrorOf(change) : undefined
    const { desired, clock } = this.#context
    const current = () => mirror && desired.mirror(mirror.linkId, mirror.mirrorTopic)
    const previous = current()
    // Read the name before `apply`, which may remove the link.
    const linkName = mirror && (desired.link(mirror.linkId)?.name ?? mirror.linkId)
    apply()
    if (linkName === undefined) return
    for (const event of stateEvents({ linkName, nowMs: clock.nowMs() }, previous, current())) {
      this.#log.add(event)
      this.#sampler.statusReported(linkName, event.mirrorTopicName, event.status)
    }
  }

  /** Called before `link` is applied. The sampler would miss the states that last less than a second. */
  #reportCutover({ linkId, name: linkName, cutover: record }: LinkRecord): void {
    if (!record) return
    const timeMs = this.#context.clock.nowMs()
    const previous = this.#context.desired.link(linkId)?.cutover
    const cutover = cutoverSummary(record, timeMs)
    if (previous?.startTimeMs === record.startTimeMs && cutoverSummary(previous, timeMs).message === cutover.message)
      return
    this.#log.add({ type: 'cutover', timeMs, linkName, cutover })
  }
}

function mirrorOf(change: StateChangeRecord): Pick<MirrorRecord, 'linkId' | 'mirrorTopic'> | undefined {
  if (change.kind === 'mirror') return change.record
  if (change.kind !== 'removed' || change.key.kind !== recordKinds.mirror) return undefined
  return { linkId: change.key.scope, mirrorTopic: change.key.name }
}

/** One event per new history entry. If `next` is undefined, one event for the deletion. */
export function stateEvents(
  { linkName, nowMs }: { readonly linkName: string; readonly nowMs: number },
  previous: MirrorRecord | undefined,
  next: MirrorRecord | undefined,
): StateEvent[] {
  const common = { type: 'state', linkName } as const
  if (!next) {
    if (!previous) return []
    const gone = { status: null, previousStatus: previous.state, event: 'delete', reason: null, timeMs: nowMs }
    return [{ ...common, mirrorTopicName: previous.mirrorTopic, ...gone }]
  }
  const known = previous?.topicId === next.topicId ? previous.history.at(-1) : undefined
  const from = known ? next.history.findLastIndex(entry => isSame(entry, known)) + 1 : 0
  return next.history.slice(from).map(({ state, event, reason, timeMs }, index) => ({
    ...common,
    mirrorTopicName: next.mirrorTopic,
    status: state,
    previousStatus: next.history[from + index - 1]?.state ?? null,
    event,
    reason,
    timeMs,
  }))
}

const isSame = (a: StateChange, b: StateChange): boolean =>
  a.timeMs === b.timeMs && a.state === b.state && a.event === b.event && a.reason === b.reason
