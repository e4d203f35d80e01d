/**
 * OffsetCommit (8), versions 2–10; the dispatch table calls it.
 *
 * 2–4: a retention for these offsets. 6: leader epochs. 7: static members. 8: flexible. 9: GROUP_ID_NOT_FOUND for a
 * generation of a group that does not exist (before: ILLEGAL_GENERATION), and codes of the newer consumer protocol. 10:
 * topic ids.
 *
 * READ on the group, then READ on each topic; topics and partitions must exist. Generation -1 without a member id is
 * somebody who is no member: accepted while the group has none, UNKNOWN_MEMBER_ID otherwise. Answered when the offsets
 * are durable.
 */
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { OffsetCommitApi, type OffsetCommitRequest } from '../../../kafka/protocol/messages/08-offset-commit.ts'
import { allowedNames, requireAllowed } from '../authorization.ts'
import { offsetsToCommit, PartitionResponses } from '../group-requests.ts'
import { handlerOf, type RequestOrigin } from '../handler.ts'
import { namedTopics } from '../named-topics.ts'

const UNKNOWN_GROUP_ERROR_VERSION = 9
const TOPIC_ID_VERSION = 10

export const offsetCommit = handlerOf(OffsetCommitApi, {
  versions: { min: 2, max: 10 },
  async handle(broker, request, origin) {
    const { groupId, memberId, groupInstanceId, generationIdOrMemberEpoch: generationId, retentionTimeMs } = request
    requireAllowed(broker, origin, { operation: 'READ', resource: 'GROUP', name: groupId })
    const names = namedTopics(origin.image, request.topics)
    const readable = allowedNames(broker, origin, { operation: 'READ', resource: 'TOPIC', names })
    const named = { topics: request.topics, byId: origin.version >= TOPIC_ID_VERSION }
    const responses = new PartitionResponses(origin.image, named, name =>
      readable.has(name) ? ErrorCode.NONE : ErrorCode.TOPIC_AUTHORIZATION_FAILED,
    )
    if (responses.valid.length === 0) return { throttleTimeMs: 0, topics: responses.complete([]) }
    const codes = await broker.groups.commitOffsets({
      groupId,
      memberId,
      groupInstanceId,
      generationId,
      retentionMs: retentionTimeMs,
      unknownGroup:
        origin.version >= UNKNOWN_GROUP_ERROR_VERSION ? ErrorCode.GROUP_ID_NOT_FOUND : ErrorCode.ILLEGAL_GENERATION,
      offsets: offsetsToCommit(responses.valid),
    })
    return { throttleTimeMs: 0, topics: responses.complete(codes) }
  },
  failed,
})

function failed({ topics }: OffsetCommitRequest, errorCode: number, _origin: RequestOrigin) {
  return {
    throttleTimeMs: 0,
    topics: topics.map(({ name, topicId, partitions }) => ({
      name,
      topicId,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
    })),
  }
}
