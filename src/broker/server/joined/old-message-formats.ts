/**
 * Produce versions 0 to 2 and Fetch versions 0 to 3, which carry the message formats v0 and v1; old versions of a
 * joined node. It converts no records, so each partition gets an error.
 *
 * A mirror gets UNSUPPORTED_VERSION, as from a broker with `message.downconversion.enable=false`. Any other partition
 * is on its way to a Kafka broker, so it gets NOT_LEADER_OR_FOLLOWER, and its client retries until it has arrived.
 */

import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import { OldProduceApi, type OldProduceRequest } from '../../../kafka/protocol/old-messages/00-old-produce.ts'
import { OldFetchApi, type OldFetchRequest } from '../../../kafka/protocol/old-messages/01-old-fetch.ts'
import { topicByName } from '../../metadata/metadata-image.ts'
import { allowed } from '../authorization.ts'
import { CloseConnection } from '../close-connection.ts'
import { type BrokerContext, type Handler, handlerOf, type RequestOrigin } from '../handler.ts'

type ErrorCodeOf = (topic: string, partition: number) => number

const WARNING_INTERVAL_MS = 60_000

export function oldMessageFormats(): readonly Handler[] {
  let warnedAtMs = Number.NEGATIVE_INFINITY
  const errorCodes =
    (broker: BrokerContext, origin: RequestOrigin, operation: 'READ' | 'WRITE'): ErrorCodeOf =>
    (name, partition) => {
      if (!allowed(broker, origin, { operation, resource: 'TOPIC', name })) return ErrorCode.TOPIC_AUTHORIZATION_FAILED
      const topic = topicByName(origin.image, name)
      const leader = topic?.partitions[partition]?.leader
      if (!topic || leader === undefined) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
      const isMirror = broker.writeGate.refusal(topic.id, name, 'produce')?.errorCode === ErrorCode.POLICY_VIOLATION
      if (leader !== broker.brokerId || !isMirror) return ErrorCode.NOT_LEADER_OR_FOLLOWER
      if (broker.clock.monotonicMs() - warnedAtMs >= WARNING_INTERVAL_MS) {
        warnedAtMs = broker.clock.monotonicMs()
        broker.logger.warn('a client cannot use a mirror in message format v0 or v1: it needs Kafka 0.11 or later', {
          api: operation === 'READ' ? 'Fetch' : 'Produce',
          version: origin.version,
          clientId: origin.clientId,
          address: origin.client.remoteAddress,
          topic: name,
        })
      }
      return ErrorCode.UNSUPPORTED_VERSION
    }
  return [
    handlerOf(OldProduceApi, {
      versions: OldProduceApi.request.versions,
      handle: (broker, request, origin) => produceResponse(request, errorCodes(broker, origin, 'WRITE')),
      failed: (request, errorCode) => produceResponse(request, () => errorCode),
    }),
    handlerOf(OldFetchApi, {
      versions: OldFetchApi.request.versions,
      handle: (broker, request, origin) => fetchResponse(request, errorCodes(broker, origin, 'READ')),
      failed: (request, errorCode) => fetchResponse(request, () => errorCode),
    }),
  ]
}

function produceResponse({ acks, topicData }: OldProduceRequest, errorCodeOf: ErrorCodeOf) {
  const responses = topicData.map(({ name, partitionData }) => ({
    name,
    partitionResponses: partitionData.map(({ index }) => ({
      index,
      errorCode: errorCodeOf(name, index),
      baseOffset: -1n,
    })),
  }))
  if (acks !== 0) return { responses }
  const names = responses.flatMap(({ partitionResponses }) => partitionResponses.map(one => errorName(one.errorCode)))
  throw new CloseConnection(`Produce with acks=0 failed: ${[...new Set(names)].join(', ')}`)
}

const fetchResponse = ({ topics }: OldFetchRequest, errorCodeOf: ErrorCodeOf) => ({
  responses: topics.map(({ topic, partitions }) => ({
    topic,
    partitions: partitions.map(({ partition }) => ({
      partitionIndex: partition,
      errorCode: errorCodeOf(topic, partition),
      highWatermark: -1n,
      records: Buffer.alloc(0),
    })),
  })),
})
