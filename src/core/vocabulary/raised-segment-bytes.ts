/**
 * The values to which a joined node raises `segment.bytes` for a batch that does not fit. Each is one above a power of
 * two, so that the config sync can tell it from an operator's value without any stored state, and does not lower it.
 */
const INT_MAX = 2 ** 31 - 1

export const raisedSegmentBytes = (batchBytes: number): number =>
  Math.min(INT_MAX, 2 ** Math.ceil(Math.log2(batchBytes)) + 1)

export const isRaisedSegmentBytes = (bytes: number): boolean => Number.isInteger(Math.log2(bytes - 1))
