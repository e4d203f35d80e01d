/** The site of a change history against real Kafka. Sites share the clusters, and each has its own link and topics. */
import { equal } from 'node:assert/strict'
import { setTimeout as delay } from 'node:timers/promises'
import { type Admin, type Kafka, Partitioners } from 'kafkajs'
import { ZERO_UUID } from '../../../src/core/uuid.ts'
import { OffsetCommitApi } from '../../../src/kafka/protocol/messages/08-offset-commit.ts'
import { FindCoordinatorApi } from '../../../src/kafka/protocol/messages/10-find-coordinator.ts'
import type { AclBinding } from '../../../src/link/ports/index.ts'
import { allowEveryone, denyWrites } from '../../../src/link/ports/write-block-acls.ts'
import type { CutoverData, ReadinessData } from '../../../src/rest/schemas/cutover.ts'
import { connectTo } from '../clients/direct.ts'
import { retryingKafkaJs } from '../clients/kafkajs.ts'
import { eventually } from '../eventually.ts'
import type { LockstepNode } from '../lockstep-process.ts'
import type { Opened } from '../opened.ts'
import { RestError } from '../rest-client.ts'
import { MirrorLink } from '../scenarios/mirror-link.ts'
import type { ChangingSite, CutoverStatus } from './change-history.ts'
import type { CutoverSource } from './cutover-fixture.ts'

export interface Clients {
  readonly bootstrap: string
  readonly kafka: Kafka
  readonly admin: Admin
}

export interface Clusters {
  readonly source: Pick<CutoverSource, 'distantBootstrap' | 'line'>
  readonly node: LockstepNode
  /** The source's super user. */
  readonly root: Clients
  /** An ordinary client of the source. */
  readonly application: Clients
  readonly destination: Clients
}

const ANY_ACL = { resourceType: 1, resourcePatternType: 1, operation: 1, permissionType: 1 }
const CLUSTER = { resourceType: 4, resourceName: 'kafka-cluster' }
const ALTER = 7
const TOPIC = 2
const createPartitioner = Partitioners.DefaultPartitioner
const messages = Array.from({ length: 5 }, () => ({ partition: 0, key: 'key', value: 'value' }))
const forKafkaJs = (acl: AclBinding) => ({ ...acl, resourcePatternType: acl.patternType })

export async function connect(opened: Opened, bootstrap: string, { isRoot = false } = {}): Promise<Clients> {
  const sasl = { mechanism: 'plain', username: 'root', password: 'secret' } as const
  const kafka = retryingKafkaJs(bootstrap, isRoot ? { sasl } : {})
  const admin = kafka.admin()
  await opened.add(admin.connect().then(() => ({ close: () => admin.disconnect() })))
  return { bootstrap, kafka, admin }
}

/**
 * False if the cluster refuses the record. Each attempt has a new producer, because a KafkaJS producer keeps requesting
 * the metadata of topics that other sites have deleted or closed.
 */
async function accepts({ kafka }: Clients, topic: string): Promise<boolean> {
  const producer = kafka.producer({ createPartitioner, allowAutoTopicCreation: false, retry: { retries: 3 } })
  await producer.connect()
  try {
    await producer.send({ topic, messages, timeout: 5000 })
    return true
  } catch (error) {
    if (error instanceof Error && /^KafkaJS(ProtocolError|NumberOfRetriesExceeded)$/.test(error.name)) return false
    throw error
  } finally {
    await producer.disconnect()
  }
}

function ignoreRefusal(error: unknown): void {
  if (!(error instanceof RestError) || error.response.status >= 500) throw error
}

export class ChangingKafka implements ChangingSite {
  readonly topics: readonly [string, string]
  readonly slackMs = 15_000
  readonly link: MirrorLink
  readonly #clusters: Clusters
  readonly #name: string
  readonly #cleanUps: (() => Promise<unknown>)[] = []

  constructor(clusters: Clusters, name: string) {
    this.#clusters = clusters
    this.#name = name
    this.topics = [`${name}-a`, `${name}-b`]
    this.link = MirrorLink.of(clusters.node, name)
  }

