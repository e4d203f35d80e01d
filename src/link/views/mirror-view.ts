/** Describes mirror topics for REST, from their records and a snapshot of their metrics. */

import type { Uuid } from '../../core/uuid.ts'
import { healthReasons } from '../../core/vocabulary/health-reasons.ts'
import { mirrorActions } from '../../core/vocabulary/mirror-actions.ts'
import { coded, warned } from '../../core/vocabulary/warnings.ts'
import type {
  AlterMirrorRow,
  LinkView,
  MirrorHistoryEntry,
  MirrorStatus,
  MirrorView,
  ReversalView,
} from '../api/engine-api.ts'
import { retentionText } from '../config/mirror-retention.ts'
import { conditionOf } from '../ports/index.ts'
import type { LinkRuntime } from '../runtime/link-runtime.ts'
import type { OperationContext } from '../runtime/operation-context.ts'
import { isFollowing, isStopping, phaseOf } from '../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import { allowedActionsOf } from '../state/transition.ts'
import { peerReversal } from '../tasks/reversal/reversal-parts.ts'
import { runningCutoverText } from './cutover-view.ts'
import { type HealthParts, healthOf, pendingReason } from './health-facts.ts'
import {
  type LagSummary,
  type Live,
  lagViews,
  liveLag,
  liveOf,
  partitionState,
  type Sample,
  sampleOf,
  summarizeLag,
  worstLag,
} from './lag-view.ts'
import { splitTransactionsOf } from './recovery-view.ts'
import { isInRetryWindow, retryWindowNotice } from './retry-window-view.ts'
import { deleteRetentionRatio } from './tombstone-risk.ts'
import { produceTraffic } from './traffic-view.ts'

export type ViewParts = HealthParts & Pick<OperationContext, 'throttledCreations' | 'credentialsError' | 'topicConfigs'>

export function mirrorView(context: ViewParts, record: MirrorRecord): MirrorView {
  const live = liveOf(context, record)
  const { topic } = live
  const lags = lagViews(context, record)
  const firstFailure = record.failures[0]
  const traffic = produceTraffic(context, record, live)
  const retention = record.state === 'STOPPED' ? undefined : context.topicConfigs.retentionOf(record)
  const fenceWarning = record.state === 'STOPPED' ? undefined : context.destination.fence?.weakness(record.mirrorTopic)
  return {
    ...shownMirror(context, record, live),
    sourceTopicName: record.sourceTopic,
    isTopicDeleted: record.state === 'STOPPED' && !context.destination.topicById(record.topicId),
    numPartitions: record.startOffsets.length,
    lags,
    error: record.state === 'FAILED' ? (firstFailure?.error ?? 'UNKNOWN') : 'NO_ERROR',
    held: record.held,
    stateTimeMs: record.stateTimeMs,
    ...summarizeLag(lags, topic?.sourcePartitions),
    deleteRetentionRatio: deleteRetentionRatio(context, record, live),
    ...(traffic && { traffic }),
    ...(fenceWarning !== undefined && { fenceWarning }),
    ...(retention && {
      retention: {
        ...retention,
        ownConfigs: context.topicConfigs.ownRetentionOf(record),
        description: retentionText(retention),
      },
    }),
    ...actionsOf(context, record),
    stateTransitionErrors: record.state === 'PENDING_STOPPED' ? [...(topic?.promotion?.errors ?? [])] : [],
    stopPoints: record.stopPoints.map(({ partition, stopOffset, lastSourceEpoch, timeMs }) => ({
      partition,
      stopOffset,
      lastSourceEpoch: lastSourceEpoch ?? null,
      stopTimeMs: timeMs,
    })),
    ...splitTransactionsOf(record.stopPoints),
    stranded: context.runtime(record.linkId)?.stranded.of(record) ?? null,
    reversal: reversalView(record, context.runtime(record.linkId)),
  }
}

/** Omits what needs the other half of a link where there is none. */
function actionsOf({ desired }: ViewParts, record: MirrorRecord): Pick<MirrorView, 'allowedActions'> {
  if (isStopping(record)) return { allowedActions: ['failover', 'delete'] }
  // The repair of a failed mirror works on any link.
  const lacksPeer = record.state !== 'FAILED' && desired.link(record.linkId)?.mode !== 'BIDIRECTIONAL'
  const allowedActions = allowedActionsOf(record).filter(
    action => action === 'delete' || !(lacksPeer && mirrorActions[action].bidirectional),
  )
  return { allowedActions }
}

