/** What the endurance run measures, and by how much each value may rise. Needs Linux. */
import { ok } from 'node:assert/strict'
import { readdir, readFile, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { cpuSecondsOf } from '../../../bench/mirror/copy-rate.ts'
import { eventually } from '../eventually.ts'
import type { LockstepNode } from '../lockstep-process.ts'
import type { Tolerance } from './level-off.ts'
import { LEDGER } from './load.ts'
import { internalTopics, type Site } from './site.ts'

/** Times have wide tolerances, because they depend on what else the machine runs. */
export const TOLERANCES = {
  'heap MiB': { share: 0.03, amount: 1 },
  'buffers MiB': { share: 0.1, amount: 4 },
  'RSS MiB': { share: 0.1, amount: 10 },
  // The first minutes of a process leave between 190 and 330 MiB, whatever it has to load.
  'early RSS MiB': { share: 0.5, amount: 10 },
  descriptors: { share: 0.05, amount: 10 },
  'metric series': { share: 0, amount: 10 },
  'idle CPU %': { share: 0.3, amount: 1 },
  'data KiB': { share: 0.15, amount: 256 },
  files: { share: 0.15, amount: 50 },
  'start-up s': { share: 1, amount: 5 },
  'start-up CPU s': { share: 0.3, amount: 0.5 },
  KiB: { share: 0.25, amount: 64 },
} satisfies Record<string, Tolerance>

export interface Sample {
  /** A node or a topic. */
  readonly subject: string
  readonly measure: keyof typeof TOLERANCES
  readonly value: number
}

const NODE_NAMES = ['lasting node', 'restarted node'] as const
const IDLE_SECONDS = 20
const MIB = 1024 * 1024

const samplesOf = (subject: string, values: Partial<Record<Sample['measure'], number>>): Sample[] =>
  Object.entries(values).map(([measure, value]) => ({ subject, measure: measure as Sample['measure'], value }))

function pidOf({ pid, rest }: LockstepNode): number {
  ok(pid !== undefined, `the node at ${rest.origin} has exited`)
  return pid
}

/** Stops the second node, or kills it, and measures its next start until it is ready. */
export async function sampleRestart({ nodes: [, node] }: Site, how: 'stop' | 'kill'): Promise<Sample[]> {
  pidOf(node)
  await node[how]()
  const beganMs = performance.now()
  await node.start()
  const seconds = (performance.now() - beganMs) / 1000
  return samplesOf(NODE_NAMES[1], { 'start-up s': seconds, 'start-up CPU s': cpuSecondsOf(pidOf(node)) })
}

/** The load must have stopped. */
export async function sampleIdleSite(site: Site): Promise<Sample[]> {
  const samples = await Promise.all(site.nodes.map((node, index) => sampleNode(site, node, NODE_NAMES[index] ?? '')))
  for (const topic of await internalTopics(site)) {
    const isSegment = (path: string) => path.startsWith(`${topic}-`) && path.endsWith('.log')
    samples.push(samplesOf(topic, { KiB: (await sizeOf(site.here.dataDirectory, isSegment))['data KiB'] }))
  }
  return samples.flat()
}

async function sampleNode({ mode, folder }: Site, node: LockstepNode, name: string): Promise<Sample[]> {
  const pid = pidOf(node)
  const [cpuBefore, beganMs] = [cpuSecondsOf(pid), performance.now()]
  await delay(IDLE_SECONDS * 1000)
  const idleShare = (cpuSecondsOf(pid) - cpuBefore) / ((performance.now() - beganMs) / 1000)
  const metrics = String((await node.rest.request('GET', '/metrics')).body)
  const { heapUsed, external, rss } = await memoryAfterCollection(pid, folder)
  return samplesOf(name, {
    'heap MiB': heapUsed / MIB,
    'buffers MiB': external / MIB,
    [name === NODE_NAMES[0] ? 'RSS MiB' : 'early RSS MiB']: rss / MIB,
    descriptors: (await readdir(`/proc/${pid}/fd`)).length,
    'metric series': metrics.split('\n').filter(line => line.startsWith('lockstep_')).length,
    'idle CPU %': idleShare * 100,
    ...(mode === 'joined' && (await sizeOf(node.dataDirectory, path => !path.startsWith(`${LEDGER}-`)))),
  })
}

async function memoryAfterCollection(pid: number, folder: string): Promise<NodeJS.MemoryUsage> {
  const file = join(folder, `${pid}.json`)
  process.kill(pid, 'SIGUSR2')
  const usage = await eventually(async () => JSON.parse(await readFile(file, 'utf8')))
  await rm(file)
  return usage
}

/** Counts the files whose relative path is selected. Retention and compaction delete files meanwhile. */
async function sizeOf(
  directory: string,
  isSelected: (path: string) => boolean,
): Promise<{ 'data KiB': number; files: number }> {
  const paths = (await eventually(() => readdir(directory, { recursive: true }))).filter(isSelected)
  const found = await Promise.all(paths.map(path => stat(join(directory, path)).catch(() => undefined)))
  const sizes = found.flatMap(entry => (entry?.isFile() ? [entry.size] : []))
  return { 'data KiB': sizes.reduce((sum, size) => sum + size, 0) / 1024, files: sizes.length }
}
