/**
 * Compares joined nodes that keep only a tail with nodes that keep a full copy: the rate of the first copy, the time
 * until an empty standby is in sync, and the rate at which a broker gets a new replica.
 *
 * `npm run bench -- tails [--megabytes 10000] [--limit MEGABYTES] [--partitions N] [--only tail|full] [--copies N]`
 *
 * `--copies` measures only the first copy, in so many pairs with alternating order.
 *
 * `--replay CLIENTS` measures the latency of a live mirror, while so many old clients replay the large one through the
 * node. `--profile` adds the node's CPU profile of that time.
 *
 * It needs six times the mirror's size on disk.
 */
import { ok, strictEqual } from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { loadavg, tmpdir } from 'node:os'
import { join as joinPath } from 'node:path'
import { parseArgs } from 'node:util'
import { eventually } from '../test/support/eventually.ts'
import { peakWhile } from '../test/support/hostile/node-memory.ts'
import { KafkaCluster } from '../test/support/kafka/cluster.ts'
import { startJoinedNode } from '../test/support/kafka/joined-node.ts'
import type { LockstepNode } from '../test/support/lockstep-process.ts'
import { Opened } from '../test/support/opened.ts'
import { partitionsAt } from '../test/support/scenarios/broker-view.ts'
import { writeSecretKey } from '../test/support/security/secret-key-file.ts'
import { type Backlog, backlogRecords, fillTopic } from './mirror/backlog.ts'
import { ClusterClient } from './mirror/cluster-client.ts'
import { copyRate, cpuSecondsOf } from './mirror/copy-rate.ts'
import { measureLatencies } from './mirror/latency.ts'
import { mirrorTopic } from './mirror/lockstep-side.ts'
import { topSelfTimes } from './mirror/profile.ts'
import { whileReplaying } from './mirror/replay.ts'

const { values } = parseArgs({
  options: {
    megabytes: { type: 'string', default: '10000' },
    limit: { type: 'string', default: '1000' },
    partitions: { type: 'string', default: '8' },
    only: { type: 'string' },
    copies: { type: 'string' },
    replay: { type: 'string' },
    profile: { type: 'boolean', default: false },
  },
})
const version = '4.3.1'
const partitions = Number(values.partitions)
const LONG = { timeoutMs: 900_000, intervalMs: 100 }

interface Site {
  readonly cluster: KafkaCluster
  readonly nodes: readonly [LockstepNode, LockstepNode]
  readonly brokers: readonly ClusterClient[]
  readonly backlog: Backlog
  readonly topic: string
}

const placement = ({ cluster, topic }: Site) => partitionsAt(cluster.node(1).address, topic)

const allInSync = (site: Site): Promise<void> =>
  eventually(async () => {
    for (const { isr, replicas } of await placement(site)) strictEqual(isr.length, replicas.length)
  }, LONG)

const opened = new Opened()
try {
  console.log(`${JSON.stringify(values)}, load average ${loadavg()[0]?.toFixed(1)}`)
  const source = await opened.add(KafkaCluster.start({ version }))
  const client = await opened.add(ClusterClient.connect(source.bootstrap))
  const size = { partitions, recordsPerBatch: 16, bytes: Number(values.megabytes) * 1e6 }
  const backlog = await fillTopic(client, 'large', size)
  if (values.replay !== undefined) await measureReplays(source, client, backlog)
  for (let pair = 0; pair < Number(values.copies ?? (values.replay === undefined ? 1 : 0)); pair++) {
    const rates: Record<string, number> = {}
    for (const kind of pair % 2 === 0 ? ['tail', 'full'] : ['full', 'tail'])
      if ((values.only ?? kind) === kind)
        rates[kind] = await measure(source, backlog, kind === 'tail' ? Number(values.limit) * 1e6 : undefined)
    const { full, tail } = rates
    if (full && tail) console.log(`tail / full copy: ${(tail / full).toFixed(2)}`)
  }
} finally {
  await opened.close()
}

