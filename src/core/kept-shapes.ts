/**
 * V8 drops the hidden class of objects that have all died, and with it the optimized code of every function that has
 * inlined their use. Without a surviving instance, each collection that returns memory would recompile the data path.
 */
const kept: object[] = []

/** Call it once for a class of the data path whose instances live for less than a round. */
export function keepShape(instance: object): void {
  kept.push(instance)
}
