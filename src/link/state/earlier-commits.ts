/**
 * The earlier commits that a synced offset keeps, so that a failover can return to a recovery point. Pure.
 *
 * Dropping any of them is safe, because the lookup then finds an older one, or none.
 */
import type { DatedCommit, WrittenOffset } from './records/group-offsets-record.ts'

/** Stands for the time before a group's first commit in a partition. A failover raises it to the log start offset. */
const NO_COMMIT: DatedCommit = { offset: 0, metadata: '', sinceMs: 0 }

/** The same if the records below `offset` were older than the rewind limit. */
export const noCommitFrom = (offset: number): DatedCommit =>
  offset > 0 ? { offset, metadata: '', sinceMs: 1 } : NO_COMMIT

export const isBounded = (commit: DatedCommit | undefined): boolean => commit?.sinceMs === 1

/** A commit that an earlier release has stored has no time either. At offset 0, it has the same effect. */
export const isBeforeFirstCommit = (commit: DatedCommit | undefined): boolean =>
  commit?.offset === NO_COMMIT.offset && commit.sinceMs === NO_COMMIT.sinceMs

/** Bounds the state record of a group with many partitions. Each partition keeps its oldest commit in any case. */
const COMMITS_PER_GROUP_MAX = 4096

/** Oldest first. Empty if the offset is not the source's. */
export const commitsOf = ({ source, earlier = [] }: WrittenOffset): readonly DatedCommit[] =>
  source ? [...earlier, source.validTo === undefined ? source : cappedAt(source, source.validTo)] : []

/** The metadata describes the position that was lost. */
const cappedAt = ({ sinceMs }: DatedCommit, offset: number): DatedCommit => ({ offset, metadata: '', sinceMs })

/** Lowers the commits that were read up to `readMs` and lie beyond `offset`. Returns `own` itself if there are none. */
export function withCommitsCapped(
  own: WrittenOffset,
  { offset = Number.POSITIVE_INFINITY, readMs }: { readonly offset: number | undefined; readonly readMs: number },
): WrittenOffset {
  const isLost = (commit: DatedCommit): boolean => commit.offset > offset && commit.sinceMs <= readMs
  const { source, earlier } = own
  if (!source || !commitsOf(own).some(isLost)) return own
  const validTo = Math.min(source.validTo ?? offset, offset)
  return {
    ...own,
    source: isLost(source) ? { ...source, validTo } : source,
    earlier: earlier?.map(commit => (isLost(commit) ? cappedAt(commit, offset) : commit)),
  }
}

/** The group's commit at a recovery point, or undefined if the link does not know it. */
export const commitAt = (own: WrittenOffset, pointMs: number): DatedCommit | undefined =>
  commitsOf(own).findLast(({ sinceMs }) => sinceMs < pointMs)

/** The commit that a failover returns to. Without the one at the point, the oldest repeats the most. */
export const rewindTarget = (own: WrittenOffset, pointMs: number): DatedCommit | undefined =>
  commitAt(own, pointMs) ?? commitsOf(own)[0]

/** The commits that were current at one of the rounds. `untilMs` is when the last of them was replaced. */
export function commitsToKeep(
  commits: readonly DatedCommit[],
  { untilMs, roundsMs, partitions }: { untilMs: number; roundsMs: readonly number[]; partitions: number },
): DatedCommit[] {
  const needed = commits.filter(({ sinceMs }, index) => {
    const endMs = commits[index + 1]?.sinceMs ?? untilMs
    return roundsMs.some(timeMs => sinceMs < timeMs && timeMs <= endMs)
  })
  const firstKept = needed.length - Math.floor(COMMITS_PER_GROUP_MAX / partitions)
  return needed
    .filter((_, index) => index === 0 || index >= firstKept)
    .map(({ offset, metadata, sinceMs }) => ({ offset, metadata, sinceMs }))
}
