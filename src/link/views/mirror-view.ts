/** Mirror topics as REST shows them, from records and live figures of one moment; called by the engine. */

import { mirrorActions } from '../../core/mirror-actions.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { LinkView, MirrorHistoryEntry, MirrorStatus, MirrorView, ReversalView } from '../api/engine-api.ts'
import type { MirrorTopic } from '../mirror/mirror-topic.ts'
import type { LinkRuntime } from '../runtime/link-runtime.ts'
import type { OperationContext } from '../runtime/operation-context.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import { verbsOf } from '../state/transition.ts'
import { peerReversal } from '../tasks/reversal/reversal-parts.ts'
import { loopMessage } from '../tasks/topics/chain-check.ts'
import { copyFigures, type Live, lagViews, liveOf, partitionState } from './lag-view.ts'
import { deleteRetentionRatio, withTombstoneRisk } from './tombstone-risk.ts'

export type ViewParts = Pick<OperationContext, 'desired' | 'destination' | 'chains' | 'nodes' | 'clock' | 'runtime'>

export function mirrorView(context: ViewParts, record: MirrorRecord): MirrorView {
  const { topic } = liveOf(context, record)
  const lags = lagViews(context, record)
  const known = lags.flatMap(({ lagMs }) => (lagMs === null ? [] : [lagMs]))
  const firstFailure = record.failures[0]
  return {
    ...shownMirror(context, record),
    sourceTopicName: record.sourceTopic,
    isTopicDeleted: record.state === 'STOPPED' && !context.destination.topicById(record.topicId),
    numPartitions: record.startOffsets.length,
    lags,
    error: record.state === 'FAILED' ? (firstFailure?.error ?? 'UNKNOWN') : 'NO_ERROR',
    held: record.held,
    stateTimeMs: record.stateTimeMs,
    lagMs: known.length > 0 && known.length === lags.length ? Math.max(...known) : null,
    deleteRetentionRatio: deleteRetentionRatio(context, record),
    allowedActions: record.stopping === undefined ? actionsOf(context, record) : ['failover', 'delete'],
    stateTransitionErrors: record.state === 'PENDING_STOPPED' ? [...(topic?.promotion?.errors ?? [])] : [],
    stopPoints: record.stopPoints.map(({ partition, stopOffset, lastSourceEpoch, timeMs }) => ({
      partition,
      stopOffset,
      lastSourceEpoch: lastSourceEpoch ?? null,
      stopTimeMs: timeMs,
    })),
    stranded: context.runtime(record.linkId)?.stranded.of(record) ?? null,
    reversal: reversalView(record, context.runtime(record.linkId)),
  }
}

/** What needs the other half of a link is not offered where there is none. */
function actionsOf({ desired }: ViewParts, record: MirrorRecord): string[] {
  // The repair of a failed mirror works on any link.
  if (record.state === 'FAILED') return verbsOf(record)
  const isOneWay = desired.link(record.linkId)?.mode !== 'BIDIRECTIONAL'
  return verbsOf(record).filter(verb => verb === 'delete' || !(isOneWay && mirrorActions[verb].bidirectional))
}

/** Sorted by name; of all links and in every status where none is given. */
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

/** Nothing new comes to a mirror in a loop, which nothing else would say. */
function loopReason({ chains }: ViewParts, record: MirrorRecord): string | null {
  const chain = chains.of(record)
  return record.state === 'ACTIVE' && chain.isLoop ? loopMessage(record.mirrorTopic, chain) : null
}

/** What is shown of a mirror instead of all of it. */
export function shownMirror(
  context: ViewParts,
  record: MirrorRecord,
): Pick<MirrorView, 'linkName' | 'mirrorTopicName' | 'status' | 'reason'> {
  const live = liveOf(context, record)
  const status = statusOf(record, live)
  return {
    linkName: context.desired.link(record.linkId)?.name ?? record.linkId,
    mirrorTopicName: record.mirrorTopic,
    status,
    reason: withTombstoneRisk(context, record, reasonOf(record, { status, ...live }) ?? loopReason(context, record)),
  }
}

/** The newest first. */
export const historyView = ({ history }: MirrorRecord): MirrorHistoryEntry[] =>
  history.map((entry, index) => ({ ...entry, previousState: history[index - 1]?.state ?? null })).reverse()

const categories = {
  ACTIVE: 'ACTIVE',
  PAUSED: 'PAUSED',
  FAILED: 'IN_ERROR',
  STOPPED: 'NOT_APPLICABLE',
  PENDING: 'PENDING',
}

/** How many partitions of a link are in which LinkCategory. */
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

/** Of mirrors that follow their sources: the largest lags (null = not known of any), what they have copied; and how many are how. */
export function linkFigures(
  context: ViewParts,
  mirrors: readonly MirrorRecord[],
): Pick<LinkView, 'lagMax' | 'lagMsMax' | 'mirroredBytes' | 'mirrorCounts' | 'troubledMirrors' | 'mirrorProblems'> {
  const mirrorProblems: LinkView['mirrorProblems'][number][] = []
  const counts = new Map<MirrorStatus, number>()
  let troubledMirrors = 0
  for (const record of mirrors) {
    const { status, reason } = shownMirror(context, record)
    counts.set(status, (counts.get(status) ?? 0) + 1)
    if (reason === null || !['ACTIVE', 'FAILED', 'SOURCE_UNAVAILABLE'].includes(status)) continue
    if (status === 'ACTIVE') troubledMirrors++
    if (mirrorProblems.filter(problem => problem.status === status).length < PROBLEMS_MAX)
      mirrorProblems.push({ topic: record.mirrorTopic, status, reason })
  }
  const mirrorCounts = [...counts].map(([status, count]) => ({ status, count }))
  return { ...copyFigures(context, mirrors), mirrorCounts, troubledMirrors, mirrorProblems }
}

/** ACTIVE is replaced while the link or the source is not. */
function statusOf(record: MirrorRecord, { runtime, troubles }: Live): MirrorStatus {
  if (record.state !== 'ACTIVE' || record.stopping !== undefined || !runtime) return record.state
  if (runtime.configs.must('cluster.link.paused')) return 'LINK_PAUSED'
  if (runtime.health.state === 'FAILED') return 'LINK_FAILED'
  const limitMs = runtime.configs.must('availability.check.ms')
  const silent = troubles.some(({ silentMs }) => silentMs !== null && silentMs >= limitMs)
  return runtime.health.state === 'UNAVAILABLE' || silent ? 'SOURCE_UNAVAILABLE' : record.state
}

function reasonOf(
  record: MirrorRecord,
  { runtime, topic, troubles, status }: Live & { status: MirrorStatus },
): string | null {
  if (record.state === 'PENDING_STOPPED' && record.stopping === undefined) return promotionReason(record, topic)
  if (record.state !== 'ACTIVE' || record.stopping !== undefined) return record.reason ?? null
  const trouble = troubles.find(({ reason }) => reason !== null)?.reason
  return (status === 'ACTIVE' ? trouble : (runtime?.health.message ?? trouble)) ?? null
}

/** What a promote waits for; the first thing of many. */
function promotionReason({ reason }: MirrorRecord, topic: MirrorTopic | undefined): string | null {
  const { waiting = [], errors = [] } = topic?.promotion ?? {}
  const partition = waiting.findIndex(text => text !== undefined)
  if (partition >= 0) return `waiting for partition ${partition}: ${waiting[partition]}`
  return errors[0] === undefined ? (reason ?? null) : `waiting: ${errors[0].message}`
}

/** How a topic that changes roles is shown: with what is known of its counterpart. Called by the view of mirrors. */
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
