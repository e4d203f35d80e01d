/**
 * Polls for changes that no state record reflects, and emits them as events: link health, task errors, mirror statuses
 * that replace ACTIVE, and lag.
 */

import type { Clock, Timer } from '../../core/async/clock.ts'
import { scanPeriodMs } from '../../core/async/scan-period.ts'
import type { HealthCode } from '../../core/vocabulary/health-reasons.ts'
import type { LinkView, MirrorStatus } from '../api/engine-api.ts'
import type { EventLog } from './event-log.ts'
import type { MirrorRow } from './mirror-view.ts'

export interface EventSamplerOptions {
  readonly events: EventLog
  readonly links: (mirrors: readonly MirrorRow[]) => readonly LinkView[]
  readonly mirrors: () => readonly MirrorRow[]
  /** The number of mirrored partitions, each of which a sample visits. */
  readonly partitions: () => number
  readonly clock: Clock
}

const periodMs = 1000
/** The period without subscribers. Sampling continues for those that reconnect. */
const quietPeriodMs = 5000
const lagPeriodMs = 5000

export class EventSampler {
  readonly #options: EventSamplerOptions
  #timer: Timer | undefined
  #stopped = false
  /** The earliest time of the next sample if there is no listener. */
  #dueMs = Number.NEGATIVE_INFINITY
  #lagsReportedMs = Number.NEGATIVE_INFINITY
  /** The links as last reported. Undefined before the first sample, which emits no events. */
  #links: Map<string, LinkView> | undefined
  #statuses = new Map<string, MirrorStatus>()
  /** The last reported worst cause of each active mirror that has one. */
  #causes = new Map<string, HealthCode>()

  constructor(options: EventSamplerOptions) {
    this.#options = options
  }

  start(): void {
    const { events, clock } = this.#options
    if (events.hasListeners || clock.monotonicMs() >= this.#dueMs) {
      this.check()
      this.#dueMs = clock.monotonicMs() + scanPeriodMs(quietPeriodMs, this.#options.partitions()) - periodMs
    }
    if (!this.#stopped) this.#timer = clock.after(events.hasListeners ? periodMs : quietPeriodMs, () => this.start())
  }

  stop(): void {
    this.#stopped = true
    this.#timer?.cancel()
  }

  /** Notes a status that has been reported, so that the sampler does not repeat it. */
  statusReported(linkName: string, mirrorTopicName: string, status: MirrorStatus | null): void {
    const name = `${linkName}/${mirrorTopicName}`
    if (status === null) this.#statuses.delete(name)
    else this.#statuses.set(name, status)
  }

  check(): void {
    const { events, clock } = this.#options
    const mirrors = this.#options.mirrors()
    const links = this.#options.links(mirrors)
    this.#checkLinks(links)
    this.#checkMirrors(mirrors)
    this.#checkHealth(mirrors)
    if (!events.hasListeners || clock.monotonicMs() - this.#lagsReportedMs < lagPeriodMs) return
    this.#lagsReportedMs = clock.monotonicMs()
    this.#reportLags(links, mirrors)
  }

  #checkLinks(links: readonly LinkView[]): void {
    const before = this.#links
    this.#links = new Map(links.map(link => [link.name, link]))
    if (!before) return
    const timeMs = this.#options.clock.nowMs()
    for (const link of links) {
      const known = before.get(link.name)
      const { name: linkName, state, error, errorMessage } = link
      const isNew = !known || known.state !== state || known.error !== error || known.errorMessage !== errorMessage
      if (isNew) this.#options.events.add({ type: 'link', timeMs, linkName, state, error, errorMessage })
      for (const task of link.tasks) {
        const old = known?.tasks.find(({ name }) => name === task.name)
        if (old && outcomeOf(old) === outcomeOf(task)) continue
        if (known) this.#options.events.add({ type: 'task', timeMs, linkName, task })
      }
    }
    for (const linkName of before.keys())
      if (!this.#links.has(linkName))
        this.#options.events.add({ type: 'link', timeMs, linkName, state: null, error: null, errorMessage: null })
  }

  #checkMirrors(mirrors: readonly MirrorRow[]): void {
    const timeMs = this.#options.clock.nowMs()
    for (const { linkName, mirrorTopicName, status, reason } of mirrors) {
      const previousStatus = this.#statuses.get(`${linkName}/${mirrorTopicName}`)
      if (previousStatus === status) continue
      this.statusReported(linkName, mirrorTopicName, status)
      if (previousStatus === undefined) continue
      const shown = { status, previousStatus, event: null, reason }
      this.#options.events.add({ type: 'state', timeMs, linkName, mirrorTopicName, ...shown })
    }
    if (this.#statuses.size > mirrors.length) {
      const present = new Set(mirrors.map(({ linkName, mirrorTopicName }) => `${linkName}/${mirrorTopicName}`))
      for (const name of this.#statuses.keys()) if (!present.has(name)) this.#statuses.delete(name)
    }
  }

  /** Other statuses have events of their own. Every new mirror and leader passes through the starting causes. */
  #checkHealth(mirrors: readonly MirrorRow[]): void {
    const timeMs = this.#options.clock.nowMs()
    const before = this.#causes
    this.#causes = new Map()
    for (const { linkName, mirrorTopicName, status, health } of mirrors) {
      if (status !== 'ACTIVE') continue
      const name = `${linkName}/${mirrorTopicName}`
      const cause = health.reasons.find(({ code }) => code !== 'LAG_UNKNOWN' && code !== 'NOT_CAUGHT_UP')
      const code = cause?.code ?? (health.level === 'HEALTHY' ? undefined : before.get(name))
      if (code !== undefined) this.#causes.set(name, code)
      if (code === before.get(name)) continue
      const shown = { status, previousStatus: status, health: health.level, reason: cause?.message ?? null }
      this.#options.events.add({ type: 'state', timeMs, linkName, mirrorTopicName, event: 'health', ...shown })
    }
  }

  #reportLags(links: readonly LinkView[], mirrors: readonly MirrorRow[]): void {
    const timeMs = this.#options.clock.nowMs()
    const byLink = Map.groupBy(
      mirrors.filter(({ status }) => status !== 'STOPPED'),
      ({ linkName }) => linkName,
    )
    for (const { name: linkName, lagMax, lagMsMax, mirroredBytes } of links) {
      const topics = (byLink.get(linkName) ?? []).map(mirror => ({
        mirrorTopicName: mirror.mirrorTopicName,
        lagMax: mirror.lagMax,
        lagTotal: mirror.lagTotal,
        lagMs: mirror.lagMs,
      }))
      this.#options.events.emit({ type: 'lag', timeMs, linkName, lagMax, lagMsMax, mirroredBytes, topics })
    }
  }
}

/** Omits the time of the last success, which changes in every round. */
const outcomeOf = ({ state, errors }: LinkView['tasks'][number]): string =>
  JSON.stringify([state, errors.map(({ code, message }) => [code, message])])
