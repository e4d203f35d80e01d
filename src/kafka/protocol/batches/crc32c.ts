/** CRC-32C (Castagnoli), the checksum of record batches. */
import * as zlib from 'node:zlib'

/** CRC-32C of the bytes as an unsigned 32-bit number. `previous` continues a checksum over bytes that came before. */
type Crc32c = (bytes: Uint8Array, previous?: number) => number

// Node has had this function since 26.14, but @types/node does not declare it yet.
export const { crc32c } = zlib as typeof zlib & { readonly crc32c: Crc32c }
