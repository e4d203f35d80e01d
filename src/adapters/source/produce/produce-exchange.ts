/** Sends forwarded batches in one Produce request, and finds the result of each in the response. */
import { messageOf } from '../../../core/errors.ts'
import { ZERO_UUID } from '../../../core/uuid.ts'
import type { ForwardedBatch, ForwardResult } from '../../../core/vocabulary/produce-forwarding.ts'
import type { BrokerConnection } from '../../../kafka/network/broker-connection.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import { ProduceApi, type ProduceResponse } from '../../../kafka/protocol/messages/00-produce.ts'
import type { SourceTopic } from '../../../link/ports/index.ts'

export interface AddressedBatch {
  readonly topic: Pick<SourceTopic, 'name' | 'topicId'>
  readonly batch: ForwardedBatch
}

export type ProduceConnection = Pick<BrokerConnection, 'send' | 'versionFor' | 'renewal' | 'isOpen' | 'host' | 'port'>

/** The first version that names topics by id. */
const TOPIC_ID_VERSION = 13

/**
 * Writes the request in the calling turn, and never rejects. A partition may occur only once. The source always waits
 * for its ISR, so that no acknowledged batch is above its high watermark when a promote compares the logs.
 */
export async function exchangeBatches(
  connection: ProduceConnection,
  batches: readonly AddressedBatch[],
  timeoutMsMax: number,
): Promise<(of: AddressedBatch) => ForwardResult> {
  const hasIds = batches.every(({ topic }) => topic.topicId !== ZERO_UUID)
  const version = connection.versionFor(ProduceApi.key, hasIds ? undefined : { min: 0, max: TOPIC_ID_VERSION - 1 })
  if (version === undefined) {
    const message = 'the source supports no usable version of Produce'
    return () => ({ kind: 'rejected', errorCode: ErrorCode.POLICY_VIOLATION, message, recordErrors: [] })
  }
  const byName = Map.groupBy(batches, ({ topic }) => topic.name)
  const topicData = Array.from(byName, ([name, group]) => ({
    name,
    topicId: group[0]?.topic.topicId ?? ZERO_UUID,
    partitionData: group.map(({ batch }) => ({ index: batch.partition, records: batch.records })),
  }))
  const longestMs = batches.reduce((longest, { batch }) => Math.max(longest, batch.timeoutMs), 1)
  const request = { acks: -1, timeoutMs: Math.ceil(Math.min(longestMs, timeoutMsMax)), topicData }
  const nameOf = (topic: { name: string; topicId: string }) =>
    version >= TOPIC_ID_VERSION ? topic.topicId : topic.name
  try {
    const { response, release } = await connection.send(ProduceApi, request, { version })
    const results = new Map<string, ForwardResult>()
    for (const topic of response.responses)
      for (const partition of topic.partitionResponses)
        results.set(`${nameOf(topic)}/${partition.index}`, resultOf(partition))
    release()
    return ({ topic, batch }) =>
      results.get(`${nameOf(topic)}/${batch.partition}`) ?? {
        kind: 'unknown',
        message: "The source's response omits the partition.",
      }
  } catch (error) {
    return () => ({ kind: 'unknown', message: `The source did not respond: ${messageOf(error)}.` })
  }
}

function resultOf(response: ProduceResponse['responses'][number]['partitionResponses'][number]): ForwardResult {
  const { baseOffset, logAppendTimeMs, logStartOffset } = response
  if (response.errorCode === ErrorCode.NONE && baseOffset >= 0n)
    return { kind: 'written', baseOffset: Number(baseOffset), logAppendTimeMs, logStartOffset: Number(logStartOffset) }
  // A broker that no longer knows the offset of a duplicate may also report success.
  const errorCode = response.errorCode === ErrorCode.NONE ? ErrorCode.DUPLICATE_SEQUENCE_NUMBER : response.errorCode
  return {
    kind: 'rejected',
    errorCode,
    message: response.errorMessage ?? `The source rejected the forwarded records with ${errorName(errorCode)}.`,
    recordErrors: response.recordErrors.map(({ batchIndex, batchIndexErrorMessage }) => ({
      batchIndex,
      message: batchIndexErrorMessage ?? '',
    })),
  }
}
