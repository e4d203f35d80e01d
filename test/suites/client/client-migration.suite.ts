/**
 * A whole cluster moves in client mode, with the installed package and the commands of docs/migration.md. The
 * applications have no permission at the destination except what ACL sync copies. The tests share one deployment and
 * run in order. Topics with the prefix `side.` belong to other links.
 */
import { deepStrictEqual, match, ok, rejects, strictEqual } from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import type { CutoverData } from '../../../src/rest/schemas/cutover.ts'
import { type ClientFixture, diagnosing, startClientFixture } from '../../support/client-mode/client-fixture.ts'
import { assertHoldsExactly, readCommitted } from '../../support/client-mode/committed-records.ts'
import { PIPELINE_PERMISSIONS, Pipeline } from '../../support/client-mode/pipeline.ts'
import type { BoundedRead, ClientReader } from '../../support/clients/client-record.ts'
import { javaProperties } from '../../support/clients/client-security.ts'
import { readWithFranzGo } from '../../support/clients/franz-go.ts'
import { readWithKafkaJs } from '../../support/clients/kafkajs.ts'
import { kcatReader } from '../../support/clients/kcat.ts'
import { eventually } from '../../support/eventually.ts'
import { type InstalledPackage, installedPackage } from '../../support/installed-package.ts'
import { siteTopicConfigs } from '../../support/kafka/cluster.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout, type Tool } from '../../support/requirements.ts'
import { drill, summaryOf, tracesAt } from '../../support/scenarios/drills.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import type { TopicSide } from '../../support/scenarios/topic-side.ts'
import { createLink } from '../../support/scenarios/tunnel-links.ts'
import { committedCounts } from '../../support/scenarios/word-count.ts'
import { authOf, grant } from '../../support/security/plain-cluster.ts'
import { writeSecretKey } from '../../support/security/secret-key-file.ts'
import { allow, CLUSTER } from '../../support/security/secured-cluster.ts'

const WAIT = { timeoutMs: 60_000, intervalMs: 300 }
const START_OFFSET = 70_003

const SOURCE_ACLS = [
  ...allow('peer', ['TOPIC', '*'], 'READ', 'DESCRIBE_CONFIGS'),
  ...allow('peer', ['GROUP', '*'], 'DESCRIBE'),
  ...allow('peer', CLUSTER, 'DESCRIBE', 'ALTER'),
  ...PIPELINE_PERMISSIONS,
  ...allow('app', ['TOPIC', 'orders'], 'READ', 'WRITE'),
  ...allow('*', ['TOPIC', 'public'], 'ALL'),
]
const MOVED = [
  'connect-configs',
  'connect-offsets',
  'connect-status',
  'counts',
  'lines',
  'orders',
  'public',
  'word-count-word-counts-changelog',
  'word-count-words-repartition',
]

const BROKER_DEFAULTS = { ...siteTopicConfigs, 'cleanup.policy': 'delete', 'message.timestamp.type': 'CreateTime' }

const EVERY_NAME = { name: '*', patternType: 'LITERAL', filterType: 'INCLUDE' }
const prefixed = (name: string, filterType: string) => ({ name, patternType: 'PREFIXED', filterType })
const LINK_SECURITY = javaProperties(authOf('peer'))
const LINK_CONFIGS = {
  ...LINK_SECURITY,
  'metadata.max.age.ms': '1000',
  'consumer.offset.sync.enable': 'true',
  'consumer.offset.sync.ms': '2000',
  'consumer.offset.group.filters': JSON.stringify({ groupFilters: [EVERY_NAME] }),
  'acl.sync.enable': 'true',
  'acl.sync.scope': 'ALL',
  'acl.sync.ms': '1000',
  'acl.filters': JSON.stringify({ aclFilters: [{ resourceFilter: { resourceType: 'any' } }] }),
  'topic.config.sync.ms': '2000',
  'auto.create.mirror.topics.enable': 'true',
  'auto.create.mirror.topics.filters': JSON.stringify({ topicFilters: [EVERY_NAME, prefixed('side.', 'EXCLUDE')] }),
}
const CUTOVER = 'cutover --link move --block-writes --source-allows-everyone false'

