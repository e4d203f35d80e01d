/**
 * Begins and aborts cutovers, and drives them while this node is the link coordinator. Each state is durable before its
 * step has any effect, so a cutover depends neither on the client that began it nor on this process.
 */

import { abortable, onAbort } from '../../../core/async/abort.ts'
import { mapAll } from '../../../core/async/bounded-work.ts'
import { sleep } from '../../../core/async/clock.ts'
import { durationText } from '../../../core/duration-text.ts'
import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { finding } from '../../../core/vocabulary/findings.ts'
import { accepts } from '../../../core/vocabulary/losses.ts'
import { coded } from '../../../core/vocabulary/warnings.ts'
import type {
  CutoverRecord,
  CutoverRequest,
  CutoversApi,
  CutoverView,
  Readiness,
  UnblockRequest,
  UnblockResult,
} from '../../api/cutover-api.ts'
import type { LinkEngine, MirrorSelection } from '../../api/engine-api.ts'
import { linkError } from '../../api/errors.ts'
import { forwardsProduce } from '../../config/forwarding-configs.ts'
import { SourceError } from '../../ports/index.ts'
import { type OperationContext, recording, requireLink, requireRunning } from '../../runtime/operation-context.ts'
import { blockedTopicsOf, isBeforePromote, isInProgress, writeBlockOf } from '../../state/records/cutover-record.ts'
import { withTimeToSweep } from '../../state/records/late-blocks.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import { writeDeniedTopics } from '../../tasks/acls/fence-acls.ts'
import { drainForwarding } from '../../tasks/promotion/drain-forwarding.ts'
import { producerWaitText } from '../../tasks/promotion/source-producers.ts'
import { leftoverBlocks, runningCutoverText } from '../../views/cutover-view.ts'
import { retryWindowWarnings } from '../../views/retry-window-view.ts'
import { hasOnlyForwardedWrites, produceTraffic } from '../../views/traffic-view.ts'
import { type AccessOptions, accessFindings } from '../comparison/read-access.ts'
import { selectedTopics } from '../mirrors/mirror-request.ts'
import { promoteUnchecked, withdrawPromotes } from '../mirrors/promote-mirror.ts'
import {
  hiddenTopics,
  leftBehindWarnings,
  pollTopics,
  type UnmirroredTopic,
  unmirroredTopics,
} from '../mirrors/topics-left-behind.ts'
import { AclCreations } from './acl-creations.ts'
import { BlockKeeper } from './block-keeper.ts'
import {
  CutoverFailure,
  type CutoverForwarding,
  type CutoverLink,
  cutoverQueue,
  hasBegunToStop,
} from './cutover-link.ts'
import { blockWarnings, mayRollBack, type Observations, runStep, type StepResult } from './cutover-steps.ts'
import { mayBlockByDefault, topicsToBlock, waitingUnits } from './default-block.ts'
import { Drain } from './drain.ts'
import { HoldGate, holdLimitMs } from './hold-gate.ts'
import { planCutover } from './plan-cutover.ts'
import { checkReadiness, preventsCutover } from './readiness.ts'
import { awaitsFetch, retrySyncs } from './refresh-link.ts'
import { isRefusal } from './write-block.ts'
import { WriterPace } from './writer-pace.ts'

type Context = Pick<
  OperationContext,
  | 'desired'
  | 'journal'
  | 'changes'
  | 'linkChanges'
  | 'operations'
  | 'destination'
  | 'topicConfigs'
  | 'clock'
  | 'logger'
  | 'runtime'
  | 'reconcile'
  | 'nodes'
  | 'forwarding'
  | 'throttledCreations'
>

type Engine = Pick<LinkEngine, 'alterMirrors' | 'describeLink' | 'describeMirror' | 'listGroupOffsets'>

/** What this coordinator remembers of one cutover. */
interface Run extends Observations {
  readonly startTimeMs: number
  readonly creations: AclCreations
}

/** A check waits this long for a mirror that it has just created to catch up, and for the others to fetch again. */
const MIRROR_WAIT_MS = 10_000
/** A step that is abandoned after this long reports its pending request, not what it last waited for. */
const SILENCE_MS = 2000
const TIMED_OUT = new Error('the cutover timed out')
const PROMOTES_PERIOD_MS = 5000
const POLL_MS = 100
const RETRY_MS = 500

