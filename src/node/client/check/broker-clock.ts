/** Compares the node's clock with a broker's, for `--check`. A broker stamps transaction markers with its own clock. */
import { BrokerError } from '../../../kafka/client/broker-error.ts'
import type { KafkaClient } from '../../../kafka/client/kafka-client.ts'
import { isControl } from '../../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../kafka/protocol/batches/batch-iteration.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { retrying } from './retrying.ts'

const READ_BYTES = 1024 * 1024

/**
 * How far the node's clock is at least ahead, or behind if negative. `topic` must have a marker that was written after
 * `sinceMs` of the node's clock, and no older one.
 */
export function brokerClockSkew(client: KafkaClient, topic: string, sinceMs: number): Promise<number> {
  const { clock } = client.options
  return retrying(clock, async () => {
    const found = (await client.pool.metadata([topic])).topics.get(topic)
    const leader = found?.kind === 'present' ? (found.topic.partitions[0]?.leader ?? -1) : -1
    if (leader < 0) throw new BrokerError('Metadata', ErrorCode.LEADER_NOT_AVAILABLE)
    const bytes = await client.brokers.readBatches(leader, { topic, partition: 0, offset: 0, maxBytes: READ_BYTES })
    const marker = [...batchesIn(bytes)].find(isControl)
    if (!marker) throw new Error(`${topic} has no transaction marker`)
    const writtenMs = Number(marker.maxTimestamp)
    return Math.min(Math.max(writtenMs, sinceMs), clock.nowMs()) - writtenMs
  })
}
