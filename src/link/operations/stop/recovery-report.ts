/** Reports the recovery point of a failover or its dry run: what each group repeats, and what may be lost. */

import { withDeadline } from '../../../core/async/time-limit.ts'
import { listed } from '../../../core/listed.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { coded, warned } from '../../../core/vocabulary/warnings.ts'
import type { GroupOffsetAge } from '../../api/engine-api.ts'
import { PROGRESS_KEY, progressTopicHint, REWIND_KEY } from '../../config/recovery-configs.ts'
import { syncedGroups } from '../../config/topic-rules.ts'
import type { LinkRuntime } from '../../runtime/link-runtime.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import { rewindTarget } from '../../state/earlier-commits.ts'
import type { WrittenOffset } from '../../state/records/group-offsets-record.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { inWaves } from '../../tasks/group-waves.ts'
import { kindOf } from '../../tasks/groups/group-kinds.ts'
import { FOREIGN_STATES } from '../../tasks/groups/group-sync-states.ts'
import { placeText } from '../../tasks/groups/plan-group.ts'
import { holdsSourceLog } from '../../tasks/groups/synced-topics.ts'
import { isFollowedProgress } from '../../tasks/recovery/recovery-points.ts'
import { uncoveredGroupWarnings } from '../../tasks/recovery/uncovered-groups.ts'
import { partitionReportOf } from '../../views/lag-view.ts'
import { NAMED_TOPICS_MAX } from '../../views/recovery-view.ts'
import { estimateRepeats, type SourceEnd } from './estimate-repeats.ts'
import type { RowReport } from './mirror-positions.ts'
import { isRewindable, type RecoveryPlan, type RecoveryRequest, type SyncedOffset } from './plan-recovery.ts'
import { recoveryWarner } from './recovery-warnings.ts'

type Context = Pick<OperationContext, 'desired' | 'destination' | 'clock' | 'runtime' | 'nodes'>

/** Where a group resumes in one partition. Undefined if it stays at its latest commit. */
type Resumption = (offset: SyncedOffset, record: MirrorRecord) => number | undefined

/** The report names the groups whose coordinator has not responded by then. */
const READ_MS = 3000

