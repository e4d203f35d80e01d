/**
 * Computes the lag of mirrors per partition, from this node's metrics where it leads and from the leader's reports
 * elsewhere.
 */

import type { MirrorLagView } from '../api/engine-api.ts'
import type { PartitionReport } from '../api/node-api.ts'
import type { MirrorTopic } from '../mirror/mirror-topic.ts'
import { PartitionMetrics, type PartitionSample } from '../mirror/partition/partition-metrics.ts'
import { conditionOf, type RateLimit } from '../ports/index.ts'
import type { LinkRuntime } from '../runtime/link-runtime.ts'
import type { OperationContext } from '../runtime/operation-context.ts'
import { isFollowing, isStopping } from '../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import type { Backlog } from './catch-up.ts'
import type { PartitionFacts } from './mirror-health.ts'

/** A snapshot of a mirror's runtime state. */
export interface Live {
  readonly runtime: LinkRuntime | undefined
  /** The mirror's data path on this node, if it runs. */
  readonly topic: MirrorTopic | undefined
  /** Index = partition. */
  readonly partitions: readonly PartitionFacts[]
}

/** A cheaper snapshot for periodic passes. A lag of 0 in it can be a few seconds old. */
export interface Sample extends Omit<Live, 'partitions'> {
  readonly partitions: readonly { readonly report: PartitionSample | undefined }[]
}

export type LagParts = Pick<OperationContext, 'nodes' | 'destination' | 'clock' | 'runtime'>

/** This node's metrics for a partition that it leads, otherwise the leader's report. */
type LagMetrics = PartitionMetrics | PartitionReport

export function liveOf(context: LagParts, record: MirrorRecord): Live {
  const nowMs = context.clock.monotonicMs()
  const replication = knowsLeaders(context, record) ? context.destination.replication : undefined
  const partitions = currentMetrics(context, record).map((metrics, partition) => {
    const replicas = replication?.replicasOf(record.topicId, partition)
    return {
      replicas,
      report: metrics instanceof PartitionMetrics ? metrics.progressAt(nowMs) : metrics,
      leaderError: metrics ? undefined : context.nodes.reports.leaderError(record.topicId, replicas?.leader?.id),
    }
  })
  return { runtime: context.runtime(record.linkId), topic: runningTopic(context, record), partitions }
}

export function sampleOf(context: LagParts, record: MirrorRecord): Sample {
  const nowMs = context.clock.monotonicMs()
  const partitions = currentMetrics(context, record).map(metrics => ({
    report: metrics instanceof PartitionMetrics ? metrics.sampleAt(nowMs) : metrics,
  }))
  return { runtime: context.runtime(record.linkId), topic: runningTopic(context, record), partitions }
}

const knowsLeaders = ({ destination }: LagParts, { state }: MirrorRecord): boolean =>
  state !== 'STOPPED' && conditionOf(destination, 'STALE_METADATA') === undefined

function runningTopic(context: LagParts, { linkId, mirrorTopic, topicId }: MirrorRecord): MirrorTopic | undefined {
  const running = context.runtime(linkId)?.mirror(mirrorTopic)
  return running?.topicId === topicId ? running : undefined
}

/**
 * The metrics of each partition's current leader. A former leader would still show a lag of 0, and so would this node
 * while it cannot know whether it leads.
 */
function currentMetrics(context: LagParts, record: MirrorRecord): (LagMetrics | undefined)[] {
  if (!knowsLeaders(context, record)) return record.startOffsets.map(() => undefined)
  const own = runningTopic(context, record)?.metrics
  const { nodes, destination } = context
  const { topicId } = record
  return record.startOffsets.map((_, partition) => {
    if (destination.leads(topicId, partition)) return own?.[partition]
    const replicas = destination.replication?.replicasOf(topicId, partition)
    return nodes.reports.of(topicId, partition, replicas && (replicas.leader?.id ?? -1))
  })
}

/**
 * The last report of one partition, even from a former leader, or undefined if there is none. Stop points record it.
 */
export function partitionReportOf(
  context: LagParts,
  record: MirrorRecord,
  partition: number,
  options?: { readonly withWriters: boolean },
): PartitionReport | undefined {
  const { topicId } = record
  if (!context.destination.leads(topicId, partition)) return context.nodes.reports.of(topicId, partition)
  return runningTopic(context, record)?.metrics[partition]?.report(topicId, context.clock.monotonicMs(), options)
}

const reportOf = ({ clock }: LagParts, { topicId }: MirrorRecord, metrics: LagMetrics | undefined) =>
  metrics instanceof PartitionMetrics ? metrics.report(topicId, clock.monotonicMs()) : metrics

