/** The work of a cutover in each state. A step is polled until it returns the next state, and is safe to repeat. */

import { withDeadline } from '../../../core/async/time-limit.ts'
import { durationText } from '../../../core/duration-text.ts'
import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import type { WarningCode } from '../../../core/vocabulary/warning-codes.ts'
import type { CutoverRecord, SourceBlock } from '../../api/cutover-api.ts'
import { isBeforePromote, ownBlocksOf, withBlocks, withoutBlocks } from '../../state/records/cutover-record.ts'
import { lateRequest } from '../../state/records/late-blocks.ts'
import { hasStopped } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { readingGroups } from '../../tasks/groups/source-groups.ts'
import { leftoverBlockText } from '../../views/cutover-view.ts'
import { CutoverFailure, type CutoverLink, type DrivenLink, hasBegunToStop, sourceTopicsOf } from './cutover-link.ts'
import type { Drain } from './drain.ts'
import type { HoldGate } from './hold-gate.ts'
import { pendingReleases, schemaBlockers } from './schema-checks.ts'
import { checkedBlocks, liftBlock, liftDenies, liftReceipts, prepareBlock, setBlock } from './write-block.ts'
import { OBSERVING_TIMEOUT_MS_MIN, type WriterPace } from './writer-pace.ts'

/** What the step waits for, or the change to record. */
export type StepResult = string | Partial<CutoverRecord>

/** What this coordinator has observed of one cutover. */
export interface Observations {
  readonly pace: WriterPace
  readonly drain: Drain
  readonly gate: HoldGate
}

/** The shortest quiet period, behind a block that is seen to bind the producers. */
const QUIET_PERIOD_MS_MIN = 1000
/** The check after the promote is retried this long. The operator waits for it before starting clients. */
const FINAL_CHECK_MS = 3000
const FINAL_CHECK_TIMEOUT_MS = 15_000
/** How long the completion waits for the destination's schema registry to accept the applications' schemas. */
const RELEASE_MS = 5000

export async function runStep(link: DrivenLink, cutover: CutoverRecord, seen: Observations): Promise<StepResult> {
  if (mayRollBack(link, cutover)) assertMirroring(link, cutover)
  switch (cutover.state) {
    case 'PREPARING':
      if (cutover.isOfPromote)
        return (await seen.gate.poll(link)) ?? (await prepareBlock(link, cutover.topics)) ?? blocking(link, cutover)
      return (
        (link.forwarding && (await seen.gate.poll(link))) ??
        (cutover.blocksWrites ? await prepare(link, cutover, seen.pace) : await awaitDirectWriters(link, cutover))
      )
    case 'BLOCKING': {
      // The block also denies the link, so the source would refuse a forwarded write that is still in flight.
      await link.forwarding?.drain()
      // A pending promote drains the source itself, and does not wait for consumers to stop.
      const state = cutover.isOfPromote ? 'PROMOTING' : 'DRAINING'
      return (await setBlock(link, cutover.topics)) ?? { state, ...lateAcls(link, cutover) }
    }
    case 'DRAINING': {
      const waitingFor = await seen.drain.poll(link, cutover)
      const writesEndedMs =
        cutover.blocksWrites || (link.forwarding && cutover.writesEndedMs >= 0)
          ? cutover.writesEndedMs
          : seen.drain.lastWriteMs
      return waitingFor ?? { state: 'PROMOTING', writesEndedMs }
    }
    case 'PROMOTING':
      return (await promote(link, cutover, seen.drain)) ?? (await complete(link, cutover))
    case 'ROLLING_BACK':
      return await rollBack(link, cutover)
    default:
      return {}
  }
}

/** A promote can be withdrawn until it is decided. From then on, it no longer depends on the source. */
export const mayRollBack = ({ mirrors }: Pick<CutoverLink, 'mirrors'>, cutover: CutoverRecord): boolean =>
  isBeforePromote(cutover) || (cutover.state === 'PROMOTING' && (mirrors.length === 0 || !mirrors.every(hasStopped)))

/** Without a block, only the operator can stop direct producers. Forwarded ones are not held until that is done. */
async function awaitDirectWriters(link: DrivenLink, { quietPeriodMs }: CutoverRecord): Promise<StepResult> {
  const topic = link.forwarding?.writtenDirectly(quietPeriodMs)
  if (topic === undefined)
    return (await link.recentProducer()) ?? { state: 'DRAINING', writesEndedMs: link.clock.nowMs() }
  return `source topic "${topic}" may have received direct writes in the last ${durationText(quietPeriodMs)}`
}

