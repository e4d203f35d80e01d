/**
 * Client mode against Apache Kafka: two nodes without disks mirror into three secured brokers, and Kafka's Java clients
 * compare the result. The tests share one deployment and run in order. The last one kills the source.
 */
import { deepStrictEqual, doesNotMatch, match, ok, rejects, strictEqual } from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { repositoryRoot } from '../../support/cache.ts'
import { runTool, type ToolResult } from '../../support/child-process.ts'
import { type ClientFixture, diagnosing, startClientFixture } from '../../support/client-mode/client-fixture.ts'
import { assertHoldsExactly, readCommitted } from '../../support/client-mode/committed-records.ts'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/free-port.ts'
import type { LockstepNode } from '../../support/lockstep-process.ts'
import { writeProperties } from '../../support/properties-file.ts'
import { awaitRecoveryPoint } from '../../support/recovery/await-point.ts'
import { skipWithout } from '../../support/requirements.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { consumerGroupsMove } from '../../support/scenarios/moving-groups.ts'
import { type SourceTopic, sourceTopics } from '../../support/scenarios/source-topics.ts'
import type { TopicSide } from '../../support/scenarios/topic-side.ts'
import { openTransaction } from '../../support/scenarios/transactions.ts'
import { verifyMirrors } from '../../support/scenarios/verification.ts'
import { grant } from '../../support/security/plain-cluster.ts'
import { allow } from '../../support/security/secured-cluster.ts'

const LINK = 'west'
const GROUP = 'billing'
const LINK_CONFIGS = {
  'metadata.max.age.ms': '1000',
  'topic.config.sync.ms': '1000',
  'consumer.offset.sync.enable': 'true',
  'consumer.offset.sync.ms': '1000',
  'consumer.offset.group.filters': JSON.stringify({
    groupFilters: [{ name: GROUP, patternType: 'LITERAL', filterType: 'INCLUDE' }],
  }),
}

const WAIT = { timeoutMs: 30_000, intervalMs: 200 }
/** A node that takes over waits for the session, the lease and the requests of its predecessor. */
const TAKEOVER_WAIT = { ...WAIT, timeoutMs: 75_000 }

/** More than two batches of fillers. */
const START_OFFSET = 150_003

const TOPICS: readonly SourceTopic[] = [
  ...sourceTopics,
  {
    name: 'start-offset',
    about: `a log that starts at offset ${START_OFFSET}`,
    async fill(source, topic) {
      await source.produce(topic, { codec: 'lz4', generate: { count: START_OFFSET - 3, valueBytes: 0 } })
      await source.produce(topic, { codec: 'zstd', batch: 10, generate: { count: 103, keys: 7, headers: 3 } })
      await source.deleteRecords(topic, { 0: START_OFFSET })
    },
  },
]
const PROMOTED = ['start-offset', 'transactions', 'compacted', 'append-time', 'empty']

let fixture: ClientFixture
let nodes: readonly [LockstepNode, LockstepNode]

/** Any running node serves the link's requests. */
const runningNode = (): LockstepNode => nodes.find(({ pid }) => pid !== undefined) ?? nodes[0]
const link = (): MirrorLink => MirrorLink.of(runningNode(), LINK)

const diagnosed = diagnosing(() => fixture)

