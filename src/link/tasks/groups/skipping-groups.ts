/** Finds the synced groups that would skip records on this cluster, because a mirror began above their offsets. */
import { mapAll } from '../../../core/async/bounded-work.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import { type ComparedGroup, compareGroups } from '../../comparison/compare-groups.ts'
import { groupFiltersOf } from '../../config/name-filters.ts'
import { syncedGroups } from '../../config/topic-rules.ts'
import { hasRemotePrimary } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import type { EngineParts } from '../engine-parts.ts'
import { listSourceGroups } from './list-source-groups.ts'
import { readMovingGroups } from './moving-groups.ts'
import type { SelectingLink } from './unselected-groups.ts'

type Parts = Pick<SelectingLink, 'source' | 'configs'> & Pick<EngineParts, 'destination'>

/** Rejects with SourceError. It leaves out a group that cannot be read, because the final sync waits for that group. */
export type SkipFinder = (mirrors: readonly MirrorRecord[], deadline?: AbortSignal) => Promise<Warning[]>

const beganLate = (mirror: MirrorRecord): boolean => hasRemotePrimary(mirror) && mirror.startOffsets.some(Boolean)

/** Most mirrors began at the source's log start offset. They then cost no read of the groups, which a failover awaits. */
async function lacksHistory(
  source: Parts['source'],
  { sourceTopic, startOffsets }: MirrorRecord,
  signal: AbortSignal,
): Promise<boolean> {
  const query = { spec: 'earliest', isolation: 'read_uncommitted', signal } as const
  const earliest = await source.listOffsets(sourceTopic, [...startOffsets.keys()], query).catch(() => undefined)
  return startOffsets.some((start, partition) => start > (earliest?.get(partition) ?? 0))
}

/** The groups are read once, on first use, for any mirrors among `moving`. */
export function skipFinder({ source, configs, destination }: Parts, moving: readonly MirrorRecord[]): SkipFinder {
  const readGroups = async (signal: AbortSignal): Promise<ComparedGroup[]> => {
    const selection = { filters: groupFiltersOf(configs), topicType: 'LOCAL_MIRROR' } as const
    const isSynced = syncedGroups(configs)
    const { groups } = await listSourceGroups(source, selection, signal)
    const synced = groups.filter(({ groupId }) => isSynced(groupId))
    const reads = await readMovingGroups({ source, signal }, synced, moving.filter(beganLate))
    return reads.flatMap(read => [...read.offsets].map(([groupId, offsets]) => ({ groupId, offsets })))
  }
  let groups: Promise<ComparedGroup[]> | undefined
  return async (mirrors, deadline) => {
    if (!configs.must('consumer.offset.sync.enable')) return []
    const signal = deadline ?? AbortSignal.timeout(configs.must('request.timeout.ms'))
    const lacking = await mapAll(mirrors.filter(beganLate), async mirror =>
      (await lacksHistory(source, mirror, signal)) ? [mirror] : [],
    )
    const late = lacking.flat()
    if (late.length === 0) return []
    groups ??= readGroups(signal)
    const skips = await compareGroups({ source, destination, signal }, late, await groups)
    return skips.flatMap(({ subject, message }) =>
      coded('GROUP_SKIPS_RECORDS', `Group "${subject}" is behind. ${message}`),
    )
  }
}
