/**
 * Groups of clusters in memory: what they have, and whether they have members; FakeCluster and FakeSource keep them.
 */
import type { GroupConfigResult, GroupConfigResults } from '../../core/vocabulary/group-config-result.ts'
import type { GroupMember } from '../../core/vocabulary/group-members.ts'
import {
  type DestinationGroup,
  type DestinationGroups,
  type GroupCommit,
  type GroupOffset,
  type GroupPartitions,
  SourceError,
  type SourceGroupOffsets,
  type SourceGroups,
} from '../ports/index.ts'

/** By group: offsets by topic/partition, and whether members hold the group. Only listed members can be removed. */
export type FakeGroups = Map<
  string,
  {
    offsets: Map<string, GroupOffset>
    hasMembers: boolean
    members?: readonly GroupMember[]
    /** A read fails, or reports the offsets as unknown, as Kafka does for a share group. */
    outage?: 'error' | 'unknown' | undefined
  }
>

function readOffsets(groups: FakeGroups, groupId: string): DestinationGroup {
  const group = groups.get(groupId)
  const { hasMembers = false, members, outage } = group ?? {}
  if (outage === 'error') return { kind: 'retriable', message: 'COORDINATOR_NOT_AVAILABLE' }
  if (outage) return { kind: 'offsets', offsets: [], unknown: [...(group?.offsets.values() ?? [])], hasMembers }
  return {
    kind: 'offsets',
    offsets: [...(group?.offsets.values() ?? [])],
    hasMembers,
    ...(hasMembers && members && { members }),
  }
}

export function removeMembers(groups: FakeGroups, groupId: string, leaving: readonly GroupMember[]): void {
  const group = groups.get(groupId)
  if (!group?.members) return
  group.members = group.members.filter(member => !leaving.includes(member))
  group.hasMembers = group.members.length > 0
}

export function writeOffsets(groups: FakeGroups, groupId: string, offsets: readonly GroupOffset[]): GroupCommit {
  const group = groups.get(groupId) ?? { offsets: new Map(), hasMembers: false }
  if (group.hasMembers) return { kind: 'in-use' }
  groups.set(groupId, group)
  for (const offset of offsets)
    if (offset.offset < 0) group.offsets.delete(`${offset.topic}/${offset.partition}`)
    else group.offsets.set(`${offset.topic}/${offset.partition}`, offset)
  return { kind: 'committed' }
}

export const readableGroups = (groups: FakeGroups): DestinationGroups => ({
  groupIds: async () => [...groups.keys()],
  offsets: async groupId => readOffsets(groups, groupId),
})

export class FakeGroupConfigs {
  /** By group. */
  readonly overrides = new Map<string, Record<string, string>>()
  /** The result for every group, if it is set. */
  result: GroupConfigResult | undefined
  readonly refusedKeys = new Set<string>()
  /** The number of groups that have been read. */
  reads = 0

  read(groupIds: readonly string[]): GroupConfigResults {
    this.reads += groupIds.length
    const overridesOf = (groupId: string) => new Map(Object.entries(this.overrides.get(groupId) ?? {}))
    return new Map(groupIds.map(id => [id, this.result ?? { kind: 'configs', overrides: overridesOf(id) }]))
  }

  alter(groupId: string, changes: ReadonlyMap<string, string | null>): string | undefined {
    if (changes.keys().some(key => this.refusedKeys.has(key))) return 'the value is out of range'
    const values = new Map(Object.entries(this.overrides.get(groupId) ?? {}))
    for (const [key, value] of changes)
      if (value === null) values.delete(key)
      else values.set(key, value)
    this.overrides.set(groupId, Object.fromEntries(values))
    return undefined
  }
}

/** Offsets by group and topic/partition, with the epochs that were committed with them if there are any. */
export type PlacedOffsets = Map<
  string,
  Map<string, number | { readonly offset: number; readonly leaderEpoch?: number; readonly metadata?: string }>
>

interface GroupsOfSource {
  readonly groups: PlacedOffsets
  readonly shareGroups: PlacedOffsets | undefined
  readonly pendingCommits: ReadonlyMap<string, readonly string[]> | undefined
  readonly offlineGroups: ReadonlySet<string>
  /** They are listed, but their offsets may not be read. */
  readonly deniedGroups: ReadonlySet<string>
  readonly isGroupListUnverified: boolean
  readonly groupMembers: ReadonlyMap<string, readonly GroupMember[]>
  readonly groupConfigs: FakeGroupConfigs
  readonly groupStates: ReadonlyMap<string, string>
}

