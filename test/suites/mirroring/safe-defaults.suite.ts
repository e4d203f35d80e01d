/**
 * What a link without a plan does by default, into two brokers with `default.replication.factor=1`: the replicas of its
 * mirrors, the readers of its markers, and the groups after the kill switch. The tests run in order.
 */
import { deepStrictEqual, match, ok, strictEqual } from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { Kafka, logLevel } from 'kafkajs'
import type { LinkData } from '../../../src/rest/schemas/links.ts'
import { eventually } from '../../support/eventually.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { startJoinedNode } from '../../support/kafka/joined-node.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { lockstep } from '../../support/scenarios/command-line.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { type KafkaSite, startKafka } from '../../support/scenarios/site.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'
import { writeSecretKey } from '../../support/security/secret-key-file.ts'

const skip = skipWithout('java')
const opened = new Opened()
const MODES = ['joined', 'client'] as const
const MIN_ISR = 'min.insync.replicas'
const BROKERS = [1, 2]
const HOUR_MS = 3_600_000
const KEEPS_OLD_RECORDS = { 'log.initial.task.delay.ms': String(HOUR_MS) }
const SYNCING = {
  'consumer.offset.sync.enable': 'true',
  'consumer.offset.sync.ms': '1000',
  'consumer.offset.group.filters': JSON.stringify({
    groupFilters: [{ name: 'billing', patternType: 'LITERAL', filterType: 'INCLUDE' }],
  }),
}

let there: TopicSide
let here: TopicSide
let nodes: Record<(typeof MODES)[number], LockstepNode>

before(async () => {
  if (skip) return
  const driver = await opened.add(JavaDriver.start({ version: '4.3.1' }))
  const properties = { 'broker.session.timeout.ms': '12000', 'default.replication.factor': '1' }
  const [source, cluster] = await Promise.all<[Promise<KafkaSite>, Promise<KafkaCluster>]>([
    startKafka(opened, driver, { brokers: 3, brokerProperties: KEEPS_OLD_RECORDS }),
    opened.add(KafkaCluster.start({ version: '4.3.1', brokers: { combined: 1, more: 1 }, properties })),
  ])
  there = source.side
  here = new TopicSide(driver, { bootstrap: cluster.bootstrap, dataDirectory: '' })
  const ofClient = {
    'destination.bootstrap.servers': cluster.bootstrap,
    'lockstep.secret.key.file': await writeSecretKey(opened),
  }
  const [joined, client] = await opened.all<[LockstepNode, LockstepNode]>([
    startJoinedNode(cluster),
    LockstepNode.start({ clusterId: cluster.clusterId, properties: ofClient }),
  ])
  nodes = { joined, client }
  const { bootstrap } = source.cluster
  await eventually(() => MirrorLink.create(joined, 'west', { bootstrap, configs: SYNCING }))
  await eventually(() => MirrorLink.create(client, 'west', { bootstrap }))
})
after(() => opened.close())

async function run(node: LockstepNode, command: string, expectedStatus = 0): Promise<string> {
  const { status, stdout, stderr } = await lockstep(node, command.split(' '))
  strictEqual(status, expectedStatus, stdout + stderr)
  return (stdout + stderr).replace(/\s+/g, ' ')
}

async function durabilityOf(topic: string): Promise<unknown[]> {
  const { partitions, configs } = await eventually(() => here.describe(topic))
  return [partitions[0]?.replicas.filter(id => BROKERS.includes(id)).length, configs[MIN_ISR]]
}

/** The readiness report's findings with this code. */
async function findingsOf(node: LockstepNode, topics: readonly string[], code: string): Promise<string[]> {
  const { stdout } = await lockstep(node, ['cutover', ...topics, '--link', 'west', '--dry-run', '-o', 'json'])
  const { checks }: { checks: { findings: { status: string; subject: string; code?: string }[] }[] } =
    JSON.parse(stdout)
  return checks
    .flatMap(({ findings }) => findings)
    .flatMap(found => (found.code === code ? `${found.status} ${found.subject}` : []))
}

