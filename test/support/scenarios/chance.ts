// Choices of the randomised suites: every one follows from the seed that is printed.
import type { Random } from '../../../src/core/async/random.ts'

/** `LOCKSTEP_ROUNDS`, or the number that CI has time for. */
export const chosenRounds = (inCi: number): number => Number(process.env['LOCKSTEP_ROUNDS'] ?? inCi)

/** 0 to `limit` - 1. */
export const integerBelow = (limit: number, random: Random): number => Math.floor(random() * limit)

/** One of several. */
export function pick<const T>(choices: readonly T[], random: Random): T {
  const chosen = choices[integerBelow(choices.length, random)]
  if (chosen === undefined) throw new Error('nothing to choose from')
  return chosen
}
