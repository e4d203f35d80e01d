/** Brings the running links in line with the desired state after every change of state, topics or link health. */

import { Backoff } from '../../core/async/backoff.ts'
import type { Timer } from '../../core/async/clock.ts'
import { Phases } from '../../core/async/phases.ts'
import { messageOf } from '../../core/errors.ts'
import type { Uuid } from '../../core/uuid.ts'
import { LinkRuntime } from '../runtime/link-runtime.ts'
import { linkQueue, type OperationContext, topicNameQueue } from '../runtime/operation-context.ts'
import { isReturning } from '../state/fenced-mirror.ts'
import { mirrorQueue } from '../state/mirror-changes.ts'
import { isStopping } from '../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import { finishGivingBack } from '../tasks/reversal/return-source.ts'
import { isInRetryWindow } from '../views/retry-window-view.ts'
import { finishStop } from './failover/run/run-failover.ts'
import { finishLinkDeletion } from './links/delete-link.ts'
import { changeFence, wantedFence } from './mirrors/change-fence.ts'
import { finishMirrorCreation } from './mirrors/create-mirror.ts'
import { forgetDeletedTopics } from './mirrors/forget-deleted-topics.ts'
import { continueRestore, isRestoring } from './restore/continue-restore.ts'
import { KEPT_OFFSETS_POLL_MS, returnOffsets, topicsWithKeptOffsets } from './restore/return-offsets.ts'
import { advanceRetentionHold, isRetentionHeld, RETENTION_HOLD_POLL_MS } from './stop/retention-hold.ts'
import { advanceRetryWindow, RETRY_WINDOW_POLL_MS } from './stop/retry-window.ts'

/** A stopped mirror waits for something of which nothing notifies the coordinator. */
interface Poll {
  readonly name: string
  readonly periodMs: number
  isOpen(record: MirrorRecord): boolean
  advance(context: OperationContext, record: MirrorRecord): Promise<unknown>
}

const POLLS: readonly Poll[] = [
  { name: 'retry window', periodMs: RETRY_WINDOW_POLL_MS, isOpen: isInRetryWindow, advance: advanceRetryWindow },
  { name: 'retention hold', periodMs: RETENTION_HOLD_POLL_MS, isOpen: isRetentionHeld, advance: advanceRetentionHold },
]

export class Reconciler {
  readonly #context: OperationContext
  readonly #runtimes = new Map<Uuid, LinkRuntime>()
  readonly #backoff: Backoff
  /** The attempts in flight to complete unfinished operations, by queue. */
  readonly #continuing = new Map<string, Promise<void>>()
  #running: Promise<void> | undefined
  #again = false
  #retry: Timer | undefined
  readonly #polls = new Map<Poll, Timer>()
  #offsetsPoll: Timer | undefined
  #stopped = false

  constructor(context: OperationContext) {
    this.#context = context
    this.#backoff = new Backoff({ initialMs: 200, maxMs: 10_000, random: context.random })
  }

  runtime(linkId: Uuid): LinkRuntime | undefined {
    return this.#runtimes.get(linkId)
  }