const wholeWith =
  ({ read }: ClientReader) =>
  async (request: BoundedRead): Promise<string[]> =>
    (await read(request, request.topic, request.isolation)).map(({ offset, key, value }) => `${offset} ${key} ${value}`)

const READERS: readonly (readonly [string, Tool, (request: BoundedRead) => Promise<string[]>])[] = [
  ['KafkaJS', 'java', readWithKafkaJs],
  ['librdkafka', 'kcat', wholeWith(kcatReader)],
  ['franz-go', 'go', readWithFranzGo],
]

const opened = new Opened()
let installed: InstalledPackage
let fixture: ClientFixture
let nodes: readonly [LockstepNode, LockstepNode]
let pipeline: Pipeline
let connectorsCreated: Promise<void>
let aclsAfterMove: string[]
let feeder: NodeJS.Timeout | undefined
let commands = 0

const linkOf = (name: string): MirrorLink => MirrorLink.of(nodes[0], name)
const diagnosed = diagnosing(
  () => fixture && { diagnosis: async () => `${await fixture.diagnosis()}\n${pipeline?.log}` },
)

describe('a migration in client mode', { skip: skipWithout('java') }, () => {
  before(diagnosed(start))
  after(() => {
    clearInterval(feeder)
    return opened.close()
  })
  test('auto-creation applies the filters and the prefix, also to groups', diagnosed(createsWithPrefix))
  for (const [name, tool, read] of READERS)
    test(
      `${name} reads a mirror with a start offset and gaps`,
      { skip: skipWithout(tool), timeout: 400_000 },
      diagnosed(() => readsGaps(read)),
    )
  test('a mirror that failed on a foreign write resumes after DeleteRecords', diagnosed(resumesAfterForeignWrite))
  test('apply manages a source-initiated link, whose mirror fails over without the tunnel', diagnosed(appliesTunnel))
  test('configs, partitions and ACLs are synced, and no synced grant opens a mirror', diagnosed(syncs))
  test(
    'an aborted cutover reopens the source, and the mirror stays fenced and continues [rollback: client]',
    diagnosed(rollsBack),
  )
  test("a drill's canary needs no secret, and removes its topic, its fence and its group", diagnosed(drills))
  test('Kafka Streams and Connect move under load, and process each record once', diagnosed(movesPipeline))
  test("the moved topics have the source's configs and ACLs, and no fence [configs: client]", diagnosed(leavesNoFence))
  test('after the cutover, a topic goes back to the source and is mirrored again', diagnosed(startsOver))
})

async function start(): Promise<void> {
  installed = await installedPackage()
  const options = { root: installed.root, isSourceSecured: true, applicationPermissions: [] }
  fixture = await opened.add(startClientFixture(options))
  const { source, there, here, startNode } = fixture
  const prepareSource = async () => {
    await grant(source, there, SOURCE_ACLS)
    for (const topic of ['lines', 'counts', 'orders', 'public', 'side.gaps', 'side.foreign', 'side.skipped'])
      await there.createTopic(topic, { partitions: topic === 'lines' ? 2 : 1 })
    pipeline = await opened.add(Pipeline.open())
    connectorsCreated = pipeline.createConnectors(await pipeline.startAt(source.bootstrap))
    // The tests before the cutover do not wait for the applications.
    connectorsCreated.catch(() => {})
    pipeline.feed(30)
    await fillWithGaps('side.gaps')
  }
  ;[nodes] = await Promise.all([Promise.all([startNode(), startNode()]), prepareSource()])
  aclsAfterMove = [...(await aclsOf(here)), ...(await aclsOf(there))].sort()
  const configs = Object.entries(LINK_CONFIGS).flatMap(([name, value]) => ['--config', `${name}=${value}`])
  const remote = `--source-bootstrap-server ${source.bootstrap} --source-cluster ${source.clusterId}`
  await eventually(() => lockstep(`link preflight ${remote}`, { more: configs }), WAIT)
  await lockstep(`link create move ${remote}`, { more: configs })
}