/** Resolves to the rate of the first copy. */
async function measure(source: KafkaCluster, backlog: Backlog, limit: number | undefined): Promise<number> {
  const own = new Opened()
  try {
    console.log(limit === undefined ? 'Full copy' : `Limit of ${limit / 1e6} MB`)
    const shared = { 'default.replication.factor': '2', 'broker.session.timeout.ms': '30000' }
    const cluster = await own.add(KafkaCluster.start({ version, brokers: 3, properties: shared }))
    const properties = {
      'lockstep.secret.key.file': await writeSecretKey(own),
      ...(limit !== undefined && { 'lockstep.log.local.max.bytes': String(limit) }),
    }
    const join = (nodeId: number) => startJoinedNode(cluster, { nodeId, properties, deadlineMs: LONG.timeoutMs })
    const nodes = await own.all([join(1001), join(1002)] as const)
    const brokers = await own.all(cluster.brokers.map(({ address }) => ClusterClient.connect(address)))
    const topic = await mirrorTopic(nodes[0], source, { topic: backlog.topic, run: 0 })
    const site = { cluster, nodes, brokers, backlog, topic }
    const [peakBytes, rate] = await largestLogs(site, () => rateOf(site, { before: 0, copies: 2 }))
    console.log(
      `  first copy             ${rate.toFixed(0)} MB/s${limit ? `, at most ${(peakBytes / 1e6).toFixed(0)} MB on a node` : ''}`,
    )
    if (values.copies !== undefined) return rate
    console.log(`  empty node in sync     ${(await replaceNode(site)).toFixed(1)} s`)
    const [peakMib, throughNode] = await peakWhile(nodes[0].pid, () => addReplicas(site))
    console.log(`  new replica from node  ${throughNode.toFixed(0)} MB/s, node RSS ${peakMib} MiB`)
    if (limit !== undefined)
      console.log(`  node / Kafka leader    ${(throughNode / (await fromKafkaLeader(site))).toFixed(2)}`)
    return rate
  } finally {
    await own.close()
  }
}

/** In MB/s per copy. `before` is the number of complete copies that the brokers have already. */
async function rateOf(
  { brokers, backlog, topic, nodes }: Site,
  of: { before: number; copies: number },
): Promise<number> {
  const records = backlog.batches * backlog.recordsPerBatch
  const ends = async (): Promise<number[]> => {
    const all = await Promise.all(brokers.map(broker => broker.replicaEnds(topic, partitions)))
    return [(all.flat().reduce((sum, end) => sum + end, 0) - of.before * records) / of.copies]
  }
  return (await copyRate({ backlog, ends, pids: [], failure: () => nodes[0].output, pollMs: 100 })).megabytesPerSecond
}

async function largestLogs<T>({ nodes }: Site, work: () => Promise<T>): Promise<[number, T]> {
  let peak = 0
  const sample = async ({ rest }: LockstepNode): Promise<void> => {
    const { body } = await rest.request('GET', '/metrics')
    peak = Math.max(peak, Number(/^lockstep_local_log_bytes (\d+)/m.exec(String(body))?.[1] ?? 0))
  }
  const timer = setInterval(() => void Promise.allSettled(nodes.map(sample)), 2000)
  const result = await work().finally(() => clearInterval(timer))
  return [peak, result]
}

/** Resolves to the seconds from the start of the process. */
async function replaceNode(site: Site): Promise<number> {
  const [, node] = site.nodes
  await allInSync(site)
  await node.stop()
  await rm(node.dataDirectory, { recursive: true })
  // The old session must not count.
  await eventually(async () => ok((await placement(site)).every(({ isr }) => !isr.includes(1002))), LONG)
  await new Promise(resolve => setTimeout(resolve, 30_000))
  const beganMs = performance.now()
  await node.start()
  await allInSync(site)
  return (performance.now() - beganMs) / 1000
}

async function addReplicas(site: Site): Promise<number> {
  const all = (await placement(site)).map(({ replicas }) => [...new Set([...replicas, 1, 2, 3])])
  await site.brokers[0]?.reassign(site.topic, all)
  const rate = await rateOf(site, { before: 2, copies: 1 })
  await allInSync(site)
  return rate
}

