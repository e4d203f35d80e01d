/** Verifies one partition of a mirror: compares the range that both logs have, and reports the ranges it could not. */

import { messageOf } from '../../../core/errors.ts'
import { missingRecordsRemedy } from '../../comparison/compare-records.ts'
import type { OwnRetention } from '../../comparison/expected-records.ts'
import { mayHaveReached } from '../../comparison/size-retention.ts'
import { firstSourceRecord } from '../../comparison/source-record.ts'
import { OffsetsGone, type ReadableEnd } from '../../mirror/partition/batch-reader.ts'
import { CommittedEnd } from '../../mirror/partition/committed-end.ts'
import { comparedAt, type Destination, type LogComparison, type ReadableLog } from '../../ports/index.ts'
import { hasRemotePrimary } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import type { End } from './cleaned-keys.ts'
import type { Difference } from './compare-batch-pair.ts'
import { type ComparedRange, type ComparisonProgress, comparePartition, newProgress } from './compare-partition.ts'
import type { ReadPace } from './read-pace.ts'
import type { RetryingSource } from './retrying-source.ts'

export interface VerifiedMirror {
  readonly destination: Destination
  readonly source: RetryingSource
  /** The mirror's current record, or undefined if the mirror was deleted. */
  readonly record: () => MirrorRecord | undefined
  /** The topic has, or may have had, `compact` in its `cleanup.policy`. */
  readonly isCompacted: boolean
  /** Undefined if the mirror's log start offset follows the source's. */
  readonly ownRetention: () => OwnRetention | undefined
  readonly pace: ReadPace
  readonly signal: AbortSignal
}

export interface RequestedRange {
  readonly partition: number
  /** Undefined means the start of the range that both logs have. */
  readonly from: number | undefined
  readonly to: number | undefined
  /** Narrows the range to this many offsets at its end. */
  readonly last?: number | undefined
}

export interface PartitionVerdict {
  readonly range: ComparedRange
  readonly difference: Difference | undefined
  /** True if part of the requested range could not be compared. */
  readonly isIncomplete: boolean
}

/** The size of one read from the mirror. */
const chunkBytes = 512 * 1024
const attemptsMax = 3
/** Retention by size also counts the records above the high watermark, which are not compared. */
const replicatedShare = 0.9

/** The offset range of each log. `to` is exclusive. */
interface Bounds {
  readonly source: ComparedRange
  readonly mirror: ComparedRange
}

/** Calls `begun` with the range before any batch is read. Rejects with SourceError, or an error of the mirror's log. */
export async function verifyPartition(
  mirror: VerifiedMirror,
  requested: RequestedRange,
  begun: (range: ComparedRange, progress: ComparisonProgress) => void,
): Promise<PartitionVerdict> {
  // Each replica is compacted on its own. A key that the mirror failed to delete looks right if its value is read
  // from one replica, and the offset of its tombstone from another.
  for (let attempt = 1; ; attempt++) {
    const leader = await compactingLeader(mirror, requested)
    const verdict = await new PartitionVerification(mirror, requested).run(begun)
    if (leader === (await compactingLeader(mirror, requested))) return verdict
    if (attempt === attemptsMax)
      throw new Error(`the source partition changed its leader during ${attemptsMax} comparisons. Run verify again`)
  }
}

/**
 * Identifies the source's leader and its epoch. Undefined if the topic is not compacted, so that any replica will do.
 */
async function compactingLeader(mirror: VerifiedMirror, requested: RequestedRange): Promise<string | undefined> {
  const sourceTopic = mirror.record()?.sourceTopic
  if (!mirror.isCompacted || sourceTopic === undefined) return undefined
  const [topic] = await mirror.source.query((source, signal) => source.describeTopics([sourceTopic], signal))
  const found = topic?.partitions.find(({ partition }) => partition === requested.partition)
  return found && `${found.leader}/${found.leaderEpoch}`
}

class PartitionVerification {
  readonly #mirror: VerifiedMirror
  #requested: RequestedRange
  #log: ReadableLog | undefined
  /** True if the source had purged all that lies below a consistent cut, as Kafka Streams does with repartition topics. */
  #comparesHidden: boolean | undefined

