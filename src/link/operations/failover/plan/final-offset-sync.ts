/**
 * The last offset sync before a failover, once for all topics of the request, and the state of each group. It never
 * fails the failover and does not wait for a periodic round, which may be stuck on a dead source.
 */

import { withDeadline } from '../../../../core/async/time-limit.ts'
import { messageOf } from '../../../../core/errors.ts'
import type { GroupOffsetView } from '../../../api/engine-api.ts'
import { sourceTimeoutMs, takesRecoveryPoints } from '../../../config/recovery-configs.ts'
import { SourceError } from '../../../ports/index.ts'
import { groupsOf } from '../../../runtime/group-rounds.ts'
import type { OperationContext } from '../../../runtime/operation-context.ts'
import { type FailoverGroup, factsOf, newGroup } from '../../../state/records/failover-record.ts'
import type { LinkRecord } from '../../../state/records/link-record.ts'
import type { OffsetPreviews } from '../../../tasks/groups/choose-point.ts'
import { groupKinds } from '../../../tasks/groups/group-kinds.ts'
import {
  type GroupComparison,
  type GroupOffsetsParts,
  groupsBehind,
  isUnstable,
  syncGroupOffsets,
  type UnstableError,
} from '../../../tasks/groups/group-offsets-sync.ts'
import { keepGroupOffsets } from '../../../tasks/groups/group-offsets-upkeep.ts'
import { FOREIGN_STATES } from '../../../tasks/groups/group-sync-states.ts'
import { placeText, rewindReason, skipReason } from '../../../tasks/groups/plan-group.ts'
import { localMirrors, sourcePartitions } from '../../../tasks/groups/synced-topics.ts'
import { groupOffsetViews, recordedView } from '../../../views/group-view.ts'
import { checkGroupOffsets } from '../../stop/check-group-offsets.ts'
import { isRewindable } from './plan-recovery.ts'

type Context = Pick<
  OperationContext,
  'desired' | 'linkChanges' | 'destination' | 'admin' | 'clock' | 'logger' | 'runtime' | 'undisturbed' | 'journal'
>

/** The limit for a source that responds, as a multiple of the first response's. A sync takes about five round trips. */
const SYNC_FACTOR = 3.75
/** How much of that the wait for pending transactional commits may take. */
const STABLE_FACTOR = 1.25

export interface FinalSync {
  /** Why the source has not responded with its last commits. */
  readonly problem?: string | undefined
  /** By mirror topic. A topic is absent if the link does not sync its groups. */
  readonly groups: ReadonlyMap<string, TopicGroups>
  readonly previews?: OffsetPreviews | undefined
}

type TopicGroups = Map<string, FailoverGroup>

export const HAS_MEMBERS = { state: 'IN_USE', reason: 'the group has active members on this cluster' } as const

/** Syncs the offsets of these topics. It must finish before their failover is accepted, which ends all syncs. */
export async function syncOffsetsForFailover(
  context: Context,
  link: LinkRecord,
  topics: readonly string[],
): Promise<FinalSync> {
  const scope = scopeOf(context, link, topics)
  if (!scope) return { groups: new Map() }
  const { mirrors, states, partsOf, responseMs } = scope
  // This wait would use up the time limits of the sync. The stop needs it anyway.
  if (context.desired.groupsWrittenBy(link.linkId).length > 0) await context.undisturbed()
  const sequence = states.nextSequence()
  const upkeep = withDeadline(context.clock, responseMs, signal =>
    Promise.all(partsOf(signal).map(parts => keepGroupOffsets(parts, mirrors, { checksAll: true }))),
  ).catch(error => context.logger.warn('group offsets were not synced before a failover', { error: messageOf(error) }))
  const unstable: UnstableError[] = []
  const problem = await whileSourceResponds(context, scope, async parts => {
    const errors = await syncGroupOffsets(parts, localMirrors(parts, mirrors))
    for (const each of errors.filter(isUnstable)) unstable.push(each)
    const error = errors.find(each => !isUnstable(each))
    if (error) throw new Error(error.message)
  })
  await upkeep
  const views = states.all().map((row): GroupOffsetView => {
    const view = recordedView(row, context.clock.nowMs(), states)
    const isMissed = row.state === 'SYNCED' && row.commit.sequence < sequence
    return isMissed ? { ...view, state: 'STALE', reason: 'the final sync did not cover this offset' } : view
  })
  const groups = summarize(views, scope)
  notePendingCommits(groups, unstable)
  return { problem, groups }
}

