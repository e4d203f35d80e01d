/**
 * Keeps `__lockstep_status` equal to the link state: after each change, at startup and periodically. It is
 * level-triggered: each round compares the topic with the wanted records, so it repairs any missed change.
 */

import { Backoff } from '../../../core/async/backoff.ts'
import type { Clock, Timer } from '../../../core/async/clock.ts'
import type { Random } from '../../../core/async/random.ts'
import { messageOf } from '../../../core/errors.ts'
import { keptCopy } from '../../../core/kept-copy.ts'
import type { Logger } from '../../../core/logger.ts'
import { ZERO_UUID } from '../../../core/uuid.ts'
import { NotLinkCoordinator, type StateLog, type StateRecord } from '../../ports/index.ts'
import { decodeStateKey, encodeStateKey, type StateKey, stateKeyText } from '../../state/records/state-key.ts'
import { knownEnd } from './source-chain.ts'
import { decodeStatusRecord } from './status-codec.ts'
import { statusKinds } from './status-key.ts'
import type { MirrorStatus } from './status-records.ts'
import { WantedStatus, type WantedStatusParts } from './wanted-status.ts'

/** Records per append. The cluster record comes last, so a reader that sees it has the whole first publication. */
const recordsMax = 500

/** How often to check for changes that send no notification. */
const recheckMs = 10_000

/** Changes within this time are published together. */
const gatherMs = 100

export interface StatusPublisherOptions extends WantedStatusParts {
  /** The status topic. Only the link coordinator writes it. */
  readonly log: StateLog
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

export class StatusPublisher {
  readonly #options: StatusPublisherOptions
  readonly #wanted: WantedStatus
  readonly #backoff: Backoff
  /** What is in the topic, by key. */
  readonly #published = new Map<string, StateRecord & { readonly value: Buffer }>()
  #isOpen = false
  /** When topic configs are next checked. */
  #recheckAtMs = Number.NEGATIVE_INFINITY
  #running: Promise<void> | undefined
  #again = false
  #next: { readonly timer: Timer; readonly atMs: number } | undefined
  #isStarted = false
  /** The first round has finished, successfully or not. */
  #hasTried = false
  #failure: string | undefined
  /** Callers of `published()` that wait for the next round. */
  #waiting: PromiseWithResolvers<void>[] = []

  constructor(options: StatusPublisherOptions) {
    this.#options = options
    this.#wanted = new WantedStatus(options)
    this.#backoff = new Backoff({ initialMs: 200, maxMs: 10_000, random: options.random })
    options.chains.onChange(() => this.changed())
  }

  /**
   * True until the first round ends; other clusters may read stale status or none until then. A failed round also ends
   * it, so that an unwritable topic blocks nothing.
   */
  get isDue(): boolean {
    return this.#isStarted && !this.#hasTried
  }

  /** Set while this node is the publisher and its last attempt failed. */
  get fault(): string | undefined {
    return this.#isStarted && this.#failure !== undefined
      ? `the status of the links is not published: ${this.#failure}`
      : undefined
  }

  /** To be called once the state is replayed and this node is the link coordinator. Never waits for the topic. */
  start(): void {
    this.#isStarted = true
    this.#run()
  }

