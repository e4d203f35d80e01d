/** Finds the group offsets that Kafka deletes with a recopied topic, and the members that a restore cannot move. */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { retryUntil } from '../../../core/async/time-limit.ts'
import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { type Acceptance, accepts } from '../../../core/vocabulary/losses.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import { assertAccepted } from '../../api/unaccepted-loss.ts'
import { syncedGroups } from '../../config/topic-rules.ts'
import type { GroupOffset } from '../../ports/index.ts'
import { type OperationContext, requireRunning } from '../../runtime/operation-context.ts'
import type { MirrorId } from '../../state/mirror-changes.ts'
import type { KeptOffsetsRecord } from '../../state/records/kept-offsets-record.ts'
import { isDamaged } from '../../state/records/mirror-phase.ts'
import type { TruncationRecord } from '../../state/records/mirror-record.ts'
import { inWaves } from '../../tasks/group-waves.ts'
import { hasLastingMembers } from '../../tasks/groups/commit-over-members.ts'
import { type GroupKind, groupKinds, shareGroupKind } from '../../tasks/groups/group-kinds.ts'
import { isSyncedByPeer } from '../../tasks/groups/standby-commits.ts'
import type { RestorePlan } from './plan-restore.ts'

type Context = Pick<OperationContext, 'desired' | 'destination' | 'clock' | 'runtime'>

interface LocalGroup {
  readonly group: string
  readonly isShare: boolean
  readonly hasMembers: boolean
  /** True if the nodes cannot remove the members. */
  readonly isLasting: boolean
  readonly offsets: readonly GroupOffset[]
}

interface LocalGroups {
  readonly groups: readonly LocalGroup[]
  /** Why groups may be missing. A problem of the listing has no group. */
  readonly problems: readonly { readonly group?: string; readonly message: string }[]
  /** True if the peer has synced the group's offsets, and this link syncs them back. */
  isSyncedAgain(group: string): boolean
}

export interface KeepingRequest extends Acceptance {
  /** The result of `groupReader`. */
  readonly localGroups: () => Promise<LocalGroups>
}

/** The coordinators of a cluster that has just returned are still loading. */
const RETRY_DEADLINE_MS = 10_000

/** Reads the groups once for all topics of a request, and only if one of them is truncated or needs a new copy. */
export function groupReader(context: Context, linkId: Uuid): KeepingRequest['localGroups'] {
  let read: Promise<LocalGroups> | undefined
  return () => (read ??= readGroups(context, linkId))
}

async function readGroups(context: Context, linkId: Uuid): Promise<LocalGroups> {
  const { destination, clock } = context
  const { runtime } = requireRunning(context, linkId)
  const [configs, sides] = [runtime.configs, runtime.sides()]
  const isSynced = configs.must('consumer.offset.sync.enable') ? syncedGroups(configs) : () => false
  // The peer has this cluster's offsets only if it has synced the group too.
  const isSyncedAgain = (group: string): boolean => isSynced(group) && isSyncedByPeer(sides, group, 'LOCAL_MIRROR')
  const deadline = { clock, untilMs: clock.monotonicMs() + RETRY_DEADLINE_MS }
  const groups: LocalGroup[] = []
  const problems: LocalGroups['problems'][number][] = []
  const note = (error: unknown): undefined => void problems.push({ message: messageOf(error) })
  const read = async (kind: GroupKind, group: string): Promise<void> => {
    const found = await kind.here(destination, group)
    if (found.kind === 'offsets') {
      const { hasMembers, offsets } = found
      groups.push({ group, isShare: kind === shareGroupKind, hasMembers, isLasting: hasLastingMembers(found), offsets })
    } else if (found.isDenied) problems.push({ group, message: found.message })
    else throw new Error(`group "${group}": ${found.message}`)
  }
  for (const kind of groupKinds) {
    const all = (await retryUntil(deadline, () => kind.allHere(destination)).catch(note)) ?? []
    await inWaves(all, group =>
      retryUntil(deadline, () => read(kind, group)).catch(
        error => void problems.push({ group, message: messageOf(error) }),
      ),
    )
  }
  return { groups, problems, isSyncedAgain }
}

