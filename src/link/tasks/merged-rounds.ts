/** Combines rounds: those of one sync that several tasks request, and those of different syncs. */
import { mapAll } from '../../core/async/bounded-work.ts'
import type { TaskError } from '../api/statuses.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'

/** One round of a task over mirrors of one link. */
export type Round = (mirrors: readonly MirrorRecord[], signal: AbortSignal) => Promise<readonly TaskError[]>

export const inSequence =
  (first: Round, second: Round): Round =>
  async (mirrors, signal) => [...(await first(mirrors, signal)), ...(await second(mirrors, signal))]

export const concurrently =
  (...rounds: readonly Round[]): Round =>
  async (mirrors, signal) =>
    (await mapAll(rounds, round => round(mirrors, signal))).flat()

/**
 * Rounds must not overlap, or the one that read the source first could write its older value last. All callers that
 * arrive during a round share the next one, which reads the source again. `current` returns a mirror's record at the
 * start of the round, or undefined if it is no longer synced.
 */
export function mergedRounds(round: Round, current: (record: MirrorRecord) => MirrorRecord | undefined): Round {
  let last: Promise<unknown> = Promise.resolve()
  let next: { readonly mirrors: Map<string, MirrorRecord>; readonly result: Promise<readonly TaskError[]> } | undefined
  return (mirrors, signal) => {
    if (!next) {
      const requested = new Map<string, MirrorRecord>()
      const result = last.then(async () => {
        next = undefined
        signal.throwIfAborted()
        const synced = [...requested.values()].flatMap(record => current(record) ?? [])
        return synced.length === 0 ? [] : await round(synced, signal)
      })
      next = { mirrors: requested, result }
      // Only the callers of this round see its failure. The next round just waits for it to end.
      last = result.catch(() => {})
    }
    for (const record of mirrors) next.mirrors.set(record.topicId, record)
    return next.result
  }
}
