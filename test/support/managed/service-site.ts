/** A source with SASL and an authorizer, from which each imitated service mirrors its own topics through the CLI. */
import { deepStrictEqual, strictEqual } from 'node:assert/strict'
import { assertHoldsExactly, readCommitted } from '../client-mode/committed-records.ts'
import { DAY_MS } from '../client-mode/late-history.ts'
import { javaProperties } from '../clients/client-security.ts'
import { eventually } from '../eventually.ts'
import type { JavaDriver } from '../java/driver.ts'
import { KafkaCluster } from '../kafka/cluster.ts'
import type { LockstepNode } from '../lockstep-process.ts'
import { lockstep } from '../scenarios/command-line.ts'
import { eagerCleaner, fillCompacted } from '../scenarios/compacted-topic.ts'
import { MirrorLink } from '../scenarios/mirror-link.ts'
import { TopicSide } from '../scenarios/topic-side.ts'
import { authOf, grant, securityOf } from '../security/plain-cluster.ts'
import { allow, CLUSTER } from '../security/secured-cluster.ts'
import type { ManagedDestination } from './managed-destination.ts'

export const WAIT = { timeoutMs: 60_000, intervalMs: 300 }
export const START_OFFSET = 70_003
export const LINK = 'move'

/** What a link syncs by default, and what the nodes override while mirroring. */
const COMPARED_CONFIGS = [
  'cleanup.policy',
  'compression.type',
  'delete.retention.ms',
  'max.compaction.lag.ms',
  'max.message.bytes',
  'message.timestamp.after.max.ms',
  'message.timestamp.before.max.ms',
  'message.timestamp.type',
  'min.compaction.lag.ms',
  'retention.bytes',
  'retention.ms',
]

export interface Source {
  readonly cluster: KafkaCluster
  /** The source as a super user. */
  readonly there: TopicSide
  readonly close: () => Promise<void>
}

export async function startSource(driver: JavaDriver): Promise<Source> {
  const properties = { ...eagerCleaner, ...securityOf('broker') }
  const cluster = await KafkaCluster.start({ version: '4.3.1', properties })
  const { dataDirectory } = cluster.node(1)
  const there = new TopicSide(driver, { bootstrap: cluster.bootstrap, dataDirectory, auth: authOf('admin') })
  try {
    await grant(cluster, there, [
      ...allow('peer', ['TOPIC', '*'], 'READ', 'DESCRIBE_CONFIGS'),
      ...allow('peer', ['GROUP', '*'], 'DESCRIBE'),
      ...allow('peer', CLUSTER, 'DESCRIBE', 'ALTER'),
    ])
  } catch (error) {
    await cluster.close()
    throw error
  }
  return { cluster, there, close: () => cluster.close() }
}

/** The log of partition 0 starts inside a batch, holds records that are days old, and has offset gaps. */
export async function createLateTopic({ there }: Source, topic: string): Promise<void> {
  await there.createTopic(topic, { partitions: 2, configs: { 'retention.ms': String(7 * DAY_MS) } })
  const old = { timestamp: Date.now() - 3 * DAY_MS, timestampStep: 1 }
  await there.produce(topic, {
    partition: 0,
    codec: 'lz4',
    generate: { ...old, count: START_OFFSET - 3, valueBytes: 0 },
  })
  await there.produce(topic, { partition: 0, codec: 'lz4', batch: 10, generate: { ...old, count: 2000, headers: 2 } })
  await there.deleteRecords(topic, { 0: START_OFFSET })
  for (const end of ['abort', 'commit'] as const)
    await there.produce(topic, { transaction: { id: topic, end }, generate: { count: 20, keys: 20 } })
}

/** The cleaner has run, and has left batches of every codec. */
export async function createCompactedTopic({ there }: Source, topic: string): Promise<void> {
  const configs = { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0.001', 'segment.ms': '1000' }
  await there.createTopic(topic, { configs })
  await fillCompacted(there, topic)
  for (const codec of ['gzip', 'snappy', 'lz4', 'zstd'] as const)
    await there.produce(topic, { codec, generate: { count: 10, keys: 10, keyPrefix: codec } })
}

export async function configsOf(side: TopicSide, topic: string): Promise<Record<string, string | undefined>> {
  const request = { op: 'configs', name: topic, keys: COMPARED_CONFIGS }
  const rows = await side.call<Record<string, readonly string[]>>('admin-topics', request)
  deepStrictEqual(Object.keys(rows), COMPARED_CONFIGS)
  return Object.fromEntries(Object.entries(rows).map(([name, [value]]) => [name, value]))
}

export const aclsOf = (side: TopicSide): Promise<string[]> => side.call('admin-security', { op: 'acls', filter: [] })

/** The log start offset and the last stable offset of each partition. */
export const rangesOf = async (side: TopicSide, topic: string): Promise<(readonly [number, number])[]> =>
  (await side.describe(topic)).partitions.map(({ logStart, lastStable }) => [logStart, lastStable])

/** One node at a service, with a link that syncs the groups and the ACLs whose names start with `prefix`. */
export class ServiceSite {
  readonly link: MirrorLink
  readonly #source: Source
  readonly #destination: ManagedDestination
  readonly #node: LockstepNode

  constructor(source: Source, destination: ManagedDestination, node: LockstepNode) {
    this.link = MirrorLink.of(node, LINK)
    this.#source = source
    this.#destination = destination
    this.#node = node
  }

  async createLink(prefix: string): Promise<void> {
    const groupFilters = [{ name: prefix, patternType: 'PREFIXED', filterType: 'INCLUDE' }]
    const { bootstrap, clusterId } = this.#source.cluster
    const configs = {
      ...javaProperties(authOf('peer')),
      'consumer.offset.sync.enable': 'true',
      'consumer.offset.sync.ms': '1000',
      'consumer.offset.group.filters': JSON.stringify({ groupFilters }),
      'topic.config.sync.ms': '1000',
    }
    await this.run(`link create ${LINK} --source-bootstrap-server ${bootstrap} --source-cluster ${clusterId}`, configs)
  }

  /** Runs the CLI, which must succeed. Resolves to all its output. */
  async run(line: string, configs: Readonly<Record<string, string>> = {}): Promise<string> {
    const flags = Object.entries(configs).flatMap(([name, value]) => ['--config', `${name}=${value}`])
    const { status, stdout, stderr } = await lockstep(this.#node, [...line.split(' '), ...flags])
    strictEqual(status, 0, `lockstep ${line}\n${stdout}${stderr}`)
    return stdout + stderr
  }

  async assertMirrored(topic: string): Promise<void> {
    const [{ there }, { here }] = [this.#source, this.#destination]
    await eventually(async () => deepStrictEqual(await rangesOf(here, topic), await rangesOf(there, topic)), WAIT)
    await assertHoldsExactly(here, topic, await readCommitted(there, topic))
  }

  async diagnosis(): Promise<string> {
    const mirrors = await this.#node.rest.call('GET', `/links/${LINK}/mirrors`).then(JSON.stringify, String)
    return `--- mirrors\n${mirrors}\n--- node\n${this.#node.output.slice(-6000)}`
  }
}
