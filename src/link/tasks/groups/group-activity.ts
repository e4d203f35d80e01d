/**
 * Remembers how the offsets of the source's groups move. The state that a broker reports proves nothing: a consumer
 * that uses assign() commits in an Empty group, and a dead member keeps its group Stable until its session expires.
 */
import type { Clock } from '../../../core/async/clock.ts'
import type { GroupOffset } from '../../ports/index.ts'

/** A commit is recent for this long. */
const RECENT_MS = 60_000
/** Just above the default auto.commit.interval.ms. A group that is unchanged for less may be between two commits. */
export const COMMIT_INTERVAL_MS = 6000

/** The sum of a group's offsets in each source topic. */
export type Positions = ReadonlyMap<string, number>

/** Times are monotonic. */
export interface Reading {
  readonly positions: Positions
  /** When these positions were first read. */
  readonly sinceMs: number
}

interface History extends Reading {
  readonly readMs: number
  /** The last different reading. */
  readonly before: Reading | undefined
}

export function positionsOf(offsets: readonly GroupOffset[]): Positions {
  const positions = new Map<string, number>()
  for (const { topic, offset } of offsets) positions.set(topic, (positions.get(topic) ?? 0) + offset)
  return positions
}

/** Offsets that expire or are deleted are no commit. */
export const hasMoved = (from: Positions, to: Positions): boolean =>
  to.entries().some(([topic, position]) => from.get(topic) !== position)

export class GroupActivity {
  readonly #groups = new Map<string, History>()

  /** Takes every read of the source's offsets, by source group id. Returns true if a group is new or has committed. */
  observe(clock: Clock, offsets: ReadonlyMap<string, readonly GroupOffset[]>): boolean {
    const nowMs = clock.monotonicMs()
    let hasChanged = false
    for (const [groupId, committed] of offsets) {
      const positions = positionsOf(committed)
      const last = this.#groups.get(groupId)
      if (last && !hasMoved(last.positions, positions)) this.#groups.set(groupId, { ...last, readMs: nowMs })
      else {
        // After a gap in the reads, a change says nothing about when the commit came.
        const isDated = last !== undefined && nowMs - last.readMs <= RECENT_MS
        const before = isDated ? { positions: last.positions, sinceMs: last.sinceMs } : undefined
        this.#groups.set(groupId, { positions, sinceMs: nowMs, readMs: nowMs, before })
        hasChanged = true
      }
    }
    for (const [groupId, { readMs }] of this.#groups) if (nowMs - readMs > 10 * RECENT_MS) this.#groups.delete(groupId)
    return hasChanged
  }

  /** Whether the group committed a new offset in the minute before its last read. Undefined if it is too new to say. */
  isCommitting(groupId: string): boolean | undefined {
    const history = this.#groups.get(groupId)
    if (!history) return undefined
    const quietMs = history.readMs - history.sinceMs
    if (history.before) return quietMs < RECENT_MS
    return quietMs < COMMIT_INTERVAL_MS ? undefined : false
  }

  /** The reading before the group's last commit, if one was observed. */
  before(groupId: string): Reading | undefined {
    return this.#groups.get(groupId)?.before
  }
}
