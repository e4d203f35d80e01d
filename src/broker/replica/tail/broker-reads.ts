/** Reads from the in-sync Kafka brokers what this node has dropped. Followers serve such requests too (KIP-392). */

import { abortable } from '../../../core/async/abort.ts'
import type { Clock } from '../../../core/async/clock.ts'
import { durationText } from '../../../core/duration-text.ts'
import { messageOf } from '../../../core/errors.ts'
import { LimitedWarning } from '../../../core/limited-warning.ts'
import type { Logger } from '../../../core/logger.ts'
import { BrokerError, hasErrorCode } from '../../../kafka/client/broker-error.ts'
import { explainEmptyFetch } from '../../../kafka/client/empty-fetch.ts'
import {
  DEBUGGING_REPLICA,
  EARLIEST,
  EARLIEST_LOCAL,
  type FoundRecord,
  LATEST,
  type ProducerState,
} from '../../../kafka/client/partition-requests.ts'
import { BatchCursor } from '../../../kafka/protocol/batches/batch-cursor.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { ReadRequest, ReadResult } from '../../log/log-reader.ts'
import type { MetadataImage } from '../../metadata/metadata-image.ts'
import { PartitionUnavailable } from '../partition-unavailable.ts'
import { inSyncBrokers, type TailedReplica, type TailPeers } from './tailed-replica.ts'

export interface BrokerReadsOptions extends Pick<TailPeers, 'client'> {
  readonly image: () => MetadataImage
  readonly clock: Clock
  readonly logger: Logger
}

export type Batches = Extract<ReadResult, { kind: 'batches' }>

/** Bounds the memory of one read, unless its first batch is larger. */
export const READ_BYTES_MAX = 2 * 1024 * 1024
const TIMEOUT_MS = 10_000
/** A broker that has not responded is skipped for this long, so that the partitions of a request do not each wait. */
const SKIPPED_MS = 2000

/** The broker has responded, but not with the records. */
class Withheld extends Error {}

/** Every method rejects with PartitionUnavailable, whose error code clients and followers retry. */
export class BrokerReads {
  bytesTotal = 0
  errorsTotal = 0
  /** The replicas for which a broker has refused an offset. LogTails removes them when it checks their log start. */
  readonly outOfRange = new WeakSet<TailedReplica>()
  readonly #options: BrokerReadsOptions
  readonly #silentAtMs = new Map<number, number>()
  readonly #warning: LimitedWarning

