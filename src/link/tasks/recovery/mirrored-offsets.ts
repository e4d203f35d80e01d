/** Finds out whether a mirror would keep everything below some offsets of its source, if it were failed over now. */

import { mapAll } from '../../../core/async/bounded-work.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { PartitionEnd } from '../../../core/vocabulary/cluster-metadata.ts'
import type { PartitionReport } from '../../api/node-api.ts'
import type { OpenTransaction, ReadableLog } from '../../ports/index.ts'
import { isEstablished } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import type { EngineParts } from '../engine-parts.ts'
import { ClaimedLogs } from './claimed-logs.ts'

type Parts = Pick<EngineParts, 'desired' | 'destination'>

/** The last report of a partition's leader, on this node or another. */
export type ReportOf = (
  record: MirrorRecord,
  partition: number,
) => Pick<PartitionReport, 'sourceLeaderEpoch' | 'trailsLogStart'> | undefined

const NOTHING: PartitionEnd = { offset: 0, leaderEpoch: -1 }

/**
 * A log counts for an end only once it was validated against that end's leader, or a later one. After an unclean
 * election, it could otherwise seem to hold the records that have replaced its own.
 */
const reaches = (mirrored: PartitionEnd, end: PartitionEnd): boolean =>
  end.offset === 0 || (end.offset <= mirrored.offset && end.leaderEpoch <= mirrored.leaderEpoch)

/** Resolves to the offset below which a log counts, or to 0 if that is below `wanted`. */
type ReadEnd = (record: MirrorRecord, partition: number, wanted: number) => Promise<number>

interface Options {
  readonly readEnd?: ReadEnd
  /** Called when a log counts up to an offset that Kafka brokers can still lose. */
  readonly onCounted?: (topicId: Uuid, end: { partition: number; offset: number }) => void
}

export class MirroredOffsets {
  /** The logs that count, but have not been flushed since. */
  readonly unflushed: ClaimedLogs
  readonly #readEnd: ReadEnd
  readonly #onCounted: Options['onCounted']
  readonly #parts: Parts
  readonly #reportOf: ReportOf
  /** By record, because a truncation, a failure or a restore replaces it. Index = partition. */
  #known = new WeakMap<MirrorRecord, PartitionEnd[]>()
  /** By topic id. It outlasts the reports, which end with a stop or with their node. Index = partition. */
  readonly #validatedEpochs = new Map<Uuid, number[]>()

  constructor(parts: Parts, reportOf: ReportOf, { readEnd, onCounted }: Options) {
    this.#onCounted = onCounted
    this.#readEnd = readEnd ?? ((...of) => this.#read(...of))
    this.#parts = parts
    this.unflushed = new ClaimedLogs(parts.destination)
    this.#reportOf = reportOf
  }

