/** "Ready" and exit code 0 are true: situations in which they once were not, with real Kafka, in both modes. */
import { deepStrictEqual, match, ok, strictEqual } from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { buildBatch } from '../../../src/kafka/protocol/batches/build-batch.ts'
import { CreateAclsApi } from '../../../src/kafka/protocol/messages/30-create-acls.ts'
import type { ReadinessData } from '../../../src/rest/schemas/cutover.ts'
import { withBroker } from '../../support/clients/direct.ts'
import { eventually } from '../../support/eventually.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { KafkaCluster, shortSession } from '../../support/kafka/cluster.ts'
import type { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { kafkaSide, type ModeDestination, startBothModes } from '../../support/scenarios/both-modes.ts'
import { produceBatch } from '../../support/scenarios/colliding-producers.ts'
import { lockstep } from '../../support/scenarios/command-line.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import type { TopicSide } from '../../support/scenarios/topic-side.ts'

const skip = skipWithout('java')
const opened = new Opened()
const SOON = { timeoutMs: 40_000, intervalMs: 250 }
const EVERY_NAME = '[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]'
/** With these periods, the link syncs groups and polls for topics only on request. */
const SYNCING = {
  'consumer.offset.sync.enable': 'true',
  'consumer.offset.sync.ms': '3600000',
  // A round of recovery points would create the mirrors that the cutover is to find missing.
  'consumer.offset.rewind.max.ms': '0',
  'consumer.offset.group.filters': `{"groupFilters":${EVERY_NAME}}`,
}
const AUTO_CREATING = {
  'auto.create.mirror.topics.enable': 'true',
  'auto.create.mirror.topics.interval.ms': '3600000',
  'auto.create.mirror.topics.filters': JSON.stringify({
    topicFilters: [{ name: 'app-', patternType: 'PREFIXED', filterType: 'INCLUDE' }],
  }),
}
let cluster: KafkaCluster
let source: TopicSide
let destinations: readonly ModeDestination[]

before(async () => {
  if (skip) return
  const driver = await opened.add(JavaDriver.start({ version: '4.3.1' }))
  const properties = {
    ...shortSession,
    'offsets.topic.replication.factor': '1',
    'transaction.partition.verification.enable': 'false',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
  }
  const starts = [
    opened.add(KafkaCluster.start({ version: '4.3.1', brokers: { combined: 1, more: 1 }, properties })),
    startBothModes(opened, driver),
  ] as const
  await Promise.allSettled(starts)
  ;[cluster, destinations] = await Promise.all(starts)
  source = kafkaSide(driver, cluster)
  const configs = { ...SYNCING, ...AUTO_CREATING }
  await inBothModes(({ node }) => MirrorLink.create(node, 'old', { bootstrap: cluster.node(1).address, configs }))
})
after(() => opened.close())

const inBothModes = (work: (destination: ModeDestination) => Promise<unknown>) =>
  Promise.all(
    destinations.map(destination =>
      work(destination).catch(cause => {
        throw new Error(`failed in ${destination.mode} mode: ${destination.node.output.slice(-2000)}`, { cause })
      }),
    ),
  )

const linkOf = (node: LockstepNode) => MirrorLink.of(node, 'old')

async function cli(node: LockstepNode, command: string, expected: number): Promise<string> {
  const { status, stdout, stderr } = await lockstep(node, command.split(' '))
  strictEqual(status, expected, stdout + stderr)
  return stdout + stderr
}

/** The topic is on broker 1, which stays up. */
async function fill(topic: string, count: number): Promise<void> {
  await source.createTopic(topic, { assignments: [[1]] })
  await source.produce(topic, { generate: { count } })
}

const caughtUp = (link: MirrorLink, topic: string, end: number) =>
  eventually(async () => {
    const [partition] = (await link.describe(topic)).mirror_lags
    deepStrictEqual([partition?.lag, partition?.log_end_offset], [0, end])
  }, SOON)

const mirror = (topic: string, end: number) =>
  inBothModes(async ({ node }) => {
    await linkOf(node).mirror(topic)
    await caughtUp(linkOf(node), topic, end)
  })

const commit = (side: TopicSide, group: string, offsets: Record<string, number>) =>
  side.call('admin-groups', { op: 'alter-offsets', group, offsets })

async function offsetAt(side: TopicSide, group: string, partition: string): Promise<number | undefined> {
  const offsets: Record<string, number[] | undefined> = await side.call('admin-groups', { op: 'offsets', group })
  return offsets[partition]?.[0]
}

const syncGroups = (node: LockstepNode, link: string) =>
  node.rest.call('POST', `/links/${link}/tasks/ConsumerOffsetSync:run`)

async function report(node: LockstepNode, body: object): Promise<string> {
  const { ready, checks } = (await node.rest.call('POST', '/links/old/cutover:check', body)) as ReadinessData
  const lines = checks.flatMap(({ name, findings }) =>
    findings.map(each => `${name} ${each.status} ${each.subject}: ${each.message}`),
  )
  return [`ready=${ready}`, ...lines].join('\n')
}

test('a cutover includes a topic that is newer than the last poll, and names the others', { skip }, async () => {
  await Promise.all([fill('app-new', 10), fill('apparel', 1)])
  await inBothModes(async ({ node, side }) => {
    const output = await cli(
      node,
      'cutover --link old --force --quiet-period 1s --timeout 30s --no-block-writes --accept SOURCE_WRITES',
      0,
    )
    match(output, /apparel: .*stays behind/)
    match(output, /These source topics stay behind: apparel\./)
    strictEqual((await linkOf(node).describe('app-new')).mirror_status, 'STOPPED')
    strictEqual((await side.consume('app-new'))[0]?.records.length, 10)
  })
})

test('a backlog and a hanging transaction fail the check, and a stopped consumer does not', { skip }, async () => {
  await Promise.all([fill('busy', 5000), fill('hanging', 1)])
  const records = [{ timestamp: BigInt(Date.now() - 3_600_000), key: null, value: Buffer.from('open') }]
  const open = buildBatch({ records, producerId: 10n ** 9n, producerEpoch: 0, baseSequence: 0, transactional: true })
  await produceBatch(cluster.node(1).address, 'hanging', open)
  await Promise.all([mirror('busy', 5000), mirror('hanging', 2)])
  await commit(source, 'slow', { 'busy-0': 1 })
  await commit(source, 'stopped', { 'busy-0': 1 })
  const body = { mirror_topic_names: ['busy', 'hanging'] }
  const checks = inBothModes(async ({ node }) => {
    const text = await report(node, body)
    match(text, /^ready=false/)
    match(text, /^groups FAILED slow: The group needs about \d+ s for its backlog of 49\d\d records/m)
    match(text, /^groups INFO slow: The group is active/m)
    match(text, /^transactions FAILED hanging-0: A transaction is open since offset 1, and idle for 36\d\d s/m)
    ok(!text.includes('stopped:'), text)
  })
  // Like a consumer that uses assign(), this commits in a group that the broker reports as Empty.
  for (let offset = 2; !(await Promise.race([checks, delay(250)])); offset++)
    await commit(source, 'slow', { 'busy-0': offset })
  await inBothModes(async ({ node }) => match(await report(node, { mirror_topic_names: ['busy'] }), /^ready=true/))
})

test('the report names the transactional ids of ended transactions, or says that they are unknown', {
  skip,
}, async () => {
  await fill('sink', 1)
  for (const id of ['flink-0-1', 'flink-0-2', 'flink-1-1', 'flink-1-2', 'billing'])
    await source.produce('sink', { generate: { count: 1 }, transaction: { id, end: 'commit' } })
  await mirror('sink', 11)
  const reports = (...patterns: RegExp[]) =>
    inBothModes(({ node }) =>
      eventually(async () => {
        const text = await report(node, { mirror_topic_names: ['sink'] })
        for (const pattern of patterns) match(text, pattern)
      }, SOON),
    )
  await reports(
    /^transactions INFO .*Flink.*InvalidPidMappingException/m,
    /^transactions INFO sink: Written by the transactional ids "billing", "flink-\*" \(4 ids\)\.$/m,
  )
  // ListTransactions silently omits an id that the link may not describe.
  const resource = { resourceType: 5, resourceName: 'billing', resourcePatternType: 3 }
  const creations = [{ ...resource, principal: 'User:other', host: '*', operation: 8, permissionType: 3 }]
  await withBroker(cluster.node(1).address, broker => broker.send(CreateAclsApi, { creations }))
  await reports(/^transactions INFO sink: The transactional ids of 1 producer\(s\) are unknown/m)
})

test('a late commit at the old primary does not rewind a group at the next reverse', { skip }, async () => {
  const [east, west] = destinations
  ok(east && west)
  const sideOf = ({ node }: ModeDestination, remote: ModeDestination) =>
    MirrorLink.createSide(node, 'twin', {
      bootstrap: remote.side.bootstrap,
      clusterId: remote.node.clusterId,
      configs: SYNCING,
    })
  await east.side.createTopic('ledger')
  await east.side.produce('ledger', { generate: { count: 1000 } })
  await commit(east.side, 'books', { 'ledger-0': 90 })
  const [link] = [await sideOf(west, east), await sideOf(east, west)]
  await eventually(() => link.mirror('ledger'), SOON)
  await caughtUp(link, 'ledger', 1000)
  const reverse = 'mirror reverse-and-start ledger --link twin --force --wait=40s'
  await eventually(() => cli(west.node, `${reverse} --dry-run`, 0), SOON)
  await cli(west.node, reverse, 0)
  for (const [from, to, late, current] of [
    [west, east, 100, 500],
    [east, west, 510, 900],
  ] as const) {
    await commit(to.side, 'books', { 'ledger-0': late })
    await commit(from.side, 'books', { 'ledger-0': current })
    await cli(to.node, reverse, 0)
    for (const { side } of [from, to]) strictEqual(await offsetAt(side, 'books', 'ledger-0'), current)
  }
})

test('the groups of a source broker that is down are unknown, not absent [promote-groups: standalone, joined]', {
  skip,
}, async () => {
  const groups = Array.from({ length: 8 }, (_, index) => `group-${index}`)
  const commitAll = (some: readonly string[], offset: number) =>
    Promise.all(some.map(group => commit(source, group, { 'orders-0': offset, 'clicks-0': offset })))
  const offsetsAt = (side: TopicSide, partition: string) =>
    Promise.all(groups.map(group => offsetAt(side, group, partition)))
  await Promise.all([fill('orders', 1000), fill('clicks', 1000)])
  await Promise.all([mirror('orders', 1000), mirror('clicks', 1000)])
  // The link has never seen the other four groups.
  await commitAll(groups.slice(0, 4), 100)
  await inBothModes(async ({ node, side }) => {
    await syncGroups(node, 'old')
    await eventually(
      async () => deepStrictEqual((await offsetsAt(side, 'orders-0')).slice(0, 4), [100, 100, 100, 100]),
      SOON,
    )
  })
  await commitAll(groups, 900)
  await cluster.node(2).kill()
  const failsWith = (pattern: RegExp) =>
    inBothModes(({ node }) =>
      eventually(async () => match(await report(node, { mirror_topic_names: ['orders'] }), pattern), SOON),
    )
  await failsWith(/^groups FAILED .*2 of 4 partitions of __consumer_offsets have no leader/m)

  // A link that may not describe the offsets topic finds out with FindCoordinator.
  const resource = { resourceType: 2, resourceName: '__consumer_offsets', resourcePatternType: 3 }
  const creations = [{ ...resource, principal: 'User:other', host: '*', operation: 8, permissionType: 3 }]
  const { response } = await withBroker(cluster.node(1).address, broker => broker.send(CreateAclsApi, { creations }))
  strictEqual(response.results[0]?.errorCode, 0)
  await failsWith(/^groups FAILED .*because partitions of __consumer_offsets have no leader/m)

  await inBothModes(async ({ node, side }) => {
    match(
      await cli(node, 'mirror failover clicks --link old --force --wait', 0),
      /final offset sync failed \(some groups cannot be read/,
    )
    strictEqual((await offsetsAt(side, 'clicks-0')).filter(offset => offset === 900).length, 4)
    match(
      await cli(node, 'mirror promote orders --link old --force --wait=2s --accept SOURCE_WRITES', 1),
      /final offset sync waits/,
    )
  })
  await cluster.node(2).start()
  await inBothModes(async ({ node, side }) => {
    await linkOf(node).waitForStatus('orders', 'STOPPED')
    deepStrictEqual(
      await offsetsAt(side, 'orders-0'),
      groups.map(() => 900),
    )
  })
})
