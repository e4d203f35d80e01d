/**
 * The processes of the client mode benchmark: a source, a destination, and a fresh node for each copy.
 */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { DeleteTopicsApi } from '../../src/kafka/protocol/messages/20-delete-topics.ts'
import { eventually } from '../../test/support/eventually.ts'
import type { Line } from '../../test/support/hostile/slow-line.ts'
import { KafkaCluster } from '../../test/support/kafka/cluster.ts'
import { LockstepNode } from '../../test/support/lockstep-process.ts'
import type { Opened } from '../../test/support/opened.ts'
import { startDistantSource } from '../../test/support/scenarios/distant-source.ts'
import { writeSecretKey } from '../../test/support/security/secret-key-file.ts'
import { fillTopic } from '../mirror/backlog.ts'
import { ClusterClient } from '../mirror/cluster-client.ts'
import { cpuSecondsOf } from '../mirror/copy-rate.ts'
import { mirrorTopic, type Source } from '../mirror/lockstep-side.ts'
import { type Stretch, topSelfTimes } from '../mirror/profile.ts'

/** A row of the final table. */
export type Result = readonly [measure: string, result: string, target?: string, isMet?: boolean]

/** The time that a part of a case took, and the CPU time of the node and the destination in it. All are in seconds. */
export interface Times {
  readonly seconds: number
  readonly nodeCpu: number
  readonly brokerCpu: number
}

export interface SiteOptions {
  /** The line before the source's second listener. */
  readonly line: Line
  readonly destinationRttMs: number
  readonly replicas: number
  /** Of each codec. */
  readonly warmUpBytes: number
  readonly profile: boolean
}

type Cluster = Awaited<ReturnType<typeof startDistantSource>>

/** The tests' brokers run without the optimizing compiler. */
const BROKER_JVM = ['-Xms1g', '-Xmx1g', '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn']
const BROKER_PROPERTIES = {
  'message.max.bytes': '1048588',
  'broker.session.timeout.ms': '60000',
  'log.segment.delete.delay.ms': '0',
}
const PROFILE_ROWS = 20

export class Site {
  readonly source: Cluster
  readonly destination: Cluster
  /** A client for each broker of the destination. */
  readonly brokers: readonly ClusterClient[]
  /** The source on loopback. `source` itself is behind the line. */
  readonly near: Source
  /** Where nodes and MirrorMaker reach the destination. */
  readonly bootstrap: string
  readonly #secretKeyFile: string
  readonly #isProfiled: boolean
  #serial = 0
  #stretches = new Map<string, Stretch>()

  private constructor(
    source: Cluster,
    destination: Cluster,
    options: SiteOptions & { secretKeyFile: string; brokers: readonly ClusterClient[] },
  ) {
    this.brokers = options.brokers
    this.source = source
    this.destination = destination
    this.near = { bootstrap: source.cluster.bootstrap, clusterId: source.clusterId }
    this.bootstrap = options.destinationRttMs > 0 ? destination.bootstrap : destination.cluster.bootstrap
    this.#secretKeyFile = options.secretKeyFile
    this.#isProfiled = options.profile
  }

  static async start(opened: Opened, options: SiteOptions): Promise<Site> {
    const { replicas } = options
    const ofBrokers = { jvmArguments: BROKER_JVM, properties: BROKER_PROPERTIES }
    const startReplicated = async (): Promise<Cluster> => {
      const properties = { ...BROKER_PROPERTIES, 'default.replication.factor': String(replicas) }
      const brokers = { combined: 1, more: replicas - 1 }
      const cluster = await opened.add(KafkaCluster.start({ ...ofBrokers, version: '4.3.1', brokers, properties }))
      const client = await opened.add(ClusterClient.connect(cluster.node(1).address))
      return { bootstrap: cluster.bootstrap, clusterId: cluster.clusterId, client, cluster }
    }
    const starts = [
      startDistantSource(opened, options.line, ofBrokers),
      replicas > 1
        ? startReplicated()
        : startDistantSource(opened, { roundTripMs: options.destinationRttMs, bytesPerSecond: 1e10 }, ofBrokers),
    ] as const
    await Promise.allSettled(starts)
    const [source, destination] = await Promise.all(starts)
    const ids = destination.cluster.brokers.map(({ id }) => id)
    const brokers: ClusterClient[] = []
    // Otherwise the first copy would pay for compiling the broker's write path.
    for (const { id, address } of destination.cluster.brokers) {
      const client = await opened.add(ClusterClient.connect(address))
      const assignment = [[id, ...ids.filter(other => other !== id)]]
      for (const compression of ['none', 'lz4'] as const) {
        const size = {
          partitions: 1,
          recordsPerBatch: compression === 'none' ? 16 : 500,
          values: 'json' as const,
          bytes: options.warmUpBytes,
          compression,
          assignment,
        }
        await fillTopic(client, `warm-up-${id}-${compression}`, size)
      }
      brokers.push(client)
    }
    return new Site(source, destination, { ...options, brokers, secretKeyFile: await writeSecretKey(opened) })
  }

