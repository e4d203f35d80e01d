/**
 * Adapts the ports to each kind of synced group: consumer groups have committed offsets, and share groups have start
 * offsets.
 */
import {
  commitsOffsets,
  type Destination,
  type DestinationAdmin,
  type DestinationGroup,
  type GroupCommit,
  type GroupOffset,
  type GroupPartitions,
  isShareGroup,
  type SourceCluster,
  type SourceGroup,
  type SourceGroupOffsets,
} from '../../ports/index.ts'

export interface GroupKind {
  /** True if this cluster expires the offsets of an inactive group. */
  readonly expires: boolean
  /** True if the source group is of this kind. */
  keeps(group: SourceGroup): boolean
  /** Why this cluster does not support this kind, or undefined if it does. */
  missingHere(destination: Destination): string | undefined
  /** Resolves to undefined if the source does not support this kind. */
  atSource(
    source: SourceCluster,
    groupIds: readonly string[],
    signal: AbortSignal,
  ): Promise<SourceGroupOffsets | undefined>
  /** The read that must confirm a deletion. A partition is absent only if it is in neither `offsets` nor `unknown`. */
  byPartition(
    source: SourceCluster,
    groups: readonly GroupPartitions[],
    signal: AbortSignal,
  ): Promise<SourceGroupOffsets | undefined>
  allHere(destination: Destination): Promise<readonly string[]>
  here(destination: Destination, group: string): Promise<DestinationGroup>
  write(admin: DestinationAdmin, group: string, offsets: readonly GroupOffset[]): Promise<GroupCommit>
}

const idsOf = (groups: readonly GroupPartitions[]): string[] => groups.map(({ groupId }) => groupId)

export const consumerGroupKind: GroupKind = {
  expires: true,
  keeps: commitsOffsets,
  missingHere: () => undefined,
  atSource: (source, groupIds, signal) => source.groupOffsets(groupIds, signal),
  // A read of all topics omits a partition whose commit is not replicated yet, or belongs to an open transaction.
  async byPartition(source, groups, signal) {
    const found = await source.stableGroupOffsets(groups, signal)
    if (!found) return await source.groupOffsets(idsOf(groups), signal)
    const unknown = found.pending.map(({ groupId, topics }) => {
      const places = topics.flatMap(({ topic, partitions }) => partitions.map(partition => ({ topic, partition })))
      return [groupId, places] as const
    })
    return { ...found, unknown: new Map(unknown) }
  },
  allHere: ({ groups }) => groups.groupIds(),
  here: ({ groups }, group) => groups.offsets(group),
  write: (admin, group, offsets) => admin.commitGroupOffsets(group, offsets),
}

export const shareGroupKind: GroupKind = {
  expires: false,
  keeps: isShareGroup,
  missingHere: ({ shareGroups }) => (shareGroups ? undefined : 'This cluster has no share groups.'),
  atSource: (source, groupIds, signal) => source.shareGroupOffsets(groupIds, signal),
  byPartition: (source, groups, signal) => source.shareGroupOffsets(idsOf(groups), signal),
  allHere: async ({ shareGroups }) => (await shareGroups?.groupIds()) ?? [],
  here: async ({ shareGroups }, group) =>
    (await shareGroups?.offsets(group)) ?? { kind: 'retriable', message: 'this cluster has no share groups' },
  write: (admin, group, offsets) => admin.setShareGroupOffsets(group, offsets),
}

export const groupKinds: readonly GroupKind[] = [consumerGroupKind, shareGroupKind]

export const kindOf = ({ isShare }: { readonly isShare: boolean }): GroupKind =>
  isShare ? shareGroupKind : consumerGroupKind
