/** Decides which mirrors an error of a task affects. The health, the readiness report and a promote all ask here. */
import type { TaskError } from '../api/statuses.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'

type MirrorNames = Pick<MirrorRecord, 'mirrorTopic' | 'sourceTopic'>

/** Computed once per run of a task, because every mirror of the link reads it. */
const indexes = new WeakMap<readonly TaskError[], ReadonlyMap<string, readonly TaskError[]>>()

const topicsOf = ({ topic, localTopics }: TaskError): readonly string[] =>
  localTopics ?? (topic === undefined ? [] : [topic])

/** An error without a topic may affect any mirror. One that names only a removed mirror affects none. */
export const affectsAnyMirror = (error: TaskError): boolean => topicsOf(error).length === 0

/** The errors of the mirror's topic, and of the groups that read it. */
export function errorsNaming(errors: readonly TaskError[], { mirrorTopic, sourceTopic }: MirrorNames): TaskError[] {
  const byTopic = indexes.getOrInsertComputed(errors, indexOf)
  // On a link with a prefix, a topic of this cluster can have the name of a mirror's source topic.
  const ofSource = byTopic.get(sourceTopic)?.filter(({ localTopics }) => !localTopics) ?? []
  return [...new Set([...(byTopic.get(mirrorTopic) ?? []), ...ofSource])]
}

function indexOf(errors: readonly TaskError[]): Map<string, TaskError[]> {
  const byTopic = new Map<string, TaskError[]>()
  for (const error of errors) for (const topic of topicsOf(error)) byTopic.getOrInsert(topic, []).push(error)
  return byTopic
}
