/** Turns small batches into large compressed ones with the same records. Pure, so that a worker thread can run it. */
import { type BatchHeader, type Compression, compressionNames, compressionOf } from './batch-header.ts'
import { batchesIn, recordBytesOf } from './batch-iteration.ts'
import { at, HEADER_BYTES, LOG_OVERHEAD_BYTES } from './batch-layout.ts'
import { type Codec, compress, decompressAll } from './compression/codecs.ts'
import { repackRecords } from './repack-records.ts'

export interface Recompression {
  /** CreateTime batches without offset gaps. Their base offsets are ignored. */
  readonly batches: Uint8Array<ArrayBuffer>
  readonly codec: Codec
  /** Before compression. A batch exceeds it only with its first record. */
  readonly batchBytesMax: number
}

/** What one call may decompress. */
const PLAIN_BYTES_MAX = 8_000_000
/** In a large batch, the lowest level compresses about as well as the default level does in a small one. */
const LEVEL = 1

/** Fresh memory would cost more than filling it. */
let scratch = Buffer.alloc(0)

/** The batches one after the other, in memory of their own. Undefined if the records are invalid, or too large. */
export function recompress({ batches, codec, batchBytesMax }: Recompression): Buffer<ArrayBuffer> | undefined {
  const source = Buffer.from(batches.buffer, batches.byteOffset, batches.length)
  const headers = [...batchesIn(source)]
  let used = 0
  const allocate = (bytes: number): Buffer => {
    used += bytes
    return used <= scratch.length ? scratch.subarray(used - bytes, used) : Buffer.allocUnsafe(bytes)
  }
  const sections = plainSections(source, headers)
  const plain = sections && repackRecords(headers, sections, { batchBytesMax, allocate })
  if (used > scratch.length) scratch = Buffer.allocUnsafeSlow(Math.min(2 * used, PLAIN_BYTES_MAX))
  return plain && joined(plain.flatMap(batch => compressed(batch, codec)))
}

/** Unlike `Buffer.concat`, it never uses Node's shared pool, which cannot be transferred to a thread. */
export function joined(parts: readonly Buffer[]): Buffer<ArrayBuffer> {
  const whole = Buffer.allocUnsafeSlow(parts.reduce((sum, { length }) => sum + length, 0))
  let end = 0
  for (const part of parts) end += part.copy(whole, end)
  return whole
}

function plainSections(source: Buffer, headers: readonly BatchHeader[]): Buffer[] | undefined {
  const runs: { readonly codec: Compression; readonly sections: Buffer[] }[] = []
  for (const header of headers) {
    const codec = compressionOf(header)
    if (runs.at(-1)?.codec !== codec) runs.push({ codec, sections: [] })
    runs.at(-1)?.sections.push(recordBytesOf(source, header))
  }
  let bytesLeft = PLAIN_BYTES_MAX
  try {
    return runs.flatMap(({ codec, sections }) => {
      const plain = codec === 'none' ? sections : decompressAll(codec, sections, bytesLeft)
      for (const { length } of plain) bytesLeft -= length
      return plain
    })
  } catch {
    return undefined
  }
}

/** The parts of a batch. One that the codec would enlarge stays uncompressed. */
function compressed(plain: Buffer, codec: Codec): Buffer[] {
  const records = compress(codec, plain.subarray(HEADER_BYTES), LEVEL)
  if (HEADER_BYTES + records.length >= plain.length) return [plain]
  plain.writeInt32BE(HEADER_BYTES + records.length - LOG_OVERHEAD_BYTES, at.batchLength)
  plain.writeInt16BE(compressionNames.indexOf(codec), at.attributes)
  return [plain.subarray(0, HEADER_BYTES), records]
}
