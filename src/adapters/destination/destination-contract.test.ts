/** Every destination adapter and fake, with the abilities that it claims. */

import type { TestContext } from 'node:test'
import type { Controller, NewTopic, PartitionGrowth } from '../../broker/metadata/controller-port.ts'
import { fakeId, javaBroker, lockstepBroker } from '../../broker/metadata/fakes/joined-images.ts'
import { wholeImageDelta } from '../../broker/metadata/metadata-delta.ts'
import { TestNode } from '../../broker/server/fakes/test-node.ts'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { seededRandom } from '../../core/fakes/seeded-random.ts'
import { silentLogger } from '../../core/logger.ts'
import { type Uuid, ZERO_UUID } from '../../core/uuid.ts'
import { batchesIn } from '../../kafka/protocol/batches/batch-iteration.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { CrashingProcess } from '../../link/fakes/crashing-process.ts'
import { FakeCluster } from '../../link/fakes/fake-cluster.ts'
import type { DestinationAdapter } from '../../link/ports/index.ts'
import { ClientBench } from './client/fakes/client-bench.ts'
import { destinationContract } from './fakes/destination-contract.ts'
import { FakeJoinedCluster } from './joined/fakes/fake-joined-cluster.ts'
import { JoinedDestination } from './joined/joined-destination.ts'
import { JoinedFence } from './joined/joined-fence.ts'
import { LocalDestination } from './local-destination.ts'

const shared = { file: new Map<string, string>(), groupOffsetRetentionMs: () => 60_000, hasAuthorizer: true }

async function standalone(t: TestContext): Promise<{ node: TestNode; local: LocalDestination }> {
  const node = await TestNode.start()
  t.after(() => node.close())
  const { controller, replicas, producerIds } = node
  const abortTransactions = async () => ({ aborted: 0, ending: 0 })
  const groups = () => node.groups
  const local = new LocalDestination({
    ...shared,
    brokerId: 1,
    controller,
    replicas,
    producerIds,
    groups,
    abortTransactions,
  })
  await controller.subscribe(local)
  return { node, local }
}

/** The controller and the Kafka brokers are fakes. A standalone node provides the logs and the group coordinator. */
async function joined(t: TestContext): Promise<DestinationAdapter> {
  const { node, local } = await standalone(t)
  const cluster = new FakeJoinedCluster([javaBroker(1), lockstepBroker(1001)])
  const unused = () => Promise.reject(new Error('not part of the contract'))
  const create = async ({ name, assignments, configs }: NewTopic, validateOnly: boolean) => {
    if (cluster.topics.has(name)) return { name, errorCode: ErrorCode.TOPIC_ALREADY_EXISTS }
    if (!validateOnly) {
      await node.createTopic(name)
      cluster.addTopic(name, [...assignments.values()])
      cluster.configs.set(name, Object.fromEntries([...configs].map(([key, value]) => [key, value ?? ''])))
      destination.onImage(cluster.image, wholeImageDelta(cluster.image))
    }
    return { name, topicId: fakeId(name), errorCode: ErrorCode.NONE }
  }
  const grow = ({ name, assignments }: PartitionGrowth) => {
    cluster.addTopic(name, [
      ...(cluster.topics.get(name) ?? []).map(({ replicas }) => replicas),
      ...(assignments ?? []),
    ])
    return { name, errorCode: ErrorCode.NONE }
  }
  const controller: Controller = Object.assign(Object.create(cluster.controller), {
    createTopics: (topics: NewTopic[], options: { validateOnly: boolean }) =>
      Promise.all(topics.map(topic => create(topic, options.validateOnly))),
    deleteTopics: async (topics: { topicId: Uuid }[]) =>
      topics.map(({ topicId }) => {
        cluster.topics.delete(cluster.image.topics.get(topicId)?.name ?? '')
        destination.onImage(cluster.image, wholeImageDelta(cluster.image))
        return { name: null, topicId, errorCode: ErrorCode.NONE }
      }),
    createPartitions: async (topics: PartitionGrowth[]) => topics.map(grow),
  })
  const replicas = {
    clock: node.replicas.clock,
    flushSoon: node.replicas.flushSoon.bind(node.replicas),
    storageFailed: node.replicas.storageFailed.bind(node.replicas),
    lookup: (topicId: Uuid, partition: number) =>
      node.replicas.lookup(local.topic(cluster.image.topics.get(topicId)?.name ?? '')?.topicId ?? ZERO_UUID, partition),
  }
  const end = async (_broker: number, topic: string) => node.partition(topic).log.logEndOffset
  const client = {
    highWatermark: end,
    logEnd: end,
    listOffset: (broker: number, { topic }: { topic: string }) => end(broker, topic),
    logStart: unused,
    readBatches: unused,
    topicConfig: async (_broker: number, topic: string, key: string) => cluster.configs.get(topic)?.[key] ?? '1',
    deniesWrites: async () => false,
    // The contract's log has one producer, whose state at a Kafka follower is that of the last batch.
    async producerStates(_broker: number, topic: string) {
      const log = await local.openLog(local.topic(topic)?.topicId ?? ZERO_UUID, 0)
      return [...batchesIn(await log.readBatches({ offset: log.state().logEndOffset - 1, maxBytes: 1 }))] as never[]
    },
    abortTransaction: unused,
  }
  const parts = { brokerId: 1001, controller, replicas, client }
  const destination: JoinedDestination = new JoinedDestination({
    ...shared,
    ...parts,
    fence: new JoinedFence({
      ...parts,
      kindOf: () => 'standard',
      security: { allowsIfNoAcl: false },
      clock: new ManualClock(),
      logger: silentLogger,
    }),
    barrier: { raiseAbove: async () => {}, mayBeInUse: () => true, settled: async () => {} },
    reclaim: { reclaim: async () => {}, beginEpoch: async () => {} },
    groups: {
      read: groupId => local.groups.offsets(groupId),
      commit: (groupId, offsets) => local.commitGroupOffsets(groupId, offsets),
      readShareStarts: unused,
      setShareStarts: unused,
      removeMembers: unused,
      missingPermissions: unused,
    },
    nodeLogs: { call: unused },
    transactions: { abort: unused },
    brokers: { to: unused },
    staleReason: () => undefined,
    random: seededRandom(5),
  })
  return destination
}

const fake = (change: (cluster: FakeCluster) => void) => async (): Promise<DestinationAdapter> => {
  const cluster = new FakeCluster()
  change(cluster)
  return cluster.destination(new CrashingProcess())
}

function fenceOn(cluster: FakeCluster): void {
  cluster.fence.override(new Map([['max.message.bytes', '78']]))
  cluster.brokerProducerIdEnd = 1000n
}

destinationContract('LocalDestination', ['truncate', 'markers'], async t => (await standalone(t)).local)
destinationContract('JoinedDestination', ['truncate', 'markers', 'fence'], joined)
destinationContract('the client mode adapter', ['fence'], async t => (await ClientBench.start(t)).open())
destinationContract(
  'the fake',
  ['truncate', 'markers'],
  fake(() => {}),
)
destinationContract('the fake with a fence', ['truncate', 'markers', 'fence'], fake(fenceOn))
destinationContract(
  'the fake that cannot truncate',
  ['markers'],
  fake(cluster => Object.assign(cluster, { canTruncate: false })),
)
