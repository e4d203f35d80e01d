/**
 * One run of the simulation, from its seed alone: random steps with checks after each, then healing and the final
 * checks.
 */
import { actAtRandom, restartEnded } from './actions.ts'
import { checkBystander } from './bystander.ts'
import { Checks } from './checks.ts'
import { unblockMirrored } from './cutovers.ts'
import { SimulationFixture } from './fixture.ts'
import { linkOf, sourceTopicNames } from './link-names.ts'
import { unitOf } from './liveness.ts'
import { alterWest, createLinks, createMirrors } from './operator-actions.ts'
import { Promises } from './promises.ts'
import { soundDisk } from './simulated-process.ts'
import type { Simulator } from './simulator.ts'
import { adoptGroup } from './sync-actions.ts'
import { soundNetwork } from './world.ts'

/** Random steps of one run; between two of them up to 2.5 s pass. */
const stepsPerRun = 200

/** Last steps in the message of a failure; the environment variable STEPS asks for more. */
const stepsShown = Number(process.env['STEPS'] ?? 40)

export interface SimulationReport {
  /** How often things happened. */
  readonly counts: Readonly<Record<string, number>>
  /** Everything that was done and answered, in order. */
  readonly trace: readonly string[]
}

/** A run that broke a rule; the message ends with the last things that happened. */
export class SimulationFailure extends Error {
  constructor(fixture: SimulationFixture, cause: unknown) {
    const text = cause instanceof Error ? cause.message : String(cause)
    const steps = fixture.trace.slice(-stepsShown).join('\n  ')
    super(`seed ${fixture.seed} (${[...fixture.features].join(', ')}): ${text}\n  ${steps}`, { cause })
    this.name = 'SimulationFailure'
  }
}

export async function simulate(seed: number): Promise<SimulationReport> {
  const fixture = new SimulationFixture(seed)
  const promises = new Promises()
  const checks = new Checks(fixture, promises)
  try {
    await run(fixture, promises, checks)
  } catch (error) {
    throw new SimulationFailure(fixture, error)
  }
  return { counts: { ...fixture.counts, incarnations: fixture.nodes.incarnations }, trace: fixture.trace }
}

export const engineSimulator: Simulator = async seed => (await simulate(seed)).counts

async function run(fixture: SimulationFixture, promises: Promises, checks: Checks): Promise<void> {
  for (const name of sourceTopicNames) if (fixture.random() < 0.8) fixture.createSourceTopic(name)
  fixture.nodes.start()
  await fixture.clock.advance(1000)
  await createLinks(fixture, promises)
  createMirrors(fixture, promises)
  await fixture.clock.advance(1000)
  for (let step = 0; step < stepsPerRun; step++) {
    actAtRandom(fixture, promises)
    checks.producers.produce()
    sample(fixture)
    await fixture.clock.advance(Math.round(fixture.random() ** 3 * 2500))
    for (const source of fixture.sources) source.settleElections(fixture.clock.monotonicMs())
    sample(fixture)
    await checks.afterStep()
  }
  await heal(fixture, promises, checks)
  await checks.atEnd()
  await checkBystander(fixture, promises)
  for (const source of fixture.sources) source.wake()
  await stopped(fixture)
}

const sample = (fixture: SimulationFixture) => {
  for (const source of fixture.sources) source.sample(fixture.clock.monotonicMs())
}

/** Ends the faults of the nodes, their disks and their network. */
export function healNodes(fixture: SimulationFixture): void {
  fixture.note('everything heals')
  restartEnded(fixture)
  for (const { process } of fixture.nodes.all) process.planCrash({ at: Number.POSITIVE_INFINITY, side: 'before' })
  if (fixture.areNodesCutOff) fixture.nodes.cutOff(false)
  Object.assign(fixture.localFaults, soundDisk)
  Object.assign(fixture.networkFaults, soundNetwork)
  fixture.slow()
}

