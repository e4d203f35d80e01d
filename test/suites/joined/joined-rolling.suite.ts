/**
 * Mirrors in a complete Apache Kafka 4.3.1 whose controllers, voters of a dynamic quorum, die, hang, are restarted one
 * by one like its brokers, and leave, under load.
 */

import { deepStrictEqual, notStrictEqual, ok, strictEqual } from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { chosenSeed } from '../../../src/core/fakes/chosen-seed.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { eventually } from '../../support/eventually.ts'
import type { LockstepNode } from '../../support/lockstep-process.ts'
import { skipWithout } from '../../support/requirements.ts'
import { activeControllerAt, partitionsAt } from '../../support/scenarios/broker-view.ts'
import { chosenRounds } from '../../support/scenarios/chance.ts'
import { assertEqualTopics } from '../../support/scenarios/equality.ts'
import { type JoinedFixture, startJoinedFixture } from '../../support/scenarios/joined-fixture.ts'
import { Load } from '../../support/scenarios/load.ts'
import type { MirrorLink } from '../../support/scenarios/mirror-link.ts'

const skip = skipWithout('java')
const NODE_ID = 1001
const TOPIC = 'orders'
const PARTITIONS = 2

interface ToolResult {
  readonly status: number
  readonly out: string
  readonly err: string
}

let fixture: JoinedFixture
let node: LockstepNode
let link: MirrorLink
let load: Load

before(async () => {
  if (skip !== false) return
  const properties = { 'default.replication.factor': '2' }
  fixture = await startJoinedFixture({ controllers: 3, quorum: 'dynamic', properties })
  node = await fixture.join({ nodeId: NODE_ID })
  await fixture.there.createTopic(TOPIC, { partitions: PARTITIONS })
  link = await fixture.link(node, { 'metadata.max.age.ms': '1000' })
  await link.mirror(TOPIC)
  const seed = chosenSeed()
  load = new Load(fixture.there, { topics: [TOPIC], partitions: PARTITIONS, random: seededRandom(seed) })
})
after(async () => {
  await load?.stop()
  await fixture?.close()
})

const leaderships = async (broker = 1) =>
  (await partitionsAt(fixture.cluster.node(broker).address, TOPIC)).map(({ leader, leaderEpoch }) => ({
    leader,
    leaderEpoch,
  }))

/** Everybody has everything, and the node leads. */
async function isWhole(): Promise<void> {
  for (const { leader, isr } of await partitionsAt(fixture.cluster.node(1).address, TOPIC))
    deepStrictEqual({ leader, isr: isr.toSorted((a, b) => a - b) }, { leader: NODE_ID, isr: [1, 2, NODE_ID] })
}

/** More is mirrored, and committed: brokers follow. */
async function goesOn(): Promise<void> {
  const ends = async () =>
    (await fixture.here.describe(TOPIC)).partitions.reduce((sum, { highWatermark }) => sum + highWatermark, 0)
  const before = await ends()
  await eventually(async () => ok((await ends()) > before))
}

const activeController = (): Promise<number> => eventually(() => activeControllerAt(fixture.cluster.node(1).address))

/** Of the three, while one of them is out of order. */
async function otherThan(lost: number): Promise<number> {
  return await eventually(async () => {
    const active = await activeControllerAt(fixture.cluster.node(1).address)
    notStrictEqual(active, lost)
    return active
  })
}

test('an active controller that is killed, and one that hangs, cost no leadership', { skip }, async () => {
  await eventually(isWhole)
  const before = await leaderships()
  const killed = await activeController()
  await fixture.cluster.node(killed).kill()
  await otherThan(killed)
  await goesOn()
  // The new one knows the node: it registers nothing that a broker in its place would not.
  await fixture.there.createTopic('created-meanwhile')
  await link.mirror('created-meanwhile')
  await fixture.cluster.node(killed).start()

  const hung = await activeController()
  fixture.cluster.node(hung).freeze()
  await otherThan(hung)
  await goesOn()
  await link.tryAlter('pause', ['created-meanwhile'])
  fixture.cluster.node(hung).thaw()
  await link.waitForStatus('created-meanwhile', 'PAUSED')
  deepStrictEqual(await leaderships(), before)
})

test('brokers and controllers are restarted one by one under load, and every replica equals the source', {
  skip,
}, async () => {
  const { cluster, there, copies, replica } = fixture
  const active = cluster.node(await activeController())
  const controllers = [active, ...cluster.nodes.filter(each => !each.isBroker && each !== active)]
  // LOCKSTEP_ROUNDS=1 restarts only the active controller and one broker.
  const restarted = [controllers, cluster.brokers].flatMap(ofRole => ofRole.slice(0, chosenRounds(ofRole.length)))
  for (const { id, isBroker, dataDirectory } of restarted) {
    await cluster.node(id).stop()
    // Written only after a controlled shutdown, which waits for all brokers to follow the metadata.
    if (isBroker) ok(existsSync(join(dataDirectory, '.kafka_cleanshutdown')), `${id} was shut down in peace`)
    await goesOn()
    await cluster.node(id).start()
    await eventually(isWhole)
  }
  await load.stop()
  for (const { leader } of await leaderships()) strictEqual(leader, NODE_ID)
  await assertEqualTopics({ source: there, mirror: copies(node), replicas: [replica(1), replica(2)] }, TOPIC)
})

test('an active controller that is taken out of the quorum costs no leadership, and the node joins without it', {
  skip,
}, async () => {
  const { cluster, there } = fixture
  const before = await leaderships()
  const removed = await activeController()
  const properties = await readFile(join(cluster.node(removed).dataDirectory, 'meta.properties'), 'utf8')
  const [, directory = ''] = /^directory\.id=(.*)$/m.exec(properties) ?? []
  const ids = ['--controller-id', String(removed), '--controller-directory-id', directory]
  const args = ['--bootstrap-server', cluster.bootstrap, 'remove-controller', ...ids]
  const tool = 'org.apache.kafka.tools.MetadataQuorumCommand'
  const { status, out, err } = await there.driver.call<ToolResult>('run-tool', { tool, args })
  strictEqual(status, 0, `${out}${err}`)
  await otherThan(removed)
  await there.createTopic('created-after')
  await link.mirror('created-after')
  deepStrictEqual(await leaderships(), before)
  await cluster.node(removed).kill()
  await node.crash()
  await eventually(async () => {
    for (const [partition, { leaderEpoch }] of (await leaderships()).entries())
      ok(leaderEpoch > (before[partition]?.leaderEpoch ?? leaderEpoch), 'a restarted node inherits no leader epoch')
    await isWhole()
  })
})
