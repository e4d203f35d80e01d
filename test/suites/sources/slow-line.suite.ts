/** Mirrors of a real Kafka behind a thin or long line make progress and stay exact. Speed is left to bench/wan.ts. */

import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { after, before, type TestContext, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { type Backlog, backlogRecords, fillTopic } from '../../../bench/mirror/backlog.ts'
import { ClusterClient } from '../../../bench/mirror/cluster-client.ts'
import { DEFAULTS } from '../../../src/adapters/source/fakes/fetch-bench.ts'
import { kafkaSource } from '../../../src/adapters/source/source-cluster.ts'
import { lockstepAt } from '../../../src/cli/fakes/run-command.ts'
import { systemClock } from '../../../src/core/async/clock.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { silentLogger } from '../../../src/core/logger.ts'
import { batchesIn } from '../../../src/kafka/protocol/batches/batch-iteration.ts'
import { verifyBatch } from '../../../src/kafka/protocol/batches/verify-batch.ts'
import { eventually } from '../../support/eventually.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { eagerCleaner } from '../../support/scenarios/compacted-topic.ts'
import { startDistantSource } from '../../support/scenarios/distant-source.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'

const skip = skipWithout('java')
const opened = new Opened()
const line = { roundTripMs: 60, bytesPerSecond: 500_000 }
let source: Awaited<ReturnType<typeof startDistantSource>>
let node: LockstepNode
let mirrors: ClusterClient

async function run(command: string) {
  const { code, out, err } = await lockstepAt(node.rest.origin, command.split(' '))
  equal(code, 0, out + err)
  return out
}

async function mirror(topic: string, size: Parameters<typeof fillTopic>[2]) {
  const backlog = await fillTopic(source.client, topic, size)
  await run(`mirror create ${topic} --link far`)
  return backlog
}

const copied = async ({ topic, partitions }: Backlog) =>
  (await mirrors.endOffsets(topic, partitions)).reduce((sum, end) => sum + end)

const arrives = (backlog: Backlog) =>
  eventually(async () => equal(await copied(backlog), backlogRecords(backlog)), { timeoutMs: 90_000 })

before(async () => {
  if (skip) return
  source = await startDistantSource(opened, line, { properties: eagerCleaner })
  node = await opened.add(LockstepNode.start())
  mirrors = await opened.add(ClusterClient.connect(node.bootstrap))
  await run(`link create far --source-bootstrap-server ${source.bootstrap} --config replica.socket.timeout.ms=2000`)
})
after(() => opened.close())

test("preflight reports the round-trip time and the limit of the source's send buffer", { skip }, async () => {
  const report = await run(`link preflight --source-bootstrap-server ${source.bootstrap}`)
  match(report, /round-trip time is \d{2,} ms\. The source's socket\.send\.buffer\.bytes=102400 limits each connection/)
})

test('a batch that takes longer than the fetch timeout to arrive is mirrored', { skip }, async () => {
  await arrives(await mirror('large', { partitions: 1, recordsPerBatch: 2500, bytes: 1 }))
})

test('a small topic overtakes a backlog on a thin line, and the backlog ends up exact', { skip }, async () => {
  const wide = await mirror('wide', { partitions: 8, recordsPerBatch: 16, bytes: 40e6 })
  await eventually(async () => ok((await mirrors.endOffsets('wide', 8)).every(end => end > 0)))
  await arrives(await mirror('small', { partitions: 2, recordsPerBatch: 1, bytes: 4000 }))
  ok((await copied(wide)) < backlogRecords(wide))
  const states = JSON.parse(await run('mirror list -o json')).map((row: { mirror_status: string }) => row.mirror_status)
  deepEqual([...new Set(states)], ['ACTIVE'])
  line.bytesPerSecond = 20e6
  await arrives(wide)
  const single = await mirror('single', { partitions: 1, recordsPerBatch: 7, bytes: 40e6 })
  await eventually(async () => ok((await copied(single)) > 5000))
  await run('mirror pause single --link far')
  await run('mirror resume single --link far')
  await arrives(single)
  Object.assign(line, { roundTripMs: 0, bytesPerSecond: 1e9 })
  await run('verify wide single small --link far')
})

test('a scan of a distant source continues each read on the backfill, and returns every batch once', {
  skip,
}, async t => {
  Object.assign(line, { roundTripMs: 40, bytesPerSecond: 50e6 })
  const backlog = await fillTopic(source.client, 'scanned', { partitions: 1, recordsPerBatch: 7, bytes: 40e6 })
  const requests: string[] = []
  const observe = ({ api }: { api: string }) => requests.push(api)
  const settings = { ...DEFAULTS, bootstrapServers: [source.bootstrap], clusterId: source.clusterId }
  const far = kafkaSource({ clock: systemClock, random: seededRandom(1), logger: silentLogger, observe }).open(settings)
  t.after(() => far.close())
  const maxBytes = 8 << 20
  let reads = 0
  for (let offset = 0; offset < backlogRecords(backlog); reads++) {
    const records = await far.readBatches('scanned', 0, { offset, maxBytes, takesTurns: true })
    ok(records.length > 0 && records.length <= 2 * maxBytes, `${records.length} bytes`)
    for (const header of batchesIn(records)) {
      equal(header.baseOffset, offset)
      verifyBatch(records, header)
      offset = header.lastOffset + 1
    }
  }
  ok(requests.filter(api => api === 'FetchRequest').length > reads)
  await run('mirror create scanned --link far')
  await arrives(backlog)
  await run('verify scanned --link far')
})

/** A compacted topic of 4 MB that is mirrored. Its cleaner runs all the time. */
async function compactedMirror(t: TestContext, topic: string, deleteRetentionMs: number) {
  Object.assign(line, { roundTripMs: 0, bytesPerSecond: 1e9 })
  const driver = await JavaDriver.start({ version: source.cluster.version })
  t.after(() => driver.close())
  const { bootstrap } = source.cluster
  const there = new TopicSide(driver, { bootstrap, dataDirectory: source.cluster.node(1).dataDirectory })
  const here = new TopicSide(driver, { bootstrap: node.bootstrap, dataDirectory: node.dataDirectory })
  const configs = {
    'cleanup.policy': 'compact',
    'delete.retention.ms': String(deleteRetentionMs),
    'segment.ms': '500',
    'min.cleanable.dirty.ratio': '0',
  }
  await there.createTopic(topic, { configs })
  await there.produce(topic, {
    batch: 20,
    generate: { count: 1000, keys: 1000, valueBytes: 4000, random: true, timestamp: Date.now(), timestampStep: 0 },
  })
  await run(`mirror create ${topic} --link far`)
  const endOf = async (side: TopicSide) => (await side.describe(topic)).partitions[0]?.highWatermark ?? 0
  const caughtUp = (timeoutMs: number) =>
    eventually(async () => equal(await endOf(here), await endOf(there)), { timeoutMs })
  await caughtUp(30_000)
  const values = async (side: TopicSide) => {
    const { records = [] } = (await side.consume(topic, { content: true }))[0] ?? {}
    return new Map(
      [...new Map(records.map(row => [row[6], row[7] === null ? null : row[4]]))].filter(([, digest]) => digest),
    )
  }
  return { there, here, endOf, caughtUp, values }
}

test('a compacted mirror passes an offset gap after a restart without reading its source again', { skip }, async t => {
  const { there, endOf, caughtUp } = await compactedMirror(t, 'restarted', 86_400_000)
  await delay(2000)
  await node.stop()
  const from = await endOf(there)
  await eventually(
    async () => {
      await there.produce('restarted', { records: [{ key: 'hot', value: 'x' }] })
      ok(((await there.consume('restarted', { from }))[0]?.records[0]?.[0] ?? from) > from)
    },
    { timeoutMs: 30_000, intervalMs: 200 },
  )
  // A scan would take 200 s.
  Object.assign(line, { roundTripMs: 100, bytesPerSecond: 20_000 })
  await node.start()
  await caughtUp(30_000)
})

test('a live mirror catches up with delete.retention.ms=100, and reports the keys that it keeps', { skip }, async t => {
  const topic = 'forgetful'
  const { there, here, endOf, caughtUp, values } = await compactedMirror(t, topic, 100)
  Object.assign(line, { roundTripMs: 100, bytesPerSecond: 1e6 })
  let isLive = true
  const producing = (async () => {
    for (let round = 0; isLive; round++) {
      const deleted = round % 10 === 0 ? [{ key: `key-${round / 10}`, value: null }] : []
      await there.produce(topic, { records: [{ key: 'hot', value: String(round) }, ...deleted] })
      await delay(50)
    }
  })()
  try {
    await node.kill()
    await delay(2000)
    await node.start()
    // For 5 s in a row, which is longer than a scan, the mirror has within a second what the source has.
    let closeFor = 0
    await eventually(
      async () => {
        const end = await endOf(there)
        await delay(1000)
        closeFor = (await endOf(here)) >= end ? closeFor + 1 : 0
        equal(closeFor, 5)
      },
      { timeoutMs: 90_000, intervalMs: 0 },
    )
  } finally {
    isLive = false
    await producing
  }
  await caughtUp(30_000)
  const link = MirrorLink.of(node, 'far')
  await link.promoteAtOnce([topic])
  await link.waitForStatus(topic, 'STOPPED')
  const [expected, actual] = [await values(there), await values(here)]
  deepEqual(new Map([...actual].filter(([key]) => expected.has(key))), expected)
  const reasons = (await link.history(topic)).flatMap(({ event, reason }) => (event === 'lost_tombstone' ? reason : []))
  const kept = actual.size - expected.size
  t.diagnostic(`deleted keys that the mirror keeps: ${kept}; incidents: ${reasons.length}`)
  const reported = reasons
    .filter(reason => reason.includes('no room'))
    .map(reason => Number(/Deleted keys: (\d+)/.exec(reason)?.[1]))
  ok(kept <= Math.max(0, ...reported), `${kept} deleted keys survive, but the history says: ${reasons.join('\n')}`)
})
