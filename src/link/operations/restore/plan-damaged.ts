/**
 * Plans the new copy of a client-mode mirror that another client has written to. Its log cannot be truncated, and may
 * have the only copy of acknowledged records. The plan needs no stop points, so it works on any link. Changes nothing.
 */

import { mapBounded } from '../../../core/async/bounded-work.ts'
import { coded } from '../../../core/vocabulary/warnings.ts'
import type { RecopyView } from '../../api/engine-api.ts'
import { linkError } from '../../api/errors.ts'
import { queryBounds } from '../../mirror/partition/compare-batches.ts'
import { countRecords } from '../../mirror/partition/divergent-tail.ts'
import { type CommonRecords, findCommonRecords } from '../../mirror/partition/shared-records.ts'
import { isSameTopicId } from '../../mirror/partition/topic-identity.ts'
import type { SourceCluster } from '../../ports/index.ts'
import { type OperationContext, querySource, requireRunning } from '../../runtime/operation-context.ts'
import { damagedPartitions } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { type ComparedPartition, planRecopy, retentionLimitsOf } from './plan-recopy.ts'
import type { RestorePlan } from './plan-restore.ts'

type Context = Pick<OperationContext, 'desired' | 'destination' | 'topicConfigs' | 'clock' | 'runtime'>

export type DamagePlan = Required<
  Pick<RestorePlan, 'topic' | 'sourceTopic' | 'partitions' | 'truncations' | 'recopy' | 'warnings'>
>

const PARALLEL_MAX = 8

const MISPLACED =
  'The export can also have records of the source, which the mirror appended after the foreign ones. ' +
  'Read it before you produce it to the source.'

/** Throws MIRROR_CANNOT_RESTORE or SOURCE_NOT_AVAILABLE. */
export async function planDamaged(context: Context, record: MirrorRecord): Promise<DamagePlan> {
  const { destination, desired, topicConfigs, clock } = context
  const { linkId, topicId, mirrorTopic } = record
  const refuse = (reason: string) => linkError('MIRROR_CANNOT_RESTORE', { topic: mirrorTopic, reason })
  const link = desired.link(linkId)?.name ?? linkId
  const { source, runtime } = requireRunning(context, linkId)
  if (runtime.configs.must('cluster.link.paused')) throw linkError('LINK_PAUSED', { link })
  const topic = destination.topicById(topicId)
  if (!topic) throw refuse('it does not exist on this cluster')
  return await querySource(link, source, async () => {
    const [sourceTopic] = await source.describeTopics([record.sourceTopic])
    if (!sourceTopic || !isSameTopicId(sourceTopic.topicId, record.sourceTopicId))
      throw refuse(`the source topic '${record.sourceTopic}' was deleted or recreated. Fail over to keep the records`)
    if (sourceTopic.partitions.length < topic.partitions)
      throw refuse(`it has ${topic.partitions} partitions, but the source topic has ${sourceTopic.partitions.length}`)
    const isCompacted = topicConfigs.of(topicId, 'cleanup.policy')?.value?.includes('compact') !== false
    // A partition that has not failed may have a foreign record that no node has noticed.
    const partitions = await mapBounded([...Array(topic.partitions).keys()], PARALLEL_MAX, partition =>
      comparePartition(context, record, { source, partition, isCompacted }),
    )
    const subject = {
      topic: sourceTopic.name,
      topicId,
      source,
      sourceTopic,
      retention: retentionLimitsOf(topicConfigs, topicId),
      bytesPerSecondMax: runtime.configs.value('mirror.max.bytes.per.second'),
      writesGaps: true,
      clock,
    }
    const view = await planRecopy(subject, partitions)
    const damaged = damagedPartitions(record)
    const unproved = partitions.filter(one => damaged.includes(one.partition) && (isCompacted || !one.isProved))
    return {
      topic,
      sourceTopic,
      partitions,
      truncations: partitions,
      recopy: { reason: `another client has written to partition ${damaged[0]}`, view: withWholeLogs(view, unproved) },
      warnings: coded('TRUNCATION', MISPLACED),
    }
  })
}

async function comparePartition(
  { destination }: Context,
  { topicId, sourceTopic }: MirrorRecord,
  of: { readonly source: SourceCluster; readonly partition: number; readonly isCompacted: boolean },
): Promise<ComparedPartition & Pick<CommonRecords, 'isProved'>> {
  const { source, partition } = of
  const log = await destination.openLog(topicId, partition)
  const { logStartOffset, logEndOffset: endOffset } = await log.refresh()
  const copies = { ...of, sourceTopic, log, comparison: 'record' } as const
  const remote = await queryBounds(copies)
  // The records of an open transaction cannot be read, so a foreign record at their offsets would show no difference.
  const stable = await source.listOffsets(sourceTopic, [partition], { spec: 'latest', isolation: 'read_committed' })
  const common = await findCommonRecords(copies, stable.get(partition) ?? 0, remote, { isDamaged: true })
  const offset = Math.max(common.offset, logStartOffset)
  const messages = await countRecords(log, offset)
  return {
    partition,
    offset,
    endOffset,
    messages,
    sourceEpoch: undefined,
    log,
    logStartOffset,
    remote,
    isProved: common.isProved,
  }
}

/** Where the source has compacted or deleted its own record, a foreign one shows no difference. It can thus be anywhere. */
function withWholeLogs(view: RecopyView, partitions: readonly ComparedPartition[]): RecopyView {
  const isWhole = (partition: number): boolean => partitions.some(one => one.partition === partition)
  const whole = partitions.flatMap(({ partition, logStartOffset: fromOffset, offset: toOffset }) =>
    fromOffset < toOffset ? ({ partition, kind: 'history', fromOffset, toOffset } as const) : [],
  )
  const others = view.ranges.filter(({ partition, kind }) => kind !== 'history' || !isWhole(partition))
  return { ...view, ranges: [...whole, ...others] }
}
