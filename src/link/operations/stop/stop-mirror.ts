/**
 * The end of a mirror, shared by failover and promote. Every step can be repeated: after a crash the whole walk runs
 * again from the durable record, and what is done already changes nothing.
 */

import { mapAll } from '../../../core/bounded-work.ts'
import { messageOf } from '../../../core/errors.ts'
import { firstForeignOffset } from '../../mirror/partition/foreign-records.ts'
import { beginLog } from '../../mirror/partition/partition-pipeline.ts'
import { stopPointOf } from '../../mirror/partition/stop-point.ts'
import { brokerFence, NotLinkCoordinator } from '../../ports/index.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import type { MirrorId } from '../../state/mirror-changes.ts'
import type { Phase } from '../../state/phases.ts'
import {
  disturbedPartitions,
  type HandOverRecord,
  type MirrorRecord,
  type StopPointRecord,
} from '../../state/records/mirror-record.ts'
import { hasSyncedAllow } from '../../tasks/acls/fence-acls.ts'
import { partitionReportOf } from '../../views/lag-view.ts'
import { clampGroupOffsets } from './clamp-group-offsets.ts'
import { type OpenedLog, resetProducers, unprotectedProducers } from './reset-producers.ts'
import { protectRetention, retentionAtRisk } from './stop-retention.ts'

export type StopContext = Pick<
  OperationContext,
  | 'desired'
  | 'changes'
  | 'linkChanges'
  | 'destination'
  | 'topicConfigs'
  | 'nodes'
  | 'clock'
  | 'logger'
  | 'runtime'
  | 'undisturbed'
>

/** What is on its way to followers has this time to arrive; then the caller is told, and tries again. */
const replicationMs = 10_000

/** Where a stop is; named in errors and in the log. */
export type StopStep =
  | 'stop fetching'
  | 'flush'
  | 'record stop points'
  | 'raise producer ids'
  | 'abort open transactions'
  | 'clamp group offsets'
  | 'keep retention'
  | 'record the handover'
  | 'release'
  | 'record STOPPED'

export interface StopReport {
  readonly record: MirrorRecord
  /** Log ends after our markers; index = partition. */
  readonly endOffsets: readonly number[]
  /** What an operator should know. */
  readonly warnings: readonly string[]
  readonly retentionBytesAtRisk?: number
}

interface StopPhase extends Phase {
  /** The barrier before a step. An error names the last step that began. */
  begin(step: StopStep): Promise<void>
}

type TopicMirrorId = Required<MirrorId>

/** Runs the steps from `stopping` (durable) to STOPPED (durable). All mirrors of the set belong to one link. */
export async function stopMirror(context: StopContext, mirror: MirrorId, phase: StopPhase): Promise<StopReport> {
  const { topicId, stopping: begun } = context.changes.current(mirror)
  const id = { ...mirror, topicId }
  // Once it may have been handed over, the log may hold what clients wrote.
  const handOver = begun?.handOver ?? (await prepareHandOver(context, id, phase))
  await phase.barrier()
  // In joined mode, the nodes no longer have the logs after the release.
  const retention = await retentionAtRisk(context, context.changes.current(id))

  await phase.begin('release')
  const { trueConfigs: configs, stopping, stopPoints, reversal } = context.changes.current(id)
  const verb = stopping?.verb ?? 'failover'
  const { plan, endOffsets } = handOver
  const withOpenTransactions = new Set(stopPoints.flatMap(point => (point.openTransactions > 0 ? point.partition : [])))
  const keepsAllow = hasSyncedAllow(context.desired, id.mirrorTopic)
  const request = { topicId, verb, plan, endOffsets, configs, withOpenTransactions, keepsAllow }
  const noticed = await context.destination.fence.release(request)

  await phase.begin('record STOPPED')
  const warnings = [...new Set([...handOver.warnings, ...noticed])]
  const told = warnings.length === 0 ? '' : `; ${warnings.join('; ')}`
  const record = await context.changes.transition(id, {
    event: verb === 'promote' ? 'caughtUp' : 'failover',
    reason: `stopped by ${reversal && verb === 'promote' ? 'reverse' : verb}${overlaps(stopPoints)}${told}`,
  })
  if (!record) throw new TypeError('a stop leads to STOPPED')
  context.logger.info('mirror topic stopped', { topic: id.mirrorTopic, stopPoints: record.stopPoints.length })
  return { record, endOffsets, warnings, ...retention }
}