  constructor(mirror: VerifiedMirror, requested: RequestedRange) {
    this.#mirror = mirror
    this.#requested = requested
  }

  async run(begun: (range: ComparedRange, progress: ComparisonProgress) => void): Promise<PartitionVerdict> {
    const { isCompacted } = this.#mirror
    const log = await this.#openLog()
    const bounds = await this.#bounds()
    const whole = this.#rangeOf(bounds)
    const sampledFrom = whole.to - (this.#requested.last ?? Number.POSITIVE_INFINITY)
    if (sampledFrom > whole.from) this.#requested = { ...this.#requested, from: sampledFrom }
    const range = this.#rangeOf(bounds)
    const progress = newProgress(range.from)
    const isCovered = this.#reportUncovered(bounds, range, progress)
    begun(range, progress)
    // Kafka brokers lead a promoted topic, and they do not report how far they have compacted it.
    const compactedTo = log.state().cleanedOffset ?? (await log.compactedTo())
    const mirrorCleanedOffset = () => log.state().cleanedOffset ?? compactedTo
    const endsBy = (comparison: LogComparison) => ({
      comparison,
      source: this.#sourceEnd(comparison),
      mirror: comparison === 'record' ? new CommittedEnd(this.#mirrorEnd(log)) : this.#mirrorEnd(log),
      mirrorCleanedOffset,
      sourceIsCleaned: isCompacted || mirrorCleanedOffset() > 0,
      common: async () => commonOf(await this.#bounds()),
      present: async (end: End) =>
        end === 'mirror' ? this.#endOf(await log.refresh()) : (await this.#bounds()).source.to,
    })
    const { comparison } = this.#mirror.destination.appender
    const rebatchedEnd = this.#record().rebatchedEnds?.[this.#requested.partition] ?? 0
    const split = Math.min(range.to, Math.max(range.from, rebatchedEnd))
    const before = progress.uncompared.length
    const difference =
      (await this.#missingRecord(bounds)) ??
      (split > range.from ? await comparePartition(endsBy('record'), { ...range, to: split }, progress) : undefined) ??
      (await comparePartition(endsBy(comparison), { ...range, from: split }, progress)) ??
      (await this.#unendedTransaction(log))
    const isWhole = !difference && progress.uncompared.length === before && this.#requested.to === undefined
    const isIncomplete = !isCovered || progress.uncompared.length > before
    const isDeletedEarly = await this.#reportDeletedEarly(bounds, progress, isWhole ? progress.bytes : undefined)
    return { range, difference, isIncomplete: isIncomplete || isDeletedEarly }
  }

  /** A mirror whose log start offset follows the source's must have every record from its start offset on. */
  async #missingRecord({ source, mirror }: Bounds): Promise<Difference | undefined> {
    const { destination, ownRetention } = this.#mirror
    const record = this.#record()
    if (ownRetention() || !hasRemotePrimary(record)) return undefined
    const { partition, from = 0, to = mirror.from } = this.#requested
    const range = {
      topic: record.sourceTopic,
      partition,
      from: Math.max(source.from, record.startOffsets[partition] ?? 0, from),
      to: Math.min(to, mirror.from),
      isolation: comparedAt(destination.appender.comparison),
    }
    const offset = await this.#mirror.source.query((cluster, signal) =>
      firstSourceRecord(cluster, { ...range, signal }),
    )
    if (offset === undefined) return undefined
    return {
      offset,
      message: `the source has this record, but the mirror starts at offset ${mirror.from}. ${missingRecordsRemedy(record)}`,
    }
  }

  /** Equal batches do not help a read_committed consumer that waits for a marker which will never be fetched. */
  async #unendedTransaction(log: ReadableLog): Promise<Difference | undefined> {
    const { partition, from = 0, to = Number.POSITIVE_INFINITY } = this.#requested
    const { sourceTopic, stopPoints } = this.#record()
    if (stopPoints.length > 0 || log.openTransactions().length === 0) return undefined
    const stable = await this.#mirror.source.query(async (source, signal) => {
      const query = { spec: 'latest', isolation: 'read_committed', signal } as const
      return (await source.listOffsets(sourceTopic, [partition], query)).get(partition) ?? 0
    })
    const { source, mirror } = await this.#bounds()
    // The marker may be among the offsets that are not mirrored yet.
    if (mirror.to < source.to) return undefined
    // The log of another node or broker has the transactions that were open when it was opened.
    const unended = (await this.#mirror.destination.openLog(this.#record().topicId, partition))
      .openTransactions()
      .find(({ firstOffset }) => Math.max(firstOffset, source.from) < stable && firstOffset >= from && firstOffset < to)
    if (!unended) return undefined
    const { producerId, firstOffset } = unended
    const message = `a transaction of producer ${producerId} has ended at the source, but the mirror lacks its marker`
    return { offset: firstOffset, message }
  }

  async #openLog(): Promise<ReadableLog> {
    const { destination } = this.#mirror
    this.#log ??= await destination.openLog(this.#record().topicId, this.#requested.partition)
    return this.#log
  }

