/**
 * The CPU time and the latency of live traffic: small batches over many partitions, beside an untuned MirrorMaker 2.
 *
 * `npm run bench -- live [CASE...] [--mode client|standalone|joined] [--rate N] [--quiet PARTITIONS] [--runs N]
 * [--seconds N] [--no-mirror-maker] [--profile]`
 *
 * The cases are `plain`, `lz4`, `distant`, `peak` and `quiet`. `--mode`, `--rate` and `--quiet` are repeatable.
 */
import { ok } from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import type { LockstepNode } from '../test/support/lockstep-process.ts'
import { Opened } from '../test/support/opened.ts'
import { compilerSecondsOf, preferCompilers } from './live/compilers.ts'
import { awaitTopics, type Copier, LiveSite, MODES, type Mode, type Sample } from './live/live-site.ts'
import { type Stretch, topSelfTimes } from './mirror/profile.ts'

const WORKLOADS = {
  plain: { codec: 'none', isDistant: false, rates: ['200', '2000', '20000'] },
  lz4: { codec: 'lz4', isDistant: false, rates: ['2000'] },
  distant: { codec: 'none', isDistant: true, rates: ['2000'] },
}
const CASES = [...Object.keys(WORKLOADS), 'peak', 'quiet']
const { values, positionals } = parseArgs({
  allowPositionals: true,
  allowNegative: true,
  options: {
    mode: { type: 'string', multiple: true, default: [...MODES] },
    rate: { type: 'string', multiple: true },
    quiet: { type: 'string', multiple: true, default: ['3000', '10000'] },
    runs: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '10' },
    'mirror-maker': { type: 'boolean', default: true },
    profile: { type: 'boolean', default: false },
  },
})
const cases = positionals.length > 0 ? positionals : CASES
// A joined node stays registered as a broker, so that mode comes last.
const modes = MODES.filter(mode => values.mode.includes(mode))
ok(
  cases.every(name => CASES.includes(name)),
  `the cases are ${CASES.join(', ')}`,
)
ok(modes.length === values.mode.length, `the modes are ${MODES.join(', ')}`)
const workloads = Object.entries(WORKLOADS).filter(([name]) => cases.includes(name))
const [runs, seconds] = [Number(values.runs), Number(values.seconds)]
const SPREAD = { topics: 50, partitions: 10 }
const WARM_UP_RATE = 5000
/** A copier is warm when its CPU time has not fallen by more than this share in two periods. */
const LEVEL_SHARE = 0.07
/** The share of a core that all JVMs together may still spend on compiling when copiers are compared. */
const COMPILING_SHARE_MAX = 0.12
const SETTLE_SECONDS = 4
const PEAK_RATE_MIN = 30_000
const PEAK_RATE_STEP = 15_000
const SUSTAINED_SHARE = 0.95
const BUSY_RATE = 100
const PROFILE_ROWS = 20

const opened = new Opened()
const ofMirrorMaker = new Map<string, Sample[]>()
const stretches = new Map<string, Stretch>()
try {
  const site = await LiveSite.start(opened)
  console.log(`Medians and ranges of ${runs} runs of ${seconds} s. CPU time is a percentage of one core.`)
  if (values['mirror-maker']) await measureMirrorMaker(site)
  for (const mode of cases.some(name => name !== 'quiet') ? modes : []) await withNode(site, mode, measureWorkloads)
  for (const mode of cases.includes('quiet') ? modes : []) {
    if (mode !== 'standalone') await site.replaceDestination()
    await withNode(site, mode, measureQuiet)
  }
} finally {
  await opened.close()
}

async function measureMirrorMaker(site: LiveSite): Promise<void> {
  for (const [name, workload] of workloads) {
    const plan = { ...SPREAD, prefix: `maker-${name}` }
    await site.createTopics(plan)
    const maker = await site.startMirrorMaker(plan.prefix, workload)
    const copier = { pid: maker.pid, bootstrap: site.destination.bootstrap, leader: site.destination.bootstrap }
    await site.startLoad(copier, plan, workload.codec)
    await warmUp(site, copier, WARM_UP_RATE, COMPILING_SHARE_MAX)
    for (const rate of values.rate ?? workload.rates) {
      const samples = await measure(site, copier, Number(rate))
      ofMirrorMaker.set(`${name} ${rate}`, samples)
      console.log(`${name}, ${rate}/s, MirrorMaker: ${textOf(samples)}`)
    }
    await site.load.stop()
    await maker.close()
  }
}