/** Joins a group without committing, and resolves to the function that leaves it. */
async function join({ bootstrap }: TopicSide, groupId: string, topic: string, clientId = 'kafkajs') {
  const kafka = new Kafka({ brokers: bootstrap.split(','), clientId, logLevel: logLevel.NOTHING })
  const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 100 })
  await consumer.subscribe({ topic })
  await consumer.run({ autoCommit: false, eachMessage: async () => {} })
  return () => consumer.disconnect()
}

const commit = (group: string, offsets: Record<string, number>) =>
  eventually(() => there.call('admin-groups', { op: 'alter-offsets', group, offsets }))

for (const mode of MODES)
  test(`a mirror is as durable as its source if the brokers allow it, and readiness compares both: ${mode}`, {
    skip,
  }, async () => {
    const node = nodes[mode]
    const [same = '', wide = '', weak = ''] = ['same', 'wide', 'weak'].map(name => `${mode}-${name}`)
    for (const [topic, replicationFactor] of [
      [same, 2],
      [wide, 3],
      [weak, 2],
    ] as const)
      await eventually(() => there.createTopic(topic, { replicationFactor }))
    for (const topic of [same, wide]) await eventually(() => MirrorLink.of(node, 'west').mirror(topic))
    await run(node, `mirror create ${weak} --link west --replication-factor 1`)
    deepStrictEqual(await Promise.all([same, wide, weak].map(durabilityOf)), [
      [2, '2'],
      [2, undefined],
      [1, undefined],
    ])
    deepStrictEqual(await findingsOf(node, [same, wide, weak], 'LESS_DURABLE'), [`FAILED ${weak}`, `WARNING ${wide}`])
  })

test('a cutover in client mode is not ready while an old kafka-python reads a topic with markers', {
  skip,
}, async t => {
  await there.createTopic('marked')
  for (let count = 0; count < 2; count++)
    await there.produce('marked', { generate: { count: 2 }, transaction: { id: 'marked', end: 'commit' } })
  await eventually(() => MirrorLink.of(nodes.client, 'west').mirror('marked'))
  for (const [group, clientId] of [
    ['old', 'kafka-python-2.0.2'],
    ['new', 'kafka-python-3.0.13'],
  ] as const) {
    await commit(group, { 'marked-0': 1 })
    t.after(await join(there, group, 'marked', clientId))
  }
  await eventually(async () =>
    deepStrictEqual(await findingsOf(nodes.client, ['marked'], 'CONTROL_BATCHES'), ['WARNING marked', 'FAILED old']),
  )
})

const billingHere = async (): Promise<number | undefined> =>
  (await here.call<Record<string, number[]>>('admin-groups', { op: 'offsets', group: 'billing' }))['orders-0']?.[0]

test('the kill switch rewinds a group despite an early member, and keeps the records that are about to expire', {
  skip,
}, async t => {
  const node = nodes.joined
  const link = MirrorLink.of(node, 'west')
  await there.createTopic('orders', { configs: { 'retention.ms': String(HOUR_MS) } })
  await there.createTopic('invoices')
  for (const topic of ['orders', 'invoices']) await eventually(() => link.mirror(topic))
  const work = async (count: number, end: number): Promise<void> => {
    await there.produce('orders', { generate: { count, timestamp: Date.now() - HOUR_MS / 2 } })
    await there.produce('invoices', { generate: { count } })
    await commit('billing', { 'orders-0': end })
    await eventually(async () => strictEqual(await billingHere(), end))
  }
  await work(10, 10)
  const syncedMs = Date.now()
  await eventually(async () => {
    const { recovery_point: point } = (await node.rest.call('GET', '/links/west')) as LinkData
    ok(Number(point?.time_ms) > syncedMs)
  })
  await link.must('pause', ['invoices'])
  await work(30, 40)
  await Promise.all(Object.values(nodes).map(each => each.stop()))

  const killSwitch = `kill-switch orders invoices --force --bootstrap-server ${here.bootstrap}`
  t.after(await join(here, 'billing', 'orders'))
  match(await run(node, `${killSwitch} --dry-run`), /"orders" would become writable/)
  strictEqual(await billingHere(), 40)
  const output = await run(node, killSwitch)
  match(output, /"orders" is now writable.*Reset group: "billing" to 10 in partition 0/)
  match(output, /"orders" keeps unlimited retention.*set retention.ms=3600000/)
  deepStrictEqual([await billingHere(), (await here.describe('orders')).configs['retention.ms']], [10, '-1'])
})