  #record(): MirrorRecord {
    const record = this.#mirror.record()
    if (!record) throw new Error('the mirror was deleted')
    return record
  }

  async #bounds(): Promise<Bounds> {
    const { partition } = this.#requested
    const { sourceTopic, stopPoints } = this.#record()
    const request = (spec: 'earliest' | 'latest') =>
      this.#mirror.source.query(async (source, signal) => {
        const query = { spec, isolation: 'read_uncommitted', signal } as const
        return (await source.listOffsets(sourceTopic, [partition], query)).get(partition) ?? 0
      })
    // Read the mirror's end first. Otherwise a growing mirror could appear to be ahead of its source.
    const state = await (await this.#openLog()).refresh()
    const source = { from: await request('earliest'), to: await request('latest') }
    this.#comparesHidden ??= source.from > 0 && (state.visibleEnd ?? Infinity) <= source.from
    // Records beyond the stop offset did not come from the source.
    const stop = stopPoints.find(point => point.partition === partition)?.stopOffset
    return { source, mirror: { from: state.logStartOffset, to: Math.min(stop ?? Infinity, this.#endOf(state)) } }
  }

  #endOf({ highWatermark, visibleEnd, logEndOffset }: ReturnType<ReadableLog['state']>): number {
    return this.#comparesHidden && visibleEnd !== undefined ? logEndOffset : highWatermark
  }

  #rangeOf(bounds: Bounds): ComparedRange {
    const common = commonOf(bounds)
    const from = Math.max(common.from, this.#requested.from ?? 0)
    return { from, to: Math.max(from, Math.min(common.to, this.#requested.to ?? common.to)) }
  }

  /** Reports the ranges that were not compared. Returns false if they make the result incomplete. */
  #reportUncovered({ source, mirror }: Bounds, range: ComparedRange, { uncompared }: ComparisonProgress): boolean {
    const first = this.#requested.from ?? Math.min(source.from, mirror.from)
    const last = this.#requested.to ?? Math.max(source.to, mirror.to)
    if (first < range.from) {
      const [end, from] = source.from > mirror.from ? ['source', source.from] : ['mirror', mirror.from]
      const reason = `the log of the ${end} starts at offset ${from}`
      uncompared.push({ from: first, to: Math.min(range.from, last), reason })
    }
    if (last > range.to) {
      const [end, to] = source.to < mirror.to ? ['source', source.to] : ['mirror', mirror.to]
      uncompared.push({ from: Math.max(range.to, first), to: last, reason: `the ${end} ends at offset ${to}` })
    }
    const missesFrom = this.#requested.from !== undefined && this.#requested.from < range.from
    const missesTo = this.#requested.to !== undefined && this.#requested.to > range.to
    // A comparison of nothing must not be reported as equal, unless there is nothing to compare.
    const hasNothing = source.from < source.to && range.from === range.to
    // Nor must a mirror that extends beyond its source.
    return !missesFrom && !missesTo && !hasNothing && mirror.to <= source.to
  }

  /**
   * Reports deleted records that the mirror's own retention would keep. Releases 0.3.0 and 0.4.0 deleted such records
   * if a search by time found none. `comparedBytes` is present if the whole common range was compared. Resolves to true if
   * `retention.bytes` cannot explain the deletion either.
   */
  async #reportDeletedEarly(
    { source, mirror }: Bounds,
    { uncompared }: ComparisonProgress,
    comparedBytes: number | undefined,
  ): Promise<boolean> {
    const { isCompacted } = this.#mirror
    const ownRetention = this.#mirror.ownRetention()
    const { partition, from = 0 } = this.#requested
    const { sourceTopic, startOffsets, stopPoints } = this.#record()
    const first = Math.max(source.from, startOffsets[partition] ?? 0, from)
    if (!ownRetention || first >= mirror.from) return false
    const { retentionBytes } = ownRetention
    if (retentionBytes >= 0 && (comparedBytes ?? -1) >= replicatedShare * retentionBytes) return false
    const spec = { timestampMs: BigInt(ownRetention.oldestKeptMs) }
    const found = await this.#mirror.source.query((cluster, signal) =>
      cluster.listOffsets(sourceTopic, [partition], { spec, isolation: 'read_uncommitted', signal }),
    )
    const missing = { from: Math.max(first, found.get(partition) ?? source.to), to: Math.min(mirror.from, source.to) }
    if (missing.from >= missing.to) return false
    // Compaction can shrink a log after its size has justified a deletion, and clients write to a stopped mirror.
    const isSizeKnown = comparedBytes !== undefined && !isCompacted && stopPoints.length === 0
    const isUnsure = !isSizeKnown && (await mayHaveReached(await this.#openLog(), retentionBytes))
    const reason = isUnsure
      ? 'the mirror has deleted records that are within its retention.ms. Whether its size had reached ' +
        'retention.bytes can no longer be determined'
      : `the mirror has deleted records that are within its retention.ms${retentionBytes < 0 ? '' : ' and retention.bytes'}. ` +
        'The source still has them: ' +
        'delete the mirror and create it again, or copy them from the source if the topic was promoted'
    uncompared.push({ ...missing, reason })
    return !isUnsure
  }

  #sourceEnd(comparison: LogComparison): ReadableEnd {
    const { source, pace, signal } = this.#mirror
    const { partition } = this.#requested
    const { sourceTopic } = this.#record()
    const read = async (offset: number): Promise<Buffer> => {
      await pace.turn(signal)
      const bytes = await source.query((present, stop) =>
        present.readBatches(sourceTopic, partition, {
          offset,
          maxBytes: pace.readBytes,
          takesTurns: true,
          isolation: comparedAt(comparison),
          signal: stop,
        }),
      )
      pace.pay(bytes.length)
      return bytes
    }
    return { read: offset => this.#orGone(offset, () => read(offset), 'source') }
  }

  #mirrorEnd(log: ReadableLog): ReadableEnd {
    const read = async (offset: number): Promise<Buffer> =>
      offset >= log.state().logEndOffset ? Buffer.alloc(0) : await log.readBatches({ offset, maxBytes: chunkBytes })
    return { read: offset => this.#orGone(offset, () => read(offset), 'mirror') }
  }

  /** Throws OffsetsGone if a read failed because the log start has passed its offset. */
  async #orGone(offset: number, read: () => Promise<Buffer>, end: 'source' | 'mirror'): Promise<Buffer> {
    try {
      return await read()
    } catch (error) {
      this.#mirror.signal.throwIfAborted()
      const { from, to } = (await this.#bounds())[end]
      if (offset < from) throw new OffsetsGone(from)
      if (offset >= to) return Buffer.alloc(0)
      throw new Error(`the ${end} cannot be read at offset ${offset}: ${messageOf(error)}`, { cause: error })
    }
  }
}

const commonOf = ({ source, mirror }: Bounds): ComparedRange => ({
  from: Math.max(source.from, mirror.from),
  to: Math.min(source.to, mirror.to),
})