  async start(): Promise<this> {
    const { source, node, root } = this.#clusters
    for (const topic of this.topics) await this.createTopic(topic)
    for (const topic of this.topics)
      await eventually(async () => equal(await accepts(root, topic), true), { timeoutMs: 30_000 })
    await this.commit('source', 2)
    const groupFilters = [{ name: this.#name, patternType: 'LITERAL', filterType: 'INCLUDE' }]
    const aclFilters = this.topics.map(name => ({ resourceFilter: { resourceType: 'topic', name } }))
    const configs = {
      'consumer.offset.sync.enable': 'true',
      'consumer.offset.group.filters': JSON.stringify({ groupFilters }),
      'acl.sync.enable': 'true',
      'acl.sync.scope': 'ALL',
      'acl.sync.ms': '1000',
      'acl.filters': JSON.stringify({ aclFilters }),
    }
    await MirrorLink.create(node, this.#name, { bootstrap: source.distantBootstrap, configs })
    await Promise.all(this.topics.map(topic => this.link.mirror(topic)))
    const isReady = async (): Promise<void> => {
      const report = (await this.#call('POST', '/cutover:check', {})) as ReadinessData
      equal(report.ready, true, JSON.stringify(report.checks))
    }
    await eventually(isReady, { intervalMs: 500, timeoutMs: 60_000 })
    return this
  }

  /** Frees the node for the other sites. */
  async close(): Promise<void> {
    for (const cleanUp of this.#cleanUps) await cleanUp()
    await this.deleteLink()
  }

  #call(method: string, path: string, body?: object): Promise<unknown> {
    return this.#clusters.node.rest.call(method, `/links/${this.#name}${path}`, body)
  }

  nowMs(): number {
    return performance.now()
  }

  within<T>(timeoutMs: number, check: () => Promise<T>, { isUrgent } = { isUrgent: false }): Promise<T> {
    return eventually(check, { timeoutMs, intervalMs: isUrgent ? 30 : 300 })
  }

  async begin(timeoutMs: number): Promise<void> {
    const block = { block_writes: true, source_allows_everyone: true, quiet_period_ms: 1000, max_lag_ms: 60_000 }
    await this.#call('POST', '/cutover', { ...block, timeout_ms: timeoutMs })
  }

  async describe(): Promise<CutoverData> {
    return (await this.#call('GET', '/cutover')) as CutoverData
  }

  async status(): Promise<CutoverStatus | undefined> {
    try {
      const data = await this.describe()
      return {
        state: data.state,
        detail: data.rollback_reason ?? data.waiting_for ?? '',
        blockedTopics: data.blocked_topics,
        strandedRecords: data.stranded_records ?? -1,
        endOffsets: data.topics.map(({ end_offsets }) => end_offsets),
      }
    } catch (error) {
      if (error instanceof RestError && error.response.status === 404) return undefined
      throw error
    }
  }

  abort(): Promise<unknown> {
    return this.#call('DELETE', '/cutover')
  }

  unblock(): Promise<unknown> {
    return this.#call('POST', '/cutover:unblock', {})
  }

  async isWritable(side: 'source' | 'destination', topic: string): Promise<boolean | undefined> {
    const { root, application, destination } = this.#clusters
    const names = await (side === 'source' ? root : destination).admin.listTopics()
    if (!names.includes(topic)) return undefined
    if (side === 'source') return await accepts(application, topic)
    // The destination's clients are super users, so a synced DENY would not stop them.
    const acls = await aclsOf(destination)
    return !acls.some(acl => acl.resourceName === topic && isDenyOfWrites(acl)) && (await accepts(destination, topic))
  }

  /** Writes to one topic until the site is closed, also through refusals. The super user has a producer id. */
  async keepWriting(writer: 'application' | 'root', topic: string, periodMs: number): Promise<void> {
    const options = { createPartitioner, idempotent: writer === 'root' }
    const producer = this.#clusters[writer].kafka.producer(options)
    await producer.connect()
    await producer.send({ topic, messages })
    const timer = setInterval(() => void producer.send({ topic, messages }).catch(() => {}), periodMs)
    this.#cleanUps.push(() => {
      clearInterval(timer)
      return producer.disconnect()
    })
  }

  sourceEnds(topic: string): Promise<readonly number[]> {
    return this.#withAdmin('source', async admin =>
      (await admin.fetchTopicOffsets(topic)).map(({ high }) => Number(high)),
    )
  }

  sourceAcls(): Promise<readonly AclBinding[]> {
    return aclsOf(this.#clusters.root)
  }

  /** A KafkaJS client remembers the topics that it has used, and fails once another site deletes one. */
  async #withAdmin<T>(side: 'source' | 'destination', work: (admin: Admin) => Promise<T>): Promise<T> {
    const admin = this.#clusters[side === 'source' ? 'root' : 'destination'].kafka.admin()
    await admin.connect()
    try {
      return await work(admin)
    } finally {
      await admin.disconnect()
    }
  }

  async createTopic(topic: string): Promise<void> {
    const { admin } = this.#clusters.root
    await eventually(async () => equal(await admin.createTopics({ topics: [{ topic }], waitForLeaders: false }), true))
  }

  deleteTopic(side: 'source' | 'destination'): Promise<unknown> {
    return this.#withAdmin(side, admin => admin.deleteTopics({ topics: [this.topics[0]], timeout: 30_000 }))
  }

  addPartition(): Promise<unknown> {
    return this.#clusters.root.admin.createPartitions({ topicPartitions: [{ topic: this.topics[0], count: 2 }] })
  }

  deleteRecords(): Promise<unknown> {
    const partitions = [{ partition: 0, offset: '2' }]
    return this.#withAdmin('source', async admin => {
      // KafkaJS does not load the topic's metadata by itself.
      await admin.fetchTopicOffsets(this.topics[0])
      await admin.deleteTopicRecords({ topic: this.topics[0], partitions })
    })
  }

