/**
 * The last offset sync before a failover, once for all topics of the request, and the report on each group. It never
 * fails the failover and does not wait for a periodic round, which may be stuck on a dead source.
 */

import { withDeadline } from '../../../core/async/time-limit.ts'
import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import type { AlterMirrorRow, GroupOffsetAge, GroupOffsetView } from '../../api/engine-api.ts'
import { sourceTimeoutMs, takesRecoveryPoints } from '../../config/recovery-configs.ts'
import { SourceError } from '../../ports/index.ts'
import { groupsOf } from '../../runtime/group-rounds.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import type { WrittenOffset } from '../../state/records/group-offsets-record.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { groupKinds } from '../../tasks/groups/group-kinds.ts'
import {
  type GroupComparison,
  type GroupOffsetsParts,
  groupsBehind,
  isUnstable,
  syncGroupOffsets,
  type UnstableError,
} from '../../tasks/groups/group-offsets-sync.ts'
import { keepGroupOffsets } from '../../tasks/groups/group-offsets-upkeep.ts'
import { rewindReason, skipReason } from '../../tasks/groups/plan-group.ts'
import { localMirrors, sourcePartitions } from '../../tasks/groups/synced-topics.ts'
import { groupOffsetViews, recordedView } from '../../views/group-view.ts'
import { checkGroupOffsets } from './check-group-offsets.ts'
import { isRewindable } from './plan-recovery.ts'

type Context = Pick<
  OperationContext,
  'desired' | 'linkChanges' | 'destination' | 'admin' | 'clock' | 'logger' | 'runtime' | 'undisturbed' | 'journal'
>

/** The limit for a source that responds, as a multiple of the first response's. A sync takes about five round trips. */
const SYNC_FACTOR = 3.75
/** How much of that the wait for pending transactional commits may take. */
const STABLE_FACTOR = 1.25

interface FinalSync {
  /**
   * Adds the report on the groups to the row of one topic. If the topic ends at a consistent cut, `ofCut` has the groups
   * that take their offsets from that cut. The sync does not affect them, so no warning names them.
   */
  readonly report: (row: AlterMirrorRow, ofCut: readonly string[] | undefined) => AlterMirrorRow
  /** True if the source has responded with its last commits. */
  readonly isCurrent?: boolean
  /** Only in a dry run: the state records that the sync would write, by group. */
  readonly previews?: ReadonlyMap<string, readonly WrittenOffset[]>
}

/** Syncs the offsets of these topics. It must finish before their failover is accepted, which ends all syncs. */
export async function syncOffsetsForFailover(
  context: Context,
  link: LinkRecord,
  topics: readonly string[],
): Promise<FinalSync> {
  const scope = scopeOf(context, link, topics)
  if (!scope) return { report: row => row }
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
  const byTopic = viewsByTopic(views, mirrors)
  const report: FinalSync['report'] = (row, ofCut) => {
    const ofTopic = byTopic.get(row.mirrorTopicName)
    if (!ofTopic) return row
    const groups = summarize(ofTopic, row)
    const warnings =
      problem === undefined
        ? unsyncedWarning(outside(groups, ofCut))
        : failureWarning(`The final offset sync failed (${problem}).`, groups, ofCut)
    return withUnstable(withGroups(row, groups, warnings), outside(unstable, ofCut))
  }
  return { report, isCurrent: problem === undefined }
}

/** Reports the current state of the groups, within the same time limits. It commits nothing. */
export async function previewOffsetsForFailover(
  context: Context,
  link: LinkRecord,
  topics: readonly string[],
  request: { readonly isDrill?: boolean } = {},
): Promise<FinalSync> {
  const scope = scopeOf(context, link, topics, request)
  if (!scope) return { report: row => row, previews: new Map() }
  const compared: GroupComparison[] = []
  const [problem] = await Promise.all([
    whileSourceResponds(context, scope, async parts => {
      const comparison = await groupsBehind(parts, scope.mirrors)
      compared.push(comparison)
      if (comparison.problem !== undefined) throw new Error(comparison.problem)
    }),
    checkGroupOffsets(context, link.linkId),
  ])
  const byTopic = viewsByTopic(groupOffsetViews(context, link.name), scope.mirrors)
  const report: FinalSync['report'] = (row, ofCut) => {
    const ofTopic = byTopic.get(row.mirrorTopicName)
    if (!ofTopic) return row
    const groups = new Map(summarize(ofTopic, row).map(summary => [summary.group, summary]))
    const downgrade = (names: readonly string[], change: Pick<GroupOffsetAge, 'state' | 'reason'>) => {
      for (const group of names) {
        const { state = 'SYNCED', ageMs = null } = groups.get(group) ?? {}
        if (state === 'SYNCED') groups.set(group, { group, ageMs, ...change })
      }
    }
    for (const { behind, inUse, rewound, skipping } of compared.flatMap(
      ofKind => ofKind.byTopic.get(row.mirrorTopicName) ?? [],
    )) {
      downgrade(inUse, { state: 'IN_USE', reason: 'the group has active members on this cluster' })
      for (const each of rewound) downgrade([each.group], { state: 'CONFLICT', reason: rewindReason(each.group, each) })
      for (const each of skipping) downgrade([each.group], { state: 'CONFLICT', reason: skipReason(each.group, each) })
      downgrade(behind, { state: 'STALE', reason: 'the source has a newer commit; a failover syncs it first' })
    }
    if (problem === undefined) return withGroups(row, [...groups.values()], [])
    downgrade([...groups.keys()], { state: 'STALE', reason: 'a final offset sync is not possible now' })
    const stale = [...groups.values()]
    return withGroups(row, stale, failureWarning(`A final offset sync is not possible now (${problem}).`, stale, ofCut))
  }
  const unstable = compared.flatMap(ofKind => ofKind.unstable ?? [])
  return {
    report: (row, ofCut) => withUnstable(report(row, ofCut), outside(unstable, ofCut)),
    isCurrent: problem === undefined,
    previews: new Map(compared.flatMap(({ records = [] }) => [...records])),
  }
}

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
  { source, mirrors, states, configs, partsOf, responseMs }: NonNullable<ReturnType<typeof scopeOf>>,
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

