/** A backfill from real Kafka with connection limits finishes without an error, and leaves room for other clients. */

import { deepEqual, equal, ok } from 'node:assert/strict'
import { after, before, type TestContext, test } from 'node:test'
import { backlogRecords, fillTopic } from '../../../bench/mirror/backlog.ts'
import { DEFAULTS } from '../../../src/adapters/source/fakes/fetch-bench.ts'
import { kafkaSource } from '../../../src/adapters/source/source-cluster.ts'
import { systemClock } from '../../../src/core/async/clock.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { RecordingLogger } from '../../../src/kafka/network/fakes/recording-logger.ts'
import { batchesIn } from '../../../src/kafka/protocol/batches/batch-iteration.ts'
import { IncrementalAlterConfigsApi } from '../../../src/kafka/protocol/messages/44-incremental-alter-configs.ts'
import type { FetchSink, TransientFetchError } from '../../../src/link/ports/index.ts'
import { connectTo } from '../../support/clients/direct.ts'
import { eventually } from '../../support/eventually.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { startDistantSource } from '../../support/scenarios/distant-source.ts'

const skip = skipWithout('java')
const opened = new Opened()
/** Without a limit, the backfill opens 32 connections on this line. */
const line = { roundTripMs: 60, bytesPerSecond: 20e6 }
let source: Awaited<ReturnType<typeof startDistantSource>>
let admin: Awaited<ReturnType<typeof connectTo>>
let records: number

before(async () => {
  if (skip) return
  source = await startDistantSource(opened, line)
  admin = await connectTo(source.cluster.bootstrap)
  records = backlogRecords(
    await fillTopic(source.client, 'backlog', { partitions: 1, recordsPerBatch: 16, bytes: 120e6 }),
  )
})
after(() => {
  admin?.close()
  return opened.close()
})

async function setLimit(name: string, limit: number): Promise<void> {
  const configs = [{ name, configOperation: 0, value: String(limit) }]
  const resources = [{ resourceType: 4, resourceName: '1', configs }]
  const { response } = await admin.send(IncrementalAlterConfigsApi, { resources, validateOnly: false })
  equal(response.responses[0]?.errorCode, 0, response.responses[0]?.errorMessage ?? '')
}

/** Reads the backlog, and checks that every batch follows the one before it. */
function startReading(t: TestContext) {
  const logger = new RecordingLogger()
  const seen = { offset: 0, gaps: 0, transientErrors: [] as TransientFetchError[], longestPauseMs: 0 }
  let lastMs: number | undefined
  const sink: FetchSink = {
    topicId: undefined,
    onThrottled() {},
    position: () => ({ offset: seen.offset, lastSourceEpoch: seen.offset === 0 ? undefined : 0 }),
    async onBatches({ records: batches }): Promise<'continue' | 'stop'> {
      for (const { baseOffset, lastOffset } of batchesIn(batches)) {
        if (baseOffset !== seen.offset) seen.gaps++
        seen.offset = lastOffset + 1
      }
      seen.longestPauseMs = Math.max(seen.longestPauseMs, performance.now() - (lastMs ?? performance.now()))
      lastMs = performance.now()
      return 'continue'
    },
    async onTransientError(error) {
      seen.transientErrors.push(error)
      return 'continue'
    },
    onEpochEnd: async () => 'continue',
    onEpochsUnavailable: async () => 'continue',
  }
  const settings = { ...DEFAULTS, bootstrapServers: [source.bootstrap], clusterId: source.clusterId }
  const far = kafkaSource({ clock: systemClock, random: seededRandom(1), logger }).open(settings)
  t.after(() => far.close())
  far.fetcher.start('backlog', 0, sink)
  return { far, seen, logger }
}

async function assertLeavesRoom(t: TestContext): Promise<void> {
  const { far, seen, logger } = startReading(t)
  await eventually(() => ok(logger.lines.join().includes('the backfill reduces its connections')), {
    timeoutMs: 30_000,
  })
  equal((await far.probe(['backlog'])).unreachable, undefined)
  const others = await eventually(async () => {
    const other = await connectTo(source.bootstrap)
    t.after(() => other.close())
    return [other, await connectTo(source.bootstrap)]
  })
  ok(seen.offset < records, 'the backfill had ended before the other clients connected')
  await eventually(() => equal(seen.offset, records))
  ok(others.every(({ isOpen }) => isOpen))
  for (const other of others) other.close()
  deepEqual([seen.gaps, seen.transientErrors], [0, []])
  t.diagnostic(`longest pause: ${Math.round(seen.longestPauseMs)} ms`)
  ok(seen.longestPauseMs < 5000, `no records arrived for ${seen.longestPauseMs} ms`)
}

test("at a listener's max.connections, where new connections hang", { skip }, async t => {
  await setLimit('listener.name.wan.max.connections', 10)
  await assertLeavesRoom(t)
})

test('at max.connections.per.ip, where new connections are closed', { skip }, async t => {
  await setLimit('listener.name.wan.max.connections', 1000)
  // The test's own clients and the broker's connections to its controller have the same address.
  await setLimit('max.connections.per.ip', 16)
  await assertLeavesRoom(t)
})
