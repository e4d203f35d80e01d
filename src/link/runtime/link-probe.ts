/** Periodically requests the id of a link's remote cluster. The results determine the link's state and error. */
import { Backoff } from '../../core/async/backoff.ts'
import type { Clock, Timer } from '../../core/async/clock.ts'
import type { Random } from '../../core/async/random.ts'
import { messageOf } from '../../core/errors.ts'
import type { Logger } from '../../core/logger.ts'
import { type SourceCluster, SourceError, type SourceFailure, type SourceProbe } from '../ports/index.ts'
import { afterFailedProbe, healthyLink, type LinkHealth, partlyReached } from '../state/link-health.ts'

export interface LinkProbeOptions {
  readonly source: () => SourceCluster
  /** Source topics that are to be mirrored now. */
  readonly topics: () => readonly string[]
  /** Pins the first id. Rejects with SourceError 'cluster-id' if the id is not the pinned one. */
  readonly checkClusterId: (clusterId: string) => Promise<void>
  readonly onChange: (health: LinkHealth) => void
  /** Read at each use, because the settings can change while the probe runs. */
  readonly settings: () => { readonly periodMs: number; readonly threshold: number }
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

/** The minimum interval between the last probe and one that a connection error triggers. */
const SOONEST_MS = 1000

/** With its jitter, the link reports an error for less than 10 seconds after the cause is gone. */
const BACKOFF_MS_MAX = 8000

export class LinkProbe {
  /** The result of the last probe that succeeded. */
  last: SourceProbe | undefined
  readonly #options: LinkProbeOptions
  readonly #backoff: Backoff
  readonly #abort = new AbortController()
  #health: LinkHealth = healthyLink
  #timer: Timer | undefined
  #periodMs: number
  #running: Promise<void> | undefined
  #endedMs = Number.NEGATIVE_INFINITY
  /** A connection error occurred during a probe, whose response may predate the error. */
  #again = false

  constructor(options: LinkProbeOptions) {
    this.#options = options
    this.#periodMs = options.settings().periodMs
    this.#backoff = new Backoff({ initialMs: 1000, maxMs: BACKOFF_MS_MAX, random: options.random })
  }

  get health(): LinkHealth {
    return this.#health
  }

  start(): void {
    if (this.#abort.signal.aborted || this.#running) return
    this.#running = this.#probe()
  }

  /** Probes early after a connection error. Does nothing while probes fail, because the backoff schedules those. */
  soon(): void {
    if (this.#abort.signal.aborted || this.#health.failure !== undefined) return
    if (this.#running) this.#again = true
    else this.#startIn(this.#soonestMs())
  }

  /** Probes at once if the period has changed. */
  settingsChanged(): void {
    const { periodMs } = this.#options.settings()
    if (periodMs === this.#periodMs) return
    this.#periodMs = periodMs
    this.#timer?.cancel()
    this.start()
  }

  async stop(): Promise<void> {
    this.#abort.abort()
    this.#timer?.cancel()
    await this.#running
  }

  async #probe(): Promise<void> {
    const { source, topics, checkClusterId, clock } = this.#options
    let backoffMs = Number.POSITIVE_INFINITY
    this.#again = false
    try {
      this.last = await source().probe(topics(), this.#abort.signal)
      const { clusterId, unreachable } = this.last
      await checkClusterId(clusterId)
      if (unreachable) backoffMs = this.#backoff.nextMs()
      else this.#backoff.reset()
      this.#set(unreachable ? this.#partly(unreachable) : healthyLink)
    } catch (error) {
      if (!this.#abort.signal.aborted) this.#failed(error)
      backoffMs = this.#backoff.nextMs()
    }
    this.#running = undefined
    this.#endedMs = clock.monotonicMs()
    const isDoubtful = this.#again && this.#health.failure === undefined
    this.#startIn(Math.min(this.#periodMs, backoffMs, isDoubtful ? this.#soonestMs() : Number.POSITIVE_INFINITY))
  }

  #startIn(delayMs: number): void {
    this.#timer?.cancel()
    if (!this.#abort.signal.aborted) this.#timer = this.#options.clock.after(delayMs, () => this.start())
  }

  #soonestMs(): number {
    return Math.max(0, SOONEST_MS - (this.#options.clock.monotonicMs() - this.#endedMs))
  }

  #partly({ failure, message }: SourceError): LinkHealth {
    return partlyReached(this.#health, { failure, message, nowMs: this.#options.clock.nowMs() })
  }

  #failed(error: unknown): void {
    const { clock } = this.#options
    const failure: SourceFailure = error instanceof SourceError ? error.failure : 'retriable'
    const now = { nowMs: clock.nowMs(), monotonicMs: clock.monotonicMs() }
    this.#set(
      afterFailedProbe(this.#health, { failure, message: messageOf(error), ...now, ...this.#options.settings() }),
    )
  }

  #set(health: LinkHealth): void {
    const before = this.#health
    this.#health = health
    const changed = before.state !== health.state || before.failure !== health.failure
    if (!changed) return
    const { logger } = this.#options
    if (health.failure === undefined) logger.info('the remote cluster is available')
    else logger.warn('a probe of the remote cluster failed', { error: health.failure, message: health.message })
    this.#options.onChange(health)
  }
}
