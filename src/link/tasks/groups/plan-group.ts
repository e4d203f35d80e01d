/** Pure decisions of the offset sync: which offsets of a group the link writes, and which belong to a local client. */
import type { GroupOffset, MirrorLogState } from '../../ports/index.ts'
import { commitsOf, commitsToKeep, noCommitFrom } from '../../state/earlier-commits.ts'
import type { DatedCommit, StoredCommit, WrittenOffset } from '../../state/records/group-offsets-record.ts'

/** A group's commit for one partition, as read from the source. */
export interface SourceCommit extends StoredCommit {
  /** Orders the reads of this coordinator. It is 0 for a commit that was loaded from the state topic. */
  readonly sequence: number
  /** When the group was last seen without a commit in this partition. */
  readonly absentMs?: number
  /** The lowest offset to which a failover returns it from that state. */
  readonly boundOffset?: number
  /** Of the last consumed record, if the consumer has committed it. */
  readonly leaderEpoch?: number
}

/** What a group should have here for one partition: `commit`, clamped to the mirror's log. */
export interface WantedOffset extends GroupOffset {
  readonly commit: SourceCommit
  /** The peer may have copied this offset from this cluster. */
  readonly mayBePeers?: boolean
}

export interface GroupPlan {
  readonly writes: WantedOffset[]
  /** This cluster has a different commit that the link did not write. */
  readonly conflicts: (WantedOffset & { readonly here: number })[]
  /** Skipped, because the offset may have come from here. */
  readonly peers: WantedOffset[]
  /** Equal already, and written by the link. */
  readonly owned: WantedOffset[]
  /** Equal already, but committed by a local client, which keeps the ownership. */
  readonly equal: WantedOffset[]
}

interface GroupKnowledge {
  readonly wanted: readonly WantedOffset[]
  readonly here: readonly GroupOffset[]
  /** The offsets that this link has durably recorded as its own. */
  readonly written: readonly WrittenOffset[]
  /** Whether the recorded offset is known to be committed. Otherwise the one that it replaced may still be here. */
  isCommitted(written: WrittenOffset): boolean
  /** Whether the source's commit replaces a client's. */
  mayOverwrite?(conflict: GroupPlan['conflicts'][number]): boolean
}

/** Longer metadata stays in memory only, so that the state record of a group with many partitions stays small. */
const STORED_METADATA_LENGTH_MAX = 64
/**
 * The stored time of an unchanged commit is renewed this often. After a restart, an age is too high by at most this.
 */
const STORED_TIME_PERIOD_MS = 600_000

export const placeText = ({ topic, partition }: { readonly topic: string; readonly partition: number }): string =>
  `${topic}/${partition}`

/** By default, the link overwrites only what it wrote last, because clients that are not group members also commit. */
export function planGroup({ wanted, here, written, isCommitted, mayOverwrite }: GroupKnowledge): GroupPlan {
  const present = new Map(here.map(offset => [placeText(offset), offset]))
  const ours = new Map(written.map(offset => [placeText(offset), offset]))
  const plan: GroupPlan = { writes: [], conflicts: [], peers: [], owned: [], equal: [] }
  for (const offset of wanted) {
    const value = present.get(placeText(offset))
    const own = ours.get(placeText(offset))
    if (value && matches(value, offset)) plan[own?.offset === value.offset ? 'owned' : 'equal'].push(offset)
    else if (offset.mayBePeers) plan.peers.push(offset)
    else if (value === undefined) plan.writes.push(offset)
    else if (own && (value.offset === own.offset || (value.offset === own.previousOffset && !isCommitted(own))))
      plan.writes.push(offset)
    else if (mayOverwrite?.({ ...offset, here: value.offset })) plan.writes.push(offset)
    else plan.conflicts.push({ ...offset, here: value.offset })
  }
  return plan
}

/** A commit here that the link does not overwrite, and that differs from the source's. */
export interface Rewind {
  readonly topic: string
  readonly partition: number
  readonly here: number
  readonly atSource: number
}

export const rewindOf = ({ topic, partition, commit }: WantedOffset, here: number): Rewind | undefined =>
  here < commit.offset ? { topic, partition, here, atSource: commit.offset } : undefined

export const rewindReason = (group: string, { topic, partition, here, atSource }: Rewind): string =>
  `group "${group}" would be rewound from ${atSource} to ${here} in ${topic}-${partition}, ` +
  'which a client committed on this ' +
  `cluster. To take the source's offsets, run lockstep group adopt ${group}. To keep these, exclude it from the sync`

export const skipOf = ({ topic, partition, offset, commit }: WantedOffset, here: number): Rewind | undefined =>
  here > Math.max(offset, commit.offset) ? { topic, partition, here, atSource: commit.offset } : undefined

