/**
 * Mirrors in a complete Apache Kafka 4.3.1 with an authorizer that is open by default, and snapshots of its metadata:
 * what another tool takes off a fence, and a promote with a broker down, among producers whose ids are the source's.
 */
import { deepStrictEqual, match, ok, rejects, strictEqual } from 'node:assert/strict'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { eventually } from '../../support/eventually.ts'
import type { LockstepNode } from '../../support/lockstep-process.ts'
import { skipWithout } from '../../support/requirements.ts'
import { topicConfigAt } from '../../support/scenarios/broker-view.ts'
import { type JoinedFixture, startJoinedFixture } from '../../support/scenarios/joined-fixture.ts'
import { JoinedMirrors } from '../../support/scenarios/joined-mirrors.ts'
import type { MirrorLink } from '../../support/scenarios/mirror-link.ts'

const skip = skipWithout('java')
const NODE_ID = 1001
const CONTROLLER = 100
const session = { 'broker.session.timeout.ms': '9000', 'broker.heartbeat.interval.ms': '1000' }
/** Everybody is ANONYMOUS and may do what no ACL forbids: the DENY needs its ALLOW, or nobody could read any more. */
const authorizer = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
}
const snapshots = { 'metadata.log.max.record.bytes.between.snapshots': '1000' }
/** As many producers write the source, each with an id of its own, from 0 on. */
const PRODUCERS = 12
const RECORDS = 5
const records = Array.from({ length: RECORDS }, (_, i) => ({ key: `k${i}`, value: 'a value of more than ten bytes' }))
let fixture: JoinedFixture
let mirrors: JoinedMirrors
let node: LockstepNode
let link: MirrorLink
let olds = 0
/** The source's producer ids that a producer of the host cluster had before the node joined. */
let heldIds: number[] = []

before(async () => {
  if (skip !== false) return
  const properties = { 'default.replication.factor': '2', ...session, ...authorizer, ...snapshots }
  fixture = await startJoinedFixture({ properties })
  mirrors = new JoinedMirrors(fixture)
  const { there, here } = fixture
  await here.createTopic('plain', { assignments: [[1]] })
  await eventually(writeWithAnIdOfTheSource)
  const log = join(fixture.cluster.node(CONTROLLER).dataDirectory, '__cluster_metadata-0')
  // That with which a cluster begins counts for nothing.
  await eventually(async () => ok((await readdir(log)).some(name => /^0*[1-9].*\.checkpoint$/.test(name))))
  await there.createTopic('orders')
  for (let producer = 0; producer < PRODUCERS; producer++) await there.produce('orders', { partition: 0, records })
  node = await fixture.join({ nodeId: NODE_ID, properties: authorizer })
  link = await fixture.link(node, { 'metadata.max.age.ms': '1000' })
  await link.mirror('orders')
  await eventually(() => mirrors.areLedBy('orders', NODE_ID))
})
after(() => fixture?.close())

/** Ids come from the block of the broker that is asked, which is chance. The producer lives on. */
async function writeWithAnIdOfTheSource(): Promise<void> {
  const { here } = fixture
  const old = { id: `old-${++olds}`, bootstrap: here.bootstrap }
  await here.driver.call('producer', { op: 'open', ...old })
  await here.driver.call('producer', { op: 'send', topic: 'plain', records, ...old })
  const transactions = 'org.apache.kafka.tools.TransactionsCommand'
  const reported = await mirrors.runTool(transactions, 'describe-producers', '--topic', 'plain', '--partition', '0')
  const ids = [...reported.matchAll(/^(\d+)\s/gm)].map(([, id]) => Number(id))
  heldIds = ids.filter(id => id < PRODUCERS)
  ok(heldIds.length > 0, `${ids}`)
}

test('a node that joins begins with the latest snapshot of the metadata', { skip }, () => {
  match(node.output, /the metadata was read from a snapshot/)
})

const write = () => fixture.here.produce('orders', { partition: 0, records })

async function canBeReadAndNotBeWritten(): Promise<void> {
  const { here } = fixture
  strictEqual((await here.consume('orders'))[0]?.records.length, PRODUCERS * RECORDS)
  await rejects(write(), /TopicAuthorization/)
}

