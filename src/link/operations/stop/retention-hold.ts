/**
 * Holds the retention of a stopped mirror while it would delete records that a synced group has not read. A mirror
 * deletes nothing while its source is down, so after a long outage the topic's retention would delete them at once. The
 * stop therefore makes such a limit unlimited, and the link coordinator returns it when the groups have caught up.
 */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { within } from '../../../core/async/time-limit.ts'
import { listed } from '../../../core/listed.ts'
import { expiringBeforeMs, retentionLimits } from '../../../core/vocabulary/retention-limits.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import { type BatchHeader, isControl } from '../../../kafka/protocol/batches/batch-header.ts'
import { scanBatches } from '../../../kafka/protocol/batches/batch-scan.ts'
import { LinkConfigs } from '../../config/link-configs.ts'
import { syncedGroups } from '../../config/topic-rules.ts'
import type { ReadableLog } from '../../ports/index.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import { rewindTarget } from '../../state/earlier-commits.ts'
import { type MirrorId, mirrorQueue } from '../../state/mirror-changes.ts'
import type { HeldGroup, MirrorRecord, RetentionHold } from '../../state/records/mirror-record.ts'
import { withHistory } from '../../state/transition.ts'
import { kindOf } from '../../tasks/groups/group-kinds.ts'

export type HoldContext = Pick<OperationContext, 'desired' | 'destination' | 'topicConfigs' | 'clock'>

export const RETENTION_HOLD_POLL_MS = 10_000
/** A log that takes longer counts as one whose records are about to expire. */
const READ_MS = 2000
const READ_BYTES = 1 << 14
/** Bounds the mirror's state record. */
const GROUP_BYTES_MAX = 30_000

interface Position extends HeldGroup {
  readonly partition: number
  readonly offset: number
}

export interface HoldQuery {
  /** The value that a config has after the stop, without a hold. */
  readonly limitOf: (key: string) => string | null | undefined
  /** The recovery point to which the groups return, or to which the operator must reset them. */
  readonly pointMs: number | undefined
}

/** The hold that a stop at this moment needs, if it needs one. Never rejects. */
export async function planRetentionHold(
  context: HoldContext,
  record: MirrorRecord,
  { limitOf, pointMs }: HoldQuery,
): Promise<RetentionHold | undefined> {
  const { destination, clock } = context
  if (limitOf('cleanup.policy')?.includes('delete') === false) return undefined
  const { retentionMs, retentionBytes } = retentionLimits(limitOf)
  const cutoffMs = expiringBeforeMs(retentionMs, clock.nowMs())
  // Retention deletes from the front, so only a group's first unread record counts.
  const isOld = async ({ partition, offset }: Position): Promise<boolean> => {
    const unread = await firstUnread(await destination.openLog(record.topicId, partition), offset)
    return unread !== undefined && unread.maxTimestamp < cutoffMs
  }
  const isInExcess = async ({ partition, offset }: Position): Promise<boolean> => {
    const log = await destination.openNodeLog(record.topicId, partition)
    const { logStartOffset, logEndOffset } = log.state()
    const excess = await log.retentionBytesAtRisk({ retentionMs: -1, retentionBytes })
    if (excess === 0 || !(await firstUnread(log, offset))) return false
    // The factor allows for records of unequal size.
    const share = (2 * excess) / (await log.retentionBytesAtRisk({ retentionMs: -1, retentionBytes: 0 }))
    return offset < logStartOffset + share * (logEndOffset - logStartOffset)
  }
  const positions = syncedPositions(context, record, pointMs)
  const atRisk = async (limit: number, check: (position: Position) => Promise<boolean>): Promise<Position[]> => {
    if (limit < 0) return []
    const verdicts = new Map<string, Promise<boolean>>()
    const verdictOf = (position: Position): Promise<boolean> =>
      verdicts.getOrInsertComputed(`${position.partition}/${position.offset}`, () =>
        within(check(position), clock, READ_MS).catch(() => true),
      )
    return (await mapAll(positions, async position => ((await verdictOf(position)) ? [position] : []))).flat()
  }
  const [byAge, bySize] = await Promise.all([atRisk(retentionMs, isOld), atRisk(retentionBytes, isInExcess)])
  const limits = new Map<string, string>()
  if (byAge.length > 0) limits.set('retention.ms', limitOf('retention.ms') ?? '-1')
  if (bySize.length > 0) limits.set('retention.bytes', limitOf('retention.bytes') ?? '-1')
  return limits.size > 0 ? { limits, groups: furthestBehind([...byAge, ...bySize]) } : undefined
}

/** Where the synced groups resume, except in the partitions that they have read to the recorded stop point. */
function syncedPositions({ desired }: HoldContext, record: MirrorRecord, pointMs: number | undefined): Position[] {
  const { linkId, mirrorTopic, stopping, stopPoints } = record
  const link = desired.link(linkId)
  if (!link) return []
  const ends = new Map(stopping ? stopPoints.map(({ partition, stopOffset }) => [partition, stopOffset]) : [])
  return desired
    .groupsWrittenBy(linkId)
    .filter(syncedGroups(new LinkConfigs(link.configs)))
    .flatMap(group =>
      desired.groupOffsets(linkId, group).flatMap(own => {
        if (own.topic !== mirrorTopic || own.offset < 0) return []
        const target = pointMs === undefined ? undefined : rewindTarget(own, pointMs)
        const offset = Math.min(own.offset, target?.offset ?? own.offset)
        if (offset >= (ends.get(own.partition) ?? Number.POSITIVE_INFINITY)) return []
        return { group, isShare: own.source?.isShare ?? false, partition: own.partition, offset }
      }),
    )
}