/** The result takes a row that already lists its groups. It leaves out the offsets that a consistent cut sets. */
export async function reportRecovery(
  context: Context,
  linkId: Uuid,
  plan: RecoveryPlan,
  groupsOfCut: (topic: string) => readonly string[] | undefined,
): Promise<RowReport> {
  const { request, choice, heldBackBy, offsets, trailing } = plan
  const isUncovered = ({ latest }: SyncedOffset): boolean => latest.sinceMs >= (choice?.pointMs ?? 0)
  const runtime = context.runtime(linkId)
  // The link stops recording the source's commits for such a group, so its record looks covered.
  const wasForeign = ({ group, own }: SyncedOffset): boolean =>
    FOREIGN_STATES.has(runtime?.groupStates.of(group, placeText(own))?.state ?? '')
  const suspects = offsets.filter(offset => wasForeign(offset) || (choice?.rewinds && isUncovered(offset)))
  const { inUse, conflicts, read } = await foreignGroups(context, linkId, suspects)
  const unknown = new Set(suspects.flatMap(({ group }) => (read.has(group) ? [] : group)))
  const resumption = request.previews ? previewed(context, plan) : recorded(context, linkId)
  const byTopic = Map.groupBy(offsets, ({ own }) => own.topic)
  const warn = recoveryWarner(plan)
  const offsetSyncMs = runtime?.configs.must('consumer.offset.sync.ms')
  const recovery = {
    timeMs: choice?.pointMs ?? null,
    isUsed: choice?.rewinds ?? false,
    heldBackBy: heldBackBy.slice(0, NAMED_TOPICS_MAX),
  }
  return row => {
    const record = context.desired.mirror(linkId, row.mirrorTopicName)
    if (!record || row.errorCode !== null) return row
    const foreign = new Set(row.groupOffsets?.filter(({ state }) => FOREIGN_STATES.has(state)).map(each => each.group))
    const ofCut = groupsOfCut(row.mirrorTopicName)
    const all = byTopic.get(row.mirrorTopicName)?.filter(({ group }) => !ofCut?.includes(group)) ?? []
    const isConflict = ({ group, own }: SyncedOffset): boolean => conflicts.has(`${group} ${placeText(own)}`)
    const isLeft = (offset: SyncedOffset): boolean =>
      inUse.has(offset.group) || foreign.has(offset.group) || isConflict(offset)
    // The stop lowers each offset of an idle group that is still the link's, although others are not.
    const left = all
      .filter(
        offset =>
          inUse.has(offset.group) || isConflict(offset) || (foreign.has(offset.group) && !read.has(offset.group)),
      )
      .map(offset => ({
        ...offset,
        hereOffset: conflicts.get(`${offset.group} ${placeText(offset.own)}`) ?? offset.own.offset,
      }))
    const own = all
      .filter(offset => !isLeft(offset))
      .map(offset => ({ ...offset, resumesAt: resumption(offset, record) }))
    const ends = new Map(
      row.partitions.map(({ partition, stopOffset, endOffset }) => [partition, stopOffset ?? endOffset]),
    )
    const repeats = sumByGroup(own, ({ own: { partition }, latest, resumesAt }) => {
      const committed = Math.min(latest.offset, ends.get(partition) ?? latest.offset)
      return Math.max(0, committed - (resumesAt ?? committed))
    })
    const estimates = sumByGroup(own, offset => {
      const endOffset = ends.get(offset.own.partition) ?? null
      if (request.isCurrent) return 0
      return endOffset === null
        ? null
        : estimateRepeats(offset, { endOffset, atSync: endAtSync(runtime, record, offset) })
    })
    const groupOffsets = row.groupOffsets?.map(
      (each): GroupOffsetAge => ({
        ...each,
        ...(inUse.has(each.group) && { state: 'IN_USE', reason: 'the group has active members on this cluster' }),
        repeatedRecords: repeats.get(each.group) ?? null,
        estimatedRepeats: estimates.get(each.group) ?? null,
      }),
    )
    const mayExpire = trailing.has(record.mirrorTopic) && (row.retentionBytesAtRisk ?? 0) > 0
    const unread = own.filter(({ group }) => unknown.has(group))
    const warnings = [...warn({ record, all, offsets: own, foreign: left, unread, mayExpire }), ...(row.warnings ?? [])]
    // The list of split transactions begins at the recovery point, and a topic that it leaves out lacks earlier ones.
    const split = plan.givenUp &&
      row.splitTransactions && { splitTransactions: { ...row.splitTransactions, isComplete: false } }
    return { ...row, ...(groupOffsets && { groupOffsets, offsetSyncMs }), ...split, recovery, warnings }
  }
}

/** Warns of the groups that the link no longer syncs or rewinds, and of an option that has no effect. */
export function reportUnrewound(
  { desired, destination, runtime }: Context,
  link: LinkRecord,
  request: RecoveryRequest,
  plan: RecoveryPlan | undefined,
): RowReport {
  const configs = runtime(link.linkId)?.configs
  const syncs = configs?.must('consumer.offset.sync.enable')
  const isSynced = configs && syncs ? syncedGroups(configs) : () => false
  const isSkipped = (group: string, topic: string, partition: number): boolean => {
    const record = desired.mirror(link.linkId, topic)
    return isSynced(group) && (!holdsSourceLog(record) || isRewindable(destination, record, partition))
  }
  const topics = new Set(request.topics)
  const running = new Set(request.topics.filter(topic => desired.mirror(link.linkId, topic)?.state !== 'STOPPED'))
  const point = plan && { timeMs: plan.choice?.pointMs, heldBackBy: plan.heldBackBy }
  const ofTopics = uncoveredGroupWarnings(desired, link, { topics, point, isSkipped })
  return row => {
    if (!running.has(row.mirrorTopicName) || row.errorCode !== null) return row
    const isIgnored = request.useRecoveryPoint && !(syncs && row.recovery)
    const warnings = coded(
      'GROUPS_NOT_REWOUND',
      ofTopics.get(row.mirrorTopicName),
      isIgnored && `No group is rewound, because ${syncs ? `${REWIND_KEY} is 0` : 'the link does not sync offsets'}.`,
    )
    return warnings.length > 0 ? { ...row, warnings: [...warnings, ...(row.warnings ?? [])] } : row
  }
}

