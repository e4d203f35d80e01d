/** Reports the recovery point of a failover or its dry run: what each group repeats, and what may be lost. */
import { durationText } from '../../../core/duration-text.ts'
import { listed } from '../../../core/listed.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { AlterMirrorRow, GroupOffsetAge } from '../../api/engine-api.ts'
import { progressTopicHint, REWIND_KEY } from '../../config/recovery-configs.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import { withDeadline } from '../../state/deadline.ts'
import { commitAt, rewindTarget } from '../../state/earlier-commits.ts'
import type { WrittenOffset } from '../../state/records/group-offsets-record.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { kindOf } from '../../tasks/groups/group-kinds.ts'
import { inWaves } from '../../tasks/groups/group-waves.ts'
import { placeText } from '../../tasks/groups/plan-group.ts'
import { lastSkipMs } from '../../tasks/recovery/recovery-points.ts'
import { isNewerThan } from '../../tasks/recovery/round-list.ts'
import { partitionReportOf } from '../../views/lag-view.ts'
import { NAMED_TOPICS_MAX } from '../../views/recovery-view.ts'
import type { RecoveryPlan, SyncedOffset } from './plan-recovery.ts'

type Context = Pick<OperationContext, 'desired' | 'destination' | 'clock' | 'runtime' | 'nodes'>

type RowReport = (row: AlterMirrorRow) => AlterMirrorRow

/** Where a group resumes in one partition. Undefined if it stays at its latest commit. */
type Resumption = (offset: SyncedOffset, record: MirrorRecord) => number | undefined

/** A group coordinator that has not responded by then is left out. */
const READ_MS = 400

/** In these states, the link does not set where the group resumes. */
const FOREIGN_STATES: ReadonlySet<string> = new Set(['CONFLICT', 'IN_USE', 'OTHER_TYPE'])

/** The result takes a row that already lists its groups. */
export async function reportRecovery(context: Context, linkId: Uuid, plan: RecoveryPlan): Promise<RowReport> {
  const { request, choice, heldBackBy, offsets } = plan
  const isUncovered = ({ latest }: SyncedOffset): boolean => latest.sinceMs >= (choice?.pointMs ?? 0)
  const inUse = await groupsInUse(context, choice?.rewinds ? offsets.filter(isUncovered) : [])
  const resumption = request.previews ? previewed(context, plan) : recorded(context, linkId)
  const byTopic = Map.groupBy(offsets, ({ own }) => own.topic)
  const warn = warner(plan)
  const recovery = {
    timeMs: choice?.pointMs ?? null,
    isUsed: choice?.rewinds ?? false,
    heldBackBy: heldBackBy.slice(0, NAMED_TOPICS_MAX),
  }
  return row => {
    const record = context.desired.mirror(linkId, row.mirrorTopicName)
    if (!record || row.errorCode !== null) return row
    const foreign = new Set(row.groupOffsets?.filter(({ state }) => FOREIGN_STATES.has(state)).map(each => each.group))
    const own = (byTopic.get(row.mirrorTopicName) ?? []).filter(({ group }) => !inUse.has(group) && !foreign.has(group))
    const repeats = repeatsByGroup(row, own, offset => resumption(offset, record))
    const groupOffsets = row.groupOffsets?.map(
      (each): GroupOffsetAge => ({
        ...each,
        ...(inUse.has(each.group) && { state: 'IN_USE', reason: 'the group has active members on this cluster' }),
        repeatedRecords: repeats.get(each.group) ?? null,
      }),
    )
    const warnings = [...(row.warnings ?? []), ...warn(record, own.filter(isUncovered))]
    return { ...row, ...(groupOffsets && { groupOffsets }), recovery, warnings }
  }
}

