/**
 * Up to three nodes in client mode and three secured brokers go through seeded faults under load
 * (test/support/chaos/client-faults.ts). Every mirror catches up, none stays behind under a green status, and only a
 * foreign write fails one. After a promote, Java consumers read the source's committed records at the same offsets.
 */
import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { chosenSeed } from '../../../src/core/fakes/chosen-seed.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import {
  affectedRequests,
  type ClientNode,
  nextClientFaults,
  REQUEST_TIMEOUT_MS,
  SESSION_TIMEOUT_MS,
} from '../../support/chaos/client-faults.ts'
import { assertCompactedCopy, ClientLoad, COMPACTED, OLD, SACRIFICED, TOPICS } from '../../support/chaos/client-load.ts'
import { countsOf, injectAll } from '../../support/chaos/faults.ts'
import { FaultyNetwork } from '../../support/chaos/faulty-network.ts'
import { ForeignWriter } from '../../support/chaos/foreign-writer.ts'
import { StatusWatch } from '../../support/chaos/status-watch.ts'
import { type ClientFixture, diagnosing, startClientFixture } from '../../support/client-mode/client-fixture.ts'
import { assertHoldsExactly, readCommitted } from '../../support/client-mode/committed-records.ts'
import { highWatermarks } from '../../support/degraded/truthful-status.ts'
import { eventually } from '../../support/eventually.ts'
import type { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { chosenRounds } from '../../support/scenarios/chance.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import type { Consumed } from '../../support/scenarios/topic-side.ts'

const skip = skipWithout('java')
/** All rounds of faults run within one test, so the usual timeout of a test is too short. */
const LONG = { skip, timeout: 20 * 60_000 }
/** The first ten faults of the default include a freeze, a kill, a late request and a foreign write. */
const seed = chosenSeed(106)
const LINK = 'west'
const EXPIRATION_MS = '30000'
const CLEANER = { 'log.cleaner.backoff.ms': '2000', 'log.cleaner.dedupe.buffer.size': '2000000' }
const BROKER_PROPERTIES = {
  'producer.id.expiration.ms': EXPIRATION_MS,
  'producer.id.expiration.check.interval.ms': '200',
  'group.min.session.timeout.ms': '1000',
  'broker.session.timeout.ms': '5000',
  'broker.heartbeat.interval.ms': '500',
  'replica.fetch.backoff.ms': '200',
  ...CLEANER,
}
const NODE_PROPERTIES = {
  'destination.request.timeout.ms': String(REQUEST_TIMEOUT_MS),
  'lockstep.client.session.timeout.ms': String(SESSION_TIMEOUT_MS),
  'lockstep.client.producer.id.expiration.ms': EXPIRATION_MS,
}
const WAIT = { timeoutMs: 120_000, intervalMs: 400 }

const opened = new Opened()
const diagnosed = diagnosing(() => fixture)
let fixture: ClientFixture
let nodes: readonly ClientNode[]
let load: ClientLoad
let foreignWriter: ForeignWriter

/** It runs between the rounds of faults. */
function firstNode(): LockstepNode {
  ok(nodes[0])
  return nodes[0].process
}

const link = (): MirrorLink => MirrorLink.of(firstNode(), LINK)

async function startNode(name: string): Promise<ClientNode> {
  const network = await opened.add(FaultyNetwork.start(fixture.cluster.brokers))
  return { name, network, process: await fixture.startNode(NODE_PROPERTIES, network.env) }
}

before(
  diagnosed(async () => {
    if (skip !== false) return
    fixture = await opened.add(
      startClientFixture({ destinationProperties: BROKER_PROPERTIES, sourceProperties: CLEANER }),
    )
    const { source, there } = fixture
    const started = Promise.all(['node 1', 'node 2', 'node 3'].map(startNode))
    ;[nodes, load] = await Promise.all([started, ClientLoad.prepare(there, seededRandom(seed))])
    const remote = { bootstrap: source.bootstrap, clusterId: source.clusterId }
    await MirrorLink.create(firstNode(), LINK, remote)
    await Promise.all(TOPICS.map(topic => eventually(() => link().mirror(topic), WAIT)))
    foreignWriter = new ForeignWriter(fixture, link)
  }),
)
after(() => opened.close())

/** Resolves when every mirror has what the source has now. Throws at once if one has failed without a foreign write. */
async function assertCatchesUp(): Promise<void> {
  await foreignWriter.repair()
  const check = async (topic: string) => {
    const wanted = await highWatermarks(fixture.there, topic)
    const status = await eventually(async () => {
      const { mirror_status: status } = await link().describe(topic)
      if (status === 'FAILED') return status
      const held = await highWatermarks(fixture.here, topic)
      const isCaughtUp = status === 'ACTIVE' && wanted.every((end, partition) => (held[partition] ?? -1) >= end)
      ok(isCaughtUp, `${topic} is ${status} and ends at [${held}], before [${wanted}]`)
      return status
    }, WAIT)
    strictEqual(status, 'ACTIVE', `${topic} has failed`)
  }
  await Promise.all(TOPICS.map(check))
}

/** Returns their kinds. The last round, and some others, are followed at once by what comes next. */
async function injectFaults(): Promise<string[]> {
  const random = seededRandom(seed)
  const total = chosenRounds(30)
  const kinds: string[] = []
  while (kinds.length < total) {
    if (random() < 0.7 || kinds.length === 0) await assertCatchesUp()
    const faults = nextClientFaults({ fixture, nodes, load, foreignWriter, random })
    await injectAll(faults.slice(0, total - kinds.length), kinds)
  }
  await foreignWriter.repair()
  return kinds
}

/** Proves that the brokers do expire the mirror's producer, which is the only one with a sequence. */
async function assertProducerExpires(): Promise<void> {
  const request = { op: 'producers', partition: `${OLD}-0` }
  await eventually(async () => {
    const producers = await fixture.here.call<{ lastSequence: number }[]>('admin-transactions', request)
    ok(producers.every(({ lastSequence }) => lastSequence < 0))
  }, WAIT)
}

/** One remedy for a foreign write gives up the history of a partition. */
async function expectedIn(topic: string): Promise<Consumed> {
  const committed = await readCommitted(fixture.there, topic)
  if (topic !== SACRIFICED) return committed
  const { partitions } = await fixture.here.describe(topic)
  const kept = Object.values(committed).map((read, partition) => {
    const records = read.records.filter(([offset]) => offset >= (partitions[partition]?.logStart ?? 0))
    return [partition, { ...read, records }]
  })
  return Object.fromEntries(kept)
}

async function assertPromoted(topic: string): Promise<void> {
  const { there, here, application } = fixture
  await link().waitForStatus(topic, 'STOPPED')
  if (topic === COMPACTED) await assertCompactedCopy(here, there)
  else await assertHoldsExactly(here, topic, await expectedIn(topic))
  for (const [partition, end] of (await highWatermarks(there, topic)).entries()) {
    const write = { partition, records: [{ key: 'local', value: 'local' }] }
    const { first } = await eventually(() => application.produce(topic, write), WAIT)
    deepStrictEqual({ topic, first }, { topic, first: { [partition]: end } })
  }
}

test('after random faults, the mirrors have the committed records at their offsets and can be promoted', LONG, t =>
  diagnosed(async () => {
    const { there, cluster } = fixture
    t.diagnostic(`LOCKSTEP_SEED=${seed}, Kafka ${cluster.version}`)
    load.start()
    t.after(() => load.stop())
    const deployment = { there, brokers: cluster.brokers, nodes: nodes.map(({ process }) => process), link: LINK }
    const statusWatch = new StatusWatch(deployment, TOPICS)
    t.after(() => statusWatch.stop())
    t.diagnostic(countsOf(await injectFaults()))
    t.diagnostic(`affected requests: ${JSON.stringify(Object.fromEntries(affectedRequests))}`)
    ok(affectedRequests.size > 0, "the nodes' requests have not passed the proxies")
    await load.stop()
    await Promise.all(TOPICS.map(topic => eventually(() => link().promoteAtOnce([topic]), WAIT)))
    await link().waitForStatus(OLD, 'STOPPED')
    await assertProducerExpires()
    await Promise.all(TOPICS.map(assertPromoted))
    const { caughtUp, reportedBehind } = await statusWatch.stop()
    ok(caughtUp > 0, "the status check never found the source's records on the brokers")
    t.diagnostic(`status checks: ${caughtUp} caught up, ${reportedBehind} behind and reported so`)
    const ends = await Promise.all(TOPICS.map(async topic => `${topic} [${await highWatermarks(there, topic)}]`))
    t.diagnostic(`log end offsets: ${ends.join(', ')}`)
  })(),
)
