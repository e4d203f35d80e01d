/**
 * The CPU time and the latency of live traffic: small batches over many partitions, beside an untuned MirrorMaker 2.
 *
 * `npm run bench -- live [CASE...] [--mode client|standalone|joined] [--traffic records|batches|lz4] [--rate N]
 * [--quiet PARTITIONS] [--runs N] [--seconds N] [--no-mirror-maker] [--no-floor] [--root CHECKOUT] [--profile]`
 *
 * The cases are `distant` and `tls`, which are the default, and `near`, `peak` and `quiet`. `--mode`, `--traffic` and
 * `--quiet` are repeatable. Without `--root`, the node runs from the installed package.
 */
import { ok } from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { startProcess } from '../test/support/child-process.ts'
import { freePorts } from '../test/support/free-port.ts'
import { peakWhile } from '../test/support/hostile/node-memory.ts'
import { installedPackage } from '../test/support/installed-package.ts'
import type { LockstepNode } from '../test/support/lockstep-process.ts'
import { Opened } from '../test/support/opened.ts'
import type { ManyPartitionsPlan } from '../test/support/scenarios/many-partitions.ts'
import { allocationsAt } from './live/allocations.ts'
import { compilerSecondsOf, preferCompilers } from './live/compilers.ts'
import { SINGLE_RECORDS, type Traffic } from './live/live-load.ts'
import { awaitTopics, type Copier, deleteTopics, LiveSite, MODES, type Mode, type Sample } from './live/live-site.ts'
import type { LineName } from './live/live-source.ts'
import { type Stretch, topSelfTimes } from './mirror/profile.ts'

const TRAFFIC: Readonly<Record<string, Traffic & { readonly rate: number }>> = {
  records: { ...SINGLE_RECORDS, rate: 2000 },
  batches: { codec: 'none', recordBytes: 1000, batchRecords: 16, rate: 8000 },
  lz4: { ...SINGLE_RECORDS, codec: 'lz4', rate: 2000 },
}
const LINES: readonly LineName[] = ['distant', 'tls', 'near']
const CASES = [...LINES, 'peak', 'quiet']
const { values, positionals } = parseArgs({
  allowPositionals: true,
  allowNegative: true,
  options: {
    mode: { type: 'string', multiple: true, default: [...MODES] },
    traffic: { type: 'string', multiple: true, default: ['records', 'batches'] },
    rate: { type: 'string' },
    root: { type: 'string' },
    floor: { type: 'boolean', default: true },
    quiet: { type: 'string', multiple: true, default: ['3000', '10000'] },
    runs: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '20' },
    'mirror-maker': { type: 'boolean', default: true },
    profile: { type: 'boolean', default: false },
  },
})
const cases = positionals.length > 0 ? positionals : ['distant', 'tls']
// A joined node stays registered as a broker, so that mode comes last.
const modes = MODES.filter(mode => values.mode.includes(mode))
ok(
  cases.every(name => CASES.includes(name)),
  `the cases are ${CASES.join(', ')}`,
)
ok(modes.length === values.mode.length, `the modes are ${MODES.join(', ')}`)
const lines = LINES.filter(line => cases.includes(line))
const workloads = Object.entries(TRAFFIC).flatMap(([name, traffic]) =>
  values.traffic.includes(name) ? { ...traffic, name, rate: Number(values.rate ?? traffic.rate) } : [],
)
ok(workloads.length === values.traffic.length, `the kinds of traffic are ${Object.keys(TRAFFIC).join(', ')}`)
type Workload = (typeof workloads)[number]
const [runs, seconds] = [Number(values.runs), Number(values.seconds)]
const SPREAD = { topics: 50, partitions: 10 }
const WARM_UP_RATE = 5000
/** A copier is warm when its CPU time has not fallen by more than this share in two periods. */
const LEVEL_SHARE = 0.07
/** The share of a core that all JVMs together may still spend on compiling when copiers are compared. */
const COMPILING_SHARE_MAX = 0.12
const WARM_UP_SECONDS = 10
/** V8 optimizes the code of a round after 150 s. It also compacts the heap about then, and compiles some code again. */
const UPTIME_MS_MIN = 200_000
const SETTLE_SECONDS = 4
const PEAK_RATE_MIN = 30_000
const PEAK_RATE_STEP = 15_000
const SUSTAINED_SHARE = 0.95
const BUSY_RATE = 100
const PROFILE_ROWS = 20

