/**
 * The first part of a failover. It reads from the source what would otherwise be lost, chooses the recovery point, and
 * collects everything else that a restart would forget. A source that does not respond delays it only briefly.
 */
import { listed } from '../../../../core/listed.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import { coded } from '../../../../core/vocabulary/warnings.ts'
import { uncommittedWarnings } from '../../../consistency/uncommitted-starts.ts'
import type { OperationContext } from '../../../runtime/operation-context.ts'
import type { FailoverRecord, PlannedPartition, PlannedSet } from '../../../state/records/failover-record.ts'
import type { LinkRecord } from '../../../state/records/link-record.ts'
import type { MirrorRecord } from '../../../state/records/mirror-record.ts'
import type { OffsetPreviews, RecoveryRequest } from '../../../tasks/groups/choose-point.ts'
import { clearedOffsetWarnings } from '../../../tasks/groups/cleared-offsets.ts'
import { partitionReportOf } from '../../../views/lag-view.ts'
import type { AlterMirrorsRequest } from '../../mirrors/mirror-request.ts'
import { leftBehindByFailover } from '../../mirrors/topics-left-behind.ts'
import { splitWritersOf } from '../../stop/split-transactions.ts'
import type { StopContext } from '../../stop/stop-mirror.ts'
import { keepsRetention, readSourceRetention } from '../../stop/stop-retention.ts'
import { repeatEstimator } from './estimate-repeats.ts'
import { type FinalSync, lastSync, previewOffsetsForFailover, syncOffsetsForFailover } from './final-offset-sync.ts'
import { findOmittedPartitions } from './omitted-partitions.ts'
import { planRecovery, type RecoveryPlan } from './plan-recovery.ts'
import { planSets } from './plan-sets.ts'
import { type MirrorWarnings, schemaFindings, suggestProgressTopics, unrewoundWarnings } from './plan-warnings.ts'
import { selectedCreations } from './unfinished-creations.ts'

type Context = StopContext & Pick<OperationContext, 'throttledCreations'>

export interface FailoverPlan {
  /** The mirrors that existed when the plan was complete, by topic. */
  readonly mirrors: ReadonlyMap<string, FailoverRecord>
  readonly previews: OffsetPreviews | undefined
}

/** The warnings of the plan's checks. */
export interface CheckedWarnings extends Pick<FailoverRecord, 'requestWarnings'> {
  of(record: MirrorRecord): Pick<FailoverRecord, 'warnings' | 'requestWarnings'>
}

const UNLISTED = "The source's topics were not listed before the failover, so some may have no mirror."

/**
 * Call it before the unfinished creations are cancelled, so that it can name them. `checked` resolves once the source
 * has responded to all checks, or has failed to.
 */
export async function planFailover(
  context: Context,
  link: LinkRecord,
  request: AlterMirrorsRequest & { readonly topics: readonly string[] },
): Promise<FailoverPlan & { readonly checked: Promise<CheckedWarnings> }> {
  const { linkId } = link
  const { topics, selection, validateOnly } = request
  const creations = selectedCreations(context, linkId, selection).map(({ mirrorTopic }) => mirrorTopic)
  const { schemas, warningsOf: ofSchemas } = schemaFindings(context, linkId)
  const partitions = findOmittedPartitions(context, link, topics, request)
  const isByPattern = 'pattern' in selection
  // Only the response waits for these checks, never the stop.
  const found = { omitted: partitions.withoutResponse, leftBehind: isByPattern ? [UNLISTED] : [] }
  const checking = Promise.all([
    partitions.result.then(omitted => Object.assign(found, { omitted })),
    isByPattern &&
      leftBehindByFailover(context, link, selection).then(leftBehind => Object.assign(found, { leftBehind })),
  ])
  const [sync] = await Promise.all([
    validateOnly
      ? previewOffsetsForFailover(context, link, topics, request)
      : syncOffsetsForFailover(context, link, topics),
    validateOnly && checking,
    !keepsRetention(context, link, request) && readSourceRetention(context, link, topics),
    validateOnly &&
      context.nodes.reports.readWriters(topics.flatMap(topic => context.desired.mirror(linkId, topic)?.topicId ?? [])),
  ])
  const recovery = await planRecovery(context, linkId, { ...request, previews: sync.previews })
  const setOf = await planSets(context, linkId, request, recovery)
  const unrewound = unrewoundWarnings(context, link, request, recovery)
  const cleared = clearedOffsetWarnings(context.desired, linkId)
  const ofCuts: MirrorWarnings = record => uncommittedWarnings(context.desired, record)
  const checks = [
    unrewound,
    cleared,
    ofCuts,
    ...(validateOnly ? [suggestProgressTopics(context, linkId, topics)] : []),
    ofSchemas,
  ]
  const uncreated = creations.filter(
    topic => !topics.includes(topic) || (context.desired.mirror(linkId, topic)?.state ?? 'STOPPED') === 'STOPPED',
  )
  const ofCreations =
    uncreated.length > 0 && `The failover leaves out topics that had no mirror yet: ${listed(uncreated)}.`
  const records = topics.flatMap(topic => context.desired.mirror(linkId, topic) ?? [])
  const ofChecks = new Map(records.map(record => [record.mirrorTopic, checks.flatMap(check => check(record))]))
  const warningsNow = (): CheckedWarnings => {
    const requestWarnings = coded('TOPICS_LEFT_BEHIND', ...found.leftBehind, ofCreations)
    return {
      requestWarnings,
      of: record => ({
        warnings: [...(ofChecks.get(record.mirrorTopic) ?? []), ...found.omitted(record)],
        requestWarnings,
      }),
    }
  }
  const plan = planOf(context, { linkId, topics, sync, recovery, setOf }, record => ({
    ...warningsNow().of(record),
    sync: sync.groups.has(record.mirrorTopic) ? { problem: sync.problem } : undefined,
    schemas,
  }))
  return { ...plan, checked: checking.then(warningsNow) }
}