/** Producers still write in this state, so observing them adds nothing to the time without writers. */
async function prepare(link: DrivenLink, cutover: CutoverRecord, pace: WriterPace): Promise<StepResult> {
  const pending = pace.hasBegun ? undefined : await prepareBlock(link, cutover.topics)
  if (pending) return pending
  const hasTime = cutover.deadlineMs - cutover.startTimeMs >= OBSERVING_TIMEOUT_MS_MIN
  // Forwarded writes pause because they are held. That would look like proof that the block binds the producers.
  const found = hasTime && !link.forwarding ? await pace.poll(link) : ({ kind: 'unsteady' } as const)
  if (!found) return 'observing the producers before the block'
  const silenceMs = found.kind === 'steady' ? Math.max(QUIET_PERIOD_MS_MIN, found.silenceMs) : Number.POSITIVE_INFINITY
  const quietPeriodMs = cutover.mayShortenQuietPeriod
    ? Math.min(silenceMs, cutover.quietPeriodMs)
    : cutover.quietPeriodMs
  // The readiness check could not know how far the quiet period would shrink.
  const hasElapsed = link.forwarding !== undefined && link.forwarding.writtenDirectly(quietPeriodMs) === undefined
  if (cutover.mayShortenQuietPeriod && !hasElapsed && link.clock.nowMs() + quietPeriodMs >= cutover.deadlineMs)
    throw new CutoverFailure(
      `The quiet period of ${durationText(quietPeriodMs)} cannot elapse before the timeout, so no producer was blocked. ` +
        'Raise --timeout.',
    )
  return { ...blocking(link, cutover), hadSteadyWriters: silenceMs <= cutover.quietPeriodMs, quietPeriodMs }
}

const blocking = ({ clock }: CutoverLink, { blocks, topics }: CutoverRecord): Partial<CutoverRecord> => ({
  state: 'BLOCKING',
  writesEndedMs: clock.nowMs(),
  blocks: withBlocks(blocks, topics),
})

function deletedTopics({ mirrors }: CutoverLink, { topics }: CutoverRecord): string[] {
  const present = new Set(mirrors.map(({ mirrorTopic }) => mirrorTopic))
  return topics.map(({ mirrorTopic }) => mirrorTopic).filter(topic => !present.has(topic))
}

function assertMirroring(link: CutoverLink, cutover: CutoverRecord): void {
  const [deleted] = deletedTopics(link, cutover)
  if (deleted) throw new CutoverFailure(`Mirror topic "${deleted}" was deleted.`)
  const isExpected = (mirror: MirrorRecord): boolean =>
    cutover.isOfPromote
      ? hasBegunToStop(mirror)
      : mirror.state === 'ACTIVE' || (cutover.state === 'PROMOTING' && hasBegunToStop(mirror))
  const changed = link.mirrors.find(mirror => !isExpected(mirror))
  if (changed) throw new CutoverFailure(`Mirror topic "${changed.mirrorTopic}" is now ${changed.state}.`)
  if (link.configs.must('cluster.link.paused')) throw new CutoverFailure('The link was paused.')
}

/** The promote runs the final offset and config syncs. */
async function promote(link: DrivenLink, cutover: CutoverRecord, drain: Drain): Promise<string | undefined> {
  if (!link.mirrors.every(hasBegunToStop)) await link.promote()
  if (mayRollBack(link, cutover)) await drain.recheck(link, cutover)
  const pending = link.mirrors.filter(({ state }) => state !== 'STOPPED').length
  if (pending === 0) return undefined
  const blocker = schemaBlockers(link)[0] ?? link.promoteError()
  const cause = blocker ? ` (${blocker.message})` : ''
  return `${pending} of ${link.mirrors.length} topics are not writable yet${cause}`
}

/** The warnings of a stop that the cutover's result repeats. */
const NEEDS_ACTION: ReadonlySet<WarningCode> = new Set([
  'CONFIG_NOT_RESTORED',
  'GROUPS_NOT_SYNCED',
  'PRODUCERS_AT_RISK',
  'RECORDS_LOST',
])

