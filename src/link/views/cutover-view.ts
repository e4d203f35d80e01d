/** Summarizes a link's last cutover for the link's description, health, events, metrics and dry runs. Pure. */
import type { CutoverRecord } from '../api/cutover-api.ts'
import type { CutoverSummary } from '../api/cutover-status-api.ts'
import { listed } from '../api/errors.ts'
import { isBeforePromote, isInProgress } from '../state/records/cutover-record.ts'

export function cutoverSummary(cutover: CutoverRecord, nowMs: number): CutoverSummary {
  const { state, startTimeMs, rollbackReason, writesEndedMs } = cutover
  const isBlocking = isInProgress(cutover) && cutover.blocksWrites && writesEndedMs >= 0
  const facts = {
    state,
    topics: cutover.topics.map(({ mirrorTopic }) => mirrorTopic),
    startTimeMs,
    deadlineMs: isBeforePromote(cutover) ? cutover.deadlineMs : null,
    blockedSinceMs: isBlocking ? writesEndedMs : null,
    blockedMs: isBlocking ? Math.max(0, nowMs - writesEndedMs) : 0,
    rollbackReason,
  }
  return { ...facts, message: messageOf(facts) }
}

/** The message contains no duration, so it changes only with the record. */
function messageOf(facts: Omit<CutoverSummary, 'message'>): string {
  const { state, topics, deadlineMs, blockedSinceMs, rollbackReason } = facts
  return [
    `The cutover of ${listed(topics)} is ${state}.`,
    ...(blockedSinceMs === null ? [] : [`It has blocked producers at the source since ${utcText(blockedSinceMs)}.`]),
    ...(deadlineMs === null ? [] : [`It rolls back at ${utcText(deadlineMs)} unless the promote has begun.`]),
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
