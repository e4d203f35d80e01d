/** The processes of a wave of the swarm, and their faults. */
import { readdir, rm, stat, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import { repositoryRoot } from '../../cache.ts'
import { eventually } from '../../eventually.ts'
import { JavaDriver } from '../../java/driver.ts'
import { KafkaCluster } from '../../kafka/cluster.ts'
import { startJoinedNode } from '../../kafka/joined-node.ts'
import type { KafkaNode } from '../../kafka/node.ts'
import { openTieredStorage, type TieredStorage } from '../../kafka/tiered-storage.ts'
import { LockstepNode } from '../../lockstep-process.ts'
import type { Opened } from '../../opened.ts'
import { TopicSide } from '../../scenarios/topic-side.ts'
import { writeSecretKey } from '../../security/secret-key-file.ts'
import type { Configs } from './options.ts'
import type { Fault, SitePlan } from './plan.ts'

/**
 * The newest release with Kafka's test plugin for tiered storage. In older ones, a new leader can count tiered segments
 * twice, and then deletes records within `retention.bytes` (KAFKA-20732).
 */
const VERSION = '4.3.2'
export const FIRST_NODE_ID = 1001
/** Seven processes start at once, often on a busy machine. */
const START_MS_MAX = 240_000

const BROKER_PROPERTIES = {
  'log.initial.task.delay.ms': '0',
  'log.cleaner.backoff.ms': '500',
  'log.cleaner.dedupe.buffer.size': '2097152',
  'log.index.size.max.bytes': '4096',
  'remote.log.manager.task.interval.ms': '1000',
}
const replicationOf = (brokerCount: number) => ({
  'broker.heartbeat.interval.ms': '1000',
  'broker.session.timeout.ms': '12000',
  'replica.fetch.backoff.ms': '200',
  'default.replication.factor': String(brokerCount),
  'offsets.topic.replication.factor': String(brokerCount),
  'transaction.state.log.replication.factor': String(brokerCount),
  'min.insync.replicas': String(Math.min(2, brokerCount)),
})
/** A follower appends a whole response to one segment. */
const SMALL_FETCHES = { 'replica.fetch.max.bytes': '4096' }

export interface Site {
  readonly plan: SitePlan
  readonly sourceBroker: KafkaNode
  readonly brokers: readonly KafkaNode[]
  readonly nodes: readonly LockstepNode[]
  readonly source: TopicSide
  readonly mirror: TopicSide
  /** The folder of the destination's remote tier. */
  readonly tierFolder: string | undefined
}

/** `root` is the source tree that the nodes run. */
export async function startSite(plan: SitePlan, opened: Opened, root = repositoryRoot): Promise<Site> {
  const tierIf = async (isTiered: boolean) => (isTiered ? await opened.add(openTieredStorage(VERSION)) : undefined)
  const [sourceTier, tier] = [await tierIf(plan.isSourceTiered), await tierIf(plan.isDestinationTiered)]
  const properties = { ...sourceTier?.properties, ...BROKER_PROPERTIES, 'log.retention.check.interval.ms': '1000' }
  const [sourceCluster, driver, cluster] = await opened.all<[KafkaCluster, JavaDriver, ...KafkaCluster[]]>([
    KafkaCluster.start({ version: VERSION, properties, ...(sourceTier && { plugins: sourceTier.plugins }) }),
    JavaDriver.start({ version: VERSION }),
    ...(plan.brokers.length > 0 ? [startBrokers(plan, tier)] : []),
  ])
  const sameKey = { 'lockstep.secret.key.file': await writeSecretKey(opened) }
  const nodes = await opened.all<LockstepNode[]>(
    plan.nodes.map((drawn, index) => {
      const options = { root, deadlineMs: START_MS_MAX, properties: { ...sameKey, ...drawn } }
      if (!cluster) return LockstepNode.start(options)
      if (plan.mode === 'joined') return startJoinedNode(cluster, { ...options, nodeId: FIRST_NODE_ID + index })
      const properties = { ...options.properties, ...clientProperties(cluster) }
      return LockstepNode.start({ ...options, clusterId: cluster.clusterId, properties })
    }),
  )
  const sourceBroker = sourceCluster.node(1)
  const bootstrap = cluster?.bootstrap ?? nodes.map(node => node.bootstrap).join()
  return {
    plan,
    sourceBroker,
    brokers: cluster?.brokers ?? [],
    nodes,
    source: new TopicSide(driver, { bootstrap: sourceCluster.bootstrap, dataDirectory: sourceBroker.dataDirectory }),
    mirror: new TopicSide(driver, { bootstrap, dataDirectory: '' }),
    tierFolder: tier && join(tier.properties['rsm.config.dir'] ?? '', 'kafka-tiered-storage'),
  }
}

function startBrokers({ mode, brokers }: SitePlan, tier: TieredStorage | undefined): Promise<KafkaCluster> {
  const { 'log.retention.check.interval.ms': _, ...ofTier } = tier?.properties ?? {}
  const replicatedTier = { ...ofTier, 'rlmm.config.remote.log.metadata.topic.replication.factor': '3' }
  return KafkaCluster.start({
    version: VERSION,
    brokers: brokers.length,
    ...(tier && { plugins: tier.plugins }),
    properties: {
      ...(tier && replicatedTier),
      ...BROKER_PROPERTIES,
      ...replicationOf(brokers.length),
      ...(mode === 'joined' && SMALL_FETCHES),
    },
    brokerProperties: brokers,
  })
}

const clientProperties = ({ bootstrap }: KafkaCluster): Configs => ({
  'destination.bootstrap.servers': bootstrap,
  // A node that takes over waits this long for the requests of a killed one.
  'destination.request.timeout.ms': '8000',
  'lockstep.client.session.timeout.ms': '6000',
  'lockstep.client.acl.fence.enable': 'false',
})

/** Stops a process, and starts it again. It keeps its disk unless `mayLoseDisk`. */
export async function restart(
  site: Site,
  { kind, of }: Extract<Fault, { of: number }>,
  mayLoseDisk: boolean,
): Promise<void> {
  const processes = kind.startsWith('node') ? site.nodes : site.brokers
  const process = processes[of % processes.length]
  if (!process) throw new Error(`${site.plan.mode} mode has no ${kind}`)
  await (kind === 'node-kill' ? process.kill() : process.stop())
  if (kind.endsWith('disk') && mayLoseDisk) await rm(process.dataDirectory, { recursive: true })
  await process.start()
}

/** The folders of a partition's replica on a broker, or on the node in standalone mode. */
export async function replicaFolders(site: Site, partition: string, brokerId: number): Promise<string[]> {
  const { tierFolder, brokers, nodes } = site
  const holder = brokers.length > 0 ? brokers.find(({ id }) => id === brokerId) : nodes[0]
  if (!holder) return []
  const tiered = tierFolder ? await readdir(tierFolder).catch(() => []) : []
  const remote = tiered.filter(name => name.startsWith(`${partition}-`)).map(name => join(tierFolder ?? '', name))
  return [join(holder.dataDirectory, partition), ...remote]
}

/** Kafka flushes a segment when it rolls, so a power loss takes only what the active segments have received lately. */
export class PowerLoss {
  readonly #brokers: readonly KafkaNode[]
  readonly #flushedBytes = new Map<string, number>()

  constructor(brokers: readonly KafkaNode[]) {
    this.#brokers = brokers
  }

  /** What the brokers hold of these partitions now survives. */
  async flush(partitions: readonly string[]): Promise<void> {
    for (const path of await eventually(() => this.#activeSegments(partitions)))
      this.#flushedBytes.set(
        path,
        await stat(path).then(
          ({ size }) => size,
          () => Infinity,
        ),
      )
  }

  /** Leaves the brokers stopped. */
  async strike(partitions: readonly string[]): Promise<void> {
    await Promise.all(this.#brokers.map(broker => broker.kill()))
    for (const path of await this.#activeSegments(partitions))
      await truncate(path, Math.min((await stat(path)).size, this.#flushedBytes.get(path) ?? 0))
  }

  async recover(): Promise<void> {
    await Promise.all(this.#brokers.map(broker => broker.start()))
  }

  async #activeSegments(partitions: readonly string[]): Promise<string[]> {
    const paths: string[] = []
    for (const { dataDirectory } of this.#brokers)
      for (const partition of (await readdir(dataDirectory)).filter(name => partitions.includes(name))) {
        const segments = (await readdir(join(dataDirectory, partition))).filter(name => name.endsWith('.log'))
        paths.push(
          ...segments
            .sort()
            .slice(-1)
            .map(name => join(dataDirectory, partition, name)),
        )
      }
    return paths
  }
}