  /** Schedules a round, because the state may have changed. */
  changed(): void {
    if (!this.#isStarted) return
    if (this.#running) this.#again = true
    else this.#later(gatherMs)
  }

  /** Resolves when the current state is published. Rejects if the write fails or this node is not the publisher. */
  published(): Promise<void> {
    const waiting = Promise.withResolvers<void>()
    if (!this.#isStarted) waiting.reject(notPublishing())
    else {
      this.#waiting.push(waiting)
      if (this.#running) this.#again = true
      else this.#run()
    }
    return waiting.promise
  }

  /** Called when this node stops being the publisher. The next `start()` rereads the topic. */
  pause(): void {
    this.#isStarted = false
    this.#isOpen = false
    this.#next?.timer.cancel()
    for (const { reject } of this.#waiting.splice(0)) reject(notPublishing())
  }

  /** Resolves when nothing is written any more. */
  async stop(): Promise<void> {
    this.pause()
    await this.#running
    await this.#options.log.close()
  }

  /** Schedules a round, unless an earlier one is scheduled. */
  #later(delayMs: number): void {
    const { clock } = this.#options
    const atMs = clock.monotonicMs() + delayMs
    if (this.#next && this.#next.atMs <= atMs) return
    this.#next?.timer.cancel()
    this.#next = { timer: clock.after(delayMs, () => this.#run()), atMs }
  }

  #run(): void {
    this.#next?.timer.cancel()
    this.#next = undefined
    if (this.#running || !this.#isStarted) return
    this.#again = false
    this.#running = this.#publish().then(delayMs => {
      this.#running = undefined
      this.#hasTried = true
      if (this.#isStarted) this.#later(this.#again ? Math.min(delayMs, gatherMs) : delayMs)
    })
  }

  /** Runs one round, and returns the delay until the next. */
  async #publish(): Promise<number> {
    const { log, logger } = this.#options
    const waiting = this.#waiting.splice(0)
    try {
      if (!this.#isOpen) await log.open(records => this.#replay(records))
      this.#isOpen = true
      const changes = this.#changes()
      for (let from = 0; from < changes.length; from += recordsMax)
        await log.append(changes.slice(from, from + recordsMax))
      this.#backoff.reset()
      if (this.#failure !== undefined) logger.info('writes to the status topic have recovered')
      this.#failure = undefined
      for (const { resolve } of waiting) resolve()
      return recheckMs
    } catch (error) {
      for (const { reject } of waiting) reject(error)
      if (this.#failure === undefined)
        logger.warn('could not write to the status topic; retrying', { error: messageOf(error) })
      this.#failure = messageOf(error)
      return this.#backoff.nextMs()
    }
  }

  /** What has to be written, removals first. */
  #changes(): StateRecord[] {
    const nowMs = this.#options.clock.monotonicMs()
    const recheck = nowMs >= this.#recheckAtMs
    if (recheck) this.#recheckAtMs = nowMs + recheckMs
    const wanted = this.#wanted.records({ recheck })
    const removals = [...this.#published].flatMap(([text, { key }]) => {
      return wanted.has(text) || !this.#mayRemove(decodeStateKey(key)) ? [] : [{ key, value: null }]
    })
    const additions = [...wanted].flatMap(([text, record]) => {
      const there = this.#published.get(text)
      return record.value !== null && there?.value.equals(record.value) ? [] : [record]
    })
    return [...removals, ...additions]
  }

  /**
   * The publisher keeps records of unknown kinds, and those of a link whose state it cannot read. Removing them would
   * show other clusters a live mirror as an ordinary topic.
   */
  #mayRemove({ kind, scope }: StateKey): boolean {
    const { desired } = this.#options
    if (!(Object.values(statusKinds) as number[]).includes(kind)) return false
    if (desired.problemOf(ZERO_UUID) !== undefined || desired.problemOf(scope) !== undefined) return false
    return !desired.unreadable().some(({ key }) => key.scope === scope)
  }

  #replay(records: readonly StateRecord[]): void {
    for (const { key, value } of records) {
      const change = decodeStatusRecord({ key, value })
      if (change.kind === 'garbage') continue
      const text = stateKeyText(change.key)
      if (value === null) this.#published.delete(text)
      else this.#published.set(text, { key: keptCopy(encodeStateKey(change.key)), value: keptCopy(value) })
      if (change.kind === 'mirror') this.#recall(change.record)
    }
  }

  /** Restores the chain that an earlier coordinator published. It applies until this process learns the chain. */
  #recall({ linkId, mirrorTopic, topicId, chain, chainEnd }: MirrorStatus): void {
    const [source] = chain
    if (!source) return
    const of = { sourceClusterId: source.clusterId, sourceTopic: source.topic, sourceTopicId: source.topicId }
    this.#options.chains.recall(
      { linkId, mirrorTopic, topicId, ...of },
      { hops: chain, end: knownEnd(chainEnd), isLoop: false },
    )
  }
}

const notPublishing = () => new NotLinkCoordinator('this node is not publishing mirror states')
