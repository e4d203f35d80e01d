/** Randomness as an argument: seeded in tests and simulations, seeded from the system in production. */

/** A stream of numbers in [0, 1). */
export type Random = () => number

export const systemRandom: Random = Math.random
