/**
 * A cluster whose defaults are only in its brokers' files. A joined node reported its own, so a link copied 7 days
 * instead of unlimited retention, and the promote deleted old records.
 */

import { deepStrictEqual, match, ok, strictEqual } from 'node:assert/strict'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { sortedFindings } from '../../../src/core/fakes/sorted-findings.ts'
import { MetadataApi } from '../../../src/kafka/protocol/messages/03-metadata.ts'
import { DescribeConfigsApi } from '../../../src/kafka/protocol/messages/32-describe-configs.ts'
import { checkCluster } from '../../../src/node/joined/check-cluster.ts'
import { parseSettings } from '../../../src/node/settings.ts'
import type { KillSwitchData } from '../../../src/tools/kill-switch/report-data.ts'
import { repositoryRoot } from '../../support/cache.ts'
import { withBroker } from '../../support/clients/direct.ts'
import { eventually } from '../../support/eventually.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { KafkaCluster, siteTopicConfigs } from '../../support/kafka/cluster.ts'
import { joiningProperties, startJoinedNode } from '../../support/kafka/joined-node.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { partitionsAt, topicConfigAt } from '../../support/scenarios/broker-view.ts'
import { lockstep } from '../../support/scenarios/command-line.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'
import { previousRelease, skipWithoutHistory } from '../../support/upgrade/previous-release.ts'

const skip = skipWithout('java') || skipWithoutHistory()
const [TOPIC, GROUP] = [2, 32]
const DAY_MS = 86_400_000
const oldRecords = { count: 100, valueBytes: 100, timestamp: Date.now() - 30 * DAY_MS }
const opened = new Opened()
let cluster: KafkaCluster
let node: LockstepNode
let standalone: LockstepNode
let host: TopicSide
let other: TopicSide

before(async () => {
  if (skip) return
  const properties = {
    'auto.create.topics.enable': 'true',
    'num.partitions': '3',
    'group.consumer.session.timeout.ms': '50000',
    'broker.session.timeout.ms': '6000',
  }
  const started = await opened.all<[KafkaCluster, LockstepNode, JavaDriver]>([
    KafkaCluster.start({ version: '4.3.1', properties }),
    LockstepNode.start(),
    JavaDriver.start({ version: '4.3.1' }),
  ])
  ;[cluster, standalone] = started
  host = new TopicSide(started[2], { bootstrap: cluster.bootstrap, dataDirectory: cluster.node(1).dataDirectory })
  other = new TopicSide(started[2], standalone)
})
after(() => opened.close())

const described = (address: string, resourceType: number, resourceName: string) =>
  withBroker(address, async connection => {
    const resources = [{ resourceType, resourceName, configurationKeys: null }]
    const request = { resources, includeSynonyms: true, includeDocumentation: true }
    return (await connection.send(DescribeConfigsApi, request)).response.results
  })

test('a link ignores the defaults of an older node in its source, and a promote keeps old records', {
  skip,
}, async () => {
  const topics = Array.from({ length: 10 }, (_, index) => `history-${index}`)
  await host.call('create-topics', { topics: topics.map(name => ({ name })) })
  for (const topic of topics) await host.produce(topic, { generate: oldRecords })
  const properties = { 'log.retention.ms': '3600000' }
  node = await opened.add(startJoinedNode(cluster, { root: await previousRelease(), properties }))
  strictEqual(await topicConfigAt(node.bootstrap, 'history-0', 'retention.ms'), '3600000')
  const link = await MirrorLink.create(standalone, 'from-joined', { bootstrap: node.bootstrap })
  for (const topic of topics) await link.mirror(topic)
  for (const topic of topics) strictEqual(await topicConfigAt(standalone.bootstrap, topic, 'retention.ms'), '-1')
  await eventually(() => link.promoteAtOnce(topics))
  for (const topic of topics) {
    await link.waitForStatus(topic, 'STOPPED')
    const { configs, partitions } = await other.describe(topic)
    deepStrictEqual([configs['retention.ms'], partitions[0]?.logStart, partitions[0]?.highWatermark], ['-1', 0, 100])
  }
})