async function complete(link: DrivenLink, cutover: CutoverRecord): Promise<StepResult> {
  const deleted = deletedTopics(link, cutover)
  const warnings = warning('These mirror topics were deleted during the promote', deleted)
  for (const { mirrorTopic, stopResult } of link.mirrors)
    for (const { code, message } of stopResult?.warnings ?? [])
      if (NEEDS_ACTION.has(code)) warnings.push(`${mirrorTopic}: ${message}`)
  const writableMs = link.mirrors.reduce((last, { stateTimeMs }) => Math.max(last, stateTimeMs), -1)
  // The mirror of these topics was deleted, so their source topic must accept writes again.
  const orphans = cutover.topics.filter(({ mirrorTopic }) => deleted.includes(mirrorTopic))
  const pending = await liftBlock(link, orphans)
  if (pending) return pending
  const locked = pendingReleases(link)
  if (locked.length > 0 && link.clock.nowMs() < writableMs + RELEASE_MS) return 'releasing the subjects'
  warnings.push(...warning('These subjects accept no new schemas until the link has released them', locked))
  const kept = withoutBlocks(cutover.blocks, orphans)
  const leftBehind = link.leftBehind()
  try {
    const [strandedRecords, groups, blocks] = await withDeadline(link.clock, FINAL_CHECK_TIMEOUT_MS, signal => {
      const bounded = { ...link, signal }
      const lifted = liftReceipts(bounded, cutover.lateAclsUntilMs >= 0 ? cutover.topics : [])
      return Promise.all([countStranded(bounded), readingGroups(bounded), checkedBlocks(bounded, kept), lifted])
    })
    const active = groups.filter(group => group.isActive).map(group => group.groupId)
    warnings.push(...warning('These groups were just active at the source. Later commits there are not synced', active))
    warnings.push(...(await leftBehind))
    return { state: 'COMPLETED', writableMs, strandedRecords, warnings, blocks }
  } catch (error) {
    if (link.clock.nowMs() < writableMs + FINAL_CHECK_MS) throw error
    warnings.push(`The source could not be checked after the promote: ${messageOf(error)}`, ...(await leftBehind))
    return { state: 'COMPLETED', writableMs, warnings, blocks: kept, hadSteadyWriters: false }
  }
}

async function countStranded(link: CutoverLink): Promise<number> {
  const ends = await link.source.admin.logEndOffsets(sourceTopicsOf(link), link.signal)
  let stranded = 0
  for (const { sourceTopic, stopPoints } of link.mirrors) {
    const stops = new Map(stopPoints.map(({ partition, stopOffset }) => [partition, stopOffset]))
    for (const [partition, end] of ends.get(sourceTopic)?.entries() ?? [])
      stranded += Math.max(0, end - (stops.get(partition) ?? 0))
  }
  return stranded
}

/** A topic that the operator promoted or failed over stays blocked. Otherwise both clusters would accept writes. */
async function rollBack(link: DrivenLink, cutover: CutoverRecord): Promise<StepResult> {
  const { topics, blocksWrites, blocks } = cutover
  if (!blocksWrites) return { state: 'ROLLED_BACK' }
  const stopped = new Set(link.mirrors.filter(hasBegunToStop).map(({ mirrorTopic }) => mirrorTopic))
  const staying = topics.filter(({ mirrorTopic, createsDeny }) => stopped.has(mirrorTopic) || !createsDeny)
  const lifted = topics.filter(({ mirrorTopic }) => !stopped.has(mirrorTopic))
  if (link.creations.isInFlight)
    return (await liftDenies(link, lifted)) ?? 'the source has not responded to a CreateAcls request'
  const pending = await liftBlock(link, lifted)
  if (pending) return pending
  // A topic that stopped before its DENY was created has only the other entries.
  const kept = (await checkedBlocks(link, staying)).filter(({ isMissing }) => !isMissing)
  return (
    (await liftBlock(link, withoutBlocks(withoutBlocks(staying, kept), lifted))) ?? {
      state: 'ROLLED_BACK',
      liftedMs: link.clock.nowMs(),
      blocks: withBlocks(withoutBlocks(blocks, topics), kept),
      ...lateAcls(link, cutover),
    }
  )
}

/** Recorded when the block is set too, because the next coordinator could not know of such a request. */
const lateAcls = ({ creations, clock }: DrivenLink, cutover: CutoverRecord): Partial<CutoverRecord> =>
  creations.isInDoubt ? lateRequest(cutover, clock.nowMs()) : {}

/** These follow from the blocks, so that they end when a block is lifted. */
export function blockWarnings(cutover: CutoverRecord, leftover: readonly MirrorRecord[]): string[] {
  const names = (blocks: readonly SourceBlock[]): string[] => blocks.map(({ mirrorTopic }) => mirrorTopic)
  const kept = cutover.state === 'ROLLED_BACK' ? ownBlocksOf(cutover).filter(({ isMissing }) => !isMissing) : []
  const mirrored = new Set(leftover.map(({ mirrorTopic }) => mirrorTopic))
  return [
    ...(leftover.length > 0 ? [leftoverBlockText(leftover)] : []),
    ...warning(
      'These topics were promoted or failed over, and stay blocked',
      names(kept.filter(({ createsDeny, mirrorTopic }) => createsDeny && !mirrored.has(mirrorTopic))),
    ),
    ...warning(
      'These topics stay blocked by a DENY that the cutover did not create',
      names(kept.filter(({ createsDeny }) => !createsDeny)),
    ),
    ...warning(
      "An administrator or a tool, such as Strimzi's User Operator, has deleted the write block of these topics",
      names(cutover.blocks.filter(({ isMissing }) => isMissing)),
    ),
  ]
}

const warning = (text: string, names: readonly string[]): string[] =>
  names.length > 0 ? [`${text}: ${listed(names)}.`] : []
