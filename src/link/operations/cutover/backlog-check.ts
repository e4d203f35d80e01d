/**
 * Predicts whether a consumer at the source would make a cutover time out. The drain waits until synced groups have
 * stopped committing, and a consumer commits until it has worked off its backlog.
 */

import { sleep } from '../../../core/async/clock.ts'
import { finding } from '../../../core/vocabulary/findings.ts'
import type { Finding } from '../../api/cutover-api.ts'
import { COMMIT_INTERVAL_MS, hasMoved, type Positions, positionsOf } from '../../tasks/groups/group-activity.ts'
import { type ReadingGroup, readGroups } from '../../tasks/groups/source-groups.ts'
import { type CutoverLink, sourceTopicsOf } from './cutover-link.ts'

export interface DrainLimits {
  readonly timeoutMs: number
  readonly quietPeriodMs: number
}

type EndOffsets = ReadonlyMap<string, readonly number[]>

/** A smaller backlog is not worth the time that an observation takes. */
const BACKLOG_MIN = 20
const SAMPLE_MS = 250

interface Watch {
  readonly start: Positions
  group: ReadingGroup
  lastCommitMs: number
  longestPauseMs: number
}

/** Watches, for one commit interval, the groups whose history does not rule out a timeout. Usually there are none. */
export async function checkBacklogs(
  link: CutoverLink,
  groups: readonly ReadingGroup[],
  limits: DrainLimits,
): Promise<Finding[]> {
  const { clock, signal } = link
  if (groups.length === 0) return []
  const ends = await link.source.admin.logEndOffsets(sourceTopicsOf(link), signal)
  const startMs = clock.monotonicMs()
  const watches = new Map<string, Watch>()
  for (const group of groups.filter(each => mayOutlast(link, each, { ends, ...limits })))
    watches.set(group.groupId, { start: positionsOf(group.offsets), group, lastCommitMs: startMs, longestPauseMs: 0 })
  while (watches.size > 0 && clock.monotonicMs() - startMs < COMMIT_INTERVAL_MS) {
    await sleep(clock, SAMPLE_MS, signal)
    signal.throwIfAborted()
    for (const group of (await readGroups(link)).groups) {
      const watch = watches.get(group.groupId)
      if (!watch) continue
      const nowMs = clock.monotonicMs()
      watch.longestPauseMs = Math.max(watch.longestPauseMs, nowMs - watch.lastCommitMs)
      if (hasMoved(positionsOf(watch.group.offsets), positionsOf(group.offsets))) watch.lastCommitMs = nowMs
      watch.group = group
    }
  }
  const elapsedMs = clock.monotonicMs() - startMs
  return [...watches.values()].flatMap(watch => judge(watch, forecast(watch, ends, elapsedMs), limits))
}

function mayOutlast(
  { groupActivity, clock }: CutoverLink,
  group: ReadingGroup,
  { ends, timeoutMs }: DrainLimits & { readonly ends: EndOffsets },
): boolean {
  if (backlogOf(group.offsets, ends) < BACKLOG_MIN || groupActivity.isCommitting(group.groupId) === false) return false
  const before = groupActivity.before(group.groupId)
  const known = before && forecast({ start: before.positions, group }, ends, clock.monotonicMs() - before.sinceMs)
  return !known || known.remainingMs > timeoutMs / 2
}

const backlogOf = (offsets: ReadingGroup['offsets'], ends: EndOffsets): number =>
  offsets.reduce(
    (sum, { topic, partition, offset }) => sum + Math.max(0, (ends.get(topic)?.[partition] ?? 0) - offset),
    0,
  )

interface Forecast {
  readonly backlog: number
  readonly remainingMs: number
}

/** Undefined if the group made no progress. Its backlog in a topic that it no longer reads does not count. */
function forecast(
  { start, group }: Pick<Watch, 'start' | 'group'>,
  ends: EndOffsets,
  elapsedMs: number,
): Forecast | undefined {
  const read = new Set<string>()
  let progress = 0
  for (const [topic, position] of positionsOf(group.offsets)) {
    const advance = position - (start.get(topic) ?? position)
    if (advance <= 0) continue
    read.add(topic)
    progress += advance
  }
  if (progress === 0) return undefined
  const backlog = backlogOf(
    group.offsets.filter(({ topic }) => read.has(topic)),
    ends,
  )
  return { backlog, remainingMs: (backlog / progress) * elapsedMs }
}

function judge(
  { group, longestPauseMs }: Watch,
  predicted: Forecast | undefined,
  { timeoutMs, quietPeriodMs }: DrainLimits,
): Finding[] {
  if (!predicted) return []
  const delaysDrain = group.isSynced && longestPauseMs < quietPeriodMs
  if (predicted.remainingMs + (delaysDrain ? quietPeriodMs : 0) <= timeoutMs || predicted.backlog === 0) return []
  const text =
    `The group needs about ${Math.ceil(predicted.remainingMs / 1000)} s for its backlog of ${predicted.backlog} ` +
    'records at the source'
  const remedy = 'Stop its consumers first. They can work off the backlog at the destination'
  return [
    delaysDrain
      ? finding(
          'FAILED',
          group.groupId,
          `${text}. The cutover waits for it, with a timeout of ${timeoutMs / 1000} s. ${remedy}.`,
        )
      : finding('WARNING', group.groupId, `${text}, and would still consume there after the cutover. ${remedy}.`),
  ]
}
