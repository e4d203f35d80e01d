/** One Kafka source, a destination in each mode, and a topic of each kind that has been promoted at each of them. */
import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict'
import { InitProducerIdApi } from '../../../src/kafka/protocol/messages/22-init-producer-id.ts'
import { withBroker } from '../clients/direct.ts'
import { eventually } from '../eventually.ts'
import { JavaDriver } from '../java/driver.ts'
import { KafkaCluster } from '../kafka/cluster.ts'
import { NEWEST_KAFKA } from '../kafka/jars.ts'
import { startJoinedNode } from '../kafka/joined-node.ts'
import { LockstepNode } from '../lockstep-process.ts'
import type { Opened } from '../opened.ts'
import { kafkaSide } from '../scenarios/both-modes.ts'
import { eagerCleaner } from '../scenarios/compacted-topic.ts'
import { MirrorLink } from '../scenarios/mirror-link.ts'
import { type RecordArgs, TopicSide } from '../scenarios/topic-side.ts'
import { writeSecretKey } from '../security/secret-key-file.ts'
import { JAVA_CLIENT_VERSION, type Mode, TOPIC_KINDS, type TopicKind } from './expectations.ts'

const HOUR_MS = 3_600_000
const START_OFFSET = 1000
/** Half of a block of producer ids. A destination's broker holds that block too, but has not assigned these ids. */
const FIRST_UNASSIGNED_ID = 500n
const SHARED_TOPICS = ['plain', 'compacted', 'transactional', 'colliding']

/** An application writes this to every topic after the promote, at the source too, so that markers precede a record. */
const LAST_RECORD: RecordArgs = { key: 'last', value: 'after the promote', timestamp: Date.now() }

export interface Destination {
  readonly node: LockstepNode
  readonly side: TopicSide
}

export interface MovedTopics {
  readonly source: TopicSide
  readonly destinations: Readonly<Record<Mode, Destination>>
}

/** Forwarding writes to the source, so each mode has its own topic of that kind. */
export const topicOf = ({ name }: TopicKind, mode: Mode): string => (name === 'forwarded' ? `${name}-${mode}` : name)

export const topicsOf = (mode: Mode): string[] =>
  TOPIC_KINDS.filter(({ markers }) => mode in markers).map(kind => topicOf(kind, mode))

export async function moveTopics(opened: Opened): Promise<MovedTopics> {
  const [cluster, joined, served, standalone, driver] = await opened.all<
    [KafkaCluster, KafkaCluster, KafkaCluster, LockstepNode, JavaDriver]
  >([
    KafkaCluster.start({ version: '4.3.1', properties: eagerCleaner }),
    KafkaCluster.start({ version: NEWEST_KAFKA, properties: { 'broker.session.timeout.ms': '30000' } }),
    KafkaCluster.start({ version: NEWEST_KAFKA }),
    LockstepNode.start({
      properties: { 'offsets.topic.num.partitions': '4', 'group.initial.rebalance.delay.ms': '0' },
    }),
    JavaDriver.start({ version: JAVA_CLIENT_VERSION }),
  ])
  const source = kafkaSide(driver, cluster)
  const clientProperties = {
    'destination.bootstrap.servers': served.bootstrap,
    'lockstep.secret.key.file': await writeSecretKey(opened),
  }
  const prepare = async (side: TopicSide, start: () => Promise<LockstepNode>): Promise<Destination> => {
    await openLocalProducer(side)
    return { side, node: await start() }
  }
  const starting = [
    prepare(new TopicSide(driver, standalone), async () => standalone),
    prepare(kafkaSide(driver, joined), () => opened.add(startJoinedNode(joined))),
    prepare(kafkaSide(driver, served), () =>
      opened.add(LockstepNode.start({ clusterId: served.clusterId, properties: clientProperties })),
    ),
    fillSource(source),
  ] as const
  // A node that starts after another step has failed would never be closed.
  await Promise.allSettled(starting)
  const [first, second, third] = await Promise.all(starting)
  const destinations = { standalone: first, joined: second, client: third }
  await Promise.all([
    ...Object.values(destinations).map(destination => moveShared(source, destination)),
    moveForwarded(source, first, 'forwarded-standalone'),
    moveForwarded(source, second, 'forwarded-joined'),
  ])
  await Promise.all(SHARED_TOPICS.map(topic => source.produce(topic, { records: [LAST_RECORD] })))
  return { source, destinations }
}

/** A Java producer that stays open. It is idempotent, and is named after the topic that it was opened for. */
async function openProducer(side: TopicSide, name: string) {
  const id = `${side.bootstrap} ${name}`
  await side.call('producer', { id, op: 'open' })
  return async (topic: string, records: readonly RecordArgs[]): Promise<void> => {
    const places = await side.call<unknown[]>('producer', { id, op: 'send', topic, partition: 0, records })
    ok(places.every(Array.isArray), JSON.stringify(places))
  }
}

