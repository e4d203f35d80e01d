/** Decides once for a whole set whether its failover ends at the cut, or falls back. */
import { mapAll } from '../../core/async/bounded-work.ts'
import { sleep } from '../../core/async/clock.ts'
import type { ReadableLog } from '../ports/index.ts'
import { cutOfMirror, topicInCut } from '../state/cut-visibility.ts'
import type { CutRecord, OffsetRange } from '../state/records/cut-record.ts'
import type { PlannedSet } from '../state/records/failover-record.ts'
import { phaseOf } from '../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import { cutStateRecord } from '../state/records/record-codec.ts'
import type { EngineParts } from '../tasks/engine-parts.ts'
import { replicatedEnd } from '../tasks/groups/plan-group.ts'
import type { LinkSets } from './link-sets.ts'
import { lagProblem } from './outside-output.ts'
import {
  boundsIn,
  covers,
  cutQueue,
  damageOf,
  isDecided,
  membersOf,
  recordOf,
  type SetMembers,
  setOfMirror,
} from './set-members.ts'

export type DecisionParts = Pick<
  EngineParts,
  'desired' | 'journal' | 'linkChanges' | 'operations' | 'destination' | 'clock'
> & {
  runtime(linkId: MirrorRecord['linkId']): { readonly sets: LinkSets } | undefined
}

export const AS_REQUESTED = 'the request used --use-latest-offsets'
export const FALLBACK_OPTION = '--use-latest-offsets (use_latest_offsets)'

/** How long a decision waits for the Kafka brokers to have the cut. Until then, the loss of a node would tear it. */
const REPLICATION_MS = 5000
const POLL_MS = 50

/**
 * Resolves to the durable decision on the mirror's set, or to undefined if it is in none. `fallback` is a reason to
 * abandon even a cut that has been decided on. Rejects if a log of the set cannot be read.
 */
export async function decideCut(
  parts: DecisionParts,
  record: MirrorRecord,
  fallback?: string,
): Promise<CutRecord | undefined> {
  const { desired, journal, linkChanges, operations } = parts
  const { linkId } = record
  const set = setOfMirror(desired, record)
  const known = cutOfMirror(desired, record)
  const name = known && isDecided(known) ? known.set : set?.name
  if (name === undefined) return undefined
  return await operations.run(cutQueue(linkId, name), async () => {
    await journal.certain()
    const stored = desired.cut(linkId, name)
    const store = async (next: CutRecord): Promise<CutRecord> => {
      if (next.phase === 'abandoned' && fallback !== AS_REQUESTED) assertMayFallBack(parts, record, next.reason)
      await linkChanges.append(linkId, [cutStateRecord(next)])
      return next
    }
    if (stored && isDecided(stored)) {
      const isAbandoned = fallback !== undefined && stored.phase === 'ended'
      return isAbandoned ? await store({ ...stored, phase: 'abandoned', reason: fallback }) : stored
    }
    if (!set) return undefined
    const members = membersOf(desired, linkId, set)
    const reason = fallback ?? (await fallbackReason(parts, members, { settles: true, planned: record.failover?.set }))
    if (reason !== undefined || !stored) return await store({ ...recordOf(members, 'abandoned'), reason })
    return await store({ ...stored, phase: 'ended', reason: undefined, timeMs: cutTimeOf(parts, stored) })
  })
}

/** True for an accepted failover that may not fall back, and has not released its topic yet. */
const insistsOnCut = (record: MirrorRecord): boolean =>
  record.failover?.set?.requiresCut === true && phaseOf(record) === 'failingOver'

/** A fallback cannot be undone, so a failover waits for the operator unless its request has accepted one. */
export function assertMayFallBack({ runtime }: DecisionParts, record: MirrorRecord, reason: string | undefined): void {
  const { failover, linkId, topicId } = record
  if (!failover?.set?.requiresCut) return
  runtime(linkId)?.sets.refusedFallbacks.set(topicId, { failoverMs: failover.timeMs, reason })
  throw new Error(`the consistency set would not fail over exactly once: ${reason}`)
}

/** Why the mirror's accepted failover waits instead of falling back, as of its last attempt. */
export function refusedFallback({ runtime }: DecisionParts, record: MirrorRecord): string | undefined {
  const refused = runtime(record.linkId)?.sets.refusedFallbacks.get(record.topicId)
  return insistsOnCut(record) && refused?.failoverMs === record.failover?.timeMs ? refused?.reason : undefined
}

