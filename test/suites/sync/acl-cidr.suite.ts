/** A DENY for a CIDR block at a Kafka 4.4 source keeps clients out of the mirror, whatever the destination enforces. */
import { deepStrictEqual, match, strictEqual } from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { batchesIn } from '../../../src/kafka/protocol/batches/batch-iteration.ts'
import { recordsOf } from '../../../src/kafka/protocol/batches/records-of.ts'
import { errorName } from '../../../src/kafka/protocol/errors.ts'
import { FetchApi } from '../../../src/kafka/protocol/messages/01-fetch.ts'
import { withBroker } from '../../support/clients/direct.ts'
import { eventually } from '../../support/eventually.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { startJoinedNode } from '../../support/kafka/joined-node.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'

const skip = skipWithout('java')
const DENIED = 'TOPIC_AUTHORIZATION_FAILED'
/** With this default, leaving an ACL out opens a topic as surely as an ALLOW does. */
const properties = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
}
const configs = {
  'acl.sync.enable': 'true',
  'acl.sync.scope': 'ALL',
  'acl.sync.ms': '1000',
  'acl.filters': JSON.stringify({ aclFilters: [{ resourceFilter: { resourceType: 'any', patternType: 'any' } }] }),
}
/** The block that may not read each topic. Every client of this suite connects from 127.0.0.1. */
const deniedBlocks = { closed: '127.0.0.0/8', open: '10.0.0.0/8' }

const opened = new Opened()
let source: KafkaCluster
let host: KafkaCluster
let driver: JavaDriver
let standalone: LockstepNode
let joined: LockstepNode

/** Returns the number of records that the broker serves, or the name of its error. */
const read = (address: string, topic: string): Promise<number | string> =>
  withBroker(address, async connection => {
    const topics = [{ topic, partitions: [{ partition: 0, fetchOffset: 0n, partitionMaxBytes: 1 << 20 }] }]
    // A node redirects version 11 to a Kafka broker, and a follower serves no older version.
    const version = address === host.bootstrap ? 11 : 10
    const { response } = await connection.send(FetchApi, { maxWaitMs: 0, minBytes: 0, topics }, { version })
    const { errorCode = -1, records } = response.responses[0]?.partitions[0] ?? {}
    if (errorCode !== 0 || !records) return errorName(errorCode)
    return [...batchesIn(records)].flatMap(header => recordsOf(records, header)).length
  })

const serves = (address: string, expected: Record<keyof typeof deniedBlocks, number | string>): Promise<void> =>
  eventually(async () =>
    deepStrictEqual({ closed: await read(address, 'closed'), open: await read(address, 'open') }, expected),
  )

async function syncErrors(node: LockstepNode): Promise<string> {
  const link = await node.rest.call('GET', '/links/west?include_tasks=true')
  const { tasks } = link as { tasks: { task_name: string; errors: unknown[] }[] }
  return JSON.stringify(tasks.find(({ task_name: name }) => name === 'AclSync')?.errors)
}

before(async () => {
  if (skip !== false) return
  ;[source, host, driver, standalone] = await opened.all<[KafkaCluster, KafkaCluster, JavaDriver, LockstepNode]>([
    KafkaCluster.start({ version: '4.4.0', properties }),
    KafkaCluster.start({ version: '4.4.0', properties, format: ['-r', '4.3-IV0'] }),
    JavaDriver.start({ version: '4.4.0' }),
    LockstepNode.start({ properties }),
  ])
  joined = await opened.add(startJoinedNode(host, { properties }))
  const there = new TopicSide(driver, { bootstrap: source.bootstrap, dataDirectory: '' })
  const remote = { bootstrap: source.bootstrap, clusterId: source.clusterId, configs }
  const links = await Promise.all([standalone, joined].map(node => MirrorLink.create(node, 'west', remote)))
  for (const topic of Object.keys(deniedBlocks)) {
    await there.createTopic(topic)
    await there.produce(topic, { generate: { count: 10 } })
    for (const link of links) await link.mirror(topic)
  }
  for (const { bootstrap } of [standalone, joined, host]) await serves(bootstrap, { closed: 10, open: 10 })
  const acls = Object.entries(deniedBlocks).flatMap(([topic, block]) => [
    ['TOPIC', topic, 'LITERAL', 'User:*', '*', 'ALL', 'ALLOW'],
    ['TOPIC', topic, 'LITERAL', 'User:*', block, 'READ', 'DENY'],
  ])
  await there.call('admin-security', { op: 'create-acls', acls })
})
after(() => opened.close())

test('a standalone node enforces the blocks as the source does', { skip }, async () => {
  for (const { bootstrap } of [source, standalone]) await serves(bootstrap, { closed: DENIED, open: 10 })
  await eventually(async () => strictEqual(await syncErrors(standalone), '[]'))
})

test('a cluster at metadata.version 4.3 closes both topics and reports why', { skip }, async () => {
  for (const { bootstrap } of [host, joined]) await serves(bootstrap, { closed: DENIED, open: DENIED })
  await eventually(async () => match(await syncErrors(joined), /cannot enforce DENY READ .*127.0.0.0\/8.* is withheld/))
})

test('after the upgrade to 4.4, the Kafka broker and the node enforce the blocks', { skip }, async () => {
  const args = ['--bootstrap-server', host.bootstrap, 'upgrade', '--feature', 'metadata.version=33']
  const result = await driver.call<{ status: number }>('run-tool', {
    tool: 'org.apache.kafka.tools.FeatureCommand',
    args,
  })
  strictEqual(result.status, 0, JSON.stringify(result))
  await eventually(async () => strictEqual(await syncErrors(joined), '[]'))
  for (const { bootstrap } of [host, joined]) await serves(bootstrap, { closed: DENIED, open: 10 })
})
