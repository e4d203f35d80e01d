/** Brings one group at this cluster to the source's commits, and records the outcome for each partition. */

import { abortable } from '../../../core/async/abort.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { type GroupMember, membersText } from '../../../core/vocabulary/group-members.ts'
import type { GroupSyncState } from '../../api/engine-api.ts'
import { isSelectedFor, type NameFilter } from '../../config/name-filters.ts'
import type { GroupCommit, GroupFailure } from '../../ports/index.ts'
import type { PrimarySides } from '../../remote/status/primary-sides.ts'
import { groupOffsetsStateRecord } from '../../state/records/record-codec.ts'
import type { EngineParts } from '../engine-parts.ts'
import { NodesDenied } from '../sync-task.ts'
import { hasLastingMembers } from './commit-over-members.ts'
import type { GroupKind } from './group-kinds.ts'
import type { GroupOffsetStatus, GroupSyncStates } from './group-sync-states.ts'
import { isClamped, placeText, planGroup, type Rewind, recordOf, rewindOf, type WantedOffset } from './plan-group.ts'
import { isSuperseded } from './standby-commits.ts'
import type { SyncedTopics } from './synced-topics.ts'

/** A group of the source with what it should have here. */
export interface GroupToSync {
  readonly sourceGroup: string
  readonly group: string
  readonly wanted: readonly WantedOffset[]
  /** Committed for partitions that do not exist here yet. */
  readonly waiting: readonly WantedOffset[]
}

export interface WriteGroupParts
  extends Pick<
    EngineParts,
    'destination' | 'admin' | 'desired' | 'linkChanges' | 'clock' | 'undisturbed' | 'journal' | 'logger'
  > {
  readonly linkId: Uuid
  readonly kind: GroupKind
  /** The filters can change while a round runs. */
  readonly filtersNow: () => readonly NameFilter[]
  readonly states: GroupSyncStates
  readonly sides: () => PrimarySides
  readonly signal: AbortSignal
}

interface Outcome {
  readonly state: GroupSyncState
  readonly reason?: string
  readonly rewind?: Rewind | undefined
  readonly hasRemovableMembers?: boolean
  /** A renewal repeats an unchanged commit so that it does not expire. */
  readonly write?: 'change' | 'renewal'
}

type Report = (offset: WantedOffset, outcome: Outcome) => void

/** States in which this cluster holds the source's commit, as far as it can. */
const heldStates: ReadonlySet<GroupSyncState> = new Set(['SYNCED', 'CLAMPED', 'INCOMPLETE'])

/**
 * Runs in the group's turn. A stop waits for the turns before it, so nothing is written to a stopped topic. Rejects if
 * the group cannot be read or written. A group that is in use or in conflict is not an error.
 */
export async function writeGroup(parts: WriteGroupParts, group: GroupToSync, topics: SyncedTopics): Promise<void> {
  const { states, filtersNow, desired, linkId } = parts
  // An earlier link coordinator may still be committing the offsets that it has recorded. If that commit arrived after
  // the link had recorded newer ones, it would rewind the group and look like a client's.
  if (!desired.groupOffsets(linkId, group.group).every(own => states.isCommitted(group.group, own)))
    await abortable(parts.undisturbed(), parts.signal)
  const report = reporter(parts, group, topics)
  const isCurrent = (offset: WantedOffset) =>
    topics.isSynced(offset.topic, offset.partition) &&
    offset.commit.sequence >= (states.of(group.group, placeText(offset))?.commit.sequence ?? 0)
  await states.turns.run(group.group, async () => {
    parts.signal.throwIfAborted()
    if (!isSelectedFor(filtersNow(), group.sourceGroup, topics.topicType)) return
    for (const offset of group.waiting.filter(isCurrent))
      report(offset, { state: 'WAITING', reason: 'this cluster does not have this partition yet' })
    const wanted = group.wanted.filter(isCurrent)
    if (wanted.length > 0) await commitWanted(parts, { ...group, wanted }, report)
  })
}

/** Whether an unchanged offset must be committed again so that it does not expire. */
export function needsRenewal(
  { kind, clock, destination }: Pick<WriteGroupParts, 'kind' | 'clock' | 'destination'>,
  row: GroupOffsetStatus | undefined,
): boolean {
  return kind.expires && clock.nowMs() - (row?.syncedTimeMs ?? 0) > destination.groups.retentionMs / 3
}

