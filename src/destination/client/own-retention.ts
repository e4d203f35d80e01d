/**
 * Applies the `retention.ms` of mirrors whose link does not sync retention. The fence turns the brokers' retention off,
 * and such a mirror does not follow the source's log start offset, so nothing else would delete its records.
 */
import type { SourcePartitions } from '../../client/leader-requests.ts'
import { CHECKED_BYTES, checkRetention } from '../../client/retention-check.ts'
import { mapBounded } from '../../core/bounded-work.ts'
import { type Clock, repeat, type Timer } from '../../core/clock.ts'
import { messageOf } from '../../core/errors.ts'
import type { Logger } from '../../core/logger.ts'
import { type RetentionRefusal, retentionLimits } from '../../core/retention-limits.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { Appender, DestinationAdapter, DestinationTopic } from '../../link/ports/index.ts'

export interface OwnRetentionOptions {
  /** The active mirrors that do not follow their source's log start offset. */
  readonly mirrors: () => readonly DestinationTopic[]
  readonly intendedConfigs: (topicId: Uuid) => ReadonlyMap<string, string | null> | undefined
  readonly destination: Pick<DestinationAdapter, 'leads' | 'defaultTopicConfig'> & {
    readonly appender: Pick<Appender, 'open'>
  }
  readonly client: { readonly leaders: Pick<SourcePartitions, 'expiredBelow'> }
  readonly onRefused: (topicId: Uuid, refusal: RetentionRefusal) => Promise<void>
  readonly clock: Clock
  readonly logger: Logger
}

const CHECK_INTERVAL_MS = 30_000
const PARALLEL_MAX = 32

interface DuePartition {
  readonly topic: DestinationTopic
  readonly partition: number
  readonly retentionMs: number
}

export const startOwnRetention = (options: OwnRetentionOptions): Timer =>
  repeat(options.clock, CHECK_INTERVAL_MS, () => applyOwnRetention(options))

/** Never rejects. */
export async function applyOwnRetention(options: OwnRetentionOptions): Promise<void> {
  const { mirrors, intendedConfigs, destination, onRefused, clock, logger } = options
  const due = mirrors().flatMap(topic => {
    const intended = intendedConfigs(topic.topicId)
    const configOf = (key: string) => intended && (intended.get(key) ?? destination.defaultTopicConfig(key))
    const { retentionMs } = retentionLimits(configOf)
    if (retentionMs < 0 || retentionMs >= clock.nowMs() || !configOf('cleanup.policy')?.includes('delete')) return []
    return Array.from({ length: topic.partitions }, (_, partition) => ({ topic, partition, retentionMs }))
  })
  await mapBounded(due, PARALLEL_MAX, async ({ topic, partition, retentionMs }) => {
    if (!destination.leads(topic.topicId, partition)) return
    try {
      const reason = await deleteExpired(options, { topic, partition, retentionMs })
      if (reason !== undefined) await onRefused(topic.topicId, { partition, reason, repeatMs: CHECK_INTERVAL_MS })
    } catch (error) {
      logger.warn('retention was not applied', { topic: topic.name, partition, error: messageOf(error) })
    }
  })
}

/** Resolves to the reason if the second check refuses the deletion. */
async function deleteExpired(
  { destination, client, clock }: OwnRetentionOptions,
  { topic, partition, retentionMs }: DuePartition,
): Promise<string | undefined> {
  const log = await destination.appender.open(topic.topicId, partition)
  const { logStartOffset: startOffset, logEndOffset } = log.state()
  if (startOffset === logEndOffset) return undefined
  const nowMs = Math.floor(clock.nowMs())
  const cutoffMs = nowMs - retentionMs
  const endOffset = Math.min(logEndOffset, await client.leaders.expiredBelow(topic.name, partition, BigInt(cutoffMs)))
  if (endOffset <= startOffset) return undefined
  const verdict = await checkRetention(
    { read: offset => log.readBatches({ offset, maxBytes: CHECKED_BYTES }) },
    { startOffset, endOffset, limits: { retentionMs, retentionBytes: -1 }, nowMs, keptBytes: async () => 0 },
  )
  if (verdict.kind === 'refused') return verdict.reason
  if (verdict.kind === 'justified') await log.raiseLogStart(verdict.evidence.endOffset, verdict.evidence)
  return undefined
}