/** For a dry run, which is the last chance to name the topic in the link's properties. */
export function suggestProgressTopics({ desired, runtime }: Context, linkId: Uuid): RowReport {
  return row => {
    const [configs, record] = [runtime(linkId)?.configs, desired.mirror(linkId, row.mirrorTopicName)]
    const hint = configs && record && row.errorCode === null && progressTopicHint(configs, record.sourceTopic)
    return hint ? { ...row, warnings: [...(row.warnings ?? []), hint] } : row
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
  return ({ group, own }) => {
    const written = desired.groupOffsets(linkId, group)
    const index = indexes.get(written) ?? new Map(written.map(each => [placeText(each), each.offset]))
    indexes.set(written, index)
    return index.get(placeText(own))
  }
}

function repeatsByGroup(
  { partitions }: AlterMirrorRow,
  offsets: readonly SyncedOffset[],
  resumption: (offset: SyncedOffset) => number | undefined,
): Map<string, number> {
  const ends = new Map(partitions.map(({ partition, stopOffset, endOffset }) => [partition, stopOffset ?? endOffset]))
  const repeats = new Map<string, number>()
  for (const offset of offsets) {
    const { group, own, latest } = offset
    const committed = Math.min(latest.offset, ends.get(own.partition) ?? latest.offset)
    repeats.set(group, (repeats.get(group) ?? 0) + Math.max(0, committed - (resumption(offset) ?? committed)))
  }
  return repeats
}

/** The groups that have members here, which a failover leaves alone. */
async function groupsInUse({ destination, clock }: Context, offsets: readonly SyncedOffset[]): Promise<Set<string>> {
  const inUse = new Set<string>()
  const kinds = new Map(offsets.map(({ group, latest }) => [group, kindOf(latest)]))
  const readAll = (): Promise<void> =>
    inWaves([...kinds], async ([group, kind]) => {
      const found = await kind.here(destination, group)
      if (found.kind === 'offsets' && found.hasMembers) inUse.add(group)
    })
  await withDeadline(clock, READ_MS, readAll).catch(() => {})
  return inUse
}

const RISK = 'Output for records that the groups have committed may be missing, and is not produced again.'

/** The result takes a topic's offsets whose latest commit is newer than the recovery point. */
function warner(plan: RecoveryPlan): (record: MirrorRecord, uncovered: readonly SyncedOffset[]) => string[] {
  const { choice, heldBackBy, mirrors } = plan
  const cause =
    heldBackBy.length > 0
      ? `These mirrors lack records that were written before the latest commits: ${listed(heldBackBy)}.`
      : "The source's end offsets were not read after the latest commits."
  if (!choice?.rewinds) return (_, uncovered) => (uncovered.length > 0 ? [latestWarning(plan, cause)] : [])
  const { pointMs } = choice
  const newer = mirrors.flatMap(each => (isNewerThan(each, pointMs) ? each.mirrorTopic : []))
  const time = new Date(pointMs).toISOString().replace(/\.\d+Z$/, 'Z')
  return (record, uncovered) => {
    if (uncovered.length === 0) return []
    const unknown = new Set(uncovered.flatMap(({ group, own }) => (commitAt(own, pointMs) ? [] : group)))
    const gaps = [
      unknown.size > 0 &&
        `The link does not know where these groups were at that time: ${listed([...unknown].sort())}.`,
      newer.length > 0 && `These mirrors are newer than the recovery point: ${listed(newer)}.`,
      (lastSkipMs(record) ?? 0) >= pointMs && `The source has deleted records of ${record.mirrorTopic} since then.`,
    ].filter(Boolean)
    return [
      `Groups resume from the recovery point of ${time}, and repeat later records. ${cause}`,
      ...(gaps.length > 0 ? [`${gaps.join(' ')} ${RISK}`] : []),
    ]
  }
}

function latestWarning({ request, choice, rewindMs }: RecoveryPlan, cause: string): string {
  if (!choice) return `Groups keep their latest offsets, because there is no recovery point. ${cause} ${RISK}`
  if (request.useLatestOffsets) return `Groups keep their latest offsets, as requested. ${cause} ${RISK}`
  const remedy = request.previews ? ' To repeat those records, add --use-recovery-point (use_recovery_point).' : ''
  return (
    `Groups keep their latest offsets, because the recovery point is ${durationText(rewindMs)} older, ` +
    `which exceeds ${REWIND_KEY}. ${cause} ${RISK}${remedy}`
  )
}
