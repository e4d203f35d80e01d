/** The API versions that a joined node serves and announces, depending on the Kafka brokers of its cluster. */
import { deepEqual, equal, ok, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { seededRandom } from '../../../core/fakes/seeded-random.ts'
import { type AnyApi, apiOf } from '../../../kafka/protocol/api-registry.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import { randomValue } from '../../../kafka/protocol/fakes/random-value.ts'
import { ApiVersionsApi } from '../../../kafka/protocol/messages/18-api-versions.ts'
import { OldProduceApi } from '../../../kafka/protocol/old-messages/00-old-produce.ts'
import { OldFetchApi } from '../../../kafka/protocol/old-messages/01-old-fetch.ts'
import { OldListOffsetsApi } from '../../../kafka/protocol/old-messages/02-old-list-offsets.ts'
import { OldCreateTopicsApi } from '../../../kafka/protocol/old-messages/19-old-create-topics.ts'
import { OldDescribeConfigsApi } from '../../../kafka/protocol/old-messages/32-old-describe-configs.ts'
import { oldApiList } from '../../../kafka/protocol/old-messages/api-list.ts'
import type { Authorizer } from '../../metadata/authorizer.ts'
import { javaBroker } from '../../metadata/fakes/joined-images.ts'
import { type MetadataImage, topicByName } from '../../metadata/metadata-image.ts'
import type { WriteGate } from '../../replica/write-gate.ts'
import { CloseConnection } from '../close-connection.ts'
import { FakeCluster } from '../fakes/fake-cluster.ts'
import { batch, deleteRecords, NOW, produce } from '../fakes/requests.ts'
import { TestNode } from '../fakes/test-node.ts'

const authorizer: Authorizer = { allows: (_image, _who, { name }) => name !== 'secret', allowsSome: () => true }
const writeGate: WriteGate = {
  refusal: (_id, topic) => (topic === 'mirror' ? { errorCode: ErrorCode.POLICY_VIOLATION, message: '' } : undefined),
}

/** A node beside a broker of Kafka 3.9, until `upgrade` makes that a broker of Kafka 4. */
async function joined(t: TestContext) {
  const controller = await TestNode.start()
  const cluster = new FakeCluster(controller)
  const node = await TestNode.start({ joined: cluster, authorizer, writeGate })
  t.after(() => Promise.all([node.close(), controller.close()]))
  for (const name of ['mirror', 'plain']) await node.createTopic(name)
  const levels = { min: 1, max: 21 }
  const broker = javaBroker(2, { features: new Map([['metadata.version', levels]]) })
  Object.defineProperty(node.controller, 'image', {
    get(): MetadataImage {
      const image: MetadataImage = Reflect.get(Object.getPrototypeOf(this), 'image', this)
      return { ...image, brokers: new Map([...image.brokers, [broker.id, broker]]) }
    },
  })
  const announced = async (key: number) => {
    const response = await node.call(ApiVersionsApi, { clientSoftwareName: 'a', clientSoftwareVersion: '1' })
    const api = response?.apiKeys.find(({ apiKey }) => apiKey === key)
    return api && [api.minVersion, api.maxVersion]
  }
  return { node, cluster, controller, announced, upgrade: () => Object.assign(levels, { min: 7, max: 25 }) }
}

const creation = { topics: [{ name: 'new', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }] }

// kafka-go 0.4.47 sends version 0 to the broker that the metadata names as controller, and a node closed the connection.
test('CreateTopics version 0 is proxied until the last broker runs Kafka 4', async t => {
  const { node, controller, announced, upgrade } = await joined(t)
  deepEqual([node.broker.served.get(19)?.min, await announced(19)], [0, [0, 7]])
  deepEqual(await node.call(OldCreateTopicsApi, creation, { version: 0 }), {
    topics: [{ name: 'new', errorCode: ErrorCode.NONE, errorMessage: '' }],
  })
  ok(topicByName(controller.controller.image, 'new'))
  upgrade()
  deepEqual(await announced(19), [2, 7])
  await rejects(node.call(OldCreateTopicsApi, creation, { version: 0 }), /CreateTopics version 0 is not supported/)
})

test('a node announces no API and no version that the Kafka brokers lack', async t => {
  const { cluster, announced } = await joined(t)
  Object.assign(cluster, { brokerConfigs: { apis: new Map([[1, { min: 0, max: 17 }]]) } })
  deepEqual([await announced(1), await announced(78)], [[0, 17], undefined])
})

test('an old request keeps every value in the oldest current version', () => {
  const random = seededRandom(1)
  // ListOffsets has its own handler, and a node coordinates no group.
  const withRemovedFields = ['OldProduce', 'OldFetch', 'OldListOffsets', 'OldOffsetCommit']
  for (const { key, name, request: old } of oldApiList as readonly unknown[] as AnyApi[]) {
    const current = apiOf(key)?.request
    ok(current)
    const { min } = current.versions
    equal(old.versions.max, min - 1)
    for (let round = 0; round < 20 && !withRemovedFields.includes(name); round++) {
      const version = round % min
      const value = randomValue(random, { name, fields: old.fields, version, flexible: false })
      deepEqual(old.encode(current.decode(current.encode(value, min), min), version), old.encode(value, version), name)
    }
  }
})

test('every old version of every API gets a response in that version', async t => {
  const { node } = await joined(t)
  const random = seededRandom(2)
  for (const api of oldApiList as readonly unknown[] as AnyApi[])
    for (let version = 0; version <= api.request.versions.max; version++) {
      const request = randomValue(random, { name: api.name, fields: api.request.fields, version, flexible: false })
      ok(await node.call(api, { ...request, acks: 1, markers: [] }, { version }), `${api.name} v${version}`)
    }
  const resources = [{ resourceType: 2, resourceName: 'plain', configurationKeys: ['cleanup.policy'] }]
  const described = await node.call(OldDescribeConfigsApi, { resources })
  equal(described?.results[0]?.configs[0]?.value, 'delete')
})

// Burrow 1.2.1 asks for the latest offset in this version.
test('ListOffsets version 0 lists the requested offset and then the log start offset', async t => {
  const { node } = await joined(t)
  for (const age of [40n, 30n, 20n, 10n]) await produce(node, { topic: 'plain', records: batch(NOW - age) })
  await deleteRecords(node, 'plain', 1n)
  const list = async (timestamp: bigint, maxNumOffsets = 1, name = 'plain') => {
    const topics = [{ name, partitions: [{ partitionIndex: 0, timestamp, maxNumOffsets }] }]
    const result = (await node.call(OldListOffsetsApi, { replicaId: -1, topics }))?.topics[0]?.partitions[0]
    return result?.errorCode === ErrorCode.NONE ? result.oldStyleOffsets.map(Number) : errorName(result?.errorCode ?? 0)
  }
  deepEqual([await list(-1n), await list(-1n, 9), await list(-2n, 9), await list(-1n, -1)], [[4], [4, 1], [1], []])
  deepEqual([await list(0n), await list(NOW - 25n), await list(NOW)], [[1], [2], [4]])
  deepEqual(
    [await list(-3n), await list(-1n, 1, 'missing'), await list(-1n, 1, 'secret')],
    ['UNSUPPORTED_VERSION', 'UNKNOWN_TOPIC_OR_PARTITION', 'TOPIC_AUTHORIZATION_FAILED'],
  )
})

test('an old message format is refused for a mirror, and retried for a partition that will leave the node', async t => {
  const { node } = await joined(t)
  const names = ['mirror', 'plain', 'missing', 'secret']
  const expected = [
    'UNSUPPORTED_VERSION',
    'NOT_LEADER_OR_FOLLOWER',
    'UNKNOWN_TOPIC_OR_PARTITION',
    'TOPIC_AUTHORIZATION_FAILED',
  ]
  const topics = names.map(topic => ({ topic, partitions: [{ partition: 0, fetchOffset: 0n, partitionMaxBytes: 1 }] }))
  const fetched = await node.call(OldFetchApi, { replicaId: -1, maxWaitMs: 0, minBytes: 0, topics })
  deepEqual(
    fetched?.responses.flatMap(({ partitions }) => partitions.map(({ errorCode }) => errorName(errorCode))),
    expected,
  )
  const topicData = names.map(name => ({ name, partitionData: [{ index: 0, records: batch() }] }))
  const produced = await node.call(OldProduceApi, { acks: 1, timeoutMs: 0, topicData })
  deepEqual(
    produced?.responses.flatMap(({ partitionResponses }) => partitionResponses.map(one => errorName(one.errorCode))),
    expected,
  )
  await rejects(node.call(OldProduceApi, { acks: 0, timeoutMs: 0, topicData }), CloseConnection)
  equal(node.partition('plain').log.logEndOffset, 0)
})