export class Cutovers implements CutoversApi {
  readonly #context: Context
  readonly #engine: Engine
  readonly #waitingFor = new Map<Uuid, string>()
  /** Ends the current step of a link, which may be waiting for the source. */
  readonly #interrupts = new Map<Uuid, AbortController>()
  readonly #blocks: BlockKeeper
  #term = new AbortController()

  constructor(context: Context, engine: Engine) {
    this.#context = context
    this.#engine = engine
    this.#blocks = new BlockKeeper(context)
  }

  start(): void {
    this.#term = new AbortController()
    for (const { linkId, cutover } of this.#context.desired.links())
      if (cutover) this.#drive(linkId, { isResumed: true })
    void this.#blocks.watch(this.#term.signal)
    void this.#watchPromotes(this.#term.signal)
  }

  stop(): void {
    this.#term.abort()
  }

  check(name: string, request: CutoverRequest): Promise<Readiness> {
    return this.#check(name, request, { createsMirrors: false })
  }

  async #check(
    name: string,
    request: CutoverRequest,
    options: { readonly createsMirrors: boolean },
  ): Promise<Readiness> {
    const { desired, topicConfigs, clock } = this.#context
    const { signal } = this.#term
    const link = requireLink(this.#context, name)
    const { runtime, source } = requireRunning(this.#context, link.linkId)
    const unmirrored = source.whileResponding(() => this.#poll(link, request.selection, options))
    // The check of topics reports a failure.
    const missing = await unmirrored.catch(() => [])
    const prefix = link.configs.get('cluster.link.prefix') ?? ''
    const coming = missing.flatMap(({ kind, sourceTopic }) =>
      kind === 'due' && !options.createsMirrors ? prefix + sourceTopic : [],
    )
    await source.whileResponding(() => retrySyncs(clock, runtime, this.#engine.listGroupOffsets(name))).catch(() => {})
    const running = this.#runningTopics(link, request.selection)
    const topics =
      'names' in request.selection ? request.selection.names.filter(topic => !coming.includes(topic)) : running
    const viewOf = (topic: string) => desired.mirror(link.linkId, topic) && this.#engine.describeMirror(name, topic)
    const opened = this.#open(link, running)
    const accessed = [
      ...opened.mirrors,
      ...coming.map(name => ({ mirrorTopic: name, sourceTopic: name.slice(prefix.length) })),
    ]
    const checked = {
      ...opened,
      compareAccess: (given: AccessOptions) => accessFindings(this.#context, link.linkId, accessed, given),
      view: this.#engine.describeLink(name),
      mirrorViews: new Map(topics.map(topic => [topic, viewOf(topic)])),
      groupOffsets: this.#engine.listGroupOffsets(name),
      topicConfigs,
      comparison: this.#context,
      unmirrored,
      coming,
      cutover: desired.link(link.linkId)?.cutover,
    }
    const blockWrites = request.blockWrites ?? (await mayBlockByDefault(opened))
    const report = await checkReadiness(checked, { ...request, blockWrites })
    // The end of the term has aborted the checks, so their failures say nothing about the link. The caller retries.
    if (signal.aborted)
      throw linkError('COORDINATOR_NOT_AVAILABLE', { reason: 'this node lost that role during the readiness check' })
    const message = runningCutoverText(desired.link(link.linkId)?.cutover)
    if (message === undefined) return report
    const inProgress = { name: 'cutover', status: 'FAILED' as const, findings: [finding('FAILED', name, message)] }
    return { ...report, ready: false, checks: [inProgress, ...report.checks] }
  }

  async begin(name: string, request: CutoverRequest): Promise<CutoverView> {
    const link = requireLink(this.#context, name)
    const last = link.cutover
    if (last && hasSelection(last, request.selection)) {
      const isDone = last.state === 'COMPLETED' && this.#runningTopics(link, request.selection).length === 0
      if (isInProgress(last) && accepts(request, 'SOURCE_WRITES'))
        await recording(() => this.#change(link.linkId, { awaitedTopics: [] }, isInProgress))
      if (isDone || isInProgress(last)) return this.describe(name)
    }
    if (last && isInProgress(last)) throw linkError('CUTOVER_IN_PROGRESS', { link: name })
    await this.#begin(link, await this.#plan(link, request))
    return this.describe(name)
  }

  describe(name: string): CutoverView {
    const { linkId, cutover } = requireLink(this.#context, name)
    if (!cutover) throw linkError('CUTOVER_NOT_FOUND', { link: name })
    let strandedNow = 0
    const topics = cutover.topics.map(({ mirrorTopic }) => {
      const mirror = this.#context.desired.mirror(linkId, mirrorTopic)
      if (mirror) strandedNow += this.#context.runtime(linkId)?.stranded.of(mirror)?.records ?? 0
      const stops = mirror?.state === 'STOPPED' ? mirror.stopPoints.toSorted((a, b) => a.partition - b.partition) : []
      return { mirrorTopic, endOffsets: stops.map(({ stopOffset }) => stopOffset) }
    })
    // A producer may have written to the source since the cutover completed.
    const strandedRecords = strandedNow > 0 ? Math.max(strandedNow, cutover.strandedRecords) : cutover.strandedRecords
    const known = writeBlockOf({ ...cutover, strandedRecords })
    const leftover = leftoverBlocks(cutover, this.#context.desired.mirrorsOf(linkId))
    const isClaim = known === 'CONFIRMED' || known === 'UNCONFIRMED'
    const stopped = topics.flatMap(({ mirrorTopic, endOffsets }) => (endOffsets.length > 0 ? mirrorTopic : []))
    const readOnlyTopics = writeDeniedTopics(this.#context.destination, cutover.state === 'COMPLETED' ? stopped : [])
    const denial =
      `A DENY WRITE for User:* on this cluster keeps these topics read-only: ${listed(readOnlyTopics)}. ` +
      'Delete it with kafka-acls.sh if clients are to write.'
    return {
      ...cutover,
      ...(readOnlyTopics.length > 0 && { readOnlyTopics }),
      topics,
      strandedRecords,
      writeBlock: isClaim && this.#blocks.isUnreadable(linkId) ? 'UNKNOWN' : known,
      blockedTopics: blockedTopicsOf(cutover),
      deniedTopics: blockedTopicsOf({ ...cutover, blocks: cutover.blocks.filter(({ createsDeny }) => !createsDeny) }),
      warnings: [
        ...coded('RECORDED_EARLIER', ...cutover.warnings),
        ...coded('WRITES_REFUSED', readOnlyTopics.length > 0 && denial),
        ...coded('WRITE_BLOCK', ...blockWarnings(cutover, leftover)),
        ...retryWindowWarnings(this.#context.desired, linkId),
      ],
      waitingFor: this.#waitingFor.get(linkId),
    }
  }

  async abort(name: string): Promise<CutoverView> {
    const { linkId } = requireLink(this.#context, name)
    const aborted = { ...rollback('The operator aborted it.'), isAborted: true }
    await recording(() => this.#change(linkId, aborted, isBeforePromote))
    const view = this.describe(name)
    if (view.state === 'ROLLING_BACK') this.#interrupts.get(linkId)?.abort()
    return view
  }

  unblock(name: string, request: UnblockRequest): Promise<UnblockResult> {
    return this.#blocks.unblock(name, request)
  }

  /**
   * Waits for the mirrors, and returns the selected topics that have none. With `createsMirrors`, it first mirrors
   * those that are newer than the link's last poll.
   */
  async #poll(
    link: LinkRecord,
    selection: MirrorSelection,
    { createsMirrors }: { readonly createsMirrors: boolean },
  ): Promise<UnmirroredTopic[]> {
    const { clock, desired } = this.#context
    const { signal } = this.#term
    const known = new Set(this.#runningTopics(link, selection).filter(topic => desired.mirror(link.linkId, topic)))
    const unmirrored = await Promise.all([
      (createsMirrors ? pollTopics : unmirroredTopics)(this.#context, link, selection),
      hiddenTopics(this.#context, link, selection),
    ])
    const running = this.#runningTopics(link, selection)
    const isBehind = (topic: string): boolean => {
      if (!desired.mirror(link.linkId, topic)) return false
      const view = this.#engine.describeMirror(link.name, topic)
      return known.has(topic) ? awaitsFetch(this.#context.runtime(link.linkId), view) : view.lagMs === null
    }
    const untilMs = clock.monotonicMs() + MIRROR_WAIT_MS
    while (running.some(isBehind) && clock.monotonicMs() < untilMs && !signal.aborted)
      await sleep(clock, POLL_MS, signal)
    return unmirrored.flat()
  }

  /** A topic that was created during the cutover stays behind too, even if it has a mirror by now. */
  async #leftBehind(link: LinkRecord, { pattern }: CutoverRecord): Promise<string[]> {
    if (pattern === null) return []
    const selection = { pattern }
    const running = () =>
      this.#runningTopics(link, selection).flatMap(topic => this.#context.desired.mirror(link.linkId, topic) ?? [])
    const unmirrored = unmirroredTopics(this.#context, link, selection)
    return await leftBehindWarnings(unmirrored.then(topics => [...running(), ...topics]))
  }

  async #plan(link: LinkRecord, request: CutoverRequest): Promise<CutoverRecord> {
    const { checks, topics } = await this.#check(link.name, request, { createsMirrors: true })
    const problem = checks.flatMap(({ findings }) => findings).find(({ status }) => preventsCutover(status, request))
    if (problem)
      throw linkError('CUTOVER_NOT_READY', { link: link.name, problem: `${problem.subject}: ${problem.message}` })
    const blocksByDefault = checks.some(({ name }) => name === 'write-block')
    return await planCutover(link, this.#open(link, topics), { ...request, blocksByDefault })
  }

  /** Records the cutover unless another has begun since `link` was read, and drives it. */
  async #begin({ linkId, name, cutover: last }: LinkRecord, cutover: CutoverRecord): Promise<void> {
    try {
      await recording(() =>
        this.#context.linkChanges.update(linkId, current => {
          if (current.cutover?.startTimeMs !== last?.startTimeMs) throw linkError('CUTOVER_IN_PROGRESS', { link: name })
          if (current.deletingSinceMs !== undefined) throw linkError('LINK_BEING_DELETED', { link: name })
          return { ...current, cutover: { ...cutover, blocks: current.cutover?.blocks ?? [] } }
        }),
      )
    } finally {
      // A write that failed may still have become durable.
      this.#drive(linkId, { isResumed: false })
    }
  }

  async #watchPromotes(signal: AbortSignal): Promise<void> {
    const { desired, clock, logger } = this.#context
    while (!signal.aborted) {
      await sleep(clock, PROMOTES_PERIOD_MS, signal)
      await mapAll(signal.aborted ? [] : [...desired.links()], link =>
        this.#blockForPromotes(link).catch(error =>
          logger.warn('the producers of a promote could not be blocked', { link: link.name, error: messageOf(error) }),
        ),
      )
    }
  }

  /** A promote gets its write block from a cutover, which records it, watches it, and lifts it if the promote stalls. */
  async #blockForPromotes(link: LinkRecord): Promise<void> {
    const units = waitingUnits(this.#context.desired, link, this.#context.clock.nowMs())
    const names = await topicsToBlock(units, topics => this.#open(link, topics))
    if (names.length === 0) return
    const planned = await planCutover(link, this.#open(link, names), { selection: { names }, blocksByDefault: true })
    if (planned.blocksWrites) await this.#begin(link, { ...planned, isOfPromote: true })
  }

  /** The queue admits one driver per link, and the engine waits for it when it stops. */
  #drive(linkId: Uuid, { isResumed }: { readonly isResumed: boolean }): void {
    const { operations, journal, desired, clock } = this.#context
    const { signal } = this.#term
    void operations.run(cutoverQueue(linkId), async () => {
      let run: Run | undefined
      while (!signal.aborted) {
        try {
          await journal.certain()
          const link = desired.link(linkId)
          if (!link?.cutover || !isInProgress(link.cutover)) return
          const { state, startTimeMs, lateAclsUntilMs } = link.cutover
          if (run?.startTimeMs !== startTimeMs) {
            const isInDoubt = isResumed && !run && state !== 'DRAINING' && state !== 'PROMOTING'
            const creations = new AclCreations(signal, { isInDoubt, followsDoubt: lateAclsUntilMs >= 0 })
            run = { startTimeMs, creations, pace: new WriterPace(), drain: new Drain(), gate: new HoldGate() }
          }
          const result = await this.#step(link, link.cutover, run)
          signal.throwIfAborted()
          if (typeof result === 'string') {
            this.#waitingFor.set(linkId, result)
            await sleep(clock, POLL_MS, signal)
          } else await this.#change(linkId, result, current => current.state === state)
        } catch (error) {
          this.#waitingFor.set(linkId, messageOf(error))
          await sleep(clock, RETRY_MS, signal)
        }
      }
    })
  }

  async #step(record: LinkRecord, cutover: CutoverRecord, run: Run): Promise<StepResult> {
    const { linkId } = record
    const { desired, clock } = this.#context
    const topics = cutover.topics.map(({ mirrorTopic }) => mirrorTopic)
    const mirrors = () => topics.flatMap(topic => desired.mirror(linkId, topic) ?? [])
    const isReversible = (): boolean => mayRollBack({ mirrors: mirrors() }, cutover)
    const giveUp = async (reason: string): Promise<StepResult> => {
      // A rollback keeps the block of a pending promote, which could then leave both clusters without writes for good.
      const hasPromoted = cutover.state === 'PROMOTING' || (cutover.isOfPromote && cutover.state === 'BLOCKING')
      if (!hasPromoted) return rollback(reason)
      await withdrawPromotes(
        this.#context,
        mirrors(),
        `the promote was withdrawn, because its cutover was rolled back. ${reason}`,
      )
      // The promote may have been decided first.
      return isReversible() ? rollback(reason) : 'the promote is decided'
    }
    const isHolding = forwardsProduce(record.configs) && cutover.writesEndedMs >= 0
    const deadlineMs = Math.min(cutover.deadlineMs, isHolding ? cutover.writesEndedMs + holdLimitMs(cutover) : Infinity)
    if (isReversible() && clock.nowMs() >= deadlineMs) {
      const event =
        deadlineMs < cutover.deadlineMs
          ? `held forwarded producers for ${durationText(holdLimitMs(cutover))}`
          : 'timed out'
      return await giveUp(`It ${event} in ${cutover.state}: ${this.#waitingFor.get(linkId) ?? 'the step had not run'}.`)
    }
    // A previous coordinator made the decision to promote, and the source may have changed since.
    if (cutover.state === 'PROMOTING' && run.drain.lastWriteMs < 0 && !mirrors().some(hasBegunToStop))
      return { state: 'DRAINING' }
    const step = (signal: AbortSignal): Promise<StepResult> => {
      const syncPartitions = () => this.#context.runtime(linkId)?.task('PartitionSync')?.start()
      const leftBehind = () => this.#leftBehind(record, cutover)
      const promote = () => promoteUnchecked(this.#context, linkId, { topics, signal, accept: cutover.acceptedLosses })
      const link = this.#open(record, topics, signal)
      const recentProducer = () => this.#recentProducer(link, cutover)
      const promoteError = () =>
        topics.map(topic => this.#context.runtime(linkId)?.mirror(topic)?.promotion?.errors[0]).find(Boolean)
      const { creations } = run
      return runStep(
        { ...link, creations, promote, promoteError, recentProducer, syncPartitions, leftBehind },
        cutover,
        run,
      )
    }
    try {
      return await (isReversible() ? this.#interruptible(linkId, deadlineMs, step) : step(this.#term.signal))
    } catch (error) {
      if (isReversible() && isFatal(error)) return await giveUp(messageOf(error))
      throw error
    }
  }

  async #recentProducer(link: CutoverLink, { awaitedTopics }: CutoverRecord): Promise<string | undefined> {
    const { activity } = requireRunning(this.#context, link.linkId).runtime
    const names = new Set(awaitedTopics)
    const awaited = link.mirrors.filter(({ mirrorTopic }) => names.has(mirrorTopic))
    const reason = (await mapAll(awaited, mirror => activity.recentProducer(mirror, link.source))).find(Boolean)
    return reason && producerWaitText(reason)
  }

  /** Abandons a step at the deadline or at an abort. Its signal then keeps it from beginning any further change. */
  async #interruptible(
    linkId: Uuid,
    deadlineMs: number,
    step: (signal: AbortSignal) => Promise<StepResult>,
  ): Promise<StepResult> {
    const { clock } = this.#context
    const interrupt = new AbortController()
    const startMs = clock.nowMs()
    const timer = clock.after(deadlineMs - startMs, () => interrupt.abort(TIMED_OUT))
    const forget = onAbort(this.#term.signal, () => interrupt.abort())
    this.#interrupts.set(linkId, interrupt)
    try {
      return await abortable(step(interrupt.signal), interrupt.signal)
    } catch (error) {
      if (!interrupt.signal.aborted) throw error
      if (interrupt.signal.reason !== TIMED_OUT) return 'the current step is ending'
      const waitedMs = clock.nowMs() - startMs
      const before = waitedMs < SILENCE_MS ? this.#waitingFor.get(linkId) : undefined
      return before ?? `a request has had no response for ${durationText(waitedMs)}`
    } finally {
      timer.cancel()
      forget()
      this.#interrupts.delete(linkId)
    }
  }

  /** A compare-and-set, so that of an abort and the decision to promote only one succeeds. */
  async #change(
    linkId: Uuid,
    change: Partial<CutoverRecord>,
    applies: (current: CutoverRecord) => boolean,
  ): Promise<void> {
    await this.#context.linkChanges.update(linkId, link => {
      if (!link.cutover || !applies(link.cutover)) return link
      this.#waitingFor.delete(linkId)
      this.#context.logger.info('cutover state changed', { link: link.name, ...change })
      return { ...link, cutover: withTimeToSweep({ ...link.cutover, ...change }, this.#context.clock.nowMs()) }
    })
  }

  #runningTopics(link: LinkRecord, selection: MirrorSelection): string[] {
    return selectedTopics(this.#context, link, { selection }).filter(
      topic => this.#context.desired.mirror(link.linkId, topic)?.state !== 'STOPPED',
    )
  }

  #open({ linkId, name }: LinkRecord, topics: readonly string[], signal = this.#term.signal): CutoverLink {
    const { desired, destination, clock } = this.#context
    const { runtime, source } = requireRunning(this.#context, linkId)
    const mirrors = topics.flatMap(topic => desired.mirror(linkId, topic) ?? [])
    const selection = { names: mirrors.filter(({ state }) => state !== 'STOPPED').map(mirror => mirror.mirrorTopic) }
    const forwarding: CutoverForwarding = {
      writtenDirectly: forMs =>
        mirrors.find(mirror => !hasOnlyForwardedWrites(produceTraffic(this.#context, mirror), forMs))?.sourceTopic,
      drain: async () => void (await mapAll(mirrors, mirror => drainForwarding(this.#context, mirror))),
    }
    return {
      linkId,
      source,
      destination,
      clock,
      mirrors,
      configs: runtime.configs,
      groupActivity: runtime.groupStates.activity,
      schemas: runtime.schemas,
      signal,
      forwarding: forwardsProduce(runtime.configs.overrides) ? forwarding : undefined,
      previewPromote: ({ isPoll }) => {
        const options = { selection, validateOnly: true, isPoll, isOfCutover: true }
        return this.#engine.alterMirrors(name, 'promote', options)
      },
    }
  }
}

const isFatal = (error: unknown): boolean =>
  error instanceof CutoverFailure ||
  isRefusal(error) ||
  (error instanceof SourceError && error.failure === 'unknown-topic')

const rollback = (rollbackReason: string): Partial<CutoverRecord> => ({ state: 'ROLLING_BACK', rollbackReason })

function hasSelection({ pattern, topics }: CutoverRecord, selection: MirrorSelection): boolean {
  if ('pattern' in selection) return selection.pattern === pattern
  const names = new Set(selection.names)
  return names.size === topics.length && topics.every(({ mirrorTopic }) => names.has(mirrorTopic))
}
