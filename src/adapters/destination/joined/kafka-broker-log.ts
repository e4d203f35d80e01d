/**
 * Reads a partition that a Kafka broker leads, and aborts its transactions, through Kafka's own APIs. Stops and
 * restores use it for ordinary topics and for mirrors whose node is down. Nothing is mirrored into it.
 */

import type { PartitionImage } from '../../../broker/metadata/metadata-image.ts'
import { messageOf } from '../../../core/errors.ts'
import { isAmong, type TransactionId } from '../../../core/vocabulary/transaction-id.ts'
import type { BrokerClient } from '../../../kafka/client/broker-client.ts'
import { hasErrorCode } from '../../../kafka/client/broker-error.ts'
import type { ProducerState } from '../../../kafka/client/partition-requests.ts'
import { isForwardedProducerId } from '../../../kafka/protocol/batches/forwarded-producer-id.ts'
import { hasProducerState } from '../../../kafka/protocol/batches/reset-marker.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { MirrorLogConflict, type MirrorLogState, type OpenTransaction } from '../../../link/ports/index.ts'
import { isThinned } from '../compaction-traces.ts'
import type { KafkaLog } from '../producer-logs.ts'

type Client = Pick<
  BrokerClient,
  'highWatermark' | 'logEnd' | 'logStart' | 'producerStates' | 'abortTransaction' | 'readBatches' | 'topicConfig'
>

export interface KafkaBrokerLogOptions {
  readonly topic: string
  readonly partition: number
  readonly placed: Pick<PartitionImage, 'leader' | 'leaderEpoch'>
  readonly client: Client
}

/** A snapshot from `open` or the last abort. `refresh` updates the offsets, but not the producers. */
export class KafkaBrokerLog implements KafkaLog {
  readonly ledBy = 'kafka'
  readonly #options: KafkaBrokerLogOptions
  #state: MirrorLogState
  #producers: readonly ProducerState[]

  private constructor(options: KafkaBrokerLogOptions, state: MirrorLogState, producers: readonly ProducerState[]) {
    this.#options = options
    this.#state = state
    this.#producers = producers
  }

  /** Rejects if the leader does not respond. */
  static async open(options: KafkaBrokerLogOptions): Promise<KafkaBrokerLog> {
    return new KafkaBrokerLog(options, await stateOf(options), await producersOf(options))
  }

  state(): MirrorLogState {
    return this.#state
  }

  async refresh(): Promise<MirrorLogState> {
    this.#state = await stateOf(this.#options)
    return this.#state
  }

  openTransactions(): readonly OpenTransaction[] {
    return this.#producers.flatMap(({ producerId, producerEpoch, transactionStart: firstOffset }) =>
      firstOffset === undefined ? [] : [{ producerId, producerEpoch, firstOffset }],
    )
  }

  /**
   * Rejects below `min.insync.replicas`, because the release would abort what is still open. Kafka accepts a marker with
   * the epoch of its records, because the request names no transaction version.
   */
  async commitTransactions(committed: readonly TransactionId[]): Promise<void> {
    const { client, placed, topic, partition } = this.#options
    const open = this.#producers.filter(each => each.transactionStart !== undefined && isAmong(committed, each))
    for (const producer of open)
      await client.abortTransaction(placed.leader, { topic, partition, producer, commits: true }).catch(error => {
        if (!hasErrorCode(error, ErrorCode.NOT_ENOUGH_REPLICAS)) rethrow(error)
        throw new Error(
          `${topic}-${partition} has too few in-sync replicas to commit a transaction of the cut. ` +
            "Restart its brokers, or lower the topic's min.insync.replicas",
        )
      })
    if (open.length > 0) this.#producers = await producersOf(this.#options)
  }

  /** Makes the leader append ABORT markers, as a transaction coordinator would. Resolves when they are replicated. */
  async abortOpenTransactions(): Promise<readonly OpenTransaction[]> {
    const { client, placed, topic, partition } = this.#options
    const open = this.openTransactions()
    for (const producer of this.#producers)
      if (producer.transactionStart !== undefined)
        await client.abortTransaction(placed.leader, { topic, partition, producer }).catch(error => {
          // The release aborts the transaction after it has removed the missing replicas.
          if (!hasErrorCode(error, ErrorCode.NOT_ENOUGH_REPLICAS)) rethrow(error)
        })
    this.#state = await stateOf(this.#options)
    this.#producers = await producersOf(this.#options)
    return open
  }

  /** Reads only below the high watermark. */
  async readBatches(range: { readonly offset: number; readonly maxBytes: number }): Promise<Buffer> {
    const { client, placed, topic, partition } = this.#options
    return await client.readBatches(placed.leader, { topic, partition, ...range }, this.#state.logEndOffset)
  }

  async compactedTo(): Promise<number> {
    const { client, placed, topic } = this.#options
    const policy = (await client.topicConfig(placed.leader, topic, 'cleanup.policy')) ?? ''
    return policy.includes('compact') && (await isThinned(this)) ? this.#state.logEndOffset : 0
  }

  /** Covers only producers that the leader has not expired, by default after a day without writes. */
  producerIdMax(): bigint {
    let max = -1n
    for (const { producerId } of this.#producers)
      if (producerId > max && !isForwardedProducerId(producerId)) max = producerId
    return max
  }

  producerIds(): readonly bigint[] {
    return this.#producers.filter(hasProducerState).map(({ producerId }) => producerId)
  }
}

async function stateOf({ client, placed, topic, partition }: KafkaBrokerLogOptions): Promise<MirrorLogState> {
  const { leader, leaderEpoch } = placed
  const logStartOffset = await client.logStart(leader, topic, partition).catch(rethrow)
  const highWatermark = await client.highWatermark(leader, topic, partition).catch(error => {
    // A leader that was elected below min.insync.replicas withholds its high watermark until a replica returns
    // (KIP-207).
    if (!hasErrorCode(error, ErrorCode.OFFSET_NOT_AVAILABLE)) rethrow(error)
    return client.logEnd(leader, topic, partition)
  })
  const isEmpty = logStartOffset === highWatermark
  return { logStartOffset, logEndOffset: highWatermark, highWatermark, leaderEpoch, isEmpty }
}

const producersOf = ({ client, placed, topic, partition }: KafkaBrokerLogOptions): Promise<ProducerState[]> =>
  client.producerStates(placed.leader, topic, partition).catch(rethrow)

/** A leader change is a conflict, as it is for the log of a node. */
function rethrow(error: unknown): never {
  throw hasErrorCode(error, ErrorCode.NOT_LEADER_OR_FOLLOWER) ? new MirrorLogConflict(messageOf(error)) : error
}
