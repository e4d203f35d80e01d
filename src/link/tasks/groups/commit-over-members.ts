/**
 * Sets the offsets of a group that has members on this cluster, such as a pod that was started before the failover.
 * Kafka accepts a commit without a member id only for an empty group, and a running member keeps its position in
 * memory. A member that was removed gives up its partitions, joins again, and then reads the committed offsets.
 */
import type { GroupMembership } from '../../../core/vocabulary/group-members.ts'
import type { GroupCommit, GroupOffset } from '../../ports/index.ts'
import type { EngineParts } from '../engine-parts.ts'

/** Members can join again between their removal and the commit. */
const REMOVALS_MAX = 20

/** True if the group has members that keep a stop from setting its offsets. */
export const hasLastingMembers = ({ hasMembers, keepsMembers, members = [] }: Partial<GroupMembership>): boolean =>
  hasMembers === true && (keepsMembers === true || members.length === 0)

export async function commitOverMembers(
  { destination, admin }: Pick<EngineParts, 'destination' | 'admin'>,
  group: string,
  offsets: readonly GroupOffset[],
): Promise<GroupCommit> {
  for (let removals = 0; ; removals++) {
    const outcome = await admin().commitGroupOffsets(group, offsets)
    if (outcome.kind !== 'in-use' || removals === REMOVALS_MAX) return outcome
    const found = await destination.groups.offsets(group)
    if (found.kind !== 'offsets' || hasLastingMembers(found)) return outcome
    if (found.members) await admin().removeGroupMembers(group, found.members)
  }
}
