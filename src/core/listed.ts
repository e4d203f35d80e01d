/** Joins all items as a sentence does: "a, b and c". */
export const enumerated = (items: readonly (string | number)[], conjunction: 'and' | 'or' = 'and'): string =>
  items.length > 1 ? `${items.slice(0, -1).join(', ')} ${conjunction} ${items.at(-1)}` : items.join('')

/** Joins items for a message. Beyond `shownMax`, it counts the rest of `total`: "a, b and 3 more". */
export function listed(items: readonly (string | number)[], shownMax = 10, total: number = items.length): string {
  const shown = items.slice(0, shownMax).join(', ')
  return total > shownMax ? `${shown} and ${total - shownMax} more` : shown
}
