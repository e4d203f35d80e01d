/**
 * Applies the rule of the primary side to a client's commit in a mirror of a bidirectional link. A group may also have
 * moved to the mirror on purpose, so the link overwrites a commit only if the group is known to belong to the primary.
 */
import type { Uuid } from '../../../core/uuid.ts'
import { isSelectedFor, parsePublishedFilters, type TopicType } from '../../config/name-filters.ts'
import type { PrimarySides } from '../../remote/status/primary-sides.ts'
import type { DesiredState } from '../../state/desired-state.ts'
import type { GroupSyncStates } from './group-sync-states.ts'
import { placeText, type WantedOffset } from './plan-group.ts'

export interface StandbyCommitParts {
  readonly desired: DesiredState
  readonly linkId: Uuid
  readonly states: GroupSyncStates
  readonly sides: () => PrimarySides
}

export const isSyncedByPeer = ({ peer }: PrimarySides, group: string, topicType: TopicType): boolean =>
  isSelectedFor(parsePublishedFilters(peer?.groupFilters, 'groupFilters') ?? [], group, topicType)

/** True if the peer copies the group's commits in this cluster's mirrors, so that the group may run on either side. */
export const isSyncedBack = (sides: PrimarySides, group: string): boolean =>
  isSyncedByPeer(sides, group, 'REMOTE_MIRROR')

/** For a group without members on this cluster. `here` is the offset that a client has committed. */
export function isSuperseded(
  { desired, linkId, states, sides }: StandbyCommitParts,
  group: string,
  { here, ...wanted }: WantedOffset & { readonly here: number },
): boolean {
  const { topic, partition, commit } = wanted
  const linked = sides().topic(topic)
  if (linked?.primary !== 'remote' || !(linked.hasSwitched || sides().isStandby) || isSyncedBack(sides(), group))
    return false
  const row = states.of(group, placeText(wanted))
  const hasCommittedSince = row?.state === 'CONFLICT' && row.commit.offset !== commit.offset
  // A consumer that is stopped after a switch commits once more, for records that it read from the old primary.
  const switchOffset = desired.mirror(linkId, topic)?.reversal?.sealedOffsets[partition] ?? -1
  return hasCommittedSince || (linked.hasSwitched && here <= Math.max(switchOffset, commit.offset))
}