/** Sorted by name. An undefined `linkId` or `status` matches all. */
export function mirrorViews(
  context: ViewParts,
  { linkId, status }: { readonly linkId: Uuid | undefined; readonly status: string | undefined },
): MirrorView[] {
  const { desired } = context
  const wanted = status?.toUpperCase()
  return (linkId === undefined ? [...desired.mirrors()] : desired.mirrorsOf(linkId))
    .map(record => mirrorView(context, record))
    .filter(view => wanted === undefined || view.status === wanted)
    .sort((a, b) => (a.mirrorTopicName < b.mirrorTopicName ? -1 : 1))
}

/** The names of the mirrors whose status is ACTIVE, without the cost of their views. */
export const activeMirrorNames = (context: ViewParts): string[] =>
  [...context.desired.mirrors()]
    .filter(record => statusOf(record, sampleOf(context, record)) === 'ACTIVE')
    .map(({ mirrorTopic }) => mirrorTopic)

type ShownMirror = Pick<MirrorView, 'linkName' | 'mirrorTopicName' | 'status' | 'reason' | 'health'>

/** The summary of a mirror that link views and events use. */
export interface MirrorRow extends ShownMirror, LagSummary {
  readonly linkId: Uuid
  readonly mirroredBytes: number
  readonly isFollowing: boolean
}

export function mirrorRow(context: ViewParts, record: MirrorRecord): MirrorRow {
  const live = liveOf(context, record)
  return {
    ...shownMirror(context, record, live),
    ...liveLag(live),
    linkId: record.linkId,
    mirroredBytes: live.partitions.reduce((sum, { report }) => sum + (report?.mirroredBytes ?? 0), 0),
    isFollowing: isFollowing(record),
  }
}

function shownMirror(context: ViewParts, record: MirrorRecord, live: Live): ShownMirror {
  const health = healthOf(context, record, live)
  const status = statusOf(record, live)
  return {
    linkName: context.desired.link(record.linkId)?.name ?? record.linkId,
    mirrorTopicName: record.mirrorTopic,
    status,
    reason: reasonOf(context, record, live, { status, health }),
    health,
  }
}

/** Adds the mirror's health, and a cutover that covers it, to the row of a dry run. */
export function withHealth(context: ViewParts, linkName: string, row: AlterMirrorRow): AlterMirrorRow {
  const link = context.desired.linkByName(linkName)
  const record = link && context.desired.mirror(link.linkId, row.mirrorTopicName)
  if (record) {
    const cutover = runningCutoverText(link.cutover, row.mirrorTopicName)
    const health = healthOf(context, record, liveOf(context, record))
    return warned({ ...row, health }, coded('ACTION_PENDING', cutover))
  }
  // A topic that is to be restored has no health yet.
  const blocker = conditionOf(context.destination, 'LINK_STATE_BLOCKED')
  return warned(row, coded('ACTION_PENDING', blocker && `The action cannot be recorded: ${blocker}.`))
}

/** Newest entry first. */
export const historyView = ({ history }: MirrorRecord): MirrorHistoryEntry[] =>
  history.map((entry, index) => ({ ...entry, previousState: history[index - 1]?.state ?? null })).reverse()

const categories = {
  ACTIVE: 'ACTIVE',
  PAUSED: 'PAUSED',
  FAILED: 'IN_ERROR',
  STOPPED: 'NOT_APPLICABLE',
  PENDING: 'PENDING',
}

/** Counts the partitions of a link per LinkCategory. */
export function categoryCounts(mirrors: readonly MirrorRecord[]): LinkView['categoryCounts'] {
  const counts = new Map<string, number>()
  for (const record of mirrors)
    for (const partition of record.startOffsets.keys()) {
      const failed = record.failures.some(failure => failure.partition === partition)
      const category = categories[partitionState(record, failed)]
      counts.set(category, (counts.get(category) ?? 0) + 1)
    }
  return [...counts].map(([category, count]) => ({ category, count }))
}

const PROBLEMS_MAX = 5

type MirrorSummary = Pick<
  LinkView,
  'lagMax' | 'lagMsMax' | 'activeLag' | 'mirroredBytes' | 'mirrorCounts' | 'troubledMirrors' | 'mirrorProblems'
>

