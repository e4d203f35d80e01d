/** Counts the records that a change of a link's or a mirror's configs would delete. It changes nothing. */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { withDeadline } from '../../../core/async/time-limit.ts'
import { counted } from '../../../core/counted.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Acceptance } from '../../../core/vocabulary/losses.ts'
import { keepsLess, type MirrorRetention, type RetentionLimits } from '../../../core/vocabulary/retention-limits.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import { assertAccepted } from '../../api/unaccepted-loss.ts'
import { retentionText } from '../../config/mirror-retention.ts'
import { type OperationContext, requireRunning } from '../../runtime/operation-context.ts'
import type { RetentionChange } from '../../state/mirror-topic-configs.ts'
import { hasRemotePrimary } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'

export type RetentionChangeContext = Pick<
  OperationContext,
  'desired' | 'destination' | 'topicConfigs' | 'runtime' | 'clock'
>

const COUNT_MS = 10_000

/** One warning if the mirror would lose records or its own limit, or if that is unknown. Never rejects. */
export async function deletionWarnings(
  context: RetentionChangeContext,
  record: MirrorRecord,
  change: RetentionChange,
): Promise<Warning[]> {
  const before = context.topicConfigs.retentionOf(record)
  const after = context.topicConfigs.retentionOf(record, change)
  if (!hasRemotePrimary(record) || !mayDeleteMore(before, after)) return []
  const amount = await withDeadline(context.clock, COUNT_MS, async signal => {
    const [now, then] = await Promise.all([
      deletable(context, record, before, signal),
      deletable(context, record, after, signal),
    ])
    const count = then.reduce((sum, each, partition) => sum + Math.max(0, each - (now[partition] ?? 0)), 0)
    return count > 0 && `about ${counted(count, 'record')}`
  }).catch(error => `an unknown number of records (${messageOf(error)})`)
  if (!amount && before.origin === 'MIRROR' && after.origin === 'SOURCE')
    return coded(
      'LINK_CHECK',
      `The change ends the own retention of mirror "${record.mirrorTopic}". ${retentionText(after)}`,
    )
  return coded(
    'RECORDS_DELETED',
    amount && `The new retention deletes ${amount} of mirror "${record.mirrorTopic}". ${retentionText(after)}`,
  )
}

/** One acceptance covers all mirrors of a request, so the refusal says how many there are. */
export function assertDeletionsAccepted(request: Acceptance, warnings: readonly Warning[]): void {
  const [first, ...others] = warnings.filter(({ code }) => code === 'RECORDS_DELETED')
  const more = others.length > 0 ? ` A dry run names ${counted(others.length, 'more mirror')}.` : ''
  assertAccepted(request, coded('RECORDS_DELETED', first && first.message + more))
}

/** Like `deletionWarnings` for the configs of a topic, which need not be a mirror. */
export async function previewRetention(
  context: RetentionChangeContext,
  topic: string,
  change: RetentionChange,
): Promise<Warning[]> {
  const topicId = context.destination.topic(topic)?.topicId
  const record = topicId && [...context.desired.mirrorsOfTopic(topicId)].find(hasRemotePrimary)
  return record ? await deletionWarnings(context, record, change) : []
}

function mayDeleteMore(before: MirrorRetention, after: MirrorRetention): boolean {
  if (after.origin === 'SOURCE') return before.origin !== 'SOURCE'
  if (before.keepsSourceRecords && !after.keepsSourceRecords) return true
  const isShorter = (limit: keyof RetentionLimits): boolean => keepsLess(String(after[limit]), String(before[limit]))
  return before.origin !== 'SOURCE' && (isShorter('retentionMs') || isShorter('retentionBytes'))
}

/** By partition, the offsets that this retention would delete now. It assumes records of equal size. */
async function deletable(
  context: RetentionChangeContext,
  { linkId, topicId, sourceTopic, startOffsets }: MirrorRecord,
  retention: MirrorRetention,
  signal: AbortSignal,
): Promise<number[]> {
  const follows = retention.origin === 'SOURCE'
  if (!follows && retention.retentionMs < 0 && retention.retentionBytes < 0) return []
  const partitions = [...startOffsets.keys()]
  const query = { spec: 'earliest', isolation: 'read_uncommitted', signal } as const
  const starts = retention.keepsSourceRecords
    ? await requireRunning(context, linkId).source.listOffsets(sourceTopic, partitions, query)
    : undefined
  return await mapAll(partitions, async partition => {
    const log = await context.destination.openNodeLog(topicId, partition)
    const { logStartOffset, logEndOffset } = log.state()
    const allowed = Math.max(0, Math.min(logEndOffset, starts?.get(partition) ?? logEndOffset) - logStartOffset)
    if (follows || allowed === 0) return allowed
    const bytes = await log.retentionBytesAtRisk(retention)
    if (bytes === 0) return 0
    const allBytes = await log.retentionBytesAtRisk({ retentionMs: -1, retentionBytes: 0 })
    return Math.min(
      allowed,
      Math.max(1, Math.round(((logEndOffset - logStartOffset) * bytes) / Math.max(bytes, allBytes))),
    )
  })
}
