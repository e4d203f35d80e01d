/** What tests and commands need of a simulator. */

export interface Simulator {
  /** The npm script that calls `runCommand` for it. */
  readonly script: string
  /** Rejects if a rule is broken. Resolves to how often things happened, which shows that the rules were exercised. */
  readonly run: (seed: number) => Promise<Readonly<Record<string, number>>>
}
