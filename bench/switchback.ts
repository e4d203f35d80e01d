/**
 * The time without writers of a planned switch between two secured Kafka clusters in client mode. A producer writes to
 * every topic on both clusters. A topic's time runs from its last acknowledged write on one to its first on the other,
 * so it includes up to two intervals of that producer.
 *
 * `npm run bench -- switchback [--topics N] [--rtt MS] [--megabytes OF_ALL_TOPICS] [--switches reverse,cutover,...]`
 */
import { ok, strictEqual } from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { loadavg } from 'node:os'
import { setTimeout as pause } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { mapBounded } from '../src/core/async/bounded-work.ts'
import type { BrokerConnection } from '../src/kafka/network/broker-connection.ts'
import { buildBatch } from '../src/kafka/protocol/batches/build-batch.ts'
import { ErrorCode } from '../src/kafka/protocol/errors.ts'
import { ProduceApi } from '../src/kafka/protocol/messages/00-produce.ts'
import { connectTo } from '../test/support/clients/direct.ts'
import { eventually } from '../test/support/eventually.ts'
import type { MirrorData } from '../test/support/scenarios/mirror-link.ts'
import { authOf } from '../test/support/security/plain-cluster.ts'
import { allow } from '../test/support/security/secured-cluster.ts'
import { LINK, type Region } from '../test/support/switchback/region.ts'
import { startRegionPair } from '../test/support/switchback/region-pair.ts'

const { values } = parseArgs({
  options: {
    topics: { type: 'string', default: '200' },
    rtt: { type: 'string', default: '50' },
    megabytes: { type: 'string', default: '200' },
    switches: { type: 'string', default: 'reverse,reverse,cutover' },
  },
})
const kinds = values.switches.split(',')
ok(
  kinds.every(kind => kind === 'reverse' || kind === 'cutover'),
  'each of --switches must be reverse or cutover',
)
const topics = Array.from({ length: Number(values.topics) }, (_, index) => `topic-${index}`)
const GROUPS = 10
const INTERVAL_MS = 250
const HISTORY_BATCH_BYTES = 100_000
const POLL = { timeoutMs: 300_000, intervalMs: 500 }
const ALL = '--pattern topic-.*'

interface Write {
  readonly offset: number
  readonly timeMs: number
}

console.log(`${JSON.stringify(values)}, load average ${loadavg()[0]?.toFixed(1)}`)
const shape = { roundTripMs: Number(values.rtt) }
const intervals = { 'metadata.max.age.ms': '300000', 'topic.config.sync.ms': '5000', 'acl.sync.ms': '5000' }
const pair = await startRegionPair({ east: shape, west: shape, linkConfigs: { east: intervals, west: intervals } })
try {
  await fill(pair.east)
  await mapBounded(topics, 50, topic => pair.west.link.mirror(topic))
  for (const [index, kind] of kinds.entries()) {
    const [primary, standby] = index % 2 === 0 ? [pair.east, pair.west] : [pair.west, pair.east]
    await eventually(() => assertCaughtUp(standby), POLL)
    await measure(kind, primary, standby)
  }
} catch (error) {
  console.error(await pair.diagnosis())
  throw error
} finally {
  await pair.close()
}

async function fill(region: Region): Promise<void> {
  await region.admin.call('create-topics', { topics: topics.map(name => ({ name })) })
  await region.grant(allow('app', ['TOPIC', 'topic-', 'PREFIXED'], 'READ', 'WRITE'))
  const connection = await connectTo(region.bootstrap, authOf('app'))
  const batches = Math.max(1, (Number(values.megabytes) * 1e6) / topics.length / HISTORY_BATCH_BYTES)
  for (let batch = 0; batch < batches; batch++)
    strictEqual((await write(connection, topics, HISTORY_BATCH_BYTES)).size, topics.length)
  await connection.close()
  for (const topic of topics.slice(0, GROUPS)) {
    const commit = { op: 'alter-offsets', group: `group-${topic}`, offsets: { [`${topic}-0`]: 1 } }
    await region.admin.call('admin-groups', commit)
  }
}

async function assertCaughtUp({ node }: Region): Promise<void> {
  const { data } = (await node.rest.call('GET', `/links/${LINK}/mirrors`)) as { data: MirrorData[] }
  strictEqual(data.filter(one => one.mirror_status === 'ACTIVE' && one.max_lag === 0).length, topics.length)
}

/** One record to each topic. Resolves to the writes that no fence has refused. */
async function write(connection: BrokerConnection, names: readonly string[], bytes = 100): Promise<Map<string, Write>> {
  const record = { offsetDelta: 0, timestamp: BigInt(Date.now()), key: null, value: randomBytes(bytes) }
  const records = buildBatch({ baseOffset: 0, records: [record] })
  const topicData = names.map(name => ({ name, partitionData: [{ index: 0, records }] }))
  const { response } = await connection.send(ProduceApi, { acks: -1, timeoutMs: 60_000, topicData }, { version: 9 })
  const writes = new Map<string, Write>()
  for (const { name, partitionResponses } of response.responses)
    for (const { errorCode, baseOffset } of partitionResponses)
      if (errorCode === ErrorCode.NONE) writes.set(name, { offset: Number(baseOffset), timeMs: performance.now() })
      else strictEqual(errorCode, ErrorCode.TOPIC_AUTHORIZATION_FAILED, name)
  return writes
}

async function measure(kind: string, primary: Region, standby: Region): Promise<void> {
  const [last, first] = [new Map<string, Write>(), new Map<string, Write>()]
  let isWriting = true
  const writeTo = async (region: Region, writes: Map<string, Write>): Promise<void> => {
    const connection = await connectTo(region.bootstrap, authOf('app'))
    while (isWriting && first.size < topics.length) {
      const waiting = topics.filter(topic => !first.has(topic))
      for (const [topic, written] of await write(connection, waiting)) writes.set(topic, written)
      await pause(INTERVAL_MS)
    }
    await connection.close()
  }
  const writing = Promise.all([writeTo(primary, last), writeTo(standby, first)])
  try {
    const cutover = `cutover ${ALL} --block-writes --source-allows-everyone false --quiet-period 1s --accept SOURCE_WRITES`
    const command = kind === 'cutover' ? cutover : `mirror reverse-and-start ${ALL} --together`
    await eventually(() => standby.run(`${command} --dry-run`), POLL)
    const startMs = performance.now()
    await standby.run(`${command} --force`)
    await writing
    if (kind === 'cutover') await primary.run(`mirror truncate-and-restore ${ALL} --force`)
    await eventually(() => assertCaughtUp(primary), POLL)
    report(kind, { last, first, followedMs: performance.now() - startMs })
  } finally {
    isWriting = false
  }
}

function report(
  kind: string,
  found: { last: Map<string, Write>; first: Map<string, Write>; followedMs: number },
): void {
  const times = topics.map(topic => {
    const [before, after] = [found.last.get(topic), found.first.get(topic)]
    ok(before && after?.offset === before.offset + 1, `${topic} does not continue at its next offset`)
    return after.timeMs - before.timeMs
  })
  times.sort((a, b) => a - b)
  const seconds = (ms = Number.NaN): string => `${(ms / 1000).toFixed(1)} s`
  console.log(
    `${kind}: no writer for ${seconds(times.at(-1))} at most, ${seconds(times[times.length >> 1])} median; ` +
      `the old primary follows ${seconds(found.followedMs)} after the command`,
  )
}
