/** Reads the source's offsets of the groups whose topics are about to move to this cluster. */
import type { SourceCluster, SourceGroupListing, SourceGroupOffsets } from '../../ports/index.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { type GroupKind, groupKinds } from './group-kinds.ts'

/**
 * A group that shows no offset at all is read again in the partitions of the `moving` mirrors, because a coordinator can
 * omit commits from the first read.
 */
export async function readMovingGroups(
  { source, signal }: { readonly source: SourceCluster; readonly signal: AbortSignal },
  groups: SourceGroupListing['groups'],
  moving: readonly MirrorRecord[],
): Promise<SourceGroupOffsets[]> {
  const topics = moving.map(({ sourceTopic, startOffsets }) => ({
    topic: sourceTopic,
    partitions: [...startOffsets.keys()],
  }))
  const readKind = async (kind: GroupKind): Promise<(SourceGroupOffsets | undefined)[]> => {
    const ids = groups.filter(kind.keeps).map(({ groupId }) => groupId)
    const all = ids.length > 0 ? await kind.atSource(source, ids, signal) : undefined
    const empty = ids.flatMap(groupId => (all?.offsets.get(groupId)?.length === 0 ? { groupId, topics } : []))
    return empty.length > 0 && topics.length > 0 ? [all, await kind.byPartition(source, empty, signal)] : [all]
  }
  return (await Promise.all(groupKinds.map(readKind))).flat().filter(read => read !== undefined)
}
