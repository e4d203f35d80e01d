/** Joins uncompressed batches at about the speed of a copy: it makes no object and no bigint for a record. */
import type { BatchHeader } from './batch-header.ts'
import { at, HEADER_BYTES } from './batch-layout.ts'
import { writeHeader } from './build-batch.ts'
import { varintSize, writeVarint } from './varint.ts'

/** A record's length, timestamp delta and offset delta can each grow from one byte to five. */
const RECORD_GROWTH_BYTES_MAX = 12
/** With a record's own delta, which has at most 28 bits here, this stays within 32 bits. */
const SHIFT_MS_MAX = 2 ** 30

/** The most that a batch adds to a merged one. */
export const mergedBytesMax = ({ sizeBytes, recordCount }: BatchHeader): number =>
  sizeBytes + RECORD_GROWTH_BYTES_MAX * recordCount

/**
 * Gives the result of `buildRawBatch` for the records of uncompressed CreateTime batches without offset gaps. Undefined
 * if the timestamps are days apart, or a record is invalid. The caller then decodes the records.
 */
export function mergePlainBatches(
  source: Buffer,
  headers: readonly BatchHeader[],
  allocate: (bytes: number) => Buffer = Buffer.allocUnsafe,
): Buffer | undefined {
  const baseTimestamp = headers[0]?.baseTimestamp ?? 0n
  const target = allocate(headers.reduce((sum, header) => sum + mergedBytesMax(header), 0))
  const merge = new Merge(source, target)
  for (const header of headers) if (!merge.add(header, Number(header.baseTimestamp - baseTimestamp))) return undefined
  const { end, count, deltaMax } = merge
  const batch = target.subarray(0, end)
  const maxTimestamp = baseTimestamp + BigInt(deltaMax)
  const fields = { attributes: 0, baseTimestamp, maxTimestamp, lastOffsetDelta: count - 1 }
  writeHeader(batch, { records: { length: count } }, fields)
  batch.writeUInt32BE(0, at.crc)
  return batch
}

/** No field has this value in four bytes. */
const UNREADABLE = -(2 ** 29)

class Merge {
  end = HEADER_BYTES
  count = 0
  deltaMax = Number.NEGATIVE_INFINITY
  readonly #source: Buffer
  readonly #target: Buffer
  #position = 0

  constructor(source: Buffer, target: Buffer) {
    this.#source = source
    this.#target = target
  }

  add({ position, sizeBytes, recordCount }: BatchHeader, shiftMs: number): boolean {
    if (Math.abs(shiftMs) > SHIFT_MS_MAX) return false
    const target = this.#target
    const batchEnd = position + sizeBytes
    this.#position = position + HEADER_BYTES
    for (let index = 0; index < recordCount; index++) {
      const length = this.#varint()
      const recordEnd = this.#position + length
      // Kafka does not use a record's attributes.
      this.#position++
      const ownDelta = this.#varint()
      if (ownDelta === UNREADABLE || this.#varint() !== index) return false
      if (recordEnd < this.#position || recordEnd > batchEnd) return false
      const delta = ownDelta + shiftMs
      if (delta > this.deltaMax) this.deltaMax = delta
      const bodyBytes = 1 + varintSize(delta) + varintSize(this.count) + recordEnd - this.#position
      let end = writeVarint(target, bodyBytes, this.end)
      target[end++] = 0
      end = writeVarint(target, this.count++, writeVarint(target, delta, end))
      this.end = end + this.#source.copy(target, end, this.#position, recordEnd)
      this.#position = recordEnd
    }
    return this.#position === batchEnd
  }

  #varint(): number {
    let raw = 0
    for (let shift = 0; shift < 28; shift += 7) {
      const byte = this.#source[this.#position++] ?? 0x80
      raw |= (byte & 0x7f) << shift
      if (byte < 0x80) return (raw >>> 1) ^ -(raw & 1)
    }
    return UNREADABLE
  }
}
