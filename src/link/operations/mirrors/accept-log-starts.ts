/** Makes a mirror's log start offsets its start offsets, so that the records below them do not count as missing. */
import { mapAll } from '../../../core/async/bounded-work.ts'
import { messageOf } from '../../../core/errors.ts'
import type { MirrorLogState } from '../../ports/index.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { withHistory } from '../../state/transition.ts'

export type AcceptingContext = Pick<OperationContext, 'destination' | 'changes' | 'clock'>

interface Acceptance {
  /** For the mirror's history. */
  readonly reason: string
  /** Default: all. */
  readonly partitions?: readonly number[]
  readonly applies?: (log: MirrorLogState) => boolean
}

/** Rejects if a log cannot be read, and changes nothing then. */
export async function acceptLogStarts(
  { destination, changes, clock }: AcceptingContext,
  record: MirrorRecord,
  { reason, partitions = [...record.startOffsets.keys()], applies = () => true }: Acceptance,
): Promise<void> {
  const raised = await mapAll(partitions, async partition => {
    const log = (await destination.openLog(record.topicId, partition)).state()
    const isRaised = log.logStartOffset > (record.startOffsets[partition] ?? 0) && applies(log)
    return isRaised ? [[partition, log.logStartOffset] as const] : []
  })
  const starts = new Map(raised.flat())
  if (starts.size === 0) return
  await changes.update(record, now => {
    const startOffsets = now.startOffsets.map((offset, partition) => Math.max(offset, starts.get(partition) ?? 0))
    return withHistory({ ...now, startOffsets }, { event: 'start-offsets-raised', reason, timeMs: clock.nowMs() })
  })
}

/** What the mirrors' own retention has deleted stays the operator's choice when that retention ends. */
export async function acceptOwnRetention(
  context: AcceptingContext & Pick<OperationContext, 'logger'>,
  mirrors: readonly MirrorRecord[],
): Promise<void> {
  await mapAll(mirrors, record =>
    acceptLogStarts(context, record, { reason: "the mirror's own retention has ended" }).catch(error =>
      // The health then reports the records, with the remedy.
      context.logger.warn('the log start offsets were not recorded', {
        topic: record.mirrorTopic,
        error: messageOf(error),
      }),
    ),
  )
}
