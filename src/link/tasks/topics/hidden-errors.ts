/** The part of AutoCreateMirror that reports selected topics which the link may not describe, so that an alert fires. */
import type { TaskError } from '../../api/statuses.ts'
import { hiddenSelection } from '../../remote/topics/hidden-selection.ts'
import { topicError } from '../sync-task.ts'
import type { AutoCreateParts } from './auto-create-mirrors.ts'

/** The recovery task can start a round every few seconds. */
const VISIBLE_FOR_MS = 60_000

/** Runs after the round's listing. Rejects with SourceError. */
export async function hiddenErrors({
  source,
  link,
  desired,
  memory,
  nowMs,
  signal,
}: AutoCreateParts): Promise<TaskError[]> {
  if (link.isPaused || nowMs() - memory.visibleAtMs < VISIBLE_FOR_MS) return []
  const mirrored = desired.mirrorsOf(link.linkId).map(({ sourceTopic }) => sourceTopic)
  const hidden = await hiddenSelection(source, link, { known: new Set([...memory.listed.keys(), ...mirrored]), signal })
  if (hidden.length === 0) memory.visibleAtMs = nowMs()
  return hidden.map(({ name, message }) => topicError('AUTHORIZATION_ERROR', name, message))
}
