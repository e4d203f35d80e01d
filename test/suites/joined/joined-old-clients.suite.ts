/** A node in a cluster of Kafka 3.9 serves the API versions of its brokers, also those that Kafka 4 has removed. */
import { deepStrictEqual, match, ok, strictEqual } from 'node:assert/strict'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import type { AnyApi } from '../../../src/kafka/protocol/api-registry.ts'
import { ErrorCode } from '../../../src/kafka/protocol/errors.ts'
import { ListOffsetsApi } from '../../../src/kafka/protocol/messages/02-list-offsets.ts'
import { oldApiList } from '../../../src/kafka/protocol/old-messages/api-list.ts'
import { checkCluster } from '../../../src/node/joined/check-cluster.ts'
import { parseSettings } from '../../../src/node/settings.ts'
import { runTool } from '../../support/child-process.ts'
import { withBroker } from '../../support/clients/direct.ts'
import { goProgram } from '../../support/clients/go-program.ts'
import { retryingKafkaJs } from '../../support/clients/kafkajs.ts'
import { eventually } from '../../support/eventually.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { LAST_KAFKA_3 } from '../../support/kafka/jars.ts'
import { joiningProperties, startJoinedNode } from '../../support/kafka/joined-node.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { send } from '../../support/parity/raw-exchange.ts'
import { skipWithout } from '../../support/requirements.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'

const skip = skipWithout('java')
const properties = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
}
const MIRROR = 'orders'
const RECORDS = 5
const opened = new Opened()
let cluster: KafkaCluster
let node: LockstepNode

before(async () => {
  if (skip) return
  const [source, started] = await opened.all<[LockstepNode, KafkaCluster]>([
    LockstepNode.start({ properties: { 'auto.create.topics.enable': 'true' } }),
    KafkaCluster.start({ version: LAST_KAFKA_3, properties }),
  ])
  cluster = started
  node = await opened.add(startJoinedNode(cluster, { properties }))
  const producer = retryingKafkaJs(source.bootstrap).producer()
  await producer.connect()
  await producer.send({ topic: MIRROR, messages: Array.from({ length: RECORDS }, () => ({ value: 'v' })) })
  await producer.disconnect()
  await (await MirrorLink.create(node, 'link', source)).mirror(MIRROR)
  const latest = { replicaId: -1, topics: [{ name: MIRROR, partitions: [{ partitionIndex: 0, timestamp: -1n }] }] }
  await eventually(() =>
    withBroker(node.bootstrap, async connection => {
      const { response } = await connection.send(ListOffsetsApi, latest)
      strictEqual(response.topics[0]?.partitions[0]?.offset, BigInt(RECORDS))
    }),
  )
})
after(() => opened.close())

test('the node announces exactly the versions of a broker', { skip }, async () => {
  const versionsAt = (address: string) => withBroker(address, async ({ brokerApis }) => brokerApis)
  deepStrictEqual(await versionsAt(node.bootstrap), await versionsAt(cluster.bootstrap))
})

test('Sarama administers topics and lists the offsets of a mirror in version 0, and is refused old formats', {
  skip: skipWithout('java', 'go'),
}, async () => {
  const { status, stdout, stderr } = await runTool(await goProgram('go-readers', 'old-sarama'), [
    node.bootstrap,
    MIRROR,
  ])
  strictEqual(status, 0, stderr)
  deepStrictEqual(JSON.parse(stdout), {
    created: ErrorCode.NONE,
    deleted: ErrorCode.NONE,
    oldest: [0],
    newest: [RECORDS],
    fetched: ErrorCode.UNSUPPORTED_VERSION,
    // The write fence denies it.
    produced: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  })
})