/** The groups as the last sync has left them. */
export function lastSync(context: Context, link: LinkRecord, topics: readonly string[]): FinalSync {
  const scope = scopeOf(context, link, topics)
  return { groups: scope ? summarize(groupOffsetViews(context, link.name), scope) : new Map() }
}

/** Reports the current state of the groups, within the same time limits. It commits nothing. */
export async function previewOffsetsForFailover(
  context: Context,
  link: LinkRecord,
  topics: readonly string[],
  request: { readonly isDrill?: boolean } = {},
): Promise<FinalSync> {
  const scope = scopeOf(context, link, topics, request)
  if (!scope) return { groups: new Map(), previews: new Map() }
  const compared: GroupComparison[] = []
  const [problem] = await Promise.all([
    whileSourceResponds(context, scope, async parts => {
      const comparison = await groupsBehind(parts, scope.mirrors)
      compared.push(comparison)
      if (comparison.problem !== undefined) throw new Error(comparison.problem)
    }),
    checkGroupOffsets(context, link.linkId),
  ])
  const groups = summarize(groupOffsetViews(context, link.name), scope)
  for (const [topic, ofTopic] of groups) {
    for (const { behind, inUse, rewound, skipping } of compared.flatMap(ofKind => ofKind.byTopic.get(topic) ?? [])) {
      downgrade(ofTopic, inUse, HAS_MEMBERS)
      for (const each of rewound)
        downgrade(ofTopic, [each.group], { state: 'CONFLICT', reason: rewindReason(each.group, each) })
      for (const each of skipping)
        downgrade(ofTopic, [each.group], { state: 'CONFLICT', reason: skipReason(each.group, each) })
      downgrade(ofTopic, behind, { state: 'STALE', reason: 'the source has a newer commit; a failover syncs it first' })
    }
    if (problem !== undefined)
      downgrade(ofTopic, [...ofTopic.keys()], { state: 'STALE', reason: 'a final offset sync is not possible now' })
  }
  notePendingCommits(
    groups,
    compared.flatMap(ofKind => ofKind.unstable ?? []),
  )
  return { problem, groups, previews: new Map(compared.flatMap(({ records = [] }) => [...records])) }
}

type Scope = NonNullable<ReturnType<typeof scopeOf>>

/** Undefined if the link syncs no groups, or none of the topics is a running mirror. */
function scopeOf(
  context: Context,
  { linkId }: LinkRecord,
  topics: readonly string[],
  request: { readonly isDrill?: boolean } = {},
) {
  const { source, configs, groupStates, sides } = context.runtime(linkId) ?? {}
  const mirrors = topics
    .flatMap(topic => context.desired.mirror(linkId, topic) ?? [])
    .filter(record => record.startOffsets.some((_, partition) => isRewindable(context.destination, record, partition)))
  if (!source || !groupStates || !sides || !configs?.must('consumer.offset.sync.enable') || mirrors.length === 0)
    return undefined
  const partsOf = (signal: AbortSignal) =>
    groupKinds.map(kind => ({ ...groupsOf(context, { linkId, source, configs, groupStates, sides }, kind), signal }))
  return { mirrors, source, configs, states: groupStates, partsOf, responseMs: sourceTimeoutMs(configs, request) }
}

/**
 * Runs `work` for each kind of group within both time limits. Resolves to the first problem, if there is one. A round
 * begins as soon as the commits are read, so that the mirrors can reach it while they are written.
 */
