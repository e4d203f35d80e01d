/**
 * Applies the `retention.ms` of mirrors whose link does not sync retention. The fence turns the brokers' retention off,
 * and such a mirror does not follow the source's log start offset, so nothing else would delete its records.
 */
import type { KafkaClient } from '../../client/kafka-client.ts'
import { mapBounded } from '../../core/bounded-work.ts'
import { type Clock, repeat, type Timer } from '../../core/clock.ts'
import { messageOf } from '../../core/errors.ts'
import type { Logger } from '../../core/logger.ts'
import { retentionLimits } from '../../core/retention-limits.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { Appender, DestinationAdapter, DestinationTopic, ReadableLog } from '../../link/ports/index.ts'
import { batchesIn } from '../../protocol/batches/batch-iteration.ts'

export interface OwnRetentionOptions {
  /** The active mirrors that do not follow their source's log start offset. */
  readonly mirrors: () => readonly DestinationTopic[]
  readonly intendedConfigs: (topicId: Uuid) => ReadonlyMap<string, string | null> | undefined
  readonly destination: Pick<DestinationAdapter, 'leads' | 'defaultTopicConfig'> & {
    readonly appender: Pick<Appender, 'open'>
  }
  readonly client: Pick<KafkaClient, 'listOffsets'>
  readonly clock: Clock
  readonly logger: Logger
}

const CHECK_INTERVAL_MS = 30_000
const PARALLEL_MAX = 32
const READ_BYTES = 1 << 20
const READS_MAX = 256

export const startOwnRetention = (options: OwnRetentionOptions): Timer =>
  repeat(options.clock, CHECK_INTERVAL_MS, () => applyOwnRetention(options))

/** Never rejects. */
export async function applyOwnRetention(options: OwnRetentionOptions): Promise<void> {
  const { mirrors, intendedConfigs, destination, clock, logger } = options
  const due = mirrors().flatMap(topic => {
    const intended = intendedConfigs(topic.topicId)
    const configOf = (key: string) => intended && (intended.get(key) ?? destination.defaultTopicConfig(key))
    const { retentionMs } = retentionLimits(configOf)
    const oldestKeptMs = Math.floor(clock.nowMs() - retentionMs)
    if (retentionMs < 0 || oldestKeptMs <= 0 || !configOf('cleanup.policy')?.includes('delete')) return []
    return Array.from({ length: topic.partitions }, (_, partition) => ({ topic, partition, oldestKeptMs }))
  })
  await mapBounded(due, PARALLEL_MAX, async ({ topic, partition, oldestKeptMs }) => {
    if (!destination.leads(topic.topicId, partition)) return
    await deleteExpired(options, { topic, partition, oldestKeptMs }).catch(error =>
      logger.warn('retention was not applied', { topic: topic.name, partition, error: messageOf(error) }),
    )
  })
}

async function deleteExpired(
  { destination, client }: OwnRetentionOptions,
  { topic, partition, oldestKeptMs }: { topic: DestinationTopic; partition: number; oldestKeptMs: number },
): Promise<void> {
  const log = await destination.appender.open(topic.topicId, partition)
  const { logStartOffset, logEndOffset } = log.state()
  if (logStartOffset === logEndOffset) return
  const query = { spec: { timestampMs: BigInt(oldestKeptMs) }, isolation: 'read_uncommitted' } as const
  const found = (await client.listOffsets(topic.name, [partition], query)).get(partition) ?? logEndOffset
  // A match proves that the earlier records are older. The log end only means that Kafka found none in the one segment
  // that it searched, which also happens if that segment holds newer records that were deleted.
  const expired =
    found < logEndOffset
      ? { endOffset: await datedEnd(log, found), largestTimestampMs: oldestKeptMs - 1 }
      : await expiredEnd(log, { logEndOffset, oldestKeptMs })
  if (expired.endOffset <= logStartOffset) return
  await log.raiseLogStart(expired.endOffset, { reason: 'retention_time', ...expired, cutoffMs: oldestKeptMs })
}

/** A search also passes records without a timestamp, whose age is unknown. Resolves to 0 if it has ended with those. */
async function datedEnd(log: ReadableLog, found: number): Promise<number> {
  if (found <= log.state().logStartOffset) return 0
  const [last] = batchesIn(await log.readBatches({ offset: found - 1, maxBytes: 1 }))
  return last && last.maxTimestamp >= 0n ? found : 0
}

/** The offset after the expired batches at the start of the log. The next check continues a long read. */
async function expiredEnd(
  log: ReadableLog,
  { logEndOffset, oldestKeptMs }: { logEndOffset: number; oldestKeptMs: number },
): Promise<{ endOffset: number; largestTimestampMs: number }> {
  let offset = log.state().logStartOffset
  let largestTimestampMs = -1
  for (let reads = 0; reads < READS_MAX && offset < logEndOffset; reads++) {
    const headers = [...batchesIn(await log.readBatches({ offset, maxBytes: READ_BYTES }))]
    if (headers.length === 0) break
    for (const { maxTimestamp, lastOffset } of headers) {
      if (maxTimestamp < 0n || maxTimestamp >= oldestKeptMs) return { endOffset: offset, largestTimestampMs }
      offset = lastOffset + 1
      largestTimestampMs = Math.max(largestTimestampMs, Number(maxTimestamp))
    }
  }
  return { endOffset: offset, largestTimestampMs }
}