/** The log starts inside a batch, and ends in a gap. KafkaJS supports no codec but gzip. */
async function fillWithGaps(topic: string): Promise<void> {
  const { there } = fixture
  const records = (name: string, length: number) =>
    Array.from({ length }, (_, index) => ({ key: `${name}-${index}`, value: `value-${index}` }))
  await there.produce(topic, { codec: 'lz4', generate: { count: START_OFFSET - 3, valueBytes: 0 } })
  await there.produce(topic, { codec: 'gzip', batch: 10, records: records('first', 20) })
  await there.deleteRecords(topic, { 0: START_OFFSET })
  for (const [end, count] of [
    ['commit', 5],
    ['abort', 1500],
    ['commit', 7],
    ['abort', 2],
  ] as const)
    await there.produce(topic, { transaction: { id: topic, end }, records: records(end, count) })
}

async function createsWithPrefix(): Promise<void> {
  const { source, there } = fixture
  const topicFilters = [prefixed('side.', 'INCLUDE'), prefixed('side.skip', 'EXCLUDE')]
  const configs = {
    ...LINK_SECURITY,
    'cluster.link.prefix': 'west.',
    'consumer.group.prefix.enable': 'true',
    'consumer.offset.sync.enable': 'true',
    'consumer.offset.sync.ms': '1000',
    'consumer.offset.group.filters': JSON.stringify({ groupFilters: [prefixed('audit', 'INCLUDE')] }),
    'auto.create.mirror.topics.enable': 'true',
    'auto.create.mirror.topics.filters': JSON.stringify({ topicFilters }),
  }
  await there.call('admin-groups', {
    op: 'alter-offsets',
    group: 'audit',
    offsets: { 'side.gaps-0': START_OFFSET + 4 },
  })
  await MirrorLink.create(nodes[1], 'west', { bootstrap: source.bootstrap, configs })
  // Consumers may start once the mirror is healthy. KafkaJS would stop at a filler, because it lacks zstd.
  await eventually(async () => strictEqual((await linkOf('west').describe('west.side.gaps')).health, 'HEALTHY'))
  strictEqual((await rangesOf(fixture.here, 'west.side.gaps'))[0]?.[0], START_OFFSET)
  await assertMirrored('side.gaps', 'west.side.gaps')
  await eventually(async () => deepStrictEqual(await mirrorsOf('west'), ['west.side.foreign', 'west.side.gaps']), WAIT)
  const partition = 'west.side.gaps-0'
  const request = { op: 'offsets', group: 'west.audit', partitions: [partition] }
  const expected = { [partition]: [START_OFFSET + 4, null, ''] }
  await eventually(async () => deepStrictEqual(await fixture.here.call('admin-groups', request), expected), WAIT)
}

async function readsGaps(read: (request: BoundedRead) => Promise<string[]>): Promise<void> {
  const { there, here } = fixture
  const records = (await there.consume('side.gaps', { isolation: 'read_committed', content: true }))[0]?.records ?? []
  const expected = records.map(row => `${row[0]} ${row[6]} ${row[7]}`)
  strictEqual(expected.length, 17 + 5 + 7)
  const request = {
    bootstrap: here.bootstrap,
    auth: here.auth,
    topic: 'west.side.gaps',
    lastOffset: records.at(-1)?.[0] ?? 0,
  }
  for (const isolation of ['read_committed', 'read_uncommitted'] as const)
    deepStrictEqual(await read({ ...request, isolation }), expected, isolation)
}

