/**
 * Applies the `retention.ms` of mirrors whose link does not sync retention. The fence turns the brokers' retention off,
 * and such a mirror does not follow the source's log start offset, so nothing else would delete its records.
 */

import { mapBounded } from '../../../core/async/bounded-work.ts'
import { type Clock, repeat, type Timer } from '../../../core/async/clock.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Logger } from '../../../core/logger.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { RetentionRefusal } from '../../../core/vocabulary/retention-limits.ts'
import { type BoundedRetention, stillApplies } from '../../../core/vocabulary/retention-limits.ts'
import type { SourcePartitions } from '../../../kafka/client/leader-requests.ts'
import { CHECKED_BYTES, checkRetention } from '../../../kafka/client/retention-check.ts'
import type { Appender, DestinationAdapter, DestinationTopic } from '../../../link/ports/index.ts'

export interface OwnRetentionOptions {
  /** The active mirrors. */
  readonly mirrors: () => readonly DestinationTopic[]
  readonly retentionOf: (topicId: Uuid, partition: number) => BoundedRetention | undefined
  readonly destination: Pick<DestinationAdapter, 'leads'> & {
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
  readonly retention: BoundedRetention
}

export const startOwnRetention = (options: OwnRetentionOptions): Timer =>
  repeat(options.clock, CHECK_INTERVAL_MS, () => applyOwnRetention(options))

/** Never rejects. */
export async function applyOwnRetention(options: OwnRetentionOptions): Promise<void> {
  const { mirrors, retentionOf, destination, onRefused, clock, logger } = options
  const all = mirrors().flatMap(topic =>
    Array.from({ length: topic.partitions }, (_, partition) => ({ topic, partition })),
  )
  await mapBounded(all, PARALLEL_MAX, async ({ topic, partition }) => {
    const retention = destination.leads(topic.topicId, partition) && retentionOf(topic.topicId, partition)
    if (!retention || retention.retentionMs < 0 || retention.retentionMs >= clock.nowMs()) return
    try {
      const reason = await deleteExpired(options, { topic, partition, retention })
      if (reason !== undefined) await onRefused(topic.topicId, { partition, reason, repeatMs: CHECK_INTERVAL_MS })
    } catch (error) {
      logger.warn('retention was not applied', { topic: topic.name, partition, error: messageOf(error) })
    }
  })
}

/** Resolves to the reason if the second check refuses the deletion. */
async function deleteExpired(
  { destination, client, retentionOf, clock }: OwnRetentionOptions,
  { topic, partition, retention }: DuePartition,
): Promise<string | undefined> {
  const log = await destination.appender.open(topic.topicId, partition)
  const { logStartOffset: startOffset, logEndOffset } = log.state()
  const { retentionMs } = retention
  const bound = Math.min(logEndOffset, retention.endOffset)
  if (startOffset >= bound) return undefined
  const nowMs = Math.floor(clock.nowMs())
  const cutoffMs = nowMs - retentionMs
  const endOffset = Math.min(bound, await client.leaders.expiredBelow(topic.name, partition, BigInt(cutoffMs)))
  if (endOffset <= startOffset) return undefined
  const verdict = await checkRetention(
    { read: offset => log.readBatches({ offset, maxBytes: CHECKED_BYTES }) },
    { startOffset, endOffset, limits: { retentionMs, retentionBytes: -1 }, nowMs, keptBytes: async () => 0 },
  )
  if (verdict.kind === 'refused') return verdict.reason
  if (verdict.kind === 'justified' && stillApplies(retention, retentionOf(topic.topicId, partition)))
    await log.raiseLogStart(verdict.evidence.endOffset, verdict.evidence)
  return undefined
}