describe('client mode', { skip: skipWithout('java') }, () => {
  before(
    diagnosed(async () => {
      fixture = await startClientFixture()
      const { source, there, startNode } = fixture
      const filled = TOPICS.map(async ({ name, partitions = 1, configs = {}, fill }) => {
        await there.createTopic(name, { partitions, configs })
        await fill?.(there, name)
      })
      ;[nodes] = await Promise.all([Promise.all([startNode(), startNode()]), Promise.all(filled)])
      const { bootstrap, clusterId } = source
      await MirrorLink.create(nodes[0], LINK, { bootstrap, clusterId, configs: LINK_CONFIGS })
    }),
  )

  after(() => fixture?.close())

  test(
    '--check accepts the documented permissions, and names those that a principal lacks',
    diagnosed(async () => {
      const [permitted, refused] = await Promise.all([runCheck('lockstep'), runCheck('peer')])
      strictEqual(permitted.status, 0, `${permitted.stdout}${permitted.stderr}`)
      strictEqual(refused.status, 1, `${refused.stdout}${refused.stderr}`)
      match(`${refused.stdout}${refused.stderr}`, /\bCreate\b/i)
    }),
  )

  test(
    '--check accepts a principal without any permission on the cluster, if transactions fill the gaps',
    diagnosed(async () => {
      const grants = ['TOPIC', 'GROUP', 'TRANSACTIONAL_ID'].flatMap(type =>
        allow('peer', [type, '__lockstep', 'PREFIXED'], 'ALL'),
      )
      await grant(fixture.cluster, fixture.here, grants)
      const { status, stdout, stderr } = await runCheck('peer', { 'lockstep.client.gap.fill': 'transactions' })
      strictEqual(status, 0, `${stdout}${stderr}`)
    }),
  )

  test(
    'a dry run states the cost of a start offset, and creates nothing',
    diagnosed(async () => {
      const body = { source_topic_name: 'start-offset', validate_only: true }
      const report = await runningNode().rest.call('POST', `/links/${LINK}/mirrors?report=true`, body)
      const text = (report as { warnings: string[] }).warnings.join('\n')
      match(text, /can be exact: .*\n.* 150,003 fillers/)
      doesNotMatch(text, /Clients can write/)
      await rejects(fixture.here.describe('start-offset'), { javaClass: 'UnknownTopicOrPartitionException' })
    }),
  )

  for (const [index, { name, about, mirrorConfigs }] of TOPICS.entries())
    test(
      `mirrors ${about}`,
      diagnosed(async () => {
        // One of the two nodes has to forward the request to the link coordinator.
        await MirrorLink.of(nodes[index % 2] ?? nodes[0], LINK).mirror(name, mirrorConfigs)
        await assertMirrored(name)
      }),
    )

  test(
    'an open transaction holds the mirror back until it commits',
    diagnosed(async () => {
      const [held] = (await fixture.there.describe('transactions')).partitions
      ok(held && held.lastStable < held.highWatermark, 'a transaction is open')
      await fixture.there.endTransaction(openTransaction('transactions'), 'commit')
      await assertMirrored('transactions')
    }),
  )

  test(
    'a mirror follows new partitions and the log start offset',
    diagnosed(async () => {
      const { there } = fixture
      await there.createPartitions('codecs', 3)
      await eventually(() => there.produce('codecs', { partition: 2, batch: 10, generate: { count: 30 } }), WAIT)
      await assertMirrored('codecs')
      await there.deleteRecords('codecs', { 2: 15 })
      await assertMirrored('codecs')
    }),
  )

  test(
    'verify finds the mirrors equal',
    diagnosed(async () => {
      const verification = await verifyMirrors(runningNode(), LINK, [...PROMOTED, 'codecs', 'timestamps'])
      strictEqual(verification.outcome, 'EQUAL', JSON.stringify(verification))
    }),
  )

  test(
    'group offsets are synced unchanged',
    diagnosed(() => assertGroupSynced({ 'start-offset-0': START_OFFSET + 40, 'transactions-0': 33 })),
  )

  test(
    'groups keep their configs and last transactional commits, and pass the markers of a stop',
    diagnosed(() => consumerGroupsMove({ ...fixture, mode: 'client', node: nodes[0] })),
  )

  test(
    'an application with a wildcard grant cannot write to a mirror, and a foreign write fails only that mirror [read-only: client] [foreign-write: client]',
    diagnosed(async () => {
      const topic = 'fenced'
      const { there, here, application } = fixture
      await there.createTopic(topic)
      await there.produce(topic, { generate: { count: 17 } })
      await link().mirror(topic)
      await assertMirrored(topic)
      const write = { idempotent: false, records: [{ value: 'foreign' }] }
      await rejects(application.produce(topic, write), { javaClass: 'TopicAuthorizationException' })

      // ACLs do not bind a super user.
      deepStrictEqual((await here.produce(topic, write)).first, { 0: 17 })
      const reason = await waitForStatus(topic, 'FAILED')
      match(reason, /\b1[78]\b/)
      strictEqual((await link().describe(topic)).mirror_topic_error, 'FOREIGN_WRITE')
      await there.produce(topic, { generate: { count: 5 } })
      await there.produce('deleted-before', { generate: { count: 5 } })
      await assertMirrored('deleted-before')
      deepStrictEqual(await rangesOf(here, topic), [{ partition: 0, start: 0, end: 18 }])
    }),
  )

  test(
    'a promote waits for the last records, restores the configs and admits applications [promote: client] [configs: client] [stop-markers: client]',
    diagnosed(async () => {
      const { there, here } = fixture
      await there.produce('start-offset', { generate: { count: 50 } })
      // The source's log ends in an offset gap.
      await there.produce('transactions', { transaction: { id: 'last', end: 'abort' }, generate: { count: 9 } })
      await link().promoteAtOnce(PROMOTED)
      for (const topic of PROMOTED) {
        await waitForStatus(topic, 'STOPPED')
        await assertHoldsExactly(here, topic, await readCommitted(there, topic))
        await assertWritable(topic, await rangesOf(there, topic))
      }
      await eventually(async () => {
        strictEqual((await here.describe('compacted')).configs['cleanup.policy'], 'compact')
        strictEqual((await here.describe('append-time')).configs['message.timestamp.type'], 'LogAppendTime')
      }, WAIT)
    }),
  )

  test(
    'each node covers for the other, which is killed under transactional load [crash: client]',
    diagnosed(async () => {
      const topic = 'busy'
      await fixture.there.createTopic(topic, { partitions: 6 })
      await link().mirror(topic)
      // At least one of them is the link coordinator when it is killed.
      for (const node of nodes) {
        await underLoad(topic, () => node.kill())
        await assertMirrored(topic, TAKEOVER_WAIT)
        await node.start()
      }
    }),
  )

  test(
    'mirroring continues when a broker of the destination stops',
    diagnosed(async () => {
      await underLoad('busy', () => fixture.cluster.node(3).stop())
      await assertMirrored('busy', TAKEOVER_WAIT)
    }),
  )

  test(
    'a failover without the source keeps every committed record and the group offsets [failover: client] [stop-markers: client]',
    diagnosed(async () => {
      const topic = 'busy'
      const { source, there, here } = fixture
      const readToEnd = (await rangesOf(there, topic)).find(({ partition }) => partition === 1)?.end ?? -1
      const offsets = { 'busy-0': 3, 'busy-1': readToEnd, 'busy-5': 1 }
      await assertGroupSynced(offsets)
      await awaitRecoveryPoint(runningNode().rest, LINK, [topic])
      await there.produce(topic, { transaction: { id: 'lost', end: 'open' }, generate: { count: 60, keys: 60 } })
      await assertMirrored(topic)
      const [committed, ranges] = await Promise.all([readCommitted(there, topic), rangesOf(there, topic)])
      const before = await Promise.all(ranges.map(({ partition }) => producersOf(topic, partition)))
      await source.node(1).kill()
      await link().must('failover', [topic])
      await waitForStatus(topic, 'STOPPED', TAKEOVER_WAIT)
      await assertHoldsExactly(here, topic, committed)
      const described = await runningNode().rest.call('GET', `/links/${LINK}/mirrors/${topic}`)
      const points = (described as { stop_points: { partition: number; stop_offset: number }[] }).stop_points
      deepStrictEqual(
        new Map(points.map(({ partition, stop_offset }) => [partition, stop_offset])),
        new Map(ranges.map(({ partition, end }) => [partition, end])),
      )
      // Each partition's node was killed, so one marker raises the epoch of its batches, and shuts out late ones.
      for (const [index, { partition }] of ranges.entries()) {
        const id = before[index]?.find(({ lastSequence }) => lastSequence >= 0)?.producerId
        strictEqual((await producersOf(topic, partition)).find(({ producerId }) => producerId === id)?.epoch, 1)
      }
      await assertWritable(
        topic,
        ranges.map(range => ({ ...range, end: range.end + 1 })),
      )
      await assertGroupAt({ ...offsets, 'busy-1': readToEnd + 1 })
    }),
  )
})