export const skipReason = (group: string, { topic, partition, here, atSource }: Rewind): string =>
  `group "${group}" would skip from ${atSource} to ${here} in ${topic}-${partition}, which a client committed on ` +
  `this cluster. To take the source's offsets, stop that client and run lockstep group adopt ${group}. ` +
  'To keep these, exclude the group from the sync'

export const isClamped = ({ offset, commit }: WantedOffset): boolean => offset !== commit.offset

/** Metadata describes the source's offset, so a clamped offset has none to compare. */
const matches = (here: GroupOffset, wanted: WantedOffset): boolean =>
  here.offset === wanted.offset && (isClamped(wanted) || here.metadata === wanted.metadata)

/** The rounds for which a record keeps earlier commits. */
export interface KeptRounds {
  readonly roundsMs: readonly number[]
  readonly rewindMaxMs: number
}

/** The state record once the link owns `offsets`, or the same array if nothing changes. It must be durable first. */
export function recordOf(
  offsets: readonly (GroupOffset & { readonly commit?: SourceCommit })[],
  { here, written }: Pick<GroupKnowledge, 'here' | 'written'>,
  kept: KeptRounds = { roundsMs: [], rewindMaxMs: 0 },
): readonly WrittenOffset[] {
  const present = new Map(here.map(offset => [placeText(offset), offset.offset]))
  const next = new Map(written.map(offset => [placeText(offset), offset]))
  let changed = false
  for (const { topic, partition, offset, commit } of offsets) {
    const key = placeText({ topic, partition })
    const before = next.get(key)
    const source = commit && storedCommit(commit)
    if (before?.offset === offset && (!source || isStored(source, before.source))) continue
    const previousOffset = present.get(key) ?? -1
    const partitions = Math.max(offsets.length, written.length)
    const commits =
      source &&
      withEarlier({ ...source, absentMs: commit.absentMs, boundOffset: commit.boundOffset }, before, {
        ...kept,
        partitions,
      })
    next.set(key, { ...before, topic, partition, offset, previousOffset, ...commits })
    changed = true
  }
  return changed ? [...next.values()] : written
}

function withEarlier(
  { absentMs, boundOffset = 0, ...source }: StoredCommit & Record<'absentMs' | 'boundOffset', number | undefined>,
  before: WrittenOffset | undefined,
  { roundsMs, rewindMaxMs, partitions }: KeptRounds & { readonly partitions: number },
): Pick<WrittenOffset, 'source' | 'earlier'> {
  const isUnchanged = before?.source?.offset === source.offset
  const sinceMs = isUnchanged ? before.source.sinceMs : source.sinceMs
  let commits: readonly DatedCommit[] = absentMs === undefined ? [] : [noCommitFrom(boundOffset)]
  if (before?.source) commits = commitsOf(before).slice(0, isUnchanged ? -1 : undefined)
  // A commit that the link has not confirmed for long says nothing about later rounds, and could rewind a group by days.
  const confirmedMs = before?.source ? before.source.timeMs + STORED_TIME_PERIOD_MS : (absentMs ?? 0)
  const untilMs = Math.min(sinceMs, confirmedMs + rewindMaxMs)
  const earlier = commitsToKeep(commits, { untilMs, roundsMs, partitions })
  const validTo = isUnchanged ? before.source.validTo : undefined
  return {
    source: { ...source, sinceMs, ...(validTo !== undefined && { validTo }) },
    earlier: earlier.length > 0 ? earlier : undefined,
  }
}

const storedCommit = ({ offset, metadata, timeMs, sinceMs, isShare }: SourceCommit): StoredCommit => ({
  offset: Math.min(offset, Number.MAX_SAFE_INTEGER),
  metadata: metadata !== null && metadata.length <= STORED_METADATA_LENGTH_MAX ? metadata : null,
  timeMs,
  sinceMs,
  isShare,
})

const isStored = (commit: StoredCommit, stored: StoredCommit | undefined): boolean =>
  commit.offset === stored?.offset &&
  commit.metadata === stored.metadata &&
  commit.timeMs - stored.timeMs < STORED_TIME_PERIOD_MS

type LogBounds = Pick<MirrorLogState, 'logStartOffset' | 'highWatermark' | 'underMinIsr'>

/**
 * The end of what all in-sync replicas have. A failover keeps that, even if a small ISR holds the high watermark back.
 */
export const replicatedEnd = (log: LogBounds): number =>
  Math.max(log.highWatermark, log.underMinIsr?.replicatedEnd ?? 0)

/** Limits a committed offset to the replicated part of the mirror's log. */
export function clampedOffset(committed: GroupOffset, log: LogBounds): GroupOffset {
  const offset = Math.max(log.logStartOffset, Math.min(committed.offset, replicatedEnd(log)))
  return offset === committed.offset ? committed : { ...committed, offset, metadata: '' }
}
