/**
 * Clamps the group offsets of a topic that becomes a mirror to its truncation offsets, and lets the link overwrite them
 * from then on.
 */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { retryUntil } from '../../../core/async/time-limit.ts'
import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import { syncedGroups } from '../../config/topic-rules.ts'
import { isBeingRepaired } from '../../mirror/partition/foreign-records.ts'
import type { GroupOffset } from '../../ports/index.ts'
import type { PrimarySides } from '../../remote/status/primary-sides.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { groupOffsetsStateRecord, keptOffsetsStateRecord } from '../../state/records/record-codec.ts'
import type { EngineParts } from '../engine-parts.ts'
import { commitOverMembers } from './commit-over-members.ts'
import { consumerGroupKind, type GroupKind, shareGroupKind } from './group-kinds.ts'
import { isSyncedByPeer } from './standby-commits.ts'

export interface SettledParts
  extends Pick<EngineParts, 'destination' | 'admin' | 'desired' | 'incidents' | 'linkChanges' | 'logger' | 'clock'> {
  runtime(linkId: Uuid): { readonly configs: LinkConfigs; sides(): PrimarySides } | undefined
}

/** The most groups that a state reason names. */
const namedMax = 10

/** How long a loading or unreachable group coordinator is retried, for all groups together. */
const retryDeadlineMs = 10_000

/**
 * Reads and commits each group once for all these topics of one link. Returns, for each topic, a suffix for its state
 * reason that names the groups whose offsets could not be reset, such as share groups with members. It can be repeated.
 * After a truncation, it rejects while a coordinator is unavailable. Such a group may lie beyond the log end, and would
 * skip the records that the mirror appends below its offset.
 */
export async function settleGroups(context: SettledParts, records: readonly MirrorRecord[]): Promise<string[]> {
  const { destination, incidents, logger, clock } = context
  const deadline = { clock, untilMs: clock.monotonicMs() + retryDeadlineMs }
  const mirrors = new Map(records.map(record => [record.mirrorTopic, record]))
  const unsettled = new Map(records.map(({ mirrorTopic }): [string, string[]] => [mirrorTopic, []]))
  const unread: string[] = []
  const awaited: string[] = []
  const isTruncated = records.some(({ restore }) => restore?.truncations.some(({ messages }) => messages > 0))
  const runtime = records[0] && context.runtime(records[0].linkId)
  const [configs, sides] = [runtime?.configs, runtime?.sides()]
  const isSynced = configs?.must('consumer.offset.sync.enable') ? syncedGroups(configs) : () => false
  for (const kind of [consumerGroupKind, shareGroupKind])
    await mapAll(await kind.allHere(destination), async group => {
      const isAtPeer = sides !== undefined && isSyncedByPeer(sides, group, 'LOCAL_MIRROR')
      const attempt: Attempt = { group, kind, isAtPeer, isSynced: isSynced(group), topics: undefined }
      const error = await retryUntil(deadline, () => settleGroup(context, mirrors, attempt)).catch(messageOf)
      if (error === undefined) return
      const { topics } = attempt
      if (isTruncated && !topics && !attempt.isDenied) return void awaited.push(`${group} (${error})`)
      logger.warn('group offsets may be beyond the end of a restored topic', { group, topics, error })
      incidents.count('group_beyond_end')
      for (const list of topics?.map(topic => unsettled.get(topic)) ?? [unread]) list?.push(`${group} (${error})`)
    })
  if (awaited.length > 0) throw new Error(`waiting to read the offsets of these groups: ${listed(awaited.sort())}`)
  unread.sort()
  return records.map(({ mirrorTopic }) => summaryOf(unread.concat(unsettled.get(mirrorTopic)?.sort() ?? [])))
}

function summaryOf(unsettled: readonly string[]): string {
  if (unsettled.length === 0) return ''
  const more = unsettled.length > namedMax ? ` and ${unsettled.length - namedMax} more` : ''
  return (
    `; offsets of ${unsettled.length} group(s) may be beyond the log end: ` +
    `${unsettled.slice(0, namedMax).join(', ')}${more}`
  )
}

interface Attempt {
  readonly group: string
  readonly kind: GroupKind
  readonly isSynced: boolean
  /** False if this cluster has the group's only offsets, because the peer has not synced them. */
  readonly isAtPeer: boolean
  /** The topics that a failure affects. Undefined until the group has been read. */
  topics: readonly string[] | undefined
  /** The nodes may not read the group, so waiting is pointless. */
  isDenied?: boolean | undefined
}

