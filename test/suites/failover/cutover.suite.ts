/**
 * Statuses, group offsets and live producers up to a failover or promote, with real Kafka, in every mode. The tests
 * share one source, which the last one freezes.
 */
import { deepStrictEqual, match, notStrictEqual, ok, strictEqual } from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { eventually } from '../../support/eventually.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import type { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { awaitRecoveryPoint } from '../../support/recovery/await-point.ts'
import { skipWithout } from '../../support/requirements.ts'
import { kafkaSide, type ModeDestination, startBothModes, startClientMode } from '../../support/scenarios/both-modes.ts'
import { lockstep } from '../../support/scenarios/command-line.ts'
import { alterSecondBatch } from '../../support/scenarios/damage.ts'
import { waitUntilInSync } from '../../support/scenarios/equality.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import type { TopicSide } from '../../support/scenarios/topic-side.ts'
import { verifyMirrors } from '../../support/scenarios/verification.ts'
import { committedCounts, startWordCount } from '../../support/scenarios/word-count.ts'

const skip = skipWithout('java')
/** Longer than the quiet period of the cutover, and than the wait after a single write. */
const SLOW_PRODUCER_MS = 3000
const opened = new Opened()
let cluster: KafkaCluster
let source: TopicSide
let destinations: readonly ModeDestination[]

before(async () => {
  if (skip) return
  const started = await opened.all<[JavaDriver, KafkaCluster]>([
    JavaDriver.start({ version: '4.3.1' }),
    KafkaCluster.start({ version: '4.3.1', properties: { 'offset.metadata.max.bytes': '10000' } }),
  ])
  const [driver] = started
  cluster = started[1]
  source = kafkaSide(driver, cluster)
  const starts = [startBothModes(opened, driver), startClientMode(opened, driver)] as const
  // A node that starts after another has failed would never be closed.
  await Promise.allSettled(starts)
  destinations = (await Promise.all(starts)).flat()
  // With this period, offsets are synced only on request.
  const configs = {
    'consumer.offset.sync.enable': 'true',
    'consumer.offset.sync.ms': '3600000',
    // A busy machine can stall for longer than the default, and the failover would then skip its final sync.
    'mirror.failover.source.timeout.ms': '5000',
    'consumer.offset.group.filters': '{"groupFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}',
  }
  await inEveryMode(({ node }) => MirrorLink.create(node, 'west', { bootstrap: cluster.bootstrap, configs }))
  await withholdRecords()
})
after(() => opened.close())

const inEveryMode = (work: (destination: ModeDestination) => Promise<unknown>) =>
  Promise.all(
    destinations.map(destination =>
      work(destination).catch(cause => Promise.reject(new Error(`failed in ${destination.mode} mode`, { cause }))),
    ),
  )

const linkOf = (node: LockstepNode) => MirrorLink.of(node, 'west')
const metrics = async (node: LockstepNode) => String((await node.rest.request('GET', '/metrics')).body)

async function cli(node: LockstepNode, command: string): Promise<string> {
  const { status, stdout, stderr } = await lockstep(node, [...command.split(' '), '--link', 'west'])
  strictEqual(status, 0, stdout + stderr)
  return stdout + stderr
}

const mirror = (topics: readonly string[], link = 'west') =>
  inEveryMode(async ({ node, side }) => {
    for (const topic of topics) await MirrorLink.of(node, link).mirror(topic)
    for (const topic of topics) await waitUntilInSync({ source, mirror: side }, topic)
  })

async function mirrorTenRecords(topic: string, link?: string): Promise<void> {
  await source.createTopic(topic)
  await source.produce(topic, { batch: 5, generate: { count: 10, valueBytes: 100 } })
  await mirror([topic], link)
}

const createLink = (name: string, configs: Record<string, string>) =>
  inEveryMode(({ node }) => MirrorLink.create(node, name, { bootstrap: cluster.bootstrap, configs }))

async function alterQuota(...change: string[]): Promise<void> {
  const client = ['--entity-type', 'clients', '--entity-name', 'limited']
  const args = ['--bootstrap-server', cluster.bootstrap, ...client, '--alter', ...change]
  const result = await source.driver.call<{ status: number }>('run-tool', { tool: 'kafka.admin.ConfigCommand', args })
  strictEqual(result.status, 0, JSON.stringify(result))
}

/** A mirror is lagging only after 30 seconds, so these pass while the first tests run. */
async function withholdRecords(): Promise<void> {
  await alterQuota('--add-config', 'consumer_byte_rate=10000')
  await createLink('limited', { 'client.id': 'limited' })
  await mirrorTenRecords('withheld', 'limited')
  // The batch exceeds the quota of a whole window, so every response is empty.
  await source.produce('withheld', { generate: { count: 1, valueBytes: 140_000, random: true } })
}

