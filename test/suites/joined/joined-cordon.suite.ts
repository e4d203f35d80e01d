/** Replica assignments on Kafka 4.3.2, whose controller rejects every assignment that names a cordoned node. */
import { deepStrictEqual, ok, rejects, strictEqual } from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { AlterPartitionReassignmentsApi } from '../../../src/kafka/protocol/messages/45-alter-partition-reassignments.ts'
import { withBroker } from '../../support/clients/direct.ts'
import { eventually } from '../../support/eventually.ts'
import type { LockstepNode } from '../../support/lockstep-process.ts'
import { skipWithout } from '../../support/requirements.ts'
import { type JoinedFixture, startJoinedFixture } from '../../support/scenarios/joined-fixture.ts'
import { isLockstepId, JoinedMirrors } from '../../support/scenarios/joined-mirrors.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'

const skip = skipWithout('java')
const FIRST = 1001
const SECOND = 1002

let fixture: JoinedFixture
let mirrors: JoinedMirrors
let first: LockstepNode
let second: LockstepNode
let link: MirrorLink

before(async () => {
  if (skip !== false) return
  const properties = { 'default.replication.factor': '2', 'broker.session.timeout.ms': '9000' }
  fixture = await startJoinedFixture({ version: '4.3.2', properties })
  mirrors = new JoinedMirrors(fixture)
  first = await fixture.join({ nodeId: FIRST })
  link = await fixture.link(first, { 'metadata.max.age.ms': '1000' })
})
after(() => fixture?.close())

/** Waits until the partitions have replicas on exactly these nodes, and every replica is in sync. */
const isPlacedOn = (topic: string, nodesByPartition: readonly (readonly number[])[]): Promise<void> =>
  eventually(async () => {
    const partitions = await mirrors.view(topic)
    deepStrictEqual(
      partitions.map(({ replicas }) => replicas.filter(isLockstepId).sort()),
      nodesByPartition,
    )
    for (const { isr, replicas } of partitions) strictEqual(isr.length, replicas.length)
  })

const areCordoned = (expected: readonly boolean[]): Promise<void> =>
  eventually(async () => {
    const { data } = (await first.rest.call('GET', '/nodes')) as { data: { cordoned: boolean }[] }
    deepStrictEqual(
      data.map(({ cordoned }) => cordoned),
      expected,
    )
  })

async function mirrorAndGrow(topic: string): Promise<void> {
  await fixture.there.createTopic(topic)
  await fixture.there.produce(topic, { generate: { count: 10 } })
  await link.mirror(topic)
  await fixture.there.createPartitions(topic, 2)
}

/** Sends the request of kafka-reassign-partitions.sh to a Kafka broker. */
const reassign = (name: string, replicas: number[]): Promise<void> =>
  withBroker(fixture.cluster.node(1).address, async connection => {
    const topics = [{ name, partitions: [{ partitionIndex: 0, replicas }] }]
    const { response } = await connection.send(AlterPartitionReassignmentsApi, { timeoutMs: 30_000, topics })
    const result = response.responses[0]?.partitions[0]
    strictEqual(result?.errorCode, 0, result?.errorMessage ?? '')
  })

const alterBrokers = (...args: string[]): Promise<string> =>
  mirrors.runTool('kafka.admin.ConfigCommand', '--alter', '--entity-type', 'brokers', ...args)

test('one node creates a mirror, adds partitions and is cordoned again', { skip }, async () => {
  await mirrorAndGrow('early')
  await isPlacedOn('early', [[FIRST], [FIRST]])
  await areCordoned([true])
})

test('a second node gets the state topic, standby replicas, new mirrors and new partitions', { skip }, async () => {
  second = await fixture.join({ nodeId: SECOND })
  const both = [FIRST, SECOND]
  await mirrorAndGrow('late')
  await isPlacedOn('__lockstep_state', [both])
  for (const topic of ['early', 'late']) await isPlacedOn(topic, [both, both])
  await areCordoned([true, true])
})

test('Kafka tools can reassign a mirror while lockstep.cordon.enable is false', { skip }, async () => {
  await rejects(reassign('late', [FIRST, SECOND, 1]), /cordoned/)
  await alterBrokers('--entity-default', '--add-config', 'lockstep.cordon.enable=false')
  await areCordoned([false, false])
  await reassign('late', [FIRST, SECOND, 1])
  await alterBrokers('--entity-default', '--delete-config', 'lockstep.cordon.enable')
  await areCordoned([true, true])
})

test('a node takes over from the Kafka brokers while the preferred node is dead and cordoned', { skip }, async () => {
  await Promise.all([first.kill(), second.kill()])
  await eventually(async () => ok((await mirrors.view('early')).every(({ isr }) => !isr.some(isLockstepId))))
  await second.start()
  await fixture.there.produce('early', { generate: { count: 10 } })
  await eventually(async () => {
    for (const { leader, replicas } of await mirrors.view('early'))
      deepStrictEqual([leader, replicas.includes(FIRST)], [SECOND, true])
  })
  await mirrors.areEqualEverywhere('early', second)
  const { data } = (await second.rest.call('GET', '/nodes')) as { data: { health: string }[] }
  strictEqual(data[0]?.health, 'FENCED')
})

test('a dead node is drained', { skip }, async () => {
  await eventually(() => second.rest.call('POST', `/nodes/${FIRST}:drain`))
  await isPlacedOn('early', [[SECOND], [SECOND]])
  await isPlacedOn('__lockstep_state', [[SECOND]])
})

test('a failover hands the topic to the Kafka brokers', { skip }, async () => {
  await MirrorLink.of(second, link.name).failOver(['early'])
  await isPlacedOn('early', [[], []])
  await eventually(() => fixture.here.produce('early', { generate: { count: 1 } }))
})
