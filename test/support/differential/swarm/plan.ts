/** Draws a wave of the swarm from a seed: its site, links and faults, and the history of each topic. */

import type { Random } from '../../../../src/core/async/random.ts'
import { seededRandom } from '../../../../src/core/fakes/seeded-random.ts'
import { integerBelow, pick } from '../../scenarios/chance.ts'
import type { Step, Write } from '../history.ts'
import {
  BROKER_OPTIONS,
  type Configs,
  DAY_MS,
  draw,
  drawLinkConfigs,
  HOUR_MS,
  type Mode,
  mirrorOptions,
  nodeOptions,
  SOURCE_TOPIC_OPTIONS,
  TIERED,
} from './options.ts'

export const ROUND_COUNT = 10
const HISTORIES_PER_LINK = 6

/** These run while the clients act, except for a power loss, which takes the records that they have just written. */
export type Fault =
  | {
      readonly kind: 'node-restart' | 'node-kill' | 'node-disk' | 'broker-restart' | 'broker-disk'
      readonly of: number
    }
  | { readonly kind: 'power-loss'; readonly brokers: readonly number[]; readonly isSourceDown: boolean }

export interface SwarmLink {
  readonly name: string
  readonly configs: Configs
  readonly pausedRound: number | undefined
}

export interface SwarmRound {
  readonly steps: readonly Step[]
  readonly isPaused: boolean
  /** What an operator does to the mirror before the steps. */
  readonly chore: 'recreate' | 'move' | undefined
}

export interface SwarmHistory {
  readonly topic: string
  readonly mirror: string
  readonly link: SwarmLink
  readonly partitions: number
  readonly configs: Configs
  readonly mirrorConfigs: Configs
  readonly prelude: readonly Step[]
  /** The ending follows the last round, without a wait. After `ROUND_COUNT` rounds, the mirror first catches up. */
  readonly rounds: readonly SwarmRound[]
  /** A mirror whose source was deleted or recreated is failed over at the end of the wave. */
  readonly ending: 'promote' | 'failover' | 'delete-mirror' | 'delete-source' | 'recreate-source'
}

const JOB_EVENTS = ['other-deleted', 'other-paused', 'other-transaction', 'local-commit', 'early-member'] as const

export interface SwarmJob {
  readonly link: SwarmLink
  /** The events of another topic happen in `round`, and the others just before the failover. */
  readonly event: (typeof JOB_EVENTS)[number] | 'new-output'
  readonly round: number
}

export interface SitePlan {
  readonly mode: Mode
  readonly nodes: readonly Configs[]
  readonly brokers: readonly Configs[]
  readonly isSourceTiered: boolean
  readonly isDestinationTiered: boolean
}

export interface WavePlan {
  readonly site: SitePlan
  readonly links: readonly SwarmLink[]
  readonly histories: readonly SwarmHistory[]
  /** One for each link that syncs offsets and takes recovery points. */
  readonly jobs: readonly SwarmJob[]
  /** By round. */
  readonly faults: ReadonlyMap<number, Fault>
}

export const syncs = ({ configs }: SwarmLink, name: string): boolean =>
  configs['topic.config.sync.include']?.split(',').includes(name) ?? /retention|compaction/.test(name)

export const createsMirrors = ({ configs }: SwarmLink): boolean => 'auto.create.mirror.topics.enable' in configs

interface WaveSize {
  readonly historyCount: number
  /** It includes one power loss, if the mode has brokers. */
  readonly faultCount: number
  /** Default 3. A single broker has the only copy, so it suits no fault but the power loss of joined mode. */
  readonly brokerCount?: number
}

