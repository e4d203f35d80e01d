/** Reads the end offsets of a link's source topics for a recovery point. */
import { mapAll } from '../../../core/async/bounded-work.ts'
import type { EndsQuery, PartitionEnd } from '../../../core/vocabulary/cluster-metadata.ts'
import type { TaskError } from '../../api/statuses.ts'
import { missingPartitions } from '../../mirror/partition/missing-partitions.ts'
import { isSameTopicId } from '../../mirror/partition/topic-identity.ts'
import { type SourceCluster, SourceError } from '../../ports/index.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { taskErrorOf } from '../sync-task.ts'

export interface DatedEnds {
  /** Index = partition. */
  readonly ends: readonly PartitionEnd[]
  readonly timeMs: number
}

interface SourceEndsQuery extends EndsQuery {
  readonly source: SourceCluster
  /** Called for each topic as soon as it is read, so that a slow one holds up no other. Index = partition. */
  readonly onEnds: (record: MirrorRecord, ends: readonly PartitionEnd[]) => void
  /** Called if the source reports only its high watermarks. */
  readonly onRefusal?: () => void
}

/** Resolves to the errors of the topics that could not be read. The calls of all topics share their requests. */
export async function readSourceEnds(mirrors: readonly MirrorRecord[], query: SourceEndsQuery): Promise<TaskError[]> {
  const errors = await mapAll(mirrors, record =>
    endsOf(record, query)
      .catch(error => endsIfDeleted(record, query, error))
      .then(
        ends => void query.onEnds(record, ends),
        error => taskErrorOf(error, { topic: record.sourceTopic }),
      ),
  )
  return errors.flatMap(error => error ?? [])
}

async function endsOf(record: MirrorRecord, query: SourceEndsQuery): Promise<readonly PartitionEnd[]> {
  const { topicId, ends, omitsUnreplicated } = await query.source.topicEnds(record.sourceTopic, query)
  if (omitsUnreplicated) query.onRefusal?.()
  if (!isSameTopicId(topicId, record.sourceTopicId) || ends.length < record.startOffsets.length)
    throw new SourceError('unknown-topic', 'the source topic was deleted or recreated')
  const missing = query.includesUnreplicated ? missingPartitions(record, ends.length) : undefined
  if (missing !== undefined) throw new SourceError('retriable', `the mirror lacks ${missing}`)
  return ends
}

/** A deleted topic has no output that a group could have to repeat. A recreated one can have some. */
async function endsIfDeleted(
  { sourceTopic }: MirrorRecord,
  { source, signal, includesUnreplicated }: SourceEndsQuery,
  error: unknown,
): Promise<readonly PartitionEnd[]> {
  if (includesUnreplicated && (await isDeleted(sourceTopic, { source, signal }, error))) return []
  throw error
}

/** True if a read of the topic's ends has failed because the source no longer has it. */
export const isDeleted = async (
  topic: string,
  { source, signal }: Pick<SourceEndsQuery, 'source' | 'signal'>,
  error: unknown,
): Promise<boolean> =>
  error instanceof SourceError &&
  error.failure === 'unknown-topic' &&
  (await source.describeTopics([topic], signal)).length === 0