/** For the deletion of a link, which has synced the offsets and made its own checks before it was accepted. */
export async function planFailoverOfLink(
  context: StopContext,
  link: LinkRecord,
  { topics, previews }: RecoveryRequest,
): Promise<FailoverPlan> {
  const { linkId } = link
  const recovery = await planRecovery(context, linkId, { topics, previews })
  const setOf = await planSets(context, linkId, { topics }, recovery)
  const sync = { ...lastSync(context, link, topics), previews }
  return planOf(context, { linkId, topics, sync, recovery, setOf }, () => ({
    sync: undefined,
    schemas: undefined,
    warnings: [],
    requestWarnings: [],
  }))
}

interface Findings {
  readonly linkId: Uuid
  readonly topics: readonly string[]
  readonly sync: FinalSync
  readonly recovery: RecoveryPlan | undefined
  readonly setOf: (record: MirrorRecord) => PlannedSet | undefined
}

function planOf(
  context: StopContext,
  { linkId, topics, sync, recovery, setOf }: Findings,
  checked: (record: MirrorRecord) => Pick<FailoverRecord, 'sync' | 'schemas' | 'warnings' | 'requestWarnings'>,
): FailoverPlan {
  const timeMs = context.clock.nowMs()
  const estimate = sync.problem === undefined ? undefined : repeatEstimator(context, linkId)
  const factsOf = (record: MirrorRecord): FailoverRecord => ({
    ...checked(record),
    timeMs,
    recovery: recovery?.of(record),
    groups: [...(sync.groups.get(record.mirrorTopic)?.values() ?? [])].map(each => ({
      ...each,
      estimatedRepeats: estimate?.(record, each.group),
    })),
    set: setOf(record),
    omittedGroups: 0,
    partitions: sync.previews ? [] : plannedPartitions(context, record, recovery?.point.timeMs),
    notes: [],
  })
  const records = topics.flatMap(topic => context.desired.mirror(linkId, topic) ?? [])
  return { mirrors: new Map(records.map(record => [record.mirrorTopic, factsOf(record)])), previews: sync.previews }
}

function plannedPartitions(
  context: StopContext,
  record: MirrorRecord,
  pointMs: number | undefined,
): PlannedPartition[] {
  return record.startOffsets.map((_, partition, { length: partitions }) => {
    const report = partitionReportOf(context, record, partition, { withWriters: true })
    const { splitWriters = [], hasUnknownWriters } = splitWritersOf({ report, stopOffset: 0, pointMs, partitions })
    return {
      sourceHighWatermark: report?.sourceHighWatermark ?? undefined,
      writersEnd: hasUnknownWriters ? undefined : report?.recentWriters?.endOffset,
      splitWriters,
    }
  })
}
