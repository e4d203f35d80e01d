/** The seeded simulators by name, for their suites, `npm run simulate` and `npm run explore`. */
import { messageOf } from '../../../src/core/errors.ts'
import type { Simulator } from './simulator.ts'

export const SIMULATORS = {
  engine: async () => (await import('./simulate.ts')).engineSimulator,
  careless: async () => (await import('./client/careless/simulate-careless.ts')).carelessSimulator,
  client: async () => (await import('./client/simulate-client.ts')).clientSimulator,
  cuts: async () => (await import('./cuts/simulate-cuts.ts')).cutsSimulator,
  failback: async () => (await import('./client/failback/simulate-failback.ts')).failbackSimulator,
  peers: async () => (await import('./peers/simulate-peers.ts')).peersSimulator,
  tails: async () => (await import('./tails/simulate-tails.ts')).tailsSimulator,
  window: async () => (await import('./retry-window/simulate-window.ts')).windowSimulator,
} satisfies Record<string, () => Promise<Simulator>>

export type SimulatorName = keyof typeof SIMULATORS

export const SIMULATOR_NAMES = Object.keys(SIMULATORS) as SimulatorName[]

export const replayCommand = (name: SimulatorName, seed: number): string =>
  `npm run simulate -- ${name} --from ${seed} --seeds 1`

/** Adds the history's counts to `totals`. The error of a failed history ends with the command that replays it. */
export async function runHistory(
  { name, run }: { name: SimulatorName; run: Simulator },
  seed: number,
  totals: Record<string, number> = {},
): Promise<void> {
  try {
    for (const [what, count] of Object.entries(await run(seed))) totals[what] = (totals[what] ?? 0) + count
  } catch (error) {
    throw new Error(`${messageOf(error)}\nReplay it with: ${replayCommand(name, seed)}`)
  }
}
