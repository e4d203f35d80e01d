/**
 * The handover of a destination that keeps the source's producer ids. Both clusters issue ids from 0, so a broker would
 * take a local producer for the source's producer with the same id: it would drop its records as duplicates, or fence
 * it. Future ids therefore move above the mirrored ones, and Kafka replicas get a reset marker for each id that can
 * collide. Producers that the mirror has forwarded are this cluster's own. A node keeps their state, and so must lead.
 */

import { mapAll } from '../../core/async/bounded-work.ts'
import { messageOf } from '../../core/errors.ts'
import type { Uuid } from '../../core/uuid.ts'
import { coded } from '../../core/vocabulary/warnings.ts'
import { isForwardedBy, localProducerId } from '../../kafka/protocol/batches/forwarded-producer-id.ts'
import {
  beginLog,
  type FinalLog,
  type HandOver,
  type HandOverPreviews,
  type HandOverRequest,
  MirrorLogConflict,
} from '../../link/ports/index.ts'
import type { KafkaLog, LockstepLog } from './producer-logs.ts'

export interface ProducerHandOverOptions {
  openLog(topicId: Uuid, partition: number): Promise<LockstepLog | KafkaLog>
  /** True if a producer of this cluster may have this id, or may get it despite `raiseProducerIds`. */
  mayUseProducerId(producerId: bigint): boolean
  /**
   * Makes later producer id blocks start above `highest` or, if that is out of reach, above the nearer `mirrored` ids.
   */
  raiseProducerIds(highest: bigint, mirrored: ReadonlySet<bigint>): Promise<void>
  complete: HandOver['complete']
  /** Absent if no Kafka broker has a replica. A Lockstep leader clears its own producer state without markers. */
  readonly brokers?: KafkaReplicas | undefined
}

export interface KafkaReplicas extends Pick<HandOver, 'plan' | 'deposeOtherNodes'>, Pick<HandOverPreviews, 'preview'> {
  /** The producers for which the partition's in-sync Kafka replicas have state. */
  producerIds(topicId: Uuid, partition: number): Promise<readonly bigint[]>
  /** Describes an in-sync Kafka replica that has records from this offset on, or that may still fetch such records. */
  replicaAhead(topicId: Uuid, partition: number, offset: number): Promise<string | undefined>
  /** Makes this node the leader, and the only node among the replicas. */
  takeOver(topicId: Uuid): Promise<void>
}

interface OpenedLog {
  readonly partition: number
  readonly log: LockstepLog | KafkaLog
}

/** How long the followers may take to replicate a log. Then the step fails, and is repeated. */
const REPLICATION_MS = 10_000
const LISTED_IDS_MAX = 20

export function producerHandOver(cluster: ProducerHandOverOptions): HandOver & HandOverPreviews {
  return {
    preview: async (topicId, action) =>
      (await cluster.brokers?.preview(topicId, action)) ?? { blockers: new Map(), warnings: [] },
    async previewLogs(topicId, partitions, forwardingKey = topicId) {
      const logs = await openLogs(cluster, { topicId, partitions })
      const risks = risksOfLeaders(cluster, forwardingKey, logs).map(
        risk => `this node must first take over the leadership of the topic. If that fails, ${risk}`,
      )
      return { logs: logs.map(opened => finalLog(cluster, opened)), warnings: coded('PRODUCERS_AT_RISK', ...risks) }
    },
    refusal: async () => undefined,
    interrupt() {},
    deposeOtherNodes: async topicId => await cluster.brokers?.deposeOtherNodes(topicId),
    async dropHidden(topicId, partition, offset) {
      const log = await cluster.openLog(topicId, partition)
      if (log.ledBy !== 'node') throw new MirrorLogConflict(`a Kafka broker leads partition ${partition} now`)
      await log.dropHidden(offset)
    },
    prepare: request => prepare(cluster, request),
    async retriedPartitions(topicId, partitions, forwardingKey) {
      const retried = await mapAll(partitions, partition =>
        cluster.openLog(topicId, partition).then(
          log => log.ledBy === 'node' && log.retryingProducerIds().some(id => isForwardedBy(forwardingKey, id)),
          // The leader is changing or does not respond. Its standby knows the producers too.
          () => true,
        ),
      )
      return partitions.filter((_, index) => retried[index])
    },
    plan: topicId => cluster.brokers?.plan(topicId) ?? '',
    complete: request => cluster.complete(request),
  }
}

