/** Appends batches to one topic and reads them back, for the demo's producer and comparison. */

import type { Clock } from '../../core/async/clock.ts'
import { silentLogger } from '../../core/logger.ts'
import { offsetFromWire } from '../../core/offset.ts'
import type { SourceTopic } from '../../core/vocabulary/cluster-metadata.ts'
import { checked } from '../../kafka/client/broker-error.ts'
import { type KafkaClient, openKafkaClient } from '../../kafka/client/kafka-client.ts'
import { initProducerId, over } from '../../kafka/client/transaction-requests.ts'
import type { BrokerConnection } from '../../kafka/network/broker-connection.ts'
import { scanBatches } from '../../kafka/protocol/batches/batch-scan.ts'
import { committedBatches } from '../../kafka/protocol/batches/committed-batches.ts'
import { recordsIn } from '../../kafka/protocol/batches/records-of.ts'
import { ProduceApi } from '../../kafka/protocol/messages/00-produce.ts'

const FETCH_BYTES = 4 * 1024 * 1024
const ACKS_ALL = -1

/** Batches for one partition. */
export interface PartitionBatches {
  readonly partition: number
  readonly batches: Buffer
}

export class TopicClient {
  readonly topic: string
  readonly partitions: number
  readonly leader: BrokerConnection
  readonly #topicId: SourceTopic['topicId']
  readonly #client: KafkaClient

  private constructor(client: KafkaClient, leader: BrokerConnection, topic: SourceTopic) {
    this.#client = client
    this.leader = leader
    this.topic = topic.name
    this.#topicId = topic.topicId
    this.partitions = topic.partitions.length
  }

  /** `address` is the host:port of the node that leads all partitions. */
  static async connect(address: string, topic: string, clock: Clock): Promise<TopicClient> {
    const environment = { clientId: 'lockstep-demo', clock, random: Math.random, logger: silentLogger }
    const client = openKafkaClient(new Map([['bootstrap.servers', address]]), environment)
    try {
      return new TopicClient(client, await client.pool.connectToBootstrap(), await client.describeTopic(topic))
    } catch (error) {
      await client.close()
      throw error
    }
  }

  async initProducerId(): Promise<{ producerId: bigint; producerEpoch: number }> {
    const { producerId, producerEpoch } = checked('InitProducerId', await initProducerId(over(this.leader)))
    return { producerId, producerEpoch }
  }

  /** Appends with acks=all, and returns the base offset in each partition. Several calls may be in flight. */
  async append(
    parts: readonly PartitionBatches[],
    transactionalId: string | null = null,
  ): Promise<Map<number, number>> {
    const partitionData = parts.map(({ partition, batches }) => ({ index: partition, records: batches }))
    const { response } = await this.leader.send(ProduceApi, {
      transactionalId,
      acks: ACKS_ALL,
      timeoutMs: this.#client.options.settings.requestTimeoutMs,
      topicData: [{ name: this.topic, topicId: this.#topicId, partitionData }],
    })
    const results = response.responses.flatMap(topic => topic.partitionResponses)
    return new Map(
      parts.map(({ partition }) => {
        const result = results.find(({ index }) => index === partition)
        return [partition, offsetFromWire(checked(`Produce to ${this.topic}-${partition}`, result).baseOffset)]
      }),
    )
  }

  /** Batches from `offset` on, at least one below the high watermark. */
  read(partition: number, offset: number): Promise<{ records: Buffer; highWatermark: number }> {
    return this.#client.readBatches(this.topic, partition, { offset, maxBytes: FETCH_BYTES })
  }

  /** What a read_committed consumer gets from all partitions. */
  async committedValues(): Promise<string[]> {
    const values: string[] = []
    for (let partition = 0; partition < this.partitions; partition++) {
      let end = Infinity
      const read = async (offset: number): Promise<Buffer> => {
        const range = { offset, maxBytes: FETCH_BYTES, isolation: 'read_committed' } as const
        const { records, highWatermark, abortedBatches } = await this.#client.readBatches(this.topic, partition, range)
        end = highWatermark
        return committedBatches(records, abortedBatches)
      }
      for await (const { buffer, header } of scanBatches({
        from: 0,
        to: () => end,
        read,
        emptyRead: 'no-more-batches',
      }))
        for (const { value } of recordsIn(buffer, header)) values.push(String(value))
    }
    return values
  }

  close(): void {
    void this.#client.close()
  }
}