async function resumesAfterForeignWrite(): Promise<void> {
  const { there, here } = fixture
  const [topic, mirror] = ['side.foreign', 'west.side.foreign']
  const transact = () => there.produce(topic, { transaction: { id: topic, end: 'commit' }, generate: { count: 9 } })
  await transact()
  await assertMirrored(topic, mirror)
  await here.produce(mirror, { idempotent: false, generate: { count: 3 } })
  await linkOf('west').waitForStatus(mirror, 'FAILED')
  await transact()

  // Without the remedy, the mirror does not continue.
  await linkOf('west').tryAlter('resume', [mirror])
  match(
    JSON.stringify(await linkOf('west').waitForStatus(mirror, 'FAILED')),
    /truncate-and-restore TOPIC --link LINK --recopy/,
  )
  deepStrictEqual(await rangesOf(here, mirror), [[0, 13]])

  await here.deleteRecords(mirror, { 0: -1 })
  await lockstep(`mirror resume ${mirror} --link west`)
  await transact()
  await eventually(async () => deepStrictEqual(await rangesOf(here, mirror), [[13, 30]]), WAIT)
  await assertHoldsExactly(here, mirror, await there.consume(topic, { isolation: 'read_committed', from: 13 }))
  await linkOf('west').waitForStatus(mirror, 'ACTIVE')
}

async function appliesTunnel(): Promise<void> {
  const { source, there, here } = fixture
  const [promoted, lost] = ['side.promoted', 'side.lost']
  const apply = (mirrors: readonly object[], flags = '') => {
    const links = [{ name: 'plant', clusterId: source.clusterId, configs: { 'connection.mode': 'INBOUND' }, mirrors }]
    return lockstep(`apply -f - ${flags}`, { input: JSON.stringify({ links }) })
  }
  const properties = { 'lockstep.secret.key.file': await writeSecretKey(opened) }
  const [relay] = await Promise.all([opened.add(LockstepNode.start({ root: installed.root, properties })), apply([])])
  const local = Object.entries({ 'bootstrap.servers': source.bootstrap, ...LINK_SECURITY })
  await createLink(relay, 'plant', {
    'link.mode': 'SOURCE',
    'bootstrap.servers': new URL(nodes[0].rest.origin).host,
    ...Object.fromEntries(local.map(([name, value]) => [`local.${name}`, value])),
  })
  for (const topic of [promoted, lost]) {
    // With this many partitions, each node needs the tunnel.
    await there.createTopic(topic, { partitions: 6, configs: { 'retention.ms': '86400000' } })
    await there.produce(topic, { transaction: { id: topic, end: 'commit' }, generate: { count: 90, keys: 90 } })
  }
  await linkOf('plant').waitForState('ACTIVE')
  const declared = [{ topic: promoted }, { topic: lost, configs: { 'segment.ms': '3600000' } }]
  await apply(declared)
  for (const topic of [promoted, lost]) await assertMirrored(topic)
  await apply(declared, '--check')
  await apply([{ topic: promoted, state: 'promoted' }], '--allow-promote')
  strictEqual((await linkOf('plant').describe(promoted)).mirror_status, 'STOPPED')

  await relay.kill()
  await lockstep('mirror failover --link plant --pattern .*lost --dry-run')
  await lockstep('mirror failover --link plant --pattern .*lost --keep-retention --force --wait=180')
  await assertMirrored(promoted)
  await assertHoldsExactly(here, lost, await readCommitted(there, lost))
  const { configs } = await here.describe(lost)
  deepStrictEqual([configs['retention.ms'], configs['segment.ms']], ['-1', '3600000'])
}

async function syncs(): Promise<void> {
  const { there, here, application } = fixture
  await there.createPartitions('orders', 2)
  await there.alterConfigs('orders', { 'retention.ms': '86400000', 'delete.retention.ms': '7200000' })
  await eventually(() => there.produce('orders', { partition: 1, generate: { count: 10 } }), WAIT)
  await there.produce('public', { generate: { count: 10 } })
  for (const topic of ['orders', 'public']) {
    await assertMirrored(topic)
    await eventually(async () => deepStrictEqual(await application.consume(topic), await there.consume(topic)), WAIT)
    await assertFenced(topic)
  }
  await eventually(async () => {
    const { configs } = await here.describe('orders')
    deepStrictEqual([configs['retention.ms'], configs['delete.retention.ms']], ['-1', '7200000'])
  }, WAIT)
}

