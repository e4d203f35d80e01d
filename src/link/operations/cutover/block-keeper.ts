/**
 * Maintains the recorded write blocks after the step that set them: detects a block that vanishes, deletes a DENY that
 * arrives after its rollback, and lifts blocks at the operator's request.
 */

import { sleep } from '../../../core/async/clock.ts'
import { withDeadline } from '../../../core/async/time-limit.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { CutoverRecord, SourceBlock, UnblockRequest, UnblockResult } from '../../api/cutover-api.ts'
import { linkError } from '../../api/errors.ts'
import { SourceError } from '../../ports/index.ts'
import { fencedWritersOf } from '../../remote/status/source-chain.ts'
import {
  asUnavailable,
  type OperationContext,
  recording,
  requireLink,
  requireRunning,
} from '../../runtime/operation-context.ts'
import { blockedTopicsOf, isInProgress, withoutBlocks } from '../../state/records/cutover-record.ts'
import { lateBlocksOf } from '../../state/records/late-blocks.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import { cutoverQueue } from './cutover-link.ts'
import { checkedBlocks, findBlocks, liftBlock, liftLateEntries } from './write-block.ts'

type Context = Pick<
  OperationContext,
  'desired' | 'changes' | 'linkChanges' | 'operations' | 'clock' | 'logger' | 'runtime'
>

const CHECK_PERIOD_MS = 5000
const CHECK_TIMEOUT_MS = 10_000
const UNBLOCK_TIMEOUT_MS = 30_000
const POLL_MS = 100

export class BlockKeeper {
  readonly #context: Context
  readonly #unreadable = new Set<Uuid>()

  constructor(context: Context) {
    this.#context = context
  }

  /** True if the last check of the link's blocks failed. */
  isUnreadable(linkId: Uuid): boolean {
    return this.#unreadable.has(linkId)
  }

