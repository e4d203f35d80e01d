/** Finds out, before a halted mirror continues, what its source has deleted meanwhile and whether that takes fillers. */

import { mapBounded } from '../../../core/async/bounded-work.ts'
import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import { CONTROL_BATCH_READERS } from '../../../core/vocabulary/control-batch-readers.ts'
import { isRepartitionTopic } from '../../../core/vocabulary/repartition-topics.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'

type Context = Pick<OperationContext, 'topicConfigs' | 'destination' | 'logger' | 'runtime'>

/** How far the source's log start offset is ahead of a mirror partition. */
export interface Deleted {
  /** From the mirror's log start offset. */
  readonly offsets: number
  /** From its log end offset. Positive if the source has deleted offsets that were not mirrored. */
  readonly unmirrored: number
  readonly isEmpty: boolean
}

export const ACCEPT_FILLERS = "Stop the mirror's consumers, and resume it with --accept-fillers (accept_fillers)"

const PARALLEL_MAX = 8

export const needsConsent = ({ destination }: Context, { mirrorTopic }: MirrorRecord): boolean =>
  destination.fillers?.needConsent === true && !isRepartitionTopic(mirrorTopic)

/** By partition. Empty if the source does not respond. */
export async function deletedAtSource(context: Context, record: MirrorRecord): Promise<ReadonlyMap<number, Deleted>> {
  const source = context.runtime(record.linkId)?.source
  const partitions = [...record.startOffsets.keys()]
  if (!source || record.state === 'ACTIVE') return new Map()
  try {
    const query = { spec: 'earliest', isolation: 'read_uncommitted' } as const
    const earliest = await source.whileResponding(() => source.listOffsets(record.sourceTopic, partitions, query))
    const found = await mapBounded(partitions, PARALLEL_MAX, async partition => {
      const log = await context.destination.openNodeLog(record.topicId, partition)
      const { logStartOffset, logEndOffset } = log.state()
      const start = earliest.get(partition) ?? logStartOffset
      const unmirrored = start - Math.max(logEndOffset, record.startOffsets[partition] ?? 0)
      const isEmpty = logStartOffset === logEndOffset
      return [partition, { offsets: Math.max(0, start - logStartOffset), unmirrored, isEmpty }] as const
    })
    return new Map(found)
  } catch (error) {
    context.logger.debug('could not check for deleted source offsets before resuming', { error: messageOf(error) })
    return new Map()
  }
}

/** What a destination that cannot skip offsets writes in their place. Undefined if it writes nothing. */
export function fillersFor(
  { destination, topicConfigs }: Context,
  record: MirrorRecord,
  deleted: ReadonlyMap<number, Deleted>,
): string | undefined {
  const overtaken = [...deleted].filter(([, { unmirrored }]) => unmirrored > 0)
  if (!destination.fillers || overtaken.length === 0) return undefined
  const loss =
    `the source has deleted ${overtaken.reduce((sum, [, { unmirrored }]) => sum + unmirrored, 0)} offsets of ` +
    `partition ${listed(overtaken.map(([partition]) => partition))} before they were mirrored`
  const fillers = 'fillers, which running consumers receive as empty records'
  if (topicConfigs.retentionOf(record).origin === 'SOURCE')
    return `${loss}. Skipping them deletes the earlier records, and takes ${fillers}`
  if (overtaken.some(([, { isEmpty }]) => isEmpty)) return `${loss}. Skipping them takes ${fillers}`
  return `${loss}. Skipping them takes a marker each, and ${CONTROL_BATCH_READERS.replace(/\.$/, '')}`
}