test('what another tool takes off a fence is up again, told and counted, and readers stay', { skip }, async () => {
  const { cluster } = fixture
  await eventually(canBeReadAndNotBeWritten)
  const acls = 'org.apache.kafka.tools.AclCommand'
  const removal = ['--remove', '--force', '--topic', 'orders']
  await mirrors.runTool(acls, ...removal, '--deny-principal', 'User:*', '--operation', 'Write')
  await eventually(canBeReadAndNotBeWritten)
  await mirrors.runTool(acls, ...removal, '--allow-principal', 'User:*', '--operation', 'All')
  await eventually(canBeReadAndNotBeWritten)
  const entity = ['--entity-type', 'topics', '--entity-name', 'orders']
  const alter = ['--alter', ...entity, '--delete-config', 'max.message.bytes']
  // It asks any broker, and this node refuses.
  await eventually(() => mirrors.runTool('kafka.admin.ConfigCommand', ...alter))
  await eventually(async () => {
    strictEqual(await topicConfigAt(cluster.node(1).address, 'orders', 'max.message.bytes'), '78')
    const reported = (await link.history('orders')).filter(({ event }) => event === 'fence_changed')
    const reasons = reported.map(({ reason }) => reason).join()
    match(reasons, /restored: the DENY WRITE ACL/)
    match(reasons, /restored: the ALLOW ALL ACL/)
    match(reasons, /restored: max\.message\.bytes/)
    const { body } = await node.rest.request('GET', '/metrics')
    match(String(body), new RegExp(`lockstep_incidents_total\\{kind="fence_changed"\\} ${reported.length}`))
  })
  await link.waitForStatus('orders', 'ACTIVE')
})

async function overlappingIds(): Promise<number[]> {
  const dryRun = `/links/${link.name}/mirrors:promote?validate_only=true`
  const { data } = (await node.rest.call('POST', dryRun, { mirror_topic_names: ['orders'] })) as {
    data: { overlapping_producer_ids: number[] }[]
  }
  return data[0]?.overlapping_producer_ids ?? []
}

test('a promote with a broker down: the other one leads, no producer is taken for one of the source, and the one that comes back follows', {
  skip,
}, async () => {
  const { cluster, here } = fixture
  await mirrors.areEqualEverywhere('orders', node)
  // The broker that is killed may hold the block of these ids, and the node reserves them only every two seconds.
  await eventually(async () => ok((await overlappingIds()).length < PRODUCERS))
  await cluster.node(2).kill()
  await eventually(async () => deepStrictEqual((await mirrors.view('orders'))[0]?.isr.toSorted(), [1, NODE_ID]))
  // The producer of a rejected write may have received one of the other ids before the node reserved them.
  const resetIds = await overlappingIds()
  ok(heldIds.every(id => resetIds.includes(id)) && resetIds.length < PRODUCERS, `${resetIds}`)
  await link.promoteAtOnce(['orders'])
  await link.waitForStatus('orders', 'STOPPED')
  await eventually(async () => {
    const [placed] = await mirrors.view('orders')
    deepStrictEqual([placed?.leader, placed?.isr], [1, [1]])
  })
  const reported = (await link.history('orders')).map(({ reason }) => reason).join()
  match(reported, /broker 2 is out of sync/)
  // Whose records are taken for repetitions is told where the first ones are.
  const resetMarkers = resetIds.length
  let end = PRODUCERS * RECORDS + resetMarkers
  for (let producer = 0; producer < PRODUCERS; producer++) {
    const { first } = await eventually(write)
    deepStrictEqual(first, { 0: end })
    end += RECORDS
  }
  strictEqual((await here.consume('orders'))[0]?.records.length, end - resetMarkers)
  await cluster.node(2).start()
  await eventually(async () => {
    const [grown] = await mirrors.view('orders')
    deepStrictEqual([grown?.leader, grown?.replicas.toSorted(), grown?.isr.toSorted()], [1, [1, 2], [1, 2]])
  })
  ok(!(await topicConfigAt(cluster.node(1).address, 'orders', 'max.message.bytes'))?.startsWith('78'))
})