  async watch(signal: AbortSignal): Promise<void> {
    const { desired, clock } = this.#context
    while (!signal.aborted) {
      await sleep(clock, CHECK_PERIOD_MS, signal)
      if (!signal.aborted) await Promise.all([...desired.links()].map(link => this.#watchLink(link)))
    }
  }

  async #watchLink({ linkId, cutover }: LinkRecord): Promise<void> {
    try {
      if (cutover && this.#context.clock.nowMs() < cutover.lateAclsUntilMs) await this.#sweep(linkId, cutover)
      if (cutover && cutover.blocks.length > 0 && !changesAcls(cutover)) await this.#check(linkId, cutover)
      this.#unreadable.delete(linkId)
    } catch (error) {
      if (!this.#unreadable.has(linkId))
        this.#context.logger.warn('the write block could not be checked', { linkId, error: messageOf(error) })
      this.#unreadable.add(linkId)
    }
  }

  async #check(linkId: Uuid, cutover: CutoverRecord): Promise<void> {
    const { desired, linkChanges, clock, logger } = this.#context
    const { source, status } = requireRunning(this.#context, linkId)
    const checked = await withDeadline(clock, CHECK_TIMEOUT_MS, signal =>
      checkedBlocks({ linkId, source, signal }, cutover.blocks),
    )
    const mayEnd = !isInProgress(cutover) && checked.some(({ isMissing }) => isMissing)
    const view = mayEnd ? await status.recent() : undefined
    const hasEnded = ({ isMissing, createsDeny, mirrorTopic, sourceTopic }: SourceBlock): boolean => {
      if (!view || !isMissing) return false
      const record = desired.mirror(linkId, mirrorTopic)
      // The operator may delete their own DENY from a topic that is still mirrored. A reverse lifts the link's.
      if (record?.state !== 'STOPPED' && (!createsDeny || record?.convertedMs !== undefined)) return true
      // The source has become a mirror, whose write fence has replaced the block.
      return fencedWritersOf(view, sourceTopic) !== undefined
    }
    const blocks = checked.filter(block => !hasEnded(block))
    const isSame = (block: SourceBlock, index: number) => block.isMissing === cutover.blocks[index]?.isMissing
    if (blocks.length === checked.length && checked.every(isSame)) return
    await linkChanges.update(linkId, link => {
      if (link.cutover !== cutover) return link
      const topics = blocks.filter(({ isMissing }) => isMissing).map(({ sourceTopic }) => sourceTopic)
      if (topics.length > 0) logger.warn('a write block has vanished from the source', { link: link.name, topics })
      return { ...link, cutover: { ...cutover, blocks } }
    })
  }

  async #sweep(linkId: Uuid, cutover: CutoverRecord): Promise<void> {
    const { desired, operations, clock } = this.#context
    if (isInProgress(cutover)) return
    await operations.run(cutoverQueue(linkId), async () => {
      if (desired.link(linkId)?.cutover !== cutover) return
      const { source } = requireRunning(this.#context, linkId)
      const lifted = lateBlocksOf(cutover, clock.nowMs())
      await withDeadline(clock, CHECK_TIMEOUT_MS, signal => liftLateEntries({ linkId, source, signal }, lifted))
    })
  }

  async unblock(name: string, request: UnblockRequest): Promise<UnblockResult> {
    const { linkId } = this.#endedCutoverOf(name)
    return await this.#context.operations.run(cutoverQueue(linkId), async () => {
      const link = this.#endedCutoverOf(name)
      const selected = this.#selected(link, request.topics)
      const inDoubt = link.cutover?.lateTopics ?? []
      const { source } = requireRunning(this.#context, linkId)
      const { own, foreign } = await this.#atSource(name, async signal => {
        const found = await findBlocks({ linkId, source, signal }, selected, inDoubt)
        while (!request.validateOnly && (await liftBlock({ linkId, source, signal }, found.own))) {
          await sleep(this.#context.clock, POLL_MS, signal)
          signal.throwIfAborted()
        }
        return found
      })
      const change = (current: LinkRecord): LinkRecord => {
        if (!current.cutover || isInProgress(current.cutover)) return current
        const blocks = withoutBlocks(current.cutover.blocks, withoutBlocks(selected, foreign))
        return { ...current, cutover: { ...current.cutover, blocks } }
      }
      const after = request.validateOnly
        ? change(link)
        : await recording(() => this.#context.linkChanges.update(linkId, change))
      const names = (blocks: readonly SourceBlock[]): string[] => blocks.map(({ mirrorTopic }) => mirrorTopic)
      if (!request.validateOnly) this.#context.logger.info('write block lifted', { link: name, topics: names(own) })
      const blockedTopics = after?.cutover ? blockedTopicsOf(after.cutover) : []
      return { unblockedTopics: names(own), deniedTopics: names(foreign), blockedTopics }
    })
  }

  #endedCutoverOf(name: string): LinkRecord {
    const link = requireLink(this.#context, name)
    if (link.cutover && isInProgress(link.cutover)) throw linkError('CUTOVER_IN_PROGRESS', { link: name })
    return link
  }

  /** A topic without a recorded block is selected too, so that the result reports its DENY. */
  #selected({ name, linkId, cutover }: LinkRecord, names: readonly string[] | undefined): SourceBlock[] {
    const selected = names ?? cutover?.topics.map(({ mirrorTopic }) => mirrorTopic)
    if (!selected) throw linkError('CUTOVER_NOT_FOUND', { link: name })
    const recorded = new Map(cutover?.blocks.map(block => [block.mirrorTopic, block]))
    const last = new Map(cutover?.topics.map(topic => [topic.mirrorTopic, topic]))
    return [...new Set(selected)].map(mirrorTopic => {
      const block = recorded.get(mirrorTopic)
      if (block) return block
      const { sourceTopic } = last.get(mirrorTopic) ?? this.#context.changes.current({ linkId, mirrorTopic })
      return { mirrorTopic, sourceTopic, createsDeny: false, createsAllow: false, isMissing: false }
    })
  }

  #atSource<T>(link: string, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return withDeadline(this.#context.clock, UNBLOCK_TIMEOUT_MS, work).catch(error => {
      const late = new SourceError('timeout', `lifting the write block: ${messageOf(error)}. Repeat the request`)
      throw asUnavailable(link, error instanceof SourceError ? error : late)
    })
  }
}

const changesAcls = ({ state }: CutoverRecord): boolean =>
  state === 'PREPARING' || state === 'BLOCKING' || state === 'ROLLING_BACK'
