/**
 * OffsetFetch (9), versions 1–10; the dispatch table calls it.
 *
 * 2: all offsets of a group (null topics), an error for the whole. 5: leader epochs. 6: flexible. 7: require_stable. 8:
 * several groups in one request (KIP-709). 9: members of the newer consumer protocol name themselves. 10: topic ids.
 *
 * DESCRIBE on the group, then DESCRIBE on each topic; when everything is asked for, other topics are left out. An
 * offset of nobody is -1 without an error, in a group that does not exist too. With require_stable, offsets that an
 * open transaction would change are UNSTABLE_OFFSET_COMMIT. Offsets of a topic that another of its name has replaced
 * are not told.
 */

import { ZERO_UUID } from '../../../core/uuid.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import {
  OffsetFetchApi,
  type OffsetFetchRequest,
  type OffsetFetchResponse,
} from '../../../kafka/protocol/messages/09-offset-fetch.ts'
import type { Input } from '../../../kafka/protocol/schema/message.ts'
import type { FetchedTopic } from '../../coordinator/groups/fetch-offsets.ts'
import { noOffset } from '../../coordinator/groups/fetch-offsets.ts'
import { topicByName } from '../../metadata/metadata-image.ts'
import { allowed, allowedNames } from '../authorization.ts'
import { type BrokerContext, handlerOf, type RequestOrigin } from '../handler.ts'
import { namedTopics } from '../named-topics.ts'
import { resolveTopic } from '../resolve-topic.ts'

const BATCHED_VERSION = 8
const TOPIC_ID_VERSION = 10
/** From here on an error of the whole group is told once. */
const GROUP_ERROR_VERSION = 2

type RequestedGroup = OffsetFetchRequest['groups'][number]

interface FetchedGroup {
  readonly groupId: string
  readonly errorCode: number
  readonly topics: readonly FetchedTopic[]
}

export const offsetFetch = handlerOf(OffsetFetchApi, {
  versions: { min: 1, max: 10 },
  async handle(broker, request, origin) {
    const groups = await Promise.all(
      requestedGroups(request, origin.version).map(async requested => ({
        requested,
        response: await groupResponse(broker, origin, { requested, requireStable: request.requireStable }),
      })),
    )
    return respond(groups, origin.version)
  },
  failed: (request, errorCode, { version }) =>
    respond(
      requestedGroups(request, version).map(requested => ({
        requested,
        response: groupFailure(requested.groupId, errorCode),
      })),
      version,
    ),
})

const requestedGroups = (request: OffsetFetchRequest, version: number): RequestedGroup[] =>
  version >= BATCHED_VERSION
    ? request.groups
    : [
        {
          groupId: request.groupId,
          memberId: null,
          memberEpoch: -1,
          topics: request.topics?.map(topic => ({ ...topic, topicId: ZERO_UUID })) ?? null,
        },
      ]

const groupFailure = (groupId: string, errorCode: number): FetchedGroup => ({ groupId, errorCode, topics: [] })

async function groupResponse(
  broker: BrokerContext,
  origin: RequestOrigin,
  { requested, requireStable }: { readonly requested: RequestedGroup; readonly requireStable: boolean },
): Promise<FetchedGroup> {
  const { groupId } = requested
  if (!allowed(broker, origin, { operation: 'DESCRIBE', resource: 'GROUP', name: groupId }))
    return groupFailure(groupId, ErrorCode.GROUP_AUTHORIZATION_FAILED)
  const refused: FetchedTopic[] = []
  const topics = requested.topics && describableTopics(broker, origin, { requested: requested.topics, refused })
  const topicIdOf = (name: string) => topicByName(origin.image, name)?.id
  const { memberId, memberEpoch } = requested
  const { errorCode, topics: fetched } = await broker.groups.fetchOffsets({
    groupId,
    memberId,
    memberEpoch,
    requireStable,
    topics,
    topicIdOf,
  })
  if (errorCode !== ErrorCode.NONE) return groupFailure(groupId, errorCode)
  const shown = requested.topics === null ? visibleTopics(broker, origin, fetched) : fetched
  return { groupId, errorCode, topics: [...shown, ...refused] }
}

/**
 * What the coordinator is asked; topics that do not exist under their id or may not be described are put into
 * `refused`.
 */
function describableTopics(
  broker: BrokerContext,
  origin: RequestOrigin,
  { requested, refused }: { requested: NonNullable<RequestedGroup['topics']>; refused: FetchedTopic[] },
) {
  const names = namedTopics(origin.image, requested)
  const describable = allowedNames(broker, origin, { operation: 'DESCRIBE', resource: 'TOPIC', names })
  return requested.flatMap(({ name: requestedName, topicId: requestedId, partitionIndexes: partitions }) => {
    const { image } = resolveTopic(origin.image, { name: requestedName, topicId: requestedId })
    const name = image?.name ?? requestedName
    const isUnknownId = !image && origin.version >= TOPIC_ID_VERSION
    if (!isUnknownId && describable.has(name)) return [{ name, topicId: image?.id ?? requestedId, partitions }]
    const code = isUnknownId ? ErrorCode.UNKNOWN_TOPIC_ID : ErrorCode.TOPIC_AUTHORIZATION_FAILED
    refused.push({ name, topicId: requestedId, partitions: partitions.map(partition => noOffset(partition, code)) })
    return []
  })
}

/** Of everything that is committed: what the client may see, and in the newest version what still has an id. */
function visibleTopics(broker: BrokerContext, origin: RequestOrigin, fetched: readonly FetchedTopic[]): FetchedTopic[] {
  const names = fetched.map(({ name }) => name)
  const describable = allowedNames(broker, origin, { operation: 'DESCRIBE', resource: 'TOPIC', names })
  return fetched.filter(
    ({ name, topicId }) => describable.has(name) && (origin.version < TOPIC_ID_VERSION || topicId !== ZERO_UUID),
  )
}

function respond(
  groups: readonly { readonly requested: RequestedGroup; readonly response: FetchedGroup }[],
  version: number,
): Input<typeof OffsetFetchResponse> {
  if (version >= BATCHED_VERSION) return { throttleTimeMs: 0, groups: groups.map(({ response }) => response) }
  const [only] = groups
  const { errorCode = ErrorCode.NONE, topics = [] } = only?.response ?? {}
  const perPartition = version < GROUP_ERROR_VERSION && errorCode !== ErrorCode.NONE
  return {
    throttleTimeMs: 0,
    errorCode,
    topics: perPartition
      ? (only?.requested.topics ?? []).map(({ name, partitionIndexes }) => ({
          name,
          partitions: partitionIndexes.map(partition => noOffset(partition, errorCode)),
        }))
      : topics,
  }
}
