// Links with passwords and mirrors in every stable state, as an operator would have them before an upgrade.

import { deepStrictEqual, rejects, strictEqual } from 'node:assert/strict'
import { type Admin, Partitioners, type Producer } from 'kafkajs'
import { isControl } from '../../../src/kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../src/kafka/protocol/batches/batch-iteration.ts'
import { OffsetCommitApi } from '../../../src/kafka/protocol/messages/08-offset-commit.ts'
import { FindCoordinatorApi } from '../../../src/kafka/protocol/messages/10-find-coordinator.ts'
import { HostCluster } from '../../../src/tools/host-cluster/host-cluster.ts'
import { retryingKafkaJs } from '../clients/kafkajs.ts'
import { eventually } from '../eventually.ts'
import { freePorts } from '../free-port.ts'
import { LockstepNode } from '../lockstep-process.ts'
import type { Opened } from '../opened.ts'
import { breakConnection } from '../scenarios/broken-connection.ts'
import { type MirrorData, MirrorLink } from '../scenarios/mirror-link.ts'
import { passwordLinkConfigs, passwordListener } from '../security/password-source.ts'
import { promoteAtOnce } from './promote-at-once.ts'

/** By link and topic. */
const STATUSES = {
  main: {
    active: 'ACTIVE',
    paused: 'PAUSED',
    promoted: 'STOPPED',
    'failed-over': 'STOPPED',
    promoting: 'PENDING_STOPPED',
    failed: 'FAILED',
  },
  paused: { 'link-paused': 'LINK_PAUSED' },
  unreachable: { 'source-unavailable': 'SOURCE_UNAVAILABLE' },
  refused: { 'link-failed': 'LINK_FAILED' },
} as const
const STATUS_BY_TOPIC = Object.fromEntries(Object.values(STATUSES).flatMap(Object.entries))
const TOPICS = Object.keys(STATUS_BY_TOPIC)
const PARTITIONS = [0, 1]
const MESSAGES = PARTITIONS.map(partition => ({ partition, value: 'a value that the write fence would refuse' }))
const GROUP = 'readers'
const LINK_CONFIGS = { ...passwordLinkConfigs, 'availability.check.ms': '1000', 'metadata.max.age.ms': '1000' }
const OFFSET_SYNC = {
  'consumer.offset.sync.enable': 'true',
  'consumer.offset.sync.ms': '1000',
  'consumer.offset.group.filters': '{"groupFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}',
}
const FAIL_FAST = { 'availability.check.consecutive.failure.threshold': '1', 'cluster.link.retry.timeout.ms': '1000' }

/** Resources whose responses must keep their fields. */
export const RESOURCES: readonly string[] = [
  ...['', '/nodes', '/brokers', '/topics', '/topics/active/partitions', '/topics/active/configs', '/links'],
  ...['', '/configs', '/groups', '/mirrors', '/mirrors/promoted/history'].map(path => `/links/main${path}`),
]

interface Clients {
  readonly admin: Admin
  readonly producer: Producer
  readonly raw: HostCluster
  /** The offsets and checksums of a topic's data batches. */
  readonly batches: (topic: string) => Promise<string[]>
  readonly close: () => Promise<void>
}

async function connect(bootstrap: string): Promise<Clients> {
  const kafka = retryingKafkaJs(bootstrap)
  const admin = kafka.admin()
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  const raw = new HostCluster(new Map([['bootstrap.servers', bootstrap]]))
  await Promise.all([admin.connect(), producer.connect()])
  const batches = async (topic: string): Promise<string[]> => {
    const found: string[] = []
    for (const partition of PARTITIONS)
      for (const batch of batchesIn(
        (await raw.kafka.readBatches(topic, partition, { offset: 0, maxBytes: 1 << 20 })).records,
      ))
        if (!isControl(batch)) found.push(`${topic}-${partition} ${batch.baseOffset} ${batch.crc}`)
    return found
  }
  const close = async () => void (await Promise.all([admin.disconnect(), producer.disconnect(), raw.close()]))
  return { admin, producer, raw, batches, close }
}