export function drawWave(mode: Mode, seed: number, { historyCount, faultCount, brokerCount = 3 }: WaveSize): WavePlan {
  const random = seededRandom(Math.imul(seed, 0x9e3779b1))
  const ofNodes = nodeOptions(mode, { historyCount, hasTail: random() < 0.85 })
  const site: SitePlan = {
    mode,
    nodes: times(mode === 'standalone' ? 1 : 2, () => draw(ofNodes, random)),
    brokers: times(mode === 'standalone' ? 0 : brokerCount, () => draw(BROKER_OPTIONS, random)),
    isSourceTiered: random() < 0.4,
    // Only a partition's leader uploads segments, and a node has no remote tier.
    isDestinationTiered: random() < 0.5 && mode === 'client',
  }
  const links = times(Math.ceil(historyCount / HISTORIES_PER_LINK), (index): SwarmLink => {
    const name = `s${seed}-${index}`
    const pausedRound = random() < 0.3 ? integerBelow(ROUND_COUNT, random) : undefined
    const isTooHigh = (key: string) => key === 'mirror.replication.factor' && brokerCount === 1
    return { name, configs: without(drawLinkConfigs(mode, name, random), isTooHigh), pausedRound }
  })
  const faults = drawFaults(mode, faultCount, random)
  const histories = links.flatMap((link, at) =>
    times(Math.min(HISTORIES_PER_LINK, historyCount - at * HISTORIES_PER_LINK), index =>
      drawHistory(`${link.name}-${index}`, { site, link, faultRounds: [...faults.keys()] }, random),
    ),
  )
  const jobs = links
    .filter(
      ({ configs }) => 'consumer.offset.sync.enable' in configs && configs['consumer.offset.rewind.max.ms'] !== '0',
    )
    .map((link): SwarmJob => {
      const event = createsMirrors(link) && random() < 0.7 ? 'new-output' : pick(JOB_EVENTS, random)
      // A paused or failed mirror holds the link's progress topic back, and a job's mirror stays so until the end.
      const holdsProgress = /^other-(paused|deleted)$/.test(event) && 'mirror.progress.topics' in link.configs
      return { link, event: holdsProgress ? 'local-commit' : event, round: integerBelow(ROUND_COUNT, random) }
    })
  return { site, links, histories, jobs, faults }
}

const times = <T>(count: number, create: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, index) => create(index))

function drawFaults(mode: Mode, count: number, random: Random): Map<number, Fault> {
  const kinds = {
    standalone: ['node-restart', 'node-kill'],
    client: ['node-restart', 'node-kill', 'broker-restart', 'broker-disk'],
    joined: ['node-restart', 'node-kill', 'node-disk', 'broker-restart', 'broker-disk'],
  } as const
  const faults = new Map<number, Fault>()
  // In client mode, no node has a copy of what all brokers lose.
  const brokers = mode === 'joined' ? [0, 1, 2] : [integerBelow(3, random)]
  if (mode !== 'standalone' && count > 0)
    faults.set(ROUND_COUNT - 1 - integerBelow(5, random), { kind: 'power-loss', brokers, isSourceDown: random() < 0.5 })
  while (faults.size < Math.min(count, ROUND_COUNT - 1)) {
    const round = 1 + integerBelow(ROUND_COUNT - 1, random)
    if (!faults.has(round)) faults.set(round, { kind: pick(kinds[mode], random), of: integerBelow(6, random) })
  }
  return faults
}

function drawHistory(
  topic: string,
  { site, link, faultRounds }: { site: SitePlan; link: SwarmLink; faultRounds: readonly number[] },
  random: Random,
): SwarmHistory {
  const early = pick(['promote', 'failover', 'failover', 'delete-mirror', 'delete-source', 'recreate-source'], random)
  const endsEarly = random() < 0.4 && !(early === 'delete-mirror' && createsMirrors(link))
  const ending = endsEarly ? early : pick(['promote', 'failover'], random)
  // Operators tend to act when something has failed.
  const lastRound = Math.min(ROUND_COUNT - 2, pick([...faultRounds, 2 + integerBelow(ROUND_COUNT, random)], random))
  const drawn = draw(SOURCE_TOPIC_OPTIONS, random)
  const tier = (isTiered: boolean) =>
    isTiered && drawn['cleanup.policy'] === 'delete' && random() < 0.7 ? draw(TIERED, random) : {}
  // The oracle needs the last log start offset of a source that is deleted.
  const expires = !ending.endsWith('-source')
  const configs = { ...without(drawn, name => !expires && /^retention/.test(name)), ...tier(site.isSourceTiered) }
  const own = without(draw(mirrorOptions(site.mode), random), name => syncs(link, name))
  const stepsOf = drawWorkload({ link, expires }, random)
  const [pauses, chores] = [pick([0, 0, 0.2], random), createsMirrors(link) ? 0 : pick([0, 0, 0.15], random)]
  let isPaused = false
  const rounds = times(endsEarly ? lastRound + 1 : ROUND_COUNT, (index): SwarmRound => {
    if (random() < (isPaused ? 0.5 : pauses)) isPaused = !isPaused
    const chore =
      random() < chores ? pick(site.mode === 'joined' ? ['recreate', 'move'] : ['recreate'], random) : undefined
    return { isPaused, chore, steps: stepsOf(index) }
  })
  const start: Step[] = random() < 0.5 ? [{ op: 'start-at', offset: pick([1, 77, 500], random) }] : []
  return {
    topic,
    mirror: `${link.configs['cluster.link.prefix'] ?? ''}${topic}`,
    link,
    partitions: pick([1, 1, 1, 2, 3], random),
    configs,
    mirrorConfigs: createsMirrors(link) ? {} : { ...own, ...tier(site.isDestinationTiered) },
    prelude: [...start, ...times(integerBelow(3, random), index => stepsOf(index - 2)).flat()],
    rounds,
    ending,
  }
}

