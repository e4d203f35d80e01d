/** Summarizes a link's last cutover for the link's description, health, events, metrics and dry runs. Pure. */
import { listed } from '../../core/listed.ts'
import type { CutoverRecord } from '../api/cutover-api.ts'
import type { CutoverSummary } from '../api/cutover-status-api.ts'
import { blockedTopicsOf, isInProgress, withoutBlocks } from '../state/records/cutover-record.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'

export function cutoverSummary(
  cutover: CutoverRecord,
  nowMs: number,
  leftover: readonly MirrorRecord[] = [],
): CutoverSummary {
  const { state, startTimeMs, rollbackReason, writesEndedMs } = cutover
  const isBlocking = isInProgress(cutover) && cutover.blocksWrites && writesEndedMs >= 0
  const facts = {
    state,
    topics: cutover.topics.map(({ mirrorTopic }) => mirrorTopic),
    startTimeMs,
    deadlineMs: isInProgress(cutover) && state !== 'ROLLING_BACK' ? cutover.deadlineMs : null,
    blockedSinceMs: isBlocking ? writesEndedMs : null,
    blockedMs: leftover.reduce(
      (longest, { stateTimeMs }) => Math.max(longest, nowMs - stateTimeMs),
      isBlocking ? Math.max(0, nowMs - writesEndedMs) : 0,
    ),
    blockedTopics: blockedTopicsOf(cutover),
    rollbackReason,
  }
  return { ...facts, message: messageOf(facts, cutover) }
}

/** The message contains no duration, so it changes only with the record. */
function messageOf(facts: Omit<CutoverSummary, 'message'>, { blocks, isOfPromote }: CutoverRecord): string {
  const { state, topics, deadlineMs, blockedSinceMs, blockedTopics, rollbackReason } = facts
  const missing = blocks.filter(({ isMissing }) => isMissing).map(({ mirrorTopic }) => mirrorTopic)
  return [
    `The cutover of ${listed(topics)} is ${state}.`,
    ...(isOfPromote ? ['The node began it, because producers kept writing during a promote.'] : []),
    ...(blockedSinceMs === null ? [] : [`It set a write block at the source at ${utcText(blockedSinceMs)}.`]),
    ...(blockedSinceMs === null && blockedTopics.length > 0
      ? [`The source has a write block on ${listed(blockedTopics)}.`]
      : []),
    ...(missing.length > 0 ? [`The write block on ${listed(missing)} has vanished from the source.`] : []),
    ...(deadlineMs === null ? [] : [`It rolls back at ${utcText(deadlineMs)} unless the promote is decided.`]),
    ...(rollbackReason === null ? [] : [`Cause: ${rollbackReason}`]),
  ].join(' ')
}

const utcText = (ms: number): string => `${new Date(ms).toISOString().slice(0, 19).replace('T', ' ')} UTC`

/** The message of the link's cutover if that is in progress. With `topic`, only if it covers that mirror topic. */
export function runningCutoverText(cutover: CutoverRecord | undefined, topic?: string): string | undefined {
  if (!cutover || !isInProgress(cutover)) return undefined
  if (topic === undefined) return cutoverSummary(cutover, 0).message
  const covers = cutover.topics.some(({ mirrorTopic }) => mirrorTopic === topic)
  return covers ? `The topic is part of a cutover that is ${cutover.state}. See lockstep cutover --status.` : undefined
}

/** The running mirrors whose source keeps the write block of an ended cutover. Neither cluster accepts their writes. */
export function leftoverBlocks(cutover: CutoverRecord | undefined, mirrors: readonly MirrorRecord[]): MirrorRecord[] {
  if (!cutover) return []
  const blocks = isInProgress(cutover) ? withoutBlocks(cutover.blocks, cutover.topics) : cutover.blocks
  const blocked = new Set(blocks.filter(block => block.createsDeny && !block.isMissing).map(block => block.mirrorTopic))
  return mirrors.filter(
    ({ mirrorTopic, state }) => blocked.has(mirrorTopic) && state !== 'STOPPED' && state !== 'PENDING_STOPPED',
  )
}

export const leftoverBlockText = (mirrors: readonly MirrorRecord[]): string =>
  `Neither cluster accepts writes to ${listed(mirrors.map(({ mirrorTopic }) => mirrorTopic))}: ` +
  'the source keeps the write block of an earlier cutover. Lift it with lockstep cutover TOPIC --link LINK --unblock.'
