/** Chooses the recovery point to which a failover of some topics would return the groups now. It reads only memory. */
import type { Uuid } from '../../../core/uuid.ts'
import type { MirrorActionOptions } from '../../../core/vocabulary/mirror-actions.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import { REWIND_KEY } from '../../config/recovery-configs.ts'
import { syncedGroups } from '../../config/topic-rules.ts'
import type { RecoveryChoice } from '../../state/records/failover-record.ts'
import type { StoredCommit, WrittenOffset } from '../../state/records/group-offsets-record.ts'
import { hasSourceOffsets } from '../../state/records/mirror-phase.ts'
import type { EngineParts } from '../engine-parts.ts'
import { unmirroredName } from '../recovery/unmirrored-topics.ts'
import type { GroupSyncStates } from './group-sync-states.ts'

/** The kill switch has only the stored state. */
type Parts = Pick<EngineParts, 'desired'> & { readonly destination: Pick<EngineParts['destination'], 'fence'> }

interface Link {
  readonly linkId: Uuid
  readonly configs: LinkConfigs
  readonly groupStates: { readonly points: Pick<GroupSyncStates['points'], 'members' | 'pointOf' | 'recentPointOf'> }
}

/** Only in a dry run: the state records that a final sync would write, by group. */
export type OffsetPreviews = ReadonlyMap<string, readonly WrittenOffset[]>

export interface RecoveryRequest extends Pick<MirrorActionOptions, 'useRecoveryPoint' | 'useLatestOffsets'> {
  readonly topics: readonly string[]
  readonly previews?: OffsetPreviews | undefined
}

export interface SyncedOffset {
  readonly group: string
  readonly own: WrittenOffset
  readonly latest: StoredCommit
}

export interface ChosenPoint {
  /** Undefined if the topics have no recovery point. */
  readonly choice: RecoveryChoice | undefined
  readonly heldBackBy: readonly string[]
  /** The topics that are too far behind to count, and the time after which they may lack output. */
  readonly givenUp: { readonly topics: readonly string[]; readonly sinceMs: number } | undefined
  /** How much newer than the recovery point the latest commit is. */
  readonly rewindMs: number
  /** True if the groups would produce again what the destination lacks of this source topic. */
  protects(sourceTopic: string): boolean
}

/** The offsets that the link syncs, apart from those in partitions that were reassigned away from the nodes. */
export function syncedOffsets(
  { desired, destination }: Parts,
  { linkId, configs }: Pick<Link, 'linkId' | 'configs'>,
  previews?: OffsetPreviews,
  formerGroups?: ReadonlySet<string>,
): SyncedOffset[] {
  const isSynced = configs.must('consumer.offset.sync.enable') ? syncedGroups(configs) : () => false
  const isOwn = ({ topic, partition }: WrittenOffset): boolean => {
    const record = desired.mirror(linkId, topic)
    return record !== undefined && !destination.fence?.isTakenAway(record.topicId, partition)
  }
  return [...new Set([...desired.groupsWrittenBy(linkId), ...(previews?.keys() ?? [])])]
    .filter(group => isSynced(group) || formerGroups?.has(group))
    .flatMap(group =>
      (previews?.get(group) ?? desired.groupOffsets(linkId, group)).flatMap(own =>
        own.source && isOwn(own) ? { group, own, latest: own.source } : [],
      ),
    )
}

export function choosePoint(parts: Parts, link: Link, request: RecoveryRequest): ChosenPoint {
  const { desired } = parts
  const { linkId, configs } = link
  const { points } = link.groupStates
  const { topics, previews, useRecoveryPoint, useLatestOffsets } = request
  const names = new Set(topics)
  const mirrors = points.members().filter(({ mirrorTopic }) => names.has(mirrorTopic))
  const ofAll = points.pointOf(mirrors)

  const offsets = syncedOffsets(parts, link, previews).filter(
    ({ own }) => names.has(own.topic) && hasSourceOffsets(desired.mirror(linkId, own.topic)),
  )
  // The limit is about the repeated work. The time since the source was lost adds none.
  const latestMs = offsets.reduce((max, { latest }) => Math.max(max, latest.sinceMs + 1), 0)
  const rewindMaxMs = configs.must(REWIND_KEY)
  // Repeats are safe, and missing output is not. Only a limit that the operator has set accepts that loss.
  const isUnlimited = useRecoveryPoint === true || !configs.overrides.has(REWIND_KEY)
  const mayGiveUp =
    !useLatestOffsets && latestMs - (ofAll.timeMs ?? 0) > rewindMaxMs && !(isUnlimited && ofAll.timeMs !== undefined)
  // Topics that are too far behind must not end the protection of the applications that do not write to them.
  const oldestMs = mayGiveUp ? [...(isUnlimited ? [0] : []), latestMs - rewindMaxMs] : []
  const recent = oldestMs.map(ms => points.recentPointOf(mirrors, ms)).find(({ timeMs }) => timeMs !== undefined)
  const partial = recent?.timeMs !== undefined && recent.timeMs < latestMs ? recent : undefined
  const { timeMs: pointMs, heldBackBy } = partial ?? ofAll
  const rewindMs = Math.max(0, latestMs - (pointMs ?? 0))
  const rewinds = !useLatestOffsets && (isUnlimited || rewindMs <= rewindMaxMs)
  const choice = pointMs === undefined ? undefined : { pointMs, rewinds }
  return {
    choice,
    heldBackBy,
    givenUp: partial && { topics: partial.stale, sinceMs: ofAll.timeMs ?? 0 },
    rewindMs,
    protects(sourceTopic) {
      const name = desired.mirrorsOf(linkId).find(record => record.sourceTopic === sourceTopic)?.mirrorTopic
      if (!choice?.rewinds || (name !== undefined && !mirrors.some(({ mirrorTopic }) => mirrorTopic === name)))
        return false
      return !partial?.stale.includes(name ?? unmirroredName(sourceTopic))
    },
  }
}