const without = (configs: Configs, isLeftOut: (name: string) => boolean): Configs =>
  Object.fromEntries(Object.entries(configs).filter(([name]) => !isLeftOut(name)))

/** Returns the steps of a round. Rounds below 0 precede the mirror. */
function drawWorkload(
  { link, expires }: { link: SwarmLink; expires: boolean },
  random: Random,
): (round: number) => Step[] {
  const rate = (chance: number) => pick([0, chance], random)
  const [transactions, purges, growth, tombstones] = [rate(0.3) && rate(0.5), rate(0.25), rate(0.1), rate(0.15)]
  const [reconfigurations, disorderMs] = [expires ? rate(0.1) : 0, pick([0, 0, 0, 12 * HOUR_MS], random)]
  const forwards = 'mirror.produce.forwarding.enable' in link.configs ? rate(0.5) : 0
  const spanMs = pick([0, 6 * DAY_MS, 6 * DAY_MS], random)
  const codec = pick(['none', 'none', 'gzip', 'snappy', 'lz4', 'zstd'], random)
  // A topic's keys change their nature over time: the same few are updated, or new ones are added.
  let newKeys = pick([0, 0, 0.5, 1], random)
  let keyCount = 0
  const key = () =>
    random() < newKeys ? `n${keyCount++}` : `${random() < tombstones ? '-' : ''}k${integerBelow(8, random)}`
  const write = (round: number, keyOf: () => string): Write => {
    const keys = times(1 + integerBelow(16, random), keyOf)
    const ageMs = (spanMs * (ROUND_COUNT - 1 - round)) / (ROUND_COUNT + 1)
    const shapes = keys.map((_, index) => ({
      headers: [],
      timestampShiftMs: index - Math.floor(ageMs + random() * disorderMs),
      paddingBytes: 300,
      isKeyless: false,
    }))
    return { op: 'write', keys, shapes, codec, partition: pick([0, 0, 0, 1, 2, 3], random) }
  }
  return round => {
    if (random() < 0.3) newKeys = pick([0, 0.5, 1], random)
    const sometimes = (chance: number, step: () => Step) => (random() < chance ? [step()] : [])
    const writes = times(1 + integerBelow(5, random), () => [
      { ...write(round, key), ...(random() < transactions && { producer: 0 }) },
      ...sometimes(transactions, () => ({ op: pick(['commit', 'commit', 'abort'], random), producer: 0 })),
    ])
    return [
      ...sometimes(growth, () => ({ op: 'add-partition' })),
      ...writes.flat(),
      ...sometimes(round < 0 ? 0 : forwards, () => ({ ...write(round, () => `f${keyCount++}`), isForwarded: true })),
      ...sometimes(purges, () => ({ op: 'delete-records', back: integerBelow(60, random), partition: 0 })),
      ...sometimes(0.5, () => ({ op: 'commit-offset', back: integerBelow(8, random) })),
      ...sometimes(reconfigurations, () => ({ op: 'configure', configs: { 'retention.ms': String(2 * DAY_MS) } })),
    ]
  }
}
