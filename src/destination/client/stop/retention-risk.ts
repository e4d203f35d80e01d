/** Estimates the bytes of a mirror that retention will delete once it has stopped. */
import { checked } from '../../../client/broker-error.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { perBroker, type SharedApi } from '../../../client/shared-requests.ts'
import type { Clock } from '../../../core/clock.ts'
import { bytesAtRisk, type RetentionLimits } from '../../../core/retention-limits.ts'
import type { ReadableLog } from '../../../link/ports/index.ts'
import { DescribeLogDirsApi } from '../../../protocol/messages/35-describe-log-dirs.ts'

interface LedPartition {
  readonly topic: string
  readonly partition: number
  readonly leader: number
}

/** Needs Describe on the cluster. */
const partitionSizes: SharedApi<LedPartition, number> = {
  keyOf: ({ topic, partition }) => `${topic}-${partition}`,
  async send(connection, items) {
    const topics = [...Map.groupBy(items, ({ topic }) => topic)].map(([topic, ofTopic]) => ({
      topic,
      partitions: ofTopic.map(({ partition }) => partition),
    }))
    const { response } = await connection.send(DescribeLogDirsApi, { topics })
    const sizes = new Map<string, number>()
    for (const { name, partitions } of checked('DescribeLogDirs', response).results.flatMap(result => result.topics))
      for (const { partitionIndex, partitionSize, isFutureKey } of partitions)
        if (!isFutureKey) sizes.set(`${name}-${partitionIndex}`, Number(partitionSize))
    return ({ topic, partition }) => {
      const size = sizes.get(`${topic}-${partition}`)
      if (size === undefined) throw new Error(`the leader of ${topic}-${partition} did not report its size`)
      return size
    }
  },
}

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
