/**
 * The differential test in client mode. Java and librdkafka consumers compare the mirrors with the source and with
 * what its producers wrote. LOCKSTEP_ROUNDS is the number of histories, and LOCKSTEP_SEED the seed of the first.
 */
import { deepStrictEqual } from 'node:assert/strict'
import { after, before, describe, type TestContext, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { mapBounded } from '../../../src/core/async/bounded-work.ts'
import { chosenSeed } from '../../../src/core/fakes/chosen-seed.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { type ClientFixture, diagnosing, startClientFixture } from '../../support/client-mode/client-fixture.ts'
import { readTopicsInPython } from '../../support/clients/confluent.ts'
import { compareAgedTopics } from '../../support/differential/aged-topics.ts'
import { clientHistory } from '../../support/differential/client-history.ts'
import { isRepair, type Observation } from '../../support/differential/compare.ts'
import { roundCount } from '../../support/differential/history.ts'
import { compareKnownCases, knownCases } from '../../support/differential/known-cases.ts'
import { withOffsetRules } from '../../support/differential/offset-rules.ts'
import { recordRules } from '../../support/differential/record-rules.ts'
import { createLinks, eagerLogs, forgetfulSource, hasFaults, roundMsMin } from '../../support/differential/settings.ts'
import { firstOpenOffset } from '../../support/differential/topic-run.ts'
import { Wave, type WaveOptions } from '../../support/differential/wave.ts'
import { eventually } from '../../support/eventually.ts'
import type { LockstepNode } from '../../support/lockstep-process.ts'
import { skipWithout } from '../../support/requirements.ts'
import { chosenRounds, integerBelow } from '../../support/scenarios/chance.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'

const seed = chosenSeed()
const count = chosenRounds(24)
const WAVE_SIZE = 120
const OWN_RETENTION = 'own-retention'

/** The `lockstep.client.gap.fill` of the two nodes, by a wave's seed. The first pair mixes both kinds. */
const GAP_FILLS = [
  ['markers', 'transactions'],
  ['markers', 'markers'],
  ['transactions', 'transactions'],
] as const
const fillsOf = (first: number) => GAP_FILLS[Math.floor(first / WAVE_SIZE) % GAP_FILLS.length] ?? GAP_FILLS[0]

/** The source rejects a transaction whose first batch takes longer than this to verify, and waves are large. */
const sourceProperties = { ...forgetfulSource, 'producer.id.expiration.ms': '3000' }
/** The destination soon applies retention, and forgets a producer whose last record is old. */
const destinationProperties = {
  ...eagerLogs,
  'producer.id.expiration.check.interval.ms': '1000',
}
/** The cleaner never reaches the active segment, so such a mirror must have every record of the source. */
const ONE_SEGMENT = { 'segment.ms': String(Number.MAX_SAFE_INTEGER) }

let fixture: ClientFixture
let nodes: readonly [LockstepNode, LockstepNode]
const diagnosed = diagnosing(() => fixture)

describe('client mode keeps every committed record at its offset', { skip: skipWithout('java', 'python') }, () => {
  before(async () => {
    fixture = await startClientFixture({ sourceProperties, destinationProperties })
    nodes = await startNodes(fillsOf(seed))
    await prepare(nodes[0])
  })
  after(() => fixture?.close())

  test(
    'aged topics have the searches, offsets, lag, retention and compaction of their sources',
    diagnosed(() =>
      compareAgedTopics({ node: nodes[0], sides: { source: fixture.there, mirror: fixture.here } }, 'records'),
    ),
  )

  test(
    'tombstones that the source removes during a pause are repaired and reported [compaction: client] [repair: client]',
    diagnosed(() =>
      compareKnownCases(
        optionsFor(nodes[0]),
        // The mirror never holds an open transaction, so it cannot lose a marker.
        knownCases.filter(({ incident }) => incident === 'lost_tombstone'),
      ),
    ),
  )

  for (let index = 0; index * WAVE_SIZE < count; index++) {
    const first = seed + index * WAVE_SIZE
    const seeds = Array.from({ length: Math.min(WAVE_SIZE, seed + count - first) }, (_, more) => first + more)
    const fills = fillsOf(first)
    test(`in ${seeds.length} histories from seed ${first}, with ${fills.join(' and ')} in offset gaps [offsets: client] [aborted: client] [isolation: client]`, t =>
      diagnosed(async () => {
        if (index > 0) {
          await Promise.all(nodes.map(node => node.stop()))
          nodes = await startNodes(fills)
        }
        await runWave(t, nodes, seeds)
      })())
  }

  test(
    'a mirror whose link does not sync retention applies its own',
    diagnosed(() =>
      eventually(async () => {
        const [partition] = (await fixture.here.describe(OWN_RETENTION)).partitions
        deepStrictEqual([partition?.logStart, partition?.highWatermark], [2, 4])
      }),
    ),
  )
})

function startNodes(fills: readonly [string, string]): Promise<[LockstepNode, LockstepNode]> {
  // Retention overtakes paused mirrors, which then need consent for visible fillers.
  const start = (fill: string) =>
    fixture.startNode({ 'lockstep.client.gap.fill': fill, 'lockstep.client.accept.fillers': 'true' })
  return Promise.all([start(fills[0]), start(fills[1])])
}

async function prepare(node: LockstepNode): Promise<void> {
  const { source, there } = fixture
  await createLinks(node, source.bootstrap, { 'metadata.max.age.ms': '1000' })
  await there.createTopic(OWN_RETENTION)
  const records = [1, 2, Date.now(), 3].map(timestamp => ({ value: 'v', timestamp }))
  await there.produce(OWN_RETENTION, { records, idempotent: false })
  await MirrorLink.of(node, 'independent').mirror(OWN_RETENTION, { 'retention.ms': '86400000' })
}

const optionsFor = (node: LockstepNode): WaveOptions => ({
  node,
  sides: { source: fixture.there, mirror: fixture.here },
  rules: withOffsetRules(recordRules, 'records'),
  mirrorConfigs: ONE_SEGMENT,
  readOthers,
})

async function runWave(t: TestContext, pair: readonly [LockstepNode, LockstepNode], seeds: number[]): Promise<void> {
  const wave = new Wave({ ...optionsFor(pair[0]), parallelCreations: 40 }, seeds.map(clientHistory))
  const random = seededRandom(seeds[0] ?? seed)
  const [restarted, killed] = random() < 0.5 ? pair : [pair[1], pair[0]]
  // A takeover after a kill lasts longer than the remaining rounds, so it comes late.
  const faults = new Map([
    [2 + integerBelow(4, random), () => restarted.stop().then(() => restarted.start())],
    [roundCount - 1 - integerBelow(4, random), () => killed.crash()],
  ])
  await wave.create()
  for (let round = 0; round < roundCount; round++) {
    await wave.playRound(round, (hasFaults && faults.get(round)) || (() => delay(roundMsMin)))
    if (round === 0 || round === 7) await wave.caughtUp(run => firstOpenOffset(run.ledger) ?? run.lastOffset + 1)
  }
  await wave.stop()
  await wave.compare({ isStopped: true })
  const observations = [...wave.observations.values()]
  await mapBounded(observations, 48, async seen => wave.fail(seen, await nextOffsetProblems(seen)))
  await fixture.there.call('history-step', { op: 'close-producers' })
  t.diagnostic(coverageOf(observations))
  wave.assertNoFailures()
}

const readOthers: NonNullable<WaveOptions['readOthers']> = async topics => {
  const read = (isolation: 'read_committed' | 'read_uncommitted') => readTopicsInPython(fixture.here, topics, isolation)
  const [committed, uncommitted] = await Promise.all([read('read_committed'), read('read_uncommitted')])
  return (topic, index) => {
    const recordsOf = (byTopic: typeof committed) =>
      (byTopic[topic] ?? []).flatMap(({ partition, ...record }) => (partition === index ? [record] : []))
    return {
      'librdkafka, read_committed': recordsOf(committed),
      'librdkafka, read_uncommitted': recordsOf(uncommitted),
    }
  }
}

/** An application continues a promoted mirror at the source's end, and any other at the end that was compared. */
async function nextOffsetProblems({ run: { history }, partition, source, mirror }: Observation): Promise<string[]> {
  const write = { op: 'write', topic: history.topic, partition, records: [{ key: 'next', value: 'local' }] }
  const [[offset]] = await fixture.application.call<[[number]]>('history-step', write)
  const { end } = (history.ending === 'promote' ? source : mirror).uncommitted
  return offset === end ? [] : [`an application continues at ${offset}, not at ${end}`]
}

function coverageOf(observations: readonly Observation[]): string {
  const features: Record<string, (seen: Observation) => boolean> = {
    'added later': ({ partition }) => partition > 0,
    promoted: ({ run }) => run.history.ending === 'promote',
    'failed over in an open transaction': ({ ledger }) => firstOpenOffset(ledger) !== undefined,
    'with a start offset': ({ mirror }) => mirror.committed.start > 0,
    'ending in a gap': ({ mirror: { committed } }) =>
      (committed.records.at(-1)?.offset ?? Infinity) < committed.end - 1,
    'compacted with null keys': ({ run, mirror }) =>
      run.policy !== 'delete' && mirror.committed.records.some(({ key }) => key === null),
    'overtaken by retention': ({ events }) => events.some(({ event }) => event === 'out_of_range'),
    'with repaired tombstones': ({ mirror }) => mirror.committed.records.some(isRepair),
  }
  const records = observations.reduce((sum, { mirror }) => sum + mirror.committed.records.length, 0)
  const counts = Object.entries(features).map(([name, has]) => `${observations.filter(has).length} ${name}`)
  return `${records} records in ${observations.length} partitions: ${counts.join(', ')}`
}
