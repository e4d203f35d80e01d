/** Sends one request for many source topics, so that an error for one topic does not hide the others. */
import type { TaskError } from '../api/statuses.ts'
import { taskErrorOf } from './sync-task.ts'

/**
 * If the call for all topics fails, each gets its own call, and those share one request. Rejects if the only topic
 * fails.
 */
export async function queryTopics<T>(
  names: readonly string[],
  request: (names: readonly string[]) => Promise<Iterable<T>>,
  signal: AbortSignal,
): Promise<{ readonly found: readonly T[]; readonly errors: TaskError[] }> {
  try {
    return { found: [...(await request(names))], errors: [] }
  } catch (error) {
    if (names.length < 2 || signal.aborted) throw error
  }
  const errors: TaskError[] = []
  const found = await Promise.all(
    names.map(async name => {
      try {
        return [...(await request([name]))]
      } catch (error) {
        errors.push(taskErrorOf(error, { topic: name }))
        return []
      }
    }),
  )
  return { found: found.flat(), errors }
}
