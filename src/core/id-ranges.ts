/** Sets of ids, as ascending ranges that neither overlap nor touch. */

export interface IdRange {
  readonly first: bigint
  /** The first id after the range. */
  readonly end: bigint
}

/** The union of ranges in any order. */
export function mergeRanges(ranges: readonly IdRange[]): IdRange[] {
  const merged: IdRange[] = []
  for (const range of ranges.toSorted((a, b) => Number(a.first - b.first))) {
    const last = merged.at(-1)
    if (!last || last.end < range.first) merged.push(range)
    else if (last.end < range.end) merged[merged.length - 1] = { first: last.first, end: range.end }
  }
  return merged
}

/** `ranges` must be merged. */
export function rangeWith(ranges: readonly IdRange[], id: bigint): IdRange | undefined {
  let [low, high] = [0, ranges.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    const range = ranges[middle]
    if (!range || id < range.first) high = middle
    else if (id >= range.end) low = middle + 1
    else return range
  }
  return undefined
}
