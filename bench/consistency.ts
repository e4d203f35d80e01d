/**
 * The cost of a consistency set under many transactions: the age of its cut, the node's CPU time, and the latency of a
 * topic outside the set. One link runs without and with the set in turns.
 *
 * `npm run bench -- consistency [--mode standalone|joined] [--rate N] [--producers N] [--no-offsets] [--runs N]
 * [--seconds N] [--warm-up SECONDS] [--java] [--profile]`
 */
import { ok, strictEqual } from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import type { LinkData } from '../src/rest/schemas/links.ts'
import { eventually } from '../test/support/eventually.ts'
import type { LockstepNode } from '../test/support/lockstep-process.ts'
import { Opened } from '../test/support/opened.ts'
import { DirectLoad, SOURCE_PROPERTIES } from './consistency/direct-load.ts'
import { preferCompilers } from './live/compilers.ts'
import { startJavaLoad } from './live/live-load.ts'
import { awaitTopics, LiveSite, type Sample } from './live/live-site.ts'
import { type Stretch, topSelfTimes } from './mirror/profile.ts'

interface Phase extends Sample, Stretch {
  /** Transactions a second. */
  readonly rate: number
}

const { values } = parseArgs({
  allowNegative: true,
  options: {
    mode: { type: 'string', default: 'standalone' },
    rate: { type: 'string', default: '1000' },
    producers: { type: 'string', default: '50' },
    offsets: { type: 'boolean', default: true },
    runs: { type: 'string', default: '4' },
    // One full garbage collection takes as much CPU time as the set does in 10 seconds.
    seconds: { type: 'string', default: '60' },
    'warm-up': { type: 'string', default: '90' },
    java: { type: 'boolean', default: false },
    profile: { type: 'boolean', default: false },
  },
})
const { mode } = values
ok(mode === 'standalone' || mode === 'joined', 'the modes are standalone and joined')
const [runs, seconds] = [Number(values.runs), Number(values.seconds)]
const LINK = 'transactions'
const INSIDE = { prefix: 'inside', topics: 20, partitions: 10 }
const OUTSIDE = { prefix: 'outside', topics: 1, partitions: 4 }
const OUTSIDE_RATE = 100
const GROUPS = values.offsets ? ['inside'] : []
const SETS = JSON.stringify({ sets: [{ name: 'inside', topics: ['inside-*'], groups: GROUPS }] })
/** On two cores, the source's many threads would starve the single thread of the node. */
const FEW_THREADS = { 'num.io.threads': '2', 'num.network.threads': '1', 'group.coordinator.threads': '1' }
/** A leader notes batches for 10 seconds after the removal of a set, and V8 compiles code again after either change. */
const SETTLE_MS = 15_000
const POLL_MS = 125
const POLLS = 160
const WAIT = { timeoutMs: 180_000, intervalMs: 200 }

const opened = new Opened()
const folder = await mkdtemp(join(tmpdir(), 'lockstep-bench-profile-'))
try {
  const site = await LiveSite.start(opened, { ...FEW_THREADS, ...(!values.java && SOURCE_PROPERTIES) })
  const env = values.profile ? { NODE_OPTIONS: `--cpu-prof --cpu-prof-dir=${folder}` } : {}
  const [node] = await Promise.all([
    site.startNode(mode, { env }),
    site.createTopics(INSIDE),
    site.createTopics(OUTSIDE),
  ])
  const copier = site.copierOf(mode, node)
  await useSet(site, node, false)
  await awaitTopics(copier.leader, INSIDE)
  await site.startLoad([copier], OUTSIDE)
  await site.load.setRate(OUTSIDE_RATE)
  const commits = await startTransactions(site.source.cluster.bootstrap)
  await eventually(async () => ok((await commits()) > 0, 'no transaction has committed'), WAIT)
  preferCompilers(site.processesWith([copier]))
  await Promise.all([useSet(site, node, true), pause(1000 * Number(values['warm-up']))])

  const rounds: { readonly off: Phase; readonly on: Phase }[] = []
  const ages: number[] = []
  const phase = async (hasSet: boolean): Promise<Phase> => {
    await useSet(site, node, hasSet)
    const measured = await measure(commits, async () => (await site.sample([copier], seconds))[0])
    // Polling costs the node CPU time, so it has a period of its own.
    if (hasSet) ages.push(...(await cutAges(node)))
    console.log(`${hasSet ? 'with' : 'without'} the set: ${textOf(measured)}`)
    return measured
  }
  // The order alternates, so that a machine that speeds up or slows down favours neither side.
  while (rounds.length < runs)
    rounds.push(
      rounds.length % 2 === 0
        ? { on: await phase(true), off: await phase(false) }
        : { off: await phase(false), on: await phase(true) },
    )

  const both = (key: keyof Phase): string =>
    `${rangeOf(rounds.map(({ on }) => on[key]))} with the set, ${rangeOf(rounds.map(({ off }) => off[key]))} without`
  const ratio = (of: (phase: Phase) => number): string =>
    rangeOf(
      rounds.map(({ on, off }) => of(on) / of(off)),
      2,
    )
  const lacking = ages.filter(age => age === Infinity).length
  console.log(`\n${mode}, ${values.offsets ? 'with' : 'without'} offset commits. Medians and ranges of ${runs} rounds.`)
  console.log(`Transactions a second, of ${values.rate} offered: ${both('rate')}`)
  console.log(
    `Age of the cut in ms (target: 2000 at p99): p50 ${quantile(ages, 0.5)}, p99 ${quantile(ages, 0.99)}, ` +
      `highest ${quantile(ages, 1)}. Of ${ages.length} samples, ${lacking} were not CONSISTENT.`,
  )
  console.log(`The node's percentage of one core: ${both('copier')}`)
  console.log(
    `Its CPU time with the set to that without (target: 1.25): ${ratio(({ copier }) => copier)}, ` +
      `per transaction ${ratio(({ copier, rate }) => copier / rate)}`,
  )
  console.log(`Latency outside the set in ms: p50 ${both('p50Ms')}; p99 ${both('p99Ms')}`)
  if (values.profile) {
    await node.stop()
    const stretches = rounds.map(({ on }) => on)
    for (const { where, share } of await topSelfTimes(folder, stretches))
      console.log(`${(100 * share).toFixed(1).padStart(6)}% ${where}`)
  }
} finally {
  await opened.close()
  await rm(folder, { recursive: true, force: true })
}

