/** Checks whether a mirror has everything that its source has. Promotes and their dry runs use the result. */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import { hasUncheckedGaps } from '../../mirror/gaps/gap-checkpoint.ts'
import { minIsrProblem } from '../../mirror/partition/min-isr.ts'
import { missingPartitions } from '../../mirror/partition/missing-partitions.ts'
import { isSameTopicId } from '../../mirror/partition/topic-identity.ts'
import type { Destination, IsolationLevel, NodeLog, SourceCluster, SourceTransaction } from '../../ports/index.ts'
import type { DesiredState } from '../../state/desired-state.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { previewHandOver } from './hand-over-preview.ts'

export interface MirrorCheck {
  readonly record: MirrorRecord
  /** Index = partition. */
  readonly logs: readonly NodeLog[]
  /** At the source, by partition. */
  readonly highWatermarks: ReadonlyMap<number, number>
  readonly hasOpenTransaction?: boolean
  /** What each partition waits for. An entry is undefined if it has caught up and no transaction is open. */
  readonly waiting: readonly (string | undefined)[]
  /** True if a partition waits for more than records. */
  readonly isBlocked: boolean
  /** Set if the source topic has partitions that the mirror lacks. */
  readonly missing?: string
  readonly warnings: readonly Warning[]
}

/**
 * Reads the source's offsets before the local logs, so a log that reaches them holds everything that the source had
 * committed when the check began. Rejects with SourceError.
 */
export async function checkMirror(
  { destination, desired }: { readonly destination: Destination; readonly desired: DesiredState },
  record: MirrorRecord,
  { source, signal }: { readonly source: SourceCluster; readonly signal?: AbortSignal },
): Promise<MirrorCheck> {
  const { sourceTopic, topicId, startOffsets } = record
  const partitions = [...startOffsets.keys()]
  const request = (isolation: 'read_uncommitted' | 'read_committed') =>
    source.listOffsets(sourceTopic, partitions, { spec: 'latest', isolation, signal })
  const [highWatermarks, lastStable] = await Promise.all([request('read_uncommitted'), request('read_committed')])
  // ListOffsets addresses a topic by name. Checking its id afterwards proves that the offsets are not those of a
  // recreated topic.
  const [topic] = await source.describeTopics([sourceTopic], signal)
  const logs = await mapAll(partitions, partition => destination.openNodeLog(topicId, partition))
  if (topic && !isSameTopicId(topic.topicId, record.sourceTopicId))
    return {
      record,
      logs,
      highWatermarks,
      waiting: logs.map(() => 'the source topic was deleted and recreated'),
      isBlocked: true,
      warnings: [],
    }
  const open = partitions.filter(partition => (lastStable.get(partition) ?? -1) < (highWatermarks.get(partition) ?? -1))
  const transactions = await whoseTransactions(source, sourceTopic, { partitions: open, signal })
  const { blockers, warnings } = await previewHandOver({ desired, destination }, record, 'promote')
  const waiting = logs.map((log, partition) => {
    const highWatermark = highWatermarks.get(partition) ?? -1
    const transaction = transactions.get(partition)
    const there = { highWatermark, lastStable: lastStable.get(partition) ?? -1, transaction }
    const unchecked = hasUncheckedGaps(desired, record, partition)
      ? 'checking whether the source removed tombstones before they were mirrored'
      : undefined
    return waitingFor(log, there, destination.appender.isolation) ?? unchecked ?? blockers.get(partition)
  })
  const isBlocked =
    open.length > 0 || blockers.size > 0 || partitions.some(partition => hasUncheckedGaps(desired, record, partition))
  const missing = missingPartitions(record, topic?.partitions.length ?? 0)
  const check = { record, logs, highWatermarks, hasOpenTransaction: open.length > 0, waiting, isBlocked, warnings }
  if (missing === undefined) return check
  const omitted = coded('PARTITIONS_OMITTED', `The mirror must first create and fetch ${missing}.`)
  return { ...check, missing, warnings: [...omitted, ...warnings] }
}

/** Names the producer of each partition's oldest open transaction. This is best effort, and never fails the check. */
async function whoseTransactions(
  source: SourceCluster,
  topic: string,
  { partitions, signal }: { readonly partitions: readonly number[]; readonly signal: AbortSignal | undefined },
): Promise<ReadonlyMap<number, string>> {
  if (partitions.length === 0) return new Map()
  try {
    const { transactions } = await source.openTransactions(topic, partitions, signal)
    const oldestLast = transactions.toSorted((a, b) => b.startOffset - a.startOffset)
    return new Map(oldestLast.map(transaction => [transaction.partition, whose(transaction)]))
  } catch {
    return new Map()
  }
}

const whose = ({ transactionalId, producerId }: SourceTransaction): string =>
  transactionalId === undefined ? `producer ${producerId}` : `transactional id '${transactionalId}'`

function waitingFor(
  log: NodeLog,
  there: { highWatermark: number; lastStable: number; transaction: string | undefined },
  isolation: IsolationLevel,
): string | undefined {
  const { logEndOffset, highWatermark, visibleEnd = logEndOffset, loss } = log.state()
  if (loss !== undefined) return loss
  if (there.highWatermark < 0) return 'the source did not report its high watermark'
  const behind = there.highWatermark - logEndOffset
  const isHeldBack = isolation === 'read_committed' && logEndOffset >= there.lastStable
  if (behind > 0 && !isHeldBack)
    return (
      `${behind} offsets behind the source, ` +
      `whose high watermark is ${there.highWatermark} (the mirror ends at ${logEndOffset})`
    )
  if (behind < 0)
    return (
      `the mirror ends at ${logEndOffset}, and the source ended at ${there.highWatermark} just before. ` +
      'The source is still being written, or has lost records'
    )
  if (there.lastStable < there.highWatermark)
    return (
      `a transaction at the source${there.transaction === undefined ? '' : ` (${there.transaction})`} is open ` +
      `since offset ${there.lastStable} (high watermark ${there.highWatermark})`
    )
  if (visibleEnd < logEndOffset)
    return `the cut of the consistency set has reached offset ${visibleEnd} of ${logEndOffset}. If it stays there, the mirror's health names the cause`
  if (highWatermark < logEndOffset)
    return minIsrProblem(log.state()) ?? `the ISR has replicated up to offset ${highWatermark} of ${logEndOffset}`
  return undefined
}
