/**
 * Times auto-create, promote and failover of many topics beside the floor: Kafka's AdminClient making the same
 * creations, reassignments and config changes in batches. A time ends when the new leaders serve all partitions.
 *
 * `npm run bench -- operations [--mode joined|standalone] [--topics N] [--partitions PER_TOPIC] [--groups N] [--rtt MS]
 * [--idle SECONDS] [--together] [--no-floor] [--profile FOLDER] [--recovery]`
 *
 * `--recovery` compares idle CPU time and a failover with and without recovery points, instead of the floor.
 */

import { deepStrictEqual, ok, partialDeepStrictEqual, strictEqual } from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { loadavg } from 'node:os'
import { setTimeout as pause } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { fenceConfigs } from '../src/adapters/destination/joined/fence-values.ts'
import { eventually } from '../test/support/eventually.ts'
import { peakWhile } from '../test/support/hostile/node-memory.ts'
import { JavaDriver } from '../test/support/java/driver.ts'
import { quickJvm } from '../test/support/kafka/class-archive.ts'
import { KafkaCluster } from '../test/support/kafka/cluster.ts'
import { startJoinedNode } from '../test/support/kafka/joined-node.ts'
import { LockstepNode } from '../test/support/lockstep-process.ts'
import { Opened } from '../test/support/opened.ts'
import { startDistantSource } from '../test/support/scenarios/distant-source.ts'
import { ManyPartitions } from '../test/support/scenarios/many-partitions.ts'
import { cpuSecondsOf } from './mirror/copy-rate.ts'
import { type Stretch, topSelfTimes } from './mirror/profile.ts'

const { values } = parseArgs({
  allowNegative: true,
  options: {
    mode: { type: 'string', default: 'joined' },
    topics: { type: 'string', default: '1000' },
    partitions: { type: 'string', default: '1' },
    groups: { type: 'string', default: '1000' },
    rtt: { type: 'string', default: '50' },
    idle: { type: 'string', default: '30' },
    together: { type: 'boolean', default: false },
    recovery: { type: 'boolean', default: false },
    floor: { type: 'boolean', default: true },
    profile: { type: 'string' },
  },
})
ok(values.mode === 'joined' || values.mode === 'standalone', '--mode must be joined or standalone')
const plan = { prefix: 'many', topics: Number(values.topics), partitions: Number(values.partitions) }
const groups = Number(values.groups)
const half = Math.floor(plan.topics / 2)
const PAIRS = 4
const ROUNDS = 20
const ROUND_MS = 1500
/** The default of `consumer.offset.sync.ms`. */
const SYNC_MS = 30_000
const NODE_ID = 1001
const POLL = {
  timeoutMs: 60_000 + 20 * plan.topics * plan.partitions,
  intervalMs: Math.max(100, (plan.topics * plan.partitions) / 10),
}
const ALL = [{ name: '*', patternType: 'LITERAL', filterType: 'INCLUDE' }]

interface Fixture {
  readonly source: Awaited<ReturnType<typeof startDistantSource>>
  readonly host: KafkaCluster | undefined
  readonly node: LockstepNode
  readonly java: JavaDriver
}

const stretches = new Map<string, Stretch>()
const opened = new Opened()
try {
  console.log(`${JSON.stringify(values)}, load average ${loadavg()[0]?.toFixed(1)}`)
  const fixture = await start()
  const [peakMib] = await peakWhile(fixture.node.pid, () => measureLockstep(fixture))
  report('peak RSS of the node', `${peakMib} MiB`)
  await fixture.node.stop()
  if (values.profile !== undefined) await printProfile(values.profile)
  if (values.floor && !values.recovery) await measureFloor(fixture)
} finally {
  await opened.close()
}

async function start(): Promise<Fixture> {
  const version = '4.3.1'
  const properties = { 'broker.session.timeout.ms': '60000', 'log.retention.ms': '-1' }
  // A broker with 10,000 partitions does not fit in the heap that the tests use.
  const jvmArguments = ['-Xms2g', '-Xmx2g', ...quickJvm, '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn']
  const source = await startDistantSource(
    opened,
    { roundTripMs: Number(values.rtt), bytesPerSecond: 125e6 },
    { properties, jvmArguments },
  )
  const [host] = await Promise.all([
    values.mode === 'joined'
      ? opened.add(KafkaCluster.start({ version, brokers: { combined: 1, more: 1 }, properties, jvmArguments }))
      : undefined,
    fillSource(source.cluster.bootstrap),
  ])
  const env = values.profile === undefined ? {} : { NODE_OPTIONS: `--cpu-prof --cpu-prof-dir=${values.profile}` }
  const node = await opened.add(host ? startJoinedNode(host, { env, nodeId: NODE_ID }) : LockstepNode.start({ env }))
  return { source, host, node, java: await opened.add(JavaDriver.start({ version })) }
}