/** For a dry run, which is the last chance to name the topic in the link's properties. */
export function suggestProgressTopics(
  { desired, runtime }: Context,
  linkId: Uuid,
  topics: readonly string[],
): RowReport {
  const configs = runtime(linkId)?.configs
  const names = new Set(desired.mirrorsOf(linkId).flatMap(({ sourceTopic, mirrorTopic }) => [sourceTopic, mirrorTopic]))
  const unknown = configs?.must(PROGRESS_KEY).filter(name => !names.has(name)) ?? []
  const ofLink = unknown.length > 0 && `${PROGRESS_KEY} names topics that the link does not mirror: ${listed(unknown)}.`
  const named = new Set(topics)
  const left = desired
    .mirrorsOf(linkId)
    .flatMap(record =>
      configs && isFollowedProgress(configs, record) && !named.has(record.mirrorTopic) ? record.mirrorTopic : [],
    )
  const ofLeft =
    left.length > 0 &&
    `If the source still writes to the failed-over topics, these progress topics wait for ${REWIND_KEY}: ${listed(left)}.`
  return row => {
    const record = desired.mirror(linkId, row.mirrorTopicName)
    if (!configs || !record || row.errorCode !== null) return row
    return warned(row, coded('PROGRESS_TOPIC', progressTopicHint(configs, record.sourceTopic), ofLink, ofLeft))
  }
}

const previewed =
  (context: Context, { choice }: RecoveryPlan): Resumption =>
  ({ own }, record) => {
    const target = choice?.rewinds ? rewindTarget(own, choice.pointMs) : undefined
    if (!target || target === own.source) return undefined
    return Math.max(target.offset, partitionReportOf(context, record, own.partition)?.logStartOffset ?? 0)
  }

/** The stop has recorded what it committed. */
function recorded({ desired }: Context, linkId: Uuid): Resumption {
  const indexes = new WeakMap<readonly WrittenOffset[], Map<string, number>>()
  return ({ group, own }, { stopPoints }) => {
    const written = desired.groupOffsets(linkId, group)
    const index = indexes.get(written) ?? new Map(written.map(each => [placeText(each), each.offset]))
    indexes.set(written, index)
    const offset = index.get(placeText(own))
    // A group that was moved past the handover's markers resumes with the same record.
    const stopOffset = stopPoints.find(({ partition }) => partition === own.partition)?.stopOffset
    return offset === undefined ? undefined : Math.min(offset, stopOffset ?? offset)
  }
}

/** Null for a group with an unknown count. */
function sumByGroup<T extends SyncedOffset>(
  offsets: readonly T[],
  count: (offset: T) => number | null,
): Map<string, number | null> {
  const sums = new Map<string, number | null>()
  for (const offset of offsets) {
    const [before = 0, own] = [sums.get(offset.group), count(offset)]
    sums.set(offset.group, before === null || own === null ? null : before + own)
  }
  return sums
}

/** Undefined if the sync before the source's end offsets were read did not cover the group. */
function endAtSync(
  runtime: LinkRuntime | undefined,
  { topicId }: MirrorRecord,
  { group, own }: SyncedOffset,
): SourceEnd | undefined {
  const read = runtime?.groupStates.endsAtSync.get(topicId)
  const end = read?.ends[own.partition]
  const commitMs = runtime?.groupStates.of(group, placeText(own))?.commit.timeMs
  if (!runtime || !read || !end || commitMs === undefined) return undefined
  const isCovered = read.timeMs - commitMs < runtime.configs.must('consumer.offset.sync.ms')
  return isCovered ? { offset: end.offset, timeMs: read.timeMs } : undefined
}

/** What a failover leaves alone: the groups that have members here, and the offsets that a local client has committed. */
async function foreignGroups({ desired, destination, clock }: Context, linkId: Uuid, offsets: readonly SyncedOffset[]) {
  const read = new Set<string>()
  const inUse = new Set<string>()
  /** By group and partition. */
  const conflicts = new Map<string, number>()
  const readAll = (): Promise<void> =>
    inWaves([...Map.groupBy(offsets, ({ group }) => group)], async ([group, synced]) => {
      const found = synced[0] && (await kindOf(synced[0].latest).here(destination, group))
      if (found?.kind !== 'offsets') return
      read.add(group)
      if (found.hasMembers) inUse.add(group)
      const written = new Map(synced.map(({ own }) => [placeText(own), [own.offset, own.previousOffset]]))
      // A periodic sync can commit after the plan was made. It records each offset before it commits it.
      for (const now of desired.groupOffsets(linkId, group))
        written.get(placeText(now))?.push(now.offset, now.previousOffset)
      for (const here of found.offsets)
        if (written.get(placeText(here))?.includes(here.offset) === false)
          conflicts.set(`${group} ${placeText(here)}`, here.offset)
    })
  await withDeadline(clock, READ_MS, readAll).catch(() => {})
  return { inUse, conflicts, read }
}