/** Resolves to a function that returns the number of commits so far. */
async function startTransactions(bootstrap: string): Promise<() => Promise<number>> {
  const [producers, rate] = [Number(values.producers), Number(values.rate)]
  if (!values.java) {
    const direct = await opened.add(DirectLoad.start({ ...INSIDE, bootstrap, producers, rate, group: GROUPS[0] }))
    return () => direct.commits()
  }
  const args = [bootstrap, INSIDE.prefix, INSIDE.topics, INSIDE.partitions, producers, rate, ...GROUPS].map(String)
  const load = await opened.add(startJavaLoad(join(import.meta.dirname, 'consistency/TransactionLoad.java'), args))
  await load.call()
  preferCompilers([load.pid])
  return async () => Number(await load.call())
}

/** The link syncs the group in both phases. */
async function useSet(site: LiveSite, node: LockstepNode, hasSet: boolean): Promise<void> {
  const groupFilters = [{ name: '*', patternType: 'LITERAL', filterType: 'INCLUDE' }]
  const configs = {
    'consumer.offset.sync.enable': 'true',
    'consumer.offset.group.filters': JSON.stringify({ groupFilters }),
    'mirror.consistency.sets': hasSet ? SETS : '',
  }
  await site.link(node, LINK, { prefixes: [INSIDE.prefix, OUTSIDE.prefix], line: 'distant', configs })
  await eventually(async () => {
    const set = await describeSet(node)
    strictEqual(set?.state, hasSet ? 'CONSISTENT' : undefined, set?.reason ?? 'the set has not changed')
  }, WAIT)
  await pause(SETTLE_MS)
}

async function describeSet(node: LockstepNode): Promise<NonNullable<LinkData['consistency_sets']>[number] | undefined> {
  return ((await node.rest.call('GET', `/links/${LINK}`)) as LinkData).consistency_sets?.[0]
}

async function measure(commits: () => Promise<number>, sample: () => Promise<Sample>): Promise<Phase> {
  const nowUs = (): number => Number(process.hrtime.bigint() / 1000n)
  const [before, beganUs] = [await commits(), nowUs()]
  const sampled = await sample()
  const [after, endedUs] = [await commits(), nowUs()]
  return { ...sampled, beganUs, endedUs, rate: (1e6 * (after - before)) / (endedUs - beganUs) }
}

/** A request does not wait for the one before, because that would leave out the times at which the node is slow. */
async function cutAges(node: LockstepNode): Promise<number[]> {
  const sample = async (_: unknown, index: number): Promise<number> => {
    await pause(index * POLL_MS)
    const set = await describeSet(node)
    return (set?.state === 'CONSISTENT' ? set.cut_age_ms : null) ?? Infinity
  }
  return await Promise.all(Array.from({ length: POLLS }, sample))
}

function quantile(all: readonly number[], share: number): number {
  return all.toSorted((a, b) => a - b)[Math.min(all.length - 1, Math.floor(share * all.length))] ?? Number.NaN
}

function rangeOf(all: readonly number[], digits = 0): string {
  const [median, least, most] = [0.5, 0, 1].map(share => quantile(all, share).toFixed(digits))
  return `${median} (${least}–${most})`
}

function textOf({ rate, copier, broker, p50Ms, p99Ms, sent, received }: Phase): string {
  const cpu = `${copier.toFixed(1)}% + broker ${broker.toFixed(1)}%`
  return `${rate.toFixed(0)}/s, ${cpu}; outside it, p50 ${p50Ms} ms and p99 ${p99Ms} ms for ${received} of ${sent} records`
}
