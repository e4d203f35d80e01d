/** Which ids a node may take. The suite `joined/joined-damage` tries those of a real broker. */
import { match, rejects, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { randomUuid, type Uuid } from '../../../core/uuid.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { LOCKSTEP_LISTENER } from '../../metadata/lockstep-nodes.ts'
import { emptyImage, type MetadataImage } from '../../metadata/metadata-image.ts'
import type { ControllerRequests } from './controller-requests.ts'
import { nodeIdProblem, voterProblem } from './node-id.ts'

const DIRECTORY = randomUuid()

/** Brokers 1 and 2 and node 1002 are registered. `mirror` has the write fence. */
function problemWith(topics: Record<string, number[][]>, directoryId?: Uuid, nodeId = 1001): string {
  const registration = (id: number) =>
    [id, { id, fenced: true, listeners: new Map([[id > 1000 ? LOCKSTEP_LISTENER : 'INTERNAL', {}]]) }] as const
  const partitionOf = (replicas: number[]) => ({
    replicas,
    directories: replicas.map(() => DIRECTORY),
    removingReplicas: [],
  })
  const image = {
    ...emptyImage('c'),
    controllerId: 100,
    controllers: new Map([[101, {}]]),
    brokers: new Map([1, 2, 1002].map(registration)),
    topics: new Map(Object.entries(topics).map(([name, all]) => [name, { name, partitions: all.map(partitionOf) }])),
    configs: new Map([['2:mirror', new Map([['max.message.bytes', '78']])]]),
  } as unknown as MetadataImage
  return nodeIdProblem(image, { nodeId, directoryId }) ?? ''
}

test("a fenced broker's id and a controller's are refused, and a node's is not, even with an empty disk", () => {
  match(problemWith({}, DIRECTORY, 2), /node.id 2 belongs to a Kafka broker, which is stopped.*Set node.id/)
  for (const id of [100, 101]) match(problemWith({}, undefined, id), /belongs to a controller/)
  strictEqual(problemWith({ orders: [[1002]] }, undefined, 1002), '')
  strictEqual(problemWith({ orders: [[1, 2]] }), '')
})

test("an unregistered id is refused if its replicas may be a broker's", () => {
  match(problemWith({ orders: [[1], [1001, 1]] }), /unregistered Kafka broker, because orders-1/)
  match(problemWith({ orders: [[1001]], mirror: [[1001, 1]] }, randomUuid()), /orders-0/)
  match(problemWith({ mirror: [[1002, 1, 1001]] }), /mirror-0/)
  match(problemWith({ mirror: [[1002, 1001]] }), /mirror-0/)
})

test('an unregistered node returns with its disk, or with an empty one if it was placed as a node', () => {
  strictEqual(problemWith({ orders: [[1, 1001]] }, DIRECTORY), '')
  strictEqual(problemWith({ mirror: [[1002, 1001, 1]], __lockstep_state: [[1002, 1001, 1, 2]] }), '')
  strictEqual(problemWith({ mirror: [[1001, 1]], __lockstep_state: [[1002, 1, 2, 1001]] }), '')
})

test('an id is not accepted while the voters are unknown', async () => {
  const problemOf = (nodeId: number, send: () => Promise<object>) =>
    voterProblem({ send } as unknown as ControllerRequests, nodeId)
  const quorum = (errorCode: number, currentVoters: object[]) => async () => ({
    response: { errorCode: ErrorCode.NONE, topics: [{ partitions: [{ errorCode, currentVoters }] }] },
  })
  strictEqual(await problemOf(1001, quorum(ErrorCode.NONE, [{ replicaId: 102 }])), undefined)
  match((await problemOf(102, quorum(ErrorCode.NONE, [{ replicaId: 102 }]))) ?? '', /belongs to a controller/)
  const denied = async () => ({ response: { errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED, topics: [] } })
  match((await problemOf(102, denied)) ?? '', /may belong to a controller: .* lacks DESCRIBE on the cluster/)
  await rejects(problemOf(102, quorum(ErrorCode.UNKNOWN_SERVER_ERROR, [])), /UNKNOWN_SERVER_ERROR/)
  await rejects(
    problemOf(102, () => Promise.reject(new Error('no controller'))),
    /no controller/,
  )
})
