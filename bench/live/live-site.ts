/** The clusters of the live benchmark, the copiers that take turns between them, and one measurement. */
import { strictEqual } from 'node:assert/strict'
import { cpus } from 'node:os'
import { setTimeout as pause } from 'node:timers/promises'
import { eventually } from '../../test/support/eventually.ts'
import { KafkaCluster } from '../../test/support/kafka/cluster.ts'
import { startJoinedNode } from '../../test/support/kafka/joined-node.ts'
import { LockstepNode, type LockstepOptions } from '../../test/support/lockstep-process.ts'
import type { Opened } from '../../test/support/opened.ts'
import { ManyPartitions, type ManyPartitionsPlan } from '../../test/support/scenarios/many-partitions.ts'
import { writeSecretKey } from '../../test/support/security/secret-key-file.ts'
import { cpuSecondsOf } from '../mirror/copy-rate.ts'
import { MirrorMaker } from '../mirror/mirror-maker.ts'
import { type LiveLoad, type LoadReport, openLiveLoad, SINGLE_RECORDS, type Traffic } from './live-load.ts'
import { type LineName, type LiveSource, startLiveSource } from './live-source.ts'

export const MODES = ['client', 'standalone', 'joined'] as const
export type Mode = (typeof MODES)[number]

export interface Copier {
  readonly pid: number
  /** Where consumers read the copy. */
  readonly bootstrap: string
  /** The broker or node that leads its partitions. */
  readonly leader: string
}

/** CPU times are percentages of one core. */
export interface Sample extends LoadReport {
  readonly copier: number
  /** 0 for a standalone node, which serves the consumer itself. */
  readonly broker: number
  /** The percentage of all cores that no process used. */
  readonly idle: number
}

/** The tests' brokers run without the optimizing compiler. */
const BROKERS = {
  version: '4.3.1' as const,
  jvmArguments: ['-Xms3g', '-Xmx3g', '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn'],
  properties: { 'broker.session.timeout.ms': '60000', 'log.retention.ms': '-1' },
}
/** What the backlog benchmarks tune is left at MirrorMaker's default. */
const UNTUNED = Object.fromEntries(
  [
    ...['batch.size', 'linger.ms', 'send.buffer.bytes'].map(name => `target.producer.${name}`),
    ...['max.poll.records', 'receive.buffer.bytes'].map(name => `source.consumer.${name}`),
    'offset.lag.max',
  ].map(name => [name, undefined]),
)
const POLL = { timeoutMs: 300_000, intervalMs: 1000 }

export class LiveSite {
  readonly source: LiveSource
  destination: KafkaCluster
  readonly load: LiveLoad
  readonly #opened: Opened
  readonly #created = new Set<string>()

  private constructor(opened: Opened, [source, destination, load]: [LiveSource, KafkaCluster, LiveLoad]) {
    this.#opened = opened
    this.source = source
    this.destination = destination
    this.load = load
  }

  static async start(opened: Opened, ofSource: Record<string, string> = {}): Promise<LiveSite> {
    const properties = { ...BROKERS.properties, ...ofSource }
    const starts = [
      startLiveSource(opened, { ...BROKERS, properties }),
      opened.add(KafkaCluster.start(BROKERS)),
      opened.add(openLiveLoad()),
    ] as const
    await Promise.allSettled(starts)
    return new LiveSite(opened, await Promise.all(starts))
  }

  /** A broker has an open file for each partition, so one cannot keep the copies of all modes. */
  async replaceDestination(): Promise<void> {
    await this.destination.close()
    this.destination = await this.#opened.add(KafkaCluster.start(BROKERS))
  }

