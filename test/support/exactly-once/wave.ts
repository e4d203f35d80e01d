/**
 * One wave of the exactly-once suite. Several banks run on one source, and each has a link to each destination. Their
 * partitions lag at random, every link loses the source at its own moment, and the source is killed.
 */
import { ok } from 'node:assert/strict'
import { setTimeout as delay } from 'node:timers/promises'
import type { Random } from '../../../src/core/async/random.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { eventually } from '../eventually.ts'
import { Opened, settled } from '../opened.ts'
import { integerBelow, pick } from '../scenarios/chance.ts'
import { MirrorLink } from '../scenarios/mirror-link.ts'
import type { TopicSide } from '../scenarios/topic-side.ts'
import { BankLink, CONTROL, type Outcome, OWN_TOPICS, PARTITIONS, topicsOf } from './bank-link.ts'
import { type Destination, type Mode, type Source, startDestinations, startSource } from './site.ts'

/** `earlier`: a node crashes, and the sets find new cuts. `restarts` and `lost`: it dies about when the source does. */
export type NodeFault = 'none' | 'earlier' | 'restarts' | 'lost'

export interface WavePlan {
  readonly banks: number
  readonly faults: Readonly<Record<Mode, NodeFault>>
  readonly hasTails: boolean
}

const TAIL_BYTES = 4 << 20
const STEP_MS = 250
/** The source is killed in the second half of these steps. */
const STEPS = 48
/** More offsets than the transactions in flight and a run of aborts can take. */
const CONTROL_MARGIN = 24

export async function runWave(plan: WavePlan, random: Random): Promise<Outcome[]> {
  const opened = new Opened()
  try {
    const banks = [CONTROL, ...Array.from({ length: plan.banks }, (_, index) => `bank${index}`)]
    const starting = startSource(opened, seededRandom(integerBelow(2 ** 31, random)))
    const tailBytes = plan.hasTails ? TAIL_BYTES : undefined
    const [source, topicIds, destinations] = await settled([
      starting,
      starting.then(({ side }) => startBanks(side, banks, random)),
      startDestinations(opened, { tailBytes, losesNode: plan.faults.joined !== 'none' }),
    ])
    const links = destinations.flatMap(destination => banks.map(bank => new BankLink(bank, destination)))
    await new Wave({ plan, random, source, topicIds, destinations, links }).loseSource()
    await settled(links.map(link => link.failOver()))
    for (const { side } of destinations) await side.call('watch-mirrors', { op: 'stop' })
    return await settled(links.map(link => link.audit()))
  } finally {
    await opened.close()
  }
}

/** Resolves to the ids of the topics, once Kafka Streams has created its own. */
async function startBanks(side: TopicSide, banks: readonly string[], random: Random): Promise<Map<string, string>> {
  const names = banks.flatMap(bank => OWN_TOPICS.map(name => `${bank}-${name}`))
  await side.call('create-topics', { topics: names.map(name => ({ name, partitions: PARTITIONS.length })) })
  for (const bank of banks) await side.call('run-bank', { bank, seed: integerBelow(2 ** 31, random) })
  const ids = new Map<string, string>()
  for (const topic of banks.flatMap(topicsOf))
    ids.set(topic, (await eventually(() => side.describe(topic), { intervalMs: 500 })).id)
  return ids
}

interface WaveParts {
  readonly plan: WavePlan
  readonly random: Random
  readonly source: Source
  readonly topicIds: ReadonlyMap<string, string>
  readonly destinations: readonly Destination[]
  readonly links: readonly BankLink[]
}

class Wave {
  readonly #parts: WaveParts

  constructor(parts: WaveParts) {
    this.#parts = parts
  }