/** Resolves to a permanent problem, if there is one. Rejects with a transient one. */
async function settleGroup(
  { destination, admin, desired, linkChanges }: SettledParts,
  mirrors: ReadonlyMap<string, MirrorRecord>,
  attempt: Attempt,
): Promise<string | undefined> {
  const { group, kind, isSynced } = attempt
  const found = await kind.here(destination, group)
  attempt.isDenied = found.kind !== 'offsets' && found.isDenied
  if (found.kind !== 'offsets') throw new Error(found.message)
  const resets = [...Map.groupBy(found.offsets, ({ topic }) => topic)].flatMap(([topic, offsets]) => {
    const record = mirrors.get(topic)
    return record ? resetsOf(record, offsets, found.hasMembers) : []
  })
  const linkId = resets[0]?.linkId
  if (linkId === undefined) return undefined
  attempt.topics = topicsOf(resets)
  if (isSynced) {
    // The link takes over the group's offsets in these topics. That is durable before anything is committed.
    const adopted = new Set(attempt.topics)
    const others = desired.groupOffsets(linkId, group).filter(({ topic }) => !adopted.has(topic))
    const ours = resets.map(({ to: { topic, partition, offset }, from }) => ({
      topic,
      partition,
      offset,
      previousOffset: from,
      ...(attempt.isAtPeer && { wasAtSource: true as const }),
    }))
    await linkChanges.append(linkId, [groupOffsetsStateRecord({ linkId, group, written: [...others, ...ours] })])
  }
  const beyond = resets.filter(({ mayBeBeyond }) => mayBeBeyond)
  // All offsets of a synced group are committed again, so that the remote cluster recognizes them as the link's.
  const writes = (isSynced ? resets : beyond).map(({ to }) => to)
  if (writes.length === 0) return undefined
  const outcome =
    beyond.length > 0 && kind === consumerGroupKind
      ? await commitOverMembers({ destination, admin }, group, writes).catch(
          error => ({ kind: 'failed', message: messageOf(error) }) as const,
        )
      : await kind.write(admin(), group, writes)
  if (outcome.kind === 'committed' || beyond.length === 0) return undefined
  attempt.topics = topicsOf(beyond)
  // No sync lowers this group later, so it would skip the records that the mirror appends at these offsets.
  const moved = isSynced ? [] : beyond.filter(({ from, to }) => from !== to.offset)
  if (moved.length > 0) await linkChanges.append(linkId, keptRecords(mirrors, attempt, moved))
  if (outcome.kind === 'failed') throw new Error(outcome.message)
  return `the commit was refused: ${outcome.kind}`
}

const keptRecords = (mirrors: ReadonlyMap<string, MirrorRecord>, { group, kind }: Attempt, resets: readonly Reset[]) =>
  [...Map.groupBy(resets, ({ to }) => mirrors.get(to.topic))].flatMap(([mirror, ofTopic]) => {
    if (!mirror) return []
    const { linkId, mirrorTopic: topic, topicId, sourceTopicId } = mirror
    const offsets = ofTopic.map(({ from, to }) => ({ ...to, committedOffset: from }))
    const of = { linkId, topic, group, isShare: kind === shareGroupKind, topicId, sourceTopicId }
    return keptOffsetsStateRecord({ ...of, isTruncated: true, offsets })
  })

interface Reset {
  readonly linkId: Uuid
  readonly from: number
  readonly to: GroupOffset
  /** True if the commit lies beyond the truncation offset, or the position of a member can. */
  readonly mayBeBeyond: boolean
}

const topicsOf = (resets: readonly Reset[]): string[] => [...new Set(resets.map(({ to }) => to.topic))]

function resetsOf(record: MirrorRecord, offsets: readonly GroupOffset[], hasMembers: boolean): Reset[] {
  const truncations = new Map(record.restore?.truncations.map(each => [each.partition, each]))
  const resets = offsets.map(committed => {
    const { offset: end = committed.offset, endOffset = end } = truncations.get(committed.partition) ?? {}
    const to = committed.offset > end ? { ...committed, offset: end, metadata: '' } : committed
    const mayBeBeyond = committed.offset > end || (hasMembers && endOffset > end)
    return { linkId: record.linkId, from: committed.offset, to, mayBeBeyond }
  })
  // A repair does not change which cluster owns a group that has read no foreign record.
  return isBeingRepaired(record) && !resets.some(({ mayBeBeyond }) => mayBeBeyond) ? [] : resets
}
