/** Splits work into requests of a bounded size. */

/** Keeps the order. An item above `sizeMax` gets a chunk of its own, and no chunk holds two items with the same key. */
export function chunksOf<T>(
  items: readonly T[],
  limits: { readonly sizeMax: number; readonly sizeOf: (item: T) => number; readonly keyOf?: (item: T) => string },
): T[][] {
  const chunks: T[][] = []
  const keys = new Set<string>()
  let total = 0
  for (const item of items) {
    const size = limits.sizeOf(item)
    const key = limits.keyOf?.(item)
    if (chunks.length === 0 || total + size > limits.sizeMax || (key !== undefined && keys.has(key))) {
      chunks.push([])
      keys.clear()
      total = 0
    }
    chunks.at(-1)?.push(item)
    if (key !== undefined) keys.add(key)
    total += size
  }
  return chunks
}