/** Completes the error of a stop that the cut may be blocking. */
export function cutRemedy(parts: DecisionParts, record: MirrorRecord): string {
  const { desired } = parts
  if (refusedFallback(parts, record) !== undefined)
    return '. To let the set fall back, repeat the failover with --accept CUT_NOT_USED (accept)'
  const { phase } = cutOfMirror(desired, record) ?? {}
  const isWaiting = (phase === 'cut' || phase === 'ended') && phaseOf(record) === 'failingOver'
  return isWaiting ? `. If this lasts, give up the consistent cut: repeat the failover with ${FALLBACK_OPTION}` : ''
}

export const cutTimeOf = ({ runtime }: DecisionParts, { linkId, set, timeMs = 0 }: CutRecord): number =>
  Math.max(timeMs, runtime(linkId)?.sets.tracker(set).confirmedMs ?? 0)

/** Why a failover could not end the set at its stored cut. With `settles`, it also makes that cut durable. */
export async function fallbackReason(
  parts: DecisionParts,
  members: SetMembers,
  { settles, planned }: { readonly settles: boolean; readonly planned: PlannedSet | undefined },
): Promise<string | undefined> {
  const { desired, runtime } = parts
  const { linkId, set, mirrors, problem } = members
  if (problem !== undefined) return problem
  const cut = desired.cut(linkId, set.name)
  if (cut?.phase !== 'cut') return runtime(linkId)?.sets.tracker(set.name).absence ?? 'the link is not running'
  if (!covers(cut, members)) return 'the members of the set have changed'
  const outside = planned?.outsideWrite ?? lagProblem(cut, planned?.unprotected ?? [])
  if (outside !== undefined) return outside
  const damages = await mapAll(mirrors, async record => {
    const logs = await openAtCut(parts, cut, record)
    if (typeof logs === 'string') return logs
    if (settles) await mapAll(logs, opened => settle(parts, record, opened))
    return undefined
  })
  return damages.find(Boolean)
}

export interface LogAtCut {
  readonly partition: number
  readonly log: ReadableLog
  readonly end: number
  /** Undefined once the records beyond the cut are exported. */
  readonly writeBack: OffsetRange | undefined
}

/** Resolves to the reason if a log of the mirror cannot end at the cut. */
export async function openAtCut(
  { desired, destination }: DecisionParts,
  cut: CutRecord,
  record: MirrorRecord,
): Promise<LogAtCut[] | string> {
  const { topicId, mirrorTopic, startOffsets } = record
  const taken = startOffsets.findIndex((_, partition) => destination.fence?.isTakenAway(topicId, partition))
  if (taken >= 0) return `${mirrorTopic}-${taken} was reassigned away from the Lockstep nodes`
  const ends = topicInCut(cut, record)?.partitions ?? []
  const logs = await mapAll([...startOffsets.keys()], async partition => ({
    partition,
    log: await destination.openLog(topicId, partition),
    end: ends[partition]?.end ?? 0,
    writeBack: record.cutEnding?.exportedRecords === undefined ? ends[partition]?.writeBack : undefined,
  }))
  // During a dry run, the cut goes on advancing.
  const newest = boundsIn(desired.cut(cut.linkId, cut.set) ?? cut)
  const damages = logs.map(({ partition, log, end, writeBack }) => {
    const { logStartOffset, logEndOffset, visibleEnd = logEndOffset } = log.state()
    const { end: newestEnd, neededFrom } = newest(topicId, partition)
    const shown = visibleEnd <= newestEnd ? Math.min(visibleEnd, end) : visibleEnd
    return damageOf(
      record,
      { partition, logStartOffset, logEndOffset, visibleEnd: shown },
      { end, neededFrom, writeBack },
    )
  })
  return damages.find(Boolean) ?? logs
}

async function settle(
  { destination, clock }: DecisionParts,
  { topicId }: MirrorRecord,
  opened: LogAtCut,
): Promise<void> {
  const { partition, log, end } = opened
  if (!destination.replication) return await (await destination.openNodeLog(topicId, partition)).flush()
  const untilMs = clock.monotonicMs() + REPLICATION_MS
  for (
    let state = log.state();
    replicatedEnd(state) < end && clock.monotonicMs() < untilMs;
    state = await log.refresh()
  )
    await sleep(clock, POLL_MS)
}
