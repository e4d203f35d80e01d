/**
 * ShareAcknowledge (79), versions 1–2 (KIP-932), of a joined node; its dispatch table has it in the place of the
 * standalone one.
 *
 * 2: renewal.
 *
 * No record is ever acquired from a Lockstep node: partitions that it leads are INVALID_RECORD_STATE, others name their
 * leader. Needs READ on the group and the topic.
 */

import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import {
  ShareAcknowledgeApi,
  type ShareAcknowledgeResponse,
} from '../../../kafka/protocol/messages/79-share-acknowledge.ts'
import type { Input } from '../../../kafka/protocol/schema/message.ts'
import { handlerOf } from '../handler.ts'
import { endpointsOf, requireShareGroup, shareResponse } from './share-responses.ts'

export const shareAcknowledge = handlerOf(ShareAcknowledgeApi, {
  versions: ShareAcknowledgeApi.request.versions,
  handle(broker, request, origin) {
    requireShareGroup(broker, origin, request.groupId)
    const responses = request.topics.map(({ topicId, partitions }) => ({
      topicId,
      partitions: partitions.map(({ partitionIndex: partition }) => ({
        partition,
        response: shareResponse(broker, origin, { topicId, partition }),
      })),
    }))
    return {
      ...nothing(ErrorCode.NONE),
      responses: responses.map(({ topicId, partitions }) => ({
        topicId,
        partitions: partitions.map(({ partition, response: { endpoint: _, errorCode, ...response } }) => ({
          partitionIndex: partition,
          ...response,
          errorCode: errorCode === ErrorCode.OFFSET_NOT_AVAILABLE ? ErrorCode.INVALID_RECORD_STATE : errorCode,
        })),
      })),
      nodeEndpoints: endpointsOf(responses.flatMap(({ partitions }) => partitions.map(({ response }) => response))),
    }
  },
  failed: (_request, errorCode) => nothing(errorCode),
})

const nothing = (errorCode: number): Input<typeof ShareAcknowledgeResponse> => ({
  throttleTimeMs: 0,
  errorCode,
  errorMessage: null,
  acquisitionLockTimeoutMs: 0,
  responses: [],
  nodeEndpoints: [],
})
