/** Group offsets as REST shows them. A row is SYNCED only while the sync keeps confirming it. */
import type { GroupOffsetView } from '../api/engine-api.ts'
import type { LinkRuntime } from '../runtime/link-runtime.ts'
import { type OperationContext, requireLink } from '../runtime/operation-context.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import { followsSource } from '../state/records/mirror-topic-state.ts'
import type { GroupOffsetStatus, GroupSyncStates } from '../tasks/groups/group-sync-states.ts'
import { hasFailed } from '../tasks/groups/synced-topics.ts'

/** A row is stale after two sync periods plus this time for the rounds themselves. */
const ROUND_ALLOWANCE_MS = 10_000

/** Sorted by group, topic and partition. Throws LINK_NOT_FOUND. */
export function groupOffsetViews(
  context: Pick<OperationContext, 'desired' | 'clock' | 'runtime'>,
  link: string,
): GroupOffsetView[] {
  const { linkId } = requireLink(context, link)
  const runtime = context.runtime(linkId)
  if (!runtime) return []
  const nowMs = context.clock.nowMs()
  const views = runtime.groupStates.all().flatMap((row): GroupOffsetView[] => {
    const view = recordedView(row, nowMs, runtime.groupStates)
    const isLocal = row.topicType === 'LOCAL_MIRROR'
    const mirror = isLocal ? context.desired.mirror(linkId, row.topic) : undefined
    if (isLocal && !mirror) return []
    if (mirror?.state === 'STOPPED') return [{ ...view, state: 'STOPPED', reason: 'the topic is no longer a mirror' }]
    if (row.state !== 'SYNCED') return [view]
    const reason = (mirror && mirrorProblem(mirror, row.partition)) ?? syncProblem(runtime, row, nowMs)
    return [reason === undefined ? view : { ...view, state: 'STALE', reason }]
  })
  return views.sort((a, b) => compare(a.group, b.group) || compare(a.topic, b.topic) || a.partition - b.partition)
}

/** The row as the last round left it, with the problem of the group's configs. */
export function recordedView(
  status: GroupOffsetStatus,
  nowMs: number,
  { configs }: Pick<GroupSyncStates, 'configs'>,
): GroupOffsetView {
  const {
    commit,
    readProblem: _,
    rewind: __,
    confirmedTimeMs,
    syncedOffset: written = null,
    syncedTimeMs = null,
    reason = null,
    ...row
  } = status
  const ageMs = confirmedTimeMs === undefined ? null : Math.max(0, nowMs - confirmedTimeMs)
  // The link writes nothing if a client here has committed the same offset.
  const syncedOffset = written !== null && row.state === 'SYNCED' ? commit.offset : written
  const view = { ...row, sourceOffset: commit.offset, syncedOffset, syncedTimeMs, ageMs, reason }
  const problem = row.state === 'SYNCED' && row.topicType === 'LOCAL_MIRROR' ? configs.problemOf(row.group) : undefined
  return problem ? { ...view, state: problem.changesDelivery ? 'INCOMPLETE' : 'SYNCED', reason: problem.reason } : view
}

function mirrorProblem(mirror: MirrorRecord, partition: number): string | undefined {
  if (hasFailed(mirror, partition)) return 'the mirror partition has failed'
  const state = mirror.held ? 'PAUSED' : (mirror.failedFrom ?? mirror.state)
  return followsSource(state) ? undefined : `the mirror is ${state}`
}

function syncProblem({ configs, health }: LinkRuntime, row: GroupOffsetStatus, nowMs: number): string | undefined {
  if (configs.must('cluster.link.paused')) return 'the link is PAUSED'
  if (health.state !== 'ACTIVE') return `the link is ${health.state}`
  const isOverdue = nowMs - row.commit.timeMs > 2 * configs.must('consumer.offset.sync.ms') + ROUND_ALLOWANCE_MS
  return row.readProblem ?? (isOverdue ? 'the sync is overdue' : undefined)
}

const compare = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0)