/** Sums up the mirrors of a link. */
export function linkMetrics(rows: readonly MirrorRow[]): MirrorSummary {
  const mirrorProblems: LinkView['mirrorProblems'][number][] = []
  const counts = new Map<MirrorStatus, number>()
  let troubledMirrors = 0
  for (const { mirrorTopicName: topic, status, reason } of rows) {
    counts.set(status, (counts.get(status) ?? 0) + 1)
    if (reason === null || !['ACTIVE', 'FAILED', 'SOURCE_UNAVAILABLE'].includes(status)) continue
    if (status === 'ACTIVE') troubledMirrors++
    if (mirrorProblems.filter(problem => problem.status === status).length < PROBLEMS_MAX)
      mirrorProblems.push({ topic, status, reason })
  }
  const lagsOf = (some: typeof rows) => ({
    lagMax: worstLag(some.map(({ lagMax: lag, isFollowing }) => ({ lag, isFollowing }))),
    lagMsMax: worstLag(some.map(({ lagMs: lag, isFollowing }) => ({ lag, isFollowing }))),
  })
  const following = rows.filter(row => row.isFollowing)
  const hasHalted = counts.has('FAILED') || counts.has('PAUSED')
  return {
    ...lagsOf(rows),
    ...(hasHalted && following.length > 0 && { activeLag: lagsOf(following) }),
    mirroredBytes: rows.reduce((sum, row) => sum + row.mirroredBytes, 0),
    mirrorCounts: [...counts].map(([status, count]) => ({ status, count })),
    troubledMirrors,
    mirrorProblems,
  }
}

/** The recorded state, except that ACTIVE is replaced while the link is paused or failed, or the source unavailable. */
function statusOf(record: MirrorRecord, { runtime, partitions }: Sample): MirrorStatus {
  if (phaseOf(record) !== 'mirroring' || !runtime) return record.state
  if (runtime.configs.must('cluster.link.paused')) return 'LINK_PAUSED'
  if (runtime.health.state === 'FAILED') return 'LINK_FAILED'
  const limitMs = runtime.configs.must('availability.check.ms')
  const silent = partitions.some(({ report }) => (report?.silentMs ?? -1) >= limitMs)
  return runtime.health.state === 'UNAVAILABLE' || silent ? 'SOURCE_UNAVAILABLE' : record.state
}

/** The released field `reason`: why the mirror is in its state, or what keeps an active one from mirroring. */
function reasonOf(
  { desired }: ViewParts,
  record: MirrorRecord,
  live: Live,
  { status, health: { reasons } }: Pick<MirrorView, 'status' | 'health'>,
): string | null {
  const isActive = phaseOf(record) === 'mirroring'
  const ofLink = status === 'ACTIVE' ? undefined : live.runtime?.health.message
  const cause = isActive
    ? (ofLink ?? reasons.find(({ code }) => !healthReasons[code].isAdvisory)?.message)
    : pendingReason(record, live)
  const risk = reasons.find(({ code }) => code === 'TOMBSTONES_AT_RISK')?.message
  const notice = isInRetryWindow(record) && retryWindowNotice(desired, record.linkId, [record.mirrorTopic])
  return [cause, risk, notice].filter(text => typeof text === 'string').join('; ') || null
}

/** Describes a mirror's reverse, with the last status read from the peer. */
export function reversalView(record: MirrorRecord, runtime: LinkRuntime | undefined): ReversalView | null {
  const { reversal, linkId, mirrorTopic, sourceTopicId } = record
  if (!reversal) return null
  const view = runtime?.status?.latest
  const contents = view?.kind === 'read' || view?.kind === 'failed' ? view.contents : undefined
  const source = contents && peerReversal(contents, record)
  const isMirror = isOldMirror(record)
  return {
    role: isMirror ? 'MIRROR' : 'SOURCE',
    peerStatus: contents
      ? (contents.mirrorOf(linkId, { mirrorTopic, topicId: sourceTopicId })?.state ?? null)
      : 'UNKNOWN',
    peerReason: source && source.reason !== '' ? source.reason : null,
    readOnlyMs: reversal.windowMs ?? null,
    abortedTransactions: reversal.abortedTransactions || (isMirror && source?.abortedTransactions) || 0,
  }
}

function isOldMirror({ state, reversal, failedFrom }: MirrorRecord): boolean {
  if (state === 'FAILED') return failedFrom === 'PENDING_SYNCHRONIZE' || failedFrom === 'PENDING_STOPPED'
  return state === 'PENDING_SYNCHRONIZE' || state === 'PENDING_STOPPED' || (state === 'STOPPED' && !reversal?.withdrawn)
}