function viewsByTopic(
  views: readonly GroupOffsetView[],
  mirrors: readonly MirrorRecord[],
): Map<string, GroupOffsetView[]> {
  const byTopic = new Map(mirrors.map(({ mirrorTopic }): [string, GroupOffsetView[]] => [mirrorTopic, []]))
  for (const view of views) if (view.topicType === 'LOCAL_MIRROR') byTopic.get(view.topic)?.push(view)
  return byTopic
}

/** One entry per group, with its oldest age and the state of its first partition that is not SYNCED. */
function summarize(views: readonly GroupOffsetView[], { partitions }: AlterMirrorRow): GroupOffsetAge[] {
  const stopOffsets = new Map(partitions.map(({ partition, stopOffset }) => [partition, stopOffset]))
  const atStop = views.map((view): GroupOffsetView => {
    const stopOffset = stopOffsets.get(view.partition) ?? view.sourceOffset
    if (view.sourceOffset <= stopOffset || (view.state !== 'SYNCED' && view.state !== 'STALE')) return view
    const reason = `the group committed offset ${view.sourceOffset}, but the log ends at ${stopOffset}`
    return { ...view, state: 'CLAMPED', reason }
  })
  return [...Map.groupBy(atStop, view => view.group)].map(([group, rows]) => {
    const { state = 'SYNCED', reason = null } = rows.find(row => row.state !== 'SYNCED') ?? rows[0] ?? {}
    const ages = rows.flatMap(({ ageMs }) => ageMs ?? [])
    return { group, state, reason, ageMs: ages.length < rows.length ? null : Math.max(...ages) }
  })
}

const outside = <T extends { readonly group: string }>(all: readonly T[], ofCut: readonly string[] | undefined): T[] =>
  all.filter(({ group }) => !ofCut?.includes(group))

function failureWarning(
  failure: string,
  groups: readonly GroupOffsetAge[],
  ofCut: readonly string[] | undefined,
): Warning[] {
  if (ofCut && outside(groups, ofCut).length === 0) return []
  const consumers = ofCut ? 'Consumers outside a consistency set' : 'Consumers'
  return coded(
    'GROUPS_NOT_SYNCED',
    `${failure} ${consumers} repeat what they have processed since the last sync, even with exactly-once semantics.`,
  )
}

function unsyncedWarning(groups: readonly GroupOffsetAge[]): Warning[] {
  const names = groups.filter(({ state }) => state !== 'SYNCED').map(({ group, state }) => `${group} (${state})`)
  return coded(
    'GROUPS_NOT_SYNCED',
    names.length > 0 && `These groups may not resume from the source's last commit: ${listed(names)}.`,
  )
}

/** A group whose first commit is pending has no entry yet. */
function withUnstable(row: AlterMirrorRow, all: readonly UnstableError[]): AlterMirrorRow {
  const unstable = all.filter(({ topic }) => topic === row.mirrorTopicName)
  if (unstable.length === 0) return row
  const groups = new Map(row.groupOffsets?.map(each => [each.group, each]))
  for (const { group, reason } of unstable) {
    const { state = 'SYNCED', ageMs = null } = groups.get(group) ?? {}
    if (state === 'SYNCED') groups.set(group, { group, ageMs, state: 'STALE', reason })
  }
  const warning =
    'These groups may repeat their last transaction, because a failover does not wait for it to end at the source: ' +
    `${listed(unstable.map(({ group }) => group).sort())}.`
  return withGroups(row, [...groups.values()], coded('GROUP_COMMITS_PENDING', warning))
}

function withGroups(
  row: AlterMirrorRow,
  groups: readonly GroupOffsetAge[],
  warnings: readonly Warning[],
): AlterMirrorRow {
  const groupOffsets = groups.toSorted((a, b) => (a.group < b.group ? -1 : 1))
  return { ...row, groupOffsets, warnings: [...(row.warnings ?? []), ...warnings] }
}
