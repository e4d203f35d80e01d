/**
 * What produce forwarding costs a producer, in both modes: `npm run bench -- forwarding`. The source is behind the
 * relay of the WAN benchmark. Targets at 50 ms RTT: about one round trip of added latency, 80% of the throughput of a
 * producer that writes to the source across the same line, and a longest pause of about 3 s for 200 topics.
 */
import { loadavg } from 'node:os'
import { parseArgs } from 'node:util'
import { FORWARDING_KEY } from '../src/link/config/forwarding-configs.ts'
import { repositoryRoot } from '../test/support/cache.ts'
import {
  type CutoverDestination,
  type CutoverSource,
  createLink,
  MODES,
  startDestination,
  startSource,
  waitUntilReady,
} from '../test/support/cutover/cutover-fixture.ts'
import { Opened } from '../test/support/opened.ts'
import { MirrorLink } from '../test/support/scenarios/mirror-link.ts'
import { producerLatency, producerPerf } from './broker/kafka-tools.ts'
import { producerPause } from './forwarding/producer-pause.ts'

const { values } = parseArgs({
  options: {
    mode: { type: 'string', multiple: true },
    case: { type: 'string', multiple: true },
    topics: { type: 'string', default: '200' },
    rtt: { type: 'string', default: '50' },
    /** Of each throughput run, at 1,000 bytes each. */
    records: { type: 'string', default: '100000' },
    runs: { type: 'string', default: '1' },
  },
})
const roundTripMs = Number(values.rtt)
const topics = Array.from({ length: Number(values.topics) }, (_, index) => `topic-${index}`)
const [MEASURED, LOCAL, PARTITIONS] = ['measured', 'local', 8]
/**
 * producer-perf starts its clock when the last warmup record enters the buffer, and the default buffer would hold the
 * whole warmup. This one holds six times the requests in flight.
 */
const BUFFER_BYTES = 4 * 1024 * 1024
const modes = chosen('mode', MODES)
const cases = chosen('case', ['latency', 'throughput', 'pause'])

console.log(`${topics.length} topics, ${roundTripMs} ms RTT; load average ${loadavg()[0]?.toFixed(1)}`)
for (const mode of modes) {
  const opened = new Opened()
  try {
    const source = await startSource(opened, topics, roundTripMs)
    await source.admin.createTopics({ topics: [{ topic: MEASURED, numPartitions: PARTITIONS }], waitForLeaders: false })
    const destination = await startDestination(opened, mode, repositoryRoot)
    await createLink(destination.node, source)
    await MirrorLink.of(destination.node, 'old').alter({ [FORWARDING_KEY]: 'true' })
    await waitUntilReady(destination.node, topics.length + 1)
    console.log(mode)
    if (cases.includes('latency')) await measureLatency(source, destination)
    if (cases.includes('throughput'))
      for (let run = 0; run < Number(values.runs); run++) await measureThroughput(source, destination)
    if (cases.includes('pause')) await measurePause(destination)
  } finally {
    await opened.close()
  }
}

/** The values that were given for an option, or all. */
function chosen<T extends string>(option: 'mode' | 'case', all: readonly T[]): T[] {
  const unknown = values[option]?.find(value => !all.includes(value as T))
  if (unknown !== undefined) throw new Error(`Unknown --${option} "${unknown}". Choose from: ${all.join(', ')}.`)
  return all.filter(value => values[option]?.includes(value) ?? true)
}

async function measureLatency(source: CutoverSource, { node, bootstrap }: CutoverDestination): Promise<void> {
  await node.rest.call('POST', '/topics', { topic_name: LOCAL, partitions_count: PARTITIONS })
  const measure = async (name: string, address: string, topic: string): Promise<number> => {
    const access = { bootstrap: address, properties: { 'linger.ms': '0' } }
    const { p50Ms, p99Ms } = await producerLatency({ access, topic, records: 60, warmup: 20, recordsPerSecond: 7 })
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
    const access = { bootstrap, properties: { 'buffer.memory': String(BUFFER_BYTES) } }
    return await producerPerf({ access, topic: MEASURED, records, warmup: Math.ceil(records / 5), acks: 'all' })
  }
  const direct = await measure(source.distantBootstrap)
  const forwarded = await measure(destination.bootstrap)
  const percent = Math.round((100 * forwarded) / direct)
  console.log(`  throughput: ${direct.toFixed(1)} MB/s directly, ${forwarded.toFixed(1)} MB/s forwarded (${percent}%)`)
}

async function measurePause(destination: CutoverDestination): Promise<void> {
  const { usualMs, longestMs } = await producerPause(destination, topics)
  console.log(`  longest pause in the cutover: ${(longestMs / 1000).toFixed(1)} s (usual wait: ${usualMs} ms)`)
}
