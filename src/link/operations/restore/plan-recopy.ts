/**
 * Plans the replacement of a topic by a new mirror. A restore needs that if the logs have diverged and either cluster is
 * in client mode: a client cannot truncate, and its copy has other batches and no transaction markers. It also needs
 * that if the log start offset has passed the end of the common records.
 */

import { mapAll } from '../../../core/async/bounded-work.ts'
import type { Clock } from '../../../core/async/clock.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { type RetentionLimits, retentionLimits } from '../../../core/vocabulary/retention-limits.ts'
import { isControl } from '../../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../kafka/protocol/batches/batch-iteration.ts'
import type { ExportedRange, RecopyView } from '../../api/engine-api.ts'
import type { SourceBounds } from '../../mirror/partition/compare-batches.ts'
import { tailFrom } from '../../mirror/partition/divergent-tail.ts'
import type { ReadableLog, SourceCluster, SourceTopic } from '../../ports/index.ts'
import type { MirrorTopicConfigs } from '../../state/mirror-topic-configs.ts'
import type { TruncationRecord } from '../../state/records/mirror-record.ts'

export interface ComparedPartition extends TruncationRecord {
  readonly log: ReadableLog
  readonly logStartOffset: number
  readonly remote: SourceBounds
}

export interface RecopySubject {
  readonly topic: string
  readonly topicId: Uuid
  readonly source: Pick<SourceCluster, 'readBatches' | 'admin'>
  readonly sourceTopic: SourceTopic
  /** The topic's own limits. They are -1 if its cleanup policy deletes nothing. */
  readonly retention: RetentionLimits
  /** The link's rate limit, if it has one. */
  readonly bytesPerSecondMax: number | undefined
  /** The new mirror has an offset gap for each transaction marker, as in client mode. */
  readonly writesGaps: boolean
  readonly clock: Clock
}

/** The value of `RecopySubject.retention`. */
export function retentionLimitsOf(configs: Pick<MirrorTopicConfigs, 'of'>, topicId: Uuid): RetentionLimits {
  const deletes = configs.of(topicId, 'cleanup.policy')?.value?.includes('delete')
  return retentionLimits(key => (deletes ? configs.of(topicId, key)?.value : undefined))
}

const SAMPLED_PARTITIONS = 4
const SAMPLE_BYTES = 4 * 1024 * 1024
/** A gap takes two writes that wait for replication, and a partition writes one gap at a time. */
const GAP_SECONDS = 0.01

export async function planRecopy(
  subject: RecopySubject,
  partitions: readonly ComparedPartition[],
): Promise<RecopyView> {
  const ranges: RecopyView['ranges'][number][] = []
  for (const partition of partitions) ranges.push(...(await rangesOf(subject, partition)))
  return { topicId: subject.topicId, ...(await estimate(subject, partitions)), ranges }
}

/** A broker deletes only whole segments, so a log keeps expired records for a while. Each batch must prove its age. */
async function firstUnexpired(
  { retention: { retentionMs }, clock }: RecopySubject,
  log: ReadableLog,
  { from, to }: Record<'from' | 'to', number>,
): Promise<number> {
  if (!(retentionMs >= 0) || from >= to) return from
  let offset = from
  for await (const { headers } of tailFrom(log, from))
    for (const { maxTimestamp, lastOffset } of headers) {
      if (offset >= to || maxTimestamp < 0 || maxTimestamp >= clock.nowMs() - retentionMs) return offset
      offset = lastOffset + 1
    }
  return offset
}

/** True if the remote log is known to fill `retention.bytes` by itself, so that all earlier records have expired. */
async function isRemoteFull(
  { topic, source, sourceTopic, retention }: RecopySubject,
  partition: number,
): Promise<boolean> {
  const leader = sourceTopic.partitions[partition]?.leader
  if (!(retention.retentionBytes >= 0) || leader === undefined) return false
  const bytes = await source.admin.partitionSize({ topic, partition, leader }).catch(() => undefined)
  return bytes !== undefined && bytes >= retention.retentionBytes
}

