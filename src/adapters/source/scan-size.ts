/** Sizes the first fetch of each read of a long scan, such as a verification, from the time that the last one took. */

/** Also the size of the first read. */
export const SCAN_BYTES_MIN = 512 * 1024
export const SCAN_BYTES_MAX = 4 * 1024 * 1024
/** Enough to estimate the size of records, for a read that the backfill continues. Fits Kafka's default send buffer. */
export const SCAN_PROBE_BYTES = 64 * 1024
/** Long enough to amortize the round trips of a read. Other requests on the connection wait this long. */
const TARGET_MS = 1000

export const nextScanBytes = (bytes: number, elapsedMs: number): number =>
  Math.max(SCAN_BYTES_MIN, Math.floor((bytes * TARGET_MS) / Math.max(1, elapsedMs)))
