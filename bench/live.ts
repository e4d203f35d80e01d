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
import { awaitTopics, type Copier, LiveSite, MODES, type Mode, type Sample } from './live/live-site.ts'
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
/** V8 optimizes the code of a round only after many rounds, and compacts the heap about 100 s after a start. */
const UPTIME_MS_MIN = 130_000
const SETTLE_SECONDS = 4
const PEAK_RATE_MIN = 30_000
const PEAK_RATE_STEP = 15_000
const SUSTAINED_SHARE = 0.95
const BUSY_RATE = 100
const PROFILE_ROWS = 20

const root = values.root === undefined ? (await installedPackage()).root : resolve(values.root)
const [inspectorPort = 0] = await freePorts(1)
const opened = new Opened()
const ofMirrorMaker = new Map<string, Sample[]>()
/** When each copier began its first warm-up. */
const warmingSinceMs = new Map<number, number>()
const stretches = new Map<string, Stretch>()
try {
  const site = await LiveSite.start(opened)
  console.log(`Medians and ranges of ${runs} runs of ${seconds} s. CPU time is a percentage of one core.`)
  for (const line of values.floor ? lines : []) await measureFloor(site, line)
  for (const line of values['mirror-maker'] ? lines : []) await measureMirrorMaker(site, line)
  for (const mode of cases.some(name => name !== 'quiet') ? modes : []) await withNode(site, mode, measureWorkloads)
  for (const mode of cases.includes('quiet') ? modes : []) {
    if (mode !== 'standalone') await site.replaceDestination()
    await withNode(site, mode, measureQuiet)
  }
} finally {
  await opened.close()
}

async function measureMirrorMaker(site: LiveSite, line: LineName): Promise<void> {
  for (const [codec, ofCodec] of Map.groupBy(workloads, workload => workload.codec)) {
    const plan = { ...SPREAD, prefix: `maker-${line}-${codec}` }
    await site.createTopics(plan)
    const maker = await site.startMirrorMaker(plan.prefix, { line, codec })
    const copier = { pid: maker.pid, bootstrap: site.destination.bootstrap, leader: site.destination.bootstrap }
    for (const workload of ofCodec) {
      const name = `${line}, ${workload.name}`
      const samples = await measureWorkload(site, copier, { plan, workload, warms: true })
      ofMirrorMaker.set(name, samples)
      console.log(`${name}, MirrorMaker: ${textOf(samples)}`)
    }
    await maker.close()
  }
}

/** The floor serves no consumer, so the load reads the source. */
async function measureFloor(site: LiveSite, line: LineName): Promise<void> {
  const plan = { ...SPREAD, prefix: `floor-${line}` }
  await site.createTopics(plan)
  const cwd = await mkdtemp(join(tmpdir(), 'lockstep-bench-floor-'))
  const args = [join(import.meta.dirname, 'live/floor.ts'), plan.prefix, JSON.stringify(site.source.lines[line])]
  const floor = await startProcess(process.execPath, args, { cwd })
  const { bootstrap } = site.source.cluster
  try {
    for (const workload of workloads) {
      const samples = await measureWorkload(
        site,
        { pid: floor.pid, bootstrap, leader: bootstrap },
        { plan, workload, warms: false },
      )
      console.log(`${line}, ${workload.name}, floor: ${rangeOf(samples, 'copier')}%`)
    }
  } finally {
    if (!floor.alive()) console.error(floor.output())
    await floor.kill()
    await rm(cwd, { recursive: true })
  }
}

