/**
 * Finds the producers whose transactions a failover may split. Each partition stops at its own offset, so only a
 * transaction that had ended before the recovery point is known to be whole.
 */
import type { PartitionReport } from '../../api/node-api.ts'
import type { ReadableLog } from '../../ports/index.ts'
import type { SplitWriter, StopPointRecord } from '../../state/records/mirror-record.ts'

/** Bounds the mirror's state record. */
const WRITERS_PER_TOPIC_MAX = 2000
/** Without a recovery point, the list covers this much time before the last fetch. */
const RECENT_MS = 900_000

export interface StoppedPartition {
  readonly log: ReadableLog
  readonly report: PartitionReport | undefined
  readonly stopOffset: number
  readonly pointMs: number | undefined
  readonly partitions: number
}

/** The fields of the partition's stop point. */
export function splitWritersOf(of: StoppedPartition): Pick<StopPointRecord, 'splitWriters' | 'hasUnknownWriters'> {
  const { recentWriters, lastFetchTimeMs } = of.report ?? {}
  const fromMs = of.pointMs ?? Math.max(0, (lastFetchTimeMs ?? 0) - RECENT_MS)
  const found = new Map<bigint, SplitWriter>()
  const lastOffsets = new Map(recentWriters?.writers.map(each => [BigInt(each.producerId), each.lastOffset]))
  for (const { producerId, firstOffset } of of.log.openTransactions())
    found.set(producerId, { producerId, lastOffset: lastOffsets.get(producerId) ?? -1, abortedOffset: firstOffset })
  for (const { producerId: text, lastOffset, timeMs } of recentWriters?.writers.toReversed() ?? []) {
    const producerId = BigInt(text)
    if (timeMs >= fromMs && !found.has(producerId)) found.set(producerId, { producerId, lastOffset, abortedOffset: -1 })
  }
  const splitWriters = [...found.values()].slice(0, Math.ceil(WRITERS_PER_TOPIC_MAX / of.partitions))
  const { sinceMs = Number.POSITIVE_INFINITY, endOffset = -1 } = recentWriters ?? {}
  const isObserved = of.log.state().isEmpty || (sinceMs <= fromMs && endOffset >= of.stopOffset)
  return {
    ...(splitWriters.length > 0 && { splitWriters }),
    ...((!isObserved || splitWriters.length < found.size) && { hasUnknownWriters: true }),
  }
}
