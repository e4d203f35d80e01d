/** Moves records into batches of another size at about the speed of a copy: it makes no object for a record. */
import { keepShape } from '../../../core/kept-shapes.ts'
import type { BatchHeader } from './batch-header.ts'
import { at, HEADER_BYTES } from './batch-layout.ts'
import { writeHeader } from './build-batch.ts'
import { varintSize, varlongSize, writeVarint, writeVarlong } from './varint.ts'

/** A record's length can grow by one byte, its timestamp delta by seven and its offset delta by four. */
const RECORD_GROWTH_BYTES_MAX = 12
/** Sums of deltas below this are exact as numbers. It is almost 9,000 years. */
const DELTA_MS_MAX = 2 ** 48
const NOTHING = Buffer.alloc(0)

/** The most that a batch adds to the result, if it is not compressed. */
export const repackedBytesMax = (sizeBytes: number, recordCount: number): number =>
  sizeBytes + RECORD_GROWTH_BYTES_MAX * recordCount

type RepackedHeader = Pick<BatchHeader, 'baseTimestamp' | 'recordCount'>

export interface RepackOptions {
  /** A batch exceeds this only with its first record. */
  readonly batchBytesMax: number
  readonly allocate: (bytes: number) => Buffer
}

/**
 * Returns batches as `buildRawBatch` builds them without a codec. `headers` are those of CreateTime batches without
 * offset gaps, and each of the `sections` holds the uncompressed records of one or more of them. Undefined if a record
 * is invalid, or timestamps are thousands of years apart.
 */
export function repackRecords(
  headers: readonly RepackedHeader[],
  sections: readonly Buffer[],
  options: RepackOptions,
): Buffer[] | undefined {
  const records = headers.reduce((sum, { recordCount }) => sum + recordCount, 0)
  const bytes = sections.reduce((sum, { length }) => sum + length, 0)
  const packer = new Packer(headers[0]?.baseTimestamp ?? 0n, repackedBytesMax(bytes, records), options)
  let index = 0
  for (const section of sections) {
    const reader = new Reader(section)
    while (reader.position < section.length) {
      const header = headers[index++]
      if (!header || !packer.addBatch(header, reader)) return undefined
    }
  }
  return index === headers.length ? packer.finish() : undefined
}

class Reader {
  readonly bytes: Buffer
  position = 0

  constructor(bytes: Buffer) {
    this.bytes = bytes
  }

  /** NaN if the number is truncated, or has more than seven bytes. */
  varint(): number {
    let raw = 0
    for (let shift = 0; shift < 28; shift += 7) {
      const byte = this.bytes[this.position++] ?? 0x80
      raw |= (byte & 0x7f) << shift
      if (byte < 0x80) return (raw >>> 1) ^ -(raw & 1)
    }
    return this.#rest(raw)
  }

  #rest(low: number): number {
    let raw = low
    for (let shift = 28; shift < 49; shift += 7) {
      const byte = this.bytes[this.position++] ?? 0x80
      raw += (byte & 0x7f) * 2 ** shift
      if (byte < 0x80) return raw % 2 === 0 ? raw / 2 : -(raw + 1) / 2
    }
    return Number.NaN
  }
}

/** Its times are milliseconds after `origin`. */
class Packer {
  readonly #batches: Buffer[] = []
  readonly #origin: bigint
  readonly #options: RepackOptions
  /** The most that the records take which are not in a closed batch. */
  #bytesLeft: number
  #target: Buffer = NOTHING
  #end = HEADER_BYTES
  #count = 0
  #baseMs = 0
  #maxMs = 0

  constructor(origin: bigint, bytesMax: number, options: RepackOptions) {
    this.#origin = origin
    this.#bytesLeft = bytesMax
    this.#options = options
  }

  addBatch({ baseTimestamp, recordCount }: RepackedHeader, reader: Reader): boolean {
    const shiftMs = Number(baseTimestamp - this.#origin)
    if (Math.abs(shiftMs) > DELTA_MS_MAX) return false
    for (let index = 0; index < recordCount; index++) {
      const length = reader.varint()
      const recordEnd = reader.position + length
      // Kafka does not use a record's attributes.
      reader.position++
      const timeMs = shiftMs + reader.varint()
      if (Number.isNaN(timeMs) || reader.varint() !== index) return false
      if (!(recordEnd >= reader.position && recordEnd <= reader.bytes.length)) return false
      this.#addRecord(timeMs, reader, recordEnd)
      reader.position = recordEnd
    }
    return true
  }

  finish(): Buffer[] {
    this.#close()
    return this.#batches
  }

  #addRecord(timeMs: number, reader: Reader, recordEnd: number): void {
    const { bytes, position } = reader
    const delta = this.#count === 0 ? 0 : timeMs - this.#baseMs
    const isInt32 = (delta | 0) === delta
    const deltaBytes = isInt32 ? varintSize(delta) : varlongSize(BigInt(delta))
    const bodyBytes = 1 + deltaBytes + varintSize(this.#count) + recordEnd - position
    const batchBytes = this.#end + varintSize(bodyBytes) + bodyBytes
    if (this.#count === 0) this.#open(timeMs, batchBytes)
    else if (batchBytes > this.#target.length) {
      this.#close()
      this.#addRecord(timeMs, reader, recordEnd)
      return
    }
    const target = this.#target
    let end = writeVarint(target, bodyBytes, this.#end)
    target[end++] = 0
    end = isInt32 ? writeVarint(target, delta, end) : writeVarlong(target, BigInt(delta), end)
    end = writeVarint(target, this.#count++, end)
    this.#end = end + bytes.copy(target, end, position, recordEnd)
    if (timeMs > this.#maxMs) this.#maxMs = timeMs
  }

  #open(timeMs: number, bytesMin: number): void {
    const { allocate, batchBytesMax } = this.#options
    this.#target = allocate(Math.max(bytesMin, Math.min(batchBytesMax, HEADER_BYTES + this.#bytesLeft)))
    this.#baseMs = timeMs
    this.#maxMs = timeMs
  }

  #close(): void {
    const batch = this.#target.subarray(0, this.#end)
    const length = this.#count
    if (length === 0) return
    const baseTimestamp = this.#origin + BigInt(this.#baseMs)
    const maxTimestamp = this.#origin + BigInt(this.#maxMs)
    const fields = { attributes: 0, baseTimestamp, maxTimestamp, lastOffsetDelta: length - 1 }
    writeHeader(batch, { records: { length } }, fields)
    batch.writeUInt32BE(0, at.crc)
    this.#batches.push(batch)
    this.#bytesLeft -= this.#end - HEADER_BYTES
    this.#end = HEADER_BYTES
    this.#count = 0
  }
}

keepShape(new Reader(NOTHING))
keepShape(new Packer(0n, 0, { batchBytesMax: 0, allocate: Buffer.allocUnsafe }))