const acl = { resourceType: 2, resourceName: 'other', principal: 'User:a', host: '*', operation: 3, permissionType: 3 }
const filter = { ...acl, resourceTypeFilter: 2, resourceNameFilter: 'other', principalFilter: null, hostFilter: null }
const token = { hmac: Buffer.alloc(4), renewPeriodMs: 1n, expiryTimePeriodMs: 1n }
const newTopic = { name: MIRROR, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
const inPartition = { partition: 0, partitionIndex: 0, index: 0, leaderEpoch: 0, timestamp: -1n }
const partitions = [{ ...inPartition, fetchOffset: 0n, partitionMaxBytes: 1, records: Buffer.alloc(0) }]
const missing = [{ name: 'missing', topic: 'missing', partitions, partitionData: partitions }]

/** Requests whose responses do not depend on the broker, in the order of their keys. */
const REQUESTS: Readonly<Record<string, object>> = {
  Produce: { acks: 1, timeoutMs: 1000, topicData: missing },
  Fetch: { replicaId: -1, maxWaitMs: 0, minBytes: 0, topics: missing },
  ListOffsets: { replicaId: -1, topics: missing },
  CreateTopics: { topics: [newTopic] },
  DeleteTopics: { topicNames: ['missing'], timeoutMs: 10_000 },
  OffsetForLeaderEpoch: { topics: missing },
  WriteTxnMarkers: { markers: [] },
  DescribeAcls: filter,
  CreateAcls: { creations: [acl] },
  DeleteAcls: { filters: [{ ...filter, resourceNameFilter: 'missing' }] },
  DescribeConfigs: { resources: [{ resourceType: 2, resourceName: '__consumer_offsets', configurationKeys: null }] },
  AlterReplicaLogDirs: { dirs: [] },
  CreateDelegationToken: { renewers: [], maxLifetimeMs: 1n },
  RenewDelegationToken: token,
  ExpireDelegationToken: token,
  DescribeDelegationToken: { owners: null },
}

const oldApi = (name: string) => oldApiList.find(api => api.name === `Old${name}`) as unknown as AnyApi

/** Leaves out what a node differs in at every version: an empty error message, and the owner of a refused token. */
async function sendTo(address: string, name: string, request: object, version = 0): Promise<object> {
  const peer = { name: 'kafka', port: Number(address.split(':')[1]), topicIds: new Map() } as const
  const response = await send(peer, { api: oldApi(name), request, version })
  ok(typeof response === 'object', `${address} is ${response}`)
  const { errorMessage, principalType: _type, principalName: _name, ...rest } = response as Record<string, unknown>
  return { ...rest, errorMessage: errorMessage || null }
}

for (const [name, request] of Object.entries(REQUESTS))
  test(`the old versions of ${name} get the response of a broker`, { skip }, async () => {
    for (let version = 0; version <= oldApi(name).request.versions.max; version++) {
      const expected = await sendTo(cluster.bootstrap, name, request, version)
      deepStrictEqual(await sendTo(node.bootstrap, name, request, version), expected)
    }
  })

test('an ACL that is created in version 0 is literal, and is described and deleted as by a broker', {
  skip,
}, async () => {
  await sendTo(node.bootstrap, 'CreateAcls', { creations: [acl] })
  await eventually(async () => {
    const described = await sendTo(node.bootstrap, 'DescribeAcls', filter)
    match(JSON.stringify(described), /User:a/)
    deepStrictEqual(described, await sendTo(cluster.bootstrap, 'DescribeAcls', filter))
  })
  match(JSON.stringify(await sendTo(node.bootstrap, 'DeleteAcls', { filters: [filter] })), /User:a/)
})

test('--check names the versions that need an old message format', { skip }, async () => {
  const file = {
    ...joiningProperties(cluster, 1002),
    ...properties,
    'cluster.id': cluster.clusterId,
    listeners: 'PLAINTEXT://127.0.0.1:1',
    'log.dirs': join(tmpdir(), 'lockstep-never-made'),
  }
  const settings = parseSettings(new Map(Object.entries(file)))
  ok(settings.joined)
  const findings = await checkCluster(settings, settings.joined)
  match(findings.find(({ subject }) => subject === 'old clients')?.message ?? '', /Fetch versions 0 to 3/)
})
