/**
 * Reassignments and elections while a broker or a node is down, with all placement components of every running node.
 */

import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ManualClock } from '../../../../core/fakes/manual-clock.ts'
import { seededRandom } from '../../../../core/fakes/seeded-random.ts'
import { silentLogger } from '../../../../core/logger.ts'
import { fakeId, javaBroker, lockstepBroker, partitionOn } from '../../../metadata/fakes/joined-images.ts'
import type { PartitionImage } from '../../../metadata/metadata-image.ts'
import { alterNodeConfigs, nodeConfigs } from '../../../metadata/placement/node-configs.ts'
import { isRunning } from '../../../metadata/placement/reassignment.ts'
import { DRAINING_CONFIG } from '../../../metadata/placement/usable-brokers.ts'
import { FakeReassigner } from '../fakes/fake-reassigner.ts'
import { Evictor } from './evictor.ts'
import { FollowUps } from './follow-ups.ts'
import { MirrorMover } from './mirror-mover.ts'
import { MirrorWatch } from './mirror-watch.ts'
import { OwnTopicKeeper } from './own-topic-keeper.ts'
import { StalledRemovals } from './stalled-removals.ts'
import { StandbyKeeper } from './standby-keeper.ts'

const TOPICS = { own: '__lockstep_state', mirror: 'orders', foreign: 'theirs' } as const
const EVERYWHERE = partitionOn([1001, 1002, 1, 2, 3])

interface Setup {
  readonly owner: keyof typeof TOPICS
  readonly placed?: PartitionImage
  readonly down?: readonly number[]
  readonly nodes?: readonly number[]
  /** Node 1001 dies when the controller has applied this many of its requests. */
  readonly diesAfter?: number
}

function fixture(t: TestContext, version: '3.9' | '4.3', setup: Setup) {
  const { owner, placed = EVERYWHERE, down = [], nodes = [1001, 1002], diesAfter = Number.POSITIVE_INFINITY } = setup
  const clock = new ManualClock()
  const brokers = [...[1, 2, 3, 4].map(id => javaBroker(id)), ...nodes.map(id => lockstepBroker(id))]
  const kafka = new FakeReassigner({ version, brokers, topic: TOPICS[owner], placed })
  for (const id of down) kafka.changeBroker(id, { fenced: true })
  const shared = { controller: kafka, ownerOf: () => owner, clock, logger: silentLogger }
  const mortal = kafka.mortalNode(1001, diesAfter)
  for (const brokerId of nodes) {
    const own = { ...shared, brokerId, controller: brokerId === 1001 ? mortal.controller : kafka }
    const options = { ...own, followUps: new FollowUps(own) }
    const subscribers = [
      options.followUps,
      new Evictor({ ...options, random: seededRandom(1) }),
      new MirrorWatch({ ...options, leadingProblem: () => undefined }),
      new OwnTopicKeeper(options),
      new StalledRemovals(options),
    ]
    kafka.subscribers.push(...subscribers)
    for (const each of [...subscribers, new StandbyKeeper({ ...options, isMirroring: () => owner === 'mirror' })]) {
      t.after(() => each.close())
      each.start()
    }
  }
  kafka.publish()
  /** Twenty seconds in which running replicas catch up. */
  const settle = async (): Promise<PartitionImage> => {
    for (let second = 0; second < 20; second++) {
      await clock.advance(1000)
      kafka.catchUp()
    }
    return kafka.placed
  }
  return { kafka, clock, settle, mortal, mover: new MirrorMover(shared) }
}

const summary = ({ leader, replicas, removingReplicas }: PartitionImage) => ({
  leader,
  replicas: replicas.toSorted((a, b) => a - b),
  removingReplicas,
})
const settled = (leader: number, replicas: readonly number[]) => ({ leader, replicas, removingReplicas: [] })
const NOW = { dryRun: false }

