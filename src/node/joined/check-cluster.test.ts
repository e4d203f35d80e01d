/** `--check` of a node that joins, against a quorum in memory: rights, versions, and what cannot be reached. */

import { deepStrictEqual, match, strictEqual } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import type { FakeQuorum } from '../../broker/controller/joined/fakes/fake-quorum.ts'
import { feature, startQuorum } from '../../broker/controller/joined/fakes/observe-quorum.ts'
import { AclOperation, type AclOperationName } from '../../broker/metadata/authorizer.ts'
import { OWN_TOPICS } from '../../broker/metadata/placement/own-topics.ts'
import { sortedFindings } from '../../core/fakes/sorted-findings.ts'
import { randomUuid } from '../../core/uuid.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { DescribeAclsResponse } from '../../kafka/protocol/messages/29-describe-acls.ts'
import { DescribeQuorumResponse } from '../../kafka/protocol/messages/55-describe-quorum.ts'
import { DescribeClusterResponse } from '../../kafka/protocol/messages/60-describe-cluster.ts'
import { MetadataRecordType } from '../../kafka/protocol/metadata-records/registry.ts'
import { parseSettings } from '../settings.ts'
import { checkCluster } from './check-cluster.ts'

const everything = Object.keys(AclOperation) as AclOperationName[]

const topicIds = OWN_TOPICS.map(name => ({ name, topicId: randomUuid() }))
const ownTopics = topicIds.map(value => ({ type: MetadataRecordType.Topic, version: 0, value }))

async function cluster(t: TestContext, permissions: readonly AclOperationName[], level = 30): Promise<FakeQuorum> {
  const quorum = await startQuorum(t, {
    serves: new Map([
      [29, 3],
      [55, 0],
      [60, 2],
    ]),
  })
  quorum.append([feature('metadata.version', level), ...ownTopics])
  const clusterAuthorizedOperations = permissions.reduce((bits, name) => bits | (1 << AclOperation[name]), 0)
  quorum.commands.set(60, ({ apiVersion }) =>
    DescribeClusterResponse.encode(
      {
        throttleTimeMs: 0,
        errorCode: 0,
        endpointType: 2,
        clusterId: quorum.clusterId,
        brokers: [],
        clusterAuthorizedOperations,
      },
      apiVersion,
    ),
  )
  quorum.commands.set(29, ({ apiVersion }) =>
    DescribeAclsResponse.encode(
      { throttleTimeMs: 0, errorCode: ErrorCode.SECURITY_DISABLED, errorMessage: null, resources: [] },
      apiVersion,
    ),
  )
  const partition = { partitionIndex: 0, errorCode: 0, leaderId: 1, leaderEpoch: 1, highWatermark: 0n }
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ ...partition, currentVoters: [], observers: [] }] }]
  quorum.commands.set(55, ({ apiVersion }) => DescribeQuorumResponse.encode({ errorCode: 0, topics }, apiVersion))
  return quorum
}

function check(quorum: FakeQuorum, more: Record<string, string> = {}) {
  const settings = parseSettings(
    new Map(
      Object.entries({
        'process.roles': 'broker',
        'node.id': '1001',
        'cluster.id': quorum.clusterId,
        'log.dirs': '/nonexistent/lockstep',
        listeners: 'PLAINTEXT://127.0.0.1:9092',
        'controller.listener.names': 'CONTROLLER',
        'listener.security.protocol.map': 'CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
        'controller.quorum.bootstrap.servers': quorum.places.map(({ host, port }) => `${host}:${port}`).join(),
        ...more,
      }).filter(([, value]) => value !== ''),
    ),
  )
  return settings.joined ? checkCluster(settings, settings.joined).then(sortedFindings) : undefined
}

test('a cluster with all rights and versions can be joined', async t => {
  const report = await check(await cluster(t, everything))
  deepStrictEqual([report?.problems, report?.warnings], [[], []])
  match(report?.facts.join('\n') ?? '', /metadata.version 30[\s\S]*broker 1001 in rack \(none\)/)
})

test("a clock that differs from the controller's is a warning", async t => {
  const quorum = await cluster(t, everything)
  // The fake stamps its batches with a time in 1970.
  const appending = setInterval(() => quorum.append([feature('metadata.version', 30)]), 20)
  t.after(() => clearInterval(appending))
  match((await check(quorum))?.warnings.join() ?? '', /^the node's clock is \d+ s ahead of the active controller's/)
})

test('missing rights are named, and what is needed is told from what helps', async t => {
  const report = await check(await cluster(t, ['DESCRIBE', 'CLUSTER_ACTION']))
  strictEqual(report?.problems.length, 1)
  match(report.problems[0] ?? '', /lacks ALTER on the cluster; grant it with kafka-acls/)
  match(report?.warnings.join('\n') ?? '', /without CREATE on the cluster/)
})

test('below 4.3 the internal topics must be there first; below 3.7 nothing goes', async t => {
  const before = await check(await cluster(t, everything, 25))
  deepStrictEqual(before?.problems, [])
  match(before?.warnings.join() ?? '', /create __consumer_offsets, __transaction_state before/)
  const withShares = await cluster(t, everything, 29)
  withShares.append([feature('share.version', 1)])
  match((await check(withShares))?.warnings.join() ?? '', /__transaction_state, __share_group_state before/)
  match((await check(await cluster(t, everything, 16)))?.problems.join() ?? '', /metadata.version 16 is too old/)
})

test('without a cluster id in the file or the directory the controllers tell it', async t => {
  const quorum = await cluster(t, everything)
  const report = await check(quorum, { 'cluster.id': '' })
  deepStrictEqual(report?.problems, [
    `cluster.id must name the cluster to join: the controllers report ${quorum.clusterId}`,
  ])
  strictEqual(report?.isInvalid, true)
})

test('a missing cluster id makes the configuration invalid even if no controller responds', async t => {
  const quorum = await cluster(t, everything)
  const places = quorum.places.map(({ host, port }) => `${host}:${port}`).join()
  await quorum.close()
  const report = await check(quorum, { 'cluster.id': '', 'controller.quorum.bootstrap.servers': places })
  deepStrictEqual([report?.isInvalid, report?.problems[1]], [true, 'cluster.id must name the cluster to join'])
})

test('another cluster, and one that cannot be reached, are problems', async t => {
  const quorum = await cluster(t, everything)
  match(
    (await check(quorum, { 'cluster.id': 'QW5vdGhlci1jbHVzdGVyLQ' }))?.problems.join() ?? '',
    /does not belong to cluster/,
  )
  const places = quorum.places.map(({ host, port }) => `${host}:${port}`).join()
  await quorum.close()
  const report = await check(quorum, { 'controller.quorum.bootstrap.servers': places })
  strictEqual(report?.problems.length, 1)
  match(report.problems[0] ?? '', /no active controller was found.*connection refused.*can reach/)
  strictEqual(report.isInvalid, false)
})

test('internal topics that no Kafka broker could hold are a problem', async t => {
  const quorum = await cluster(t, everything)
  quorum.append(
    topicIds.map(({ topicId }) => ({ type: MetadataRecordType.RemoveTopic, version: 0, value: { topicId } })),
  )
  match((await check(quorum))?.problems.join() ?? '', /^__lockstep_state, .* no Kafka broker accepts replicas/)
})