async function fillSource(bootstrap: string): Promise<void> {
  const client = await opened.add(ManyPartitions.connect(bootstrap, plan))
  await client.create()
  await eventually(() => client.ends(), POLL)
  await client.produce(5)
  await eventually(() => client.commit(groups, 3), POLL)
}

async function measureLockstep({ source, host, node, java }: Fixture): Promise<void> {
  const { rest, pid = 0 } = node
  const { bootstrap } = host ?? node
  const topics = namesOf(plan.prefix)
  const rows = async (method: string, path: string, body?: object): Promise<Record<string, unknown>[]> =>
    ((await rest.call(method, `/links/far${path}`, body)) as { data: Record<string, unknown>[] }).data
  const listed = (path: string, count: number): Promise<void> =>
    eventually(async () => strictEqual((await rows('GET', path)).length, count), POLL)
  const enable = (name: string): Promise<unknown> => rest.call('PUT', `/links/far/configs/${name}`, { value: 'true' })
  const stop = async (action: string, from: number, to: number): Promise<void> => {
    const names = topics.slice(from, to)
    const results = await rows('POST', `/mirrors:${action}`, {
      mirror_topic_names: names,
      together: values.together,
      accept: ['SOURCE_WRITES'],
    })
    deepStrictEqual(results.flatMap(({ error_message }) => error_message ?? []).slice(0, 3), [])
    // Polling the whole list would take a large share of the node's CPU time.
    await eventually(
      async () =>
        partialDeepStrictEqual(await rest.call('GET', `/links/far/mirrors/${names.at(-1)}`), {
          mirror_status: 'STOPPED',
        }),
      { ...POLL, intervalMs: 50 },
    )
    await listed('/mirrors?mirror_status=STOPPED', to)
    await served(java, { bootstrap, topics: names, formerLeader: NODE_ID })
  }
  const configs = [
    { name: 'bootstrap.servers', value: source.bootstrap },
    { name: 'auto.create.mirror.topics.filters', value: JSON.stringify({ topicFilters: ALL }) },
    { name: 'consumer.offset.group.filters', value: JSON.stringify({ groupFilters: ALL }) },
  ]
  await served(java, { bootstrap, topics: [] })
  await eventually(() => rest.call('POST', '/links?link_name=far', { source_cluster_id: source.clusterId, configs }))
  await timed('auto-create', pid, async () => {
    await enable('auto.create.mirror.topics.enable')
    await listed('/mirrors', plan.topics)
    await served(java, { bootstrap, topics })
  })
  const mirrors = await opened.add(ManyPartitions.connect(node.bootstrap, plan))
  await timed('catch-up', pid, () =>
    eventually(async () => ok((await mirrors.ends()).values().every(end => end === 5n)), POLL),
  )
  await timed('first offset sync', pid, async () => {
    await enable('consumer.offset.sync.enable')
    await listed('/groups', groups)
  })
  await timed('settling', pid, () => pause(Number(values.idle) * 1000))
  await timed('idle', pid, () => pause(Number(values.idle) * 1000))
  if (values.recovery) return await measureRecovery({ source, node }, (from, to) => stop('failover', from, to))
  await timed('promote', pid, () => stop('promote', 0, half))
  source.cluster.node(1).freeze()
  await timed('failover', pid, () => stop('failover', half, plan.topics))
  source.cluster.node(1).thaw()
}

/**
 * Three failovers: a tenth of the topics warms up, and the others are halved. A paused mirror in each of the first two
 * requests rewinds all their groups. The third is the control.
 */
