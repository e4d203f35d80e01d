/**
 * Tries what the appender relies on only after a lost response or a takeover, which a scratch mirror does not have. A
 * service that speaks the protocol may differ from Kafka there.
 */

import { WriteRefused } from '../../../adapters/destination/client/append/write-failures.ts'
import { sendToAny } from '../../../adapters/destination/client/cache/admin-requests.ts'
import { BrokerError, checked } from '../../../kafka/client/broker-error.ts'
import type { KafkaClient } from '../../../kafka/client/kafka-client.ts'
import { initProducerId, over, type Producer } from '../../../kafka/client/transaction-requests.ts'
import { clockRefusal } from '../../../kafka/client/wrong-clock.ts'
import { buildBatch } from '../../../kafka/protocol/batches/build-batch.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import { ProduceApi, type ProduceResponse } from '../../../kafka/protocol/messages/00-produce.ts'
import { retrying } from './retrying.ts'

type Appended = ProduceResponse['responses'][number]['partitionResponses'][number]

const TIMEOUT_MS = 15_000

function expect(subject: string, actual: unknown, expected: unknown): void {
  if (actual !== expected) throw new Error(`${subject} is ${actual}, where Apache Kafka has ${expected}`)
}

/** Writes one record to a writable topic with CreateTime. Rejects with the difference. */
export async function probeRetries(client: KafkaClient, topic: string): Promise<void> {
  const { clock } = client.options
  const found = (await client.pool.metadata([topic])).topics.get(topic)
  const leader = found?.kind === 'present' ? (found.topic.partitions[0]?.leader ?? -1) : -1
  if (leader < 0) throw new BrokerError('Metadata', ErrorCode.LEADER_NOT_AVAILABLE)
  const { producerId, producerEpoch }: Producer = await retrying(clock, async () => {
    const response = await sendToAny(client, (to, signal) => initProducerId(over(to, signal), null, TIMEOUT_MS))
    return checked('InitProducerId', response)
  })
  const timestamp = BigInt(clock.nowMs())
  const produce = async (baseSequence: number): Promise<Appended | undefined> => {
    const records = buildBatch({
      producerId,
      producerEpoch,
      baseSequence,
      records: [{ timestamp, key: Buffer.from('check'), value: null }],
    })
    const topicData = [{ name: topic, partitionData: [{ index: 0, records }] }]
    const request = { transactionalId: null, acks: -1, timeoutMs: TIMEOUT_MS, topicData }
    const response = await client.timeout.run(async signal =>
      over(await client.pool.sharedTo(leader, signal), signal)(ProduceApi, request, { min: 3, max: 9 }),
    )
    const result = response.responses[0]?.partitionResponses[0]
    const wrongClock = clockRefusal(result, timestamp)
    if (wrongClock !== undefined) throw new WriteRefused(wrongClock)
    return result
  }
  const first = await retrying(clock, async () => checked('Produce', await produce(0)))
  const repeated = checked('Produce', await produce(0))
  expect('the offset of a repeated batch', repeated.baseOffset, first.baseOffset)
  expect('the append time of a new batch', first.logAppendTimeMs, -1n)
  // The appender recognizes a duplicate by this value.
  expect('the append time of a repeated batch', repeated.logAppendTimeMs, timestamp)
  const skipping = await produce(2)
  const outOfOrder = errorName(ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
  expect('the result of a skipped sequence number', skipping && errorName(skipping.errorCode), outOfOrder)
  expect('the log end offset', await client.brokers.logEnd(leader, topic, 0), Number(first.baseOffset) + 1)
  const states = await client.brokers.producerStates(leader, topic, 0)
  if (!states.some(state => state.producerId === producerId))
    throw new Error('DescribeProducers does not report a producer')
}
