/**
 * Begins and aborts cutovers, and drives them while this node is the link coordinator. Each state is durable before its
 * step has any effect, so a cutover depends neither on the client that began it nor on this process.
 */

import { sleep } from '../../../core/clock.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { CutoverRecord, CutoverRequest, CutoversApi, CutoverView, Readiness } from '../../api/cutover-api.ts'
import type { LinkEngine, MirrorSelection } from '../../api/engine-api.ts'
import { linkError } from '../../api/errors.ts'
import {
  askSource,
  type OperationContext,
  recording,
  requireLink,
  requireRunning,
} from '../../runtime/operation-context.ts'
import { isBeforePromote, isInProgress } from '../../state/records/cutover-record.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import { selectedTopics } from '../mirrors/alter-mirrors.ts'
import { CutoverFailure, type CutoverLink, hasBegunToStop } from './cutover-link.ts'
import { runStep, type StepResult } from './cutover-steps.ts'
import { Drain } from './drain.ts'
import { checkReadiness, preventsCutover } from './readiness.ts'
import { isRefusal, planBlock } from './write-block.ts'

type Context = Pick<
  OperationContext,
  'desired' | 'journal' | 'linkChanges' | 'operations' | 'destination' | 'topicConfigs' | 'clock' | 'logger' | 'runtime'
>

type Engine = Pick<LinkEngine, 'alterMirrors' | 'describeLink' | 'describeMirror' | 'listGroupOffsets'>

/** Longer than the default transaction.timeout.ms, after which the source aborts the transaction of a dead producer. */
const TIMEOUT_MS = 120_000
const QUIET_PERIOD_MS = { blocked: 1000, unblocked: 10_000 }
const POLL_MS = 100
const RETRY_MS = 500

export class Cutovers implements CutoversApi {
  readonly #context: Context
  readonly #engine: Engine
  readonly #waitingFor = new Map<Uuid, string>()
  #term = new AbortController()

  constructor(context: Context, engine: Engine) {
    this.#context = context
    this.#engine = engine
  }