  /** Creates them at the source, unless an earlier case has. */
  async createTopics(plan: ManyPartitionsPlan): Promise<void> {
    if (this.#created.has(plan.prefix)) return
    this.#created.add(plan.prefix)
    const client = await ManyPartitions.connect(this.source.cluster.bootstrap, plan)
    await client.create()
    await client.close()
    await awaitTopics(this.source.cluster.bootstrap, plan)
  }

  async startNode(mode: Mode, options: Pick<LockstepOptions, 'env' | 'root'> = {}): Promise<LockstepNode> {
    const { destination } = this
    if (mode === 'standalone') return await this.#opened.add(LockstepNode.start(options))
    const key = { 'lockstep.secret.key.file': await writeSecretKey(this.#opened) }
    if (mode === 'joined') return await this.#opened.add(startJoinedNode(destination, { ...options, properties: key }))
    // A joined node needs the default name of the status topic.
    const status = { 'lockstep.client.status.topic': '__lockstep_client_status' }
    const properties = { ...key, ...status, 'destination.bootstrap.servers': destination.bootstrap }
    return await this.#opened.add(LockstepNode.start({ ...options, clusterId: destination.clusterId, properties }))
  }

  copierOf(mode: Mode, node: LockstepNode): Copier {
    const addressOf = (isNode: boolean): string => (isNode ? node : this.destination).bootstrap
    return { pid: node.pid ?? 0, bootstrap: addressOf(mode === 'standalone'), leader: addressOf(mode !== 'client') }
  }

  /** The copier, the brokers and the load. */
  processesWith({ pid }: Copier): number[] {
    return [pid, this.load.pid, ...[this.source.cluster, this.destination].map(cluster => cluster.node(1).pid ?? 0)]
  }

  /** Creates a link that mirrors the topics with these prefixes, or adds the prefixes to that link. */
  async link(
    node: LockstepNode,
    name: string,
    of: { prefixes: readonly string[]; line: LineName; configs?: Record<string, string> },
  ): Promise<void> {
    const topicFilters = of.prefixes.map(prefix => ({
      name: `${prefix}-`,
      patternType: 'PREFIXED',
      filterType: 'INCLUDE',
    }))
    const configs = Object.entries({
      ...this.source.lines[of.line],
      'auto.create.mirror.topics.enable': 'true',
      'auto.create.mirror.topics.filters': JSON.stringify({ topicFilters }),
      ...of.configs,
    }).map(([name, value]) => ({ name, value }))
    await eventually(async () => {
      const { data } = (await node.rest.call('GET', '/links')) as { data: { link_name: string }[] }
      if (data.some(({ link_name }) => link_name === name))
        await node.rest.call('PUT', `/links/${name}/configs:alter`, { data: configs })
      else
        await node.rest.call('POST', `/links?link_name=${name}`, {
          source_cluster_id: this.source.cluster.clusterId,
          configs,
        })
    })
  }

  /** MirrorMaker compresses what it writes only if it is told to. */
  startMirrorMaker(prefix: string, { line, codec }: { line: LineName; codec: string }): Promise<MirrorMaker> {
    const clusters = { source: this.source.cluster.bootstrap, target: this.destination.bootstrap }
    const ofLine = Object.entries(this.source.lines[line]).map(([name, value]) => [`source.${name}`, value])
    const properties = { ...UNTUNED, ...Object.fromEntries(ofLine), 'target.producer.compression.type': codec }
    return this.#opened.add(MirrorMaker.start({ ...clusters, topics: [`${prefix}-.*`], properties }))
  }

  /** Waits for the copy's topics, and starts the producer and the consumer at a rate of 0. */
  async startLoad(copier: Copier, plan: ManyPartitionsPlan, traffic: Traffic = SINGLE_RECORDS): Promise<void> {
    await awaitTopics(copier.leader, plan)
    await this.load.start(plan, { ...traffic, source: this.source.cluster.bootstrap, destination: copier.bootstrap })
  }

  async sample({ pid, bootstrap }: Copier, seconds: number): Promise<Sample> {
    const pids = [pid, ...(bootstrap === this.destination.bootstrap ? [this.destination.node(1).pid ?? 0] : [])]
    await this.load.report()
    const idleSeconds = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0) / 1000 / cpus().length
    const [before, idleBefore, beganMs] = [pids.map(cpuSecondsOf), idleSeconds(), performance.now()]
    await pause(1000 * seconds)
    const share = (cpuSeconds: number): number => (100_000 * cpuSeconds) / (performance.now() - beganMs)
    const [copier = 0, broker = 0] = pids.map((each, index) => share(cpuSecondsOf(each) - (before[index] ?? 0)))
    return { copier, broker, idle: share(idleSeconds() - idleBefore), ...(await this.load.report()) }
  }
}

/** Resolves when every partition has a leader that serves it. */
export async function awaitTopics(bootstrap: string, plan: ManyPartitionsPlan): Promise<void> {
  const client = await ManyPartitions.connect(bootstrap, plan)
  await eventually(async () => strictEqual((await client.ends()).size, plan.topics * plan.partitions), POLL)
  await client.close()
}