  async loseSource(): Promise<void> {
    const { plan, random, source, destinations, links } = this.#parts
    await settled(links.map(link => link.create(source.bootstrap, { usesPrefix: random() < 0.5 })))
    for (const destination of destinations) {
      const topics = links.flatMap(link => (link.destination === destination ? link.topics : []))
      await destination.side.call('watch-mirrors', { op: 'start', topics })
    }
    await source.side.call('set-property', { name: 'bank.open', value: 'true' })
    await settled(links.flatMap(link => [link.awaitOutput(), link.awaitCut()]))
    if (plan.hasTails) await this.#fillTails()
    const crashed = destinations.filter(({ mode }) => plan.faults[mode] === 'earlier')
    await settled(crashed.map(({ nodes }) => pick(nodes, random).crash()))
    if (crashed.length > 0) await settled(links.map(link => link.awaitCut()))
    await source.side.call('set-property', { name: 'bank.purges', value: 'true' })
    source.skew.isOn = true
    await this.#unbalanceControl()
    await this.#lagAndKill()
  }

  async #lagAndKill(): Promise<void> {
    const { plan, random, source, destinations, links } = this.#parts
    const { withheld, dropped } = source.line
    const lastStep = STEPS / 2 + integerBelow(STEPS / 2, random)
    // The links whose step never comes lose the source by its death.
    const losses = links.map(({ name }) => ({ name, step: 4 + integerBelow(STEPS, random) }))
    const deaths = destinations.flatMap(({ mode, nodes }) => {
      const fault = plan.faults[mode]
      const death = { node: pick(nodes, random), fault, step: lastStep - integerBelow(STEPS / 4, random) }
      return fault === 'restarts' || fault === 'lost' ? death : []
    })
    const places = this.#placesOf([...new Set(links.flatMap(({ bank, topics }) => (bank === CONTROL ? [] : topics)))])
    const dying: Promise<void>[] = []
    for (let step = 0; step <= lastStep; step++) {
      // A partition lags for a second on average, and a few partitions of each bank lag at any time.
      for (const place of places)
        if (random() < (withheld.has(place) ? 0.25 : 0.04) && !withheld.delete(place)) withheld.add(place)
      for (const { name } of losses.filter(loss => loss.step === step)) dropped.add(name)
      for (const { node, fault } of deaths.filter(death => death.step === step))
        dying.push(fault === 'lost' ? node.kill() : node.crash())
      await delay(integerBelow(2 * STEP_MS, random))
    }
    await settled([source.kill(), ...dying])
  }

  /** The control's debits and state run ahead of its credits and output, so that it fails with every seed. */
  async #unbalanceControl(): Promise<void> {
    const { source, destinations } = this.#parts
    for (const place of this.#placesOf([`${CONTROL}-credits`, `${CONTROL}-counts`])) source.line.withheld.add(place)
    const endOf = async (side: TopicSide, topic: string, end: 'highWatermark' | 'lastStable'): Promise<number> =>
      (await side.describe(topic)).partitions.reduce((sum, partition) => sum + partition[end], 0)
    const runAhead = async (topic: string): Promise<void> => {
      const end = await endOf(source.side, topic, 'highWatermark')
      for (const { side } of destinations)
        await eventually(async () => ok((await endOf(side, topic, 'lastStable')) > end + CONTROL_MARGIN, topic), {
          intervalMs: 500,
        })
    }
    await settled([runAhead(`${CONTROL}-debits`), runAhead(`${CONTROL}-totals-changelog`)])
  }

  /** A topic outside the sets takes the nodes beyond their limit, so that they drop the older records of the banks. */
  async #fillTails(): Promise<void> {
    const { source, destinations } = this.#parts
    const joined = destinations.find(({ mode }) => mode === 'joined')
    ok(joined)
    await source.side.createTopic('ballast')
    const link = await MirrorLink.create(joined.nodes[0], 'ballast', source)
    await eventually(() => link.mirror('ballast'))
    const generate = { count: 1000, valueBytes: (2 * TAIL_BYTES) / 1024, random: true }
    await source.side.produce('ballast', { generate })
    await eventually(async () => ok((await joined.side.describe('ballast')).partitions[0]?.highWatermark === 1000))
  }

  #placesOf(topics: readonly string[]): string[] {
    return topics.flatMap(topic => PARTITIONS.map(partition => `${this.#parts.topicIds.get(topic)}-${partition}`))
  }
}
