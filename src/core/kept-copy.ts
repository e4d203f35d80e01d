/** Copies bytes that stay in memory for long. */

/**
 * `Buffer.from` and `Buffer.concat` take small buffers from a shared block of 64 KiB, and each one keeps its whole block
 * in memory. A view of a response does the same with the response.
 */
export function keptCopy(...parts: readonly Uint8Array[]): Buffer {
  const copy = Buffer.allocUnsafeSlow(parts.reduce((sum, { length }) => sum + length, 0))
  let at = 0
  for (const part of parts) {
    copy.set(part, at)
    at += part.length
  }
  return copy
}