async function prepare(cluster: ProducerHandOverOptions, request: HandOverRequest): ReturnType<HandOver['prepare']> {
  const { topicId, forwardingKey = topicId, startOffsets, phase, assertCoordinator } = request
  const logs = await takeOverLogs(cluster, request)
  // A partition may never have been fetched, for example because its link was paused.
  await mapAll(logs, async ({ log, partition }) => {
    if (log.ledBy === 'node') await beginLog(log, startOffsets[partition] ?? 0)
  })
  await makeDurable(logs, request)
  await mapAll(logs, opened => awaitFollowersTruncated(cluster, request, opened))
  const record = () => request.recordStopPoints(logs.map(opened => finalLog(cluster, opened)))
  // Once the barrier is raised, the set of ids that can collide no longer grows.
  const raise = async () => {
    await phase.begin('raise producer ids')
    await phase.once(raiseProducerIds, { cluster, assertCoordinator }, logs)
  }
  // The stop points list those ids. Among brokers, raising the barrier takes unused ids out of the set. A standalone
  // node cannot tell the ids that it skipped from those that it issued.
  for (const step of cluster.brokers ? [raise, record] : [record, raise]) await step()
  const unprotected = unprotectedProducers(cluster, logs)

  await phase.begin('abort open transactions')
  const { committed = [] } = request
  if (committed.length > 0) await mapAll(logs, ({ log }) => log.commitTransactions(committed))
  await mapAll(logs, ({ log }) => log.abortOpenTransactions(forwardingKey))
  await phase.barrier()
  await mapAll(logs, opened => resetProducers(cluster, topicId, opened))
  await makeDurable(logs, request)
  const risks = [...unprotected, ...unrecognizedProducers(forwardingKey, logs)].map(
    risk => `this node could not take over the leadership, so ${risk}`,
  )
  return {
    endOffsets: new Map(logs.map(({ log, partition }) => [partition, log.state().logEndOffset])),
    warnings: coded('PRODUCERS_AT_RISK', ...risks),
  }
}

const openLogs = (
  cluster: ProducerHandOverOptions,
  { topicId, partitions }: Pick<HandOverRequest, 'topicId' | 'partitions'>,
): Promise<OpenedLog[]> =>
  mapAll(partitions, async partition => ({ partition, log: await cluster.openLog(topicId, partition) }))

function finalLog(cluster: ProducerHandOverOptions, { partition, log }: OpenedLog): FinalLog {
  const overlappingProducerIds = log.producerIds().filter(id => cluster.mayUseProducerId(id))
  const resets = cluster.brokers ? overlappingProducerIds.length : 0
  return { partition, log, overlappingProducerIds, markers: log.openTransactions().length + resets }
}

/**
 * A Kafka leader can neither write reset markers nor recognize the retries of forwarded producers, so this node tries
 * to take the leadership if either is needed. The attempt is bounded: a failover does not wait for a large partition to
 * be copied.
 */
async function takeOverLogs(cluster: ProducerHandOverOptions, request: HandOverRequest): Promise<OpenedLog[]> {
  const { topic, topicId, forwardingKey = topicId, startOffsets, logger } = request
  const logs = await openLogs(cluster, request)
  // Clients may be writing to a partition that an operator has reassigned. It must not be fenced again.
  if (logs.length < startOffsets.length) return logs
  if (risksOfLeaders(cluster, forwardingKey, logs).length === 0) return logs
  try {
    request.assertCoordinator()
    await cluster.brokers?.takeOver(topicId)
  } catch (error) {
    logger.warn('could not take the leadership to reset producers', { topic, error: messageOf(error) })
  }
  return await openLogs(cluster, request)
}

/** Any later leader of a partition then has the whole log, whose end is about to be recorded. */
async function makeDurable(logs: readonly OpenedLog[], { phase, clock }: HandOverRequest): Promise<void> {
  await phase.barrier()
  await mapAll(logs, async ({ log, partition }) => {
    if (log.ledBy === 'node') await log.flush()
    const untilMs = clock.monotonicMs() + REPLICATION_MS
    for (;;) {
      const { highWatermark, logEndOffset, underMinIsr } = await log.refresh()
      const end = Math.max(highWatermark, underMinIsr?.replicatedEnd ?? -1)
      if (end >= logEndOffset) return
      if (clock.monotonicMs() >= untilMs)
        throw new Error(`partition ${partition}: the ISR has replicated up to offset ${end} of ${logEndOffset}`)
      await phase.poll()
    }
  })
}

/**
 * A follower can have more records than a new leader, until its first fetch makes it truncate them. If it took over
 * before that, it would show records beyond the stop offset, and no marker would ever end their transactions.
 */
