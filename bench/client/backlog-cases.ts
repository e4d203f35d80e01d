/** The cases that copy a backlog: on loopback beside MirrorMaker 2, and over a line with latency. */
import type { Line } from '../../test/support/hostile/slow-line.ts'
import { type Backlog, type BacklogSize, fillTopic } from '../mirror/backlog.ts'
import { type CopyRate, copyRate } from '../mirror/copy-rate.ts'
import type { Source } from '../mirror/lockstep-side.ts'
import { MirrorMaker } from '../mirror/mirror-maker.ts'
import { assertSameRecords } from './same-records.ts'
import { deleteTopics, type Result, type Site } from './site.ts'

/** As ratios to MirrorMaker 2. */
const TARGETS = {
  plain: { efficiency: 4, throughput: 1.5 },
  compressed: { efficiency: 2, throughput: 1.2 },
} as const
const BROKER_CPU_MAX = 2
const LINE_SHARE_MIN = 0.8

export async function besideMirrorMaker(site: Site, size: BacklogSize, isCompared: boolean): Promise<Result[]> {
  const backlog = await fillTopic(site.source.client, site.unique('backlog'), size)
  const own = await copyWithLockstep(site, backlog, site.near)
  const other = isCompared ? await copyWithMirrorMaker(site, backlog, size) : undefined
  await deleteTopics(site.source.client, [backlog.topic])
  if (!other) return [['Lockstep', rateText(own)]]
  const efficiency = costsOf(other).copier / costsOf(own).copier
  const brokerCpu = costsOf(own).brokers / costsOf(other).brokers
  const least = TARGETS[size.compression === 'none' ? 'plain' : 'compressed']
  const throughput = own.megabytesPerSecond / other.megabytesPerSecond
  return [
    ['Lockstep', rateText(own)],
    ['MirrorMaker 2', rateText(other)],
    ['Bytes per CPU second', `${efficiency.toFixed(1)} ×`, `≥ ${least.efficiency} ×`, efficiency >= least.efficiency],
    ['Throughput', `${throughput.toFixed(1)} ×`, `≥ ${least.throughput} ×`, throughput >= least.throughput],
    ['Broker CPU', `${brokerCpu.toFixed(1)} ×`, `≤ ${BROKER_CPU_MAX} ×`, brokerCpu <= BROKER_CPU_MAX],
  ]
}

export async function overLine(site: Site, size: BacklogSize, line: Line): Promise<Result[]> {
  const backlog = await fillTopic(site.source.client, site.unique('backlog'), size)
  const { megabytesPerSecond } = await copyWithLockstep(site, backlog, site.source)
  await deleteTopics(site.source.client, [backlog.topic])
  const share = (megabytesPerSecond * 1e6) / line.bytesPerSecond
  const result = `${Math.round(100 * share)}%, ${megabytesPerSecond.toFixed(0)} MB/s`
  return [['Share of the line', result, `≥ ${100 * LINE_SHARE_MIN}%`, share >= LINE_SHARE_MIN]]
}

async function copyWithLockstep(site: Site, backlog: Backlog, source: Source): Promise<CopyRate> {
  const { mirror, rate } = await site.withNode(async node => {
    const mirror = await site.mirror(node, backlog.topic, source)
    const rate = await watch(site, { ...backlog, topic: mirror }, node)
    site.profile('the copy', rate)
    return { mirror, rate }
  })
  await assertSameRecords(site, { ...backlog, mirror })
  await deleteTopics(site.destination.client, [mirror])
  return rate
}

async function copyWithMirrorMaker(site: Site, backlog: Backlog, { compression }: BacklogSize): Promise<CopyRate> {
  // A worker with the group and the topics of a killed one would wait for it to return.
  const name = site.unique('mirror-maker')
  const properties = {
    'target.producer.compression.type': compression ?? 'none',
    'target.group.id': name,
    'target.config.storage.topic': `${name}-configs`,
    'target.offset.storage.topic': `${name}-offsets`,
    'target.status.storage.topic': `${name}-status`,
    'offset.storage.partitions': '1',
    'status.storage.partitions': '1',
  }
  const ends = { source: site.near.bootstrap, target: site.bootstrap }
  const copier = await MirrorMaker.start({
    ...ends,
    topics: [backlog.topic],
    replicas: site.brokers.length,
    properties,
  })
  const rate = await watch(site, backlog, copier).finally(() => copier.close())
  await deleteTopics(site.destination.client, [backlog.topic])
  return rate
}

function watch(
  site: Site,
  backlog: Backlog,
  copier: { readonly pid: number | undefined; readonly output: string },
): Promise<CopyRate> {
  return copyRate({
    backlog,
    ends: () => site.endOffsets(backlog.topic, backlog.partitions),
    pids: [copier.pid ?? 0, ...site.destination.cluster.brokers.map(({ pid }) => pid ?? 0)],
    failure: () => copier.output,
    pollMs: 25,
  })
}

/** In CPU seconds per GB. */
function costsOf({ cpuSecondsByProcess, bytes }: CopyRate): { copier: number; brokers: number } {
  const [copier = Number.NaN, ...brokers] = cpuSecondsByProcess.map(seconds => (seconds * 1e9) / bytes)
  return { copier, brokers: brokers.reduce((sum, cost) => sum + cost, 0) }
}

const rateText = (rate: CopyRate): string =>
  `${rate.megabytesPerSecond.toFixed(0)} MB/s, ${costsOf(rate).copier.toFixed(1)} CPU s/GB, ` +
  `broker ${costsOf(rate).brokers.toFixed(1)}`
