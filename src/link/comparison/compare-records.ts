/**
 * Compares the partitions and log start offsets of a mirror and its source, read from both clusters. The lag covers the
 * other end of the log, and `verify` the records in between.
 */
import { mapAll } from '../../core/async/bounded-work.ts'
import type { Condition } from '../../core/vocabulary/health-reasons.ts'
import { isSameTopicId } from '../mirror/partition/topic-identity.ts'
import { comparedAt, type Destination, type SourceCluster } from '../ports/index.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import { type OwnRetention, ownRetentionOf, type RetentionParts } from './expected-records.ts'
import { mayHaveReached } from './size-retention.ts'
import { firstSourceRecord } from './source-record.ts'

export interface RecordParts extends RetentionParts {
  readonly destination: Pick<Destination, 'appender' | 'openLog' | 'topicById'>
  readonly source: Pick<SourceCluster, 'listOffsets' | 'readBatches' | 'describeTopics'>
  readonly signal: AbortSignal | undefined
}

export interface ComparedRecords {
  readonly conditions: readonly Condition[]
  /** Index = partition. Up to this log start offset, the mirror lacks nothing that it should hold. */
  readonly explainedStarts: readonly number[]
}

interface MissingRange {
  readonly partition: number
  /** A record that the source has. */
  readonly offset: number
  readonly logStartOffset: number
}

/** The node that applies a mirror's own retention has its own clock. */
const CLOCK_SKEW_MS = 60_000

const KEEP_HISTORY = 'Do not delete the mirror, because it may have the only copy of its oldest records'

export const missingRecordsRemedy = ({ historyEnds }: MirrorRecord): string =>
  (historyEnds ? `${KEEP_HISTORY}. If the missing` : 'Delete the mirror and create it again. If the') +
  ' records are not needed, run "lockstep mirror resume" with --accept-missing-records (accept_missing_records)'

/**
 * Rejects if a cluster cannot be read. With the `explainedStarts` of an earlier result, it sends the source no request
 * unless a log start offset has moved.
 */
export async function compareRecords(
  parts: RecordParts,
  record: MirrorRecord,
  explainedStarts: readonly number[] = [],
): Promise<ComparedRecords> {
  const { destination, source, signal } = parts
  const { topicId, startOffsets } = record
  // The mirror is read first. A mirror that follows its source in between must not appear to be ahead of it.
  const starts = await mapAll(startOffsets, async (_, partition) => {
    return (await destination.openLog(topicId, partition)).state().logStartOffset
  })
  const moved = new Map(
    [...starts.entries()].filter(
      ([partition, start]) => start > Math.max(startOffsets[partition] ?? 0, explainedStarts[partition] ?? 0),
    ),
  )
  const retention = ownRetentionOf(parts, record)
  const missing = moved.size === 0 ? [] : await missingRanges(parts, record, { starts: moved, retention })
  const partitions = destination.topicById(topicId)?.partitions ?? 0
  if (missing.length === 0 && partitions <= startOffsets.length) return { conditions: [], explainedStarts: starts }
  // Offsets are requested by name. The mirror itself reports a source topic that was deleted or recreated.
  const [topic] = await source.describeTopics([record.sourceTopic], signal)
  if (!topic || !isSameTopicId(topic.topicId, record.sourceTopicId)) return { conditions: [], explainedStarts }
  const lacking = new Set(missing.map(({ partition }) => partition))
  return {
    conditions: [
      ...missingRecords(record, missing, retention),
      ...extraPartitions(record, partitions, topic.partitions.length),
    ],
    explainedStarts: starts.map((start, partition) => (lacking.has(partition) ? 0 : start)),
  }
}

async function missingRanges(
  { source, destination, signal }: RecordParts,
  { topicId, sourceTopic: topic, startOffsets }: MirrorRecord,
  { starts, retention }: { readonly starts: ReadonlyMap<number, number>; readonly retention: OwnRetention | undefined },
): Promise<MissingRange[]> {
  const sinceMs = retention?.oldestKeptMs ? retention.oldestKeptMs + CLOCK_SKEW_MS : undefined
  const spec = sinceMs === undefined ? 'earliest' : { timestampMs: BigInt(sinceMs) }
  const kept = await source.listOffsets(topic, [...starts.keys()], { spec, isolation: 'read_uncommitted', signal })
  const isolation = comparedAt(destination.appender.comparison)
  const found = await mapAll([...starts], async ([partition, to]) => {
    const first = kept.get(partition)
    if (first === undefined || first < 0)
      throw new Error(`the source has not returned the start of ${topic}-${partition}`)
    const from = Math.max(first, startOffsets[partition] ?? 0)
    const offset = await firstSourceRecord(source, { topic, partition, from, to, isolation, sinceMs, signal })
    if (offset === undefined) return []
    const isBySize = await mayHaveReached(
      await destination.openLog(topicId, partition),
      retention?.retentionBytes ?? -1,
    )
    return isBySize ? [] : [{ partition, offset, logStartOffset: to }]
  })
  return found.flat()
}

function missingRecords(
  record: MirrorRecord,
  missing: readonly MissingRange[],
  retention: OwnRetention | undefined,
): Condition[] {
  const [first] = missing
  if (!first) return []
  const partitions = missing.map(({ partition }) => partition)
  const fact =
    `partition ${first.partition} starts at offset ${first.logStartOffset}, ` +
    `but the source has records from offset ${first.offset} on`
  if (!retention) {
    const message = `${fact}. They were deleted at the destination, such as by DeleteRecords. ${missingRecordsRemedy(record)}`
    return [{ code: 'RECORDS_MISSING', message, partitions }]
  }
  const message =
    `${fact} that are within the mirror's retention.ms${retention.retentionBytes < 0 ? '' : ' and retention.bytes'}. Either that retention was shorter before, or they were ` +
    `deleted at the destination. ${missingRecordsRemedy(record)}`
  return [{ code: 'RECORDS_DELETED_EARLY', message, partitions }]
}

function extraPartitions({ historyEnds }: MirrorRecord, here: number, atSource: number): Condition[] {
  if (here <= atSource) return []
  const remedy = historyEnds ? `${KEEP_HISTORY}. Grow` : 'Delete the mirror and create it again, or grow'
  const message =
    `the mirror has ${here} partitions, but the source topic has ${atSource}, so producers would send keys to other ` +
    `partitions after a switch. ${remedy} the source topic to ${here} partitions`
  return [{ code: 'PARTITIONS_ADDED', message }]
}
