/** Reads a log from its log start offset on: its tail on this node, and the rest on a Kafka broker. */
import { MAX_TIMESTAMP } from '../../../kafka/client/partition-requests.ts'
import { expiredBelow, type SearchedLog, searchByTime } from '../../../kafka/client/time-search.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { BatchPlace } from '../../log/batch-lookup.ts'
import { LogError } from '../../log/log-error.ts'
import type { ReadRequest, ReadResult } from '../../log/log-reader.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { TimestampedOffset } from '../../log/time-search.ts'
import { batchReader, lastBatchIn } from '../log-batches.ts'
import { PartitionUnavailable } from '../partition-unavailable.ts'
import { type BrokerReads, READ_BYTES_MAX } from './broker-reads.ts'
import type { TailedReplica } from './tailed-replica.ts'

export type LogReads = Pick<PartitionLog, 'read' | 'lastBatch' | 'offsetForTimestamp' | 'maxTimestamp'>

/** Rejects like the log, or with PartitionUnavailable if no broker responds. That is never an offset gap. */
export class WholeLog implements LogReads {
  readonly #replica: TailedReplica
  readonly #brokers: BrokerReads

  constructor(replica: TailedReplica, brokers: BrokerReads) {
    this.#replica = replica
    this.#brokers = brokers
  }

  /** `brokers` defaults to those in sync. */
  async read(request: ReadRequest, brokers?: readonly number[]): Promise<ReadResult> {
    const { log } = this.#replica
    for (let { offset } = request; ;) {
      if (offset < log.logStartOffset || offset >= log.tail.startOffset)
        try {
          return await log.read({ ...request, offset })
        } catch (error) {
          if (!(error instanceof LogError && error.kind === 'dropped')) throw error
        }
      const found = await this.#brokers.read(this.#replica, { ...request, offset }, brokers).catch(error => {
        // The brokers follow the log start offset.
        if (offset >= log.logStartOffset) throw error
      })
      if (found && (found.records.length > 0 || found.nextOffset === offset)) return found
      offset = found?.nextOffset ?? offset
    }
  }

  async lastBatch(): Promise<BatchPlace | undefined> {
    const { log } = this.#replica
    const dropped = () => lastBatchIn(this, { startOffset: log.logStartOffset, endOffset: log.tail.startOffset })
    return (await log.lastBatch()) ?? (await dropped())
  }

  /** Undefined only if every record is older. */
  async offsetForTimestamp(timestamp: bigint): Promise<TimestampedOffset | undefined> {
    const { log, name } = this.#replica
    // The local search comes first, so that a segment which is dropped meanwhile is in one of the two.
    const local = await log.offsetForTimestamp(timestamp)
    const { isPartial, startOffset } = log.tail
    if (!isPartial) return local
    // A broker learns of a new log start offset only with its next fetch.
    const search = await searchByTime(this.#below(startOffset), timestamp, log.logStartOffset)
    if (search.kind === 'unknown')
      throw new PartitionUnavailable(ErrorCode.OFFSET_NOT_AVAILABLE, `${name}: ${search.reason}`)
    if (search.kind === 'nothing-later' || search.offset >= startOffset) return local
    return { offset: search.offset, timestamp: search.timestamp, leaderEpoch: search.leaderEpoch }
  }

  async maxTimestamp(): Promise<TimestampedOffset | undefined> {
    const { log } = this.#replica
    const local = await log.maxTimestamp()
    if (!log.tail.isPartial) return local
    const found = await this.#brokers.find(this.#replica, MAX_TIMESTAMP)
    const isDropped = found.offset >= 0 && found.offset < log.tail.startOffset
    if (!isDropped || found.timestamp < (local?.timestamp ?? -1n)) return local
    return { ...found, offset: Math.max(found.offset, log.logStartOffset) }
  }

  /** The offset below which every record is older than `cutoff`. At most the high watermark. */
  async expiredBelow(cutoff: bigint): Promise<number> {
    const { log, highWatermark } = this.#replica
    // A tail is not compacted, so it can have an unexpired record that a broker's search passes.
    const local = await log.offsetForTimestamp(cutoff)
    // A broker can have learned a higher log start offset from an earlier leader. The records that its search passes
    // over would look expired.
    const list = (timestamp: bigint) => this.#brokers.find(this.#replica, timestamp, { needsStart: true })
    return await expiredBelow({ ...this.#below(Math.min(highWatermark, local?.offset ?? Infinity)), list }, cutoff)
  }

  #below(endOffset: number): SearchedLog {
    const { log } = this.#replica
    return {
      list: timestamp => this.#brokers.find(this.#replica, timestamp),
      range: async () => ({ startOffset: log.logStartOffset, endOffset }),
      read: batchReader(this, READ_BYTES_MAX),
    }
  }
}
