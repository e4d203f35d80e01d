/** The cases in which a mirror must use up offsets: transaction markers, a start offset, and long offset gaps. */
import { ok, strictEqual } from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { EARLIEST, listOffsets } from '../../src/kafka/client/partition-requests.ts'
import { type BatchInput, buildBatch } from '../../src/kafka/protocol/batches/build-batch.ts'
import { IncrementalAlterConfigsApi } from '../../src/kafka/protocol/messages/44-incremental-alter-configs.ts'
import { eventually } from '../../test/support/eventually.ts'
import { RECORD_BYTES } from '../mirror/backlog.ts'
import type { ClusterClient } from '../mirror/cluster-client.ts'
import { assertSameRecords } from './same-records.ts'
import { cpuText, deleteTopics, type Result, type Site, type Times, timesText } from './site.ts'
import { transactionalProducer } from './transactional-producer.ts'

const COMMITS_PER_SECOND = 100
const RECORDS_PER_COMMIT = 5
/** A mirror that does not keep up ends further behind than this. */
const BEHIND_SECONDS_MAX = 0.5
const START_SECONDS_PER_BILLION = 120

const endOf = async (client: ClusterClient, topic: string): Promise<number> =>
  (await client.endOffsets(topic, 1))[0] ?? 0

const reached = (client: ClusterClient, topic: string, offset: number, intervalMs = 10): Promise<void> =>
  eventually(async () => ok((await endOf(client, topic)) >= offset, `${topic} has not reached offset ${offset}`), {
    intervalMs,
    timeoutMs: 600_000,
  })

const rounded = (value: number): string => Number(value.toPrecision(2)).toLocaleString('en-US')

const rateText = (count: number, unit: string, times: Times): string =>
  `${rounded(count / times.seconds)} ${unit}/s; ${rounded(count)} in ${cpuText(times)}`

function batchOf(count: number, valueBytes = RECORD_BYTES): BatchInput {
  const timestamp = BigInt(Date.now())
  const key = Buffer.from('key')
  return { records: Array.from({ length: count }, () => ({ timestamp, key, value: randomBytes(valueBytes) })) }
}

/** Mirrors the transactions as they are committed, and then once more as a backlog. */
export async function transactions(site: Site, seconds: number): Promise<Result[]> {
  const [source, destination] = [site.source.client, site.destination.client]
  const topic = site.unique('transactions')
  await source.createTopic(topic, 1)
  const write = await transactionalProducer(source, topic)
  const commits = seconds * COMMITS_PER_SECOND
  const offsetsPerCommit = RECORDS_PER_COMMIT + 1
  const end = (1 + commits) * offsetsPerCommit
  return await site.withNode(async node => {
    const mirror = await site.mirror(node, topic)
    await write(batchOf(RECORDS_PER_COMMIT), 'commit')
    await reached(destination, mirror, offsetsPerCommit)
    const producing = await site.timed('live transactions', node, async () => {
      const startMs = performance.now()
      for (let commit = 1; commit <= commits; commit++) {
        const waitMs = startMs + (1000 * commit) / COMMITS_PER_SECOND - performance.now()
        if (waitMs > 0) await pause(waitMs)
        await write(batchOf(RECORDS_PER_COMMIT), 'commit')
      }
    })
    const { seconds: behind } = await site.timed('the end', node, () => reached(destination, mirror, end, 1))
    await assertSameRecords(site, { topic, mirror })

    const second = await site.mirror(node, topic)
    await reached(destination, second, offsetsPerCommit)
    const gaps = (end - (await endOf(destination, second))) / offsetsPerCommit
    const copying = await site.timed('a backlog of transactions', node, () => reached(destination, second, end))
    await assertSameRecords(site, { topic, mirror: second })

    const rate = commits / producing.seconds
    const live = `${Math.round(1000 * behind)} ms, node CPU ${Math.round((100 * producing.nodeCpu) / producing.seconds)}%`
    const keepsUp = behind <= BEHIND_SECONDS_MAX && rate >= 0.98 * COMMITS_PER_SECOND
    return [
      [`Lag after ${rate.toFixed(0)} commits/s`, live, `keeps up with ${COMMITS_PER_SECOND}/s`, keepsUp],
      ['As a backlog', rateText(gaps, 'commits', copying)],
    ]
  })
}

