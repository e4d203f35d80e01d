/** Sizes the reads of long scans, such as a verification, from the time that the last one took. Pure. */

/** Also the size of the first read. */
export const SCAN_BYTES_MIN = 512 * 1024
/** Long enough to amortize the round trips of a read. Other requests on the connection wait this long. */
const TARGET_MS = 1000

export const nextScanBytes = (bytes: number, elapsedMs: number): number =>
  Math.max(SCAN_BYTES_MIN, Math.floor((bytes * TARGET_MS) / Math.max(1, elapsedMs)))
