/** Turns small batches into large compressed ones with the same records. Pure, so that a worker thread can run it. */
import { type BatchHeader, type Compression, compressionNames, compressionOf } from './batch-header.ts'
import { batchesIn, recordBytesOf } from './batch-iteration.ts'
import { at, HEADER_BYTES, LOG_OVERHEAD_BYTES } from './batch-layout.ts'
import { type Codec, compressQuickly, decompressAll } from './compression/codecs.ts'
import { repackRecords } from './repack-records.ts'

export interface Recompression {
  /** Starts with CreateTime batches without offset gaps, whose base offsets are ignored. The result overwrites them. */
  readonly memory: Uint8Array
  /** The size of those batches. */
  readonly bytes: number
  readonly codec: Codec
  /** Before compression. A batch exceeds it only with its first record. */
  readonly batchBytesMax: number
}

/** What one call may decompress. */
const PLAIN_BYTES_MAX = 8_000_000

/** Fresh memory would cost more than filling it. */
let scratch = Buffer.alloc(0)

/**
 * The batches one after the other: in `memory` if they fit, or else in memory of their own. Undefined if the records
 * are invalid, or too large.
 */
export function recompress({ memory, bytes, codec, batchBytesMax }: Recompression): Uint8Array | undefined {
  const source = Buffer.from(memory.buffer, memory.byteOffset, bytes)
  const headers = [...batchesIn(source)]
  let used = 0
  const allocate = (bytes: number): Buffer => {
    used += bytes
    return used <= scratch.length ? scratch.subarray(used - bytes, used) : Buffer.allocUnsafe(bytes)
  }
  const sections = plainSections(source, headers)
  const plain = sections && repackRecords(headers, sections, { batchBytesMax, allocate })
  if (used > scratch.length) scratch = Buffer.allocUnsafeSlow(Math.min(2 * used, PLAIN_BYTES_MAX))
  if (!plain) return undefined
  const parts = plain.flatMap(batch => compressed(batch, codec))
  const size = sizeOf(parts)
  // Node's shared pool cannot be transferred to another thread.
  return joinInto(size <= memory.length ? memory : Buffer.allocUnsafeSlow(size), parts)
}

export const sizeOf = (parts: readonly Uint8Array[]): number => parts.reduce((sum, { length }) => sum + length, 0)

/** Returns the part of `target` that it has filled. */
export function joinInto(target: Uint8Array, parts: readonly Uint8Array[]): Uint8Array {
  let end = 0
  for (const part of parts) {
    target.set(part, end)
    end += part.length
  }
  return target.subarray(0, end)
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
      bytesLeft -= sizeOf(plain)
      return plain
    })
  } catch {
    return undefined
  }
}

/** The parts of a batch. One that the codec would enlarge stays uncompressed. */
function compressed(plain: Buffer, codec: Codec): Buffer[] {
  const records = compressQuickly(codec, plain.subarray(HEADER_BYTES))
  if (HEADER_BYTES + records.length >= plain.length) return [plain]
  plain.writeInt32BE(HEADER_BYTES + records.length - LOG_OVERHEAD_BYTES, at.batchLength)
  plain.writeInt16BE(compressionNames.indexOf(codec), at.attributes)
  return [plain.subarray(0, HEADER_BYTES), records]
}