/** One entry for each group. If they do not all fit into the record, those with the lowest offsets stay. */
function furthestBehind(positions: readonly Position[]): HeldGroup[] {
  const sorted = positions.toSorted((a, b) => a.offset - b.offset)
  let bytes = 0
  return [...new Map(sorted.map(({ group, isShare }) => [group, { group, isShare }])).values()].filter(({ group }) => {
    bytes += Buffer.byteLength(group)
    return bytes <= GROUP_BYTES_MAX
  })
}

/** The first batch with records from this offset on. A group need not commit beyond a marker. */
async function firstUnread(log: ReadableLog, offset: number): Promise<BatchHeader | undefined> {
  const { logStartOffset, logEndOffset: to } = log.state()
  const read = (at: number): Promise<Buffer> => log.readBatches({ offset: at, maxBytes: READ_BYTES })
  const scan = scanBatches({ from: Math.max(offset, logStartOffset), to, read, emptyRead: 'no-more-batches' })
  for await (const { header } of scan) if (!isControl(header) && header.recordCount > 0) return header
  return undefined
}

const limitsText = ({ limits }: Pick<RetentionHold, 'limits'>): string =>
  [...limits].map(([key, value]) => `${key}=${value}`).join(' and ')

const groupsText = ({ groups }: RetentionHold): string => listed(groups.map(({ group }) => group))

export const holdWarnings = (topic: string, hold: RetentionHold | undefined): Warning[] =>
  coded(
    'RETENTION_HELD',
    hold &&
      `Retention would delete records of "${topic}" that these groups have not read: ${groupsText(hold)}. ` +
        `The topic keeps its records until they have caught up, and then gets ${limitsText(hold)} again. ` +
        'To end that earlier, set the limit on the topic yourself.',
  )

/** For the deletion of a link, whose records have the holds. */
export const abandonedHoldWarnings = (mirrors: readonly MirrorRecord[]): Warning[] =>
  mirrors.flatMap(({ mirrorTopic, retentionHold: hold }) =>
    coded(
      'RETENTION_HELD',
      hold &&
        `Without the link, the retention of "${mirrorTopic}" does not return by itself. ` +
          `Set ${limitsText(hold)} on the topic when these groups have caught up: ${groupsText(hold)}.`,
    ),
  )

export const isRetentionHeld = ({ state, retentionHold }: MirrorRecord): boolean =>
  state === 'STOPPED' && retentionHold !== undefined

/** Returns the limits once no group needs the hold. Any coordinator may repeat the call. */
export async function advanceRetentionHold(
  context: HoldContext & Pick<OperationContext, 'changes' | 'operations' | 'logger'>,
  id: MirrorId,
): Promise<void> {
  const { desired, destination, topicConfigs, changes, clock, logger } = context
  const record = desired.mirror(id.linkId, id.mirrorTopic)
  if (!record?.retentionHold || !isRetentionHeld(record)) return
  const { topicId, mirrorTopic: topic, retentionHold: hold } = record
  const isBehind = await mapAll(hold.groups, group => needsHold(context, record, group).catch(() => true))
  await destination.refreshTopicConfigs(topicId)
  await context.operations.run(mirrorQueue(id), async () => {
    if (desired.mirror(id.linkId, topic) !== record) return
    // The link that makes the topic a mirror again owns its retention.
    const isReclaimed = [...desired.mirrorsOfTopic(topicId)].some(({ state }) => state !== 'STOPPED')
    const unknown = topicConfigs.unknownReason(topicId)
    if (unknown && !isReclaimed) throw new Error(unknown)
    // A limit that an operator has set since the stop stays.
    const limits = new Map(
      [...hold.limits].filter(([key]) => !isReclaimed && topicConfigs.of(topicId, key)?.value === '-1'),
    )
    if (limits.size > 0 && isBehind.includes(true)) return
    if (limits.size > 0) await topicConfigs.alter(topicId, topicConfigs.changesTowards(topicId, limits))
    const reason =
      limits.size > 0
        ? `no group needs the old records, so the topic has ${limitsText({ limits })} again`
        : 'an operator or another link has taken over the retention'
    await changes.update(record, ({ retentionHold: _ended, ...now }) =>
      withHistory(now, { event: 'retentionHoldEnded', reason, timeMs: clock.nowMs() }),
    )
    logger.info('the retention hold has ended', { topic, reason })
  })
}

/** True until the group has read the mirrored records, and the later ones that have grown old during the hold. */
async function needsHold(
  { destination, clock }: HoldContext,
  { topicId, mirrorTopic, stopPoints, stateTimeMs, retentionHold }: MirrorRecord,
  { group, isShare }: HeldGroup,
): Promise<boolean> {
  const found = await kindOf({ isShare }).here(destination, group)
  if (found.kind !== 'offsets') return true
  const offsets = found.offsets.filter(({ topic }) => topic === mirrorTopic)
  // A coordinator can return no offsets after a failed load. Their absence counts only once they can have expired.
  if (offsets.length === 0) return clock.nowMs() - stateTimeMs < destination.groups.retentionMs
  const { retentionMs } = retentionLimits(key => retentionHold?.limits.get(key))
  const verdicts = await mapAll(offsets, async ({ partition, offset }) => {
    const unread = await firstUnread(await destination.openLog(topicId, partition), offset)
    if (!unread) return false
    const stopOffset = stopPoints.find(point => point.partition === partition)?.stopOffset ?? 0
    return unread.baseOffset < stopOffset || (retentionMs >= 0 && unread.maxTimestamp < clock.nowMs() - retentionMs / 2)
  })
  return verdicts.includes(true)
}