const recordsAt = async (side: TopicSide, topic: string) =>
  (await side.consume(topic, { isolation: 'read_committed' }))[0]?.records

/** Resolves when the promote of the topic waits for this reason. */
const promoteWaits = (node: LockstepNode, topic: string, reason: RegExp) =>
  eventually(async () => {
    const mirror = await linkOf(node).describe(topic)
    strictEqual(mirror.mirror_status, 'PENDING_STOPPED')
    match(mirror.reason ?? '', reason)
  })

async function statesOf(node: LockstepNode, group: string): Promise<string[]> {
  const { data } = (await node.rest.call('GET', '/links/west/groups')) as {
    data: { group_id: string; state: string }[]
  }
  return [...new Set(data.filter(row => row.group_id === group).map(row => row.state))]
}

/** Offset, leader epoch and metadata by partition. */
const offsetsAt = (side: TopicSide, group: string) => side.call('admin-groups', { op: 'offsets', group, stable: true })
const commit = (group: string, offsets: object) => source.call('admin-groups', { op: 'alter-offsets', group, offsets })

const syncUntil = (group: string, state: string, offsets?: object) =>
  inEveryMode(({ node, side }) =>
    eventually(
      async () => {
        await node.rest.call('POST', '/links/west/tasks/ConsumerOffsetSync:run')
        deepStrictEqual(await statesOf(node, group), [state])
        if (offsets) deepStrictEqual(await offsetsAt(side, group), offsets)
      },
      { intervalMs: 300 },
    ),
  )

test('an exactly-once Streams application continues at 150 after a failover between two syncs [failover-sync: standalone, joined, client]', {
  skip,
}, async () => {
  const topics = ['lines', 'counts', 'word-count-words-repartition', 'word-count-word-counts-changelog']
  const countTo = async (side: TopicSide, word: string, { from, to }: { from: number; to: number }) => {
    await side.produce('lines', { records: Array.from({ length: to - from }, () => ({ key: 'k', value: word })) })
    await eventually(async () => ok((await committedCounts(side)).get(word)?.includes(to)), { intervalMs: 500 })
  }
  for (const topic of ['lines', 'counts']) await source.createTopic(topic)
  // A mirror keeps purged records for a group that it has not synced since, so its log start offset would differ.
  const application = await opened.add(startWordCount(source.bootstrap, { 'repartition.purge.interval.ms': '3600000' }))
  await countTo(source, 'word', { from: 0, to: 50 })
  await mirror(topics)
  await syncUntil('word-count', 'SYNCED')
  await countTo(source, 'word', { from: 50, to: 150 })
  await application.close()
  // A stable read waits for the marker of the last transactional commit.
  await offsetsAt(source, 'word-count')
  for (const { node, side } of destinations) {
    for (const topic of topics) await waitUntilInSync({ source, mirror: side }, topic)
    match(await cli(node, 'mirror failover --pattern .* --dry-run'), /word-count\W+lines\W+\d.*STALE/)
    match(await cli(node, 'mirror failover --pattern .* --force --wait'), /word-count\W+lines\W+\d.*SYNCED/)
  }
  await inEveryMode(async ({ side }) => {
    const resumed = await opened.add(startWordCount(side.bootstrap))
    // Records are processed in order, so any repeated ones are counted before this one.
    await countTo(side, 'last', { from: 0, to: 1 })
    await countTo(side, 'word', { from: 150, to: 151 })
    deepStrictEqual(
      (await committedCounts(side)).get('word'),
      Array.from({ length: 151 }, (_, index) => index + 1),
    )
    await resumed.close()
  })
})

test('a group is SYNCED only while the destination holds its offset and metadata [status-synced: standalone, joined, client]', {
  skip,
}, async () => {
  await mirrorTenRecords('orders')
  await commit('billing', { 'orders-0': [12, 'ahead'] })
  await syncUntil('billing', 'CLAMPED', { 'orders-0': [10, null, ''] })
  await commit('billing', { 'orders-0': [5, 'x'.repeat(5000)] })
  await syncUntil('billing', 'INCOMPLETE', { 'orders-0': [5, null, ''] })
  await commit('billing', { 'orders-0': [5, 'checkpoint'] })
  await syncUntil('billing', 'SYNCED', { 'orders-0': [5, null, 'checkpoint'] })
  await inEveryMode(async ({ node }) => {
    await linkOf(node).must('pause', ['orders'])
    deepStrictEqual(await statesOf(node, 'billing'), ['STALE'])
    match(await metrics(node), /^lockstep_group_offsets\{link="west",state="STALE"\} 1$/m)
  })
})

