/** The steps of a move between joined nodes, and what prevents them. */
import { deepEqual, equal, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { FakeReassigner } from '../../../broker/controller/joined/fakes/fake-reassigner.ts'
import { fakeId, javaBroker, lockstepBroker, partitionOn } from '../../../broker/metadata/fakes/joined-images.ts'
import { alterNodeConfigs } from '../../../broker/metadata/placement/node-configs.ts'
import { JoinedNodePlacement } from './joined-node-placement.ts'

const topicId = fakeId('m')
const NODES = [1001, 1002, 1003]
const REPLICAS = [1001, 1002, 1, 2]
const move = { topicId, partition: 0, role: 'leader', to: 1003 } as const

function setUp(placed = partitionOn(REPLICAS), version: '3.9' | '4.3' = '4.3') {
  const brokers = [javaBroker(1), javaBroker(2), ...NODES.map(id => lockstepBroker(id))]
  const kafka = new FakeReassigner({ version, brokers, topic: 'm', placed })
  const third: { version?: string; healthMessage?: string } = {}
  const probeNodes = async () =>
    NODES.map(nodeId => ({ nodeId, version: '0.6.0', healthMessage: null, ...(nodeId === 1003 && third) }))
  const placement = new JoinedNodePlacement({ controller: kafka, probeNodes })
  return { kafka, placement, third, state: () => placement.placesOf(topicId)[0]?.state }
}

for (const version of ['3.9', '4.3'] as const)
  test(`Kafka ${version}: the new node copies as a standby, and leads only after a second step`, async () => {
    const { kafka, placement, state } = setUp(undefined, version)
    await placement.advance([move])
    equal(state(), 'moving')
    kafka.catchUp()
    deepEqual([state(), kafka.placed.leader, kafka.placed.replicas], ['movable', 1001, [1001, 1003, 1, 2]])
    await placement.advance([move])
    deepEqual([state(), kafka.placed.leader, kafka.placed.replicas], ['movable', 1003, [1003, 1001, 1, 2]])
  })

test('only a partition with its preferred leader, a standby and a full ISR is movable', () => {
  const cases = [
    partitionOn(REPLICAS, { leader: 1002 }),
    partitionOn([1001, 1, 2]),
    partitionOn(REPLICAS, { isr: [1001, 1002, 1] }),
    partitionOn([1, 1001, 1002], { leader: 1001 }),
  ]
  deepEqual(
    cases.map(placed => setUp(placed).state()),
    ['moving', 'moving', 'fixed', 'fixed'],
  )
})

test('a partition on a cordoned Kafka broker stays, because the controller would refuse its move', async () => {
  const { kafka, placement, state } = setUp()
  kafka.changeBroker(2, { logDirs: [topicId], cordonedLogDirs: [topicId] })
  equal(state(), 'fixed')
  await rejects(placement.advance([move]), /m-0 cannot be reassigned: cordoned/)
})

test('an older or unhealthy node blocks all moves, and keeps its pins, until it is drained', async () => {
  const { kafka, placement, third } = setUp()
  const facts = async () => [
    await placement.blocker(),
    placement.placesOf(topicId)[0]?.pinnedTo,
    placement.drainedCount(),
  ]
  await alterNodeConfigs(kafka, 1003, [[`lockstep.node.pinned.${topicId}`, '1']])
  third.version = '0.5.0'
  deepEqual(await facts(), ['the nodes run different releases', 1003, 0])
  third.healthMessage = 'the disk is full'
  deepEqual(await facts(), ['node 1003 is not healthy', 1003, 0])
  await alterNodeConfigs(kafka, 1003, [['lockstep.node.draining', 'true']])
  deepEqual(await facts(), [undefined, undefined, 1])
})
