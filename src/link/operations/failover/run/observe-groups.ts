/**
 * Finds where the groups of a failover resume, from the link's stored offsets and from this cluster. A failover does that
 * after it has set the groups, so it also sees a client that has joined one while the stop had to wait.
 */

import { mapAll } from '../../../../core/async/bounded-work.ts'
import { withDeadline } from '../../../../core/async/time-limit.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import { groupPrefixIn } from '../../../consistency/cut-report.ts'
import { setOfMirror } from '../../../consistency/set-members.ts'
import type { OperationContext } from '../../../runtime/operation-context.ts'
import { cutOfMirror } from '../../../state/cut-visibility.ts'
import { commitAt, isBeforeFirstCommit, isBounded, rewindTarget } from '../../../state/earlier-commits.ts'
import {
  type FailoverGroup,
  type FailoverRecord,
  factsOf,
  type GroupFact,
  newGroup,
} from '../../../state/records/failover-record.ts'
import type { MirrorRecord } from '../../../state/records/mirror-record.ts'
import { inWaves } from '../../../tasks/group-waves.ts'
import { type OffsetPreviews, type SyncedOffset, syncedOffsets } from '../../../tasks/groups/choose-point.ts'
import { hasLastingMembers } from '../../../tasks/groups/commit-over-members.ts'
import { kindOf } from '../../../tasks/groups/group-kinds.ts'
import { FOREIGN_STATES } from '../../../tasks/groups/group-sync-states.ts'
import { placeText } from '../../../tasks/groups/plan-group.ts'
import { NAMED_OFFSETS_MAX } from '../../../tasks/recovery/uncovered-groups.ts'
import { partitionReportOf } from '../../../views/lag-view.ts'
import { estimateRepeats, sumOf } from '../plan/estimate-repeats.ts'
import { HAS_MEMBERS } from '../plan/final-offset-sync.ts'

type Context = Pick<OperationContext, 'desired' | 'destination' | 'clock' | 'runtime' | 'nodes'>

export interface ObservedTopic {
  readonly record: MirrorRecord
  readonly failover: FailoverRecord
  /** Where the mirrored records end, by partition. */
  readonly ends: ReadonlyMap<number, number | null>
}

/** A group on this cluster. */
interface LocalGroup {
  readonly hasMembers: boolean
  /** A stop cannot remove its members, and so cannot set its offsets. */
  readonly isLocked: boolean
  /** By topic and partition. `isForeign` means that a client has committed the offset. */
  readonly offsets: ReadonlyMap<string, { readonly offset: number; readonly isForeign: boolean }>
}

/** One group in one topic. */
interface Observed extends ObservedTopic {
  readonly planned: FailoverGroup
  readonly offsets: readonly SyncedOffset[]
}

/** The report names the groups whose coordinator has not responded by then. */
const READ_MS = 3000

/** Resolves to the completed facts of each of these topics of one link. A dry run passes `previews`. */
export async function observeGroups(
  context: Context,
  topics: readonly ObservedTopic[],
  previews?: OffsetPreviews,
): Promise<FailoverRecord[]> {
  const [first] = topics
  if (!first) return []
  const { linkId } = first.record
  const link = context.runtime(linkId)
  // The link may have stopped syncing one of these while the failover had to wait.
  const planned = new Set(topics.flatMap(({ failover }) => failover.groups.map(({ group }) => group)))
  const byTopic = (of?: OffsetPreviews) =>
    Map.groupBy(link ? syncedOffsets(context, link, of, planned) : [], ({ own }) => own.topic)
  const stored = byTopic()
  const current = previews ? byTopic(previews) : stored
  const all = topics.map(topic => groupsOf(topic, { stored, current }))
  const local = await readLocalGroups(context, linkId, all.flat().filter(mustBeRead))
  const stuck = new Set(
    previews
      ? []
      : (
          await mapAll(all.flat(), observed => stuckOffsets(context, observed, local.get(observed.planned.group)))
        ).flat(),
  )
  const applicationFacts = applicationFactsOf(context, linkId)
  return topics.map(({ record, failover }, index) => ({
    ...failover,
    partitions: [],
    groups: (all[index] ?? []).map(observed => {
      const { group } = observed.planned
      const resumption = previews ? previewed(context, observed) : recorded(observed)
      const found =
        observed.offsets.length === 0
          ? observed.planned
          : withOutcome(observed, local.get(group), { resumption, stuck })
      return { ...found, facts: [...new Set([...found.facts, ...applicationFacts(record, group)])] }
    }),
  }))
}

