/**
 * Commits the group offsets that a restore or a stop has kept. A failover can interrupt a new copy, so a group
 * waits at the start of a partition until the mirror has reached its offset. The reconciler repeats every step.
 */

import { mapAll } from '../../../core/async/bounded-work.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { syncedGroups } from '../../config/topic-rules.ts'
import type { DestinationGroup, GroupOffset } from '../../ports/index.ts'
import { type OperationContext, topicNameQueue } from '../../runtime/operation-context.ts'
import type { MirrorId } from '../../state/mirror-changes.ts'
import type { KeptOffset, KeptOffsetsRecord } from '../../state/records/kept-offsets-record.ts'
import { isBecomingMirror, isStopping } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { groupOffsetsStateRecord, keptOffsetsStateRecord, tombstone } from '../../state/records/record-codec.ts'
import { keptOffsetsKey } from '../../state/records/state-key.ts'
import { inWaves } from '../../tasks/group-waves.ts'
import { commitOverMembers, hasLastingMembers } from '../../tasks/groups/commit-over-members.ts'
import { kindOf } from '../../tasks/groups/group-kinds.ts'
import { recordOf } from '../../tasks/groups/plan-group.ts'

type Context = Pick<
  OperationContext,
  'desired' | 'journal' | 'operations' | 'destination' | 'admin' | 'clock' | 'logger' | 'linkChanges' | 'runtime'
>

export const KEPT_OFFSETS_POLL_MS = 1000
/** A group coordinator that learns late of the topic's deletion also deletes the offsets of the new topic. */
const LATE_DELETION_MS = 30_000

export const topicsWithKeptOffsets = ({ desired }: Pick<Context, 'desired'>, linkId: Uuid): MirrorId[] =>
  [...new Set(desired.keptOffsets(linkId).map(({ topic }) => topic))].map(mirrorTopic => ({ linkId, mirrorTopic }))

/** Runs in the topic name's queue, so no request is between storing the offsets and deleting the topic. */
export const returnOffsets = (context: Context, id: MirrorId): Promise<void> =>
  context.operations.run(topicNameQueue(id.mirrorTopic), () => returnToGroups(context, id))

async function returnToGroups(context: Context, { linkId, mirrorTopic }: MirrorId): Promise<void> {
  const { desired, journal, destination } = context
  await journal.certain()
  const mirror = desired.mirror(linkId, mirrorTopic)
  if (desired.creationOf(mirrorTopic) || isStopping(mirror)) return
  let ends: Promise<number[]> | undefined
  const isDone = async (kept: KeptOffsetsRecord): Promise<boolean> => {
    if (kept.isTruncated) return mirror?.topicId !== kept.topicId || (await lowerGroup(context, kept))
    // If the topic still exists, its recopy was cancelled. Otherwise the operator can still create the mirror.
    if (!mirror || mirror.topicId === kept.topicId || isBecomingMirror(mirror))
      return destination.topicById(kept.topicId) !== undefined
    if (mirror.sourceTopicId !== kept.sourceTopicId || !destination.topicById(mirror.topicId)) return true
    ends ??= mirroredEnds(context, mirror)
    const subject = { mirror, ends: await ends }
    // The sync changes the same offsets, and the same record.
    const turns = context.runtime(linkId)?.groupStates.turns
    return (await turns?.run(kept.group, () => returnToGroup(context, kept, subject))) ?? false
  }
  await inWaves(
    desired.keptOffsets(linkId).filter(({ topic }) => topic === mirrorTopic),
    async kept => {
      if (await isDone(kept)) await journal.append([tombstone(keptOffsetsKey(kept))])
    },
  )
}

/** Index = partition. */
const mirroredEnds = ({ destination }: Context, { topicId, startOffsets, stopPoints }: MirrorRecord) =>
  mapAll(startOffsets, async (_, partition) => {
    const stopOffset = stopPoints.find(point => point.partition === partition)?.stopOffset
    return stopOffset ?? (await (await destination.openLog(topicId, partition)).refresh()).highWatermark
  })

