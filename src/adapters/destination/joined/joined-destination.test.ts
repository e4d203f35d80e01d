/** Topics that links create in a joined cluster: where their partitions are put. */

import { deepStrictEqual, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { joinedError } from '../../../broker/controller/joined/joined-errors.ts'
import type { NewTopic, PartitionGrowth } from '../../../broker/metadata/controller-port.ts'
import { fakeId, javaBroker, joinedImage, lockstepBroker } from '../../../broker/metadata/fakes/joined-images.ts'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { seededRandom } from '../../../core/fakes/seeded-random.ts'
import { ZERO_UUID } from '../../../core/uuid.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { JoinedDestination, type JoinedDestinationOptions } from './joined-destination.ts'
import type { JoinedFence } from './joined-fence.ts'

function fixture(options: { nodes: number[]; topics?: Record<string, number[][]> }) {
  const created: NewTopic[] = []
  const grown: PartitionGrowth[] = []
  const moved: object[] = []
  const guarded: string[] = []
  const controller = {
    image: joinedImage({
      brokers: [javaBroker(1), javaBroker(2), ...options.nodes.map(id => lockstepBroker(id))],
      topics: options.topics ?? { there: [[1001, 1, 2]] },
    }),
    cluster: {
      alterPartitionReassignments: async (moves: readonly object[]) => {
        moved.push(...moves)
        return moves.map(move => ({ ...move, errorCode: ErrorCode.NONE }))
      },
    },
    createTopics: async (topics: readonly NewTopic[], { validateOnly }: { validateOnly: boolean }) => {
      if (!validateOnly) created.push(...topics)
      return topics.map(({ name, configs }) => {
        return { name, topicId: ZERO_UUID, partitions: 1, replicationFactor: 2, configs, errorCode: ErrorCode.NONE }
      })
    },
    createPartitions: async (topics: readonly PartitionGrowth[]) => {
      grown.push(...topics)
      return topics.map(({ name }) => ({ name, errorCode: ErrorCode.NONE, errorMessage: null }))
    },
  } as unknown as JoinedDestinationOptions['controller']
  const unused = () => {
    throw new Error('not in this test')
  }
  const destination = new JoinedDestination({
    staleReason: () => undefined,
    brokerId: 1001,
    file: new Map(),
    controller,
    replicas: { lookup: unused, clock: new ManualClock(), flushSoon: unused, storageFailed: unused },
    groupOffsetRetentionMs: () => 1,
    hasAuthorizer: false,
    fence: {
      configsOf: (meant: ReadonlyMap<string, string>) => new Map([...meant, ['max.message.bytes', '78']]),
      guard: async (topic: string) => void guarded.push(topic),
      unguard: async (topic: string, kept: string[] = []) => void guarded.push(`not ${topic}`, ...kept),
    } as unknown as JoinedFence,
    barrier: { raiseAbove: unused, mayBeInUse: unused, settled: unused },
    reclaim: { reclaim: unused, beginEpoch: unused },
    nodeLogs: { call: unused },
    client: {
      ...{ highWatermark: unused, logStart: unused, producerStates: unused, abortTransaction: unused },
      ...{ readBatches: unused, logEnd: unused, listOffset: unused, topicConfig: unused },
    },
    transactions: { abort: unused },
    brokers: { to: unused },
    groups: {
      read: unused,
      commit: unused,
      readShareStarts: unused,
      setShareStarts: unused,
      removeMembers: unused,
      missingPermissions: unused,
    },
    random: seededRandom(5),
  })
  return { destination, moved, controller, created, grown, guarded }
}

const request = { name: 't', partitions: 2, replicationFactor: -1, configs: new Map() }

test('a mirror is placed on Lockstep nodes first, with as many Java replicas as the cluster gives by default', async () => {
  const { destination, created, grown, guarded } = fixture({ nodes: [1001, 1002] })
  const response = await destination.createTopic(request, { validateOnly: false })
  ok(response.ok)
  deepStrictEqual(response.topic.partitions, 2)
  const [topic] = created
  deepStrictEqual([topic?.partitions, topic?.replicationFactor], [-1, -1])
  deepStrictEqual([guarded, topic?.configs.get('max.message.bytes')], [['t'], '78'])
  const leaders = [...(topic?.assignments.values() ?? [])].map(([first]) => first).sort()
  ok(leaders.includes(1002))
  for (const replicas of topic?.assignments.values() ?? [])
    deepStrictEqual(
      [...replicas].sort((a, b) => a - b),
      [1, 2, 1001, 1002],
    )
  await destination.createPartitions(fakeId('there'), 3)
  deepStrictEqual(
    grown[0]?.assignments?.map(replicas => replicas.toSorted((a, b) => a - b)),
    [
      [1, 2, 1002],
      [1, 2, 1001],
    ],
  )
  ok(destination.leads(fakeId('there'), 0))
  ok(!destination.leads(fakeId('there'), 1))
})

test('where there is no place for a mirror the reason is told, and nothing is created', async () => {
  const { destination, created, guarded } = fixture({ nodes: [] })
  const response = await destination.createTopic({ ...request, operatorAcls: ['deny'] }, { validateOnly: false })
  ok(!response.ok)
  match(response.message, /No running Lockstep node/)
  deepStrictEqual([created, guarded], [[], ['t', 'not t', 'deny']])
})

test('the leaders of topics that are created together are spread over the nodes', async () => {
  const { destination, created } = fixture({ nodes: [1001, 1002] })
  const topics = ['a', 'b', 'c', 'd', 'e'].map(name => ({ ...request, name, partitions: 1 }))
  await Promise.all(topics.map(topic => destination.createTopic(topic, { validateOnly: false })))
  deepStrictEqual(created.map(({ assignments }) => assignments.get(0)?.[0]).sort(), [1001, 1001, 1002, 1002, 1002])
})

test('a topic stays guarded if the response to its creation is lost', async () => {
  const { destination, controller, guarded } = fixture({ nodes: [1001] })
  controller.createTopics = () => Promise.reject(joinedError('ANSWER_LOST', { api: 'CreateTopics', reason: 'closed' }))
  const topic = { name: 'late', partitions: 1, replicationFactor: 2, configs: new Map() }
  const result = await destination.createTopic(topic, { validateOnly: false })
  deepStrictEqual([result.ok || result.reason, guarded], ['unknown', ['late']])
})

test('the name of a replaced topic stays guarded if a broker has created it again', async () => {
  const { destination, controller, guarded } = fixture({ nodes: [1001] })
  const { createTopics } = controller
  controller.createTopics = async (topics, options) =>
    (await createTopics(topics, options)).map(result => ({ ...result, errorCode: ErrorCode.TOPIC_ALREADY_EXISTS }))
  const result = await destination.createTopic(request, { validateOnly: false, isReplacement: true })
  deepStrictEqual([result.ok || result.reason, guarded], ['exists', ['t']])
})

test('a throttled creation keeps its fence, and validates one partition once', async () => {
  const { destination, controller, guarded } = fixture({ nodes: [1001] })
  const { createTopics } = controller
  const requests: string[] = []
  let throttles = 2
  controller.createTopics = async (topics, options) => {
    requests.push(options.validateOnly ? `validate ${topics[0]?.partitions}` : `create ${topics[0]?.assignments.size}`)
    const errorCode = !options.validateOnly && throttles-- > 0 ? ErrorCode.THROTTLING_QUOTA_EXCEEDED : ErrorCode.NONE
    return (await createTopics(topics, options)).map(result => ({ ...result, errorCode }))
  }
  const options = { validateOnly: false, onThrottled: async () => true }
  ok((await destination.createTopic({ ...request, partitions: 60 }, options)).ok)
  deepStrictEqual([requests, guarded], [['validate 1', 'create 60', 'create 60', 'create 60'], ['t']])
})

test('of the partitions on Kafka brokers, only those that the mirror gains move to a node', async () => {
  const { destination, moved, grown } = fixture({
    nodes: [1001],
    topics: {
      grown: [
        [1001, 1],
        [1, 2],
        [2, 1],
        [1, 2],
      ],
    },
  })
  await destination.createPartitions(fakeId('grown'), 3, 2)
  deepStrictEqual([moved, grown], [[{ topic: 'grown', partition: 2, replicas: [1001, 2, 1] }], []])
})
