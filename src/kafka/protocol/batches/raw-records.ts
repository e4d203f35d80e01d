/** Records with their key, value and headers left encoded, so that moving or comparing them cannot change a byte. */
import { BatchError } from './batch-error.ts'
import { type BatchHeader, type Compression, compressionNames, usesLogAppendTime } from './batch-header.ts'
import { at, HEADER_BYTES } from './batch-layout.ts'
import { withRoomForHeader, writeHeader } from './build-batch.ts'
import { RecordCursor } from './record-cursor.ts'
import { plainRecordBytes } from './records-of.ts'
import { varintSize, varlongSize, writeVarint, writeVarlong } from './varint.ts'

export interface RawRecord {
  readonly offset: number
  /** The timestamp that a consumer sees, which under LogAppendTime is the batch's. */
  readonly timestamp: bigint
  /** The key, the value and the headers. */
  readonly content: Buffer
}

/** The most that a record takes beside its content: length, attributes, timestamp delta and offset delta. */
export const RECORD_OVERHEAD_BYTES_MAX = 21

/** The records of a complete batch. Throws BatchError, also if their offsets do not ascend within the batch's range. */
export function* rawRecordsIn(buffer: Buffer, header: BatchHeader): Generator<RawRecord, void, undefined> {
  const cursor = new RecordCursor(plainRecordBytes(buffer, header, {}))
  const appendTime = usesLogAppendTime(header) ? header.maxTimestamp : undefined
  let previous = header.baseOffset - 1
  for (let index = 0; index < header.recordCount; index++) {
    cursor.enterRecord()
    cursor.byte()
    const timestampDelta = cursor.varlong()
    const offset = header.baseOffset + cursor.varint()
    if (offset <= previous || offset > header.lastOffset) throw invalid(header, `a record at offset ${offset}`)
    previous = offset
    const content = cursor.rest()
    cursor.leaveRecord()
    yield { offset, timestamp: appendTime ?? header.baseTimestamp + timestampDelta, content }
  }
  if (!cursor.atEnd) throw invalid(header, `more than its ${header.recordCount} records`)
}

const invalid = ({ baseOffset, lastOffset }: BatchHeader, what: string): BatchError =>
  new BatchError('invalid-records', `the batch of offsets ${baseOffset} to ${lastOffset} has ${what}`)

/**
 * Builds a CreateTime batch with these records at consecutive offsets from 0. The caller adds the producer and then the
 * CRC, which is 0 until then.
 */
export function buildRawBatch(records: readonly RawRecord[], compression: Compression): Buffer {
  const baseTimestamp = records[0]?.timestamp ?? -1n
  let maxTimestamp = baseTimestamp
  let bytesMax = HEADER_BYTES
  for (const { content } of records) bytesMax += RECORD_OVERHEAD_BYTES_MAX + content.length
  const plain = Buffer.allocUnsafe(bytesMax)
  let position = HEADER_BYTES
  let offsetDelta = 0
  for (const { timestamp, content } of records) {
    if (timestamp > maxTimestamp) maxTimestamp = timestamp
    const timestampDelta = timestamp - baseTimestamp
    position = writeVarint(plain, 1 + varlongSize(timestampDelta) + varintSize(offsetDelta) + content.length, position)
    plain[position++] = 0
    position = writeVarlong(plain, timestampDelta, position)
    position = writeVarint(plain, offsetDelta++, position)
    plain.set(content, position)
    position += content.length
  }
  const batch = withRoomForHeader(plain.subarray(0, position), compression, undefined)
  const attributes = compressionNames.indexOf(compression)
  writeHeader(batch, { records }, { attributes, baseTimestamp, maxTimestamp, lastOffsetDelta: records.length - 1 })
  batch.writeUInt32BE(0, at.crc)
  return batch
}