async function withNode(site: LiveSite, mode: Mode, work: typeof measureQuiet): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-bench-profile-'))
  const env = values.profile ? { NODE_OPTIONS: `--cpu-prof --cpu-prof-dir=${folder}` } : {}
  const node = await site.startNode(mode, env)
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
  for (const [index, [name, { codec, isDistant, rates }]] of workloads.entries()) {
    const plan = { ...SPREAD, prefix: `${mode}-${name}` }
    await site.createTopics(plan)
    await site.link(node, name, { prefixes: [plan.prefix], isDistant })
    await site.startLoad(copier, plan, codec)
    if (index === 0) await warmUp(site, copier, WARM_UP_RATE, COMPILING_SHARE_MAX)
    for (const rate of values.rate ?? rates) {
      const samples = await measure(site, copier, Number(rate), `${name}, ${rate}/s`)
      console.log(
        `${name}, ${rate}/s, ${mode}: ${textOf(samples)}${ratiosOf(samples, ofMirrorMaker.get(`${name} ${rate}`))}`,
      )
    }
    await site.load.stop()
    await node.rest.call('DELETE', `/links/${name}?force=true`)
  }
  if (cases.includes('peak')) await measurePeak(site, mode, node)
}

/** Raises the rate until the copy falls behind, or the producer and the source do. */
async function measurePeak(site: LiveSite, mode: Mode, node: LockstepNode): Promise<void> {
  const copier = site.copierOf(mode, node)
  const plan = { ...SPREAD, prefix: `${mode}-peak` }
  await site.createTopics(plan)
  await site.link(node, 'peak', { prefixes: [plan.prefix], isDistant: false })
  await site.startLoad(copier, plan)
  if (workloads.length === 0) await warmUp(site, copier, WARM_UP_RATE)
  for (let [rate, isSustained] = [PEAK_RATE_MIN, true]; isSustained; rate += PEAK_RATE_STEP) {
    await site.load.setRate(rate)
    await site.sample(copier, SETTLE_SECONDS)
    const sample = await site.sample(copier, seconds)
    const [sent, received] = [sample.sent / seconds, sample.received / seconds]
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
  await site.link(node, 'quiet', { prefixes, isDistant: false })
  await site.startLoad(copier, busy)
  await warmUp(site, copier, WARM_UP_RATE)
  let [count, alone] = [0, 0]
  for (const total of [0, ...values.quiet.map(Number)]) {
    if (total > count) {
      const plan = { prefix: `quiet${total}`, topics: (total - count) / 100, partitions: 100, together: 10 }
      await site.createTopics(plan)
      prefixes.push(plan.prefix)
      await site.link(node, 'quiet', { prefixes, isDistant: false })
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
  for (let [level, least] = [0, Number.POSITIVE_INFINITY]; level < 2; ) {
    const compiledBefore = compilerSecondsOf(pids)
    const sample = await site.sample(copier, seconds)
    const isCompiling = compilerSecondsOf(pids) - compiledBefore > compilingShareMax * seconds
    const isFalling = sample.copier < (1 - LEVEL_SHARE) * least
    level = isCompiling || isFalling || sample.received < 0.9 * sample.sent ? 0 : level + 1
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
  const received = samples.reduce((sum, sample) => sum + sample.received, 0) / (runs * seconds)
  if (received < SUSTAINED_SHARE * rate) console.log(`The next line has only ${received.toFixed(0)} records a second.`)
  return samples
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
  return `${rangeOf(samples, 'copier')}% + broker ${rangeOf(samples, 'broker')}%, p99 ${rangeOf(samples, 'p99Ms')} ms`
}

function ratiosOf(samples: readonly Sample[], ofMaker: readonly Sample[] | undefined): string {
  if (!ofMaker) return ''
  const ratio = (...keys: (keyof Sample)[]): string => {
    const sumOf = (of: readonly Sample[]): number => keys.reduce((sum, key) => sum + medianOf(of, key), 0)
    return (sumOf(samples) / sumOf(ofMaker)).toFixed(2)
  }
  return `; of MirrorMaker's: CPU ${ratio('copier')}, with broker ${ratio('copier', 'broker')}, p99 ${ratio('p99Ms')}`
}
