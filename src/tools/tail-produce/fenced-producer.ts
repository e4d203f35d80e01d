/**
 * A producer that shuts out all earlier runs of `lockstep tail produce`. Its only transaction is empty, and leaves a
 * marker with its epoch in each partition, after which the leader rejects older epochs. Its batches are not
 * transactional, because consumers with read_uncommitted would also read those of an interrupted transaction.
 */

import { type ProducerStamp, stampBatch } from '../../adapters/destination/client/records/stamp-batch.ts'
import { sleep, systemClock } from '../../core/async/clock.ts'
import { offsetFromWire } from '../../core/offset.ts'
import { findCoordinator } from '../../kafka/client/group-requests.ts'
import { sourceErrorOf } from '../../kafka/client/source-error-of.ts'
import { endTransaction, initProducerId, over, type Producer } from '../../kafka/client/transaction-requests.ts'
import { incrementSequence } from '../../kafka/protocol/batches/batch-header.ts'
import { recordCountAt } from '../../kafka/protocol/batches/batch-layout.ts'
import { ErrorCode, errorName } from '../../kafka/protocol/errors.ts'
import { ProduceApi } from '../../kafka/protocol/messages/00-produce.ts'
import { AddPartitionsToTxnApi } from '../../kafka/protocol/messages/24-add-partitions-to-txn.ts'
import { checkCall, checkResult, type HostCluster, transientError } from '../host-cluster/host-cluster.ts'

export interface Place {
  readonly topic: string
  readonly partition: number
}

interface Result {
  readonly errorCode: number
  readonly errorMessage?: string | null
}

/** The broker has rejected a batch before it appended anything. */
export class BatchRefused extends Error {}

const TRANSACTIONAL_ID = '__lockstep_tail_produce'
const TRANSACTION_KEY = 1
const TRANSACTION_TIMEOUT_MS = 60_000
const POLL_MS = 20
const ACKS_ALL = -1

const REMEDIES: ReadonlyMap<number, string> = new Map([
  [ErrorCode.MESSAGE_TOO_LARGE, "Raise the topic's max.message.bytes"],
  [ErrorCode.RECORD_LIST_TOO_LARGE, "Raise the topic's segment.bytes"],
  [ErrorCode.INVALID_TIMESTAMP, "Raise the topic's message.timestamp.before.max.ms or message.timestamp.after.max.ms"],
  [ErrorCode.INVALID_RECORD, 'Use --topic with a topic that accepts these records'],
  [ErrorCode.TOPIC_AUTHORIZATION_FAILED, 'Grant Write on the topic, and check that no ACL denies it'],
])

export const nameOf = ({ topic, partition }: Place): string => `${topic}-${partition}`

