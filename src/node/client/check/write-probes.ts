/**
 * Tries, on a scratch topic, each behavior of Kafka that exact offsets depend on. A service that speaks the protocol
 * may lack any of them. A probe rejects with the reason.
 */
import { checked } from '../../../client/broker-error.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import {
  addPartitionToTransaction,
  endTransaction,
  initProducerId,
  type Producer,
  type SendInVersions,
} from '../../../client/transaction-requests.ts'
import { sleep } from '../../../core/clock.ts'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import { send, type Target } from '../send-request.ts'
import { transactionCoordinator } from './missing-permissions.ts'
import { retrying, type ScratchTopic } from './scratch-topic.ts'

const MARKER_WAIT = { attempts: 100, intervalMs: 100 } as const

function expect(subject: string, actual: unknown, expected: unknown): void {
  if (actual !== expected) throw new Error(`${subject} is ${actual}, where Apache Kafka has ${expected}`)
}

export class WriteProbes {
  readonly #client: KafkaClient
  readonly #topic: ScratchTopic

  constructor(client: KafkaClient, topic: ScratchTopic) {
    this.#client = client
    this.#topic = topic
  }

  /** Expects an empty topic. */
  async idempotence(): Promise<void> {
    const topic = this.#topic
    const producer = await this.#newProducer(null)
    const timestamp = BigInt(this.#client.options.clock.nowMs())
    const first = await retrying(this.#client, async () =>
      checked('Produce', await topic.produce(producer, 0, timestamp)),
    )
    const repeated = checked('Produce', await topic.produce(producer, 0, timestamp))
    expect('the offset of a repeated batch', repeated.baseOffset, first.baseOffset)
    expect('the append time of a new batch', first.logAppendTimeMs, -1n)
    // The appender recognizes a duplicate by this value.
    expect('the append time of a repeated batch', repeated.logAppendTimeMs, timestamp)
    const skipping = await topic.produce(producer, 2, timestamp)
    const outOfOrder = errorName(ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
    expect('the result of a skipped sequence number', skipping && errorName(skipping.errorCode), outOfOrder)
    expect('the log end offset after one record', await topic.logEnd(), 1)
    const states = await this.#client.brokers.producerStates(topic.leader, topic.name, 0)
    expect('the producer id that DescribeProducers reports', states[0]?.producerId, producer.producerId)
  }

  async marker(): Promise<void> {
    const { leader, name } = this.#topic
    const state = { coordinatorEpoch: 0, lastSequence: -1, lastTimestamp: -1n, transactionStart: undefined }
    const producer = { ...(await this.#newProducer(null)), ...state }
    const before = await this.#topic.logEnd()
    await this.#client.brokers.abortTransaction(leader, { topic: name, partition: 0, producer })
    expect('the number of offsets that a marker uses', (await this.#topic.logEnd()) - before, 1)
  }

  async emptyTransaction(transactionalId: string): Promise<void> {
    const client = this.#client
    const brokerId = await transactionCoordinator(client, transactionalId)
    const { producerId, producerEpoch } = await this.#newProducer(transactionalId, { brokerId })
    const toCoordinator = this.#sendTo({ brokerId })
    const before = await this.#topic.logEnd()
    const transaction = { transactionalId, producerId, producerEpoch }
    const target = { topic: this.#topic.name, partition: 0 }
    await retrying(client, async () =>
      checked('AddPartitionsToTxn', await addPartitionToTransaction(toCoordinator, transaction, target)),
    )
    await retrying(client, async () => checked('EndTxn', await endTransaction(toCoordinator, transaction, 'abort')))
    // The coordinator writes the marker after its response.
    for (let attempt = 0; attempt < MARKER_WAIT.attempts && (await this.#topic.logEnd()) === before; attempt++)
      await sleep(client.options.clock, MARKER_WAIT.intervalMs)
    expect('the number of offsets that an empty transaction uses', (await this.#topic.logEnd()) - before, 1)
  }

  /** Expects a topic with a replicated record. */
  async deleteRecords(): Promise<void> {
    expect('the log start offset after DeleteRecords', await this.#topic.deleteRecords(1), 1)
  }

  #sendTo(target: Target): SendInVersions {
    return (api, request, versions) => send(this.#client, api, request, { ...target, versions })
  }

  #newProducer(transactionalId: string | null, target: Target = {}): Promise<Producer> {
    return retrying(this.#client, async () => {
      const response = await initProducerId(this.#sendTo(target), transactionalId, 10_000)
      const { producerId, producerEpoch } = checked('InitProducerId', response)
      return { producerId, producerEpoch }
    })
  }
}