function groupsOf(
  topic: ObservedTopic,
  offsets: Record<'stored' | 'current', ReadonlyMap<string, readonly SyncedOffset[]>>,
): Observed[] {
  const { record, failover, ends } = topic
  const byGroup = (of: typeof offsets.stored) => Map.groupBy(of.get(record.mirrorTopic) ?? [], ({ group }) => group)
  const stored = byGroup(offsets.stored)
  const current = failover.recovery?.setsOffsets ? byGroup(offsets.current) : undefined
  const planned = new Map(failover.groups.map(each => [each.group, clamped(each, stored.get(each.group), ends)]))
  const latest = byGroup(offsets.current)
  return [...new Set([...planned.keys(), ...(current?.keys() ?? [])])].map(group => ({
    ...topic,
    planned: { ...(planned.get(group) ?? newGroup(group)), ...commitsAhead(latest.get(group) ?? [], ends) },
    offsets: current?.get(group) ?? [],
  }))
}

/** A job's checkpoint has the offsets that it commits. New records take the offsets between the log end and those. */
function commitsAhead(offsets: readonly SyncedOffset[], ends: ObservedTopic['ends']): Pick<FailoverGroup, 'ahead'> {
  const all = offsets.flatMap(({ own: { partition }, latest: { offset, isShare } }) => {
    const endOffset = ends.get(partition) ?? offset
    return offset > endOffset && !isShare ? { partition, offset, endOffset } : []
  })
  const [first] = all
  const records = all.reduce((sum, { offset, endOffset }) => sum + offset - endOffset, 0)
  return first ? { ahead: { ...first, partitions: all.length, records } } : {}
}

function clamped(
  group: FailoverGroup,
  offsets: readonly SyncedOffset[] | undefined,
  ends: ObservedTopic['ends'],
): FailoverGroup {
  const beyond = offsets?.find(({ own, latest }) => latest.offset > (ends.get(own.partition) ?? latest.offset))
  if (!beyond || (group.state !== 'SYNCED' && group.state !== 'STALE')) return group
  const reason = `the group committed offset ${beyond.latest.offset}, but the log ends at ${ends.get(beyond.own.partition)}`
  return { ...group, state: 'CLAMPED', reason }
}

/**
 * The link stops recording the source's commits for a foreign group, so its record looks covered. In a consistency set,
 * the sync may not have noticed a client's commit beyond the cut.
 */
function mustBeRead({ planned, offsets, failover }: Observed): boolean {
  const { choice } = failover.recovery ?? {}
  const mayBeForeign = planned.facts.includes('wasForeign') || failover.set !== undefined
  return offsets.some(({ latest }) => mayBeForeign || (choice?.rewinds && latest.sinceMs >= choice.pointMs))
}

