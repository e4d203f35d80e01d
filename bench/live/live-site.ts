/** The clusters of the live benchmark, the copiers between them, and one measurement. */
import { strictEqual } from 'node:assert/strict'
import { cpus } from 'node:os'
import { setTimeout as pause } from 'node:timers/promises'
import { DeleteTopicsApi } from '../../src/kafka/protocol/messages/20-delete-topics.ts'
import { HostCluster } from '../../src/tools/host-cluster/host-cluster.ts'
import { eventually } from '../../test/support/eventually.ts'
import { KafkaCluster } from '../../test/support/kafka/cluster.ts'
import { startJoinedNode } from '../../test/support/kafka/joined-node.ts'
import { LockstepNode, type LockstepOptions } from '../../test/support/lockstep-process.ts'
import type { Closable, Opened } from '../../test/support/opened.ts'
import { ManyPartitions, type ManyPartitionsPlan } from '../../test/support/scenarios/many-partitions.ts'
import { writeSecretKey } from '../../test/support/security/secret-key-file.ts'
import { cpuSecondsOf } from '../mirror/copy-rate.ts'
import { MirrorMaker } from '../mirror/mirror-maker.ts'
import { compilerSecondsOf } from './compilers.ts'
import { type LiveLoad, type LoadReport, openLiveLoad, SINGLE_RECORDS } from './live-load.ts'
import { type LineName, type LiveSource, startLiveSource } from './live-source.ts'

export const MODES = ['client', 'standalone', 'joined'] as const
export type Mode = (typeof MODES)[number]

export interface Copier {
  readonly pid: number
  /** Where consumers read the copy. */
  readonly bootstrap: string
  /** The broker or node that leads its partitions. */
  readonly leader: string
  /** The process of the Kafka broker that stores the copy, if there is one. */
  readonly brokerPid?: number | undefined
}

/** CPU times are percentages of one core. */
export interface Sample extends LoadReport {
  readonly copier: number
  /**
   * 0 for a standalone node, which serves the consumer itself. It excludes the JVM's compilers, whose bursts go on for
   * many minutes and would decide the ratio of two brokers.
   */
  readonly broker: number
  /** The percentage of all cores that no process used. */
  readonly idle: number
}

/**
 * The tests' brokers run without the optimizing compiler. A broker takes a third more CPU time while it first touches its
 * heap, so these do that when they start.
 */