async function measureRecovery(
  { source, node: { rest, pid = 0 } }: Pick<Fixture, 'source' | 'node'>,
  failOver: (from: number, to: number) => Promise<void>,
): Promise<void> {
  const limit = (value: string): Promise<unknown> =>
    rest.call('PUT', '/links/far/configs/consumer.offset.rewind.max.ms', { value })
  const warm = Math.floor(plan.topics / 10)
  const middle = Math.floor((warm + plan.topics) / 2)
  const paused = namesOf(plan.prefix).slice(warm - 1, warm + 1)
  // An idle link has one round per sync. One full garbage collection costs more than that, so a period has many.
  const msPerRound = async (hasPoints: boolean): Promise<number> => {
    await limit(hasPoints ? '900000' : '0')
    await pause(5000)
    const before = cpuSecondsOf(pid)
    for (let round = 0; round < ROUNDS; round++) {
      await rest.call('POST', '/links/far/tasks/ConsumerOffsetSync:run')
      await pause(ROUND_MS)
    }
    const seconds = cpuSecondsOf(pid) - before
    const link = (await rest.call('GET', '/links/far')) as { recovery_point?: { age_ms: number | null } }
    strictEqual((link.recovery_point?.age_ms ?? Infinity) < 2 * ROUND_MS, hasPoints)
    return (1000 * seconds) / ROUNDS
  }
  for (let pair = 0; pair < PAIRS; pair++) {
    const [off, on] = [await msPerRound(false), await msPerRound(true)]
    const points = ((100 * (on - off)) / SYNC_MS).toFixed(2)
    report(
      'CPU time per sync',
      `${off.toFixed(0)} ms without points, ${on.toFixed(0)} ms with them: ${points} points of idle CPU`,
    )
  }
  await rest.call('POST', '/links/far/mirrors:pause', { mirror_topic_names: paused })
  const client = await opened.add(ManyPartitions.connect(source.cluster.bootstrap, plan))
  await client.produce(1)
  await eventually(() => client.commit(groups, 5), POLL)
  const groupsAt = async (offset: number): Promise<number> => {
    const { data } = (await rest.call('GET', '/links/far/groups')) as { data: { synced_offset: number | null }[] }
    return data.filter(row => row.synced_offset === offset).length
  }
  await eventually(async () => ok((await groupsAt(5)) >= groups * 0.99), POLL)
  await pause(5000)
  source.cluster.node(1).freeze()
  await failOver(0, warm)
  await timed('failover with rewinds', pid, () => failOver(warm, middle))
  ok((await groupsAt(3)) >= groups * 0.54, 'the groups were not rewound')
  await limit('0')
  await timed('failover without points', pid, () => failOver(middle, plan.topics))
  source.cluster.node(1).thaw()
}

/** In joined mode, broker 2 takes the place of the node. A standalone node is compared with a single Kafka broker. */
async function measureFloor({ source, host, java }: Fixture): Promise<void> {
  const { bootstrap } = host ?? source.cluster
  const all = { bootstrap, topics: namesOf('floor'), partitions: plan.partitions }
  const some = { ...all, topics: all.topics.slice(0, half) }
  await timed('floor of creating', undefined, async () => {
    const configs = Object.fromEntries(host ? fenceConfigs : [])
    await java.call('admin-batch', { ...all, action: 'create', replicas: host ? [2, 1] : [1], configs })
    await served(java, all)
  })
  await timed('floor of stopping', undefined, async () => {
    if (host) await java.call('admin-batch', { ...some, action: 'reassign', replicas: [1] })
    const configs = { 'max.message.bytes': '1048588', 'retention.ms': '604800000' }
    await java.call('admin-batch', { ...some, action: 'configure', configs })
    await served(java, { ...some, formerLeader: 2 })
  })
  for (const [name, floor] of Object.entries({ 'auto-create': 'creating', promote: 'stopping', failover: 'stopping' }))
    report(`${name} / floor`, `${(secondsOf(name) / secondsOf(`floor of ${floor}`)).toFixed(1)}×`)
}

function served(
  java: JavaDriver,
  of: { bootstrap: string; topics: readonly string[]; formerLeader?: number },
): Promise<void> {
  const args = { ...of, action: 'check-served', partitions: plan.partitions }
  return eventually(async () => ok(await java.call('admin-batch', args)), POLL)
}

async function timed(name: string, pid: number | undefined, work: () => Promise<unknown>): Promise<void> {
  const nowUs = (): number => Number(process.hrtime.bigint() / 1000n)
  const cpuBefore = pid ? cpuSecondsOf(pid) : 0
  const beganUs = nowUs()
  await work()
  stretches.set(name, { beganUs, endedUs: nowUs() })
  const cpu = pid ? `, node CPU ${((100 * (cpuSecondsOf(pid) - cpuBefore)) / secondsOf(name)).toFixed(1)}%` : ''
  report(name, `${secondsOf(name).toFixed(1)} s${cpu}`)
}

async function printProfile(folder: string): Promise<void> {
  writeFileSync(`${folder}/stretches.json`, JSON.stringify(Object.fromEntries(stretches)))
  for (const [name, stretch] of stretches) {
    console.log(`Profile of ${name}:`)
    for (const { where, share } of (await topSelfTimes(folder, [stretch])).slice(0, 12))
      console.log(`${(100 * share).toFixed(1).padStart(6)}% ${where}`)
  }
}

function namesOf(prefix: string): string[] {
  return Array.from({ length: plan.topics }, (_, index) => `${prefix}-${index}`)
}

function secondsOf(name: string): number {
  const { beganUs = 0, endedUs = 0 } = stretches.get(name) ?? {}
  return (endedUs - beganUs) / 1e6
}

function report(name: string, result: string): void {
  console.log(`${name.padEnd(24)} ${result}`)
}