  constructor(options: BrokerReadsOptions) {
    this.#options = options
    this.#warning = new LimitedWarning(
      'cannot read a mirror from a Kafka broker',
      { lines: 5, windowMs: 10_000 },
      options,
    )
  }

  brokersOf({ assignment }: TailedReplica): number[] {
    return inSyncBrokers(this.#options.image(), assignment)
  }

  /**
   * The batches that begin below the tail, with the aborted transactions of the same response. If the brokers have
   * compacted them all, the result is empty, and its next offset is the start of the tail.
   */
  read(replica: TailedReplica, request: ReadRequest, brokers?: readonly number[]): Promise<Batches> {
    const { topic, topicId, index: partition, log } = replica
    const { offset, maxOffset, withAborted, allocate } = request
    const { client } = this.#options
    const maxBytes = Math.min(request.maxBytes, READ_BYTES_MAX)
    const isolation = withAborted ? 'read_committed' : 'read_uncommitted'
    return this.#atAny(replica, brokers, async (broker, signal) => {
      const tailOffset = log.tail.startOffset
      const range = { topic, topicId, partition, offset, maxBytes, isolation, allocate } as const
      const fetched = await client.fetch(broker, range, signal)
      const { records, abortedTransactions = [] } = fetched
      // A truncation lowers the tail, and the broker may not have applied it yet.
      const end = Math.min(tailOffset, log.tail.startOffset)
      const found = batchesBelow(records, { ...request, end })
      this.bytesTotal += found.records.length
      const aborted = abortedTransactions.map(each => ({ ...each, firstOffset: Number(each.firstOffset) }))
      if (records.length > 0) return { ...found, ...(withAborted && { aborted }) }
      const lookup = { topic, partition, timestamp: EARLIEST_LOCAL, replicaId: DEBUGGING_REPLICA }
      const localStart = async () => (await client.findRecord(broker, lookup, signal)).offset
      const empty = await explainEmptyFetch(fetched, { offset, localStart })
      if (empty.kind === 'withheld') throw new Withheld(`it returned no records at offset ${offset}, ${empty.reason}`)
      // The broker's last stable offset can lie lower than this node knows, and is the better limit.
      if (withAborted && empty.endOffset < Math.min(end, maxOffset)) return found
      if (empty.endOffset < end) throw new Withheld(`its high watermark is ${empty.endOffset}`)
      return { ...found, nextOffset: Math.max(offset, end) }
    })
  }

  /**
   * ListOffsets for a timestamp, or for one of Kafka's special timestamps. With `needsStart`, a broker whose log begins
   * above the replica's is skipped.
   */
  find(
    replica: TailedReplica,
    timestamp: bigint,
    { brokers, needsStart }: { readonly brokers?: readonly number[]; readonly needsStart?: boolean } = {},
  ): Promise<FoundRecord> {
    const lookup = { topic: replica.topic, partition: replica.index, replicaId: DEBUGGING_REPLICA }
    return this.#atAny(replica, brokers, async (broker, signal) => {
      const list = (timestamp: bigint) => this.#options.client.findRecord(broker, { ...lookup, timestamp }, signal)
      if (timestamp === EARLIEST) return await list(timestamp)
      // After a restart or a truncation, a broker can lack dropped records. Its search would pass over them.
      const fetchedEnd = replica.followerEnd?.(broker) ?? -1
      const end = fetchedEnd >= 0 ? fetchedEnd : (await list(LATEST)).offset
      if (end < replica.log.tail.startOffset) throw new Withheld(`its log ends at offset ${end}`)
      const found = await list(timestamp)
      const start = needsStart && found.offset > replica.log.logStartOffset ? (await list(EARLIEST)).offset : 0
      if (start <= replica.log.logStartOffset) return found
      this.outOfRange.add(replica)
      throw new Withheld(`its log starts at offset ${start}`)
    })
  }

  producers(replica: TailedReplica, brokers: readonly number[]): Promise<ProducerState[]> {
    const { client } = this.#options
    return this.#atAny(replica, brokers, broker => client.producerStates(broker, replica.topic, replica.index))
  }

  async #atAny<T>(
    replica: TailedReplica,
    brokers: readonly number[] = this.brokersOf(replica),
    request: (broker: number, signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const { clock } = this.#options
    let reason = 'no Kafka broker is in sync'
    for (const broker of brokers) {
      reason = `broker ${broker} does not respond`
      if (clock.monotonicMs() - (this.#silentAtMs.get(broker) ?? -Infinity) < SKIPPED_MS) continue
      const timeout = new AbortController()
      const timer = clock.after(TIMEOUT_MS, () =>
        timeout.abort(new Error(`no response within ${durationText(TIMEOUT_MS)}`)),
      )
      try {
        return await abortable(request(broker, timeout.signal), timeout.signal)
      } catch (error) {
        if (!(error instanceof BrokerError || error instanceof Withheld))
          this.#silentAtMs.set(broker, clock.monotonicMs())
        if (hasErrorCode(error, ErrorCode.OFFSET_OUT_OF_RANGE)) this.outOfRange.add(replica)
        reason = `broker ${broker}: ${messageOf(error)}`
      } finally {
        timer.cancel()
      }
    }
    this.errorsTotal++
    this.#warning.log({ partition: replica.name, reason })
    const message = `only the Kafka brokers have the older records of ${replica.name}, and ${reason}`
    throw new PartitionUnavailable(ErrorCode.REPLICA_NOT_AVAILABLE, message)
  }
}

/** The whole batches from `offset` on that begin below `end`, within the limits of the request. */
export function batchesBelow(records: Buffer, request: ReadRequest & { readonly end: number }): Batches {
  const { offset, end, maxOffset, maxBytes, minOneBatch } = request
  const cursor = new BatchCursor()
  let [from, to, nextOffset] = [0, 0, offset]
  for (; cursor.moveTo(records, to) === 'whole'; to += cursor.sizeBytes) {
    const isFirst = from === to
    if (cursor.lastOffset < offset) from += cursor.sizeBytes
    else if (cursor.baseOffset >= end) {
      if (isFirst) nextOffset = Math.max(offset, end)
      break
    } else if (cursor.lastOffset >= maxOffset || (to + cursor.sizeBytes - from > maxBytes && !(isFirst && minOneBatch)))
      break
    else nextOffset = cursor.lastOffset + 1
  }
  return { kind: 'batches', records: records.subarray(from, to), nextOffset }
}
