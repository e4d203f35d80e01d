/**
 * An operator has reassigned one partition of a mirror away from the joined node, and the output's mirror is behind. A
 * failover rewinds the groups only in the other partition. Its report must agree with what a Java client reads.
 */
import { deepEqual, equal } from 'node:assert/strict'
import { after, before, test } from 'node:test'
import type { AlterMirrorsResponse } from '../../../src/rest/schemas/mirrors.ts'
import { eventually } from '../../support/eventually.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { Opened, settled } from '../../support/opened.ts'
import { awaitRecoveryPoint } from '../../support/recovery/await-point.ts'
import { skipWithout } from '../../support/requirements.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { type KafkaSite, type Site, startKafka, startSite } from '../../support/scenarios/site.ts'

/** By group and partition. */
type Offsets = Readonly<Record<string, Readonly<Record<number, number>>>>

const skip = skipWithout('java')
const WAIT = { intervalMs: 300 }
const SYNCING = {
  'consumer.offset.sync.enable': 'true',
  'consumer.offset.sync.ms': '1000',
  'consumer.offset.group.filters': '{"groupFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}',
}
/** Partition 1 is the reassigned one. */
const AT_POINT: Offsets = { both: { 0: 10, 1: 20 }, kept: { 0: 3 }, moved: { 1: 5 } }
const LATEST: Offsets = { both: { 0: 40, 1: 70 }, kept: { 0: 11 }, moved: { 1: 66 } }
const RESUMED: Offsets = { both: { 0: 10, 1: 70 }, kept: { 0: 3 }, moved: { 1: 66 } }
const REPORT = {
  repeats: { both: 30, kept: 8, moved: null },
  resets: ['"both" to 20 in partition 1', '"moved" to 5 in partition 1'],
}

const opened = new Opened()
let source: KafkaSite
let site: Site

before(async () => {
  if (skip) return
  const driver = await opened.add(JavaDriver.start({ version: '4.3.1' }))
  ;[source, site] = await settled([
    startKafka(opened, driver),
    startSite(opened, driver, { mode: 'joined', security: 'SASL_PLAINTEXT' }),
  ])
})
after(() => opened.close())

test('a failover reports what it rewinds, and what to reset in a reassigned partition', { skip }, async () => {
  await assertFailsOver(await partlyReassigned('live'))
})

test('the report also holds after the source is lost and the node has restarted', { skip }, async () => {
  const link = await partlyReassigned('lost')
  await source.cluster.node(1).kill()
  await site.node.stop()
  await site.node.start()
  await eventually(() => reportOf(link, { isDryRun: true }), WAIT)
  await assertFailsOver(link)
})

/** The link has the name of the topic that the groups read. */
async function partlyReassigned(topic: string): Promise<MirrorLink> {
  const { side: there } = source
  const output = `${topic}-output`
  await there.createTopic(topic, { partitions: 2 })
  await there.createTopic(output)
  for (const partition of [0, 1]) await there.produce(topic, { partition, generate: { count: 50 + 30 * partition } })
  const link = await MirrorLink.create(site.node, topic, { bootstrap: there.bootstrap, configs: SYNCING })
  for (const name of [topic, output]) await link.mirror(name)
  await commitAndSync(topic, AT_POINT)
  await awaitRecoveryPoint(site.node.rest, topic)
  await link.must('pause', [output])
  await there.produce(output, { generate: { count: 5 } })
  await commitAndSync(topic, { ...LATEST, kept: { 0: 7 } })
  await site.side.call('admin-cluster', { op: 'reassign', partitions: { [`${topic}-1`]: [1] } })
  await eventually(async () => deepEqual((await site.side.describe(topic)).partitions[1]?.replicas, [1]), WAIT)
  await link.waitForStatus(topic, 'FAILED')
  // The sync must go on in the partition that the node still leads.
  await commitAndSync(topic, LATEST)
  return link
}

async function commitAndSync(topic: string, commits: Offsets): Promise<void> {
  for (const [group, byPartition] of Object.entries(commits)) {
    const entries = Object.entries(byPartition).map(([partition, offset]) => [`${topic}-${partition}`, offset])
    await source.side.call('admin-groups', { op: 'alter-offsets', group, offsets: Object.fromEntries(entries) })
  }
  await eventually(async () => deepEqual(await destinationOffsets(topic), commits), WAIT)
}

async function destinationOffsets(topic: string): Promise<Offsets> {
  const groups = Object.keys(LATEST).map(async group => {
    const found = await site.side.call<Record<string, number[]>>('admin-groups', { op: 'offsets', group })
    const entries = [0, 1].map(partition => [partition, found[`${topic}-${partition}`]?.[0]])
    return [group, Object.fromEntries(entries.filter(([, offset]) => offset !== undefined))]
  })
  return Object.fromEntries(await Promise.all(groups))
}

async function assertFailsOver(link: MirrorLink): Promise<void> {
  const topic = link.name
  deepEqual(await reportOf(link, { isDryRun: true }), REPORT)
  deepEqual(await destinationOffsets(topic), LATEST)
  deepEqual(await reportOf(link, { isDryRun: false }), REPORT)
  await link.waitForStatus(topic, 'STOPPED')
  deepEqual(await destinationOffsets(topic), RESUMED)
  for (const partition of [0, 1]) await site.side.produce(topic, { partition, records: [{ value: 'new' }] })
}

async function reportOf({ name }: MirrorLink, { isDryRun }: { readonly isDryRun: boolean }) {
  const path = `/links/${name}/mirrors:failover?validate_only=${isDryRun}`
  const body = { mirror_topic_name_pattern: '.*' }
  const { data } = (await site.node.rest.call('POST', path, body)) as AlterMirrorsResponse
  for (const row of data) equal(row.error_message, null, row.mirror_topic_name)
  const { group_offsets: groups = [], warnings = [] } = data.find(row => row.mirror_topic_name === name) ?? {}
  const resets = warnings.flatMap(warning => warning.match(/"\w+" to \d+ in partition \d+/g) ?? [])
  return {
    repeats: Object.fromEntries(groups.map(group => [group.group_id, group.repeated_records])),
    resets: resets.sort(),
  }
}