async function whileSourceResponds(
  { clock }: Context,
  { source, mirrors, states, configs, partsOf, responseMs }: Scope,
  work: (parts: GroupOffsetsParts) => Promise<void>,
): Promise<string | undefined> {
  const oneTopic = mirrors.slice(0, 1).map(({ sourceTopic }) => sourceTopic)
  const names = new Set(mirrors.map(({ mirrorTopic }) => mirrorTopic))
  const members = states.points
    .members()
    .filter(({ mirrorTopic, state }) => names.has(mirrorTopic) || state === 'STOPPED')
  const stable = { topics: sourcePartitions(mirrors), timeoutMs: STABLE_FACTOR * responseMs }
  const rounds: Promise<unknown>[] = []
  const onRead = (): void => {
    if (!takesRecoveryPoints(configs)) return
    const begin = (signal: AbortSignal) => states.points.begin(members, { source, signal })
    rounds.push(withDeadline(clock, responseMs, begin).catch(() => {}))
  }
  try {
    return await withDeadline(clock, SYNC_FACTOR * responseMs, async signal => {
      await withDeadline(clock, responseMs, probe => source.describeTopics(oneTopic, probe).catch(unlessRefusal))
      const results = await Promise.allSettled(partsOf(signal).map(parts => work({ ...parts, onRead, stable })))
      const failed = results.find(result => result.status === 'rejected')
      return failed && messageOf(failed.reason)
    })
  } catch (error) {
    return messageOf(error)
  } finally {
    await Promise.all(rounds)
  }
}

/** An error about the one topic still proves that the source responds. */
function unlessRefusal(error: unknown): void {
  if (!(error instanceof SourceError && ['authorization', 'retriable'].includes(error.failure))) throw error
}

/** One entry per topic and group, with its oldest age and the state of its first partition that is not SYNCED. */
function summarize(views: readonly GroupOffsetView[], { mirrors, states }: Scope): Map<string, TopicGroups> {
  const byTopic = Map.groupBy(
    views.filter(view => view.topicType === 'LOCAL_MIRROR'),
    view => view.topic,
  )
  const groupOf = (group: string, rows: readonly GroupOffsetView[]): FailoverGroup => {
    const { state, reason } = rows.find(row => row.state !== 'SYNCED') ?? rows[0] ?? {}
    const ages = rows.flatMap(({ ageMs }) => ageMs ?? [])
    const statuses = rows.flatMap(row => states.of(group, placeText(row)) ?? [])
    const facts = factsOf({
      wasForeign: statuses.some(status => FOREIGN_STATES.has(status.state)),
    })
    const ageMs = ages.length < rows.length ? undefined : Math.max(0, ...ages.map(Math.round))
    return { ...newGroup(group), state, reason: reason ?? undefined, ageMs, facts }
  }
  return new Map(
    mirrors.map(({ mirrorTopic }) => {
      const groups = [...Map.groupBy(byTopic.get(mirrorTopic) ?? [], view => view.group)]
      return [mirrorTopic, new Map(groups.map(([group, rows]) => [group, groupOf(group, rows)]))]
    }),
  )
}

/** Changes those of the groups that are SYNCED or have no entry yet. */
function downgrade(
  groups: TopicGroups,
  names: readonly string[],
  change: Pick<FailoverGroup, 'state' | 'reason'>,
): void {
  for (const name of names) {
    const group = groups.get(name) ?? newGroup(name)
    if ((group.state ?? 'SYNCED') === 'SYNCED') groups.set(name, { ...group, ...change })
  }
}

function notePendingCommits(byTopic: FinalSync['groups'], unstable: readonly UnstableError[]): void {
  for (const { topic, group, reason } of unstable) {
    const groups = byTopic.get(topic)
    if (!groups) continue
    const known = groups.get(group) ?? newGroup(group)
    groups.set(group, { ...known, facts: [...known.facts, 'commitPending'] })
    downgrade(groups, [group], { state: 'STALE', reason })
  }
}
