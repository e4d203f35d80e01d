/** Estimates the compiled size of an RE2 expression, so that a huge one is refused before it blocks the event loop. */

/** A compiled step takes about a kilobyte. */
const STEPS_MAX = 250_000
/** RE2's limit on the product of nested repeat counts. */
const REPETITIONS_MAX = 1000

/** The upper bound on the steps is the expression's length times all its repeat counts. */
export function isTooLargeToCompile(regex: string): boolean {
  let repetitions = 1
  for (const [, least, most] of regex.matchAll(/\{(\d+)(?:,(\d*))?\}/g))
    repetitions = Math.min(REPETITIONS_MAX, repetitions * Math.max(1, Number(least), Number(most ?? 0)))
  return regex.length * repetitions > STEPS_MAX
}