async function measureWorkload(
  site: LiveSite,
  copier: Copier,
  { plan, workload, warms }: { plan: ManyPartitionsPlan; workload: Workload; warms: boolean },
): Promise<Sample[]> {
  await site.startLoad(copier, plan, workload)
  if (warms) await warmUp(site, copier, Math.max(WARM_UP_RATE, workload.rate), COMPILING_SHARE_MAX)
  const samples = await measure(site, copier, workload.rate, `${plan.prefix}, ${workload.name}`)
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

async function measureWorkloads(site: LiveSite, mode: Mode, node: LockstepNode): Promise<void> {
  const copier = site.copierOf(mode, node)
  for (const line of lines) {
    const plan = { ...SPREAD, prefix: `${mode}-${line}` }
    await site.createTopics(plan)
    await site.link(node, line, { prefixes: [plan.prefix], line })
    for (const workload of workloads) {
      const name = `${line}, ${workload.name}`
      const warms = workload === workloads[0]
      const [mib, samples] = await peakWhile(node.pid, () => measureWorkload(site, copier, { plan, workload, warms }))
      console.log(`${name}, ${mode}: ${textOf(samples)}, ${mib} MiB${ratiosOf(samples, ofMirrorMaker.get(name))}`)
    }
    if (line === lines.at(-1)) await countAllocations(site, copier, plan)
    await node.rest.call('DELETE', `/links/${line}?force=true`)
  }
  if (cases.includes('peak')) await measurePeak(site, mode, node)
}

async function countAllocations(site: LiveSite, copier: Copier, plan: ManyPartitionsPlan): Promise<void> {
  const workload = workloads.find(({ name }) => name === 'records')
  if (!workload) return
  await site.startLoad(copier, plan, workload)
  await site.load.setRate(workload.rate)
  await site.sample(copier, SETTLE_SECONDS)
  const { promises, bytes } = await allocationsAt(inspectorPort, seconds / 2)
  const perRecord = (count: number): string => (count / workload.rate).toFixed(1)
  console.log(`${plan.prefix}, for each record: ${perRecord(promises)} promises, ${perRecord(bytes / 1000)} KB`)
  await site.load.stop()
}

/** Raises the rate until the copy falls behind, or the producer and the source do. */
async function measurePeak(site: LiveSite, mode: Mode, node: LockstepNode): Promise<void> {
  const copier = site.copierOf(mode, node)
  const plan = { ...SPREAD, prefix: `${mode}-peak` }
  await site.createTopics(plan)
  await site.link(node, 'peak', { prefixes: [plan.prefix], line: 'near' })
  await site.startLoad(copier, plan)
  if (lines.length === 0) await warmUp(site, copier, WARM_UP_RATE)
  for (let [rate, isSustained] = [PEAK_RATE_MIN, true]; isSustained; rate += PEAK_RATE_STEP) {
    await site.load.setRate(rate)
    await site.sample(copier, SETTLE_SECONDS)
    const sample = await site.sample(copier, seconds)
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
  await site.startLoad(copier, busy)
  await warmUp(site, copier, WARM_UP_RATE)
  let [count, alone] = [0, 0]
  for (const total of [0, ...values.quiet.map(Number)]) {
    if (total > count) {
      const plan = { prefix: `quiet${total}`, topics: (total - count) / 100, partitions: 100, together: 10 }
      await site.createTopics(plan)
      prefixes.push(plan.prefix)
      await site.link(node, 'quiet', { prefixes, line: 'near' })
      await awaitTopics(copier.leader, plan)
      await warmUp(site, copier, BUSY_RATE)
    }
    count = total
    const working = await measure(site, copier, BUSY_RATE, `${total} quiet partitions`)
    const resting = await measure(site, copier, 0, `${total} partitions at rest`)
    const cost = medianOf(working, 'copier') - medianOf(resting, 'copier')
    if (total === 0) alone = cost
    console.log(
      `1 busy partition beside ${total} quiet ones, ${mode}: ${textOf(working)}; at rest ${rangeOf(resting, 'copier')}%; ` +
        `cost ${cost.toFixed(1)}%, ${(cost / alone).toFixed(2)} times that alone`,
    )
  }
  await site.load.stop()
}

async function warmUp(site: LiveSite, copier: Copier, rate: number, compilingShareMax = Infinity): Promise<void> {
  const pids = site.processesWith(copier)
  preferCompilers(pids)
  await site.load.setRate(rate)
  const sinceMs = warmingSinceMs.get(copier.pid) ?? performance.now()
  warmingSinceMs.set(copier.pid, sinceMs)
  for (let [level, least] = [0, Number.POSITIVE_INFINITY]; level < 2 || performance.now() - sinceMs < UPTIME_MS_MIN;) {
    const compiledBefore = compilerSecondsOf(pids)
    const sample = await site.sample(copier, WARM_UP_SECONDS)
    const isCompiling = compilerSecondsOf(pids) - compiledBefore > compilingShareMax * WARM_UP_SECONDS
    const isFalling = sample.copier < (1 - LEVEL_SHARE) * least
    level = isCompiling || isFalling || sample.received < 0.9 * sample.expected ? 0 : level + 1
    if (sample.received > 0) least = Math.min(least, sample.copier)
  }
}

async function measure(site: LiveSite, copier: Copier, rate: number, profiledAs?: string): Promise<Sample[]> {
  await site.load.setRate(rate)
  await site.sample(copier, SETTLE_SECONDS)
  const nowUs = (): number => Number(process.hrtime.bigint() / 1000n)
  const beganUs = nowUs()
  const samples: Sample[] = []
  while (samples.length < runs) samples.push(await site.sample(copier, seconds))
  if (profiledAs) stretches.set(profiledAs, { beganUs, endedUs: nowUs() })
  const received = samples.reduce((sum, sample) => sum + copied(sample), 0) / (runs * seconds)
  if (received < SUSTAINED_SHARE * rate) console.log(`The next line has only ${received.toFixed(0)} records a second.`)
  return samples
}

/** An estimate from the partitions that the consumer reads. */
function copied({ sent, expected, received }: Sample): number {
  return (sent * received) / Math.max(1, expected)
}

function medianOf(samples: readonly Sample[], key: keyof Sample): number {
  return samples.map(sample => sample[key]).sort((a, b) => a - b)[Math.floor(samples.length / 2)] ?? Number.NaN
}

function rangeOf(samples: readonly Sample[], key: keyof Sample): string {
  const all = samples.map(sample => sample[key])
  const text = (value: number): string => value.toFixed(key.endsWith('Ms') ? 0 : 1)
  return `${text(medianOf(samples, key))} (${text(Math.min(...all))}–${text(Math.max(...all))})`
}

function textOf(samples: readonly Sample[]): string {
  return `${rangeOf(samples, 'copier')}% + broker ${rangeOf(samples, 'broker')}%, p99 ${rangeOf(samples, 'p99Ms')} ms, ${medianOf(samples, 'idle').toFixed(0)}% idle`
}

function ratiosOf(samples: readonly Sample[], ofMaker: readonly Sample[] | undefined): string {
  if (!ofMaker) return ''
  const ratio = (key: keyof Sample): string => (medianOf(samples, key) / medianOf(ofMaker, key)).toFixed(2)
  return `; of MirrorMaker's: CPU ${ratio('copier')}, broker ${ratio('broker')}, p99 ${ratio('p99Ms')}`
}
