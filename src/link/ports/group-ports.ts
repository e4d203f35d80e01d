/** The ports for the groups of the source and of this cluster. */
import type { GroupConfigResults } from '../../core/vocabulary/group-config-result.ts'
import type { GroupMember, GroupMembership } from '../../core/vocabulary/group-members.ts'
import type { SourceError } from '../../core/vocabulary/source-error.ts'

/** A group of the source. */
export interface SourceGroup {
  readonly groupId: string
  /** `consumer`, or empty if the group never had members. `commitsOffsets` says which types have offsets. */
  readonly protocolType: string
  /** classic, consumer, share or streams, in lower case. It is classic if the source reports no type. */
  readonly type: string
  /** As ListGroups returns it, such as Stable or Empty. Brokers before Kafka 2.6 return an empty string. */
  readonly state?: string
}

export interface SourceGroupListing {
  readonly groups: readonly SourceGroup[]
  /** Set if groups may be missing from the list, because their coordinator is offline or did not respond. */
  readonly problem?: SourceError
  /** The link lacks the permissions to find out whether a coordinator is offline. */
  readonly isUnverified?: boolean
}

/** True for consumer groups and Streams groups. */
export const commitsOffsets = ({ type, protocolType }: Pick<SourceGroup, 'type' | 'protocolType'>): boolean =>
  type !== 'share' && (protocolType === 'consumer' || protocolType === '' || type === 'streams')

/** A share group has start offsets instead of committed offsets (KIP-932). */
export const isShareGroup = ({ type }: Pick<SourceGroup, 'type'>): boolean => type === 'share'

/** One committed offset of a group. */
export interface GroupOffset {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly metadata: string
  /** The leader epoch of a source's commit. -1 or absent if it has none, like every commit of a link. */
  readonly leaderEpoch?: number
}

/** Every requested group is in one of the two maps. */
export interface SourceGroupOffsets {
  readonly offsets: ReadonlyMap<string, readonly GroupOffset[]>
  readonly failures: ReadonlyMap<string, SourceError>
  /**
   * By group, the partitions whose missing offset is no evidence of a deletion. Kafka reports a share partition without
   * a start offset both before its first acknowledgement and while its share coordinator fails.
   */
  readonly unknown?: ReadonlyMap<string, readonly Pick<GroupOffset, 'topic' | 'partition'>[]>
}

export interface GroupPartitions {
  readonly groupId: string
  readonly topics: readonly { readonly topic: string; readonly partitions: readonly number[] }[]
}

export interface StableGroupOffsets extends SourceGroupOffsets {
  /** The partitions in which a transaction has a commit, but no marker yet. They are not in `offsets`. */
  readonly pending: readonly GroupPartitions[]
}

export interface GroupFailure {
  readonly message: string
  /** The nodes lack a permission. */
  readonly isDenied?: boolean
}

/** Committed offsets of a group here. */
export type DestinationGroup =
  | {
      readonly kind: 'offsets'
      /** None for a group that does not exist. */
      readonly offsets: readonly GroupOffset[]
      /** Share partitions without a start offset. As at the source, their share coordinator may have failed. */
      readonly unknown?: readonly Pick<GroupOffset, 'topic' | 'partition'>[]
      readonly hasMembers: boolean
      /** Absent if the group has none, or they are unknown. */
      readonly members?: readonly GroupMember[]
      /** Set for a share group or a Streams group, whose members LeaveGroup does not remove. */
      readonly keepsMembers?: true
    }
  /** Its coordinator is loading, cannot be reached, or refuses the nodes. */
  | ({ readonly kind: 'retriable' } & GroupFailure)

export type GroupCommit =
  /** `withoutMetadata`: the given offsets whose metadata was too long for this cluster. */
  | { readonly kind: 'committed'; readonly withoutMetadata?: readonly GroupOffset[] }
  | { readonly kind: 'in-use' }
  /** A group of another type has the name. */
  | { readonly kind: 'other-type'; readonly message: string }
  | ({ readonly kind: 'failed'; readonly errorCode?: number } & GroupFailure)

export interface SourceGroups {
  /** The groups of all coordinators that respond. */
  listGroups(signal?: AbortSignal): Promise<SourceGroupListing>
  groupOffsets(groupIds: readonly string[], signal?: AbortSignal): Promise<SourceGroupOffsets>
  groupConfigs(groupIds: readonly string[], signal?: AbortSignal): Promise<GroupConfigResults>
  /** For a group of any type. Rejects if it cannot be described. */
  groupMembers(groupId: string, signal?: AbortSignal): Promise<GroupMembership>
  /** Reads with `require_stable`. Undefined if the source is older than Kafka 2.5. */
  stableGroupOffsets(groups: readonly GroupPartitions[], signal?: AbortSignal): Promise<StableGroupOffsets | undefined>
  /**
   * The start offsets of these share groups (KIP-932), or the high watermark where a group has lag 0. Undefined if the
   * source is older than Kafka 4.1.
   */
  shareGroupOffsets(groupIds: readonly string[], signal?: AbortSignal): Promise<SourceGroupOffsets | undefined>
}

/** The groups of one kind in this cluster. */
export interface DestinationGroups {
  /** Rejects if the list may be incomplete. */
  groupIds(): Promise<readonly string[]>
  /** The result is `retriable` while the group's coordinator is unavailable. */
  offsets(groupId: string): Promise<DestinationGroup>
}