test('the offsets of a paused mirror are restored if their group is deleted', { skip }, async () => {
  const expected = { 'orders-0': [5, null, 'checkpoint'] }
  await inEveryMode(async ({ side }) => {
    await side.call('admin-groups', { op: 'delete', groups: ['billing'] })
    await eventually(async () => deepStrictEqual(await offsetsAt(side, 'billing'), expected), { intervalMs: 500 })
  })
})

test('a local commit is kept, and holds up a promote that would rewind its group [own-offsets: standalone, joined, client] [promote-groups: standalone, joined, client]', {
  skip,
}, async () => {
  await mirrorTenRecords('returns')
  await commit('refunds', { 'returns-0': 5 })
  await syncUntil('refunds', 'SYNCED')
  await inEveryMode(({ side }) =>
    side.call('admin-groups', { op: 'alter-offsets', group: 'refunds', offsets: { 'returns-0': 2 } }),
  )
  await commit('refunds', { 'returns-0': 7 })
  const local = { 'returns-0': [2, null, ''] }
  await syncUntil('refunds', 'CONFLICT', local)
  await inEveryMode(async ({ node, side }) => {
    await linkOf(node).promoteAtOnce(['returns'])
    await promoteWaits(node, 'returns', /"refunds" would be rewound/)
    deepStrictEqual(await offsetsAt(side, 'refunds'), local)
    await node.rest.call('POST', '/links/west/groups/refunds:adopt')
    await linkOf(node).waitForStatus('returns', 'STOPPED')
    deepStrictEqual(await offsetsAt(side, 'refunds'), { 'returns-0': [7, null, ''] })
  })
})

test('verify finds a record that differs at the source [status-equal: standalone, joined, client]', {
  skip,
}, async () => {
  await mirrorTenRecords('altered')
  const hasOutcome = (outcome: string) =>
    inEveryMode(async ({ node }) => strictEqual((await verifyMirrors(node, 'west', ['altered'])).outcome, outcome))
  await hasOutcome('EQUAL')
  await alterSecondBatch(await source.files('altered', 0, ['.log']))
  await hasOutcome('DIFFERENT')
})

test('a mirror fails and keeps its records if its source topic is deleted or recreated [source-deleted: standalone, joined, client] [status-active: standalone, joined, client]', {
  skip,
}, async () => {
  const topics = { deleted: 'SOURCE_TOPIC_MAY_BE_DELETED', recreated: 'SOURCE_TOPIC_ID_CHANGED' }
  await createLink('deletions', { 'metadata.max.age.ms': '1000' })
  const originals = new Map<string, unknown>()
  for (const topic of Object.keys(topics)) {
    await mirrorTenRecords(topic, 'deletions')
    originals.set(topic, await recordsAt(source, topic))
    await source.deleteTopic(topic)
  }
  await eventually(() => source.createTopic('recreated'))
  await source.produce('recreated', { batch: 5, generate: { count: 30, seed: 9 } })
  await inEveryMode(async ({ node, side }) => {
    const link = MirrorLink.of(node, 'deletions')
    await link.alter({ 'cluster.link.retry.timeout.ms': '3000' })
    for (const [topic, error] of Object.entries(topics)) {
      strictEqual((await link.waitForStatus(topic, 'FAILED')).mirror_topic_error, error)
      deepStrictEqual(await recordsAt(side, topic), originals.get(topic))
    }
  })
})

test('a mirror whose records a quota withholds is ACTIVE, but not HEALTHY [status-healthy: standalone, joined, client] [status-active: standalone, joined, client]', {
  skip,
}, async () => {
  const describe = (node: LockstepNode) => MirrorLink.of(node, 'limited').describe('withheld')
  await inEveryMode(async ({ node, side }) => {
    const shown = await eventually(
      async () => {
        const mirror = await describe(node)
        ok(
          // The second follows the first after a few minutes.
          mirror.health_reasons?.some(
            ({ code, message }) => code === 'LAGGING' || (code === 'PARTITION_BLOCKED' && /client quota/.test(message)),
          ),
          JSON.stringify(mirror),
        )
        return mirror
      },
      { intervalMs: 300 },
    )
    strictEqual(shown.mirror_status, 'ACTIVE')
    notStrictEqual(shown.health, 'HEALTHY')
    strictEqual((await recordsAt(side, 'withheld'))?.length, 10)
  })
  await alterQuota('--delete-config', 'consumer_byte_rate')
  await inEveryMode(async ({ node, side }) => {
    await eventually(async () => strictEqual((await describe(node)).health, 'HEALTHY'), { intervalMs: 300 })
    await waitUntilInSync({ source, mirror: side }, 'withheld')
  })
})