/** The offsets that the stop should have lowered, but has not: its commit was refused. */
async function stuckOffsets(
  { desired, destination }: Context,
  observed: Observed,
  local: LocalGroup | undefined,
): Promise<SyncedOffset[]> {
  const { record, failover, ends, offsets, planned } = observed
  const { choice } = failover.recovery ?? {}
  const cut = cutOfMirror(desired, record)
  const isSetByCut =
    cut?.phase === 'ended' &&
    cut.groups.some(({ group }) => groupPrefixIn(desired, record.linkId) + group === planned.group)
  if (!choice?.rewinds || !local || local.isLocked || isSetByCut) return []
  const verdicts = await mapAll(offsets, async ({ own }) => {
    const { offset = 0, isForeign } = local.offsets.get(placeText(own)) ?? {}
    const resumesAt = Math.min(offset, ends.get(own.partition) ?? offset)
    if (isForeign || resumesAt <= (rewindTarget(own, choice.pointMs)?.offset ?? resumesAt)) return false
    const log = await destination.openLog(record.topicId, own.partition).catch(() => undefined)
    return resumesAt > (log?.state().logStartOffset ?? 0)
  })
  return offsets.filter((_, index) => verdicts[index])
}

function withOutcome(
  observed: Observed,
  local: LocalGroup | undefined,
  { resumption, stuck }: { readonly resumption: Resumption; readonly stuck: ReadonlySet<SyncedOffset> },
): FailoverGroup {
  const { planned, offsets, failover, ends } = observed
  const { choice, givenUp, stoppedBefore } = failover.recovery ?? {}
  const pointMs = choice?.pointMs ?? 0
  // The members have kept the sync from committing, but do not keep the stop from it.
  const isInUse = local?.isLocked === false && (local.hasMembers || planned.state === 'IN_USE')
  const wasLeft = FOREIGN_STATES.has(planned.state ?? '') && !(isInUse && planned.state === 'IN_USE')
  const all = offsets.map(offset => {
    const here = local?.offsets.get(placeText(offset.own))
    // The stop lowers each offset that is still the link's, although others are not.
    const isForeign = local ? local.isLocked || here?.isForeign === true || stuck.has(offset) : wasLeft
    const wanted = resumption(offset)
    const ofLink = isInUse && here ? Math.min(here.offset, wanted ?? here.offset) : wanted
    const resumesAt = isForeign ? (here?.offset ?? offset.own.offset) : ofLink
    return { ...offset, isForeign, resumesAt, target: rewindTarget(offset.own, pointMs) }
  })
  const foreign = all.filter(({ isForeign }) => isForeign)
  const set = wasLeft ? [] : all.filter(({ isForeign }) => !isForeign)
  // The link does not know the latest commit of a group that it leaves alone.
  const since = (timeMs: number) => all.filter(({ latest }) => latest.sinceMs >= timeMs || foreign.length > 0)
  const uncovered = set.filter(({ latest }) => latest.sinceMs >= pointMs)
  const rewound = uncovered.filter(({ latest, resumesAt = latest.offset }) => resumesAt < latest.offset)
  const resets = foreign.flatMap(({ own: { partition }, latest, target = latest, resumesAt = 0 }) =>
    target.offset < resumesAt ? { partition, offset: target.offset } : [],
  )
  const facts = factsOf({
    synced: true,
    stuck: offsets.some(offset => stuck.has(offset)),
    afterPoint: since(pointMs).length > 0,
    afterGivenUp: givenUp && since(givenUp.sinceMs).length > 0,
    afterEarlierStop: stoppedBefore && since(stoppedBefore.sinceMs).length > 0,
    uncovered: uncovered.length > 0,
    rewound: rewound.length > 0,
    fromStart: rewound.some(({ target }) => isBeforeFirstCommit(target)),
    bounded: all.some(({ target }) => isBounded(target)),
    unplaced: since(pointMs).some(({ own }) => !commitAt(own, pointMs)),
    cannotReturn: uncovered.some(
      ({ target, latest, resumesAt = 0 }) =>
        target && !isBeforeFirstCommit(target) && target.offset < Math.min(latest.offset, resumesAt),
    ),
    unread: !local && set.length > 0 && mustBeRead(observed),
  })
  const repeats = set.map(({ own, latest, resumesAt }) => {
    const committed = Math.min(latest.offset, ends.get(own.partition) ?? latest.offset)
    return Math.max(0, committed - (resumesAt ?? committed))
  })
  return {
    ...planned,
    ...(local?.hasMembers && planned.state && HAS_MEMBERS),
    facts: [...planned.facts, ...facts],
    repeatedRecords: sumOf(repeats),
    estimatedRepeats: estimateOf(observed, set),
    resets: resets.slice(0, NAMED_OFFSETS_MAX),
    resetCount: resets.length,
  }
}

