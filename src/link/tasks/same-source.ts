/** Finds the mirrors whose source topic still has its id, for a task whose requests name topics without one. */
import type { TaskError } from '../api/statuses.ts'
import { isSameTopicId } from '../mirror/partition/topic-identity.ts'
import type { SourceCluster } from '../ports/index.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import { queryTopics } from './query-topics.ts'

/** Omits a mirror whose source topic was deleted, was created again, or cannot be described. */
export async function withSameSource(
  source: Pick<SourceCluster, 'describeTopics'>,
  mirrors: readonly MirrorRecord[],
  signal: AbortSignal,
): Promise<{ same: MirrorRecord[]; errors: TaskError[] }> {
  const names = [...new Set(mirrors.map(({ sourceTopic }) => sourceTopic))]
  const { found, errors } = await queryTopics(names, some => source.describeTopics(some, signal), signal)
  const ids = new Map(found.map(({ name, topicId }) => [name, topicId]))
  const same = mirrors.filter(({ sourceTopic, sourceTopicId }) => {
    const id = ids.get(sourceTopic)
    return id !== undefined && isSameTopicId(id, sourceTopicId)
  })
  return { same, errors }
}