/** Uses raw requests, because KafkaJS joins the group in order to commit, which takes seconds. */
async function commitOffset(source: HostCluster, committedOffset: bigint): Promise<void> {
  await source.send('any', async to => (await to.send(FindCoordinatorApi, { coordinatorKeys: [GROUP] })).response)
  const partitions = [{ partitionIndex: 0, committedOffset, committedMetadata: '' }]
  const topics = (await source.topics(['active'])).map(({ name, topicId }) => ({ name, topicId, partitions }))
  const response = await source.send(
    'any',
    async to => (await to.send(OffsetCommitApi, { groupId: GROUP, memberId: '', topics })).response,
  )
  strictEqual(response.topics[0]?.partitions[0]?.errorCode, 0)
}

interface Sides {
  readonly source: Clients
  readonly destination: Clients
  /** The source's listener that requires a password. */
  readonly bootstrap: string
  readonly commitOpenTransaction: () => Promise<void>
}

export class Deployment {
  /** Runs this version. */
  readonly sourceNode: LockstepNode
  readonly #sides: Sides
  #committedOffset = 0

  private constructor(sourceNode: LockstepNode, sides: Sides) {
    this.sourceNode = sourceNode
    this.#sides = sides
  }

  /** Starts a source with its topics. `destination` is the bootstrap server of the cluster that will be upgraded. */
  static async start(opened: Opened, destination: string): Promise<Deployment> {
    const [port = 0] = await freePorts(1)
    const sourceNode = await opened.add(LockstepNode.start(passwordListener(port)))
    const { bootstrap } = sourceNode
    const source = await opened.add(connect(bootstrap))
    await source.admin.createTopics({ topics: TOPICS.map(topic => ({ topic, numPartitions: PARTITIONS.length })) })
    for (const topic of TOPICS) await source.producer.send({ topic, messages: MESSAGES })
    const producer = retryingKafkaJs(bootstrap).producer({
      transactionalId: 'delays-the-promotion',
      transactionTimeout: 900_000,
      createPartitioner: Partitioners.DefaultPartitioner,
    })
    await opened.add(producer.connect().then(() => ({ close: () => producer.disconnect() })))
    const transaction = await producer.transaction()
    await transaction.send({ topic: 'promoting', messages: MESSAGES })
    return new Deployment(sourceNode, {
      source,
      destination: await opened.add(connect(destination)),
      bootstrap: `127.0.0.1:${port}`,
      commitOpenTransaction: () => transaction.commit(),
    })
  }

  /** Creates the links and mirrors, and brings each mirror into its state. */
  async populate(node: LockstepNode): Promise<void> {
    const { source, bootstrap } = this.#sides
    for (const [name, mirrors] of Object.entries(STATUSES)) {
      const configs = { ...LINK_CONFIGS, ...(name === 'main' ? OFFSET_SYNC : {}) }
      const link = await eventually(() => MirrorLink.create(node, name, { bootstrap, configs }))
      for (const topic of Object.keys(mirrors)) await link.mirror(topic)
    }
    for (const topic of TOPICS) await this.#assertMirrored(topic)
    const main = MirrorLink.of(node, 'main')
    await main.must('pause', ['paused'])
    await eventually(() => promoteAtOnce(main, ['promoted']))
    await eventually(() => promoteAtOnce(main, ['promoting']))
    await main.failOver(['failed-over'])
    await source.admin.deleteTopics({ topics: ['failed'] })
    await source.admin.createTopics({ topics: [{ topic: 'failed', numPartitions: PARTITIONS.length }] })
    await main.alter({ 'cluster.link.retry.timeout.ms': '3000' })
    await MirrorLink.of(node, 'paused').alter({ 'cluster.link.paused': 'true' })
    const [unusedPort] = await freePorts(1)
    await breakConnection(node, 'unreachable', { ...FAIL_FAST, 'bootstrap.servers': `127.0.0.1:${unusedPort}` })
    const wrongPassword = passwordLinkConfigs['sasl.jaas.config'].replace('s3cret', 'wrong')
    await breakConnection(node, 'refused', { ...FAIL_FAST, 'sasl.jaas.config': wrongPassword })
    await this.assertRunning(node)
  }

