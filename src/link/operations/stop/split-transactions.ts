/**
 * Finds the producers whose transactions a failover may split. Each partition stops at its own offset, so only a
 * transaction that had ended before the recovery point is known to be whole.
 */
import type { PartitionReport, RecentWriter } from '../../api/node-api.ts'
import type { ReadableLog } from '../../ports/index.ts'
import type { PlannedPartition, SplitWriter } from '../../state/records/failover-record.ts'
import type { StopPointRecord } from '../../state/records/mirror-record.ts'

/** These bound the mirror's state record. */
const WRITERS_PER_TOPIC_MAX = 2000
const ID_BYTES_PER_TOPIC_MAX = 200_000
/** The default of `transaction.max.timeout.ms`. */
const TRANSACTION_MS_MAX = 900_000
/** Without a recovery point, the list covers this much time before the last fetch. */
const RECENT_MS = 900_000

export interface StoppedPartition {
  /** Absent in the plan, which reads only memory. */
  readonly log?: ReadableLog
  readonly planned?: PlannedPartition | undefined
  readonly report: PartitionReport | undefined
  readonly stopOffset: number
  readonly pointMs: number | undefined
  readonly partitions: number
}

type Writers = Pick<StopPointRecord, 'splitWriters' | 'hasUnknownWriters'>

/** The fields of the partition's stop point. A leader that has restarted since the plan knows only the open transactions. */
export function splitWritersOf(of: StoppedPartition): Writers {
  const observed = observedWriters(of)
  const { planned } = of
  if (!observed.hasUnknownWriters || !planned) return observed
  const writers = new Map(observed.splitWriters?.map(writer => [writer.producerId, writer]))
  const open = of.log?.openTransactions() ?? []
  const isComplete =
    (planned.writersEnd ?? -1) >= of.stopOffset && open.every(({ producerId }) => writers.has(producerId))
  for (const writer of planned.splitWriters) {
    const { abortedOffset = -1, lastOffset = -1 } = writers.get(writer.producerId) ?? {}
    const firstOffset =
      abortedOffset >= 0 && abortedOffset < (writer.firstOffset ?? 0) ? abortedOffset : writer.firstOffset
    if (lastOffset < 0) writers.set(writer.producerId, { ...writer, abortedOffset, firstOffset })
  }
  return {
    ...(writers.size > 0 && { splitWriters: [...writers.values()] }),
    ...(!isComplete && { hasUnknownWriters: true }),
  }
}

function observedWriters(of: StoppedPartition): Writers {
  const { recentWriters, lastFetchTimeMs } = of.report ?? {}
  const fromMs = of.pointMs ?? Math.max(0, (lastFetchTimeMs ?? 0) - RECENT_MS)
  const { sinceMs = Number.POSITIVE_INFINITY, endOffset = -1, writers = [] } = recentWriters ?? {}
  const open = new Map(of.log?.openTransactions().map(({ producerId, firstOffset }) => [producerId, firstOffset]))
  const recent = new Map(writers.toReversed().map(writer => [BigInt(writer.producerId), writer]))
  const found = [...new Set([...open.keys(), ...recent.keys()])].filter(
    producerId => open.has(producerId) || (recent.get(producerId)?.timeMs ?? 0) >= fromMs,
  )
  let idBytes = ID_BYTES_PER_TOPIC_MAX / of.partitions
  const splitWriters = found
    .slice(0, Math.ceil(WRITERS_PER_TOPIC_MAX / of.partitions))
    .map((producerId): SplitWriter => {
      const { lastOffset = -1, runs, transactionalId } = recent.get(producerId) ?? {}
      const abortedOffset = open.get(producerId)
      const firstOffset = runs?.find(({ timeMs }) => timeMs >= fromMs)?.firstOffset ?? abortedOffset
      idBytes -= Buffer.byteLength(transactionalId ?? '')
      return {
        producerId,
        lastOffset,
        abortedOffset: abortedOffset ?? -1,
        firstOffset:
          firstOffset !== undefined && hasBegunSince(runs, { sinceMs, fromMs })
            ? Math.min(firstOffset, abortedOffset ?? firstOffset)
            : undefined,
        transactionalId: idBytes >= 0 ? transactionalId : undefined,
      }
    })
  const isObserved = of.log?.state().isEmpty || (sinceMs <= fromMs && endOffset >= of.stopOffset)
  return {
    ...(splitWriters.length > 0 && { splitWriters }),
    ...((!isObserved || splitWriters.length < found.length) && { hasUnknownWriters: true }),
  }
}

/** False if the first transaction after `fromMs` may have begun with batches that the node has not seen. */
function hasBegunSince(
  runs: RecentWriter['runs'] | undefined,
  { sinceMs, fromMs }: { sinceMs: number; fromMs: number },
): boolean {
  if (!runs || sinceMs > fromMs) return false
  return (
    fromMs - sinceMs >= TRANSACTION_MS_MAX ||
    sinceMs === 0 ||
    runs.some(({ timeMs }) => timeMs > sinceMs && timeMs < fromMs)
  )
}
