/**
 * Flink and Debezium move by the procedures of docs/migration.md, once for each mode. Each destination is the source of
 * the next cutover, so the tests run in order. At a destination, the applications have only the ACLs that were synced.
 */
import { deepStrictEqual, match, ok, strictEqual } from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import type { CutoverData } from '../../../src/rest/schemas/cutover.ts'
import { Debezium, readChanges } from '../../support/applications/debezium.ts'
import { FlinkJob } from '../../support/applications/flink-job.ts'
import { clientNodeProperties, diagnosing, NODE_PERMISSIONS } from '../../support/client-mode/client-fixture.ts'
import type { ClientPlace } from '../../support/clients/client-record.ts'
import { javaProperties } from '../../support/clients/client-security.ts'
import { eventually } from '../../support/eventually.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { startJoinedNode } from '../../support/kafka/joined-node.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { lockstep } from '../../support/scenarios/command-line.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'
import { authOf, grant, SUPER_USERS, securityOf } from '../../support/security/plain-cluster.ts'
import { writeSecretKey } from '../../support/security/secret-key-file.ts'
import { allow } from '../../support/security/secured-cluster.ts'

const WAIT = { intervalMs: 500 }
const PARTITIONS = [0, 1]
const START_OFFSET = 1000
const EVERY_NAME = [{ name: '*', patternType: 'LITERAL', filterType: 'INCLUDE' }]
const LINK_CONFIGS = {
  ...javaProperties(authOf('admin')),
  'consumer.offset.sync.enable': 'true',
  'consumer.offset.sync.ms': '2000',
  'consumer.offset.group.filters': JSON.stringify({ groupFilters: EVERY_NAME }),
  'acl.sync.enable': 'true',
  'acl.sync.scope': 'ALL',
  'acl.filters': JSON.stringify({ aclFilters: [{ accessFilter: { principal: 'User:app' } }] }),
  'auto.create.mirror.topics.enable': 'true',
  'auto.create.mirror.topics.filters': JSON.stringify({ topicFilters: EVERY_NAME }),
}
const APPLICATION_PERMISSIONS = [
  ...['events', 'counted', 'connect-', 'shop.'].flatMap(prefix => allow('app', ['TOPIC', prefix, 'PREFIXED'], 'ALL')),
  ...['flink-counts', 'connect-'].flatMap(prefix => [
    ...allow('app', ['GROUP', prefix, 'PREFIXED'], 'READ'),
    ...allow('app', ['TRANSACTIONAL_ID', prefix, 'PREFIXED'], 'WRITE'),
  ]),
]
const BROKER_PROPERTIES = {
  ...securityOf('broker'),
  'rest.allow.anonymous': 'true',
  'super.users': `${SUPER_USERS};User:ANONYMOUS`,
}

/** A cluster, seen by a super user, and the node that mirrors into it. */
interface Destination {
  readonly side: TopicSide
  readonly node: LockstepNode
}

const DESTINATIONS: Readonly<Record<string, (site: Opened) => Promise<Destination>>> = {
  async joined(site) {
    const cluster = await startKafka(site)
    return { side: sideOf(cluster), node: await site.add(startJoinedNode(cluster, { properties: BROKER_PROPERTIES })) }
  },
  async client(site) {
    const cluster = await startKafka(site)
    await grant(cluster, sideOf(cluster), NODE_PERMISSIONS)
    const properties = clientNodeProperties(cluster, 'lockstep', await writeSecretKey(site))
    const node = await site.add(LockstepNode.start({ clusterId: cluster.clusterId, properties }))
    return { side: sideOf(cluster), node }
  },
  async standalone(site) {
    const node = await site.add(LockstepNode.start({ properties: BROKER_PROPERTIES }))
    // The source has these grants from the move before, and a cutover refuses to lock their principal out.
    await grant(node, sideOf(node), NODE_PERMISSIONS)
    return { side: sideOf(node), node }
  },
}

const opened = new Opened()
let driver: JavaDriver
let flink: FlinkJob
let debezium: Debezium
/** Where the applications run. */
let current: { readonly site: Opened; readonly side: TopicSide; readonly sinkUid: string }
let isMoving = false
let newestNode: LockstepNode | undefined
/** Records in each partition of `events`, above the start offset. */
let events = 0

const diagnosed = diagnosing(() => ({
  diagnosis: async () =>
    Object.entries({ flink, debezium, node: newestNode })
      .map(([name, process]) => `--- ${name}\n${process?.output.slice(-4000)}`)
      .join('\n'),
}))

describe('Flink and Debezium', { skip: skipWithout('java', 'postgres') }, () => {
  before(diagnosed(start))
  after(() => opened.close())
  for (const [mode, startDestination] of Object.entries(DESTINATIONS))
    test(
      `${mode} mode: after a cutover, each record and each change arrives once`,
      diagnosed(() => move(`sink-${mode}`, startDestination)),
    )
})