function check(result: Result, action: string): void {
  const { errorCode } = result
  if (errorCode === ErrorCode.PRODUCER_FENCED || errorCode === ErrorCode.INVALID_PRODUCER_EPOCH)
    throw new Error('another run of this command has taken over. Run this one again after it has ended')
  if (errorCode === ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
    throw new Error(`cannot ${action}: grant Write on the transactional id ${TRANSACTIONAL_ID}`)
  // The leader has expired the producer's state. The next attempt takes a new epoch.
  if (errorCode === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER || errorCode === ErrorCode.UNKNOWN_PRODUCER_ID)
    throw transientError(`cannot ${action}: ${errorName(errorCode)}`)
  checkResult(result, action)
}

/** Never sends a batch twice. After an error, the caller starts a new producer and finds out what has arrived. */
export class FencedProducer {
  readonly identity: Producer
  readonly #cluster: HostCluster
  readonly #sequences = new Map<string, number>()

  private constructor(cluster: HostCluster, identity: Producer) {
    this.#cluster = cluster
    this.identity = identity
  }

  /** Resolves when the markers are in all these partitions. */
  static async start(cluster: HostCluster, places: readonly Place[]): Promise<FencedProducer> {
    const identity = await writeMarkers(cluster, places)
    return new FencedProducer(cluster, identity)
  }

  /** What identifies the next batch of that partition in its log. */
  nextStamp(place: Place): ProducerStamp {
    return { ...this.identity, sequence: this.#sequences.get(nameOf(place)) ?? 0 }
  }

  /** Resolves to the batch's offset. The batch is not sent after `untilMs` of the monotonic clock. */
  async append(place: Place, batch: Buffer, untilMs = Infinity): Promise<number> {
    const { kafka } = this.#cluster
    const { topic, partition } = place
    const action = `write to ${nameOf(place)}`
    const [described] = await this.#cluster.topics([topic])
    const leader = described?.partitions[partition]?.leaderId ?? -1
    if (leader < 0) throw transientError(`cannot ${action}: it has no leader`)
    const connection = await checkCall(kafka.connections.to(leader), action)
    if (systemClock.monotonicMs() > untilMs) throw transientError(`cannot ${action}: the cluster responds too slowly`)
    const stamp = this.nextStamp(place)
    const topicData = [{ name: topic, partitionData: [{ index: partition, records: stampBatch(batch, stamp) }] }]
    const request = { acks: ACKS_ALL, timeoutMs: kafka.options.settings.requestTimeoutMs, topicData }
    const version = connection.versionFor(ProduceApi.key, { min: 3, max: 9 })
    const { response } = await checkCall(connection.send(ProduceApi, request, { version }), action)
    const result = response.responses[0]?.partitionResponses[0]
    if (!result) throw transientError(`cannot ${action}: the response lacks the partition`)
    const remedy = REMEDIES.get(result.errorCode)
    const detail = result.errorMessage ? ` (${result.errorMessage.replace(/\.$/, '')})` : ''
    if (remedy) throw new BatchRefused(`cannot ${action}: ${errorName(result.errorCode)}${detail}. ${remedy}`)
    check(result, action)
    this.#sequences.set(nameOf(place), incrementSequence(stamp.sequence, recordCountAt(batch, 0)))
    return offsetFromWire(result.baseOffset)
  }
}

async function writeMarkers(cluster: HostCluster, places: readonly Place[]): Promise<Producer> {
  const { connections, options } = cluster.kafka
  const action = 'fence earlier runs'
  const coordinator = await cluster.send('any', to =>
    findCoordinator(to, TRANSACTIONAL_ID, { keyType: TRANSACTION_KEY }),
  )
  check(coordinator, action)
  const send = over(await checkCall(connections.to(coordinator.nodeId), action))
  const afterMarkers = async <R extends Result>(request: () => Promise<R>): Promise<R> => {
    const untilMs = systemClock.monotonicMs() + options.settings.requestTimeoutMs
    for (;;) {
      const result = await request().catch(error => Promise.reject(sourceErrorOf(error)))
      if (result.errorCode !== ErrorCode.CONCURRENT_TRANSACTIONS) {
        check(result, action)
        return result
      }
      if (systemClock.monotonicMs() > untilMs)
        throw transientError(`cannot ${action}: a marker is not written. Check that the partitions accept writes`)
      await sleep(systemClock, POLL_MS)
    }
  }
  const { producerId, producerEpoch } = await afterMarkers(() =>
    initProducerId(send, TRANSACTIONAL_ID, TRANSACTION_TIMEOUT_MS),
  )
  const addition = {
    v3AndBelowTransactionalId: TRANSACTIONAL_ID,
    v3AndBelowProducerId: producerId,
    v3AndBelowProducerEpoch: producerEpoch,
    v3AndBelowTopics: Array.from(
      Map.groupBy(places, ({ topic }) => topic),
      ([name, same]) => ({ name, partitions: [...new Set(same.map(({ partition }) => partition))] }),
    ),
  }
  await afterMarkers(async () => {
    const { resultsByTopicV3AndBelow: topics } = await send(AddPartitionsToTxnApi, addition, { min: 0, max: 3 })
    const codes = topics.flatMap(topic => topic.resultsByPartition.map(result => result.partitionErrorCode))
    const cause = codes.find(code => code !== ErrorCode.NONE && code !== ErrorCode.OPERATION_NOT_ATTEMPTED)
    return { errorCode: cause ?? codes[0] ?? ErrorCode.UNKNOWN_SERVER_ERROR }
  })
  const abort = () => endTransaction(send, { transactionalId: TRANSACTIONAL_ID, producerId, producerEpoch }, 'abort')
  await afterMarkers(abort)
  // The coordinator responds before it writes the markers, but accepts a repetition only afterwards.
  await afterMarkers(abort)
  return { producerId, producerEpoch }
}
