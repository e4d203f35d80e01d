/** Offsets inside the product are safe integers; only wire messages hold bigint (docs/decisions/0002-offsets.md). */

const halves = new DataView(new ArrayBuffer(8))

/** As `Number` for an int64. That calls V8's runtime, and this compiles to a few instructions. */
export function numberOfInt64(value: bigint): number {
  halves.setBigInt64(0, value)
  const high = halves.getInt32(0)
  const low = halves.getInt32(4)
  return high === low >> 31 ? low : high * 2 ** 32 + (low >>> 0)
}

/** Converts an int64 of the wire. Negative sentinels (-1, -2, ...) pass. Throws RangeError beyond 2^53. */
export function offsetFromWire(value: bigint): number {
  const n = numberOfInt64(value)
  if (!Number.isSafeInteger(n)) throw new RangeError(`offset ${value} exceeds the supported maximum of 2^53`)
  return n
}

export const offsetToWire = (value: number): bigint => BigInt(value)