for (const version of ['3.9', '4.3'] as const) {
  // The keeper removed the node in controlled shutdown, and the removal waited for the dead broker.
  test(`${version}: a node that restarts while a broker is down coordinates when the other node dies`, async t => {
    const { kafka, settle } = fixture(t, version, { owner: 'own', down: [3] })
    kafka.changeBroker(1002, { inControlledShutdown: true })
    deepStrictEqual((await settle()).replicas, EVERYWHERE.replicas)
    kafka.changeBroker(1002, { inControlledShutdown: false })
    await settle()
    kafka.changeBroker(1001, { fenced: true })
    deepStrictEqual(summary(await settle()), settled(1002, [1, 2, 3, 1001, 1002]))
  })

  test(`${version}: the removal of a running node that an earlier release left pending is cancelled`, async t => {
    const placed = partitionOn([1001, 1, 2, 3, 1002], { removingReplicas: [1002], isr: [1001, 1, 2, 1002] })
    for (const down of [[3], [3, 1001]]) {
      const { settle } = fixture(t, version, { owner: 'own', placed, down })
      deepStrictEqual(summary(await settle()), settled(down.length === 1 ? 1001 : 1002, [1, 2, 3, 1001, 1002]))
    }
  })

  for (const owner of ['own', 'mirror'] as const) {
    test(`${version}, ${owner}: a drain completes while a broker is down, and the broker keeps its replica`, async t => {
      for (const down of [[3], [3, 1001]]) {
        const { kafka, settle, mover } = fixture(t, version, { owner, down })
        await mover.drain(1001, NOW)
        deepStrictEqual(summary(await settle()), settled(1002, [1, 2, 3, 1002]))
        kafka.changeBroker(3, { fenced: false })
        deepStrictEqual((await settle()).addingReplicas, [])
      }
    })

    test(`${version}, ${owner}: two drains in a row complete while a broker is down`, async t => {
      const { settle, mover } = fixture(t, version, { owner, down: [3], nodes: [1001, 1002, 1003] })
      for (const node of [1001, 1002]) {
        await mover.drain(node, NOW)
        await settle()
      }
      deepStrictEqual(summary(await settle()), settled(1003, [1, 2, 3, 1003]))
    })

    test(`${version}, ${owner}: a node that died while it was being added can be drained`, async t => {
      const placed = { ...EVERYWHERE, isr: [1001, 1, 2, 3], addingReplicas: [1002] }
      const { settle, mover } = fixture(t, version, { owner, placed, down: [1002] })
      await mover.drain(1002, NOW)
      const after = await settle()
      deepStrictEqual([summary(after), after.addingReplicas], [settled(1001, [1, 2, 3, 1001]), []])
    })

    test(`${version}, ${owner}: an in-sync node is elected while a stopped node is being added`, async t => {
      const placed = partitionOn([1002, 1001, 1, 2], { leader: 1, isr: [1, 2], addingReplicas: [1002] })
      strictEqual((await fixture(t, version, { owner, placed, down: [1002] }).settle()).leader, 1001)
    })

    test(`${version}, ${owner}: a drain never drops the only Kafka brokers while they are down`, async t => {
      const { kafka, settle, mover } = fixture(t, version, { owner, down: [1, 2, 3, 4] })
      await mover.drain(1001, NOW)
      deepStrictEqual((await settle()).addingReplicas, [])
      kafka.changeBroker(2, { fenced: false })
      deepStrictEqual(summary(await settle()), settled(1002, [1, 2, 3, 1002]))
    })
  }

  test(`${version}: a draining node coordinates if it is the only one in sync`, async t => {
    const { kafka, settle, mover } = fixture(t, version, { owner: 'own', down: [3] })
    await mover.drain(1001, NOW)
    kafka.changeBroker(1002, { fenced: true })
    strictEqual((await settle()).leader, 1001)
    kafka.changeBroker(1002, { fenced: false })
    deepStrictEqual(summary(await settle()), settled(1002, [1, 2, 3, 1002]))
  })

  test(`${version}: the state topic gets a running broker when all of its brokers are down`, async t => {
    const { kafka, settle } = fixture(t, version, { owner: 'own', down: [1, 2, 3] })
    const { isr, replicas } = await settle()
    deepStrictEqual(
      [isr, replicas.filter(id => !isRunning(kafka.image, id))],
      [
        [1001, 1002, 4],
        [1, 2, 3],
      ],
    )
  })

  test(`${version}: a move to a node that a pending reassignment removes keeps that node`, async t => {
    const placed = partitionOn([1001, 1, 3, 1002], { removingReplicas: [1002], isr: [1001, 1, 1002] })
    const { kafka, settle, mover } = fixture(t, version, { owner: 'mirror', placed, down: [3] })
    await mover.move({ node: 1002, topicIds: [fakeId('orders')] }, NOW)
    kafka.changeBroker(3, { fenced: false })
    deepStrictEqual(summary(await settle()), settled(1002, [1, 3, 1001, 1002]))
  })

  test(`${version}: a move to a third node completes while a broker is down`, async t => {
    const { settle, mover } = fixture(t, version, { owner: 'mirror', down: [3], nodes: [1001, 1002, 1003] })
    await mover.move({ node: 1003, topicIds: [fakeId('orders')] }, NOW)
    deepStrictEqual(summary(await settle()), settled(1003, [1, 2, 3, 1001, 1003]))
  })

  test(`${version}: a mirror gets a standby while the addition of a stopped broker is pending`, async t => {
    const placed = partitionOn([1001, 1, 3], { isr: [1001, 1], addingReplicas: [3] })
    ok((await fixture(t, version, { owner: 'mirror', placed, down: [3] }).settle()).isr.includes(1002))
  })

  test(`${version}: an eviction completes if its target dies, or if the node was still being added`, async t => {
    const cases = [
      partitionOn([1, 3, 1001], { isr: [1, 1001], removingReplicas: [1001] }),
      partitionOn([1, 1001, 3], { isr: [1], addingReplicas: [1001] }),
    ]
    for (const placed of cases) {
      const { kafka, clock } = fixture(t, version, { owner: 'foreign', placed, down: [3] })
      await clock.advance(20_000)
      const { replicas, removingReplicas } = kafka.placed
      deepStrictEqual([replicas.includes(1001), replicas.includes(3), removingReplicas], [false, true, []])
    }
  })

  // The second request of each used to exist only in the memory of one node.
  const interrupted = {
    eviction: { owner: 'foreign', placed: partitionOn([1001, 1, 2]), down: [] },
    'eviction without a broker': { owner: 'foreign', placed: partitionOn([1001, 1, 3]), down: [3] },
    'stalled drain': {
      owner: 'mirror',
      placed: partitionOn([1003, 1, 2, 3, 1002], { removingReplicas: [1002] }),
      down: [3],
    },
    'drain that needs a cancellation': {
      owner: 'mirror',
      placed: partitionOn([1003, 1, 2, 3, 1002], { removingReplicas: [1002], addingReplicas: [3] }),
      down: [3],
    },
  } as const
  for (const [name, setup] of Object.entries(interrupted))
    test(`sweep: ${version}: another node completes the ${name} wherever its node dies, and no config stays`, async t => {
      for (let diesAfter = 1, hasDied = true; hasDied; diesAfter++) {
        const { kafka, settle, mortal } = fixture(t, version, { ...setup, nodes: [1001, 1002, 1003], diesAfter })
        if (setup.owner === 'mirror') await alterNodeConfigs(kafka, 1002, [[DRAINING_CONFIG, 'true']])
        for (let round = 0; round < 5; round++) await settle()
        hasDied = mortal.hasDied()
        ok(hasDied || diesAfter > 3)
        const { replicas, removingReplicas } = kafka.placed
        ok(!replicas.includes(1002), `request ${diesAfter}`)
        deepStrictEqual([replicas.filter(id => id < 1000).length, removingReplicas], [3, []], `request ${diesAfter}`)
        deepStrictEqual(
          [1001, 1003].flatMap(id => nodeConfigs(kafka.image, id)),
          [],
        )
      }
    })

  test(`${version}: an eviction keeps the replication factor if the controller refuses the node's configs`, async t => {
    const { kafka, settle } = fixture(t, version, { owner: 'foreign', placed: partitionOn([1, 2, 3]) })
    kafka.refusesConfigs = true
    kafka.placed = partitionOn([1001, 1, 2])
    kafka.publish()
    strictEqual((await settle()).replicas.filter(id => id < 1000).length, 3)
  })

  test(`${version}: an operator's reassignment between Kafka brokers is left alone`, async t => {
    const placed = partitionOn([1001, 1002, 1, 3, 2], {
      isr: [1001, 1002, 1, 2],
      addingReplicas: [3],
      removingReplicas: [2],
    })
    for (const owner of ['own', 'mirror'] as const) {
      const after = await fixture(t, version, { owner, placed, down: [3] }).settle()
      deepStrictEqual([after.replicas, after.removingReplicas], [placed.replicas, [2]])
    }
  })
}

test('a cordoned broker does not keep the only running node from coordinating, and stays a replica of mirrors', async t => {
  const placed = { ...EVERYWHERE, leader: 1, isr: [1, 2, 3] }
  const outcomes = { own: settled(1002, [1, 2, 1001, 1002]), mirror: settled(1001, [1, 2, 3, 1001, 1002]) }
  for (const owner of ['own', 'mirror'] as const) {
    const { kafka, settle } = fixture(t, '4.3', { owner, placed, down: [1001] })
    kafka.changeBroker(3, { cordonedLogDirs: javaBroker(3).logDirs })
    strictEqual((await settle()).leader, owner === 'own' ? 1002 : 1)
    kafka.changeBroker(1001, { fenced: false })
    deepStrictEqual(summary(await settle()), outcomes[owner])
  }
})
