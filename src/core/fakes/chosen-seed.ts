/**
 * The seeds of random tests. They are fixed, so that a commit always gives the same result. `npm run explore` sets
 * LOCKSTEP_SEED to try others.
 */

export function chosenSeed(fixed = 1): number {
  const text = process.env['LOCKSTEP_SEED']
  if (text === undefined) return fixed
  if (!/^\d{1,15}$/.test(text)) throw new Error(`LOCKSTEP_SEED must be a non-negative integer, not "${text}"`)
  return Number(text)
}

/** The chosen seed and those that follow it. */
export const chosenSeeds = (count: number): number[] =>
  Array.from({ length: count }, (_, index) => chosenSeed() + index)
