/**
 * Two Lockstep nodes, three Kafka brokers and a source under load go through seeded faults
 * (test/support/chaos/faults.ts). No broker loses a committed byte, every replica ends equal to the source, and
 * promotion harms no producer. No mirror stays behind its source while a node reports it as healthy.
 */

import { deepStrictEqual, ok, rejects, strictEqual } from 'node:assert/strict'
import { after, before, type TestContext, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import type { Random } from '../../../src/core/async/random.ts'
import { chosenSeed } from '../../../src/core/fakes/chosen-seed.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { ChaosNode } from '../../support/chaos/chaos-node.ts'
import { CommittedBytes, frequentCheckpoints, logBytes } from '../../support/chaos/committed-bytes.ts'
import { countsOf, injectAll, nextFaults, snapshotWhileFrozen } from '../../support/chaos/faults.ts'
import { checkHostProducers, startHostProducers } from '../../support/chaos/host-producers.ts'
import { StatusWatch } from '../../support/chaos/status-watch.ts'
import { eventually } from '../../support/eventually.ts'
import type { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { partitionsAt } from '../../support/scenarios/broker-view.ts'
import { chosenRounds, pick } from '../../support/scenarios/chance.ts'
import { ChaosReaders, isShared } from '../../support/scenarios/chaos-readers.ts'
import { CrashLoad, crashTopics } from '../../support/scenarios/crash-load.ts'
import { assertEqualTopics } from '../../support/scenarios/equality.ts'
import { type JoinedFixture, startJoinedFixture } from '../../support/scenarios/joined-fixture.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'

// The nodes keep a tail that is far smaller than the topics.
process.env['LOCKSTEP_LOCAL_BYTES'] ??= '65536'

const skip = skipWithout('java', 'python')
const NODES = [1001, 1002] as const
const isNode = (id: number): boolean => NODES.some(node => node === id)
const internalTopics = ['__lockstep_state', '__lockstep_inbox', '__lockstep_status', '__consumer_offsets']
const quick = {
  'availability.check.ms': '400',
  'request.timeout.ms': '2000',
  'replica.fetch.backoff.ms': '100',
  'metadata.max.age.ms': '1000',
}
/** Sessions end within a round now and then, and do not on a machine that is only slow. */
const broker = {
  'broker.session.timeout.ms': '3000',
  'broker.heartbeat.interval.ms': '300',
  'replica.fetch.backoff.ms': '200',
}
const durationMsMax = 4500
const SEGMENT_MS = '5000'
const opened = new Opened()
let chaosNodes: readonly ChaosNode[] = []
let fixture: JoinedFixture
let nodes: readonly LockstepNode[] = []
let link: MirrorLink
let readers: ChaosReaders | undefined

before(async () => {
  if (skip !== false) return
  const replication = {
    'default.replication.factor': '3',
    'min.insync.replicas': '2',
    'offsets.topic.replication.factor': '3',
  }
  fixture = await opened.add(
    startJoinedFixture({ brokers: 3, properties: { ...replication, ...broker, ...frequentCheckpoints } }),
  )
  await startHostProducers(fixture.here)
  chaosNodes = await opened.all(NODES.map(id => ChaosNode.join(fixture, id, { ...broker, 'log.roll.ms': SEGMENT_MS })))
  nodes = chaosNodes.map(({ process }) => process)
  const [first] = nodes
  ok(first)
  // The load's groups stay at the source.
  link = await fixture.link(first, { ...quick, 'consumer.offset.sync.enable': 'false' })
})
after(async () => {
  await readers?.close()
  await opened.close()
})

/** Injects the chosen number of faults. The load runs in bursts, so that a long run stays small enough to compare. */
async function injectFaults(load: CrashLoad, committed: CommittedBytes, random: Random): Promise<string[]> {
  const mirrors = crashTopics.all.flatMap(topic =>
    Array.from({ length: crashTopics.partitions }, (_, index) => `${topic}-${index}`),
  )
  const targets = { fixture, nodes: chaosNodes, partitions: [...mirrors, '__lockstep_state-0'], durationMsMax, random }
  const kinds: string[] = []
  const total = chosenRounds(8)
  for (const node of chaosNodes) await snapshotWhileFrozen(node)
  while (kinds.length < total) {
    const over = injectAll(nextFaults(targets).slice(0, total - kinds.length), kinds)
    const endsWithin = (ms: number) => Promise.race([over.then(() => true), delay(ms, false)])
    do {
      await load.resume()
      await endsWithin(100)
      await load.pause()
    } while (!(await endsWithin(500)))
    await committed.check()
  }
  await load.resume()
  return kinds
}

/** Prints each node's log, and its view and size of every mirror partition. */
async function describeNodes(): Promise<void> {
  for (const { id, process } of chaosNodes) {
    console.log(`node ${id}:\n${process.output.slice(-20_000)}`)
    for (const topic of crashTopics.all)
      for (const [index, view] of (await partitionsAt(process.bootstrap, topic).catch(() => [])).entries()) {
        const size = await logBytes(process.dataDirectory, `${topic}-${index}`).then(({ length }) => length, String)
        console.log(`${topic}-${index}: ${JSON.stringify(view)}, ${size} bytes`)
      }
  }
}

/**
 * Everywhere in sync; mirrors and Lockstep's own topics are led by a Lockstep node, all others have no replica on one.
 */
async function isWhole(topic: string): Promise<void> {
  const isOurs = !topic.startsWith('__') || topic.startsWith('__lockstep_')
  const partitions = await partitionsAt(fixture.cluster.node(1).address, topic)
  ok(partitions.length > 0, `${topic} is not known`)
  for (const [index, { leader, isr, replicas }] of partitions.entries()) {
    const about = `${topic}-${index}: led by ${leader}, in sync ${isr} of ${replicas}`
    ok(isr.length === replicas.length && (isOurs ? isNode(leader) : !replicas.some(isNode)), about)
  }
}

/** Who writes mirrors, in vain, whoever leads them; what succeeds all the same is a failure of the suite. */
class Intruder {
  #stopping = false
  #attempts = 0
  readonly #running: Promise<void>

  constructor() {
    this.#running = this.#run()
    this.#running.catch(() => {})
  }

  /** Resolves to how often it was refused. */
  async stop(): Promise<number> {
    this.#stopping = true
    await this.#running
    return this.#attempts
  }

  async #run(): Promise<void> {
    const generate = { count: 1, valueBytes: 100 }
    const properties = { 'request.timeout.ms': '2000', 'delivery.timeout.ms': '3000', 'max.block.ms': '3000' }
    const how = { acks: '1', idempotent: false, partition: 0, generate, properties } as const
    while (!this.#stopping) {
      await rejects(fixture.here.produce(crashTopics.all[this.#attempts % crashTopics.all.length] ?? '', { ...how }))
      this.#attempts++
      await delay(1000)
    }
  }
}

test('after random faults, no replica has lost a committed record and the mirrors can be promoted [crash: joined] [read-only: joined]', {
  skip,
}, async (t: TestContext) => {
  const { source, there, here, replica, copies } = fixture
  let hasPassed = false
  const seed = chosenSeed(101)
  t.diagnostic(`LOCKSTEP_SEED=${seed}`)
  const random = seededRandom(seed)
  const load = await CrashLoad.start(there.driver, { ...source.node(1), bootstrap: source.bootstrap }, seed)
  t.after(() => (hasPassed ? undefined : describeNodes()))
  await load.pause()
  for (const topic of crashTopics.all) {
    await there.alterConfigs(topic, { 'segment.ms': SEGMENT_MS })
    await eventually(() => link.mirror(topic))
  }
  const committed = new CommittedBytes(fixture.cluster.brokers, [...crashTopics.all, '__lockstep_state'])
  const intruder = new Intruder()
  const statusWatch = new StatusWatch(
    { there, brokers: fixture.cluster.brokers, nodes, link: link.name },
    crashTopics.all,
  )
  t.after(() => statusWatch.stop())
  readers = await ChaosReaders.start(here.driver, [...nodes, fixture.cluster].map(({ bootstrap }) => bootstrap).join())
  t.diagnostic(countsOf(await injectFaults(load, committed, random)))
  t.diagnostic(`${await intruder.stop()} attempts to write a mirror`)
  const promises = await load.stop()
  t.diagnostic(
    `${promises.written.length} records, ${promises.committed.length} commits, ${promises.aborted.length} aborts`,
  )
  const at = MirrorLink.of(pick(nodes, random), link.name)
  for (const topic of [...internalTopics, ...crashTopics.all])
    await eventually(() => isWhole(topic), { timeoutMs: 180_000, intervalMs: 500 })
  for (const topic of crashTopics.all) {
    const [mirror = here, ...others] = nodes.map(copies)
    await assertEqualTopics({ source: there, mirror, replicas: [...others, ...[1, 2, 3].map(replica)] }, topic)
    await eventually(async () => strictEqual((await at.describe(topic)).mirror_status, 'ACTIVE'))
  }
  const { caughtUp, reportedBehind } = await statusWatch.stop()
  ok(caughtUp > 0, "the status check never found the source's records on the brokers")
  t.diagnostic(`status checks: ${caughtUp} caught up, ${reportedBehind} behind and reported so`)
  for (const node of nodes)
    await eventually(async () => {
      const placement = (await node.rest.call('GET', '/placement')) as { readonly foreign_partitions: unknown }
      deepStrictEqual(placement.foreign_partitions, [])
    })

  await eventually(() => at.promoteAtOnce(crashTopics.all))
  for (const topic of crashTopics.all) await at.waitForStatus(topic, 'STOPPED')
  await load.checkRecords(here, promises)
  for (const topic of crashTopics.all)
    await eventually(() => here.produce(topic, { partition: 0, acks: 'all', records: [{ value: 'after' }] }))
  const colliding = await checkHostProducers({ host: here, source: there }, crashTopics.all)
  await committed.check()
  t.diagnostic(`${committed.total} committed bytes kept on the brokers, ${colliding} colliding producer ids`)
  await readers.haveAll(here)
  t.diagnostic(await readers.metrics())
  await isShared(here, crashTopics.plain)
  hasPassed = true
})
