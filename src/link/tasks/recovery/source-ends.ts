/** Reads the end offsets of a link's source topics for a recovery point. */
import { mapAll } from '../../../core/bounded-work.ts'
import type { TaskError } from '../../api/statuses.ts'
import { missingPartitions } from '../../mirror/partition/missing-partitions.ts'
import { isSameTopicId } from '../../mirror/partition/topic-identity.ts'
import { type SourceCluster, SourceError } from '../../ports/index.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { taskErrorOf } from '../sync-task.ts'

export interface EndsQuery {
  readonly source: SourceCluster
  /** Reads the leaders' log end offsets instead of the high watermarks. */
  readonly includesUnreplicated: boolean
  readonly signal: AbortSignal
  /** Called for each topic as soon as it is read, so that a slow one holds up no other. Index = partition. */
  readonly onEnds: (record: MirrorRecord, ends: readonly number[]) => void
}

/** Resolves to the errors of the topics that could not be read. The calls of all topics share their requests. */
export async function readSourceEnds(mirrors: readonly MirrorRecord[], query: EndsQuery): Promise<TaskError[]> {
  const errors = await mapAll(mirrors, record =>
    endsOf(record, query).then(
      ends => void query.onEnds(record, ends),
      error => taskErrorOf(error, `topic ${record.sourceTopic}`),
    ),
  )
  return errors.flatMap(error => error ?? [])
}

async function endsOf(record: MirrorRecord, { source, includesUnreplicated, signal }: EndsQuery): Promise<number[]> {
  const { sourceTopic, sourceTopicId } = record
  const partitions = [...record.startOffsets.keys()]
  const query = { spec: 'latest', isolation: 'read_uncommitted', includesUnreplicated, signal } as const
  const [found, [topic]] = await Promise.all([
    source.listOffsets(sourceTopic, partitions, query),
    source.describeTopics([sourceTopic], signal),
  ])
  if (!topic || !isSameTopicId(topic.topicId, sourceTopicId))
    throw new SourceError('unknown-topic', 'the source topic was deleted or recreated')
  const missing = includesUnreplicated ? missingPartitions(record, topic.partitions.length) : undefined
  if (missing !== undefined) throw new SourceError('retriable', `the mirror lacks ${missing}`)
  const ends = partitions.map(partition => found.get(partition) ?? -1)
  if (ends.some(end => end < 0)) throw new SourceError('retriable', 'the source did not report its end offsets')
  return ends
}