async function awaitFollowersTruncated(
  { brokers }: ProducerHandOverOptions,
  { topicId, phase, clock }: HandOverRequest,
  { partition, log }: OpenedLog,
): Promise<void> {
  if (!brokers || log.ledBy !== 'node') return
  for (const untilMs = clock.monotonicMs() + REPLICATION_MS; ; await phase.poll()) {
    const { logEndOffset, replicasEnd, underMinIsr } = await log.refresh()
    if ((replicasEnd ?? underMinIsr?.replicatedEnd) === logEndOffset) return
    const problem = await brokers.replicaAhead(topicId, partition, logEndOffset)
    if (problem === undefined) return
    if (clock.monotonicMs() >= untilMs) throw new Error(`partition ${partition}: ${problem}`)
  }
}

/** The topic with the highest producer id goes first, so the others need no change at the controller. */
async function raiseProducerIds(
  { cluster, assertCoordinator }: { readonly cluster: ProducerHandOverOptions; readonly assertCoordinator: () => void },
  topics: readonly (readonly OpenedLog[])[],
): Promise<(Promise<void> | undefined)[]> {
  assertCoordinator()
  const descending = topics
    .map(logs => ({ logs, highest: largest(logs.map(({ log }) => log.producerIdMax())) }))
    .filter(({ highest }) => highest >= 0n)
    .sort((a, b) => Number(b.highest - a.highest))
  const raised = new Map<readonly OpenedLog[], Promise<void>>()
  for (const { logs, highest } of descending)
    raised.set(logs, cluster.raiseProducerIds(highest, new Set(logs.flatMap(({ log }) => log.producerIds()))))
  return topics.map(logs => raised.get(logs))
}

function largest(producerIds: readonly bigint[]): bigint {
  let highest = -1n
  for (const producerId of producerIds) if (producerId > highest) highest = producerId
  return highest
}

/** Call this after the followers have the whole log. Repeating it writes no second marker. */
async function resetProducers(cluster: ProducerHandOverOptions, topicId: Uuid, opened: OpenedLog): Promise<void> {
  const { partition, log } = opened
  // A Kafka leader rejects a marker with a lower epoch. Only its followers accept one.
  if (!cluster.brokers || log.ledBy !== 'node' || log.producerIdMax() < 0n) return
  // Each replica expires producers on its own schedule, so a follower can know ids that the leader has dropped.
  const atFollowers = await cluster.brokers.producerIds(topicId, partition)
  const ids = [...new Set([...log.producerIds(), ...atFollowers])].filter(id => cluster.mayUseProducerId(id))
  if (ids.length > 0) await log.resetProducers(ids)
}

/** What would go wrong if the partitions kept their present leaders. */
function risksOfLeaders(cluster: ProducerHandOverOptions, forwardingKey: string, logs: readonly OpenedLog[]): string[] {
  return [...unprotectedProducers(cluster, logs), ...unrecognizedProducers(forwardingKey, logs)]
}

const forwardedIds = (forwardingKey: string, logs: readonly OpenedLog[]): bigint[] =>
  logs.flatMap(({ log }) => log.producerIds().filter(id => isForwardedBy(forwardingKey, id)))

/** Describes, in at most one text, the forwarded producers whose retries the leaders would not recognize. */
function unrecognizedProducers(forwardingKey: string, logs: readonly OpenedLog[]): string[] {
  const unable = logs.filter(({ log }) => log.ledBy === 'kafka')
  const forwarded = new Set(forwardedIds(forwardingKey, unable))
  if (forwarded.size === 0) return []
  return [
    `the forwarded producers ${listedIds([...forwarded].map(localProducerId))} lose their sequence numbers. ` +
      'A batch that one of them retries now can be stored twice',
  ]
}

function listedIds(ids: readonly bigint[]): string {
  const more = ids.length > LISTED_IDS_MAX ? ` and ${ids.length - LISTED_IDS_MAX} more` : ''
  return `${ids.slice(0, LISTED_IDS_MAX).join(', ')}${more}`
}

/** Describes, in at most one text, the ids that need a marker in partitions whose leader cannot write one. */
function unprotectedProducers(cluster: ProducerHandOverOptions, logs: readonly OpenedLog[]): string[] {
  const unable = logs.filter(({ log }) => log.ledBy === 'kafka')
  const ids = [...new Set(unable.flatMap(opened => finalLog(cluster, opened).overlappingProducerIds))]
  if (ids.length === 0) return []
  return [
    `the source's producer ids ${listedIds(ids)} are not reset. ` +
      'A producer of this cluster ' +
      'with one of these ids can lose acknowledged records or be fenced. Restart it before it writes to the topic, ' +
      'with a new transactional.id if it has one',
  ]
}
