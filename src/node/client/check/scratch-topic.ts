/** The topic on which `--check` tries what mirroring needs. Failures are BrokerErrors, or those of a connection. */
import { BrokerError, checked } from '../../../client/broker-error.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { alterTopicConfigs, createTopics, deleteTopics } from '../../../client/topic-requests.ts'
import type { Producer } from '../../../client/transaction-requests.ts'
import { sleep } from '../../../core/clock.ts'
import { sendToController } from '../../../destination/client/cache/admin-requests.ts'
import { buildBatch } from '../../../protocol/batches/build-batch.ts'
import { ErrorCode, errorOf } from '../../../protocol/errors.ts'
import { ProduceApi, type ProduceResponse } from '../../../protocol/messages/00-produce.ts'
import { DeleteRecordsApi } from '../../../protocol/messages/21-delete-records.ts'
import { send } from '../send-request.ts'

type Appended = ProduceResponse['responses'][number]['partitionResponses'][number]

const TIMEOUT_MS = 15_000
const RETRY_MS = 100

/** Repeats a request while it fails with a retriable code, as it does until a new topic or coordinator is ready. */
export async function retrying<T>({ options: { clock } }: KafkaClient, request: () => Promise<T>): Promise<T> {
  const deadlineMs = clock.monotonicMs() + TIMEOUT_MS
  for (;;) {
    try {
      return await request()
    } catch (error) {
      const isRetriable = error instanceof BrokerError && errorOf(error.errorCode)?.retriable
      if (!isRetriable || clock.monotonicMs() >= deadlineMs) throw error
      await sleep(clock, RETRY_MS)
    }
  }
}

/** Keeps the broker's explanation, such as that of a policy. */
function accepted(request: string, entry: { errorCode: number; errorMessage?: string | null } | undefined): void {
  checked(entry?.errorMessage ? `${request} (${entry.errorMessage})` : request, entry)
}

export class ScratchTopic {
  readonly name: string
  readonly #client: KafkaClient
  leader = -1

  constructor(client: KafkaClient, name: string) {
    this.#client = client
    this.name = name
  }

  /** The probes depend on these configs, and a later change might not have reached the leader in time. */
  async create(): Promise<void> {
    const configs = Object.entries({ 'message.timestamp.type': 'CreateTime', 'cleanup.policy': 'delete' })
    const topics = [{ name: this.name, partitions: 1, replicationFactor: -1, configs }]
    const [result] = await sendToController(this.#client, (to, signal) =>
      createTopics(to, topics, { validateOnly: false, signal }),
    )
    accepted('CreateTopics', result)
  }

  /** Waits until the leader serves the partition. */
  findLeader(): Promise<void> {
    return retrying(this.#client, async () => {
      const found = (await this.#client.pool.metadata([this.name])).topics.get(this.name)
      this.leader = found?.kind === 'present' ? (found.topic.partitions[0]?.leader ?? -1) : -1
      if (this.leader < 0) throw new BrokerError('Metadata', ErrorCode.LEADER_NOT_AVAILABLE)
      await this.#client.brokers.highWatermark(this.leader, this.name, 0)
    })
  }

  /** Sends one record. The result may have an error code. */
  async produce(producer: Producer, baseSequence: number, timestamp: bigint): Promise<Appended | undefined> {
    const record = { timestamp, key: Buffer.from('check'), value: null }
    const records = buildBatch({ ...producer, baseSequence, records: [record] })
    const topicData = [{ name: this.name, partitionData: [{ index: 0, records }] }]
    const request = { transactionalId: null, acks: -1, timeoutMs: TIMEOUT_MS, topicData }
    const target = { brokerId: this.leader, versions: { min: 3, max: 9 } }
    return (await send(this.#client, ProduceApi, request, target)).responses[0]?.partitionResponses[0]
  }

  logEnd(): Promise<number> {
    return this.#client.brokers.logEnd(this.leader, this.name, 0)
  }

  /** Resolves to the new log start offset. */
  async deleteRecords(offset: number): Promise<number> {
    const topics = [{ name: this.name, partitions: [{ partitionIndex: 0, offset: BigInt(offset) }] }]
    const response = await send(
      this.#client,
      DeleteRecordsApi,
      { topics, timeoutMs: TIMEOUT_MS },
      { brokerId: this.leader },
    )
    return Number(checked('DeleteRecords', response.topics[0]?.partitions[0]).lowWatermark)
  }

  async setConfig(name: string, value: string): Promise<void> {
    const alterations = [{ name: this.name, changes: new Map([[name, value]]) }]
    const [result] = await sendToController(this.#client, (to, signal) =>
      alterTopicConfigs(to, alterations, { validateOnly: false, signal }),
    )
    accepted('IncrementalAlterConfigs', result)
  }

  async delete(): Promise<void> {
    const [result] = await sendToController(this.#client, (to, signal) => deleteTopics(to, [this.name], { signal }))
    accepted('DeleteTopics', result)
  }
}