  setConfig(name: string, value: string): Promise<unknown> {
    const resources = [{ type: TOPIC, name: this.topics[0], configEntries: [{ name, value }] }]
    return this.#clusters.root.admin.alterConfigs({ validateOnly: false, resources })
  }

  createAcls(acls: readonly AclBinding[]): Promise<unknown> {
    return this.#clusters.root.admin.createAcls({ acl: acls.map(forKafkaJs) })
  }

  deleteAcls(acls: readonly AclBinding[]): Promise<unknown> {
    return this.#clusters.root.admin.deleteAcls({ filters: acls.map(forKafkaJs) })
  }

  /** Uses raw requests, because KafkaJS joins the group in order to commit, which takes seconds. */
  async commit(side: 'source' | 'destination', offset: number): Promise<void> {
    const broker = await connectTo(this.#clusters[side === 'source' ? 'application' : 'destination'].bootstrap)
    const partitions = [{ partitionIndex: 0, committedOffset: BigInt(offset), committedMetadata: '' }]
    const topics = [{ name: this.topics[0], topicId: ZERO_UUID, partitions }]
    const commit = async (): Promise<void> => {
      await broker.send(FindCoordinatorApi, { coordinatorKeys: [this.#name] })
      const { response } = await broker.send(
        OffsetCommitApi,
        { groupId: this.#name, memberId: '', topics },
        { version: 8 },
      )
      equal(response.topics[0]?.partitions[0]?.errorCode, 0)
    }
    await eventually(commit, { timeoutMs: 30_000 }).finally(() => broker.close())
  }

  deleteGroup(): Promise<unknown> {
    return this.#clusters.root.admin.deleteGroups([this.#name])
  }

  async write(writer: Parameters<ChangingSite['write']>[0]): Promise<unknown> {
    const { root, application } = this.#clusters
    const [topic] = this.topics
    if (writer === 'application') return await accepts(application, topic)
    if (writer === 'super user') return equal(await accepts(root, topic), true)
    const producer = root.kafka.producer({ createPartitioner, transactionalId: this.#name, idempotent: true })
    await producer.connect()
    const transaction = await producer.transaction()
    await transaction.send({ topic, messages })
    if (writer === 'transaction') await transaction.commit()
    else this.#cleanUps.push(() => transaction.abort())
    return this.#cleanUps.push(() => producer.disconnect())
  }

  alterLink(name: string, value: string): Promise<unknown> {
    return this.link.alter({ [name]: value })
  }

  deleteLink(): Promise<unknown> {
    return this.#call('DELETE', '?force=true').catch(ignoreRefusal)
  }

  alterMirror(action: 'pause' | 'promote' | 'failover'): Promise<unknown> {
    return this.link.tryAlter(action, [this.topics[0]], { accept: ['SOURCE_WRITES'] })
  }

  /** The requests of that time reach the source afterwards. */
  async silenceSource(durationMs: number): Promise<void> {
    const { line } = this.#clusters.source
    const { roundTripMs } = line
    const untilMs = performance.now() + durationMs
    for (; performance.now() < untilMs; await delay(100))
      line.roundTripMs = 2 * Math.max(0, untilMs - performance.now())
    line.roundTripMs = roundTripMs
  }

  async revokeAlter(durationMs: number): Promise<void> {
    const acls = [allowEveryone(''), { ...denyWrites(''), operation: ALTER }].map(acl => ({ ...acl, ...CLUSTER }))
    await this.createAcls(acls)
    await delay(durationMs)
    await this.deleteAcls(acls)
  }
}

const isDenyOfWrites = ({ operation, permissionType }: AclBinding): boolean =>
  operation === denyWrites('').operation && permissionType === denyWrites('').permissionType

async function aclsOf({ admin }: Clients): Promise<AclBinding[]> {
  const { resources } = await admin.describeAcls(ANY_ACL)
  return resources.flatMap(({ acls, resourcePatternType: patternType, ...resource }) =>
    acls.map(acl => ({ ...resource, patternType, ...acl })),
  )
}