/** For a group without an estimate in the plan, all its unread records count. */
function estimateOf(
  { failover: { sync }, planned, ends }: Observed,
  offsets: readonly SyncedOffset[],
): number | undefined {
  if (offsets.length === 0) return undefined
  if (sync && sync.problem === undefined) return 0
  return (
    planned.estimatedRepeats ??
    sumOf(
      offsets.map(offset => estimateRepeats(offset, { endOffset: ends.get(offset.own.partition), atSync: undefined })),
    )
  )
}

/** Where a group resumes in one partition. Undefined if it stays at its latest commit. */
type Resumption = (offset: SyncedOffset) => number | undefined

const previewed =
  (context: Context, { record, failover }: Observed): Resumption =>
  ({ own }) => {
    const { choice } = failover.recovery ?? {}
    const target = choice?.rewinds ? rewindTarget(own, choice.pointMs) : undefined
    if (!target || target === own.source) return undefined
    return Math.max(target.offset, partitionReportOf(context, record, own.partition)?.logStartOffset ?? 0)
  }

/** The stop has recorded what it committed. A group that was moved past its markers resumes with the same record. */
const recorded =
  ({ ends }: Observed): Resumption =>
  ({ own }) =>
    Math.min(own.offset, ends.get(own.partition) ?? own.offset)

function applicationFactsOf({ desired }: Context, linkId: Uuid): (record: MirrorRecord, group: string) => GroupFact[] {
  const prefix = groupPrefixIn(desired, linkId)
  const changelogs = desired.mirrorsOf(linkId).filter(({ sourceTopic }) => sourceTopic.endsWith('-changelog'))
  return (record, group) => {
    const name = group.slice(prefix.length)
    return factsOf({
      inSet: setOfMirror(desired, record)?.groups.includes(name),
      // Kafka Streams names its group and its internal topics after its application.id.
      stateful: changelogs.some(({ sourceTopic }) => sourceTopic.startsWith(`${name}-`)),
    })
  }
}

/** A group that cannot be read is absent from the result. */
async function readLocalGroups(
  { desired, destination, clock }: Context,
  linkId: Uuid,
  groups: readonly Observed[],
): Promise<Map<string, LocalGroup>> {
  const read = new Map<string, LocalGroup>()
  const byGroup = Map.groupBy(
    groups.flatMap(({ offsets }) => offsets),
    ({ group }) => group,
  )
  const readAll = (): Promise<void> =>
    inWaves([...byGroup], async ([group, synced]) => {
      const found =
        synced[0] &&
        (await kindOf(synced[0].latest)
          .here(destination, group)
          .catch(() => undefined))
      if (found?.kind !== 'offsets') return
      const written = new Map(synced.map(({ own }) => [placeText(own), [own.offset, own.previousOffset]]))
      // A periodic sync can commit during a dry run. It records each offset before it commits it.
      for (const now of desired.groupOffsets(linkId, group))
        written.get(placeText(now))?.push(now.offset, now.previousOffset)
      const offsets = found.offsets.map(here => {
        const isForeign = written.get(placeText(here))?.includes(here.offset) === false
        return [placeText(here), { offset: here.offset, isForeign }] as const
      })
      const { hasMembers } = found
      const isLocked = synced[0]?.latest.isShare ? hasMembers : hasLastingMembers(found)
      read.set(group, { hasMembers, isLocked, offsets: new Map(offsets) })
    })
  if (byGroup.size > 0) await withDeadline(clock, READ_MS, readAll).catch(() => {})
  return read
}
