/** The rows of the matrix: each operation as an operator runs it, and its effect as Kafka's Java clients see it. */
import { deepStrictEqual, notStrictEqual, ok, strictEqual } from 'node:assert/strict'
import { FORWARDING_KEY } from '../../../src/link/config/forwarding-configs.ts'
import { eventually } from '../eventually.ts'
import type { LockstepNode } from '../lockstep-process.ts'
import type { Opened } from '../opened.ts'
import { partitionsAt } from '../scenarios/broker-view.ts'
import { MirrorLink } from '../scenarios/mirror-link.ts'
import type { TopicSide } from '../scenarios/topic-side.ts'
import { assertProducersContinue, FORWARDING_LINK, startForwardedProducers } from './forwarded-mirror.ts'
import { LINK, type NodeId, type Site } from './site.ts'
import { endsOnBrokers, highWatermarks } from './truthful-status.ts'

/** How long an operation may take before it counts as blocked. */
export const DEADLINE_SECONDS = 45

/** One operation in one round. */
export interface Cell {
  readonly site: Site
  /** The operation's own topic. */
  readonly topic: string
  /** A node that is in service. Commands go to it. */
  readonly node: LockstepNode
  /** The node to drain. */
  readonly drained: NodeId
  /** Closed at the end of the round. */
  readonly opened: Opened
}

export interface Operation {
  /** Operations of one stage run at the same time. Default: 0. */
  readonly stage?: number
  /** Default: `LINK`. */
  readonly link?: string
  /** It may also be blocked by the conditions that may block this operation. */
  readonly variantOf?: 'cutover' | 'failover'
  /** On the healthy site. */
  readonly prepare: (cell: Cell) => Promise<void>
  /** What happens besides the command, under the condition. */
  readonly trigger?: (cell: Cell) => Promise<unknown>
  /** Arguments of `lockstep`. */
  readonly command?: (cell: Cell) => string
  readonly hasDryRun?: true
  /** The command exits with 0 only when the effect is there, and rides out a change of coordinator. */
  readonly waits?: true
  /** The mode lacks the operation. The command must fail with these words, and `assertEffect` sees no change. */
  readonly refusal?: RegExp
  /** Throws unless the operation has completed. */
  readonly assertEffect: (cell: Cell) => Promise<void>
  /** Run once after the effect is seen, and again on the healed site. It may resolve to a note. */
  readonly assertData?: (cell: Cell, round: { readonly brokerMayHaveLed: boolean }) => Promise<unknown>
}

const PARTITIONS = 2
const WAIT = `--link ${LINK} --force --wait=${DEADLINE_SECONDS}`
/** The deadline is for the operation, and a cell writes at any pace that its condition allows. */
const NO_WAIT_FOR_PRODUCERS = '--accept SOURCE_WRITES'
const CUTOVER = `--force --allow-lockout --quiet-period 1s --timeout ${DEADLINE_SECONDS}s ${NO_WAIT_FOR_PRODUCERS}`

export async function write(side: TopicSide, topic: string, { count = 50, partitions = PARTITIONS } = {}) {
  const properties = { 'delivery.timeout.ms': '30000', 'request.timeout.ms': '10000', 'max.block.ms': '30000' }
  const toPartition = (_: unknown, partition: number) =>
    side.produce(topic, { partition, generate: { count }, idempotent: false, acks: 'all', properties })
  await Promise.all(Array.from({ length: partitions }, toPartition))
}

async function createSourceTopic({ site, topic }: Cell): Promise<void> {
  await site.there.createTopic(topic, { partitions: PARTITIONS, replicationFactor: site.source.brokers.length })
  await write(site.there, topic)
}

export async function createMirror(cell: Cell): Promise<void> {
  await createSourceTopic(cell)
  await MirrorLink.of(cell.node, LINK).mirror(cell.topic)
  await eventually(() => assertOnBrokers(cell), { intervalMs: 500 })
}

export async function assertOnBrokers({ site, topic }: Cell): Promise<void> {
  const wanted = await highWatermarks(site.there, topic)
  const held = await endsOnBrokers({ there: site.there, brokers: site.cluster.brokers }, topic, wanted.length)
  deepStrictEqual(held, wanted, `the brokers have ${topic} up to [${held}], and the source up to [${wanted}]`)
}

async function assertStatus(node: LockstepNode, topic: string, status: string, link = LINK): Promise<void> {
  const mirror = await MirrorLink.of(node, link).describe(topic)
  strictEqual(mirror.mirror_status, status, `${topic} is ${mirror.mirror_status}: ${mirror.reason}`)
}

