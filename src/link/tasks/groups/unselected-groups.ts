/**
 * Finds the groups that read mirrored topics at the source, and that the link neither syncs nor excludes. They would
 * have no offsets on this cluster, so `auto.offset.reset` could make them skip records. A promote, a reverse, a
 * cutover, a failover, a drill and `status` all ask here.
 */
import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import { CANARY_PREFIX } from '../../../core/vocabulary/canary-names.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import { decidesEveryGroup, decidesGroup } from '../../config/group-selection.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import type { SourceCluster } from '../../ports/index.ts'
import type { PrimarySides } from '../../remote/status/primary-sides.ts'
import { hasRemotePrimary } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { readMovingGroups } from './moving-groups.ts'
import { isSyncedBack } from './standby-commits.ts'

export interface SelectingLink {
  readonly source: SourceCluster
  readonly configs: LinkConfigs
  sides(): PrimarySides
}

export interface UnselectedGroups {
  /** By source topic. */
  readonly readers: ReadonlyMap<string, readonly string[]>
  /** Why there may be more, with the remedy. */
  readonly unknown?: string | undefined
}

const SELECT = 'name them in --groups or --exclude-groups of lockstep link update'

const isLocksteps = (groupId: string): boolean => groupId.startsWith('__lockstep') || groupId.startsWith(CANARY_PREFIX)

export const incomplete = (cause: string): string =>
  `Whether unsynced groups read mirrored topics is unknown: ${cause}. Repeat the request when the source can list its groups.`

/** Never rejects. It sends no request if the link's properties decide about every group. */
export async function findUnselectedGroups(
  link: SelectingLink,
  moving: readonly MirrorRecord[],
  deadline?: AbortSignal,
): Promise<UnselectedGroups> {
  const readers = new Map<string, string[]>()
  try {
    const { source, configs } = link
    if (decidesEveryGroup(configs)) return { readers }
    const [isDecided, sides] = [decidesGroup(configs), link.sides()]
    const signal = deadline ?? AbortSignal.timeout(configs.must('request.timeout.ms'))
    const { groups, problem } = await source.whileResponding(() => source.listGroups(signal))
    // A group that the peer syncs back runs on this cluster, and has its offsets here.
    const open = groups.filter(
      ({ groupId }) => !(isDecided(groupId) || isLocksteps(groupId) || isSyncedBack(sides, groupId)),
    )
    const reads = await source.whileResponding(() => readMovingGroups({ source, signal }, open, moving))
    for (const read of reads)
      for (const [groupId, offsets] of read.offsets) {
        const places = [...offsets, ...(read.unknown?.get(groupId) ?? [])]
        for (const topic of new Set(places.map(place => place.topic))) readers.getOrInsert(topic, []).push(groupId)
      }
    const unread = reads.flatMap(read => [...read.failures.keys()]).sort()
    const ofUnread =
      `These groups are not synced, and whether they read mirrored topics is unknown: ${listed(unread)}. ` +
      `Grant the link DESCRIBE on them at the source, or ${SELECT}.`
    return { readers, unknown: problem ? incomplete(problem.message) : unread.length > 0 ? ofUnread : undefined }
  } catch (error) {
    return { readers, unknown: incomplete(messageOf(error)) }
  }
}

/** What the groups can lose if the applications of these mirrors move to this cluster. */
export function unselectedLosses({ readers, unknown }: UnselectedGroups, mirrors: readonly MirrorRecord[]): Warning[] {
  const running = mirrors.filter(hasRemotePrimary)
  const groups = [...new Set(running.flatMap(({ sourceTopic }) => readers.get(sourceTopic) ?? []))].sort()
  const skip =
    `These groups read mirrored topics, but would have no offsets on this cluster, and could skip records: ${listed(groups)}. ` +
    `To sync them or to leave them out, ${SELECT}.`
  return [
    ...coded('GROUPS_NOT_SELECTED', groups.length > 0 && skip),
    ...coded('GROUPS_UNKNOWN', running.length > 0 && unknown),
  ]
}