interface Range {
  readonly partition: number
  readonly start: number
  /** The last stable offset. */
  readonly end: number
}

async function rangesOf(side: TopicSide, topic: string): Promise<Range[]> {
  const { partitions } = await side.describe(topic)
  return partitions.map(({ partition, logStart, lastStable }) => ({ partition, start: logStart, end: lastStable }))
}

const producersOf = (
  topic: string,
  partition: number,
): Promise<{ producerId: number; epoch: number; lastSequence: number }[]> =>
  fixture.here.call('admin-transactions', { op: 'producers', partition: `${topic}-${partition}` })

async function assertMirrored(topic: string, wait = WAIT): Promise<void> {
  const { there, here } = fixture
  await eventually(async () => deepStrictEqual(await rangesOf(here, topic), await rangesOf(there, topic)), wait)
  await assertHoldsExactly(here, topic, await readCommitted(there, topic))
  await waitForStatus(topic, 'ACTIVE', wait)
}

/** Returns the reasons of the mirror and its partitions. */
function waitForStatus(topic: string, status: string, wait = WAIT): Promise<string> {
  return eventually(async () => {
    const mirror = await link().describe(topic)
    const reasons = [mirror, ...mirror.mirror_lags].flatMap(({ reason }) => reason ?? []).join('\n')
    strictEqual(mirror.mirror_status, status, `${topic} is ${mirror.mirror_status}, not ${status}: ${reasons}`)
    return reasons
  }, wait)
}