/** The first `count` records of every source partition, or all of them, are at the same offsets here. */
export async function assertSameRecords({ site, topic }: Cell, count = Number.POSITIVE_INFINITY): Promise<void> {
  const [source, copy] = await Promise.all([site.there.consume(topic), site.here.consume(topic)])
  for (const [partition, { records }] of Object.entries(source)) {
    const wanted = records.slice(0, count)
    ok(wanted.length > 0)
    deepStrictEqual(copy[partition]?.records.slice(0, wanted.length), wanted, `${topic}-${partition} differs`)
  }
}

/** `assertOnBrokers` needs only one broker, but the high watermark waits for the fetches of the whole ISR. */
const assertCommitted = (cell: Cell) =>
  eventually(() => assertSameRecords(cell), { timeoutMs: 10_000, intervalMs: 500 })

const writeMore = ({ site, topic }: Cell) => write(site.there, topic)
const assertActive = ({ node, topic }: Cell) => assertStatus(node, topic, 'ACTIVE')
const assertStopped = ({ node, topic }: Cell) => assertStatus(node, topic, 'STOPPED')

/** A producer does not retry the errors of a fence, so its first write must succeed. */
const assertWritableWith = (count: number) => async (cell: Cell) => {
  await write(cell.site.application, cell.topic)
  await assertSameRecords(cell, count)
}

/** The topic begins here, and is failed over to the other cluster, where it gets more records. */
async function failOverToRemote({ site, topic }: Cell): Promise<void> {
  const remote = MirrorLink.of(site.sourceNode, LINK)
  await site.here.createTopic(topic, { partitions: PARTITIONS, replicationFactor: 3 })
  await write(site.here, topic)
  await eventually(() => remote.mirror(topic), { intervalMs: 500 })
  await eventually(async () => deepStrictEqual(await highWatermarks(site.there, topic), [50, 50]), { intervalMs: 500 })
  await remote.failOver([topic])
  await write(site.there, topic, { count: 10 })
}

async function diverge(cell: Cell): Promise<void> {
  await failOverToRemote(cell)
  await write(cell.site.here, cell.topic, { count: 40 })
}

/** The producers write to the mirror from before the condition until the site is healed. */
const FORWARDED = {
  link: FORWARDING_LINK,
  prepare: startForwardedProducers,
  hasDryRun: true,
  waits: true,
  assertEffect: ({ node, topic }: Cell) => assertStatus(node, topic, 'STOPPED', FORWARDING_LINK),
} as const