/** The groups of a source; `request` throws where it cannot be reached. */
export function sourceGroups(source: GroupsOfSource, request: () => void): SourceGroups {
  const problem = new SourceError('retriable', 'a group coordinator is offline')
  const isOnline = (groupId: string) => !source.offlineGroups.has(groupId)
  const denial = new SourceError('authorization', 'GROUP_AUTHORIZATION_FAILED')
  const isReadable = (groupId: string) => isOnline(groupId) && !source.deniedGroups.has(groupId)
  const read = (groups: PlacedOffsets, ids: readonly string[], metadataOf: (groupId: string) => string) => ({
    offsets: offsetsOf(groups, ids.filter(isReadable), metadataOf),
    failures: new Map(ids.filter(id => !isReadable(id)).map(id => [id, isOnline(id) ? denial : problem])),
  })
  return {
    listGroups: async () => {
      request()
      const listed = (groups: PlacedOffsets | undefined, protocolType: string, type: string) =>
        [...(groups?.keys() ?? [])]
          .filter(isOnline)
          .map(groupId => ({ groupId, protocolType, type, state: source.groupStates.get(groupId) ?? '' }))
      const groups = [...listed(source.groups, 'consumer', 'classic'), ...listed(source.shareGroups, 'share', 'share')]
      if (source.isGroupListUnverified) return { groups, isUnverified: true }
      return { groups, ...(source.offlineGroups.size > 0 && { problem }) }
    },
    groupOffsets: async groupIds => {
      request()
      return read(source.groups, groupIds, groupId => `of ${groupId}`)
    },
    groupConfigs: async groupIds => {
      request()
      return source.groupConfigs.read(groupIds)
    },
    groupMembers: async groupId => {
      request()
      const members = source.groupMembers.get(groupId) ?? []
      return { hasMembers: members.length > 0, members }
    },
    stableGroupOffsets: async groups => {
      request()
      const { pendingCommits } = source
      if (!pendingCommits) return undefined
      const named = (wanted: GroupPartitions, isPending: boolean): GroupPartitions => {
        const places = pendingCommits.get(wanted.groupId) ?? []
        const topics = wanted.topics.map(({ topic, partitions }) => ({
          topic,
          partitions: partitions.filter(partition => places.includes(`${topic}/${partition}`) === isPending),
        }))
        return { groupId: wanted.groupId, topics: topics.filter(({ partitions }) => partitions.length > 0) }
      }
      const stable = new Map(groups.map(group => [group.groupId, named(group, false).topics]))
      const { offsets, failures } = read(source.groups, [...stable.keys()], groupId => `of ${groupId}`)
      const isNamed = (groupId: string, { topic, partition }: GroupOffset) =>
        stable.get(groupId)?.some(each => each.topic === topic && each.partitions.includes(partition))
      return {
        offsets: new Map([...offsets].map(([id, all]) => [id, all.filter(offset => isNamed(id, offset))])),
        failures,
        pending: groups.map(group => named(group, true)).filter(({ topics }) => topics.length > 0),
      }
    },
    shareGroupOffsets: async groupIds => {
      request()
      if (!source.shareGroups) return undefined
      const { offsets, failures } = read(source.shareGroups, groupIds, () => '')
      const where = (test: (start: GroupOffset) => boolean) =>
        new Map([...offsets].map(([id, starts]) => [id, starts.filter(test)]))
      return { offsets: where(({ offset }) => offset >= 0), failures, unknown: where(({ offset }) => offset < 0) }
    },
  }
}

function offsetsOf(
  groups: PlacedOffsets,
  groupIds: readonly string[],
  metadataOf: (groupId: string) => string,
): SourceGroupOffsets['offsets'] {
  const offsets = groupIds.map(groupId => {
    const committed = [...(groups.get(groupId) ?? [])].map(([place, offset]) => {
      const [topic = '', partition = ''] = place.split('/')
      const value = typeof offset === 'number' ? { offset } : offset
      return { topic, partition: Number(partition), metadata: metadataOf(groupId), ...value }
    })
    return [groupId, committed] as const
  })
  return new Map(offsets)
}