/** As the first producer of its cluster it gets id 0, like the one that writes `colliding` at the source. */
async function openLocalProducer(side: TopicSide): Promise<void> {
  await side.createTopic('local')
  await (await openProducer(side, 'local'))('local', [LAST_RECORD])
}

/** Records of the last six days, an hour apart. Some have no value, and some have headers. */
const history = (count: number, keys = count, label = 'value'): RecordArgs[] =>
  Array.from({ length: count }, (_, index) => ({
    key: `key-${index % keys}`,
    value: index % 7 === 5 ? null : `${label}-${index}`,
    headers: index % 3 === 0 ? [['trace', `t${index}`]] : [],
    timestamp: Date.now() - (144 - index) * HOUR_MS,
  }))

async function fillSource(source: TopicSide): Promise<void> {
  const compacted = { 'cleanup.policy': 'compact', 'segment.ms': String(HOUR_MS), 'min.cleanable.dirty.ratio': '0' }
  const names = [...SHARED_TOPICS, 'forwarded-standalone', 'forwarded-joined']
  await source.call('create-topics', {
    topics: names.map(name => ({ name, configs: name === 'compacted' ? compacted : {} })),
  })
  await source.produce('colliding', { records: history(20) })
  await skipProducerIds(source)
  await Promise.all([fillPlain(source), fillCompacted(source), fillTransactional(source)])
}

const skipProducerIds = ({ bootstrap }: TopicSide): Promise<void> =>
  withBroker(bootstrap, async connection => {
    for (let last = 0n; last < FIRST_UNASSIGNED_ID;) {
      const request = { transactionalId: null, transactionTimeoutMs: 60_000 }
      const { response } = await connection.send(InitProducerIdApi, request, { version: 4 })
      strictEqual(response.errorCode, 0)
      last = response.producerId
    }
  })

/** The log starts in the middle of a batch. gzip is the only codec that every client has without a plugin. */
async function fillPlain(source: TopicSide): Promise<void> {
  const generate = { count: START_OFFSET + 3, timestamp: Date.now() - 150 * HOUR_MS }
  await source.produce('plain', { codec: 'gzip', batch: 300, generate })
  await source.produce('plain', { codec: 'gzip', batch: 10, records: history(100) })
  await source.deleteRecords('plain', { 0: START_OFFSET })
}

/** The cleaner leaves offset gaps before the first record, between batches and within batches. */
async function fillCompacted(source: TopicSide): Promise<void> {
  const records = history(120, 8).map((record, index) => (index % 25 === 13 ? { ...record, key: `${index}` } : record))
  await source.produce('compacted', { batch: 10, records: [...records, { key: 'active', value: 'segment' }] })
  await eventually(async () => strictEqual((await source.consume('compacted'))[0]?.records.length, 14))
}

async function fillTransactional(source: TopicSide): Promise<void> {
  for (const [index, end] of (['commit', 'abort', 'commit', 'abort'] as const).entries()) {
    const records = history(6, 6, `${end}-${index}`)
    await source.produce('transactional', { batch: 3, records, transaction: { id: 'writer', end } })
  }
}

async function mirror(
  { bootstrap }: TopicSide,
  { node }: Destination,
  topics: readonly string[],
  { forwards }: { forwards: boolean },
): Promise<MirrorLink> {
  const configs = forwards ? { 'mirror.produce.forwarding.enable': 'true' } : {}
  const link = await MirrorLink.create(node, forwards ? 'forwarding' : 'plain', { bootstrap, configs })
  await Promise.all(topics.map(topic => link.mirror(topic)))
  for (const topic of topics)
    await eventually(async () => {
      const { health, max_lag: lag, health_reasons: reasons } = await link.describe(topic)
      deepStrictEqual({ topic, health, lag, reasons }, { topic, health: 'HEALTHY', lag: 0, reasons: [] })
    })
  return link
}

async function promote(link: MirrorLink, topics: readonly string[]): Promise<void> {
  await link.promoteAtOnce(topics)
  for (const topic of topics) await link.waitForStatus(topic, 'STOPPED')
}

async function moveShared(source: TopicSide, destination: Destination): Promise<void> {
  await promote(await mirror(source, destination, SHARED_TOPICS, { forwards: false }), SHARED_TOPICS)
  await Promise.all(SHARED_TOPICS.map(topic => destination.side.produce(topic, { records: [LAST_RECORD] })))
}

/** One producer forwards more batches than a broker remembers, and keeps writing after the promote. */
async function moveForwarded(source: TopicSide, destination: Destination, topic: string): Promise<void> {
  await source.produce(topic, { records: history(10) })
  const link = await mirror(source, destination, [topic], { forwards: true })
  const send = await openProducer(destination.side, topic)
  for (let batch = 0; batch < 7; batch++) await send(topic, [{ key: 'forwarded', value: `batch-${batch}` }])
  await promote(link, [topic])
  await send(topic, [LAST_RECORD])
  await source.produce(topic, { records: [LAST_RECORD] })
}
