/** What the mover and the keeper of own topics ask of the controller. */

import { deepStrictEqual, rejects, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../../../core/fakes/manual-clock.ts'
import { silentLogger } from '../../../../core/logger.ts'
import { ErrorCode } from '../../../../kafka/protocol/errors.ts'
import type { NamedPartition, Reassignment } from '../../../metadata/cluster-commands.ts'
import type { ConfigAlteration } from '../../../metadata/controller-port.ts'
import { fakeId, javaBroker, joinedImage, lockstepBroker, partitionOn } from '../../../metadata/fakes/joined-images.ts'
import type { MetadataImage } from '../../../metadata/metadata-image.ts'
import { FakeReassigner } from '../fakes/fake-reassigner.ts'
import { MirrorMover } from './mirror-mover.ts'
import { OwnTopicKeeper } from './own-topic-keeper.ts'

const PIN = `lockstep.node.pinned.${fakeId('m')}`
const accepted = { errorCode: 0, errorMessage: null }

/** Accepts everything, changes nothing, and remembers. */
function recorded(image: MetadataImage) {
  const requested: string[] = []
  const cluster = {
    alterPartitionReassignments: async (moves: readonly Reassignment[]) =>
      moves.map(({ topic, partition, replicas }) => {
        requested.push(`reassign ${topic}-${partition} ${replicas?.join()}`)
        return { topic, partition, ...accepted }
      }),
    electLeaders: async (_type: string, partitions: readonly NamedPartition[] | null) =>
      (partitions ?? []).map(({ topic, partition }) => {
        requested.push(`elect ${topic}-${partition}`)
        return { topic, partition, ...accepted }
      }),
  }
  const incrementalAlterConfigs = async (alterations: readonly ConfigAlteration[]) =>
    alterations.map(({ resource, changes }) => {
      requested.push(...changes.map(({ key, operation, value }) => `${operation} ${key}=${value} of ${resource.name}`))
      return { resource, ...accepted }
    })
  return { requested, controller: { image, cluster, incrementalAlterConfigs } }
}

const nodes = [lockstepBroker(1001), lockstepBroker(1002)]
const topics = { m: [[1001, 1002, 1, 2], partitionOn([1001, 1002, 1], { isr: [1001, 1] })], theirs: [[1001, 1]] }
const ownerOf = ({ name }: { readonly name: string }) => (name === 'm' ? ('mirror' as const) : ('foreign' as const))

test('whoever is in sync leads at once, others when they have caught up', async () => {
  const { requested, controller } = recorded(joinedImage({ brokers: [javaBroker(1), javaBroker(2), ...nodes], topics }))
  const mover = new MirrorMover({ controller, ownerOf })
  const request = { node: 1002, topicIds: [fakeId('m')] }
  const planned = await mover.move(request, { dryRun: true })
  deepStrictEqual([requested, planned.map(({ copies }) => copies)], [[], [false, true]])
  const outcomes = await mover.move(request, { dryRun: false })
  deepStrictEqual(requested, [
    `set ${PIN}=3 of 1002`,
    'reassign m-0 1002,1001,1,2',
    'reassign m-1 1002,1001,1',
    'elect m-0',
  ])
  deepStrictEqual(
    outcomes.map(({ error }) => error),
    [null, null],
  )
})

test('a replica whose broker is not registered any more is left out, or nothing could be moved', async () => {
  const { requested, controller } = recorded(
    joinedImage({
      brokers: [javaBroker(1), lockstepBroker(1002)],
      topics: { m: [partitionOn([1001, 1], { isr: [1] })] },
    }),
  )
  await new MirrorMover({ controller, ownerOf }).move({ node: 1002, topicIds: [fakeId('m')] }, { dryRun: false })
  deepStrictEqual(requested, [`set ${PIN}=1 of 1002`, 'reassign m-0 1002,1'])
})

test('a drain marks the node first, moves only what is ours, and can be taken back', async () => {
  const brokers = [javaBroker(1), javaBroker(2), ...nodes]
  const { requested, controller } = recorded(joinedImage({ brokers, topics }))
  await new MirrorMover({ controller, ownerOf }).drain(1001, { dryRun: false })
  deepStrictEqual(requested, [
    'set lockstep.node.draining=true of 1001',
    'reassign m-0 1002,1,2',
    'reassign m-1 1002,1',
    'elect m-0',
  ])
  const alone = recorded(joinedImage({ brokers: [javaBroker(1), lockstepBroker(1001)], topics: { m: [[1001, 1]] } }))
  await rejects(new MirrorMover({ ...alone, ownerOf }).drain(1001, { dryRun: false }), /nothing was moved: no other/)
  deepStrictEqual(alone.requested, [])
  const drained = joinedImage({ brokers, topics, brokerConfigs: { 1001: { 'lockstep.node.draining': 'true' } } })
  const back = recorded(drained)
  await new MirrorMover({ ...back, ownerOf }).resume(1001)
  deepStrictEqual(back.requested, ['delete lockstep.node.draining=null of 1001'])
})

test('a node that came gets replicas of the own topics, asked for by one node, and not while they move', async t => {
  const clock = new ManualClock()
  const moving = partitionOn([1001, 1002, 1], { addingReplicas: [1002] })
  const among = joinedImage({
    brokers: [javaBroker(1), ...nodes],
    topics: { __lockstep_state: [[1001, 1]], __lockstep_inbox: [moving], __lockstep_status: [[1001, 1002, 1]] },
  })
  const { requested, controller } = recorded(among)
  for (const brokerId of [1001, 1002]) {
    const keeper = new OwnTopicKeeper({ brokerId, controller, clock, logger: silentLogger })
    t.after(() => keeper.close())
    keeper.start()
  }
  await clock.advance(4000)
  deepStrictEqual(requested, ['reassign __lockstep_state-0 1001,1002,1'])
  await clock.advance(4000)
  strictEqual(requested.length, 2)
})

test('a node whose link state is outdated refuses a drain, which would leave mirrors behind', async () => {
  const { requested, controller } = recorded(joinedImage({ brokers: [javaBroker(1), javaBroker(2), ...nodes], topics }))
  const mover = new MirrorMover({ controller, ownerOf, outdatedState: () => 'node 1002 does not respond' })
  for (const dryRun of [true, false])
    await rejects(mover.drain(1001, { dryRun }), /node 1002 does not respond, so it does not know all mirrors/)
  deepStrictEqual(requested, [])
})

test('a move replaces the pins of its partitions, even if their leader stays, and a move to no node removes them', async () => {
  const image = joinedImage({
    brokers: [javaBroker(1), javaBroker(2), ...nodes],
    topics,
    brokerConfigs: { 1002: { [PIN]: '3' } },
  })
  const requestsOf = async (node: number | null, partition?: number): Promise<string[]> => {
    const { requested, controller } = recorded(image)
    await new MirrorMover({ controller, ownerOf }).move({ node, partition, topicIds: [fakeId('m')] }, { dryRun: false })
    return requested
  }
  deepStrictEqual(await requestsOf(1001, 1), [`set ${PIN}=1 of 1002`, `set ${PIN}=2 of 1001`])
  deepStrictEqual(await requestsOf(null), [`delete ${PIN}=null of 1002`])
  deepStrictEqual(await requestsOf(1001, 2 ** 40), [])
})

test('a policy that refuses the pin does not prevent the move', async () => {
  const controller = new FakeReassigner({
    version: '4.3',
    brokers: [javaBroker(1), ...nodes],
    topic: 'm',
    placed: partitionOn([1001, 1002, 1]),
  })
  controller.refusesConfigs = true
  await new MirrorMover({ controller, ownerOf }).move({ node: 1002, topicIds: [fakeId('m')] }, { dryRun: false })
  strictEqual(controller.placed.leader, 1002)
})

test('a node removes its pins of stopped and deleted mirrors, and no other config', async () => {
  const stale = ['theirs', 'deleted'].map(name => `lockstep.node.pinned.${fakeId(name)}`)
  const configs = Object.fromEntries([PIN, 'lockstep.node.draining', ...stale].map(key => [key, '1']))
  const { requested, controller } = recorded(joinedImage({ brokers: nodes, topics, brokerConfigs: { 1001: configs } }))
  await new MirrorMover({ controller, ownerOf }).unpinFormerMirrors(1001, 0)
  deepStrictEqual(
    requested,
    stale.map(key => `delete ${key}=null of 1001`),
  )
})

test('a refused removal of pins is reported, and repeated only after five minutes', async t => {
  const image = joinedImage({ brokers: nodes, topics: {}, brokerConfigs: { 1001: { [PIN]: '1' } } })
  const incrementalAlterConfigs = t.mock.fn(async (alterations: readonly ConfigAlteration[]) =>
    alterations.map(({ resource }) => ({ resource, errorCode: ErrorCode.POLICY_VIOLATION, errorMessage: 'frozen' })),
  )
  const mover = new MirrorMover({ controller: { ...recorded(image).controller, incrementalAlterConfigs }, ownerOf })
  await rejects(mover.unpinFormerMirrors(1001, 0), /frozen/)
  await mover.unpinFormerMirrors(1001, 299_000)
  await rejects(mover.unpinFormerMirrors(1001, 300_000), /frozen/)
  strictEqual(incrementalAlterConfigs.mock.callCount(), 2)
})
