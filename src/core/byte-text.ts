/** Sizes for people, in the CLI and in the sentences of responses. */

const UNITS = ['B', 'KB', 'MB', 'GB', 'TB', 'PB']

/** Bytes with three digits: "1.53 MB". */
export function byteText(bytes: number): string {
  let value = bytes
  let unit = 0
  for (; value >= 999.5 && unit < UNITS.length - 1; unit++) value /= 1000
  const digits = unit === 0 || value >= 99.95 ? 0 : value >= 9.995 ? 1 : 2
  return `${value.toFixed(digits)} ${UNITS[unit]}`
}