/** An application's first record in each partition of a stopped mirror gets the next offset of the source. */
async function assertWritable(topic: string, ofSource: readonly Range[]): Promise<void> {
  for (const { partition, end } of ofSource) {
    const { first } = await fixture.application.produce(topic, { partition, records: [{ key: 'k', value: 'local' }] })
    strictEqual(first[partition], end, `${topic}-${partition} continues at ${first[partition]}, not at ${end}`)
  }
}

async function assertGroupSynced(offsets: Readonly<Record<string, number>>): Promise<void> {
  const outcomes = await fixture.there.call<object>('admin-groups', { op: 'alter-offsets', group: GROUP, offsets })
  deepStrictEqual(new Set(Object.values(outcomes)), new Set(['ok']))
  await assertGroupAt(offsets)
}

function assertGroupAt(offsets: Readonly<Record<string, number>>): Promise<void> {
  const request = { op: 'offsets', group: GROUP, partitions: Object.keys(offsets) }
  const expected = Object.fromEntries(Object.entries(offsets).map(([name, offset]) => [name, [offset, null, '']]))
  return eventually(async () => deepStrictEqual(await fixture.here.call('admin-groups', request), expected), WAIT)
}

/** Commits and aborts transactions in all partitions of the source before, during and after `fault`. */
async function underLoad(topic: string, fault: () => Promise<void>): Promise<void> {
  let seed = 0
  const transact = () =>
    fixture.there.produce(topic, {
      transaction: { id: topic, end: ++seed % 3 === 0 ? 'abort' : 'commit' },
      codec: 'lz4',
      batch: 40,
      generate: { count: 120, keys: 120, headers: 1, seed },
    })
  for (let count = 0; count < 3; count++) await transact()
  let isOver = false
  const load = async () => {
    while (!isOver) await transact()
    for (let count = 0; count < 3; count++) await transact()
  }
  await Promise.all([load(), fault().finally(() => (isOver = true))])
}

async function runCheck(user: 'lockstep' | 'peer', more: Record<string, string> = {}): Promise<ToolResult> {
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-check-'))
  try {
    const file = join(folder, 'server.properties')
    const [port] = await freePorts(1)
    await writeProperties(file, {
      ...fixture.propertiesOf(user),
      ...more,
      'rest.listeners': `http://127.0.0.1:${port}`,
    })
    const command = [join(repositoryRoot, 'src/bin/lockstep.ts'), 'server', '--config', file, '--check']
    return await runTool(process.execPath, command, { cwd: folder, timeoutMs: 60_000 })
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}
