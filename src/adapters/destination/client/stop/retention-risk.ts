/** Estimates the bytes of a mirror that retention will delete once it has stopped. */

import type { Clock } from '../../../../core/async/clock.ts'
import { bytesAtRisk, type RetentionLimits } from '../../../../core/vocabulary/retention-limits.ts'
import type { KafkaClient } from '../../../../kafka/client/kafka-client.ts'
import { type LedPartition, partitionSizes } from '../../../../kafka/client/partition-sizes.ts'
import { perBroker } from '../../../../kafka/client/shared-requests.ts'
import type { ReadableLog } from '../../../../link/ports/index.ts'

export function retentionRisks(
  client: KafkaClient,
  clock: Clock,
): (led: LedPartition, log: ReadableLog, limits: RetentionLimits) => Promise<number> {
  const sizeOf = perBroker(client.connections, partitionSizes)
  return async (led, log, limits) => {
    const { logStartOffset: startOffset, logEndOffset: endOffset } = log.state()
    if (startOffset === endOffset) return 0
    const oldestKeptMs = limits.retentionMs < 0 ? 0 : clock.nowMs() - limits.retentionMs
    const query = { spec: { timestampMs: BigInt(Math.floor(oldestKeptMs)) }, isolation: 'read_uncommitted' } as const
    const found = oldestKeptMs > 0 ? await client.listOffsets(led.topic, [led.partition], query) : undefined
    const keptOffset = Math.min(endOffset, found?.get(led.partition) ?? startOffset)
    if (keptOffset <= startOffset && limits.retentionBytes < 0) return 0
    return bytesAtRisk({ startOffset, keptOffset, endOffset, sizeBytes: await sizeOf(led.leader, led) }, limits)
  }
}