/** Resolves to true once the group needs its record no more. */
async function returnToGroup(
  context: Context,
  kept: KeptOffsetsRecord,
  { mirror, ends }: { readonly mirror: MirrorRecord; readonly ends: readonly number[] },
): Promise<boolean> {
  const { linkId, topic, group } = kept
  const { desired, linkChanges } = context
  const written = desired.groupOffsets(linkId, group)
  const isOfSync = (partition: number): boolean =>
    written.some(
      own => own.topic === topic && own.partition === partition && own.source && own.offset === present.get(partition),
    )
  const isStopped = mirror.state === 'STOPPED'
  // The applications of a writable topic start from the failover's offsets, and must not be moved back.
  const mayHaveReset = kept.mayHaveReset === true && !isStopped
  const { present, found } = await presentOffsets(context, kept)
  const startOf = ({ partition }: KeptOffset): number => mirror.startOffsets[partition] ?? 0
  const isMoved = (one: KeptOffset): boolean => isClients(present.get(one.partition), one, startOf(one), mayHaveReset)
  const hasReached = (offsetOf: (one: KeptOffset) => number): boolean =>
    kept.offsets.every(one => Math.max(startOf(one), offsetOf(one)) <= (ends[one.partition] ?? Infinity))
  // Members that are removed before the copy has reached their offsets would read it all from its start.
  const isValid = mayHaveReset && hasReached(found.hasMembers ? one => one.offset : startOf)
  const removesMembers = isValid && found.hasMembers && !hasLastingMembers(found)
  const trustClients = () => linkChanges.append(linkId, [keptOffsetsStateRecord({ ...kept, mayHaveReset: false })])
  if (isStopped && kept.offsets.some(isMoved)) {
    // A running client can reach its old commit by chance, and would then be moved back.
    const offsets = kept.offsets.filter(one => !isMoved(one))
    if (offsets.length === 0) return true
    await linkChanges.append(linkId, [keptOffsetsStateRecord({ ...kept, offsets })])
  }
  const writes: GroupOffset[] = []
  let isCopied = true
  for (const one of kept.offsets) {
    const { partition } = one
    const [start, end] = [mirror.startOffsets[partition], ends[partition]]
    if (start === undefined || end === undefined || isMoved(one) || isOfSync(partition)) continue
    const isReached = isStopped || one.offset <= end
    const offset = isReached ? Math.max(start, Math.min(one.offset, end)) : start
    isCopied &&= isReached
    if (offset !== present.get(partition))
      writes.push({ topic, partition, offset, metadata: offset === one.committedOffset ? one.metadata : '' })
  }
  // Only a commit removes the members.
  if (removesMembers && writes.length === 0) writes.push(...found.offsets.filter(one => one.topic === topic))
  if (writes.length === 0) {
    if (isValid) await trustClients()
    return isCopied && !mayHaveReset && context.clock.nowMs() - mirror.createdTimeMs >= LATE_DELETION_MS
  }
  const configs = context.runtime(linkId)?.configs
  if (!isStopped && configs?.must('consumer.offset.sync.enable') && syncedGroups(configs)(group)) {
    // The sync would take any other commit for a client's, and never replace it.
    const here = [...present].map(([partition, offset]) => ({ topic, partition, offset, metadata: '' }))
    await linkChanges.append(linkId, [
      groupOffsetsStateRecord({ linkId, group, written: recordOf(writes, { here, written }) }),
    ])
  }
  const outcome = await commit(context, kept, writes, { removesMembers })
  // Members that cannot be removed may stay for days, and would then repeat all that they have read.
  if (isValid && (outcome === 'committed' || hasLastingMembers(found))) await trustClients()
  // In a writable topic, the members of a group keep their own position.
  return outcome === 'other-type' || (outcome === 'in-use' && isStopped)
}

/** Lowers the commits that have not changed since they were kept. Resolves to false while the group has members. */
async function lowerGroup(context: Context, kept: KeptOffsetsRecord): Promise<boolean> {
  const { present } = await presentOffsets(context, kept)
  const writes = kept.offsets.flatMap(({ committedOffset, ...lowered }) =>
    present.get(lowered.partition) === committedOffset ? { ...lowered, topic: kept.topic } : [],
  )
  return writes.length === 0 || (await commit(context, kept, writes)) !== 'in-use'
}

/** `present` has the topic's offsets by partition. */
async function presentOffsets(
  { destination }: Context,
  kept: KeptOffsetsRecord,
): Promise<{ present: Map<number, number>; found: Extract<DestinationGroup, { kind: 'offsets' }> }> {
  const { topic, group } = kept
  const partitions = new Set(kept.offsets.map(({ partition }) => partition))
  const found = await kindOf(kept).here(destination, group)
  if (found.kind !== 'offsets') throw new Error(`the offsets of group ${group} cannot be read: ${found.message}`)
  if (kept.isTruncated && found.unknown?.some(one => one.topic === topic && partitions.has(one.partition)))
    throw new Error(`the share coordinator of group ${group} reports no start offset`)
  const present = new Map(found.offsets.filter(one => one.topic === topic).map(one => [one.partition, one.offset]))
  return { present, found }
}

async function commit(
  context: Context,
  kept: KeptOffsetsRecord,
  writes: readonly GroupOffset[],
  { removesMembers = false } = {},
) {
  const { admin, logger } = context
  const { topic, group } = kept
  const result = removesMembers
    ? await commitOverMembers(context, group, writes)
    : await kindOf(kept).write(admin(), group, writes)
  if (result.kind === 'failed') throw new Error(`the offsets of group ${group} cannot be committed: ${result.message}`)
  if (result.kind === 'committed')
    logger.info('committed the offsets that a restore or a stop has kept', { topic, group })
  return result.kind
}

/**
 * The old commit is no client's progress. It survives if the group's coordinator was down during the deletion. After a
 * reset, a commit beyond the kept offset can have skipped records, and one among the fillers is out of range.
 */
function isClients(present: number | undefined, kept: KeptOffset, start: number, mayHaveReset: boolean): boolean {
  if (present === undefined || [start, kept.offset, kept.committedOffset].includes(present)) return false
  return !mayHaveReset || (start < present && present < kept.offset)
}
