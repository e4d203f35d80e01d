/**
 * The manual's commands, run as written, from a real MirrorMaker 2 to a cluster without a trace of the nodes. One
 * migration runs in joined mode. The next runs in client mode, on the clusters that the first has left.
 */
import { deepEqual, doesNotMatch, equal, match, ok, rejects } from 'node:assert/strict'
import { stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { eventually } from '../../support/eventually.ts'
import type { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { aclsOf, type Inventory, inventoryOf, registeredBrokers } from '../../support/runbooks/cluster-inventory.ts'
import {
  LINK,
  LINK_PASSWORD,
  type MirrorMakerSite,
  type Operator,
  startMirrorMakerSite,
} from '../../support/runbooks/mirror-maker-site.ts'
import { removalOf, stepsOf } from '../../support/runbooks/runbook-commands.ts'
import { awaitUser } from '../../support/runbooks/runbook-site.ts'
import type { TopicSide } from '../../support/scenarios/topic-side.ts'
import { allow } from '../../support/security/secured-cluster.ts'

const IMPORT = 'docs/reference/mirror-maker.md'
const MIGRATION = 'docs/migration.md'
const COMMANDS = 'docs/reference/migration-commands.md'
const FORWARDING = 'docs/reference/produce-forwarding.md'
const steps = {
  ...stepsOf(IMPORT, 'Moving from MirrorMaker 2', 'import', 'record', 'deleteTopics', 'apply', 'commit'),
  ...stepsOf(MIGRATION, '1. Prepare', 'createUser'),
  ...stepsOf(MIGRATION, '4. Check readiness', 'checkReadiness'),
  ...stepsOf(MIGRATION, '5. Cut over', 'cutover', 'status'),
  ...stepsOf(MIGRATION, '6. Finish', 'review', 'deleteLink'),
  ...stepsOf(COMMANDS, 'If the source denies it', 'grantAll'),
  ...stepsOf(COMMANDS, 'Permitting the write block', 'checkBlock', 'grantAlter'),
  ...stepsOf(COMMANDS, 'Removing the last node', 'drain', 'unregister', 'uninstall'),
  ...stepsOf(FORWARDING, 'Moving clients one at a time', 'forward', 'moveGroup', 'checkMoved', 'cutoverLive'),
}
const [previewApply = ''] = steps.apply.split('\n')
const [drain = '', listNodes = ''] = steps.drain.split('\n')
const [, uninstall = ''] = steps.uninstall.split('\n')

const WAIT = { intervalMs: 300 }
const PARTITIONS = [0, 1, 2]
/** Each partition has so many records before MirrorMaker starts, of which the source has deleted half. */
const HISTORY = [400, 100, 0]
const COPIED = 800
/** These records of MirrorMaker's copy are equal in timestamp, key and value. */
const TWINS = { from: 700, to: 705 }
/** Of each partition's copy, the source deletes so many records after MirrorMaker has stopped. */
const ONLY_AT_TARGET = [100, 0, 0]

const skip = skipWithout('java')
const opened = new Opened()
let site: MirrorMakerSite

before(async () => {
  if (!skip) site = await startMirrorMakerSite(opened)
})
after(() => opened.close())

interface Migration extends Operator {
  readonly sourceTopic: string
  readonly prefix: string
  /** MirrorMaker's topic, and then the mirror. */
  readonly topic: string
}

/** For each group, the source offset of its first unread record in each partition. */
type Positions = ReadonlyMap<string, readonly number[]>

const endsOf = async (side: TopicSide, topic: string) =>
  (await side.describe(topic)).partitions.map(({ highWatermark }) => highWatermark)

const sum = (numbers: readonly number[]) => numbers.reduce((total, number) => total + number, 0)

/** Appends records at the source. Their values are their offsets, which MirrorMaker's copy does not keep. */
async function append({ sourceTopic }: Migration, counts: readonly number[]): Promise<void> {
  const ends = await endsOf(site.there, sourceTopic)
  for (const [partition, length] of counts.entries()) {
    const records = Array.from({ length }, (_, index) => ({ value: String((ends[partition] ?? 0) + index) }))
    await site.there.produce(sourceTopic, { partition, records, idempotent: false })
  }
}

const each = (count: number) => PARTITIONS.map(() => count)

/** Runs MirrorMaker until it has copied the source. Returns the source offset of each partition's first copy. */
async function runMirrorMaker(
  migration: Migration,
  properties: Readonly<Record<string, string | undefined>>,
): Promise<number[]> {
  const { here, there } = site
  const { sourceTopic, topic, run } = migration
  await run(`${steps.createUser}\n${steps.grantAll}`)
  await awaitUser(there.driver, there.bootstrap, 'link')
  await there.createTopic(sourceTopic, { partitions: PARTITIONS.length, configs: { 'retention.ms': '864000000' } })
  await append(migration, HISTORY)
  await there.deleteRecords(sourceTopic, Object.fromEntries(HISTORY.map((count, index) => [index, count / 2])))
  // The import writes a factor only if the file sets one. Otherwise a mirror gets the one replica of its source.
  const defaults = { 'replication.factor': '2' }
  const mirrorMaker = await migration.startMirrorMaker(`${sourceTopic}.*`, { ...defaults, ...properties })
  // With auto.offset.reset=latest, only a new record shows that MirrorMaker has begun to read a partition.
  await eventually(async () => {
    await here.describe(topic).catch(cause => Promise.reject(new Error(mirrorMaker.output.slice(-3000), { cause })))
    await append(migration, each(1))
    ok((await endsOf(here, topic)).every(end => end > 0))
  }, WAIT)
  const firsts = Object.values(await here.consume(topic, { content: true })).map(({ records }) =>
    Number(records[0]?.[7]),
  )
  const ends = await endsOf(there, sourceTopic)
  await append(
    migration,
    firsts.map((first, partition) => first + TWINS.from - (ends[partition] ?? 0)),
  )
  const twins = Array(TWINS.to - TWINS.from).fill({ value: 'twin', timestamp: Date.now() })
  for (const partition of PARTITIONS) await there.produce(sourceTopic, { partition, records: twins, idempotent: false })
  await append(migration, each(COPIED - TWINS.to))
  await eventually(async () => deepEqual(await endsOf(here, topic), each(COPIED)), WAIT)
  await mirrorMaker.close()
  return firsts
}

/** Steps 1 and 2. */
async function importLinks({ run, folder }: Migration): Promise<string> {
  const report = (await run(steps.import.replace(' >', ` --secrets-dir ${folder} >`))).replace(/\s+/g, ' ')
  const secretFile = /option password of \S+ to (\S+) on every node/.exec(report)?.[1]
  ok(secretFile, report)
  await writeFile(secretFile, LINK_PASSWORD)
  return report
}

/** Step 3, for groups that have read only at the target. Also returns how many records each may repeat. */
async function recordOffsets(migration: Migration, firsts: readonly number[]) {
  const { sourceTopic, topic, prefix, run, runRefused } = migration
  await append(migration, each(50))
  const deletedBelow = firsts.map((first, partition) => [partition, first + (ONLY_AT_TARGET[partition] ?? 0)])
  await site.there.deleteRecords(sourceTopic, Object.fromEntries(deletedBelow.slice(0, 1)))
  const positions = new Map<string, number[]>()
  const commit = async (name: string, ...atTarget: number[]) => {
    const group = `${sourceTopic}-${name}`
    const offsets = Object.fromEntries(atTarget.map((offset, partition) => [`${topic}-${partition}`, offset]))
    const outcomes = await site.here.call<object>('admin-groups', { op: 'alter-offsets', group, offsets })
    deepEqual(Object.values(outcomes), ['ok', 'ok', 'ok'])
    positions.set(
      group,
      atTarget.map((offset, partition) => offset + (firsts[partition] ?? 0)),
    )
  }
  await commit('middle', 600, 1, 350)
  await commit('at-end', ...each(COPIED))
  await commit('twins', TWINS.from + 2, TWINS.from, TWINS.to - 1)
  await commit('slow', 40, 0, 20)
  // A group of the same name that is further at the source must not take the place of the target's.
  const atSource = { group: `${sourceTopic}-middle`, offsets: { [`${sourceTopic}-0`]: (firsts[0] ?? 0) + COPIED } }
  deepEqual(Object.values(await site.there.call<object>('admin-groups', { op: 'alter-offsets', ...atSource })), ['ok'])
  const record = prefix === '' ? steps.record : `${steps.record} --prefix ${prefix}`
  const early = record.replace('offsets.json', 'early.json')
  match(await runRefused(early, 3), /has 100 records that the source has deleted.*-slow" has not read 60/)
  await commit('slow', 100, 0, 20)
  match(await runRefused(early, 2), /it exists/)
  const report = (await run(record)).replace(/\s+/g, ' ')
  equal((await stat(join(migration.folder, 'offsets.json'))).mode & 0o777, 0o600)
  match(report, /Recorded 4 groups.*-middle: repeats at most 0 records/)
  match(report, /have offsets at the source too: \S+-middle\./)
  const repeats = new Map([...report.matchAll(/(\S+): repeats at most (\d+)/g)].map(([, id, n]) => [id, Number(n)]))
  const listed = [...(report.split('mirrors replace:')[1] ?? '').matchAll(/ - (\S+)/g)].map(([, name]) => name)
  deepEqual(listed, [topic])
  return { positions, repeats }
}

/** Steps 4 to 6. Each command refuses to run too early. */
async function replaceTopic(
  { sourceTopic, topic, prefix, run, runRefused }: Migration,
  node: LockstepNode,
): Promise<void> {
  await run(`export LOCKSTEP_URL=${node.rest.origin}`)
  match(await runRefused(steps.commit, 3), /is still MirrorMaker's topic/)
  match(await eventually(() => runRefused(previewApply, 3), WAIT), new RegExp(`cannot mirror \\S*${sourceTopic}`))
  const deleteTopic = () => run(steps.deleteTopics, { TOPIC: topic.replaceAll('.', '\\.') })
  await deleteTopic()
  await eventually(() => site.here.createTopic(topic, { partitions: PARTITIONS.length }), WAIT)
  await eventually(async () => match(await runRefused(steps.commit, 3), /is not a mirror/), WAIT)
  await eventually(deleteTopic, WAIT)
  await eventually(() => run(steps.apply), WAIT)
  await eventually(() => run(steps.commit), WAIT)
  match(await run(steps.commit), /-middle: committed 0 offsets/)
  match(await runRefused(`${steps.record} --prefix '${prefix}'`, 1), /no topic of the target .* except mirrors/)
  await eventually(async () => deepEqual(await endsOf(site.here, topic), await endsOf(site.there, sourceTopic)), WAIT)
}

/** Runs a new member of the group until it has read the topic, and commits. Returns the offsets of each partition. */
async function consume({ topic }: Migration, group: string): Promise<number[][]> {
  const consumer = <Result>(op: string, args: object = {}) =>
    site.application.call<Result>('consumer', { id: group, op, ...args })
  const lastOffsets = Object.values(await site.here.consume(topic)).map(({ records }) => records.at(-1)?.[0])
  const offsets = PARTITIONS.map((): number[] => [])
  // A lost or invalid offset must fail the consumer, and not move it.
  await consumer('open', { properties: { 'group.id': group, 'auto.offset.reset': 'none' } })
  try {
    await consumer('subscribe', { topics: [topic] })
    await eventually(async () => {
      for (const [name, offset] of await consumer<[string, number][]>('take'))
        offsets[Number(name.slice(topic.length + 1))]?.push(offset)
      const read = offsets.map(ofPartition => ofPartition.at(-1))
      deepEqual(read, lastOffsets, `${group} is at ${read}: ${JSON.stringify(await consumer('state'))}`)
    }, WAIT)
    await consumer('commit')
  } finally {
    await consumer('close', { seconds: 10 })
  }
  return offsets
}

/** Step 7. */
async function assertGroupsResume(migration: Migration, positions: Positions, repeats: ReadonlyMap<unknown, number>) {
  const ends = await endsOf(site.there, migration.sourceTopic)
  for (const [group, unreadFrom] of positions) {
    const repeated = (await consume(migration, group)).map((offsets, partition) => {
      const from = unreadFrom[partition] ?? 0
      const unread = Array.from({ length: (ends[partition] ?? 0) - from }, (_, index) => from + index)
      deepEqual(offsets.slice(-unread.length), unread, `${group} has skipped records of partition ${partition}`)
      return offsets.length - unread.length
    })
    // Only equal records leave a doubt about a position.
    equal(sum(repeated) > 0, group.endsWith('twins'), `${group} has repeated ${repeated}`)
    ok(sum(repeated) <= (repeats.get(group) ?? -1), `${group} has repeated ${repeated}, not ${repeats.get(group)}`)
  }
}

interface Arrival {
  readonly node: LockstepNode
  /** The target after MirrorMaker has stopped, and before the first node has started. */
  readonly baseline: Inventory
  readonly report: string
  readonly firsts: readonly number[]
}

/** All steps of the move from MirrorMaker. */
async function arrive(
  migration: Migration,
  properties: Readonly<Record<string, string | undefined>>,
  startNode: () => Promise<LockstepNode>,
): Promise<Arrival> {
  const firsts = await runMirrorMaker(migration, properties)
  const report = await importLinks(migration)
  const { positions, repeats } = await recordOffsets(migration, firsts)
  const baseline = await eventually(() => inventoryOf(site.here, migration.adminProperties), WAIT)
  deepEqual(baseline.topics[migration.topic]?.replicaCounts, each(2))
  const node = await startNode()
  await replaceTopic(migration, node)
  await assertGroupsResume(migration, positions, repeats)
  const contentOf = async (side: TopicSide, topic: string) =>
    Object.values(await side.consume(topic)).map(({ records }) => records)
  deepEqual(await contentOf(site.here, migration.topic), await contentOf(site.there, migration.sourceTopic))
  return { node, baseline, report, firsts }
}

const produceOne = ({ topic }: Migration, partition: number) =>
  site.application.produce(topic, { partition, records: [{ value: 'moved' }] })

async function permitBlock({ run }: Migration): Promise<void> {
  await run(steps.grantAlter)
  await eventually(() => run(steps.checkBlock), WAIT)
}

async function finish({ run }: Migration, grants: readonly string[]): Promise<void> {
  await run(`${steps.status}\n${steps.review}\n${steps.deleteLink}\n${removalOf(grants.join('\n'))}`)
  await eventually(async () => doesNotMatch(String(await aclsOf(site.there)), /User:link/), WAIT)
}

/** The target is as MirrorMaker left it, and a group that has moved reads exactly what is new. */
async function assertClean(migration: Migration, expected: Inventory): Promise<void> {
  const { sourceTopic, adminProperties, run } = migration
  await eventually(async () => deepEqual(await inventoryOf(site.here, adminProperties), expected), WAIT)
  deepEqual([expected.brokers, expected.underReplicated], [[1, 2], []])
  doesNotMatch(JSON.stringify(expected), /lockstep/i)
  match(await run(uninstall), /nothing of Lockstep to remove/)
  const offsets = []
  for (const partition of PARTITIONS) offsets.push([(await produceOne(migration, partition)).first[partition]])
  deepEqual(await consume(migration, `${sourceTopic}-middle`), offsets)
}

function migrationTest(name: string, sourceTopic: string, prefix: string, body: (it: Migration) => Promise<void>) {
  test(name, { skip }, async t => {
    const own = new Opened()
    t.after(() => own.close())
    const operator = await site.openOperator(own)
    await body({ ...operator, sourceTopic, prefix, topic: prefix + sourceTopic }).catch(async cause => {
      const logs = operator.nodes.map(({ output }) => output.slice(-5000))
      throw new Error([...(await aclsOf(site.here)), ...logs].join('\n---\n'), { cause })
    })
  })
}

/** Enables forwarding with one node, and returns the standby that ends the risk. */
async function forwardWithStandby(migration: Migration, first: LockstepNode): Promise<LockstepNode> {
  const link = async () => JSON.stringify(await first.rest.call('GET', `/links/${LINK}`))
  doesNotMatch(await link(), /FORWARDING_AT_RISK/)
  match(await migration.run(steps.forward), /has\s+no\s+follower\s+node/)
  await eventually(async () => match(await link(), /FORWARDING_AT_RISK.*no follower node/), WAIT)
  await eventually(async () => deepEqual(await aclsOf(site.here), []), WAIT)
  const standby = await migration.startJoinedNode(1002)
  await eventually(async () => doesNotMatch(await link(), /FORWARDING_AT_RISK/), WAIT)
  await eventually(async () => {
    for (const { isr } of (await site.here.describe(migration.topic)).partitions)
      deepEqual(isr.toSorted(), [1, 1001, 1002, 2])
  }, WAIT)
  return standby
}

/** A moved application creates a topic that the link's filters include. */
async function assertOwnTopicIsReported({ topic, run }: Migration): Promise<void> {
  const own = `${topic}-returns`
  await site.application.createTopic(own, { assignments: [[1]] })
  const warning = new RegExp(`forwarding WARNING .*${own}:? The topic exists only at the destination`)
  await eventually(async () => match((await run(steps.checkMoved)).replace(/\s+/g, ' '), warning), WAIT)
  await site.application.deleteTopic(own)
}

migrationTest('joined mode, from the default policy and the latest offset', 'orders', `${LINK}.`, async migration => {
  const { topic, sourceTopic, adminProperties, run, runRefused } = migration
  const properties = { 'replication.policy.class': undefined, 'source.consumer.auto.offset.reset': 'latest' }
  const { node, baseline, report, firsts } = await arrive(migration, properties, () => migration.startJoinedNode(1001))
  for (const [partition, count] of HISTORY.entries()) ok((firsts[partition] ?? -1) >= count, 'it copied the history')
  match(report, /Warning: \S+ Mirrors start at the earliest offset/)
  await rejects(site.application.produce(topic, { records: [{ value: 'early' }], idempotent: false }), /Authorization/)

  const standby = await forwardWithStandby(migration, node)
  const [end] = await endsOf(site.there, sourceTopic)
  await append(migration, [0, 1, 1])
  deepEqual((await produceOne(migration, 0)).first, { 0: end })
  await assertOwnTopicIsReported(migration)
  await permitBlock(migration)
  await run(steps.cutoverLive)
  equal(sum((await consume(migration, `${sourceTopic}-middle`)).map(({ length }) => length)), 3)
  await finish(migration, [steps.grantAll, steps.forward, steps.grantAlter])

  await run(drain, { NODE: '1002' })
  await eventually(async () => match(await run(listNodes), /^ *1002 +\S+ +\S+ +\S+ +0 /m), WAIT)
  // The drain is recorded as a broker config, which must go with the node.
  const { brokerConfigs } = await eventually(() => inventoryOf(site.here, adminProperties), WAIT)
  match(String(Object.keys(brokerConfigs)), /1002/)
  await standby.stop()
  await eventually(() => run(steps.unregister, { NODE: '1002' }), WAIT)
  match(await runRefused(drain, 1, { NODE: '1001' }), /stop it, and run lockstep uninstall/)
  match(await runRefused(uninstall, 1), /node 1001 is running/)
  await node.stop()
  deepEqual(await registeredBrokers(site.here, adminProperties), [1, 2, 1001])
  match(await run(steps.uninstall), /Removed:\s+- The registration of node 1001\s+- Topic __lockstep_/)
  await assertClean(migration, baseline)
})

migrationTest('client mode, from the identity policy', 'payments', '', async migration => {
  const { here, there } = site
  const { run, runRefused } = migration
  const { node, baseline, firsts } = await arrive(migration, {}, migration.startClientNode)
  deepEqual(firsts, [200, 50, 0])

  // An ACL on all topics would lock the node out of its own topics, so it grants itself access.
  await there.call('admin-security', { op: 'create-acls', acls: allow('app', ['TOPIC', '*'], 'READ', 'WRITE') })
  const filters = JSON.stringify({ aclFilters: [{ accessFilter: { principal: 'User:app' } }] })
  await run(
    `lockstep link update ${LINK} --config acl.sync.enable=true --config acl.sync.scope=ALL --config 'acl.filters=${filters}'`,
  )
  await eventually(async () => match(String(await aclsOf(here)), /(?=.*__lockstep).*User:app/), WAIT)
  await eventually(() => run(steps.checkReadiness), WAIT)
  await permitBlock(migration)
  match(await run(steps.cutover), /Stop\s+the\s+clients\s+that/)

  match(await runRefused(uninstall, 1), /a node in client mode is running/)
  await node.stop()
  match(await runRefused(uninstall, 1), /has these links: source/)
  await node.start()
  await eventually(() => run(steps.review), WAIT)
  await finish(migration, [steps.grantAll, steps.grantAlter])
  await node.stop()
  const output = (await run(steps.uninstall)).replace(/\s+/g, ' ')
  match(output, /would remove: - Group __lockstep_nodes - ACL .* - Topic .*Removed:/)
  const synced = (await aclsOf(there)).filter(acl => acl.includes('User:app'))
  equal(synced.length, 2)
  await assertClean(migration, { ...baseline, acls: [...baseline.acls, ...synced].toSorted() })
})
