/** Finds out whether a mirror would keep everything below some offsets of its source, if it were failed over now. */
import { mapAll } from '../../../core/bounded-work.ts'
import type { Destination, ReadableLog } from '../../ports/index.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { holdsMirrorLog } from '../../state/records/mirror-topic-state.ts'

export class HeldOffsets {
  readonly #destination: Destination
  /** By record, because a truncation, a failure or a restore replaces it. Index = partition. */
  readonly #known = new WeakMap<MirrorRecord, number[]>()

  constructor(destination: Destination) {
    this.#destination = destination
  }

  /** Sends no request. */
  holds(record: MirrorRecord, ends: readonly number[]): boolean {
    return ends.every((end, partition) => end <= this.#heldIn(record, partition))
  }

  /** Reads the logs that are not known to hold all of these end offsets. Never rejects. */
  async refresh(record: MirrorRecord, wanted: readonly (readonly number[])[]): Promise<void> {
    // A stop aborts the open transactions, which then look complete.
    if (record.stopping || !holdsMirrorLog(record.state) || record.restore) return
    const known = this.#known.get(record) ?? []
    this.#known.set(record, known)
    await mapAll([...record.startOffsets.keys()], async partition => {
      const missing = wanted.map(ends => ends[partition] ?? 0).filter(end => end > (known[partition] ?? 0))
      // The log of a failed partition may differ from the source's.
      if (missing.length === 0 || record.failures.some(failure => failure.partition === partition)) return
      const held = await this.#read(record, partition, Math.min(...missing)).catch(() => 0)
      known[partition] = Math.max(held, known[partition] ?? 0)
    })
  }

  #heldIn(record: MirrorRecord, partition: number): number {
    if (record.state !== 'STOPPED') return this.#known.get(record)?.[partition] ?? 0
    const point = record.stopPoints.find(each => each.partition === partition)
    return point?.openTransactions === 0 ? point.stopOffset : 0
  }

  /** Resolves to 0 instead of an offset below `wanted`, which is not worth a flush. */
  async #read({ topicId }: MirrorRecord, partition: number, wanted: number): Promise<number> {
    // The Kafka brokers make the records durable, and one of them may lead.
    if (this.#destination.replication) return stableEnd(await this.#destination.openLog(topicId, partition))
    const log = await this.#destination.openNodeLog(topicId, partition)
    const end = stableEnd(log)
    if (end < wanted) return 0
    await log.flush()
    return end
  }
}

/**
 * A transaction's offsets can become visible before its other markers are written. Its records therefore count only
 * with their marker, or a failover would abort output whose input the group has committed.
 */
function stableEnd(log: ReadableLog): number {
  const { highWatermark, lastStableOffset = highWatermark, underMinIsr } = log.state()
  const replicated = Math.max(lastStableOffset, underMinIsr?.replicatedEnd ?? 0)
  return log.openTransactions().reduce((end, { firstOffset }) => Math.min(end, firstOffset), replicated)
}