/** One row per partition, from its leader's report, or from the stop point if the mirror is stopped. */
export function lagViews(context: LagParts, record: MirrorRecord): MirrorLagView[] {
  return currentMetrics(context, record).map((metrics, partition) => {
    const failure = record.failures.find(failed => failed.partition === partition)
    const state = partitionState(record, failure !== undefined)
    const isLedHere = context.destination.leads(record.topicId, partition)
    const report = reportOf(context, record, metrics)
    if (!report) return { ...unknownLag(record, partition), state, reason: failure?.reason ?? null, isLedHere }
    const {
      topicId: _id,
      silentMs: _silent,
      reasonKind: _kind,
      unconfirmedMs: _unconfirmed,
      unreplicatedMs: _waited,
      limitedBy: _limit,
      sinceHeldBackMs: _held,
      traffic: _traffic,
      forwardingRefusal: _refusal,
      retentionRefusal: _retention,
      trailsLogStart: _trails,
      sourceLeaderEpoch: _epoch,
      recentWriters: _writers,
      commitBlocker,
      ...shown
    } = report
    return { ...shown, state, reason: failure?.reason ?? report.reason ?? commitBlocker ?? null, isLedHere }
  })
}

function unknownLag(
  { stopPoints }: MirrorRecord,
  partition: number,
): Omit<MirrorLagView, 'state' | 'reason' | 'isLedHere'> {
  const point = stopPoints.find(stop => stop.partition === partition)
  return {
    partition,
    lag: point?.lag ?? null,
    lagMs: null,
    lastSourceFetchOffset: point?.lastSourceFetchOffset ?? -1,
    logStartOffset: null,
    logEndOffset: null,
    sourceHighWatermark: null,
    sourceLastStableOffset: null,
    stableLag: null,
    mirroredBytes: 0,
    mirroredBatches: 0,
    lastFetchTimeMs: null,
  }
}

export interface LagSummary {
  readonly lagMax: number | null
  readonly lagTotal: number | null
  readonly lagMs: number | null
}

type PartitionLag = Pick<MirrorLagView, 'lag' | 'lagMs'> | undefined

/** A value is null if that of any partition is unknown, which includes source partitions that the mirror lacks. */
export function summarizeLag(partitions: readonly PartitionLag[], sourcePartitions = 0): LagSummary {
  const start = sourcePartitions > partitions.length ? null : 0
  let lagMax: number | null = start
  let lagTotal: number | null = start
  let lagMs: number | null = start
  for (const partition of partitions) {
    const lag = partition?.lag ?? null
    lagMax = largerOf(lagMax, lag)
    lagTotal = lagTotal === null || lag === null ? null : lagTotal + lag
    lagMs = largerOf(lagMs, partition?.lagMs ?? null)
  }
  return { lagMax, lagTotal, lagMs }
}

const largerOf = (a: number | null, b: number | null): number | null =>
  a === null || b === null ? null : Math.max(a, b)

export const liveLag = ({ partitions, topic }: Sample): LagSummary =>
  summarizeLag(
    partitions.map(({ report }) => report),
    topic?.sourcePartitions,
  )

/** The largest lag. Skips the unknown lag of a paused or failed mirror, which would hide the lag of the others. */
export function worstLag(
  mirrors: readonly { readonly lag: number | null; readonly isFollowing: boolean }[],
): number | null {
  const lags = mirrors.filter(({ lag, isFollowing }) => isFollowing || lag !== null).map(({ lag }) => lag)
  return lags.length === 0 ? null : lags.reduce(largerOf)
}

/** A partition with a smaller time lag is keeping up with live traffic. */
const BEHIND_MS = 5000

export interface LagReading extends Backlog {
  /** The largest partition lag. */
  readonly lagMax: number | null
  /** NaN while the leader of a partition does not report. */
  readonly mirroredBytes: number
  /** The mirror's own state allows fetching. */
  readonly isFollowing: boolean
}

/** Sums up a mirror's partitions without building their views, because it runs periodically for all of them. */
export function readLag(record: MirrorRecord, live: Sample): LagReading {
  const { runtime, partitions } = live
  const follows = isFollowing(record)
  let isStalled = !follows || runtime?.health.state !== 'ACTIVE' || runtime.configs.must('cluster.link.paused')
  let mirroredBytes = 0
  let isBehind = false
  let limitedBy: RateLimit | undefined
  for (const { report } of partitions) {
    mirroredBytes += report?.mirroredBytes ?? Number.NaN
    if (!report?.lag) continue
    // The time lag is null until the partition has caught up once.
    if (report.lagMs === null || report.lagMs >= BEHIND_MS) {
      isBehind = true
      limitedBy ??= report.limitedBy
    }
    isStalled ||= report.silentMs !== null
  }
  const { lagTotal: lag, lagMax } = liveLag(live)
  return {
    lag,
    lagMax,
    mirroredBytes,
    partitions: partitions.length,
    isBehind,
    isStalled,
    limitedBy,
    isFollowing: follows,
  }
}

export function partitionState(record: MirrorRecord, failed: boolean): MirrorLagView['state'] {
  if (record.state === 'STOPPED') return 'STOPPED'
  if (failed) return 'FAILED'
  if (isStopping(record)) return 'PENDING'
  const state = record.state === 'FAILED' ? (record.failedFrom ?? 'ACTIVE') : record.state
  return state === 'ACTIVE' || state === 'PAUSED' ? state : 'PENDING'
}