async function rollsBack(): Promise<void> {
  const { there } = fixture
  const aclsBefore = await aclsOf(there)
  // The link coordinator learns a moment later that another node's new partition has caught up.
  await eventually(() => lockstep(`${CUTOVER} orders --dry-run`), WAIT)
  const command = lockstep(`${CUTOVER} orders --quiet-period 4m --timeout 5m`, { status: 1 })
  const isDraining = async () =>
    strictEqual(((await nodes[0].rest.call('GET', '/links/move/cutover')) as CutoverData).state, 'DRAINING')
  await Promise.race([command, eventually(isDraining, WAIT)])
  await assertBlocked('orders')
  await lockstep('cutover --link move --abort')
  await command
  deepStrictEqual(await aclsOf(there), aclsBefore)
  await produceAtSource('orders')
  await assertMirrored('orders')
  await assertFenced('orders')
}

async function drills(): Promise<void> {
  const { cluster, there, here } = fixture
  await there.call('admin-groups', { op: 'alter-offsets', group: 'drillers', offsets: { 'orders-0': 0 } })
  await eventually(async () => match(await lockstep('group list --link move'), /drillers.*SYNCED/), WAIT)
  await eventually(() => drill(nodes[0], '--link move'), WAIT)
  const before = await tracesAt(here)
  const report = await drill(nodes[1], '--link move --canary orders')
  deepStrictEqual([report.mode, report.canary?.topic], ['CLIENT', 'orders'])
  match(summaryOf(report, 'canary'), /with 1 group$/)
  // Kafka 3 removes an empty group by itself, as soon as the deletion of a topic has taken its last offset.
  if (cluster.version.startsWith('3.'))
    return await eventually(async () => deepStrictEqual(await tracesAt(here), before), WAIT)
  // The nodes have only the permissions that mirroring needs.
  match(JSON.stringify(report.checks.at(-1)), /"clean_up","status":"WARNING".*grant the nodes DELETE/)
  await eventually(async () => deepStrictEqual(await tracesAt(here), { ...before, names: ['drillers'] }), WAIT)
  const acls = allow('lockstep', ['GROUP', '__lockstep-drill-', 'PREFIXED'], 'DELETE')
  await grant(cluster, here, acls)
  match(summaryOf(await drill(nodes[0], '--link move --clean-up'), 'clean_up'), /1 group$/)
  await here.call('admin-security', { op: 'delete-acls', filters: acls })
  await eventually(async () => deepStrictEqual(await tracesAt(here), before), WAIT)
}

async function movesPipeline(): Promise<void> {
  const { cluster, there, here } = fixture
  await connectorsCreated
  feeder = setInterval(() => pipeline.feed(3), 500)
  const committedBefore = await eventually(async () => {
    ok((await rangesOf(there, 'word-count-words-repartition')).some(([start]) => start > 0))
    const count = (await pipeline.delivered()).length
    ok(count > 0)
    return count
  }, WAIT)
  // The check mirrors the applications' topics, which are newer than the link.
  await eventually(() => lockstep(`${CUTOVER} --dry-run`), WAIT)
  // The pipeline still writes, so the lag at this moment depends on the machine's speed. The cutover waits for it.
  const result: CutoverData = JSON.parse(await lockstep(`${CUTOVER} --quiet-period 3s --max-lag 1m -o json`))
  deepStrictEqual([result.state, result.stranded_records], ['COMPLETED', 0])
  deepStrictEqual(await mirrorsOf('move'), MOVED)
  const countedAtSource = (await committedCounts(there)).get('word')?.length ?? 0

  await pipeline.startAt(cluster.bootstrap)
  clearInterval(feeder)
  ok(countedAtSource < pipeline.lines, 'the write block has left work for the destination')
  const counts = Array.from({ length: pipeline.lines }, (_, index) => index + 1)
  await eventually(async () => strictEqual((await pipeline.delivered()).at(-1), counts.length), { intervalMs: 300 })
  deepStrictEqual((await committedCounts(here)).get('word'), counts)
  const lines = Object.values(await readCommitted(here, 'lines')).flatMap(({ records }) => records)
  strictEqual(lines.length, counts.length)
  // A sink delivers at least once, so it may repeat what it had not committed at the cutover.
  const delivered = await pipeline.delivered()
  deepStrictEqual([...new Set(delivered)], counts)
  strictEqual(delivered.lastIndexOf(committedBefore), committedBefore - 1)
  match(await lockstep('cutover --link move --status'), /word-count/)
}