async function commitWanted(parts: WriteGroupParts, { group, wanted }: GroupToSync, report: Report): Promise<void> {
  const { destination, admin, desired, linkChanges, linkId, states, kind, signal } = parts
  const found = await abortable(kind.here(destination, group), signal)
  if (found.kind !== 'offsets') {
    for (const offset of wanted) report(offset, { state: 'FAILED', reason: found.message })
    throw errorOf(found)
  }
  const known = { here: found.offsets, written: desired.groupOffsets(linkId, group) }
  const plan = planGroup({
    ...known,
    wanted,
    isCommitted: own => states.isCommitted(group, own),
    mayOverwrite: conflict => !found.hasMembers && isSuperseded(parts, group, conflict),
  })
  // An earlier commit of the same offset would pass for this one. If this one failed, the offset that it was to replace
  // would then look like a client's.
  const present = new Map(found.offsets.map(here => [placeText(here), here.offset]))
  for (const write of plan.writes) {
    const row = states.of(group, placeText(write))
    const isReplaced = (present.get(placeText(write)) ?? write.offset) !== write.offset
    if (isReplaced && row?.syncedOffset === write.offset) states.set({ ...row, syncedOffset: undefined })
  }
  const written = recordOf([...plan.writes, ...plan.owned], known, states.points.kept)
  const renewals = plan.owned.filter(
    offset => !found.hasMembers && needsRenewal(parts, states.of(group, placeText(offset))),
  )
  const writes = [...plan.writes, ...renewals]
  // A record whose append has failed can still become durable. These offsets would then look like a client's.
  if (writes.length > 0) await parts.journal.certain()
  if (written !== known.written || (writes.length > 0 && written !== desired.groupOffsets(linkId, group)))
    await linkChanges.append(linkId, [groupOffsetsStateRecord({ linkId, group, written })])
  const result: GroupCommit = writes.length === 0 ? { kind: 'committed' } : await kind.write(admin(), group, writes)

  for (const offset of [...plan.owned, ...plan.equal]) report(offset, held(offset))
  const hasRemovableMembers = result.kind === 'in-use' && !hasLastingMembers(found)
  for (const offset of plan.writes) report(offset, { ...outcomeOf(offset, result, found.members), hasRemovableMembers })
  for (const offset of plan.peers) report(offset, syncedByPeer)
  for (const offset of plan.conflicts)
    report(offset, {
      ...conflict(offset, offset.here, found.hasMembers),
      rewind: found.hasMembers ? undefined : rewindOf(offset, offset.here),
    })
  if (result.kind === 'committed') for (const offset of renewals) report(offset, { ...held(offset), write: 'renewal' })
  if (result.kind === 'failed') throw errorOf(result)
}

const errorOf = ({ message, isDenied }: GroupFailure): Error =>
  isDenied ? new NodesDenied(message) : new Error(message)

function held(wanted: WantedOffset): Outcome {
  if (!isClamped(wanted)) return { state: 'SYNCED' }
  const { offset, commit } = wanted
  const bound = offset < commit.offset ? 'ends' : 'starts'
  return { state: 'CLAMPED', reason: `the group committed offset ${commit.offset}, but the log ${bound} at ${offset}` }
}

function outcomeOf(offset: WantedOffset, result: GroupCommit, members?: readonly GroupMember[]): Outcome {
  switch (result.kind) {
    case 'in-use':
      return {
        state: 'IN_USE',
        reason: `CONSUMER_GROUP_IN_USE_ERROR: the group has active members on this cluster${membersText(members)}`,
      }
    case 'other-type':
      return { state: 'OTHER_TYPE', reason: result.message }
    case 'failed':
      return { state: 'FAILED', reason: result.message }
    case 'committed':
      return { ...(result.withoutMetadata?.includes(offset) ? withoutMetadata : held(offset)), write: 'change' }
  }
}

const withoutMetadata: Outcome = {
  state: 'INCOMPLETE',
  reason: 'the offset was committed without its metadata; raise offset.metadata.max.bytes at this cluster',
}

const syncedByPeer: Outcome = {
  state: 'SYNCED_BY_PEER',
  reason:
    'the remote side of the link also syncs this group and may have written this offset; exclude the group there ' +
    'to sync all its offsets back',
}

function conflict({ offset }: WantedOffset, here: number, hasMembers: boolean): Outcome {
  const value = here === offset ? 'different commit metadata' : `offset ${here}`
  const remedy = `${hasMembers ? 'stop its members here, and ' : ''}adopt the group to overwrite it`
  return { state: 'CONFLICT', reason: `the group has ${value} here, which this link did not write; ${remedy}` }
}

function reporter(
  { states, clock }: WriteGroupParts,
  { group, sourceGroup }: GroupToSync,
  { topicType }: SyncedTopics,
): Report {
  return (wanted, { state, reason, rewind, write, hasRemovableMembers }) => {
    const { topic, partition, offset, commit } = wanted
    const before = states.of(group, placeText(wanted))
    const isNewRead = commit.sequence !== before?.commit.sequence
    const isHeld = heldStates.has(state)
    const { counts } = states
    if (write === 'change') counts.synced++
    if (isNewRead && !isHeld) counts.skipped.set(state, (counts.skipped.get(state) ?? 0) + 1)
    states.set({
      group,
      sourceGroup,
      topicType,
      topic,
      partition,
      commit,
      readProblem: isNewRead ? undefined : before?.readProblem,
      confirmedTimeMs: isHeld ? commit.timeMs : before?.confirmedTimeMs,
      syncedOffset: write ? offset : before?.syncedOffset,
      syncedTimeMs: write ? clock.nowMs() : before?.syncedTimeMs,
      clamped: isClamped(wanted),
      state,
      reason,
      rewind,
      ...(hasRemovableMembers && { hasRemovableMembers }),
    })
  }
}
