/** A proxy that makes a broker refuse zstd batches, which neither a policy nor an authorizer can see. */
import { frameOf } from '../../../src/kafka/network/fakes/raw-client.ts'
import { ErrorCode } from '../../../src/kafka/protocol/errors.ts'
import { ProduceApi } from '../../../src/kafka/protocol/messages/00-produce.ts'
import { BrokerProxy, type ProxiedConnection } from '../hostile/broker-proxy.ts'
import { eachFrame } from '../hostile/hidden-apis-proxy.ts'

const FIRST_FLEXIBLE_VERSION = 9
const CLIENT_ID_AT = 8
const CRC_AT = 17
const ATTRIBUTES_AT = 21
const CODEC_MASK = 7
const ZSTD = 4

export const startZstdRefusingProxy = (port: number, target: number): Promise<BrokerProxy> =>
  BrokerProxy.start(port, target, serve)

/** The broker refuses a batch whose CRC the proxy has changed, so responses keep their order and other batches pass. */
function serve({ client, broker }: ProxiedConnection): void {
  const versionsOfRefused = new Map<number, number>()
  eachFrame(client, frame => {
    const [key, version, correlationId] = [frame.readInt16BE(0), frame.readInt16BE(2), frame.readInt32BE(4)]
    const spoiled = key === ProduceApi.key ? spoilZstd(frame, version) : undefined
    if (spoiled) versionsOfRefused.set(correlationId, version)
    broker.write(spoiled ?? frameOf(frame))
  })
  eachFrame(broker, frame => {
    const version = versionsOfRefused.get(frame.readInt32BE(0))
    versionsOfRefused.delete(frame.readInt32BE(0))
    client.write(version === undefined ? frameOf(frame) : withCodecError(frame, version))
  })
}

const taggedFieldBytes = (version: number): number => (version >= FIRST_FLEXIBLE_VERSION ? 1 : 0)

function spoilZstd(frame: Buffer, version: number): Buffer | undefined {
  const bodyAt = CLIENT_ID_AT + 2 + Math.max(0, frame.readInt16BE(CLIENT_ID_AT)) + taggedFieldBytes(version)
  const request = ProduceApi.request.decode(frame.subarray(bodyAt), version)
  const batches = request.topicData
    .flatMap(({ partitionData }) => partitionData.flatMap(({ records }) => (records ? [records] : [])))
    .filter(batch => (batch.readInt16BE(ATTRIBUTES_AT) & CODEC_MASK) === ZSTD)
  if (batches.length === 0) return undefined
  for (const batch of batches) batch.writeInt32BE(~batch.readInt32BE(CRC_AT), CRC_AT)
  return frameOf(frame.subarray(0, bodyAt), ProduceApi.request.encode(request, version))
}

function withCodecError(frame: Buffer, version: number): Buffer {
  const bodyAt = 4 + taggedFieldBytes(version)
  const response = ProduceApi.response.decode(frame.subarray(bodyAt), version)
  const refusal = { errorCode: ErrorCode.UNSUPPORTED_COMPRESSION_TYPE, errorMessage: null, recordErrors: [] }
  const responses = response.responses.map(topic => ({
    ...topic,
    partitionResponses: topic.partitionResponses.map(partition =>
      partition.errorCode === ErrorCode.CORRUPT_MESSAGE ? { ...partition, ...refusal } : partition,
    ),
  }))
  return frameOf(frame.subarray(0, bodyAt), ProduceApi.response.encode({ ...response, responses }, version))
}
