/** A partition log with Kafka's rules for producers, as in ProducerAppendInfo and ProducerStateEntry. */
import {
  type BatchHeader,
  incrementSequence,
  isControl,
  lastSequenceOf,
  readBatchHeader,
} from '../../../../../kafka/protocol/batches/batch-header.ts'
import { stampBaseOffset } from '../../../../../kafka/protocol/batches/batch-layout.ts'
import { buildEndMarker } from '../../../../../kafka/protocol/batches/control-batch.ts'
import { recordsIn } from '../../../../../kafka/protocol/batches/records-of.ts'
import { verifyBatch } from '../../../../../kafka/protocol/batches/verify-batch.ts'
import { ErrorCode } from '../../../../../kafka/protocol/errors.ts'

export interface StoredBatch {
  readonly header: BatchHeader
  readonly bytes: Buffer
}

interface Producer {
  readonly epoch: number
  readonly lastTimestamp: bigint
  /** The last five. */
  readonly batches: readonly BatchHeader[]
}

export interface Appended {
  readonly errorCode: number
  readonly baseOffset?: bigint
  readonly logAppendTimeMs?: bigint
}

export class FakePartition {
  leader = 0
  leaderEpoch = 0
  logStart = 0
  logEnd = 0
  highWatermark = 0
  cleanupPolicy = 'delete'
  batches: StoredBatch[] = []
  readonly producers = new Map<bigint, Producer>()

  produce(bytes: Buffer): Appended {
    const header = readBatchHeader(bytes, 0)
    verifyBatch(bytes, header)
    const isKeyless = this.cleanupPolicy.includes('compact') && [...recordsIn(bytes, header)].some(({ key }) => !key)
    if (header.baseOffset !== 0 || header.recordCount !== header.lastOffsetDelta + 1 || isKeyless)
      return { errorCode: ErrorCode.INVALID_RECORD }
    const producer = this.producers.get(header.producerId)
    if (header.producerEpoch < (producer?.epoch ?? -1)) return { errorCode: ErrorCode.INVALID_PRODUCER_EPOCH }
    const last = producer?.batches.at(-1)
    const duplicate = producer?.batches.find(
      known => known.baseSequence === header.baseSequence && known.recordCount === header.recordCount,
    )
    if (duplicate)
      return { errorCode: 0, baseOffset: BigInt(duplicate.baseOffset), logAppendTimeMs: duplicate.maxTimestamp }
    if (last && header.baseSequence !== incrementSequence(lastSequenceOf(last), 1))
      return { errorCode: ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER }
    return { errorCode: 0, baseOffset: BigInt(this.#append(bytes)) }
  }

  mark(producerId: bigint, producerEpoch: number, nowMs: number): Appended {
    if (producerEpoch < (this.producers.get(producerId)?.epoch ?? 0))
      return { errorCode: ErrorCode.INVALID_PRODUCER_EPOCH }
    const marker = { producerId, producerEpoch, coordinatorEpoch: 0, timestamp: BigInt(nowMs) }
    this.#append(buildEndMarker({ ...marker, type: 'abort', offset: 0, leaderEpoch: 0 }))
    return { errorCode: 0 }
  }

  deleteRecords(offset: number): number {
    if (!this.cleanupPolicy.includes('delete')) return ErrorCode.POLICY_VIOLATION
    if (offset > this.highWatermark) return ErrorCode.OFFSET_OUT_OF_RANGE
    this.logStart = Math.max(this.logStart, offset)
    this.batches = this.batches.filter(({ header }) => header.lastOffset >= this.logStart)
    return 0
  }

  read(offset: number, maxBytes: number): Buffer {
    const found: Buffer[] = []
    let size = 0
    for (const { header, bytes } of this.batches) {
      if (header.lastOffset < offset) continue
      size += bytes.length
      if (header.lastOffset >= this.highWatermark || (found.length > 0 && size > maxBytes)) break
      found.push(bytes)
    }
    return Buffer.concat(found)
  }

  expireProducers(beforeMs: number): void {
    for (const [id, { lastTimestamp }] of this.producers) if (lastTimestamp <= beforeMs) this.producers.delete(id)
  }

  /** The new leader has the batches that begin below `keptEnd`, and knows only the producers of those. */
  elect(leader: number, keptEnd: number): void {
    this.leader = leader
    this.leaderEpoch++
    this.batches = this.batches.filter(({ header }) => header.baseOffset < keptEnd)
    this.logEnd = (this.batches.at(-1)?.header.lastOffset ?? this.logStart - 1) + 1
    this.highWatermark = Math.min(this.highWatermark, this.logEnd)
    this.producers.clear()
    for (const { header } of this.batches) this.#track(header)
  }

  #append(batch: Buffer): number {
    const bytes = Buffer.from(batch)
    stampBaseOffset(bytes, 0, this.logEnd)
    const header = readBatchHeader(bytes, 0)
    this.batches.push({ header, bytes })
    this.logEnd = header.lastOffset + 1
    this.#track(header)
    return header.baseOffset
  }

  #track(header: BatchHeader): void {
    const { producerId, producerEpoch: epoch, maxTimestamp: lastTimestamp } = header
    if (producerId < 0n) return
    const batches = isControl(header) ? [] : [...(this.producers.get(producerId)?.batches ?? []), header].slice(-5)
    this.producers.set(producerId, { epoch, lastTimestamp, batches })
  }
}