test('a promote waits for an open transaction, and completes after a crash of the node [promote: standalone, joined, client] [actions: standalone, joined, client]', {
  skip,
}, async () => {
  await mirrorTenRecords('invoices')
  const properties = { 'transaction.timeout.ms': '600000' }
  await source.produce('invoices', { generate: { count: 5 }, transaction: { id: 'slow', end: 'open' }, properties })
  await inEveryMode(async ({ node }) => {
    await linkOf(node).promoteAtOnce(['invoices'])
    await promoteWaits(node, 'invoices', /transaction/)
    await node.kill()
  })
  await source.produce('invoices', { generate: { count: 5 } })
  await source.endTransaction('slow', 'commit')
  await inEveryMode(async ({ node, side }) => {
    await node.start()
    await linkOf(node).waitForStatus('invoices', 'STOPPED')
    const records = await recordsAt(side, 'invoices')
    strictEqual(records?.length, 20)
    deepStrictEqual(records, await recordsAt(source, 'invoices'))
  })
})

test('a promote and a cutover with their defaults wait for a slow producer, and strand nothing', { skip }, async () => {
  const topics = ['promoted-live', 'cut-over-live']
  for (const topic of topics) await source.createTopic(topic)
  await mirror(topics)
  const write = () => Promise.all(topics.map(topic => source.produce(topic, { generate: { count: 1 } })))
  await write()
  await delay(SLOW_PRODUCER_MS)
  await write()
  await delay(SLOW_PRODUCER_MS)
  await write()
  const waits = /a producer may still be writing.*--accept SOURCE_WRITES/
  const stops = inEveryMode(async ({ node }) => {
    const outputs = await Promise.all([
      cli(node, 'mirror promote promoted-live --force --wait'),
      cli(node, 'cutover cut-over-live --force --quiet-period 1s'),
    ])
    for (const output of outputs) match(output, waits)
  })
  const producer = new AbortController()
  const writes = (async () => {
    for (await delay(SLOW_PRODUCER_MS); !producer.signal.aborted; await delay(SLOW_PRODUCER_MS)) await write()
  })()
  const waiting = inEveryMode(async ({ node }) => {
    await promoteWaits(node, 'promoted-live', waits)
    await eventually(async () => match(JSON.stringify(await node.rest.call('GET', '/links/west/cutover')), waits))
  })
  await Promise.all([stops, writes, waiting.finally(() => producer.abort())])
  await inEveryMode(async ({ side }) => {
    for (const topic of topics) deepStrictEqual(await recordsAt(side, topic), await recordsAt(source, topic))
  })
})

test('a promote warns of a recent write, and later writes are reported as stranded', { skip }, async () => {
  await mirrorTenRecords('clicks')
  await inEveryMode(async ({ node }) => {
    for (const flags of ['--dry-run', '--force --wait'])
      match(await cli(node, `mirror promote clicks ${flags}`), /"clicks" received writes in the last \d+ s/)
  })
  await source.produce('clicks', { generate: { count: 900 } })
  await inEveryMode(async ({ node }) => {
    await eventually(
      async () => match(await metrics(node), /^lockstep_mirror_stranded_records\{link="west",topic="clicks"\} 900$/m),
      { intervalMs: 300 },
    )
    match(await cli(node, 'mirror describe clicks'), /900 records stranded at the source.*Partition 0: 10 to 909/s)
    const { stderr } = await lockstep(node, ['link', 'delete', 'west', '--fail-over-mirrors', '--dry-run'])
    match(stderr, /Records of .*clicks.* are stranded at the source/)
  })
})

test('a failover gives up on a frozen source and reports the age of the offsets [failover: standalone, joined, client] [failover-sync: standalone, joined, client]', {
  skip,
}, async () => {
  await inEveryMode(({ node }) => linkOf(node).alter({ 'mirror.failover.source.timeout.ms': '800' }))
  await mirrorTenRecords('payments')
  await commit('ledger', { 'payments-0': 4 })
  await syncUntil('ledger', 'SYNCED')
  await inEveryMode(({ node }) => awaitRecoveryPoint(node.rest, 'west', ['payments']))
  cluster.node(1).freeze()
  await inEveryMode(async ({ node, side }) => {
    const output = await cli(node, 'mirror failover payments --force --wait')
    match(output, /ledger\W+payments\W+\d.*STALE/)
    match(output, /final offset sync failed \(no response within 800 ms\)/)
    deepStrictEqual(await offsetsAt(side, 'ledger'), { 'payments-0': [4, null, ''] })
    await eventually(() => side.produce('payments', { generate: { count: 1 } }))
  })
})