const root = values.root === undefined ? (await installedPackage()).root : resolve(values.root)
const [inspectorPort = 0] = await freePorts(1)
const opened = new Opened()
/** When each copier began its first warm-up. */
const warmingSinceMs = new Map<number, number>()
const stretches = new Map<string, Stretch>()
try {
  const site = await LiveSite.start(opened)
  console.log(`Medians and ranges of ${runs} runs of ${seconds} s. CPU time is a percentage of one core.`)
  for (const line of lines)
    for (const [codec, ofCodec] of Map.groupBy(workloads, workload => workload.codec))
      await compareCopiers(site, line, codec, ofCodec)
  for (const [name, work] of Object.entries({ peak: measurePeak, quiet: measureQuiet }))
    for (const mode of cases.includes(name) ? modes : []) {
      await site.replaceUsedDestination()
      await withNode(site, mode, work)
    }
} finally {
  await opened.close()
}

/** What a copier is compared on. */
interface Comparison {
  readonly line: LineName
  readonly plan: ManyPartitionsPlan
  readonly workloads: readonly Workload[]
  readonly maker: Copier | undefined
}

/**
 * MirrorMaker copies the same records at the same time as each other copier. The speed of a shared machine can change by
 * half within minutes, so only such runs give a ratio.
 */
async function compareCopiers(
  site: LiveSite,
  line: LineName,
  codec: string,
  workloads: readonly Workload[],
): Promise<void> {
  const plan = { ...SPREAD, prefix: `live-${line}-${codec}` }
  await site.replaceUsedDestination()
  await site.createTopics(plan)
  const maker = values['mirror-maker'] ? await site.startMirrorMaker(plan.prefix, { line, codec }) : undefined
  const comparison = { line, plan, workloads, maker }
  for (const mode of modes) await withNode(site, mode, (...of) => measureNode(...of, comparison))
  if (values.floor) await measureFloor(site, comparison)
  await maker?.close()
}

/** The floor serves no consumer, so the load reads the source. */
async function measureFloor(site: LiveSite, comparison: Comparison): Promise<void> {
  const { line, plan, workloads } = comparison
  const cwd = await mkdtemp(join(tmpdir(), 'lockstep-bench-floor-'))
  const args = [join(import.meta.dirname, 'live/floor.ts'), plan.prefix, JSON.stringify(site.source.lines[line])]
  const floor = await startProcess(process.execPath, args, { cwd })
  const { bootstrap } = site.source.cluster
  // Its few functions are compiled within seconds.
  warmingSinceMs.set(floor.pid, Number.NEGATIVE_INFINITY)
  try {
    for (const workload of workloads) {
      const copier = { pid: floor.pid, bootstrap, leader: bootstrap }
      const [own = [], ofMaker] = await measureWorkload(site, copier, comparison, workload)
      const ratio = ofMaker ? `; of MirrorMaker's: ${ratioOf(own, ofMaker, 'copier')}` : ''
      console.log(`${line}, ${workload.name}, floor: ${rangeOf(own, 'copier')}%${ratio}`)
    }
  } finally {
    if (!floor.alive()) console.error(floor.output())
    await floor.kill()
    await rm(cwd, { recursive: true })
  }
}

/** Resolves to the runs of the copier, and then those of MirrorMaker. */
async function measureWorkload(
  site: LiveSite,
  copier: Copier,
  { plan, maker }: Comparison,
  workload: Workload,
): Promise<Sample[][]> {
  const copiers = maker ? [copier, maker] : [copier]
  await site.startLoad(copiers, plan, workload)
  await warmUp(site, copiers, workload.rate, COMPILING_SHARE_MAX)
  const samples = await measure(site, copiers, workload.rate, `${plan.prefix}, ${workload.name}`)
  await site.load.stop()
  return samples
}

async function withNode(site: LiveSite, mode: Mode, work: typeof measureQuiet): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-bench-profile-'))
  const profiler = values.profile ? `--cpu-prof --cpu-prof-dir=${folder}` : ''
  const node = await site.startNode(mode, {
    root,
    env: { NODE_OPTIONS: `--inspect=127.0.0.1:${inspectorPort} ${profiler}` },
  })
  stretches.clear()
  await work(site, mode, node)
  await node.stop()
  for (const [name, stretch] of values.profile ? stretches : []) {
    console.log(`Profile of ${name}, ${mode}:`)
    for (const { where, share } of (await topSelfTimes(folder, [stretch])).slice(0, PROFILE_ROWS))
      console.log(`${(100 * share).toFixed(1).padStart(6)}% ${where}`)
  }
  await node.close()
  await rm(folder, { recursive: true })
}

