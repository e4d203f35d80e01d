/** Scans that only back up events. They slow down as the number of items grows, so that an idle node stays idle. */

const ITEMS_PER_PERIOD = 200
const FACTOR_MAX = 6
const ITEMS_PER_TURN_MIN = 500
const TURNS_MAX = 15

export const scanPeriodMs = (shortestMs: number, items: number): number =>
  shortestMs * Math.min(FACTOR_MAX, Math.max(1, items / ITEMS_PER_PERIOD))

/** Returns the entries that have waited longest, and moves them to the end. Every entry is in one of 15 turns. */
export function takeTurn<Key, Item>(items: Map<Key, Item>): [Key, Item][] {
  if (items.size <= ITEMS_PER_TURN_MIN) return [...items]
  const taken = [...items.entries().take(Math.max(ITEMS_PER_TURN_MIN, Math.ceil(items.size / TURNS_MAX)))]
  for (const [key, item] of taken) if (items.delete(key)) items.set(key, item)
  return taken
}
