/** The producer of the state topic, in version 1 of the transaction protocol. Calls must not overlap. */

import { Backoff } from '../../../../core/async/backoff.ts'
import { sleep } from '../../../../core/async/clock.ts'
import { offsetFromWire, offsetToWire } from '../../../../core/offset.ts'
import {
  addPartitionToTransaction,
  endTransaction,
  initProducerId,
  type Producer,
  type SendInVersions,
} from '../../../../kafka/client/transaction-requests.ts'
import { clockRefusal } from '../../../../kafka/client/wrong-clock.ts'
import { incrementSequence } from '../../../../kafka/protocol/batches/batch-header.ts'
import { buildBatch } from '../../../../kafka/protocol/batches/build-batch.ts'
import { ErrorCode } from '../../../../kafka/protocol/errors.ts'
import { ProduceApi } from '../../../../kafka/protocol/messages/00-produce.ts'
import { AddOffsetsToTxnApi } from '../../../../kafka/protocol/messages/25-add-offsets-to-txn.ts'
import { TxnOffsetCommitApi } from '../../../../kafka/protocol/messages/28-txn-offset-commit.ts'
import type { StateRecord } from '../../../../link/ports/index.ts'
import {
  CoordinatorConnection,
  type CoordinatorPermission,
  groupPermission,
  transactionPermission,
} from './coordinator-connection.ts'
import type { Environment } from './environment.ts'
import type { Mandate } from './node-group.ts'
import { checkCode, Refused } from './refusals.ts'
import type { RemoteTopic } from './remote-topic.ts'

const TRANSACTION_TIMEOUT_MS = 30_000
const timeoutMs = 10_000
const ACKS_ALL = -1
/** A larger batch is compressed, so that it fits even under the default `max.message.bytes`. */
const PLAIN_BYTES_MAX = 64 * 1024

export class StateProducer {
  readonly #environment: Environment
  readonly #topic: RemoteTopic
  readonly #onTransactions: CoordinatorPermission
  readonly #onGroup: CoordinatorPermission
  readonly #transactions: CoordinatorConnection
  readonly #group: CoordinatorConnection
  readonly #send: SendInVersions = (api, request, versions) =>
    this.#transactions.send(api, request, { ...versions, timeoutMs })
  #producer = { producerId: -1n, producerEpoch: -1 }
  #sequence = 0

  constructor(environment: Environment, topic: RemoteTopic) {
    this.#environment = environment
    this.#topic = topic
    this.#onTransactions = transactionPermission(environment.names)
    this.#onGroup = groupPermission(environment.names)
    this.#transactions = new CoordinatorConnection(environment, this.#onTransactions)
    this.#group = new CoordinatorConnection(environment, this.#onGroup)
  }

  /** Takes a new producer epoch. That ends any open transaction, and fences all earlier requests of every node. */
  async init(): Promise<void> {
    this.#transactions.reset()
    this.#group.reset()
    await this.#topic.refresh()
    const { errorCode, producerId, producerEpoch } = await this.#afterPrevious(() =>
      initProducerId(this.#send, this.#onTransactions.name, TRANSACTION_TIMEOUT_MS),
    )
    checkCode('InitProducerId', errorCode, this.#onTransactions)
    this.#producer = { producerId, producerEpoch }
    this.#sequence = 0
  }

  /** Begins a transaction with one batch, and resolves to the offset of that batch. */
  async produce(records: readonly StateRecord[]): Promise<number> {
    const { name, leader } = this.#topic
    const permission = { operation: 'WRITE', resource: 'TOPIC', name } as const
    const added = await this.#afterPrevious(() =>
      addPartitionToTransaction(this.#send, this.#transaction, { topic: name, partition: 0 }),
    )
    checkCode('AddPartitionsToTxn', added.errorCode, permission)
    const connection = await this.#environment.client.connections.to(leader)
    const timestamp = BigInt(this.#environment.clock.nowMs())
    const topicData = [{ name, partitionData: [{ index: 0, records: this.#batchOf(records, timestamp) }] }]
    const { response } = await connection.send(
      ProduceApi,
      { transactionalId: this.#onTransactions.name, acks: ACKS_ALL, timeoutMs, topicData },
      { version: connection.versionFor(ProduceApi.key, { min: 3, max: 9 }) },
    )
    const result = response.responses[0]?.partitionResponses[0]
    if (result?.errorCode === ErrorCode.MESSAGE_TOO_LARGE)
      throw new Refused(`a change is too large for ${name}: raise max.message.bytes of that topic`)
    const wrongClock = clockRefusal(result, timestamp)
    if (wrongClock !== undefined) throw new Refused(`${name} cannot be written: ${wrongClock}`)
    checkCode(`Produce for ${name}`, result?.errorCode, permission)
    this.#sequence = incrementSequence(this.#sequence, records.length)
    return offsetFromWire(result?.baseOffset ?? -1n)
  }

  /** Adds an offset commit to the transaction. The group coordinator refuses it unless the generation is current. */
  async prove({ generation, memberId }: Mandate, offset: number): Promise<void> {
    const transaction = { ...this.#transaction, groupId: this.#onGroup.name }
    const added = await this.#transactions.send(AddOffsetsToTxnApi, transaction, { min: 0, max: 3, timeoutMs })
    checkCode('AddOffsetsToTxn', added.errorCode, this.#onGroup)
    const { name } = this.#topic
    const partitions = [{ partitionIndex: 0, committedOffset: offsetToWire(offset), committedMetadata: null }]
    const { topics } = await this.#group.send(
      TxnOffsetCommitApi,
      { ...transaction, generationIdOrMemberEpoch: generation, memberId, topics: [{ name, partitions }] },
      // Older versions carry no generation.
      { min: 3, max: 3, timeoutMs },
    )
    checkCode('TxnOffsetCommit', topics[0]?.partitions[0]?.errorCode, { operation: 'READ', resource: 'TOPIC', name })
  }

  async end(outcome: 'commit' | 'abort'): Promise<void> {
    const { errorCode } = await endTransaction(this.#send, this.#transaction, outcome)
    checkCode('EndTxn', errorCode, this.#onTransactions)
  }

  close(): void {
    this.#transactions.close()
    this.#group.close()
  }

  get #transaction(): Producer & { readonly transactionalId: string } {
    return { transactionalId: this.#onTransactions.name, ...this.#producer }
  }

  #batchOf(records: readonly StateRecord[], timestamp: bigint): Buffer {
    const bytes = records.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0)
    return buildBatch({
      ...this.#producer,
      baseSequence: this.#sequence,
      transactional: true,
      compression: bytes > PLAIN_BYTES_MAX ? 'gzip' : 'none',
      records: records.map(({ key, value }, offsetDelta) => ({ offsetDelta, timestamp, key, value })),
    })
  }

  /** Repeats a request while the coordinator writes the markers of the previous transaction. */
  async #afterPrevious<Response extends { readonly errorCode: number | undefined }>(
    send: () => Promise<Response>,
  ): Promise<Response> {
    const { clock, random } = this.#environment
    const backoff = new Backoff({ initialMs: 2, maxMs: 200, random })
    const deadlineMs = clock.monotonicMs() + timeoutMs
    for (;;) {
      const response = await send()
      if (response.errorCode !== ErrorCode.CONCURRENT_TRANSACTIONS || clock.monotonicMs() >= deadlineMs) return response
      await sleep(clock, backoff.nextMs())
    }
  }
}