/** All faults end; the link goes on, failed and paused mirrors are resumed if they can be. */
async function heal(fixture: SimulationFixture, promises: Promises, checks: Checks): Promise<void> {
  healNodes(fixture)
  fixture.registries.outages.clear()
  for (const source of fixture.sources) {
    source.outage = undefined
    source.damagedResponses = 0
    source.forbidden.clear()
    for (const topic of source.topics.values())
      for (const log of topic.partitions) {
        // These end both producers' transactions, and an offset gap at the end that no fetch would report.
        for (const kind of ['abort', 'commit'] as const)
          log.append({ count: 1, gap: 0, kind, serial: fixture.batches++ })
        log.settleHighWatermark()
      }
    source.wake()
  }
  sample(fixture)
  for (const group of fixture.cluster.groups.values()) group.hasMembers = false
  await fixture.clock.advance(15_000)
  await checks.afterStep()
  // The last requests have had their responses by now, and the operator is about to undo some of them.
  promises.configs.clear()
  promises.mirrors.clear()
  void alterWest(fixture, 'cluster.link.paused', 'false')
  // A mirror whose source topic is gone fails only after the retry timeout.
  for (let round = 0; round < 2; round++) {
    await fixture.clock.advance(100)
    const request = { selection: { pattern: '.*' }, validateOnly: false }
    for (const { name } of fixture.witness.durable.links())
      void fixture.request(`resume ${name}`, fixture.engine.alterMirrors(name, 'resume', request))
    await fixture.clock.advance(1000)
    promoteUnits(fixture, promises)
    await fixture.clock.advance(24_000)
    await checks.afterStep()
  }
  for (const { group, topic } of fixture.cluster.lateCommits) void adoptGroup(fixture, linkOf(topic), group)
  await adoptRewoundGroups(fixture)
  unblockMirrored(fixture, checks.cutovers)
  await fixture.clock.advance(6000)
}

/** A promote that has failed resumes as ACTIVE, and the others of its unit wait until it is requested again. */
function promoteUnits(fixture: SimulationFixture, promises: Promises): void {
  const pending = fixture.witness.durable.mirrors().filter(({ state }) => state === 'PENDING_STOPPED')
  for (const { mirrorTopic, topicId, state } of new Set(pending.flatMap(record => unitOf(fixture, record)))) {
    if (state !== 'ACTIVE') continue
    promises.promoting.add(topicId)
    const request = { selection: { names: [mirrorTopic] }, validateOnly: false, accept: ['SOURCE_WRITES'] }
    void fixture.request(`promote ${mirrorTopic}`, fixture.engine.alterMirrors(linkOf(mirrorTopic), 'promote', request))
  }
}

/**
 * Follows the remedy that a waiting promote reports. It names only its first errors, so this can take several rounds.
 */
async function adoptRewoundGroups(fixture: SimulationFixture): Promise<void> {
  for (let round = 0; round < 3; round++) {
    const adoptions = fixture.engine.listLinks().flatMap(({ name: link }) => {
      const errors = fixture.engine.listMirrors({ link, status: undefined }).flatMap(each => each.stateTransitionErrors)
      const groups = new Set(errors.flatMap(({ message }) => /lockstep group adopt ([\w-]+)/.exec(message)?.[1] ?? []))
      return [...groups].map(group => ({ link, group }))
    })
    if (adoptions.length === 0) return
    for (const { link, group } of adoptions) void adoptGroup(fixture, link, group)
    await fixture.clock.advance(10_000)
  }
}

export async function stopped(fixture: SimulationFixture): Promise<void> {
  let isStopped = false
  const stopping = Promise.all(fixture.nodes.all.map(({ engine }) => engine.stop())).then(() => {
    isStopped = true
  })
  for (let waited = 0; !isStopped; waited++) {
    if (waited === 100) throw new Error('the engine does not stop')
    await fixture.clock.advance(200)
  }
  await stopping
}