/** The same new replicas after a promote. */
async function fromKafkaLeader(site: Site): Promise<number> {
  const { nodes, brokers, topic } = site
  await nodes[0].rest.call('POST', '/links/run-0/mirrors:promote', {
    mirror_topic_names: [topic],
    accept: ['SOURCE_WRITES'],
  })
  const isDown = (count: number) => async () => {
    for (const { replicas } of await placement(site)) strictEqual(replicas.length, count)
  }
  await eventually(isDown(3), LONG)
  await brokers[0]?.reassign(
    topic,
    (await placement(site)).map(({ replicas }) => replicas.slice(0, 2)),
  )
  await eventually(isDown(2), LONG)
  await new Promise(resolve => setTimeout(resolve, 2000))
  return await addReplicas(site)
}

async function measureReplays(source: KafkaCluster, client: ClusterClient, backlog: Backlog): Promise<void> {
  for (const kind of ['tail', 'full'].filter(each => (values.only ?? each) === each)) {
    const own = new Opened()
    try {
      console.log(kind === 'tail' ? `Limit of ${values.limit} MB` : 'Full copy')
      const cluster = await own.add(
        KafkaCluster.start({ version, properties: { 'broker.session.timeout.ms': '30000' } }),
      )
      const properties = {
        'lockstep.secret.key.file': await writeSecretKey(own),
        ...(kind === 'tail' && { 'lockstep.log.local.max.bytes': String(Number(values.limit) * 1e6) }),
      }
      const folder = await mkdtemp(joinPath(tmpdir(), 'lockstep-bench-profile-'))
      await own.add(Promise.resolve({ close: () => rm(folder, { recursive: true }) }))
      const env = values.profile ? { NODE_OPTIONS: `--cpu-prof --cpu-prof-dir=${folder}` } : {}
      const node = await own.add(startJoinedNode(cluster, { properties, env, deadlineMs: LONG.timeoutMs }))
      const broker = await own.add(ClusterClient.connect(cluster.bootstrap))
      await eventually(() => node.rest.call('GET', '/links'))
      const topic = await mirrorTopic(node, source, { topic: backlog.topic, run: 0 })
      await copyRate({
        backlog,
        ends: () => broker.replicaEnds(topic, partitions),
        pids: [],
        failure: () => node.output,
      })

      // The measurement reads a topic from its start, so each needs its own.
      const liveMirror = async (live: string) => {
        await client.createTopic(live, 1)
        const mirror = await mirrorTopic(node, source, { topic: live, run: live })
        const readers = [{ bootstrap: cluster.bootstrap, topic: mirror, replicasOf: 1 }]
        const plan = { topic: live, partitions: 1, recordsPerSecond: 100, seconds: 8, readers }
        return async () => {
          const [{ p50 = Number.NaN, p99 = Number.NaN } = {}] = await measureLatencies(source.bootstrap, plan)
          return `p50 ${p50.toFixed(0)} ms, p99 ${p99.toFixed(0)} ms`
        }
      }
      const [alone, crowded] = [await liveMirror(`${kind}-alone`), await liveMirror(`${kind}-crowded`)]
      console.log(`  live mirror alone      ${await alone()}`)
      const now = () => ({ us: Number(process.hrtime.bigint() / 1000n), cpuSeconds: cpuSecondsOf(node.pid ?? 0) })
      const began = now()
      // The second half could lie in the tail.
      const endOffset = backlogRecords(backlog) / partitions / 2
      const plan = { bootstrap: node.bootstrap, topic, partitions, endOffset, clients: Number(values.replay) }
      const [latency, bytes] = await whileReplaying(plan, crowded)
      const ended = now()
      const cost = ((ended.cpuSeconds - began.cpuSeconds) * 1e9) / bytes
      console.log(`  during the replay      ${latency}`)
      console.log(
        `  replay                 ${(bytes / (ended.us - began.us)).toFixed(0)} MB/s, ${cost.toFixed(2)} CPU s/GB`,
      )
      if (!values.profile) continue
      await node.stop()
      for (const { where, share } of await topSelfTimes(folder, [{ beganUs: began.us, endedUs: ended.us }]))
        console.log(`    ${(100 * share).toFixed(1).padStart(5)}%  ${where}`)
    } finally {
      await own.close()
    }
  }
}