const startKafka = (site: Opened): Promise<KafkaCluster> =>
  site.add(KafkaCluster.start({ version: '4.3.1', properties: securityOf('broker') }))
const sideOf = ({ bootstrap }: ClientPlace): TopicSide =>
  new TopicSide(driver, { bootstrap, dataDirectory: '', auth: authOf('admin') })
const asApplication = ({ bootstrap }: ClientPlace): ClientPlace => ({ bootstrap, auth: authOf('app') })
const openSite = (): Promise<Opened> => opened.add(Promise.resolve(new Opened()))

async function start(): Promise<void> {
  const site = await openSite()
  const cluster = await startKafka(site)
  ;[driver, flink, debezium] = await opened.all<[JavaDriver, FlinkJob, Debezium]>([
    JavaDriver.start({ version: '4.3.1' }),
    FlinkJob.compile(),
    Debezium.open(),
  ])
  const side = sideOf(cluster)
  current = { site, side, sinkUid: 'sink' }
  await grant(cluster, side, APPLICATION_PERMISSIONS)
  await debezium.startWorker(asApplication(side))
  for (const topic of ['events', 'counted']) await side.createTopic(topic, { partitions: PARTITIONS.length })
  for (const partition of PARTITIONS) await side.produce('events', { partition, generate: { count: START_OFFSET } })
  await side.deleteRecords('events', { 0: START_OFFSET, 1: START_OFFSET })
  await flink.start(asApplication(side), current)
  await debezium.createConnector()
  await produceEvents(side)
  await assertComplete(side)
}

async function move(sinkUid: string, startDestination: (site: Opened) => Promise<Destination>): Promise<void> {
  ok(!isMoving, 'an earlier move has failed')
  isMoving = true
  const source = current.side
  const site = await openSite()
  const { side, node } = await startDestination(site)
  newestNode = node
  debezium.startChanges()
  await MirrorLink.create(node, 'move', { bootstrap: source.bootstrap, configs: LINK_CONFIGS })

  // The savepoint holds transactions with records, and the job leaves a backlog.
  await produceEvents(source)
  await waitForOutput(source)
  await flink.stopWithSavepoint()
  await produceEvents(source)
  const cutover = 'cutover --link move --block-writes --source-allows-everyone false'
  const report = await eventually(() => run(node, `${cutover} --dry-run -o json`), WAIT)
  for (const id of ['flink-counts', 'connect-workers-shop'])
    match(report, new RegExp(`the transactional ids \\W*${id}`))
  const result: CutoverData = JSON.parse(await run(node, `${cutover} --quiet-period 3s -o json`))
  deepStrictEqual([result.state, result.stranded_records], ['COMPLETED', 0])
  ok((await readChanges(source)).length < debezium.expected.length, 'the write block has interrupted Debezium')

  await debezium.startWorker(asApplication(side))
  // The control: with its old uid, the sink commits the savepoint's transactions again.
  await flink.start(asApplication(side), current)
  match(await flink.ended(), /InvalidPidMappingException/)
  await flink.start(asApplication(side), { sinkUid, ignoreUnclaimedState: true })
  await produceEvents(side)
  await debezium.stopChanges()
  await assertComplete(side)

  await run(node, 'link delete move --force')
  await current.site.close()
  current = { site, side, sinkUid }
  isMoving = false
}

async function run(node: LockstepNode, line: string): Promise<string> {
  const { status, stdout, stderr } = await lockstep(node, line.split(' '))
  strictEqual(status, 0, `lockstep ${line}\n${stdout}${stderr}`)
  return stdout
}

async function produceEvents(side: TopicSide): Promise<void> {
  const numbers = Array.from({ length: 200 }, () => ++events)
  for (const partition of PARTITIONS)
    await side.produce('events', { partition, records: numbers.map(number => ({ value: `${partition} ${number}` })) })
}

/** Each event has its own number as its count, unless the job has lost its state, or skipped or repeated a record. */
async function assertCounted(side: TopicSide): Promise<void> {
  const read = await side.consume('counted', { isolation: 'read_committed', content: true })
  deepStrictEqual(
    Object.values(read).map(({ records }) => records.map(row => row[7])),
    PARTITIONS.map(partition => Array.from({ length: events }, (_, index) => `${partition} ${index + 1} ${index + 1}`)),
  )
}

/** Waits until the sink has written the output of the last events, in transactions that are still open. */
const waitForOutput = (side: TopicSide): Promise<void> =>
  eventually(async () => {
    const read = await side.consume('counted', { isolation: 'read_uncommitted', content: true })
    deepStrictEqual(
      Object.values(read).map(({ records }) => records.at(-1)?.[7]),
      PARTITIONS.map(partition => `${partition} ${events} ${events}`),
    )
  }, WAIT)

async function assertComplete(side: TopicSide): Promise<void> {
  await waitForOutput(side)
  await flink.checkpoint()
  await eventually(() => assertCounted(side), WAIT)
  await eventually(async () => deepStrictEqual(await readChanges(side), debezium.expected), WAIT)
}
