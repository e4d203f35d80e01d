// One run of the simulation of two sides, from its seed alone: random actions with checks after each, then healing, and
// the way back to one writer and a mirror that is the same.

import { equal } from 'node:assert/strict'
import type { Simulator } from '../simulator.ts'
import { Administration } from './administration.ts'
import { bringTogether } from './bring-together.ts'
import { actAtRandom, heal } from './peer-actions.ts'
import { PeersRun } from './peers-run.ts'

/** Random actions of one run; between two of them up to 5 s pass. */
const actionsPerRun = 50

/** Last steps in the message of a failure; the environment variable STEPS asks for more. */
const stepsShown = Number(process.env['STEPS'] ?? 60)

export interface PeersReport {
  readonly seed: number
  readonly divergences: number
  readonly restores: number
  readonly incarnations: number
  readonly acknowledged: number
  readonly consumed: number
  readonly trace: readonly string[]
}

/** A run that broke a rule; the message ends with the last things that happened. */
export class PeersFailure extends Error {
  constructor({ fixture }: PeersRun, cause: unknown) {
    const text = cause instanceof Error ? cause.message : String(cause)
    super(`seed ${fixture.seed}: ${text}\n  ${fixture.trace.slice(-stepsShown).join('\n  ')}`, { cause })
    this.name = 'PeersFailure'
  }
}

export async function simulatePeers(seed: number): Promise<PeersReport> {
  const run = new PeersRun(seed)
  const { fixture, clients, groups, divergences, losses } = run
  try {
    await fixture.begin(topic => clients.produce(fixture.east, topic))
    for (let action = 0; action < actionsPerRun; action++) {
      actAtRandom(run)
      await fixture.step(250 + Math.round(fixture.random() ** 3 * 5000), () => run.check())
    }
    heal(run)
    await fixture.step(100_000, () => run.check())
    await bringTogether(run)
    losses.nothingLost()
    await groupsAtRest(run)
  } catch (error) {
    throw new PeersFailure(run, error)
  }
  for (const side of fixture.sides) side.cluster.process.kill()
  const incarnations = fixture.sides.reduce((sum, side) => sum + side.incarnations, 0)
  const counts = {
    divergences: divergences.divergences,
    restores: losses.restores,
    incarnations,
    consumed: groups.consumed,
  }
  return { seed, ...counts, acknowledged: clients.acknowledged.length, trace: fixture.trace }
}

/** While nobody consumes, nothing swings, and wherever somebody goes on, nothing is skipped. */
async function groupsAtRest({ fixture, groups }: PeersRun): Promise<void> {
  await fixture.step(20_000)
  groups.checkEnds()
  groups.checkBoth()
  const before = groups.snapshot()
  await fixture.step(10_000)
  equal(groups.snapshot(), before, 'offsets of groups swing')
}

async function simulateAdministration(seed: number): Promise<Administration['counts']> {
  const run = new PeersRun(seed)
  const administration = new Administration(run)
  await administration.simulate().catch(error => Promise.reject(new PeersFailure(run, error)))
  for (const side of run.fixture.sides) side.cluster.process.kill()
  return administration.counts
}

export const peersSimulator: Simulator = async seed => {
  const { divergences, restores, acknowledged, consumed } = await simulatePeers(seed)
  // That history takes three times as long as the other.
  const ofAdministration = seed % 3 === 0 && (await simulateAdministration(seed))
  return { divergences, restores, acknowledged, consumed, ...ofAdministration }
}
