/** What tests and commands need of a simulator. */

/** Rejects if a rule is broken. Resolves to how often things happened, which shows that the rules were exercised. */
export type Simulator = (seed: number) => Promise<Readonly<Record<string, number>>>