const BROKERS = {
  version: '4.3.1' as const,
  jvmArguments: ['-Xms3g', '-Xmx3g', '-XX:+AlwaysPreTouch', '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn'],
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
  #isDestinationUsed = false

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

  /** A cluster keeps the registration of a joined node, and accepts only the secret key of its first node in each mode. */
  async replaceUsedDestination(): Promise<void> {
    if (!this.#isDestinationUsed) return
    this.#isDestinationUsed = false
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
    this.#isDestinationUsed = true
    const key = { 'lockstep.secret.key.file': await writeSecretKey(this.#opened) }
    if (mode === 'joined') return await this.#opened.add(startJoinedNode(destination, { ...options, properties: key }))
    // A joined node needs the default name of the status topic.
    const status = { 'lockstep.client.status.topic': '__lockstep_client_status' }
    const properties = { ...key, ...status, 'destination.bootstrap.servers': destination.bootstrap }
    return await this.#opened.add(LockstepNode.start({ ...options, clusterId: destination.clusterId, properties }))
  }

  copierOf(mode: Mode, node: LockstepNode): Copier {
    const addressOf = (isNode: boolean): string => (isNode ? node : this.destination).bootstrap
    return {
      pid: node.pid ?? 0,
      bootstrap: addressOf(mode === 'standalone'),
      leader: addressOf(mode !== 'client'),
      brokerPid: mode === 'standalone' ? undefined : this.destination.node(1).pid,
    }
  }

  /** The copiers, their brokers, the source and the load. */
  processesWith(copiers: readonly Copier[]): number[] {
    const pids = [this.load.pid, this.source.cluster.node(1).pid, ...copiers.flatMap(of => [of.pid, of.brokerPid])]
    return pids.filter(pid => pid !== undefined)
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

  /**
   * MirrorMaker has a destination of its own, so that it can run at the same time as a node. It compresses what it
   * writes only if it is told to.
   */
  async startMirrorMaker(prefix: string, of: { line: LineName; codec: string }): Promise<Copier & Closable> {
    const destination = await this.#opened.add(KafkaCluster.start(BROKERS))
    const { bootstrap } = destination
    const clusters = { source: this.source.cluster.bootstrap, target: bootstrap }
    const ofLine = Object.entries(this.source.lines[of.line]).map(([name, value]) => [`source.${name}`, value])
    const properties = { ...UNTUNED, ...Object.fromEntries(ofLine), 'target.producer.compression.type': of.codec }
    const maker = await this.#opened.add(MirrorMaker.start({ ...clusters, topics: [`${prefix}-.*`], properties }))
    const close = async (): Promise<void> => {
      await maker.close()
      await destination.close()
    }
    return { pid: maker.pid, bootstrap, leader: bootstrap, brokerPid: destination.node(1).pid, close }
  }

  /** Waits for the topics of the copies, and starts the producer and the consumers at a rate of 0. */
  async startLoad(copiers: readonly Copier[], plan: ManyPartitionsPlan, traffic = SINGLE_RECORDS): Promise<void> {
    for (const { leader } of copiers) await awaitTopics(leader, plan)
    const copies = copiers.map(({ bootstrap }) => bootstrap)
    await this.load.start(plan, { ...traffic, source: this.source.cluster.bootstrap, copies })
  }

  /** Takes the copiers of `startLoad`, and measures them over the same seconds. */
  async sample<const Copiers extends readonly Copier[]>(
    copiers: Copiers,
    seconds: number,
  ): Promise<{ [Index in keyof Copiers]: Sample }> {
    await this.load.report()
    const beganMs = performance.now()
    const shareOf = (cpuSeconds: () => number): (() => number) => {
      const before = cpuSeconds()
      return () => (100_000 * (cpuSeconds() - before)) / (performance.now() - beganMs)
    }
    const idle = shareOf(() => cpus().reduce((sum, { times }) => sum + times.idle, 0) / 1000 / cpus().length)
    const shares = copiers.map(({ pid, brokerPid }) => ({
      copier: shareOf(() => cpuSecondsOf(pid)),
      broker: shareOf(() => (brokerPid ? cpuSecondsOf(brokerPid) - compilerSecondsOf([brokerPid]) : 0)),
    }))
    await pause(1000 * seconds)
    const times = shares.map(({ copier, broker }) => ({ copier: copier(), broker: broker(), idle: idle() }))
    const reports = await this.load.report()
    return times.map((each, index) => ({ ...each, ...reports[index] })) as { [Index in keyof Copiers]: Sample }
  }
}

/** A broker would spend CPU time on the copies of an earlier case. */
export async function deleteTopics(bootstrap: string, prefix: string): Promise<void> {
  const cluster = new HostCluster(new Map([['bootstrap.servers', bootstrap]]))
  const { kafka } = cluster
  const topics = (await kafka.describeTopics('all')).filter(({ name }) => name.startsWith(`${prefix}-`))
  const request = { topics: topics.map(({ topicId }) => ({ name: null, topicId })), timeoutMs: POLL.timeoutMs }
  const { response } = await kafka.pool.sendToAny(connection => connection.send(DeleteTopicsApi, request))
  for (const { name, errorCode } of response.responses) strictEqual(errorCode, 0, `deleting ${name}`)
  await cluster.close()
}

/** Resolves when every partition has a leader that serves it. */
export async function awaitTopics(bootstrap: string, plan: ManyPartitionsPlan): Promise<void> {
  const client = await ManyPartitions.connect(bootstrap, plan)
  await eventually(async () => strictEqual((await client.ends()).size, plan.topics * plan.partitions), POLL)
  await client.close()
}