async function measureNode(site: LiveSite, mode: Mode, node: LockstepNode, comparison: Comparison): Promise<void> {
  const { line, plan, workloads } = comparison
  const copier = site.copierOf(mode, node)
  await site.link(node, line, { prefixes: [plan.prefix], line, configs: { 'mirror.start.offset.spec': 'latest' } })
  for (const workload of workloads) {
    const name = `${line}, ${workload.name}, ${mode}`
    const [mib, [own = [], ofMaker]] = await peakWhile(node.pid, () =>
      measureWorkload(site, copier, comparison, workload),
    )
    console.log(`${name}: ${textOf(own)}, ${mib} MiB`)
    if (ofMaker) console.log(`  MirrorMaker: ${textOf(ofMaker)}\n  Ratios: ${ratiosOf(own, ofMaker)}`)
  }
  if (line === lines.at(-1)) await countAllocations(site, copier, comparison)
  await node.rest.call('DELETE', `/links/${line}?force=true`)
  if (mode !== 'standalone') await deleteTopics(site.destination.bootstrap, plan.prefix)
}

async function countAllocations(site: LiveSite, copier: Copier, { plan, workloads }: Comparison): Promise<void> {
  const workload = workloads.find(({ name }) => name === 'records')
  if (!workload) return
  await site.startLoad([copier], plan, workload)
  await site.load.setRate(workload.rate)
  await site.sample([copier], SETTLE_SECONDS)
  const { promises, bytes } = await allocationsAt(inspectorPort, seconds / 2)
  const perRecord = (count: number): string => (count / workload.rate).toFixed(1)
  console.log(`  For each single record: ${perRecord(promises)} promises, ${perRecord(bytes / 1000)} KB`)
  await site.load.stop()
}

/** Raises the rate until the copy falls behind, or the producer and the source do. */
async function measurePeak(site: LiveSite, mode: Mode, node: LockstepNode): Promise<void> {
  const copier = site.copierOf(mode, node)
  const plan = { ...SPREAD, prefix: `${mode}-peak` }
  await site.createTopics(plan)
  await site.link(node, 'peak', { prefixes: [plan.prefix], line: 'near' })
  await site.startLoad([copier], plan)
  await warmUp(site, [copier], WARM_UP_RATE)
  for (let [rate, isSustained] = [PEAK_RATE_MIN, true]; isSustained; rate += PEAK_RATE_STEP) {
    await site.load.setRate(rate)
    await site.sample([copier], SETTLE_SECONDS)
    const [sample] = await site.sample([copier], seconds)
    const [sent, received] = [sample.sent / seconds, copied(sample) / seconds]
    isSustained = received >= SUSTAINED_SHARE * rate
    const counts = `${sent.toFixed(0)} sent and ${received.toFixed(0)} received a second`
    console.log(`peak, ${rate}/s, ${mode}: ${textOf([sample])}, ${counts}`)
  }
  await site.load.stop()
}

/** One busy partition, alone and then beside more and more quiet ones. Its cost is what the node takes beyond rest. */
async function measureQuiet(site: LiveSite, mode: Mode, node: LockstepNode): Promise<void> {
  const copier = site.copierOf(mode, node)
  const busy = { prefix: `${mode}-busy`, topics: 1, partitions: 1 }
  const prefixes = [busy.prefix]
  await site.createTopics(busy)
  await site.link(node, 'quiet', { prefixes, line: 'near' })
  await site.startLoad([copier], busy)
  await warmUp(site, [copier], WARM_UP_RATE)
  let [count, alone] = [0, 0]
  for (const total of [0, ...values.quiet.map(Number)]) {
    if (total > count) {
      const plan = { prefix: `quiet${total}`, topics: (total - count) / 100, partitions: 100, together: 10 }
      await site.createTopics(plan)
      prefixes.push(plan.prefix)
      await site.link(node, 'quiet', { prefixes, line: 'near' })
      await awaitTopics(copier.leader, plan)
      await warmUp(site, [copier], BUSY_RATE)
    }
    count = total
    const [working = []] = await measure(site, [copier], BUSY_RATE, `${total} quiet partitions`)
    const [resting = []] = await measure(site, [copier], 0, `${total} partitions at rest`)
    const cost = medianOf(working, 'copier') - medianOf(resting, 'copier')
    if (total === 0) alone = cost
    console.log(
      `1 busy partition beside ${total} quiet ones, ${mode}: ${textOf(working)}; at rest ${rangeOf(resting, 'copier')}%; ` +
        `cost ${cost.toFixed(1)}%, ${(cost / alone).toFixed(2)} times that alone`,
    )
  }
  await site.load.stop()
}

