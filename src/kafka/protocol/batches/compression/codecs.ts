/**
 * The four codecs of record batches, with a bound on what they may produce. Called by the builder and the record
 * decoder.
 */
import { setFlagsFromString } from 'node:v8'
import { constants, gunzipSync, gzipSync, zstdCompressSync, zstdDecompressSync } from 'node:zlib'
import { BatchError } from '../batch-error.ts'
import type { Compression } from '../batch-header.ts'
import { compressLz4, decompressLz4 } from './lz4-frame.ts'
import { compressXerial, decompressSnappy } from './xerial-snappy.ts'

export type Codec = Exclude<Compression, 'none'>

interface CodecFunctions {
  /** `level`: as in Kafka's topic configs; undefined = the library's own. */
  compress(bytes: Buffer, level?: number): Buffer
  /** Throws BatchError 'too-large' or 'decompression-failed'. */
  decompress(bytes: Buffer, bytesMax: number): Buffer
}

const codecs: Record<Codec, CodecFunctions> = {
  gzip: {
    compress: (bytes, level) => gzipSync(bytes, level === undefined ? {} : { level }),
    decompress: (bytes, bytesMax) => bounded('gzip', () => gunzipSync(bytes, { maxOutputLength: bytesMax })),
  },
  snappy: { compress: compressXerial, decompress: decompressSnappy },
  lz4: { compress: compressLz4, decompress: decompressLz4 },
  zstd: {
    compress: (bytes, level) =>
      zstdCompressSync(bytes, level === undefined ? {} : { params: { [constants.ZSTD_c_compressionLevel]: level } }),
    decompress: (bytes, bytesMax) => bounded('zstd', () => zstdDecompressSync(bytes, { maxOutputLength: bytesMax })),
  },
}

let sweepsConcurrently = true

/**
 * The Snappy and LZ4 libraries return external buffers. Node.js 24 releases those when a thread ends, and crashes the
 * whole process if V8's background sweeper frees one at the same time (`CallbackInfo::Clean` in node_buffer.cc).
 */
function codecOf(compression: Codec): CodecFunctions {
  if (sweepsConcurrently && (compression === 'snappy' || compression === 'lz4')) {
    setFlagsFromString('--no-concurrent-array-buffer-sweeping')
    sweepsConcurrently = false
  }
  return codecs[compression]
}

/**
 * Compresses the record section of a batch in the form that Kafka's Java reader accepts. gzip (-1 = its default) and
 * zstd have levels.
 */
export const compress = (compression: Codec, bytes: Buffer, level?: number): Buffer =>
  codecOf(compression).compress(bytes, level)

/** A table that fits the processor's first cache, at the cost of about 2% in size. */
const QUICK_ZSTD = { [constants.ZSTD_c_compressionLevel]: 1, [constants.ZSTD_c_hashLog]: 12 }

/** For large batches, in which the lowest level compresses about as well as the default level does in small ones. */
export function compressQuickly(compression: Codec, bytes: Buffer): Buffer {
  if (compression !== 'zstd') return compress(compression, bytes, 1)
  // With room for the worst case, zstd reads its input in place.
  return zstdCompressSync(bytes, { params: QUICK_ZSTD, chunkSize: bytes.length + (bytes.length >> 7) + 1024 })
}

/**
 * Decompresses a record section to at most `bytesMax` bytes. Throws BatchError 'too-large' or 'decompression-failed'.
 */
export const decompress = (compression: Codec, bytes: Buffer, bytesMax: number): Buffer =>
  codecOf(compression).decompress(bytes, bytesMax)

/** An output chunk of this many times the input usually holds all of it, which saves a copy. */
const CHUNK_FACTOR = 6

/**
 * Decompresses the record sections of several batches, into one buffer or one for each. zlib sets up a context for each
 * call, which takes as long as a small batch does. Throws like `decompress`.
 */
export function decompressAll(compression: Codec, sections: readonly Buffer[], bytesMax: number): Buffer[] {
  if (compression === 'gzip' || compression === 'zstd') {
    const bytes = Buffer.concat(sections)
    const chunkSize = constants.Z_MIN_CHUNK + Math.min(bytesMax, CHUNK_FACTOR * bytes.length)
    const inflate = compression === 'gzip' ? gunzipSync : zstdDecompressSync
    return [bounded(compression, () => inflate(bytes, { maxOutputLength: bytesMax, chunkSize }))]
  }
  let bytesLeft = bytesMax
  return sections.map(section => {
    const plain = decompress(compression, section, bytesLeft)
    bytesLeft -= plain.length
    return plain
  })
}

function bounded(name: string, run: () => Buffer): Buffer {
  try {
    return run()
  } catch (error) {
    if (error instanceof RangeError)
      throw new BatchError('too-large', `${name}: the output exceeds the size limit`, error)
    throw new BatchError('decompression-failed', `${name}: the compressed bytes are corrupt or truncated`, error)
  }
}
