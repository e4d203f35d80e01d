/** Mirrors of a real Kafka behind a thin or long line make progress and stay exact. Speed is left to `bench:wan`. */

import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { type Backlog, backlogRecords, fillTopic } from '../../../bench/mirror/backlog.ts'
import { ClusterClient } from '../../../bench/mirror/cluster-client.ts'
import { lockstepAt } from '../../../src/cli/fakes/run-command.ts'
import { systemClock } from '../../../src/core/clock.ts'
import { silentLogger } from '../../../src/core/logger.ts'
import { seededRandom } from '../../../src/core/random.ts'
import { batchesIn } from '../../../src/protocol/batches/batch-iteration.ts'
import { verifyBatch } from '../../../src/protocol/batches/verify-batch.ts'
import { DEFAULTS } from '../../../src/source/fakes/fetch-bench.ts'
import { kafkaSource } from '../../../src/source/source-cluster.ts'
import { eventually } from '../../eventually.ts'
import { LockstepNode } from '../../lockstep-process.ts'
import { Opened } from '../../opened.ts'
import { skipWithout } from '../../requirements.ts'
import { startDistantSource } from '../../scenarios/distant-source.ts'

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
  source = await startDistantSource(opened, line)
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
