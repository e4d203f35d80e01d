/** Finds the group offsets that Kafka deletes with a recopied topic, and that the link would not sync again. */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { retryUntil } from '../../../core/async/time-limit.ts'
import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { Acceptance } from '../../../core/vocabulary/losses.ts'
import { coded } from '../../../core/vocabulary/warnings.ts'
import { assertAccepted } from '../../api/unaccepted-loss.ts'
import { syncedGroups } from '../../config/topic-rules.ts'
import type { GroupOffset } from '../../ports/index.ts'
import { type OperationContext, requireRunning } from '../../runtime/operation-context.ts'
import type { MirrorId } from '../../state/mirror-changes.ts'
import type { KeptOffsetsRecord } from '../../state/records/kept-offsets-record.ts'
import { isDamaged } from '../../state/records/mirror-phase.ts'
import { inWaves } from '../../tasks/group-waves.ts'
import { type GroupKind, groupKinds, shareGroupKind } from '../../tasks/groups/group-kinds.ts'
import { isSyncedByPeer } from '../../tasks/groups/standby-commits.ts'
import type { RestorePlan } from './plan-restore.ts'

type Context = Pick<OperationContext, 'desired' | 'destination' | 'clock' | 'runtime'>

interface LocalGroup {
  readonly group: string
  readonly isShare: boolean
  readonly hasMembers: boolean
  readonly offsets: readonly GroupOffset[]
}

interface LocalGroups {
  readonly groups: readonly LocalGroup[]
  /** Why groups may be missing. */
  readonly problems: readonly string[]
}

/** The peer has synced no offsets of a topic that was a mirror here, so all groups can then have their only ones here. */
type Scope = 'all' | 'not-at-peer'

export interface KeepingRequest extends Acceptance {
  /** The result of `groupReader`. */
  readonly localGroups: (scope: Scope) => Promise<LocalGroups>
}

/** The coordinators of a cluster that has just returned are still loading. */
const RETRY_DEADLINE_MS = 10_000

/** Reads the groups once for all topics of a request, and only if one of them needs a new copy. */
export function groupReader(context: Context, linkId: Uuid): KeepingRequest['localGroups'] {
  const reads: Partial<Record<Scope, Promise<LocalGroups>>> = {}
  return scope => (reads[scope] ??= readGroups(context, linkId, scope))
}

async function readGroups(context: Context, linkId: Uuid, scope: Scope): Promise<LocalGroups> {
  const { destination, clock } = context
  const { runtime } = requireRunning(context, linkId)
  const [configs, sides] = [runtime.configs, runtime.sides()]
  const isSynced = configs.must('consumer.offset.sync.enable') ? syncedGroups(configs) : () => false
  // The peer has this cluster's offsets only if it has synced the group too.
  const isSyncedAgain = (group: string): boolean => isSynced(group) && isSyncedByPeer(sides, group, 'LOCAL_MIRROR')
  const deadline = { clock, untilMs: clock.monotonicMs() + RETRY_DEADLINE_MS }
  const groups: LocalGroup[] = []
  const problems: string[] = []
  const note = (error: unknown): undefined => void problems.push(messageOf(error))
  const read = async (kind: GroupKind, group: string): Promise<void> => {
    const found = await kind.here(destination, group)
    if (found.kind === 'offsets')
      groups.push({ group, isShare: kind === shareGroupKind, hasMembers: found.hasMembers, offsets: found.offsets })
    else if (found.isDenied) problems.push(found.message)
    else throw new Error(`group "${group}": ${found.message}`)
  }
  for (const kind of groupKinds) {
    const all = (await retryUntil(deadline, () => kind.allHere(destination)).catch(note)) ?? []
    await inWaves(
      all.filter(group => scope === 'all' || !isSyncedAgain(group)),
      group => retryUntil(deadline, () => read(kind, group)).catch(note),
    )
  }
  return { groups, problems }
}

/** Changes nothing. Throws UnacceptedLoss unless all offsets can be kept, or the request has named their loss. */
export async function planKeptOffsets(
  { desired, destination }: Context,
  { linkId, mirrorTopic: topic }: MirrorId,
  plan: Pick<RestorePlan, 'topic' | 'sourceTopic' | 'partitions'>,
  request: KeepingRequest,
): Promise<KeptOffsetsRecord[]> {
  const isMirror = isDamaged(desired.mirror(linkId, topic))
  const { groups, problems } = await request.localGroups(isMirror ? 'all' : 'not-at-peer')
  const ids = {
    linkId,
    topic,
    topicId: plan.topic.topicId,
    isTruncated: false,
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
  const causes = [...problems, ...denials.flat()].sort()
  const loss =
    causes.length > 0 &&
    `Kafka deletes the offsets of all groups with topic '${topic}', and the nodes cannot keep those of some groups: ` +
      `${listed(causes, 3)}. Remove that cause, unless these groups do not read the topic.`
  const running = found.flatMap(({ group, hasMembers }) => (hasMembers ? group : [])).sort()
  // A member keeps its position, or resets it once the new log ends below it. Either can lie beyond unread records.
  const skip =
    running.length > 0 &&
    `Stop the members of the groups ${listed(running)} on this cluster. Kafka deletes their offsets with topic ` +
      `'${topic}' and lets no other client commit for them, so they could skip records of the new copy.`
  assertAccepted(request, coded('GROUP_OFFSETS_DELETED', loss && skip ? `${loss} ${skip}` : loss || skip))
  return found.flatMap(({ hasMembers: _, ...kept }, index) => (denials[index]?.length ? [] : { ...ids, ...kept }))
}
