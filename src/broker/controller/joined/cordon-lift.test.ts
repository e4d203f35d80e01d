/** Tests which cordons are lifted for a replica assignment. */

import { deepStrictEqual, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { BrokerHeartbeatRequest } from '../../../kafka/protocol/messages/63-broker-heartbeat.ts'
import type { ApiError } from '../../metadata/controller-port.ts'
import { javaBroker, joinedImage, lockstepBroker } from '../../metadata/fakes/joined-images.ts'
import { CordonLift, type CordonLiftOptions } from './cordon-lift.ts'
import { JoinedController, type JoinedControllerOptions } from './joined-controller.ts'

const brokers = [javaBroker(1), javaBroker(2), lockstepBroker(1001), lockstepBroker(1002), lockstepBroker(1003)]
const { NONE, INVALID_REPLICA_ASSIGNMENT } = ErrorCode

/** Node 1001 assigns. `lostLifts` counts the lifts that a node's own heartbeat undoes before the request arrives. */
function cluster({ isEnforced = true, lostLifts = 0, level = 30 } = {}) {
  const cordoned = new Set([2, 1001, 1002, 1003])
  const lifted: number[] = []
  const restored: number[] = []
  const fenced = new Set<number>()
  const clock = new ManualClock()
  const sendHeartbeat = async (_api: unknown, { brokerId, cordonedLogDirs }: BrokerHeartbeatRequest): Promise<void> => {
    if (cordonedLogDirs?.length) {
      restored.push(brokerId)
      cordoned.add(brokerId)
    } else if (lifted.push(brokerId) > lostLifts) cordoned.delete(brokerId)
  }
  const lift = new CordonLift({
    brokerId: 1001,
    clock,
    observer: {
      get image() {
        const image = joinedImage({
          brokers: brokers.map(each => ({
            ...each,
            fenced: fenced.has(each.id),
            cordonedLogDirs: cordoned.has(each.id) ? each.logDirs : [],
          })),
        })
        return { ...image, features: new Map([['metadata.version', level]]) }
      },
      reached: async () => {},
    },
    controllerRequests: { send: sendHeartbeat } as unknown as CordonLiftOptions['controllerRequests'],
    beatSoon: () => cordoned.add(1001),
  })
  const assign = async (...brokerIds: number[]): Promise<number> => {
    const send = async (): Promise<ApiError> =>
      isEnforced && brokerIds.some(id => cordoned.has(id))
        ? { errorCode: INVALID_REPLICA_ASSIGNMENT, errorMessage: 'all its log directories are cordoned' }
        : { errorCode: NONE, errorMessage: null }
    const { errorCode } = await lift.around(send, { brokerIds, errorsOf: error => [error] })
    await clock.advance(0)
    return errorCode
  }
  void lift.keepDeadNodesCordoned(new AbortController().signal)
  return { assign, lifted, restored, cordoned, fenced, clock }
}

test('only the named nodes are uncordoned, and their cordons are restored', async () => {
  const { assign, lifted, cordoned } = cluster()
  strictEqual(await assign(1001, 1002, 1), NONE)
  deepStrictEqual(lifted, [1001, 1002])
  deepStrictEqual(cordoned, new Set([2, 1001, 1002, 1003]))
})

test('repeated assignments do not keep the session of a dead node alive', async () => {
  const { assign, lifted, restored, cordoned, fenced, clock } = cluster()
  for (let round = 0; round < 30; round++) {
    strictEqual(await assign(1002, 1), NONE)
    await clock.advance(5000)
  }
  deepStrictEqual([lifted, restored], [[1002, 1002], [1002]])
  fenced.add(1002)
  await clock.advance(2000)
  strictEqual(cordoned.has(1002), true, 'it is cordoned once its session has expired')
})

test('a fenced node is cordoned after each assignment, with a pause in which it can register again', async () => {
  const { assign, restored, cordoned, fenced, clock } = cluster()
  fenced.add(1002)
  for (let round = 0; round < 20; round++) {
    strictEqual(await assign(1002, 1), NONE)
    strictEqual(cordoned.has(1002), round < 10)
    await clock.advance(2000)
  }
  strictEqual(restored.length, 10)
  await clock.advance(60_000)
  strictEqual(cordoned.has(1002), true)
})

test('a fenced node that another process left uncordoned is cordoned, if the cluster has cordons', async () => {
  for (const level of [29, 30]) {
    const { restored, cordoned, fenced, clock } = cluster({ level })
    for (const id of [1, 1003]) fenced.add(id)
    cordoned.delete(1003)
    await clock.advance(1000)
    deepStrictEqual(restored, [], 'an assignment of another node may be in flight')
    await clock.advance(5000)
    deepStrictEqual(restored, level === 30 ? [1003] : [])
  }
})

test('a lift that is undone is retried a limited number of times', async () => {
  strictEqual(await cluster({ lostLifts: 3 }).assign(1002), NONE)
  strictEqual(await cluster({ lostLifts: 100 }).assign(1002), INVALID_REPLICA_ASSIGNMENT)
})

test('the cordon of a Kafka broker is never lifted', async () => {
  const { assign, lifted } = cluster()
  strictEqual(await assign(1001, 2), INVALID_REPLICA_ASSIGNMENT)
  deepStrictEqual(lifted, [1001])
})

test('nothing is lifted if the controller accepts cordoned brokers', async () => {
  const { assign, lifted } = cluster({ isEnforced: false })
  strictEqual(await assign(1001, 1002), NONE)
  deepStrictEqual(lifted, [])
})

test('after a partial success, CreateTopics is repeated only for the topics that a cordon has rejected', async () => {
  const requests: string[][] = []
  const sendHeartbeat = async (_api: unknown, { topics }: { topics: { name: string }[] }): Promise<object> => {
    const names = topics.map(({ name }) => name)
    const isFirst = requests.push(names) === 1
    const results = names.map(name =>
      isFirst && name === 'b'
        ? { name, errorCode: INVALID_REPLICA_ASSIGNMENT, errorMessage: 'cordoned' }
        : { name, errorCode: NONE },
    )
    return { epoch: 1, response: { topics: results } }
  }
  const image = joinedImage({ brokers: brokers.map(each => ({ ...each, cordonedLogDirs: [] })) })
  const options = {
    observer: { image, reached: async () => {} },
    controllerRequests: { send: sendHeartbeat, quotaWait: () => async () => false },
  } as unknown as JoinedControllerOptions
  const controller = new JoinedController({
    ...options,
    cordonLift: new CordonLift({ ...options, brokerId: 1001, clock: new ManualClock(), beatSoon: () => {} }),
  })
  const topic = { partitions: -1, replicationFactor: -1, assignments: new Map([[0, [1001, 1]]]), configs: new Map() }
  const created = await controller.createTopics(
    ['a', 'b'].map(name => ({ ...topic, name })),
    { validateOnly: false },
  )
  deepStrictEqual(requests, [['a', 'b'], ['b']])
  deepStrictEqual(
    created.map(({ errorCode }) => errorCode),
    [NONE, NONE],
  )
})
