/**
 * What produce forwarding costs a producer, in both modes: `npm run bench:forwarding`. The source is behind the relay
 * of the WAN benchmark. Targets at 50 ms RTT: about one round trip of added latency, 80% of the throughput of a
 * producer that writes to the source across the same line, and a longest pause of about 3 s for 200 topics.
 */
import { equal, ok } from 'node:assert/strict'
import { loadavg } from 'node:os'
import { setTimeout as delay } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { Partitioners } from 'kafkajs'
import { FORWARDING_KEY } from '../src/link/config/forwarding-configs.ts'
import type { CutoverData } from '../src/rest/schemas/cutover.ts'
import type { MirrorDataList } from '../src/rest/schemas/mirrors.ts'
import { repositoryRoot } from '../test/support/cache.ts'
import { retryingKafkaJs } from '../test/support/clients/kafkajs.ts'
import {
  type CutoverDestination,
  type CutoverSource,
  createLink,
  MODES,
  startDestination,
  startSource,
  waitUntilReady,
} from '../test/support/cutover/cutover-fixture.ts'
import { eventually } from '../test/support/eventually.ts'
import { Opened } from '../test/support/opened.ts'
import { MirrorLink } from '../test/support/scenarios/mirror-link.ts'
import { producerLatency, producerPerf } from './broker/kafka-tools.ts'

const { values } = parseArgs({
  options: {
    topics: { type: 'string', default: '200' },
    rtt: { type: 'string', default: '50' },
    /** Of each throughput run, at 1,000 bytes each. */
    records: { type: 'string', default: '100000' },
    runs: { type: 'string', default: '3' },
  },
})
const roundTripMs = Number(values.rtt)
const topics = Array.from({ length: Number(values.topics) }, (_, index) => `topic-${index}`)
const [MEASURED, LOCAL, PARTITIONS] = ['measured', 'local', 8]
const QUIET_PERIOD_MS = 10_000
const SEND_PERIOD_MS = 100

console.log(`${topics.length} topics, ${roundTripMs} ms RTT; load average ${loadavg()[0]?.toFixed(1)}`)
for (const mode of MODES) {
  const opened = new Opened()
  try {
    const source = await startSource(opened, topics, roundTripMs)
    await source.admin.createTopics({ topics: [{ topic: MEASURED, numPartitions: PARTITIONS }] })
    const destination = await startDestination(opened, mode, repositoryRoot)
    await createLink(destination.node, source)
    await MirrorLink.of(destination.node, 'old').alter({ [FORWARDING_KEY]: 'true' })
    await waitUntilReady(destination.node, topics.length + 1)
    console.log(mode)
    await measureLatency(source, destination)
    for (let run = 0; run < Number(values.runs); run++) await measureThroughput(source, destination)
    await measurePause(destination)
  } finally {
    await opened.close()
  }
}

async function measureLatency(source: CutoverSource, { node, bootstrap }: CutoverDestination): Promise<void> {
  await node.rest.call('POST', '/topics', { topic_name: LOCAL, partitions_count: PARTITIONS })
  const measure = async (name: string, address: string, topic: string): Promise<number> => {
    const access = { bootstrap: address, properties: { 'linger.ms': '0' } }
    const { p50Ms, p99Ms } = await producerLatency({ access, topic, records: 400, warmup: 100, recordsPerSecond: 20 })
    console.log(`  latency ${name}: p50 ${p50Ms} ms, p99 ${p99Ms} ms`)
    return p50Ms
  }
  const localMs = await measure('to an ordinary topic', bootstrap, LOCAL)
  await measure('directly to the source', source.distantBootstrap, MEASURED)
  const addedMs = (await measure('forwarded', bootstrap, MEASURED)) - localMs
  console.log(`  added latency: ${addedMs} ms, ${(addedMs / roundTripMs).toFixed(1)} times the RTT`)
}

async function measureThroughput(source: CutoverSource, destination: CutoverDestination): Promise<void> {
  const records = Number(values.records)
  const measure = async (bootstrap: string): Promise<number> => {
    await waitUntilReady(destination.node, topics.length + 1)
    const access = { bootstrap, properties: {} }
    return await producerPerf({ access, topic: MEASURED, records, warmup: Math.ceil(records / 5), acks: 'all' })
  }
  const direct = await measure(source.distantBootstrap)
  const forwarded = await measure(destination.bootstrap)
  const share = Math.round((100 * forwarded) / direct)
  console.log(`  throughput: ${direct.toFixed(1)} MB/s directly, ${forwarded.toFixed(1)} MB/s forwarded (${share}%)`)
}

/** One producer writes to every topic in each request, so its longest wait is that of the slowest topic. */
async function measurePause({ node: { rest }, bootstrap }: CutoverDestination): Promise<void> {
  const producer = retryingKafkaJs(bootstrap, {
    retry: { retries: 600, initialRetryTime: 100, maxRetryTime: 100 },
  }).producer({
    createPartitioner: Partitioners.DefaultPartitioner,
  })
  const topicMessages = topics.map(topic => ({ topic, messages: [{ value: 'record' }] }))
  const send = async (): Promise<number> => {
    const sentMs = performance.now()
    await producer.sendBatch({ acks: -1, topicMessages })
    const waitedMs = performance.now() - sentMs
    await delay(SEND_PERIOD_MS)
    return waitedMs
  }
  const assertAllMoved = async (): Promise<void> => {
    await send()
    const { data } = (await rest.call('GET', '/links/old/mirrors')) as MirrorDataList
    ok(data.every(({ produce_traffic: traffic }) => (traffic?.direct_quiet_ms ?? 0) >= QUIET_PERIOD_MS))
  }
  const cutOver = async (): Promise<void> => {
    const path = '/links/old/cutover'
    let cutover = (await rest.call('POST', path, { block_writes: true, source_allows_everyone: true })) as CutoverData
    while (cutover.state !== 'COMPLETED') {
      equal(cutover.rollback_reason, null)
      await delay(SEND_PERIOD_MS)
      cutover = (await rest.call('GET', path)) as CutoverData
    }
  }
  await producer.connect()
  try {
    await eventually(assertAllMoved)
    const usualMs = await send()
    let [isRunning, longestMs] = [true, 0]
    const keepSending = async (): Promise<void> => {
      while (isRunning) longestMs = Math.max(longestMs, await send())
    }
    await Promise.all([keepSending(), cutOver().finally(() => (isRunning = false))])
    longestMs = Math.max(longestMs, await send())
    console.log(
      `  longest pause in the cutover: ${(longestMs / 1000).toFixed(1)} s (before: ${Math.round(usualMs)} ms)`,
    )
  } finally {
    await producer.disconnect()
  }
}
