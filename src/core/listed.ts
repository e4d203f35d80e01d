/** Joins items for a message. Beyond `shownMax`, it counts the rest of `total`: "a, b and 3 more". */
export function listed(items: readonly (string | number)[], shownMax = 10, total: number = items.length): string {
  const shown = items.slice(0, shownMax).join(', ')
  return total > shownMax ? `${shown} and ${total - shownMax} more` : shown
}