  /** Does not wait for a round, which can outlast another node's whole term. */
  forgetTerm(): void {
    for (const runtime of this.#runtimes.values()) runtime.forgetTerm()
  }

  /** Resolves after a complete round that began after this call. */
  async run(): Promise<void> {
    if (this.#stopped) return
    if (this.#running) {
      this.#again = true
      await this.#running
      return
    }
    this.#running = this.#rounds()
    await this.#running
  }

  /** Ends retries, then stops all links and waits for them. */
  async stop(): Promise<void> {
    this.#stopped = true
    this.#retry?.cancel()
    for (const timer of this.#polls.values()) timer.cancel()
    this.#offsetsPoll?.cancel()
    await this.#running
    await Promise.all([...this.#runtimes.values()].map(runtime => runtime.close()))
    await Promise.all(this.#continuing.values())
    this.#runtimes.clear()
  }

  async #rounds(): Promise<void> {
    do {
      this.#again = false
      try {
        await this.#round()
      } catch (error) {
        this.#failed('the links could not be reconciled', error)
      }
    } while (this.#again && !this.#stopped)
    this.#running = undefined
  }

  async #round(): Promise<void> {
    const { desired, journal, logger } = this.#context
    // The round continues if the state topic fails, because it may have to stop the fetching from a wrong source.
    await journal.certain().catch(error => this.#failed('the outcome of the last state write is unknown', error))
    for (const [linkId, runtime] of this.#runtimes) {
      if (desired.link(linkId) && desired.problemOf(linkId) === undefined) continue
      this.#runtimes.delete(linkId)
      await runtime.close()
    }
    const coordinates = this.#context.coordinates()
    if (coordinates)
      await forgetDeletedTopics(this.#context).catch(error =>
        this.#failed('could not remove the mirrors of deleted topics', error),
      )
    for (const link of desired.links()) {
      const problem = desired.problemOf(link.linkId)
      if (problem !== undefined) {
        logger.error('a link is stopped', { link: link.name, problem })
        continue
      }
      await this.#runtimeOf(link.linkId)?.apply(link, desired.mirrorsOf(link.linkId))
    }
    if (coordinates) this.#continueUnfinished()
  }

  #runtimeOf(linkId: Uuid): LinkRuntime | undefined {
    const known = this.#runtimes.get(linkId)
    const link = this.#context.desired.link(linkId)
    if (known || !link) return known
    const runtime = new LinkRuntime(link, this.#context, () => void this.run())
    this.#runtimes.set(linkId, runtime)
    return runtime
  }

  /** Resumes the operations that a crash or an error interrupted. The round does not wait for them. */
  #continueUnfinished(): void {
    const { desired } = this.#context
    for (const creation of desired.creations()) {
      const { linkId, mirrorTopic } = creation
      if (desired.problemOf(linkId) !== undefined) continue
      this.#continue(topicNameQueue(mirrorTopic), () => finishMirrorCreation(this.#context, creation))
    }
    const unfinished = desired
      .mirrors()
      .filter(record => isStopping(record) || isRestoring(record) || isReturning(record))
    for (const [linkId, records] of Map.groupBy(unfinished, record => record.linkId))
      if (desired.problemOf(linkId) === undefined) this.#continueMirrors(records)
    for (const record of desired.mirrors().filter(mirror => wantedFence(this.#context, mirror))) {
      const queue = mirrorQueue(record)
      this.#continue(`fence of ${queue}`, () =>
        this.#context.operations.run(queue, () => changeFence(this.#context, record)),
      )
    }
    for (const poll of POLLS) this.#schedule(poll)
    this.#returnOffsets()
    this.#withdrawAccess()
    for (const { linkId, deletingSinceMs } of desired.links()) {
      if (deletingSinceMs === undefined || desired.problemOf(linkId) !== undefined) continue
      this.#continue(`deletion of ${linkQueue(linkId)}`, () => finishLinkDeletion(this.#context, linkId))
    }
  }

  /**
   * The nodes keep their access to a topic until STOPPED is durable, because they may have to repeat the stop, and
   * until they have returned its retention.
   */
  #withdrawAccess(): void {
    const { desired } = this.#context
    const needsAccess = (record?: MirrorRecord): boolean =>
      record !== undefined && (record.state !== 'STOPPED' || isRetentionHeld(record))
    const isMirror = (topic: string): boolean =>
      desired.links().some(({ linkId }) => needsAccess(desired.mirror(linkId, topic)))
    const withdraw = async () => await this.#context.admin().fence?.withdraw(isMirror)
    withdraw().catch(error => this.#failed("could not remove the nodes' access to stopped mirrors", error))
  }

  #schedule(poll: Poll): void {
    const context = this.#context
    if (this.#stopped || this.#polls.has(poll) || !context.coordinates()) return
    const open = () => context.desired.mirrors().filter(record => poll.isOpen(record))
    if (open().next().done) return
    const timer = context.clock.after(poll.periodMs, () => {
      this.#polls.delete(poll)
      for (const record of context.coordinates() ? open() : [])
        this.#continue(`${poll.name} of ${mirrorQueue(record)}`, () => poll.advance(context, record))
      this.#schedule(poll)
    })
    this.#polls.set(poll, timer)
  }

  /** Nothing notifies the coordinator when a new copy has reached a group's offset. */
  #returnOffsets(): void {
    const context = this.#context
    if (this.#stopped || !context.coordinates()) return
    const topics = [...context.desired.links()]
      .filter(({ linkId }) => context.desired.problemOf(linkId) === undefined)
      .flatMap(({ linkId }) => topicsWithKeptOffsets(context, linkId))
    for (const id of topics) this.#continue(`offsets of ${mirrorQueue(id)}`, () => returnOffsets(context, id))
    if (topics.length === 0) return
    this.#offsetsPoll ??= context.clock.after(KEPT_OFFSETS_POLL_MS, () => {
      this.#offsetsPoll = undefined
      this.#returnOffsets()
    })
  }

  /** The stops of one link run as one set, and so do its restores. */
  #continueMirrors(records: readonly MirrorRecord[]): void {
    const context = this.#context
    const stops = new Phases(context.clock)
    const restores = new Phases(context.clock)
    for (const unfinished of records) {
      const { linkId, mirrorTopic, topicId } = unfinished
      const id = { linkId, mirrorTopic, topicId }
      if (isStopping(unfinished))
        this.#continue(mirrorQueue(id), async () => {
          const record = context.desired.mirror(linkId, mirrorTopic)
          if (record?.topicId === topicId && isStopping(record))
            await stops.run(phase => finishStop(context, id, phase))
        })
      else
        this.#continue(`restore of ${mirrorQueue(id)}`, () =>
          context.operations.run(mirrorQueue(id), async () => {
            await restores.run(phase => continueRestore(context, id, phase))
            await finishGivingBack(context, id)
          }),
        )
    }
  }

  /**
   * Runs at most one attempt per queue, behind any request in that queue. The request may complete the operation, so
   * every job must first check what remains to be done.
   */
  #continue(queue: string, job: () => Promise<unknown>): void {
    const { operations } = this.#context
    if (this.#continuing.has(queue) || this.#stopped) return
    const attempt = operations
      .run(queue, job)
      .then(
        () => this.#backoff.reset(),
        error => this.#failed(`an unfinished operation (${queue}) will be retried`, error),
      )
      .finally(() => this.#continuing.delete(queue))
    this.#continuing.set(queue, attempt)
  }

  #failed(what: string, error: unknown): void {
    this.#context.logger.warn(what, { error: messageOf(error) })
    this.retry()
  }

  /** Schedules another round after the backoff. */
  retry(): void {
    const { clock } = this.#context
    if (this.#stopped) return
    // The topics of a set fail together. They count as one failure.
    this.#retry ??= clock.after(this.#backoff.nextMs(), () => {
      this.#retry = undefined
      void this.run()
    })
  }
}
