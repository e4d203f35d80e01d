/** The codecs for a backlog: fast levels, few calls, and the expensive ones in libuv's thread pool. */
import { promisify } from 'node:util'
import { constants, gunzip, gzip, zstdCompress, zstdCompressSync, zstdDecompress, zstdDecompressSync } from 'node:zlib'
import type { Compression } from '../batch-header.ts'
import { compressLz4Async, decompressLz4 } from './lz4-frame.ts'
import { compressXerialAsync, decompressSnappy } from './xerial-snappy.ts'

export type Codec = Exclude<Compression, 'none'>

interface BulkCodec {
  compress(bytes: Buffer): Promise<Buffer[]>
  decompress(sections: readonly Buffer[], bytesMax: number): Promise<Buffer[]> | Buffer[]
}

/** In a large batch, the lowest level compresses about as well as the default level does in a small one. */
const LEVEL = 1
/** zlib returns to the main thread whenever it has filled a chunk. */
const CHUNK_BYTES_MAX = 256 * 1024
const chunkSizeFor = (bytes: number): number => Math.min(CHUNK_BYTES_MAX, constants.Z_MIN_CHUNK + bytes)

/** Early releases of Node 24 stop after the first frame. */
const readsManyZstdFrames =
  zstdDecompressSync(Buffer.concat([zstdCompressSync('a'), zstdCompressSync('b')])).length === 2

type Inflate = (bytes: Buffer, options: { maxOutputLength: number; chunkSize: number }) => Promise<Buffer>

/** zlib sets up a context for each call, which takes longer than a small batch does. */
const inOneCall =
  (inflate: Inflate): BulkCodec['decompress'] =>
  async (sections, maxOutputLength) => {
    const bytes = Buffer.concat(sections)
    return [await inflate(bytes, { maxOutputLength, chunkSize: chunkSizeFor(8 * bytes.length) })]
  }

const oneByOne =
  (decompress: (bytes: Buffer, bytesMax: number) => Buffer): BulkCodec['decompress'] =>
  (sections, bytesMax) => {
    let bytesLeft = bytesMax
    return sections.map(section => {
      const plain = decompress(section, bytesLeft)
      bytesLeft -= plain.length
      return plain
    })
  }

/**
 * `compress` resolves to the parts of one record section. `decompress` returns the records of several batches in order,
 * in one buffer or in one for each, and fails if they are corrupt or exceed `bytesMax`.
 */
export const bulkCodecs: Readonly<Record<Codec, BulkCodec>> = {
  gzip: {
    compress: async bytes => [await promisify(gzip)(bytes, { level: LEVEL, chunkSize: chunkSizeFor(bytes.length) })],
    decompress: inOneCall(promisify(gunzip)),
  },
  snappy: { compress: compressXerialAsync, decompress: oneByOne(decompressSnappy) },
  lz4: { compress: compressLz4Async, decompress: oneByOne(decompressLz4) },
  zstd: {
    async compress(bytes) {
      const params = { [constants.ZSTD_c_compressionLevel]: LEVEL }
      return [await promisify(zstdCompress)(bytes, { params, chunkSize: chunkSizeFor(bytes.length) })]
    },
    decompress: readsManyZstdFrames
      ? inOneCall(promisify(zstdDecompress))
      : oneByOne((bytes, maxOutputLength) => zstdDecompressSync(bytes, { maxOutputLength })),
  },
}