/** A member keeps its position beyond a truncation offset, and skips the records that the mirror appends below it. */
export async function lastingMembersLoss(
  request: KeepingRequest,
  { topic, isMirror }: { readonly topic: string; readonly isMirror: boolean },
  truncations: readonly TruncationRecord[],
): Promise<Warning[]> {
  const truncated = new Set(truncations.flatMap(each => (each.offset < each.endOffset ? each.partition : [])))
  if (truncated.size === 0 || accepts(request, 'GROUP_OFFSETS_DELETED')) return []
  const { groups, isSyncedAgain } = await request.localGroups()
  const running = groups
    .filter(({ group, isLasting }) => isLasting && (isMirror || !isSyncedAgain(group)))
    .filter(({ offsets }) => offsets.some(one => one.topic === topic && truncated.has(one.partition)))
    .map(({ group }) => group)
  return coded(
    'GROUP_OFFSETS_DELETED',
    running.length > 0 &&
      `Stop the members of the groups ${listed(running.sort())} on this cluster. The nodes cannot remove them, so ` +
        `they could keep a position beyond the truncation of topic '${topic}', and skip the next mirrored records.`,
  )
}

/** Changes nothing. Throws UnacceptedLoss unless all offsets can be kept, or the request has named their loss. */
export async function planKeptOffsets(
  { desired, destination }: Context,
  { linkId, mirrorTopic: topic }: MirrorId,
  plan: Pick<RestorePlan, 'topic' | 'sourceTopic' | 'partitions'>,
  request: KeepingRequest,
): Promise<KeptOffsetsRecord[]> {
  const isMirror = isDamaged(desired.mirror(linkId, topic))
  const { groups, problems, isSyncedAgain } = await request.localGroups()
  // The kept offsets of any other group only last until the next sync. The peer has synced none of a mirror's.
  const isOnlyHere = ({ group }: { readonly group?: string }): boolean =>
    isMirror || group === undefined || !isSyncedAgain(group)
  const ids = {
    linkId,
    topic,
    topicId: plan.topic.topicId,
    isTruncated: false,
    mayHaveReset: true,
    sourceTopicId: plan.sourceTopic.topicId,
  }
  const found = groups.flatMap(({ offsets: all, ...local }) => {
    const isLinks = isMirror && desired.groupOffsets(linkId, local.group).some(own => own.topic === topic && own.source)
    const offsets = all.flatMap(({ topic: name, partition, offset: committedOffset, metadata }) => {
      const offset = Math.min(committedOffset, plan.partitions[partition]?.offset ?? -1)
      return name === topic && offset >= 0 ? { partition, committedOffset, offset, metadata } : []
    })
    return offsets.length > 0 && !isLinks ? { ...local, offsets } : []
  })
  const denials = await mapAll(found, async ({ group }) => {
    // A commit that is denied after all is reported and retried, so a failed check is no reason to give the offsets up.
    const missing = await destination.missingPermissions?.({ topics: [], groupIds: [group] }).catch(() => [])
    return missing ?? []
  })
  const causes = [
    ...problems.filter(isOnlyHere).map(({ message }) => message),
    ...found.flatMap((local, index) => (isOnlyHere(local) ? (denials[index] ?? []) : [])),
  ].sort()
  const loss =
    causes.length > 0 &&
    `Kafka deletes the offsets of all groups with topic '${topic}', and the nodes cannot keep those of some groups: ` +
      `${listed(causes, 3)}. Remove that cause, unless these groups do not read the topic.`
  const running = found
    .filter(isOnlyHere)
    .flatMap(({ group, hasMembers }) => (hasMembers ? group : []))
    .sort()
  // A member keeps its position, or resets it once the new log ends below it. Either can lie beyond unread records.
  const skip =
    running.length > 0 &&
    `Stop the members of the groups ${listed(running)} on this cluster. Kafka deletes their offsets with topic ` +
      `'${topic}' and lets no other client commit for them, so they could skip records of the new copy.`
  assertAccepted(request, coded('GROUP_OFFSETS_DELETED', loss && skip ? `${loss} ${skip}` : loss || skip))
  return found.flatMap(({ hasMembers: _, isLasting: __, ...kept }, index) =>
    denials[index]?.length ? [] : { ...ids, ...kept },
  )
}