/** Everything that is done with the log while it is still a mirror's. Resolves when it is durable that no more will be. */
async function prepareHandOver(context: StopContext, id: TopicMirrorId, phase: StopPhase): Promise<HandOverRecord> {
  const { topicId } = id
  await phase.begin('stop fetching')
  await context.runtime(id.linkId)?.stopFetching(id.mirrorTopic)
  await phase.barrier()
  await stopOtherNodes(context, id)
  await phase.once(awaitWritesInFlight, context, id)

  await phase.begin('flush')
  const { startOffsets } = context.changes.current(id)
  const all = [...startOffsets.keys()]
  const logs = await takeOverLogs(context, context.changes.current(id))
  // A partition may never have been fetched, for example because its link was paused.
  await mapAll(logs, async ({ log, partition }) => {
    if (log.ledBy === 'node') await beginLog(log, startOffsets[partition] ?? 0)
  })
  await makeDurable(context, logs, phase)

  await phase.begin('record stop points')
  await recordStopPoints(context, id, logs)

  // Once the barrier is raised, the set of ids that can collide no longer grows.
  await phase.begin('raise producer ids')
  await phase.once(raiseProducerIds, context, logs)
  const unprotected = unprotectedProducers(context.destination, logs)

  await phase.begin('abort open transactions')
  await mapAll(logs, ({ log }) => log.abortOpenTransactions())
  await phase.barrier()
  await mapAll(logs, opened => resetProducers(context.destination, topicId, opened))
  await makeDurable(context, logs, phase)

  await phase.begin('clamp group offsets')
  const ends = new Map(logs.map(({ log, partition }) => [partition, log.state().logEndOffset]))
  const endOffsets = all.map(partition => ends.get(partition) ?? -1)
  await phase.once(clampGroupOffsets, context, { ...id, endOffsets })

  const warnings = unprotected === undefined ? [] : [`this node could not take over the leadership, so ${unprotected}`]
  const taken = all.length - logs.length
  if (taken > 0)
    warnings.push(
      `${taken} of ${all.length} partitions of '${id.mirrorTopic}' were reassigned away from the Lockstep nodes. Their logs are left unchanged`,
    )

  await phase.begin('keep retention')
  await protectRetention(context, context.changes.current(id))

  await phase.begin('record the handover')
  const plan = brokerFence(context.destination)?.plan(topicId) ?? ''
  return await recordHandOver(context, id, { plan, endOffsets, warnings })
}

/** Waits for writes that the link's syncs, or an earlier link coordinator, began before the stop was recorded. */
async function awaitWritesInFlight(
  { runtime, undisturbed }: Pick<OperationContext, 'runtime' | 'undisturbed'>,
  ids: readonly MirrorId[],
): Promise<undefined[]> {
  if (ids[0]) await runtime(ids[0].linkId)?.syncsSettled()
  await undisturbed()
  return ids.map(() => undefined)
}

/** The topic with the highest producer id goes first, so the others need no change at the controller. */
async function raiseProducerIds(
  { destination }: Pick<OperationContext, 'destination'>,
  topics: readonly (readonly OpenedLog[])[],
): Promise<(Promise<void> | undefined)[]> {
  const descending = topics
    .map(logs => ({ logs, highest: largest(logs.map(({ log }) => log.producerIdMax())) }))
    .filter(({ highest }) => highest >= 0n)
    .sort((a, b) => Number(b.highest - a.highest))
  const raised = new Map<readonly OpenedLog[], Promise<void>>()
  for (const { logs, highest } of descending)
    raised.set(logs, destination.raiseProducerIds(highest, new Set(logs.flatMap(({ log }) => log.producerIds()))))
  return topics.map(logs => raised.get(logs))
}

async function makeDurable(
  context: Pick<OperationContext, 'clock'>,
  logs: readonly OpenedLog[],
  phase: Phase,
): Promise<void> {
  await phase.barrier()
  await mapAll(logs, async opened => {
    if (opened.log.ledBy === 'node') await opened.log.flush()
    await replicated(context, opened, phase)
  })
}