async function warmUp(
  site: LiveSite,
  copiers: readonly Copier[],
  rate: number,
  compilingShareMax = Infinity,
): Promise<void> {
  const pids = site.processesWith(copiers)
  preferCompilers(pids)
  await site.load.setRate(rate)
  const sinceMs = Math.max(...copiers.map(({ pid }) => warmingSinceMs.getOrInsert(pid, performance.now())))
  const least = copiers.map(() => Number.POSITIVE_INFINITY)
  for (let level = 0; level < 2 || performance.now() - sinceMs < UPTIME_MS_MIN;) {
    const compiledBefore = compilerSecondsOf(pids)
    const samples = await site.sample(copiers, WARM_UP_SECONDS)
    level = compilerSecondsOf(pids) - compiledBefore > compilingShareMax * WARM_UP_SECONDS ? 0 : level + 1
    for (const [index, { copier, received, expected }] of samples.entries()) {
      const before = least[index] ?? Number.POSITIVE_INFINITY
      if (copier < (1 - LEVEL_SHARE) * before || received < 0.9 * expected) level = 0
      if (received > 0) least[index] = Math.min(before, copier)
    }
  }
}

/** Resolves to the runs of each copier. */
async function measure(
  site: LiveSite,
  copiers: readonly Copier[],
  rate: number,
  profiledAs: string,
): Promise<Sample[][]> {
  await site.load.setRate(rate)
  await site.sample(copiers, SETTLE_SECONDS)
  const nowUs = (): number => Number(process.hrtime.bigint() / 1000n)
  const beganUs = nowUs()
  const byRun: (readonly Sample[])[] = []
  while (byRun.length < runs) byRun.push(await site.sample(copiers, seconds))
  stretches.set(profiledAs, { beganUs, endedUs: nowUs() })
  const byCopier = copiers.map((_, index) => byRun.flatMap(samples => samples[index] ?? []))
  for (const samples of byCopier) {
    const received = samples.reduce((sum, sample) => sum + copied(sample), 0) / (runs * seconds)
    if (received < SUSTAINED_SHARE * rate) console.log(`A copy has only ${received.toFixed(0)} records a second.`)
  }
  return byCopier
}

/** An estimate from the partitions that the consumer reads. */
function copied({ sent, expected, received }: Sample): number {
  return (sent * received) / Math.max(1, expected)
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? Number.NaN
}

function medianOf(samples: readonly Sample[], key: keyof Sample): number {
  return median(samples.map(sample => sample[key]))
}

function withRange(values: readonly number[], digits: number): string {
  const [least, most] = [Math.min(...values), Math.max(...values)]
  return `${median(values).toFixed(digits)} (${least.toFixed(digits)}–${most.toFixed(digits)})`
}

function rangeOf(samples: readonly Sample[], key: keyof Sample): string {
  const values = samples.map(sample => sample[key])
  return withRange(values, key.endsWith('Ms') ? 0 : 1)
}

function textOf(samples: readonly Sample[]): string {
  const latency = `p50 ${rangeOf(samples, 'p50Ms')} ms, p99 ${rangeOf(samples, 'p99Ms')} ms`
  return `${rangeOf(samples, 'copier')}% + broker ${rangeOf(samples, 'broker')}%, ${latency}, ${medianOf(samples, 'idle').toFixed(0)}% idle`
}

/** Each run has its own ratio. */
function ratioOf(samples: readonly Sample[], ofMaker: readonly Sample[], key: keyof Sample): string {
  const ratios = samples.map((sample, run) => sample[key] / (ofMaker[run]?.[key] ?? Number.NaN))
  return withRange(ratios, 2)
}

function ratiosOf(samples: readonly Sample[], ofMaker: readonly Sample[]): string {
  const ratio = (key: keyof Sample): string => ratioOf(samples, ofMaker, key)
  return `CPU ${ratio('copier')}, broker ${ratio('broker')}, p50 ${ratio('p50Ms')}, p99 ${ratio('p99Ms')}`
}