  /** By partition, at the destination. Only a leader reports an offset. */
  async endOffsets(topic: string, partitions: number): Promise<number[]> {
    const ends = await Promise.all(this.brokers.map(broker => broker.endOffsets(topic, partitions)))
    return Array.from({ length: partitions }, (_, index) => Math.max(...ends.map(ofBroker => ofBroker[index] ?? 0)))
  }

  /** A name that no other case or copy has. */
  unique(stem: string): string {
    return `${stem}-${++this.#serial}`
  }

  /** Mirrors a topic through a link of its own, and resolves to the mirror's name. */
  mirror(node: LockstepNode, topic: string, source: Source = this.near): Promise<string> {
    return eventually(() => mirrorTopic(node, source, { topic, run: ++this.#serial }), { intervalMs: 500 })
  }

  /** Runs `work` with a fresh node. Its links are deleted afterwards, so that the next node does not inherit them. */
  async withNode<T>(work: (node: LockstepNode) => Promise<T>, properties: Record<string, string> = {}): Promise<T> {
    const folder = await mkdtemp(join(tmpdir(), 'lockstep-bench-profile-'))
    this.#stretches = new Map()
    const node = await LockstepNode.start({
      clusterId: this.destination.clusterId,
      properties: {
        'destination.bootstrap.servers': this.bootstrap,
        'lockstep.secret.key.file': this.#secretKeyFile,
        ...properties,
      },
      env: this.#isProfiled ? { NODE_OPTIONS: `--cpu-prof --cpu-prof-dir=${folder}` } : {},
    })
    try {
      const result = await work(node)
      const { data } = (await node.rest.call('GET', '/links')) as { data: { link_name: string }[] }
      for (const { link_name } of data)
        await eventually(() => node.rest.call('DELETE', `/links/${link_name}?force=true`))
      await node.stop()
      if (this.#isProfiled) await this.#printProfiles(folder)
      return result
    } catch (error) {
      console.error(node.output.slice(-8000))
      throw error
    } finally {
      await node.close()
      await rm(folder, { recursive: true, force: true })
    }
  }

  /** Names a part of the current node's life for `--profile`. */
  profile(name: string, stretch: Stretch): void {
    this.#stretches.set(name, stretch)
  }

  async timed(name: string, node: LockstepNode, work: () => Promise<unknown>): Promise<Times> {
    const pids = [node.pid ?? 0, this.destination.cluster.node(1).pid ?? 0]
    const cpuBefore = pids.map(cpuSecondsOf)
    const nowUs = (): number => Number(process.hrtime.bigint() / 1000n)
    const beganUs = nowUs()
    await work()
    const endedUs = nowUs()
    this.profile(name, { beganUs, endedUs })
    const [nodeCpu = 0, brokerCpu = 0] = pids.map((pid, index) => cpuSecondsOf(pid) - (cpuBefore[index] ?? 0))
    return { seconds: (endedUs - beganUs) / 1e6, nodeCpu, brokerCpu }
  }

  async #printProfiles(folder: string): Promise<void> {
    for (const [name, stretch] of this.#stretches) {
      console.log(`Profile of ${name}:`)
      for (const { where, share } of (await topSelfTimes(folder, [stretch])).slice(0, PROFILE_ROWS))
        console.log(`${(100 * share).toFixed(1).padStart(6)}% ${where}`)
    }
  }
}

export const cpuText = ({ nodeCpu, brokerCpu }: Times): string =>
  `CPU ${nodeCpu.toFixed(1)} s, broker ${brokerCpu.toFixed(1)} s`

export const timesText = (times: Times): string => `${times.seconds.toFixed(1)} s; ${cpuText(times)}`

/** Keeps the data of one case from being written to disk during the next. */
export async function deleteTopics(client: ClusterClient, topicNames: string[]): Promise<void> {
  await client.send(DeleteTopicsApi, { topicNames, topics: [], timeoutMs: 30_000 }, { version: 5 })
}