  /** Every mirror has its status, and new records and group offsets arrive, which requires the stored password. */
  async assertRunning(node: LockstepNode): Promise<void> {
    const { source, destination } = this.#sides
    await eventually(async () => {
      const { data } = (await node.rest.call('GET', '/links/-/mirrors')) as { data: MirrorData[] }
      const own = data.filter(mirror => mirror.link_name in STATUSES)
      deepStrictEqual(
        Object.fromEntries(own.map(mirror => [mirror.mirror_topic_name, mirror.mirror_status])),
        STATUS_BY_TOPIC,
      )
    })
    await source.producer.send({ topic: 'active', messages: MESSAGES })
    await this.#assertMirrored('active')
    const offset = String(++this.#committedOffset)
    await eventually(() => commitOffset(source.raw, BigInt(offset)))
    await eventually(async () => {
      const [synced] = await destination.admin.fetchOffsets({ groupId: GROUP, topics: ['active'] })
      strictEqual(synced?.partitions.find(({ partition }) => partition === 0)?.offset, offset)
    })
  }

  /** Stored facts that an upgrade must keep: link ids, link properties, the history of mirrors, and record batches. */
  async storedFacts(node: LockstepNode): Promise<string[]> {
    const facts: string[] = []
    for (const [link, mirrors] of Object.entries(STATUSES)) {
      const { cluster_link_id: id } = (await node.rest.call('GET', `/links/${link}`)) as { cluster_link_id: string }
      const { data } = (await node.rest.call('GET', `/links/${link}/configs`)) as {
        data: { name: string; value: string | null; is_default: boolean }[]
      }
      facts.push(
        ...data.filter(config => !config.is_default).map(({ name, value }) => `${link} ${id} ${name}=${value}`),
      )
      for (const topic of Object.keys(mirrors)) {
        const history = await MirrorLink.of(node, link).history(topic)
        facts.push(...history.map(entry => `${topic} ${entry.event} ${entry.mirror_status} ${entry.reason}`))
        facts.push(...(await this.#sides.destination.batches(topic)))
      }
    }
    return facts
  }

  /** Takes every mirror out of its stored state, and checks that it then mirrors or accepts writes. */
  async assertOperable(node: LockstepNode): Promise<void> {
    const { source, destination, bootstrap, commitOpenTransaction } = this.#sides
    const main = MirrorLink.of(node, 'main')
    await rejects(destination.producer.send({ topic: 'paused', messages: MESSAGES }), { name: 'KafkaJSProtocolError' })
    await main.must('resume', ['paused'])
    await MirrorLink.of(node, 'paused').alter({ 'cluster.link.paused': 'false' })
    await MirrorLink.of(node, 'unreachable').alter({ 'bootstrap.servers': bootstrap })
    await MirrorLink.of(node, 'refused').alter(passwordLinkConfigs)
    for (const topic of ['paused', 'link-paused', 'source-unavailable', 'link-failed']) {
      await source.producer.send({ topic, messages: MESSAGES })
      await this.#assertMirrored(topic)
    }
    await commitOpenTransaction()
    await main.waitForStatus('promoting', 'STOPPED')
    await main.failOver(['active', 'failed'])
    for (const topic of ['active', 'failed', 'promoting', 'promoted', 'failed-over'])
      await eventually(() => destination.producer.send({ topic, messages: MESSAGES }))
  }

  async #assertMirrored(topic: string): Promise<void> {
    const expected = await this.#sides.source.batches(topic)
    await eventually(async () => deepStrictEqual(await this.#sides.destination.batches(topic), expected))
  }
}
