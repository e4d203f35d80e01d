/** `--check`, /readyz and node health report a node that cannot work, and recover with it. Kafka 4.4.0 with ACLs. */

import { deepStrictEqual, match, ok, strictEqual } from 'node:assert/strict'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { AclPattern, AclPermission, ALL_OPERATIONS } from '../../../src/broker/metadata/acl.ts'
import { AclOperation, AclResource } from '../../../src/broker/metadata/authorizer.ts'
import { OWN_TOPICS } from '../../../src/broker/metadata/placement/own-topics.ts'
import { sortedFindings } from '../../../src/core/fakes/sorted-findings.ts'
import { ZERO_UUID } from '../../../src/core/uuid.ts'
import { DeleteTopicsApi } from '../../../src/kafka/protocol/messages/20-delete-topics.ts'
import { CreateAclsApi } from '../../../src/kafka/protocol/messages/30-create-acls.ts'
import { checkCluster } from '../../../src/node/joined/check-cluster.ts'
import { parseSettings } from '../../../src/node/settings.ts'
import { withBroker } from '../../support/clients/direct.ts'
import { eventually } from '../../support/eventually.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { joiningProperties, startJoinedNode } from '../../support/kafka/joined-node.ts'
import type { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'

const skip = skipWithout('java')
const properties = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
}
const opened = new Opened()
let cluster: KafkaCluster
let node: LockstepNode

/** The first ACL on a resource ends the default that allows everything. */
const allow = (resource: 'CLUSTER' | 'TOPIC', ...operations: number[]): Promise<void> =>
  withBroker(cluster.bootstrap, async connection => {
    const creations = operations.map(operation => ({
      resourceType: AclResource[resource],
      resourceName: resource === 'CLUSTER' ? 'kafka-cluster' : '*',
      resourcePatternType: AclPattern.LITERAL,
      principal: 'User:*',
      host: '*',
      operation,
      permissionType: AclPermission.ALLOW,
    }))
    const { response } = await connection.send(CreateAclsApi, { creations })
    for (const { errorCode } of response.results) strictEqual(errorCode, 0)
  })

async function check(): Promise<string> {
  const file = {
    ...joiningProperties(cluster, 1009),
    ...properties,
    'cluster.id': cluster.clusterId,
    listeners: 'PLAINTEXT://127.0.0.1:1',
    'log.dirs': join(tmpdir(), 'lockstep-never-made'),
  }
  const settings = parseSettings(new Map(Object.entries(file)))
  ok(settings.joined)
  return (await checkCluster(settings, settings.joined).then(sortedFindings)).problems.join('\n')
}

async function healthSeenBy({ rest }: LockstepNode): Promise<string[]> {
  const { data } = (await rest.call('GET', '/nodes')) as { data: { health: string }[] }
  return data.map(({ health }) => health)
}

const isUnhealthy = (reason: RegExp): Promise<void> =>
  eventually(async () => {
    const { status, body } = await node.rest.request('GET', '/readyz')
    match(JSON.stringify(body), reason)
    deepStrictEqual([status, (await healthSeenBy(node))[0]], [503, 'UNHEALTHY'])
  })

before(async () => {
  if (skip !== false) return
  cluster = await opened.add(KafkaCluster.start({ version: '4.4.0', properties }))
  // The harness returns only a ready node, so the node joins once before the cluster is made unusable for it.
  node = await opened.add(startJoinedNode(cluster, { properties }))
  await node.stop()
  await withBroker(cluster.bootstrap, connection =>
    connection.send(DeleteTopicsApi, {
      topics: OWN_TOPICS.map(name => ({ name, topicId: ZERO_UUID })),
      timeoutMs: 30_000,
    }),
  )
  await allow('CLUSTER', AclOperation.CLUSTER_ACTION, AclOperation.ALTER)
  await allow('TOPIC', AclOperation.READ)
})
after(() => opened.close())

test('a state topic that cannot be created is reported', { skip }, async () => {
  await eventually(async () => match(await check(), /__lockstep_state cannot be created: .* lacks CREATE/))
  await eventually(async () => match(await check(), /lacks WRITE on the topic __lockstep_status/))
  void node.start().catch(() => {})
  await isUnhealthy(/__lockstep_state could not be created: .* lacks CREATE/)
})

test('a status topic that cannot be written is reported, also by another node', { skip }, async () => {
  await allow('TOPIC', AclOperation.CREATE)
  await isUnhealthy(/__lockstep_status cannot be written/)
  const other = await opened.add(startJoinedNode(cluster, { nodeId: 1002, properties }))
  await eventually(async () => deepStrictEqual(await healthSeenBy(other), ['UNHEALTHY', 'HEALTHY']))
})

test('everything is green once the permissions are granted', { skip }, async () => {
  await allow('TOPIC', ALL_OPERATIONS)
  await eventually(async () => deepStrictEqual(await healthSeenBy(node), ['HEALTHY', 'HEALTHY']))
  await eventually(async () => strictEqual((await node.rest.request('GET', '/readyz')).status, 200))
  await eventually(async () => strictEqual(await check(), ''))
})

test('the loss of all controllers is reported', { skip }, async () => {
  await cluster.node(1).kill()
  await isUnhealthy(/no controller has accepted a heartbeat/)
})