  /** Sends no request. */
  contains(record: MirrorRecord, ends: readonly PartitionEnd[]): boolean {
    return ends.every((end, partition) => reaches(this.#knownIn(record, partition), end))
  }

  /** Reads the logs that are not known to hold all of these ends. Never rejects. */
  async refresh(record: MirrorRecord, wanted: readonly (readonly PartitionEnd[])[]): Promise<void> {
    if (!isEstablished(record)) return
    const known = this.#known.getOrInsertComputed(record, () => [])
    await mapAll([...record.startOffsets.keys()], async partition => {
      const missing = wanted
        .flatMap(ends => ends[partition] ?? [])
        .filter(end => !reaches(known[partition] ?? NOTHING, end))
      // The log of a failed partition may differ from the source's.
      if (missing.length === 0 || record.failures.some(failure => failure.partition === partition)) return
      // A validation can truncate the log, so the epoch must be read first.
      const leaderEpoch = this.#validatedEpoch(record, partition)
      const offset = await this.#readEnd(record, partition, Math.min(...missing.map(end => end.offset))).catch(() => 0)
      const before = known[partition] ?? NOTHING
      if (leaderEpoch > before.leaderEpoch || (leaderEpoch === before.leaderEpoch && offset > before.offset))
        known[partition] = { offset, leaderEpoch }
    })
  }

  /** The partitions that are not known to hold their ends. Undefined if one of them cannot reach its end at present. */
  lacking(record: MirrorRecord, ends: readonly PartitionEnd[]): number[] | undefined {
    const partitions = [...ends.entries()].filter(([partition, end]) => !reaches(this.#knownIn(record, partition), end))
    const isValid = ([partition, end]: [number, PartitionEnd]): boolean =>
      end.leaderEpoch <= this.#validatedEpoch(record, partition) &&
      !record.failures.some(failure => failure.partition === partition)
    return isEstablished(record) && partitions.every(isValid) ? partitions.map(([partition]) => partition) : undefined
  }

  /** The end of what a failover would keep of the partition, and the transactions that it would abort. */
  async durableEnd(
    { topicId }: MirrorRecord,
    partition: number,
  ): Promise<{ offset: number; open: readonly OpenTransaction[] }> {
    const { destination } = this.#parts
    const own = destination.replication ? undefined : await destination.openNodeLog(topicId, partition)
    const log = own ?? (await destination.openLog(topicId, partition))
    const { highWatermark, logEndOffset } = log.state()
    // A marker above the high watermark has ended its transaction in the log, but may be lost.
    const end = {
      offset: highWatermark === logEndOffset ? highWatermark : stableEnd(log),
      open: log.openTransactions(),
    }
    if (own) await own.flush()
    else this.unflushed.add(topicId, partition)
    this.#count(topicId, partition, highWatermark)
    return end
  }

  /** The next `refresh` reads the logs of this mirror again, or those of all mirrors. */
  forget(record?: MirrorRecord): void {
    if (record) this.#known.delete(record)
    else this.#known = new WeakMap()
  }

  keepOnly(topicIds: ReadonlySet<Uuid>): void {
    for (const topicId of this.#validatedEpochs.keys())
      if (!topicIds.has(topicId)) this.#validatedEpochs.delete(topicId)
  }

  #knownIn(record: MirrorRecord, partition: number): PartitionEnd {
    if (record.state !== 'STOPPED') return this.#known.get(record)?.[partition] ?? NOTHING
    const point = record.stopPoints.find(each => each.partition === partition)
    if (point?.openTransactions !== 0) return NOTHING
    return { offset: point.stopOffset, leaderEpoch: this.#validatedEpoch(record, partition) }
  }

  /** The epoch of a mirrored batch counts too, because it is recorded only after a validation. */
  #validatedEpoch(record: MirrorRecord, partition: number): number {
    const { topicId, sourceClusterId } = record
    const epochs = this.#validatedEpochs.getOrInsertComputed(topicId, () => [])
    epochs[partition] = Math.max(
      epochs[partition] ?? -1,
      this.#reportOf(record, partition)?.sourceLeaderEpoch ?? -1,
      this.#parts.desired.epochRanges(topicId, partition, sourceClusterId).at(-1)?.epoch ?? -1,
    )
    return epochs[partition]
  }

  /** Resolves to 0 instead of an offset below `wanted`, which is not worth a flush. */
  async #read({ topicId }: MirrorRecord, partition: number, wanted: number): Promise<number> {
    const { destination } = this.#parts
    // The Kafka brokers have the records below this end, and one of them may lead.
    if (destination.replication) {
      const log = await destination.openLog(topicId, partition)
      const replicated = stableEnd(log)
      if (replicated < wanted) return 0
      this.unflushed.add(topicId, partition)
      // The markers of the transactions below the end can lie above it.
      this.#count(topicId, partition, Math.max(replicated, log.state().highWatermark))
      return replicated
    }
    const log = await destination.openNodeLog(topicId, partition)
    const end = stableEnd(log)
    if (end < wanted) return 0
    await log.flush()
    this.#count(topicId, partition, end)
    return end
  }

  #count(topicId: Uuid, partition: number, offset: number): void {
    const { replication, lacksFlush } = this.#parts.destination
    if (replication || lacksFlush) this.#onCounted?.(topicId, { partition, offset })
  }
}

/**
 * A transaction's offsets can become visible before its other markers are written. Its records therefore count only
 * with their marker, or a failover would abort output whose input the group has committed.
 */
export function stableEnd(log: ReadableLog): number {
  const { highWatermark, lastStableOffset = highWatermark, underMinIsr } = log.state()
  const replicated = Math.max(lastStableOffset, underMinIsr?.replicatedEnd ?? 0)
  return log.openTransactions().reduce((end, { firstOffset }) => Math.min(end, firstOffset), replicated)
}