export const OPERATIONS = {
  create: {
    prepare: createSourceTopic,
    command: ({ topic }) => `mirror create ${topic} --link ${LINK}`,
    assertEffect: assertOnBrokers,
    assertData: assertCommitted,
  },
  growth: {
    prepare: createMirror,
    async trigger({ site, topic }) {
      await site.there.createPartitions(topic, 4)
      await eventually(async () => strictEqual((await highWatermarks(site.there, topic)).length, 4))
      await write(site.there, topic, { partitions: 4 })
    },
    assertEffect: assertOnBrokers,
    assertData: assertCommitted,
  },
  pause: {
    prepare: createMirror,
    command: ({ topic }) => `mirror pause ${topic} --link ${LINK}`,
    hasDryRun: true,
    assertEffect: ({ node, topic }) => assertStatus(node, topic, 'PAUSED'),
  },
  promote: {
    prepare: createMirror,
    trigger: writeMore,
    command: ({ topic }) => `mirror promote ${topic} ${WAIT} ${NO_WAIT_FOR_PRODUCERS}`,
    hasDryRun: true,
    waits: true,
    assertEffect: assertStopped,
    assertData: assertWritableWith(100),
  },
  failover: {
    prepare: createMirror,
    trigger: writeMore,
    command: ({ topic }) => `mirror failover ${topic} ${WAIT}`,
    hasDryRun: true,
    waits: true,
    assertEffect: assertStopped,
    assertData: assertWritableWith(50),
  },
  cutover: {
    prepare: createMirror,
    trigger: writeMore,
    command: ({ topic }) => `cutover ${topic} --link ${LINK} ${CUTOVER} --no-block-writes`,
    hasDryRun: true,
    waits: true,
    assertEffect: assertStopped,
    assertData: assertWritableWith(100),
  },
  'forwarded-cutover': {
    ...FORWARDED,
    variantOf: 'cutover',
    command: ({ topic }) => `cutover ${topic} --link ${FORWARDING_LINK} ${CUTOVER}`,
    assertData: (cell, round) => assertProducersContinue(cell, { ...round, mayLoseAcksOne: false }),
  },
  'forwarded-failover': {
    ...FORWARDED,
    variantOf: 'failover',
    // A new coordinator that reaches no broker waits for a session and three times 10 seconds, close to the deadline.
    // These waits are deliberate: a broker that leads before it has removed the fence would fail the producers.
    // forwarding-fence.test.ts checks the handover's waits with a virtual clock, so this deadline only detects a hang.
    command: ({ topic }) =>
      `mirror failover ${topic} --link ${FORWARDING_LINK} --force --wait=${DEADLINE_SECONDS + 10}`,
    assertData: (cell, round) => assertProducersContinue(cell, { ...round, mayLoseAcksOne: true }),
  },
  restore: {
    prepare: diverge,
    command: ({ topic }) => `mirror truncate-and-restore ${topic} ${WAIT}`,
    hasDryRun: true,
    waits: true,
    assertEffect: assertActive,
    assertData: cell => eventually(() => assertSameRecords(cell), { intervalMs: 1000, timeoutMs: 30_000 }),
  },
  reverse: {
    prepare: createMirror,
    trigger: writeMore,
    command: ({ topic }) => `mirror reverse-and-start ${topic} ${WAIT}`,
    hasDryRun: true,
    waits: true,
    async assertEffect(cell) {
      await assertStopped(cell)
      await assertStatus(cell.site.sourceNode, cell.topic, 'ACTIVE')
    },
    assertData: assertWritableWith(100),
  },
  restart: {
    stage: 1,
    prepare: createMirror,
    async trigger({ site, topic, node }) {
      await node.stop()
      await write(site.there, topic)
      // A node that does not become ready is judged by the reason that it gives.
      node.start().catch(() => {})
      await eventually(() => node.rest.request('GET', '/readyz'), { intervalMs: 500 })
    },
    async assertEffect(cell) {
      const { status, body } = await cell.node.rest.request('GET', '/readyz')
      strictEqual(status, 200, JSON.stringify(body))
      await assertStatus(cell.node, cell.topic, 'ACTIVE')
      await assertOnBrokers(cell)
    },
    assertData: assertCommitted,
  },
  drain: {
    stage: 2,
    prepare: createMirror,
    command: ({ site, drained }) => `node drain ${site.listedId(drained)} --force`,
    hasDryRun: true,
    async assertEffect({ site, topic, drained }) {
      const partitionsOf = (name: string) => partitionsAt(site.here.bootstrap, name, site.here.auth)
      for (const name of [topic, '__lockstep_state'])
        for (const [partition, { leader, replicas }] of (await partitionsOf(name)).entries()) {
          notStrictEqual(leader, drained, `node ${drained} still leads ${name}-${partition}`)
          ok(leader > 1000, `no node leads ${name}-${partition}`)
          ok(name !== topic || !replicas.includes(drained), `node ${drained} still holds ${name}-${partition}`)
        }
    },
    assertData: assertCommitted,
  },
} as const satisfies Record<string, Operation>

/** The log ends with an offset gap, where a node that takes over must wait for the requests of its predecessor. */
async function createMirrorWithGaps(cell: Cell): Promise<void> {
  await createMirror(cell)
  const transaction = { id: cell.topic, end: 'commit' } as const
  await cell.site.there.produce(cell.topic, { partition: 0, generate: { count: 5 }, transaction })
  await eventually(() => assertOnBrokers(cell), { intervalMs: 500 })
}

const REFUSED_FORWARDING: Operation = {
  prepare: createMirror,
  command: () => `link update ${LINK} --config ${FORWARDING_KEY}=true`,
  hasDryRun: true,
  refusal: /producers do not connect to the nodes.*Use joined or standalone mode/s,
  assertEffect: assertActive,
}

export const CLIENT_OPERATIONS: Readonly<Record<OperationName, Operation>> = {
  ...OPERATIONS,
  promote: { ...OPERATIONS.promote, prepare: createMirrorWithGaps },
  failover: { ...OPERATIONS.failover, prepare: createMirrorWithGaps },
  restart: { ...OPERATIONS.restart, prepare: createMirrorWithGaps },
  'forwarded-cutover': REFUSED_FORWARDING,
  'forwarded-failover': REFUSED_FORWARDING,
  // A client cannot truncate, so the topic has no records of its own.
  restore: { ...OPERATIONS.restore, prepare: failOverToRemote },
  reverse: { ...OPERATIONS.reverse, prepare: createMirrorWithGaps },
  drain: {
    prepare: createMirror,
    command: OPERATIONS.drain.command,
    hasDryRun: true,
    refusal: /not possible in client mode.*stop the node with SIGTERM/s,
    assertEffect: assertActive,
  },
}

export type OperationName = keyof typeof OPERATIONS
export const OPERATION_NAMES = Object.keys(OPERATIONS) as OperationName[]