/** What the deletion of the topic removes, and the remote cluster does not have. Stranded records never expire. */
async function rangesOf(
  subject: RecopySubject,
  { partition, log, logStartOffset, offset, endOffset, messages, remote }: ComparedPartition,
): Promise<RecopyView['ranges']> {
  const toOffset = Math.min(offset, remote.earliest)
  const isExpired = logStartOffset < toOffset && (await isRemoteFull(subject, partition))
  const fromOffset = isExpired ? toOffset : await firstUnexpired(subject, log, { from: logStartOffset, to: toOffset })
  return [
    ...(fromOffset < toOffset ? [{ partition, kind: 'history', fromOffset, toOffset } as const] : []),
    ...(messages > 0 ? [{ partition, kind: 'stranded', fromOffset: offset, toOffset: endOffset } as const] : []),
  ]
}

/** Reads from the middle of the largest partitions, and extrapolates from the size and the duration of these reads. */
async function estimate(
  { topic, source, bytesPerSecondMax = Number.POSITIVE_INFINITY, writesGaps, clock }: RecopySubject,
  partitions: readonly ComparedPartition[],
): Promise<Pick<RecopyView, 'bytes' | 'seconds'>> {
  const lengthOf = ({ remote }: ComparedPartition): number => remote.latest - remote.earliest
  const filled = partitions.filter(one => lengthOf(one) > 0).toSorted((a, b) => lengthOf(b) - lengthOf(a))
  if (filled.length === 0) return { bytes: 0, seconds: 0 }
  const startMs = clock.monotonicMs()
  const samples = await mapAll(filled.slice(0, SAMPLED_PARTITIONS), async one => {
    const offset = one.remote.earliest + Math.floor(lengthOf(one) / 2)
    const batches = [...batchesIn(await source.readBatches(topic, one.partition, { offset, maxBytes: SAMPLE_BYTES }))]
    const from = Math.min(offset, batches[0]?.baseOffset ?? offset)
    const offsets = (batches.at(-1)?.lastOffset ?? from) + 1 - from
    const gaps = writesGaps ? (batches.filter(isControl).length / offsets) * lengthOf(one) : 0
    return { bytes: total(batches.map(batch => batch.sizeBytes)), offsets, gaps }
  })
  const read = total(samples.map(sample => sample.bytes))
  if (read === 0) return { bytes: null, seconds: null }
  const bytes = Math.round((read / total(samples.map(sample => sample.offsets))) * total(filled.map(lengthOf)))
  const bytesPerSecond = Math.min(bytesPerSecondMax, (1000 * read) / Math.max(1, clock.monotonicMs() - startMs))
  const gapSeconds = GAP_SECONDS * Math.max(...samples.map(sample => sample.gaps))
  return { bytes, seconds: Math.ceil(Math.max(bytes / bytesPerSecond, gapSeconds)) }
}

const total = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0)

/** Why the topic must not be deleted yet. Undefined if the operator has exported all that only this cluster has. */
export function missingExport({ topicId, ranges }: RecopyView, exported: readonly ExportedRange[]): string | undefined {
  const ofTopic = Map.groupBy(
    exported.filter(range => range.topicId === topicId),
    range => range.partition,
  )
  const missing = ranges.find(
    ({ partition, fromOffset, toOffset }) =>
      !ofTopic.get(partition)?.some(range => range.fromOffset <= fromOffset && toOffset <= range.toOffset),
  )
  if (!missing) return undefined
  const { partition, kind, fromOffset, toOffset } = missing
  const option = kind === 'history' ? '--export-dir DIR --export-history' : '--export-dir DIR'
  return (
    `The remote cluster does not have offsets ${fromOffset} to ${toOffset - 1} of partition ${partition}, and they ` +
    `are not exported. To export them, run "lockstep mirror truncate-and-restore --recopy ${option}".`
  )
}