  start(): void {
    this.#term = new AbortController()
    for (const { linkId, cutover } of this.#context.desired.links()) if (cutover) this.#drive(linkId)
  }

  stop(): void {
    this.#term.abort()
  }

  async check(name: string, request: CutoverRequest): Promise<Readiness> {
    const { desired, topicConfigs } = this.#context
    const link = requireLink(this.#context, name)
    const running = this.#runningTopics(link, request.selection)
    const topics = 'names' in request.selection ? request.selection.names : running
    const viewOf = (topic: string) => desired.mirror(link.linkId, topic) && this.#engine.describeMirror(name, topic)
    const checked = {
      ...this.#open(link, running),
      view: this.#engine.describeLink(name),
      mirrorViews: new Map(topics.map(topic => [topic, viewOf(topic)])),
      groupOffsets: this.#engine.listGroupOffsets(name),
      topicConfigs,
    }
    return await checkReadiness(checked, request)
  }

  async begin(name: string, request: CutoverRequest): Promise<CutoverView> {
    const link = requireLink(this.#context, name)
    const last = link.cutover
    if (last && hasSelection(last, request.selection)) {
      const isDone = last.state === 'COMPLETED' && this.#runningTopics(link, request.selection).length === 0
      if (isDone || isInProgress(last)) return this.describe(name)
    }
    if (last && isInProgress(last)) throw linkError('CUTOVER_IN_PROGRESS', { link: name })
    const cutover = await this.#plan(link, request)
    try {
      await recording(() =>
        this.#context.linkChanges.update(link.linkId, current => {
          if (current.cutover?.startTimeMs !== last?.startTimeMs) throw linkError('CUTOVER_IN_PROGRESS', { link: name })
          return { ...current, cutover }
        }),
      )
    } finally {
      // A write that failed may still have become durable.
      this.#drive(link.linkId)
    }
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
    return { ...cutover, topics, strandedRecords, waitingFor: this.#waitingFor.get(linkId) }
  }

  async abort(name: string): Promise<CutoverView> {
    const { linkId } = requireLink(this.#context, name)
    await recording(() => this.#change(linkId, rollback('The operator aborted it.'), isBeforePromote))
    return this.describe(name)
  }

  async #plan(link: LinkRecord, request: CutoverRequest): Promise<CutoverRecord> {
    const { checks, topics } = await this.check(link.name, request)
    const problem = checks.flatMap(({ findings }) => findings).find(({ status }) => preventsCutover(status, request))
    if (problem)
      throw linkError('CUTOVER_NOT_READY', { link: link.name, problem: `${problem.subject}: ${problem.message}` })
    const { source, mirrors, clock, signal } = this.#open(link, topics)
    const atSource = request.blockWrites ? await askSource(link.name, () => source.describeAcls(signal)) : undefined
    const acls = atSource?.kind === 'acls' ? atSource.acls : undefined
    return {
      state: acls ? 'PREPARING' : 'DRAINING',
      pattern: 'pattern' in request.selection ? request.selection.pattern : null,
      topics: planBlock(mirrors, acls, request.sourceAllowsEveryone === true),
      blocksWrites: acls !== undefined,
      quietPeriodMs: request.quietPeriodMs ?? QUIET_PERIOD_MS[acls ? 'blocked' : 'unblocked'],
      startTimeMs: clock.nowMs(),
      deadlineMs: clock.nowMs() + (request.timeoutMs ?? TIMEOUT_MS),
      writesEndedMs: -1,
      writableMs: -1,
      strandedRecords: -1,
      rollbackReason: null,
      warnings: [],
    }
  }

  /** The queue admits one driver per link, and the engine waits for it when it stops. */
  #drive(linkId: Uuid): void {
    const { operations, journal, desired, clock } = this.#context
    const { signal } = this.#term
    void operations.run(`cutover/${linkId}`, async () => {
      const drain = new Drain()
      while (!signal.aborted) {
        try {
          await journal.certain()
          const link = desired.link(linkId)
          if (!link?.cutover || !isInProgress(link.cutover)) return
          const { state } = link.cutover
          const result = await this.#step(link, link.cutover, drain)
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

  async #step(record: LinkRecord, cutover: CutoverRecord, drain: Drain): Promise<StepResult> {
    const link = this.#open(
      record,
      cutover.topics.map(({ mirrorTopic }) => mirrorTopic),
    )
    const mayRollBack =
      isBeforePromote(cutover) || (cutover.state === 'PROMOTING' && !link.mirrors.some(hasBegunToStop))
    if (mayRollBack && link.clock.nowMs() >= cutover.deadlineMs)
      return rollback(
        `It timed out in ${cutover.state}: ${this.#waitingFor.get(record.linkId) ?? 'the step had not run'}.`,
      )
    // A previous coordinator made the decision to promote, and the source may have changed since.
    if (mayRollBack && cutover.state === 'PROMOTING' && drain.lastWriteMs < 0) return { state: 'DRAINING' }
    try {
      return await runStep(link, cutover, drain)
    } catch (error) {
      if (isBeforePromote(cutover) && (error instanceof CutoverFailure || isRefusal(error)))
        return rollback(messageOf(error))
      throw error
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
      return { ...link, cutover: { ...link.cutover, ...change } }
    })
  }

  #runningTopics(link: LinkRecord, selection: MirrorSelection): string[] {
    return selectedTopics(this.#context, link, { selection }).filter(
      topic => this.#context.desired.mirror(link.linkId, topic)?.state !== 'STOPPED',
    )
  }

  #open({ linkId, name }: LinkRecord, topics: readonly string[]): CutoverLink {
    const { desired, destination, clock } = this.#context
    const { runtime, source } = requireRunning(this.#context, linkId)
    const mirrors = topics.flatMap(topic => desired.mirror(linkId, topic) ?? [])
    const selection = { names: mirrors.filter(({ state }) => state !== 'STOPPED').map(mirror => mirror.mirrorTopic) }
    return {
      source,
      destination,
      clock,
      mirrors,
      configs: runtime.configs,
      signal: this.#term.signal,
      promote: ({ validateOnly }) =>
        this.#engine.alterMirrors(name, 'promote', { selection, validateOnly, together: !validateOnly }),
    }
  }
}

const rollback = (rollbackReason: string): Partial<CutoverRecord> => ({ state: 'ROLLING_BACK', rollbackReason })

function hasSelection({ pattern, topics }: CutoverRecord, selection: MirrorSelection): boolean {
  if ('pattern' in selection) return selection.pattern === pattern
  const names = new Set(selection.names)
  return names.size === topics.length && topics.every(({ mirrorTopic }) => names.has(mirrorTopic))
}
