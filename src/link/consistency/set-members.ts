/** Which mirrors belong to a consistency set, and whether a stored cut covers them. Pure. */
import { listed } from '../../core/listed.ts'
import type { Uuid } from '../../core/uuid.ts'
import {
  type ConsistencySet,
  matches,
  selectsTopic,
  setsOf,
  unsyncedGroupProblem,
} from '../config/consistency-configs.ts'
import { topicInCut } from '../state/cut-visibility.ts'
import type { DesiredState } from '../state/desired-state.ts'
import type { CutRecord, OffsetRange } from '../state/records/cut-record.ts'
import { canBeCut } from '../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'

export interface SetMembers {
  readonly linkId: Uuid
  readonly set: ConsistencySet
  readonly mirrors: readonly MirrorRecord[]
  /** Why the set can have no cut, with the remedy. */
  readonly problem: string | undefined
}

export const setOfMirror = (desired: DesiredState, record: MirrorRecord): ConsistencySet | undefined =>
  setsOf(desired.link(record.linkId)?.configs).find(set => selectsTopic(set, record.sourceTopic))

export const unmirroredProblem = (topics: readonly string[]): string =>
  `the link does not mirror these source topics of the set: ${listed(topics)}. Mirror them, or remove them from the set`

/** The search finds the source topics that match a prefix and have no mirror. */
export function membersOf(
  desired: DesiredState,
  linkId: Uuid,
  set: ConsistencySet,
  properties: ReadonlyMap<string, string> = desired.link(linkId)?.configs ?? new Map(),
): SetMembers {
  const selected = desired.mirrorsOf(linkId).filter(({ sourceTopic }) => selectsTopic(set, sourceTopic))
  const mirrors = selected.filter(canBeCut).sort((a, b) => (a.mirrorTopic < b.mirrorTopic ? -1 : 1))
  const missing = set.topics.filter(pattern => !mirrors.some(({ sourceTopic }) => matches(pattern, sourceTopic)))
  const problem =
    missing.length > 0
      ? unmirroredProblem(missing)
      : (unsyncedGroupProblem(properties, set) ?? staleKeysProblem(mirrors))
  return { linkId, set, mirrors, problem }
}

/** An application would restore keys that it has deleted. A repair cannot always find them, or room for their tombstones. */
function staleKeysProblem(mirrors: readonly MirrorRecord[]): string | undefined {
  const stale = mirrors.filter(record => record.milestones.lostTombstoneMs >= (record.convertedMs ?? 0))
  if (stale.length === 0) return undefined
  return (
    `these mirrors may keep deleted keys, because the source removed tombstones before they were fetched: ` +
    `${listed(stale.map(({ mirrorTopic }) => mirrorTopic))}. Create them again`
  )
}

/** A partition that is newer than the cut is empty in it, so partitions need no comparison. */
export const covers = (cut: CutRecord, { set, mirrors }: SetMembers): boolean =>
  cut.topics.length === mirrors.length &&
  mirrors.every(record => topicInCut(cut, record)) &&
  cut.groups.length === set.groups.length &&
  cut.groups.every(({ group }) => set.groups.includes(group))

/** A record without offsets. */
export const recordOf = ({ linkId, set, mirrors }: SetMembers, phase: CutRecord['phase']): CutRecord => ({
  linkId,
  set: set.name,
  phase,
  reason: undefined,
  timeMs: undefined,
  topics: mirrors.map(({ topicId, convertedMs }) => ({ topicId, convertedMs, partitions: [] })),
  commits: [],
  writeBack: [],
  groups: set.groups.map(group => ({ group, offsets: [] })),
  offsetsEnds: [],
  others: undefined,
})

export const isDecided = ({ phase }: CutRecord): boolean => phase === 'ended' || phase === 'abandoned'

/** Serializes the writes of one set's record. */
export const cutQueue = (linkId: Uuid, set: string): string => `cut/${linkId}/${set}`

/** What a log must have for a failover at the cut. */
export interface CutBounds {
  readonly end: number
  /** A group has yet to read the records from here on. Infinite if there is none. */
  readonly neededFrom: number
  readonly writeBack?: OffsetRange | undefined
}

/** Returns the bounds of a partition. */
export function boundsIn(cut: CutRecord | undefined): (topicId: Uuid, partition: number) => CutBounds {
  const all =
    cut?.topics.map(({ partitions }) =>
      partitions.map(({ start, end, writeBack }) => ({ start, end, writeBack, neededFrom: Infinity })),
    ) ?? []
  for (const { topic, partition, offset } of cut?.groups.flatMap(({ offsets }) => offsets) ?? []) {
    const bounds = all[topic]?.[partition]
    if (bounds) bounds.neededFrom = Math.min(bounds.neededFrom, Math.max(offset, bounds.start))
  }
  const byTopic = new Map(cut?.topics.map(({ topicId }, index) => [topicId, all[index]]))
  return (topicId, partition) => byTopic.get(topicId)?.[partition] ?? { end: 0, neededFrom: Infinity }
}

/** Why a failover could not end this partition at the cut. */
export function damageOf(
  { mirrorTopic }: MirrorRecord,
  log: Record<'partition' | 'logStartOffset' | 'logEndOffset' | 'visibleEnd', number>,
  { end, neededFrom, writeBack }: CutBounds,
): string | undefined {
  const name = `${mirrorTopic}-${log.partition}`
  if (log.logEndOffset < end)
    return `the cut is torn: ${name} ends at offset ${log.logEndOffset} instead of ${end}, because a node has lost records or its leadership`
  if (writeBack && (log.logStartOffset > writeBack.from || log.logEndOffset < writeBack.to))
    return `the cut is torn: ${name} has lost a part of offsets ${writeBack.from} to ${writeBack.to - 1}, whose transactions the groups' commits may rely on`
  if (log.visibleEnd > end) return `${name} has shown offsets up to ${log.visibleEnd}, beyond the cut at ${end}`
  if (log.logStartOffset > neededFrom)
    return `${name} has deleted offsets ${neededFrom} to ${log.logStartOffset - 1}, which a group has yet to read. Raise the mirror's own retention`
  return undefined
}