/** The logs of the partitions that still belong to the mirror, wherever they are led. */
export function openEndingLogs(
  { destination, desired }: Pick<OperationContext, 'desired' | 'destination'>,
  record: MirrorRecord,
): Promise<OpenedLog[]> {
  const { topicId, startOffsets } = record
  const partitions = [...startOffsets.keys()].filter(
    partition => !brokerFence(destination)?.isTakenAway(topicId, partition),
  )
  const disturbed = new Set(disturbedPartitions(record))
  return mapAll(partitions, async partition => {
    const opened = { partition, log: await destination.openLog(topicId, partition) }
    if (!disturbed.has(partition)) return opened
    // A failed read must not block a failover. The stop offset is then too high, which a restore detects by CRC.
    return { ...opened, foreignOffset: await firstForeignOffset(desired, record, opened).catch(() => undefined) }
  })
}

/**
 * A Kafka leader cannot write reset markers, so this node tries to take the leadership if any are needed. The attempt
 * is bounded: a failover does not wait for a large partition to be copied.
 */
async function takeOverLogs(context: StopContext, record: MirrorRecord): Promise<OpenedLog[]> {
  const { destination, logger } = context
  const logs = await openEndingLogs(context, record)
  // Clients may be writing to a partition that an operator has reassigned. It must not be fenced again.
  if (logs.length < record.startOffsets.length || unprotectedProducers(destination, logs) === undefined) return logs
  try {
    await destination.fence.enclose(record.topicId)
  } catch (error) {
    logger.warn('could not take the leadership to reset producers', {
      topic: record.mirrorTopic,
      error: messageOf(error),
    })
  }
  return await openEndingLogs(context, record)
}

/** A node that does not confirm the stop loses its leaderships. It can commit nothing in its old leader epochs. */
async function stopOtherNodes({ nodes, destination, logger }: StopContext, id: TopicMirrorId): Promise<void> {
  try {
    await nodes.stopFetching(id)
  } catch (error) {
    if (error instanceof NotLinkCoordinator) throw error
    logger.warn('replacing a leader that did not confirm a stop', { topic: id.mirrorTopic, error: messageOf(error) })
    await destination.fence.deposeOtherNodes?.(id.topicId)
    await nodes.stopFetching(id)
  }
}

/** Whoever leads the partition next has all of it: where it ends is about to be recorded. Rejects where that takes long. */
async function replicated(
  { clock }: Pick<OperationContext, 'clock'>,
  { log, partition }: OpenedLog,
  phase: Phase,
): Promise<void> {
  const untilMs = clock.monotonicMs() + replicationMs
  for (;;) {
    const { highWatermark, logEndOffset, underMinIsr } = await log.refresh()
    const end = Math.max(highWatermark, underMinIsr?.replicatedEnd ?? -1)
    if (end >= logEndOffset) return
    if (clock.monotonicMs() >= untilMs)
      throw new Error(`partition ${partition}: the ISR has replicated up to offset ${end} of ${logEndOffset}`)
    await phase.poll()
  }
}

async function recordHandOver(
  context: StopContext,
  id: TopicMirrorId,
  handOver: HandOverRecord,
): Promise<HandOverRecord> {
  await context.changes.update(id, record =>
    record.stopping ? { ...record, stopping: { ...record.stopping, handOver } } : record,
  )
  return handOver
}

/** Producers of this cluster that got their ids before the barrier may have those of the source's; the log has forgotten the latter. */
function overlaps(stopPoints: readonly StopPointRecord[]): string {
  const ids = [...new Set(stopPoints.flatMap(({ overlappingProducerIds }) => overlappingProducerIds))]
  return ids.length === 0 ? '' : `; producers on both clusters may use the same id (${ids.slice(0, 20).join(', ')})`
}

/** Once: what was recorded before a crash stays, since nothing has been mirrored after it. */
async function recordStopPoints(context: StopContext, id: MirrorId, logs: readonly OpenedLog[]): Promise<void> {
  await context.changes.update(id, record => {
    if (record.stopPoints.length > 0) return record
    return { ...record, stopPoints: logs.map(opened => stopPoint(context, record, opened)) }
  })
}

/** What a stop at this moment would record for one partition. */
export function stopPoint(context: StopContext, record: MirrorRecord, opened: OpenedLog): StopPointRecord {
  return stopPointOf(context, record, { ...opened, report: partitionReportOf(context, record, opened.partition) })
}

function largest(producerIds: readonly bigint[]): bigint {
  let highest = -1n
  for (const producerId of producerIds) if (producerId > highest) highest = producerId
  return highest
}
