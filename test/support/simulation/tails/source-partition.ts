/** The model of a source partition: its batches, and those that unclean elections have replaced. It shares no code with the log. */
import type { Random } from '../../../../src/core/async/random.ts'
import { buildBatch } from '../../../../src/kafka/protocol/batches/build-batch.ts'
import { buildEndMarker } from '../../../../src/kafka/protocol/batches/control-batch.ts'

/** Batches form a tree. Those with the same predecessor begin at the same offset. */
export interface Batch {
  readonly previous: Batch | undefined
  readonly baseOffset: number
  readonly lastOffset: number
  readonly kind: 'plain' | 'transactional' | 'commit' | 'abort'
  readonly producerId: bigint
  /** One for each record. */
  readonly timestamps: readonly number[]
  readonly bytes: Buffer
  readonly crc: number
}

interface RecordShape {
  readonly hasTransactions: boolean
  /** Of most records. A few are larger. */
  readonly valueBytesMax: number
}

export const BATCH_BYTES_MAX = 3000
const PRODUCERS = 4
const CRC_POSITION = 17

/** The batch with all its predecessors, oldest first. */
export function historyOf(last: Batch | undefined): Batch[] {
  const batches: Batch[] = []
  for (let batch = last; batch; batch = batch.previous) batches.push(batch)
  return batches.reverse()
}

/** How the transaction of each transactional batch ends. */
export function outcomesOf(batches: readonly Batch[]): Map<Batch, 'commit' | 'abort' | 'open'> {
  const outcomes = new Map<Batch, 'commit' | 'abort' | 'open'>()
  const nextMarkers = new Map<bigint, 'commit' | 'abort'>()
  for (const batch of batches.toReversed()) {
    const { kind, producerId } = batch
    if (kind === 'transactional') outcomes.set(batch, nextMarkers.get(producerId) ?? 'open')
    else if (kind !== 'plain') nextMarkers.set(producerId, kind)
  }
  return outcomes
}

export class SourcePartition {
  batches: Batch[] = []
  /** The mirror follows it. The batches below it can still be fetched, so that a mirror never has to skip any. */
  logStartOffset = 0
  readonly #random: Random
  readonly #shape: RecordShape
  #serial = 0

  constructor(random: Random, shape: RecordShape) {
    this.#random = random
    this.#shape = shape
  }

  get logEndOffset(): number {
    return (this.batches.at(-1)?.lastOffset ?? -1) + 1
  }

  append(nowMs: number): void {
    const gap = this.batches.length > 0 && this.#random() < 0.1 ? 1 + this.#below(20) : 0
    this.#appendAt(this.logEndOffset + gap, nowMs)
  }

  /** An unclean election replaces the batches from this index on with a new one. */
  replaceFrom(index: number, nowMs: number): void {
    const baseOffset = this.batches[index]?.baseOffset ?? this.logEndOffset
    this.batches = this.batches.slice(0, index)
    this.#appendAt(baseOffset, nowMs)
  }

  #appendAt(baseOffset: number, nowMs: number): void {
    const kind = this.#nextKind()
    const producerId = kind === 'plain' ? -1n : BigInt(this.#below(PRODUCERS))
    const isMarker = kind === 'commit' || kind === 'abort'
    const count = isMarker ? 1 : 1 + this.#below(4)
    const timestamps = Array.from({ length: count }, () => nowMs - this.#below(this.#random() < 0.1 ? 20_000 : 50))
    // The serial number gives each batch its own CRC.
    const serial = ++this.#serial
    const valueBytes = this.#below(this.#random() < 0.05 ? 650 : this.#shape.valueBytesMax)
    const records = timestamps.map(timestamp => ({
      timestamp: BigInt(timestamp),
      key: Buffer.from(String(serial)),
      value: Buffer.alloc(valueBytes),
    }))
    const producer = { producerId, producerEpoch: 0, leaderEpoch: 0 }
    const timestamp = BigInt(timestamps[0] ?? nowMs)
    const transaction = kind === 'transactional' && { ...producer, transactional: true, baseSequence: 4 * serial }
    const bytes = isMarker
      ? buildEndMarker({ ...producer, type: kind, coordinatorEpoch: serial, offset: baseOffset, timestamp })
      : buildBatch({ baseOffset, records, ...transaction })
    const place = { previous: this.batches.at(-1), baseOffset, lastOffset: baseOffset + count - 1 }
    this.batches.push({ ...place, kind, producerId, timestamps, bytes, crc: bytes.readUInt32BE(CRC_POSITION) })
  }

  #nextKind(): Batch['kind'] {
    const draw = this.#shape.hasTransactions ? this.#random() : 1
    if (draw < 0.15) return draw < 0.075 ? 'abort' : 'commit'
    return draw < 0.5 ? 'transactional' : 'plain'
  }

  #below(bound: number): number {
    return Math.floor(this.#random() * bound)
  }
}
