/**
 * Routine events on a link, against Apache Kafka. Each has its own link and a job that reads 400 orders and writes
 * invoices. The source is killed once. A failover must then protect the job, or warn of it by name.
 */
import { deepEqual, doesNotMatch, equal, match, notEqual, ok } from 'node:assert/strict'
import { after, before, type TestContext, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import type { LinkData } from '../../../src/rest/schemas/links.ts'
import type { AlterMirrorsResponse, AlterRow, FailoverReportData } from '../../../src/rest/schemas/mirrors.ts'
import { retryingKafkaJs } from '../../support/clients/kafkajs.ts'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/free-port.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { startJoinedNode } from '../../support/kafka/joined-node.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { awaitRecoveryPoint } from '../../support/recovery/await-point.ts'
import { type LaggingLine, startLaggingLine } from '../../support/recovery/lagging-line.ts'
import { skipWithout } from '../../support/requirements.ts'
import { kafkaSide, type ModeDestination, startClientMode } from '../../support/scenarios/both-modes.ts'
import { startSourceBehind } from '../../support/scenarios/distant-source.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'

const skip = skipWithout('java')
const POLL = { intervalMs: 500 }
const REWIND_MS = 30_000
const opened = new Opened()
let source: TopicSide
let bootstrap: string
let line: LaggingLine
let destinations: readonly ModeDestination[] = []

const everywhere = (work: (destination: ModeDestination) => Promise<unknown>) => Promise.all(destinations.map(work))
const prefixed = (key: string, name: string) =>
  JSON.stringify({ [key]: [{ name, patternType: 'PREFIXED', filterType: 'INCLUDE' }] })

const commit = (side: TopicSide, group: string, offsets: Record<string, number>) =>
  eventually(async () => {
    doesNotMatch(JSON.stringify(await side.call('admin-groups', { op: 'alter-offsets', group, offsets })), /error/i)
  }, POLL)

const offsetOf = async (side: TopicSide, group: string, topic: string) =>
  (await side.call<Record<string, number[] | undefined>>('admin-groups', { op: 'offsets', group }))[`${topic}-0`]?.[0]

/** Its link and its group have its name, and its topics begin with it. */
class Job {
  readonly name: string
  /** Further groups that commit what the job commits. */
  readonly twins: string[] = []
  #orders = 0

  constructor(name: string) {
    this.name = name
  }

  /** The job has processed 100 orders, and the recovery point covers that. */
  async start(more: readonly string[] = [], configs: Record<string, string> = {}) {
    const { name } = this
    const topics = ['orders', 'invoices', ...more].map(topic => `${name}-${topic}`)
    for (const topic of topics) await source.createTopic(topic)
    const syncing = {
      'consumer.offset.sync.enable': 'true',
      'consumer.offset.sync.ms': '2000',
      'consumer.offset.group.filters': prefixed('groupFilters', name),
    }
    await everywhere(async ({ node }) => {
      const link = await MirrorLink.create(node, name, { bootstrap, configs: { ...syncing, ...configs } })
      for (const topic of topics) await link.mirror(topic)
    })
    await this.work(100)
    await this.isCovered()
  }

  /** Resolves when the commit is synced. */
  async work(count: number, output = 'invoices') {
    const { name } = this
    for (const topic of ['orders', output]) await source.produce(`${name}-${topic}`, { generate: { count } })
    this.#orders += count
    for (const group of [...this.twins, name]) await commit(source, group, { [`${name}-orders-0`]: this.#orders })
    await everywhere(({ side }) => eventually(async () => equal(await this.offsetAt(side), this.#orders), POLL))
  }

  isCovered = (topics?: readonly string[]) =>
    everywhere(({ node }) =>
      awaitRecoveryPoint(
        node.rest,
        this.name,
        topics?.map(topic => `${this.name}-${topic}`),
      ),
    )

  async withhold(topic: string) {
    line.withheld.add(`${(await eventually(() => source.describe(`${this.name}-${topic}`))).id}-0`)
  }

  /** The job processes 300 more orders, whose output is not mirrored. */
  async lag(output = 'invoices') {
    await this.withhold(output)
    await this.work(300, output)
  }

  /** The recovery point in REST, and its age in the metrics. */
  async pointAt({ node }: ModeDestination) {
    const { recovery_point: point } = (await node.rest.call('GET', `/links/${this.name}`)) as LinkData
    const { body } = await node.rest.request('GET', '/metrics')
    const metric = RegExp(`^lockstep_recovery_point_age_seconds\\{.*link="${this.name}".*\\} (\\S+)`, 'm')
    const seconds = metric.exec(String(body))?.[1]
    ok(point)
    return { ...point, metricMs: seconds === undefined ? null : Math.round(Number(seconds) * 1000) }
  }

  /** Asserts it once, because the age must not look fresh for a while. */
  async hasUnknownAge(at: ModeDestination, topic: string) {
    const { age_ms: ageMs, metricMs, held_back_by: heldBackBy } = await this.pointAt(at)
    deepEqual({ ageMs, metricMs }, { ageMs: null, metricMs: null }, at.mode)
    ok(heldBackBy.includes(`${this.name}-${topic}`), `${at.mode}: ${heldBackBy}`)
  }

  offsetAt = (side: TopicSide) => offsetOf(side, this.name, `${this.name}-orders`)

  async failOver({ node }: ModeDestination, query = ''): Promise<AlterRow[]> {
    const path = `/links/${this.name}/mirrors:failover${query}`
    const { data } = (await node.rest.call('POST', path, { mirror_topic_name_pattern: '.*' })) as AlterMirrorsResponse
    for (const row of data) equal(row.error_message, null, row.mirror_topic_name)
    return data
  }
}

const warningsOf = (rows: readonly AlterRow[]) => rows.flatMap(row => row.warnings).join('\n')
const autoCreating = (prefix: string) => ({
  'auto.create.mirror.topics.enable': 'true',
  'auto.create.mirror.topics.filters': prefixed('topicFilters', prefix),
})

interface Event {
  readonly title: string
  readonly happen: (job: Job) => Promise<void>
  readonly check: (job: Job, at: ModeDestination, t: TestContext) => Promise<void>
}

const resumesAt = (offset: number) => async (job: Job, at: ModeDestination) => {
  doesNotMatch(warningsOf(await job.failOver(at)), /may be missing/)
  equal(await job.offsetAt(at.side), offset)
}

const namesItsOffsets = async (job: Job, at: ModeDestination) => {
  for (const query of ['?validate_only=true', ''])
    match(warningsOf(await job.failOver(at, query)), RegExp(`may be missing.*"${job.name}" to 100 in partition 0`))
}

/** The properties of Java consumers, by group. */
const MEMBERS = {
  'early-classic': {},
  'early-static': { 'group.instance.id': 'pod-0' },
  'early-consumer': { 'group.protocol': 'consumer' },
}

/** Resolves once the consumer has its position, to a check that it has read the records from this offset on. */
async function joinEarly({ side, mode }: ModeDestination, group: string, properties: object, t: TestContext) {
  const call = <T>(op: string, args: object = {}) => side.call<T>('consumer', { id: `${mode}-${group}`, op, ...args })
  await call('open', { properties: { 'group.id': group, ...properties } })
  t.after(() => call('close', { seconds: 1 }))
  await call('subscribe', { topics: ['early-orders'] })
  await eventually(async () => equal(await call('position', { partition: 'early-orders-0' }), 400), POLL)
  return async (offset: number) => {
    await eventually(async () => equal((await call<{ records: number }>('state')).records, 400 - offset), POLL)
    equal((await call<[string, number][]>('take'))[0]?.[1], offset, group)
  }
}

const EVENTS: Record<string, Event> = {
  fresh: {
    title: 'a new topic gets its mirror promptly, and holds the point back',
    async happen(job) {
      await job.start([], autoCreating('fresh-new'))
      await source.createTopic('fresh-new')
      await job.lag('new')
      await everywhere(({ side }) => eventually(() => side.describe('fresh-new'), POLL))
    },
    async check(job, at) {
      await job.failOver(at)
      equal(await job.offsetAt(at.side), 100)
    },
  },
  taken: {
    title: 'a topic whose name is taken holds the point back, and the age is true',
    async happen(job) {
      await everywhere(({ side }) => side.createTopic('taken-new'))
      await job.start([], autoCreating('taken-new'))
      await source.createTopic('taken-new')
      await source.produce('taken-new', { generate: { count: 1 } })
      const writtenMs = Date.now()
      await job.work(300, 'new')
      await everywhere(async at => {
        await eventually(async () => deepEqual((await job.pointAt(at)).held_back_by, ['taken-new (no mirror)']), POLL)
        const missingMs = Date.now() - writtenMs
        const { age_ms: ageMs, metricMs } = await job.pointAt(at)
        ok(Math.min(ageMs ?? 0, metricMs ?? 0) >= missingMs, `${at.mode}: ${ageMs} and ${metricMs} < ${missingMs}`)
      })
    },
    check: resumesAt(100),
  },
  paused: {
    title: 'the age is unknown while a progress topic is paused',
    async happen(job) {
      await job.start(['positions'], { 'mirror.progress.topics': 'paused-positions' })
      await everywhere(async at => {
        const link = MirrorLink.of(at.node, job.name)
        await link.must('pause', ['paused-positions'])
        await job.hasUnknownAge(at, 'positions')
        await link.must('resume', ['paused-positions'])
        await eventually(async () => notEqual((await job.pointAt(at)).metricMs, null), POLL)
      })
      await job.lag()
    },
    check: resumesAt(100),
  },
  copying: {
    title: 'the age is unknown during a first copy',
    async happen(job) {
      await job.start()
      await source.createTopic('copying-archive')
      await job.withhold('archive')
      await source.produce('copying-archive', { generate: { count: 500 } })
      await everywhere(async at => {
        await MirrorLink.of(at.node, job.name).mirror('copying-archive')
        await job.hasUnknownAge(at, 'archive')
      })
      await job.work(300, 'archive')
      await everywhere(at => job.hasUnknownAge(at, 'archive'))
    },
    async check(job, at) {
      match(
        warningsOf(await job.failOver(at)),
        /newer than the recovery point: copying-archive\. Output .* \(copying\)/,
      )
      equal(await job.offsetAt(at.side), 100)
    },
  },
  deleted: {
    title: 'a deleted topic holds nothing back',
    async happen(job) {
      await job.start(['clicks'])
      await source.deleteTopic('deleted-clicks')
      await job.work(50)
      await job.isCovered()
      await job.lag()
    },
    check: resumesAt(150),
  },
  stale: {
    title: 'a topic past the rewind limit is named, and the others keep their point',
    async happen(job) {
      await job.start(['clicks'], { 'consumer.offset.rewind.max.ms': String(REWIND_MS) })
      await job.withhold('clicks')
      await source.produce('stale-clicks', { generate: { count: 5 } })
      await job.work(50)
      await delay(REWIND_MS)
      await job.isCovered(['orders', 'invoices'])
      await job.lag()
    },
    async check(job, at) {
      match(warningsOf(await job.failOver(at)), /leaves out these topics, .*: stale-clicks\. Output .* \(stale\)/)
      equal(await job.offsetAt(at.side), 150)
    },
  },
  early: {
    title: 'members that have joined early read the rewound offsets',
    async happen(job) {
      job.twins.push(...Object.keys(MEMBERS))
      await job.start()
      await job.lag()
    },
    async check(job, at, t) {
      const kafka = retryingKafkaJs(at.side.bootstrap)
      const consumer = kafka.consumer({ groupId: job.name, maxWaitTimeInMs: 200 })
      t.after(() => consumer.disconnect())
      await consumer.subscribe({ topics: ['early-orders'] })
      const joined = new Promise(resolve => consumer.on(consumer.events.GROUP_JOIN, resolve))
      const read: string[] = []
      await consumer.run({ autoCommit: false, eachMessage: async ({ message }) => void read.push(message.offset) })
      const members = Object.entries(MEMBERS).map(([group, properties]) => joinEarly(at, group, properties, t))
      const [checks] = await Promise.all([Promise.all(members), joined])
      doesNotMatch(warningsOf(await job.failOver(at, '?validate_only=true')), /may be missing/)
      await resumesAt(100)(job, at)
      for (const hasReadFrom of checks) await hasReadFrom(100)
      await eventually(async () => deepEqual([read[0], read.length], ['100', 300]), POLL)
    },
  },
  backlog: {
    title: 'retention keeps the records that a group has not read',
    async happen(job) {
      await source.createTopic('backlog-jobs', { configs: { 'retention.ms': '3600000' } })
      await source.produce('backlog-jobs', { generate: { count: 1000 } })
      await commit(source, 'backlog-slow', { 'backlog-jobs-0': 400 })
      await job.start()
      await everywhere(async ({ node, side }) => {
        await MirrorLink.of(node, job.name).mirror('backlog-jobs')
        await eventually(async () => equal(await offsetOf(side, 'backlog-slow', 'backlog-jobs'), 400), POLL)
      })
      await job.isCovered()
    },
    async check(job, at) {
      match(warningsOf(await job.failOver(at)), /"backlog-jobs" that these groups have not read: backlog-slow\./)
      await eventually(async () => equal((await at.side.describe('backlog-jobs')).configs['retention.ms'], '-1'), POLL)
      await commit(at.side, 'backlog-slow', { 'backlog-jobs-0': 1000 })
    },
  },
  conflict: {
    title: 'a group that has committed here gets the offsets to reset to',
    happen: job => job.start().then(() => job.lag()),
    async check(job, at) {
      await commit(at.side, job.name, { 'conflict-orders-0': 399 })
      await namesItsOffsets(job, at)
    },
  },
  state: {
    title: 'a Streams application is warned of its state, and the report is stored',
    happen: job => job.start(['seen-changelog']).then(() => job.lag()),
    async check(job, at) {
      const rows = await job.failOver(at)
      match(warningsOf(rows), /state of the Kafka Streams application "state" does not return/)
      // The response waits only briefly for the report to be stored.
      await eventually(async () => {
        const { data } = (await at.node.rest.call('GET', '/links/state/failover-report')) as FailoverReportData
        equal(warningsOf(data), warningsOf(rows))
        equal(data.find(row => row.mirror_topic_name === 'state-orders')?.group_offsets[0]?.repeated_records, 300)
      })
    },
  },
  idle: {
    title: 'an open transaction of another producer rewinds nothing',
    async happen(job) {
      await job.start(['audit'])
      const transaction = { id: 'auditor', end: 'open' } as const
      const properties = { 'transaction.timeout.ms': '900000' }
      await source.produce('idle-audit', { generate: { count: 5 }, transaction, properties })
      await job.work(300)
      await job.isCovered()
    },
    check: resumesAt(400),
  },
  quiet: {
    title: 'a group that began at the latest offset does not return to old records',
    async happen(job) {
      await job.start(['rare'])
      await source.produce('quiet-rare', { generate: { count: 500, timestamp: Date.now() - 3 * 86_400_000 } })
      await job.isCovered()
      await job.lag()
      await source.produce('quiet-rare', { generate: { count: 1 } })
      await commit(source, 'quiet-late', { 'quiet-rare-0': 501 })
      await everywhere(({ side }) =>
        eventually(async () => equal(await offsetOf(side, 'quiet-late', 'quiet-rare'), 501), POLL),
      )
    },
    async check(job, at) {
      await job.failOver(at)
      equal(await offsetOf(at.side, 'quiet-late', 'quiet-rare'), 500)
    },
  },
  split: {
    title: 'a split transaction has its transactional id and its offsets',
    async happen(job) {
      await job.start()
      await job.lag()
      await source.produce('split-orders', { generate: { count: 5 }, transaction: { id: 'transfers', end: 'commit' } })
      await everywhere(at =>
        eventually(
          async () => match(JSON.stringify(await job.failOver(at, '?validate_only=true')), /"transfers".*405/),
          POLL,
        ),
      )
    },
    async check(job, at) {
      const producers = (await job.failOver(at)).flatMap(row => row.split_transactions?.producers ?? [])
      deepEqual(
        producers.map(each => [each.transactional_id, each.first_offset, each.last_offset]),
        [['transfers', 400, 405]],
      )
    },
  },
}

const jobs = new Map<string, Promise<Job>>()

before(async () => {
  if (skip) return
  const [near = 0, port = 0] = await freePorts(2)
  const [driver, started] = await opened.all([
    JavaDriver.start({ version: '4.3.1' }),
    startLaggingLine(near, port),
  ] as const)
  line = started
  const joined = async (): Promise<ModeDestination> => {
    const cluster = await opened.add(KafkaCluster.start({ version: '4.3.1' }))
    return { mode: 'joined', node: await opened.add(startJoinedNode(cluster)), side: kafkaSide(driver, cluster) }
  }
  const standalone = async (): Promise<ModeDestination> => {
    const node = await opened.add(LockstepNode.start())
    return { mode: 'standalone', node, side: new TopicSide(driver, node) }
  }
  const starts = [
    startSourceBehind(opened, { port, bootstrap: `127.0.0.1:${near}` }),
    joined(),
    startClientMode(opened, driver),
    standalone(),
  ] as const
  await Promise.allSettled(starts)
  const [behind, ...all] = await Promise.all(starts)
  destinations = all
  bootstrap = behind.bootstrap
  source = kafkaSide(driver, behind.cluster)
  for (const [name, { happen }] of Object.entries(EVENTS)) {
    const job = new Job(name)
    jobs.set(
      name,
      happen(job).then(() => job),
    )
  }
  // An event that fails to happen fails its own tests.
  await Promise.allSettled(jobs.values())
  await behind.cluster.node(1).kill()
})
after(() => opened.close())

for (const mode of ['joined', 'client', 'standalone'])
  for (const [name, { title, check }] of Object.entries(EVENTS))
    test(`${mode}: ${title}`, { skip }, async t => {
      const [job, at] = [await jobs.get(name), destinations.find(each => each.mode === mode)]
      ok(job && at)
      await check(job, at, t)
    })

test('a held retention returns by itself once the group has read the records', { skip }, async () => {
  await everywhere(({ side }) =>
    eventually(async () => equal((await side.describe('backlog-jobs')).configs['retention.ms'], '3600000'), POLL),
  )
})
