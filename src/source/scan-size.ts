/** Sizes the reads of long scans, such as a verification, from the time that the last one took. Pure. */

const BYTES_MIN = 512 * 1024
/** Long enough to amortize the round trips of a read. Other requests on the connection wait this long. */
const TARGET_MS = 1000

export const FIRST_SCAN_BYTES = BYTES_MIN

export const nextScanBytes = (bytes: number, elapsedMs: number): number =>
  Math.max(BYTES_MIN, Math.floor((bytes * TARGET_MS) / Math.max(1, elapsedMs)))
