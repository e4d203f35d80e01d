/**
 * Tracks whether this node is the link coordinator. It replays the state, takes over when this node leads the state
 * topic, and detects the end of the term.
 */
import { Backoff } from '../../core/async/backoff.ts'
import { type Clock, sleep } from '../../core/async/clock.ts'
import type { Random } from '../../core/async/random.ts'
import { WakeLoop } from '../../core/async/wake-loop.ts'
import { messageOf } from '../../core/errors.ts'
import type { Logger } from '../../core/logger.ts'
import type { StateLog, StateRecord } from '../ports/index.ts'
import type { StateJournal } from './state-journal.ts'

export interface CoordinatorshipOptions {
  readonly stateLog: StateLog
  readonly journal: StateJournal
  readonly onRecords: (records: readonly StateRecord[]) => void
  /** Describes the secret keys that this node lacks, if any. Other nodes are then preferred as coordinator. */
  readonly missingKey: () => string | undefined
  /** Called once when the state is replayed, on every node. */
  readonly replayed: () => void
  /** Called when this node becomes the coordinator. It has replayed all earlier writes, and none can follow. */
  readonly began: () => void
  /** Called when this node is deposed. */
  readonly ended: () => void
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

export class Coordinatorship {
  readonly #options: CoordinatorshipOptions
  readonly #stopping = new AbortController()
  readonly #backoff: Backoff
  readonly #attempts = new WakeLoop(() => this.#tryUntilSettled())
  #isReplayed = false
  /** The term in which this node coordinates, or undefined. Without a `StateLeadership`, the only term is 0. */
  #term: number | undefined
  #sinceMs = 0
  #loggedMissingKey: string | undefined
  #lastError: string | undefined
  #unsubscribe: (() => void) | undefined

  constructor(options: CoordinatorshipOptions) {
    this.#options = options
    this.#backoff = new Backoff({ initialMs: 200, maxMs: 10_000, random: options.random })
  }

  get isReplayed(): boolean {
    return this.#isReplayed
  }

  /** True if this node is the coordinator, as far as it knows. */
  get isHeld(): boolean {
    return this.#term !== undefined && this.#term === this.#offered
  }

  /** What link requests wait for. Undefined once the state is replayed and, if this node leads it, taken over. */
  get whyLoading(): string | undefined {
    if (!this.#isReplayed) return 'the link state is being replayed'
    return this.#offered === undefined || this.isHeld ? undefined : 'this node is taking over as link coordinator'
  }

  /** Why link requests fail on this node, whichever node coordinates. */
  get fault(): string | undefined {
    if (this.whyLoading) return this.#lastError && `the link state cannot be loaded: ${this.#lastError}`
    const { vacancy, readError } = this.#options.stateLog.leadership ?? {}
    if (vacancy !== undefined) return `there is no link coordinator: ${vacancy}`
    return readError && `the link state cannot be read from the coordinator: ${readError}`
  }

  /** The reason while `isHeld` is false. */
  get whyNotHeld(): string {
    return this.whyLoading ?? 'this node is not the link coordinator'
  }

  /** Resolves after the first attempt to replay and take over. A failed attempt is retried in the background. */
  async start(): Promise<void> {
    this.#unsubscribe = this.#options.stateLog.leadership?.onChanged(() => this.#changed())
    if (!(await this.#attempt())) void this.#attempts.wake()
  }

  /**
   * Waits until no request of a deposed coordinator can still be in flight. Such a request could otherwise undo a
   * change of this coordinator. Rejects if this node stops during the wait.
   */
  async undisturbed(): Promise<void> {
    const waitMs = this.lateRequestsMs()
    if (waitMs <= 0) return
    await sleep(this.#options.clock, waitMs, this.#stopping.signal)
    this.#stopping.signal.throwIfAborted()
  }

  /** How much longer a request of a deposed coordinator can arrive. */
  lateRequestsMs(): number {
    const { stateLog, clock } = this.#options
    return Math.max(0, this.#sinceMs + (stateLog.leadership?.lateRequestsMs ?? 0) - clock.monotonicMs())
  }

  async stop(): Promise<void> {
    this.#stopping.abort()
    this.#unsubscribe?.()
    this.#term = undefined
    await this.#attempts.idle()
  }

  /** The leader epoch in which this node leads the state topic. Always 0 if the cluster has no other nodes. */
  get #offered(): number | undefined {
    const { leadership } = this.#options.stateLog
    return leadership ? leadership.term : 0
  }

  #changed(): void {
    if (this.#term !== undefined && !this.isHeld) {
      this.#term = undefined
      this.#options.logger.warn('this node is no longer the link coordinator')
      this.#options.ended()
    }
    void this.#attempts.wake()
  }

  async #tryUntilSettled(): Promise<void> {
    const { signal } = this.#stopping
    while (!signal.aborted && !(await this.#attempt())) await sleep(this.#options.clock, this.#backoff.nextMs(), signal)
  }

  /** Offers the role to a node that may have the missing key. Without such a node, this one coordinates regardless. */
  async #handedOver(): Promise<boolean> {
    const { stateLog, missingKey, logger } = this.#options
    const reason = missingKey()
    if (reason !== undefined && reason !== this.#loggedMissingKey) logger.error('a secret key is missing', { reason })
    this.#loggedMissingKey = reason
    if (reason === undefined) return false
    try {
      if (!(await stateLog.leadership?.handOver())) return false
      logger.warn('requested a handover of the link coordinator role', { reason })
      return true
    } catch (error) {
      logger.warn('the link coordinator role could not be handed over', { error: messageOf(error) })
      return false
    }
  }

  /** A new coordinator commits a no-op first. Otherwise it could decide without its predecessor's last records. */
  async #attempt(): Promise<boolean> {
    const { stateLog, journal, onRecords, replayed, began, clock, logger } = this.#options
    try {
      if (!this.#isReplayed) {
        await stateLog.open(onRecords)
        this.#isReplayed = true
        this.#lastError = undefined
        if (!this.#stopping.signal.aborted) replayed()
      }
      const term = this.#offered
      if (term === undefined) return true
      if (await this.#handedOver()) return false
      if (term === this.#term) return true
      await journal.appendNoOp()
      if (this.#offered !== term) return false
      this.#term = term
      this.#sinceMs = clock.monotonicMs()
      this.#lastError = undefined
    } catch (error) {
      this.#lastError = messageOf(error)
      if (!this.#stopping.signal.aborted)
        logger.warn('the state topic cannot be taken over yet', { error: messageOf(error) })
      return false
    }
    this.#backoff.reset()
    if (!this.#stopping.signal.aborted) began()
    return true
  }
}