test('a node describes topics and groups as the broker does, whatever its own file says', { skip }, async () => {
  await node.stop()
  node.root = repositoryRoot
  await node.start()
  await host.createTopic('plain', { configs: { 'segment.ms': '3600000' } })
  await eventually(async () =>
    deepStrictEqual(
      await described(node.bootstrap, TOPIC, 'plain'),
      await described(cluster.bootstrap, TOPIC, 'plain'),
    ),
  )
  deepStrictEqual(await described(node.bootstrap, GROUP, 'any'), await described(cluster.bootstrap, GROUP, 'any'))
  const { data } = (await node.rest.call('GET', '/topics/plain/configs')) as { data: { name: string; value: string }[] }
  const inRest = new Map(data.map(({ name, value }) => [name, value]))
  for (const [name, value] of Object.entries(siteTopicConfigs)) strictEqual(inRest.get(name), value, name)
  strictEqual(inRest.get('segment.bytes'), await topicConfigAt(cluster.bootstrap, 'plain', 'segment.bytes'))
})

test('a node creates a topic on demand with the defaults of the brokers', { skip }, async () => {
  const request = { topics: [{ name: 'on-demand' }], allowAutoTopicCreation: true }
  await withBroker(node.bootstrap, connection => connection.send(MetadataApi, request))
  await eventually(async () => strictEqual((await partitionsAt(cluster.bootstrap, 'on-demand')).length, 3))
})

test("--check names the differences between the node's file and the brokers'", { skip }, async () => {
  const warningsOf = async (more: Record<string, string>) => {
    const place = { listeners: 'PLAINTEXT://127.0.0.1:1', 'log.dirs': join(tmpdir(), 'lockstep-never-made') }
    const file = { ...joiningProperties(cluster, 1003), 'cluster.id': cluster.clusterId, ...place, ...more }
    const settings = parseSettings(new Map(Object.entries(file)))
    ok(settings.joined)
    return (await checkCluster(settings, settings.joined).then(sortedFindings)).warnings.filter(text =>
      /broker 1|compared/.test(text),
    )
  }
  deepStrictEqual(await warningsOf({}), [])
  const authorizer = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' }
  match(
    (await warningsOf({ ...authorizer, 'num.partitions': '1' })).join('\n'),
    /authorizer.class.name is not set on broker 1.*\nnum.partitions=1 has no effect.*\(3 on broker 1\)/,
  )
})

test('the dry runs of a promote and of the kill switch show the bytes at risk', { skip }, async () => {
  await other.createTopic('expiring', { configs: { 'retention.ms': String(DAY_MS) } })
  await other.produce('expiring', { generate: oldRecords })
  const link = await MirrorLink.create(node, 'from-standalone', standalone)
  await link.mirror('expiring')
  await eventually(async () => strictEqual((await host.describe('expiring')).partitions[0]?.highWatermark, 100))
  const path = '/links/from-standalone/mirrors:promote?validate_only=true'
  const { data } = (await node.rest.call('POST', path, { mirror_topic_names: ['expiring'] })) as {
    data: { retention_bytes_at_risk: number | null }[]
  }
  const bytes = data[0]?.retention_bytes_at_risk ?? 0
  ok(bytes > 10_000, `${bytes} bytes at risk`)
  await node.stop()
  const args = ['kill-switch', 'expiring', '--dry-run', '-o', 'json', '--bootstrap-server', cluster.bootstrap]
  const { status, stdout, stderr } = await lockstep(node, args)
  strictEqual(status, 0, stdout + stderr)
  strictEqual((JSON.parse(stdout) as KillSwitchData).topics[0]?.retention_bytes_at_risk, bytes, stderr)
})