export async function startOffset(site: Site, offset: number): Promise<Result[]> {
  const { source, destination } = site
  const topic = site.unique('start')
  // A broker adopts the segments in the directory of a new partition.
  const folder = join(source.cluster.node(1).dataDirectory, `${topic}-0`)
  await mkdir(folder)
  await writeFile(join(folder, `${String(offset).padStart(20, '0')}.log`), '')
  await source.client.createTopic(topic, 1)
  await source.client.produce(topic, [{ partition: 0, records: buildBatch(batchOf(10)) }])
  strictEqual(await endOf(source.client, topic), offset + 10)
  return await site.withNode(async node => {
    let mirror = ''
    const times = await site.timed('filling', node, async () => {
      mirror = await site.mirror(node, topic)
      await reached(destination.client, mirror, offset + 10, 200)
    })
    await assertSameRecords(site, { topic, mirror, fromOffset: offset })
    const first = { topic: mirror, partition: 0, timestamp: EARLIEST }
    strictEqual((await listOffsets.send(destination.client, [first]))(first), offset, 'no filler is left')
    const target = (START_SECONDS_PER_BILLION * offset) / 1e9
    const isMet = times.seconds <= 1.1 * target
    return [[`Reaching ${offset.toExponential()}`, timesText(times), `about ${target.toFixed(0)} s`, isMet]]
  })
}

const FILLERS = [
  { name: 'Markers, unthrottled', offsets: 200_000, properties: { 'lockstep.client.markers.per.second': '10000000' } },
  { name: 'Empty transactions', offsets: 1000, properties: { 'lockstep.client.gap.fill': 'transactions' } },
  { name: 'Tombstones', offsets: 5_000_000, properties: { 'lockstep.client.gap.tombstones.enable': 'true' } },
] as const

/** The rates behind the dry run's estimate. The gaps are aborted transactions, each followed by a committed record. */
export async function fillRates(site: Site): Promise<Result[]> {
  const [source, destination] = [site.source.client, site.destination.client]
  const results: Result[] = []
  for (const { name, offsets, properties } of FILLERS) {
    const topic = site.unique('gaps')
    await source.createTopic(topic, 1)
    // Tombstones fill only compacted topics. The cleaner leaves the active segment alone.
    const configs = [{ name: 'cleanup.policy', configOperation: 0, value: 'compact' }]
    await source.send(IncrementalAlterConfigsApi, {
      resources: [{ resourceType: 2, resourceName: topic, configs }],
      validateOnly: false,
    })
    const write = await transactionalProducer(source, topic)
    const gap = Math.min(offsets / 10, 50_000)
    const aborted = { ...batchOf(gap, 0), compression: 'zstd' } as const
    for (let written = 0; written < offsets; written += gap) {
      await write(aborted, 'abort')
      await write(batchOf(1), 'commit')
    }
    const end = (offsets / gap) * (gap + 3)
    await reached(source, topic, end)
    const rate = await site.withNode(async node => {
      const mirror = await site.mirror(node, topic)
      await reached(destination, mirror, end / 5)
      const left = end - (await endOf(destination, mirror))
      const times = await site.timed(name, node, () => reached(destination, mirror, end))
      await assertSameRecords(site, { topic, mirror, fromOffset: end - 2 })
      // A mirror with tombstones cannot be stopped.
      await deleteTopics(destination, [mirror])
      return rateText(left, 'offsets', times)
    }, properties)
    results.push([name, rate])
  }
  return results
}
