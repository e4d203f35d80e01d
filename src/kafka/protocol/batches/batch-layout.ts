/**
 * Where the fields of a magic 2 batch lie, and allocation-free access to single ones; used by the mirror path and
 * everything here.
 */
import { BatchError } from './batch-error.ts'

/** Bytes of baseOffset and batchLength, which batchLength does not count. */
export const LOG_OVERHEAD_BYTES = 12
/** Bytes before the first record. */
export const HEADER_BYTES = 61
/** First byte that the CRC covers: base offset, length, leader epoch and magic can be restamped without touching it. */
export const CRC_COVERS_FROM = 21

/** Byte positions inside a batch. */
export const at = {
  baseOffset: 0,
  batchLength: 8,
  leaderEpoch: 12,
  magic: 16,
  crc: 17,
  attributes: 21,
  lastOffsetDelta: 23,
  baseTimestamp: 27,
  maxTimestamp: 35,
  producerId: 43,
  producerEpoch: 51,
  baseSequence: 53,
  recordCount: 57,
} as const

/** Bits of the attributes field above the codec number. */
export const attributeBit = {
  logAppendTime: 0x08,
  transactional: 0x10,
  control: 0x20,
  deleteHorizon: 0x40,
} as const

/** The codec number's bits. */
export const CODEC_MASK = 0x07

const TWO_32 = 0x1_0000_0000

/** A product with 2^32 is never a small integer to V8, and would cost memory in every object that holds the result. */
export const fromHalves = (high: number, low: number): number => (high === 0 ? low : high * TWO_32 + low)

/** As `readBigInt64BE`, which makes four bigints for each result. */
export function int64At(buffer: Buffer, position: number): bigint {
  const value = fromHalves(buffer.readInt32BE(position), buffer.readUInt32BE(position + 4))
  return Number.isSafeInteger(value) ? BigInt(value) : buffer.readBigInt64BE(position)
}

/** As `writeBigInt64BE`, which makes several bigints too. */
export function writeInt64(buffer: Buffer, value: bigint, position: number): void {
  const number = Number(value)
  if (Number.isSafeInteger(number)) writeHalves(buffer, number, position)
  else buffer.writeBigInt64BE(value, position)
}

function writeHalves(buffer: Buffer, value: number, position: number): void {
  buffer.writeInt32BE(Math.floor(value / TWO_32), position)
  buffer.writeInt32BE(value | 0, position + 4)
}

/** As `subarray`, but a range that covers the buffer costs no view. */
export const bytesBetween = (buffer: Buffer, start: number, end: number): Buffer =>
  start === 0 && end === buffer.length ? buffer : buffer.subarray(start, end)

/** Base offset of the batch at `position`. Throws BatchError 'invalid-header' for a negative one or one beyond 2^53. */
export function baseOffsetAt(buffer: Buffer, position: number): number {
  const high = buffer.readInt32BE(position)
  if (high < 0 || high > 0x1f_ffff) {
    throw new BatchError('invalid-header', `base offset ${buffer.readBigInt64BE(position)} is not between 0 and 2^53`)
  }
  return fromHalves(high, buffer.readUInt32BE(position + 4))
}

/** Size in bytes of the whole batch at `position`, its first 12 bytes included; not checked against anything. */
export const sizeAt = (buffer: Buffer, position: number): number =>
  buffer.readInt32BE(position + at.batchLength) + LOG_OVERHEAD_BYTES

export const leaderEpochAt = (buffer: Buffer, position: number): number => buffer.readInt32BE(position + at.leaderEpoch)
export const magicAt = (buffer: Buffer, position: number): number => buffer.readInt8(position + at.magic)
export const crcAt = (buffer: Buffer, position: number): number => buffer.readUInt32BE(position + at.crc)
export const attributesAt = (buffer: Buffer, position: number): number => buffer.readInt16BE(position + at.attributes)
export const recordCountAt = (buffer: Buffer, position: number): number => buffer.readInt32BE(position + at.recordCount)
export const maxTimestampAt = (buffer: Buffer, position: number): bigint => int64At(buffer, position + at.maxTimestamp)
export const producerIdAt = (buffer: Buffer, position: number): bigint => int64At(buffer, position + at.producerId)

/** Last offset that the batch at `position` covers; the cleaner may have removed the record itself. */
export const lastOffsetAt = (buffer: Buffer, position: number): number =>
  baseOffsetAt(buffer, position) + buffer.readInt32BE(position + at.lastOffsetDelta)

/** Overwrites the base offset; the CRC does not cover it. */
export function stampBaseOffset(buffer: Buffer, position: number, baseOffset: number): void {
  writeHalves(buffer, baseOffset, position)
}

/** Overwrites the leader epoch; the CRC does not cover it. */
export const stampLeaderEpoch = (buffer: Buffer, position: number, leaderEpoch: number): void => {
  buffer.writeInt32BE(leaderEpoch, position + at.leaderEpoch)
}