async function leavesNoFence(): Promise<void> {
  const { there, here, application } = fixture
  deepStrictEqual(await aclsOf(here), aclsAfterMove)
  for (const topic of MOVED) {
    const [moved, original] = await Promise.all([here.describe(topic), there.describe(topic)])
    for (const [name, value] of Object.entries(BROKER_DEFAULTS))
      strictEqual(moved.configs[name] ?? value, original.configs[name] ?? value, `${name} of ${topic}`)
  }
  for (const topic of ['orders', 'public'])
    strictEqual((await application.produce(topic, ONE_RECORD)).first[0], (await rangesOf(there, topic))[0]?.[1])
}

async function startsOver(): Promise<void> {
  await assertBlocked('orders')
  await lockstep('cutover --link move --unblock --force')
  await lockstep('topic delete orders --force')
  await linkOf('move').mirror('orders')
  await fixture.here.deleteTopic('public')
  await lockstep('link task run move AutoCreateMirror')
  for (const topic of ['orders', 'public']) {
    await eventually(() => produceAtSource(topic), WAIT)
    await assertMirrored(topic)
    await assertFenced(topic)
  }
}

/** Runs the installed command, against each node in turn. Returns its standard output. */
async function lockstep(
  line: string,
  { more = [], input = '', status = 0 }: { more?: readonly string[]; input?: string; status?: number } = {},
): Promise<string> {
  const url = nodes[commands++ % 2]?.rest.origin
  const result = await installed.run('lockstep', [...line.trim().split(' '), ...more, `--url=${url}`], { input })
  strictEqual(result.status, status, `lockstep ${line}\n${result.stdout}${result.stderr}`)
  return result.stdout
}

async function mirrorsOf(link: string): Promise<string[]> {
  const { data } = (await nodes[0].rest.call('GET', `/links/${link}/mirrors`)) as {
    data: { mirror_topic_name: string }[]
  }
  return data.map(({ mirror_topic_name: name }) => name).sort()
}

const aclsOf = (side: TopicSide): Promise<string[]> => side.call('admin-security', { op: 'acls', filter: [] })

/** The log start offset and the last stable offset of each partition. */
const rangesOf = async (side: TopicSide, topic: string): Promise<(readonly [number, number])[]> =>
  (await side.describe(topic)).partitions.map(({ logStart, lastStable }) => [logStart, lastStable])

async function assertMirrored(topic: string, mirror = topic): Promise<void> {
  const { there, here } = fixture
  await eventually(async () => deepStrictEqual(await rangesOf(here, mirror), await rangesOf(there, topic)), WAIT)
  await assertHoldsExactly(here, mirror, await readCommitted(there, topic))
}

const ONE_RECORD = { partition: 0, idempotent: false, records: [{ key: 'k', value: 'v' }] }
const DENIED = { javaClass: 'TopicAuthorizationException' }

const assertFenced = (topic: string): Promise<void> => rejects(fixture.application.produce(topic, ONE_RECORD), DENIED)

const produceAtSource = (topic: string): Promise<unknown> =>
  fixture.there.produce(topic, { ...ONE_RECORD, properties: javaProperties(authOf('app')) })

const assertBlocked = (topic: string): Promise<void> => rejects(produceAtSource(topic), DENIED)
