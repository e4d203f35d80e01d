/**
 * What a real Kafka source reports of its share groups while they are drained, and while their coordinator is down.
 * LOCKSTEP_MODE selects the destination, which is standalone by default.
 */
import { deepStrictEqual, match, ok, strictEqual } from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { eventually } from '../../support/eventually.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { fromEarliest } from '../../support/scenarios/from-earliest.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { MODES, type Site, startSite } from '../../support/scenarios/site.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'

const skip = skipWithout('java')
const mode = MODES.find(each => each === process.env['LOCKSTEP_MODE']) ?? 'standalone'
const WAIT = { timeoutMs: 120_000 }
const SYNCING = {
  'consumer.offset.sync.enable': 'true',
  'consumer.offset.sync.ms': '1000',
  'consumer.offset.group.filters':
    '{"groupFilters":[{"name":"workers-","patternType":"PREFIXED","filterType":"INCLUDE"}]}',
}
const opened = new Opened()
let cluster: KafkaCluster
let there: TopicSide
let site: Site
let link: MirrorLink

before(async () => {
  if (skip !== false) return
  const driver = await opened.add(JavaDriver.start({ version: '4.3.1' }))
  cluster = await opened.add(KafkaCluster.start({ version: '4.3.1', brokers: { combined: 1, more: 1 } }))
  site = await startSite(opened, driver, { mode })
  const { address: bootstrap, dataDirectory } = cluster.node(1)
  there = new TopicSide(driver, { bootstrap, dataDirectory })
  // Broker 2 is only the share coordinator.
  await there.createTopic('__consumer_offsets', { assignments: [[1], [1], [1], [1]] })
  await there.createTopic('__share_group_state', { assignments: [[2], [2], [2], [2]] })
  link = await MirrorLink.create(site.node, 'west', { bootstrap, clusterId: cluster.clusterId, configs: SYNCING })
})
after(() => opened.close())

const startOf = async (side: TopicSide, topic: string): Promise<number | undefined> =>
  (await side.call<Record<string, number>>('admin-groups', { op: 'share-offsets', group: `workers-${topic}` }))[
    `${topic}-0`
  ]

/** Mirrors a topic whose share group has acknowledged all of its 10 jobs. */
async function drained(topic: string): Promise<void> {
  const group = `workers-${topic}`
  await there.createTopic(topic, { assignments: [[1]] })
  await there.produce(topic, { generate: { count: 10 } })
  await link.mirror(topic)
  await fromEarliest(args => there.call('admin-topics', args), group)
  strictEqual((await there.call<string[]>('share-consume', { group, topic, count: 10 })).length, 10)
}

test('a share group with lag 0 runs no job again after a promote, which an unselected group prevents', {
  skip,
}, async () => {
  await drained('mails')
  ok(((await startOf(there, 'mails')) ?? 10) < 10, "Kafka's stored start offset trails the acknowledgements")
  await there.call('admin-groups', { op: 'alter-offsets', group: 'billing', offsets: { 'mails-0': 4 } })
  await eventually(async () => {
    const [row] = await link.tryAlter('promote', ['mails'])
    match(row?.error_message ?? '', /could skip records: billing\..*--accept GROUPS_NOT_SELECTED/)
  }, WAIT)
  await there.call('admin-groups', { op: 'delete', groups: ['billing'] })
  await eventually(() => link.promoteAtOnce(['mails']), WAIT)
  await link.waitForStatus('mails', 'STOPPED')
  await site.side.produce('mails', { records: [{ value: 'new' }] })
  const jobs = await site.side.call<string[]>('share-consume', { group: 'workers-mails', topic: 'mails', count: 1 })
  match(jobs.join(), /^\d+ new$/)
})

// Kafka returns the start offset -1 without an error then. The link took that for a deletion, and cleared its copy.
test('a share group keeps its start offset while its share coordinator is down', { skip }, async () => {
  await drained('jobs')
  await eventually(async () => strictEqual(await startOf(site.side, 'jobs'), 10), WAIT)
  await cluster.node(2).stop()
  await there.produce('jobs', { generate: { count: 5 } })
  await eventually(async () => {
    const groups = JSON.stringify(await site.node.rest.call('GET', '/links/west/groups'))
    match(groups, /"STALE","reason":"[^"]*workers-jobs cannot be read, because partitions of __share_group_state/)
  }, WAIT)
  await link.must('failover', ['jobs'])
  await link.waitForStatus('jobs', 'STOPPED')
  const jobs = await site.side.call<string[]>('share-consume', { group: 'workers-jobs', topic: 'jobs', count: 5 })
  deepStrictEqual(
    jobs.map(job => Number.parseInt(job, 10)),
    [10, 11, 12, 13, 14],
  )
})
