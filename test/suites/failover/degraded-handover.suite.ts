/**
 * Partition growth, failovers and waits on a cluster with a dead node, a dead or lagging broker, or a dying
 * coordinator.
 */
import { deepStrictEqual, match, ok, strictEqual } from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { eventually } from '../../support/eventually.ts'
import type { LockstepNode } from '../../support/lockstep-process.ts'
import { skipWithout } from '../../support/requirements.ts'
import { lockstep } from '../../support/scenarios/command-line.ts'
import { type JoinedFixture, startJoinedFixture } from '../../support/scenarios/joined-fixture.ts'
import { isLockstepId, JoinedMirrors } from '../../support/scenarios/joined-mirrors.ts'
import { AT_ONCE, MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { AUTHORIZER } from '../../support/security/secured-cluster.ts'

const skip = skipWithout('java')
const LAGGING = 2
const AUTHORIZATION = { 'authorizer.class.name': AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true' }

let fixture: JoinedFixture
let mirrors: JoinedMirrors
let first: LockstepNode
let second: LockstepNode
let link: MirrorLink
/** Broker 2 receives no metadata until this resolves. */
let metadataHeld: Promise<unknown> = Promise.resolve()
let metadataLagMs = 0

before(async () => {
  if (skip !== false) return
  fixture = await startJoinedFixture({
    version: '4.3.2',
    properties: { ...AUTHORIZATION, 'default.replication.factor': '2', 'broker.session.timeout.ms': '6000' },
    metadataDelay: async brokerId => brokerId === LAGGING && (await Promise.all([metadataHeld, delay(metadataLagMs)])),
  })
  mirrors = new JoinedMirrors(fixture)
  const properties = { ...AUTHORIZATION, 'rest.allow.anonymous': 'true' }
  first = await fixture.join({ nodeId: 1001, properties })
  second = await fixture.join({ nodeId: 1002, properties })
  link = await fixture.link(first)
  await isInSync('__lockstep_state', 4)
})
after(() => fixture?.close())

const isInSync = (topic: string, replicas: number): Promise<void> =>
  eventually(async () => {
    for (const placed of await mirrors.view(topic)) strictEqual(placed.isr.length, replicas, JSON.stringify(placed))
  })

/** With two partitions, each Kafka broker leads one after a failover. */
async function createMirror(topic: string): Promise<void> {
  await fixture.there.createTopic(topic, { partitions: 2 })
  for (const partition of [0, 1]) await fixture.there.produce(topic, { partition, generate: { count: 10 } })
  await link.mirror(topic)
}

const hasRecords = (topic: string, counts: readonly number[]): Promise<void> =>
  eventually(async () => {
    const { partitions } = await fixture.here.describe(topic)
    deepStrictEqual(
      partitions.map(({ highWatermark }) => highWatermark),
      counts,
    )
  })

async function createSyncedMirrors(...topics: string[]): Promise<void> {
  for (const topic of topics) await createMirror(topic)
  for (const topic of topics) await hasRecords(topic, [10, 10])
  for (const topic of topics) await isInSync(topic, 4)
}

async function cli(node: LockstepNode, command: string): Promise<string> {
  const { status, stdout, stderr } = await lockstep(node, [...command.split(' '), '--link', link.name])
  strictEqual(status, 0, stdout + stderr)
  return stdout + stderr
}

/** The producer does not retry the errors of a fence. */
const writeOnce = (topic: string): Promise<unknown> =>
  Promise.all(
    [0, 1].map(partition => fixture.here.produce(topic, { partition, generate: { count: 1, valueBytes: 200 } })),
  )

interface NodeData {
  readonly node_id: number
  readonly health: string
  readonly cordoned: boolean
  readonly link_coordinator: boolean
}

const nodesAt = async (node: LockstepNode): Promise<NodeData[]> =>
  ((await node.rest.call('GET', '/nodes')) as { data: NodeData[] }).data

test('a failover and its dry run name the partitions that they leave out, and a promote fetches them', {
  skip,
}, async () => {
  await createSyncedMirrors('short', 'whole')
  for (const topic of ['short', 'whole']) await fixture.there.createPartitions(topic, 4)
  await fixture.there.produce('whole', { partition: 3, generate: { count: 5 } })
  for (const flag of ['--dry-run', '--force'])
    match(await cli(first, `mirror failover short ${flag}`), /leaves out partitions 2 to 3 of source topic "short"/)
  await cli(first, 'mirror promote whole --force --wait=60')
  await hasRecords('whole', [10, 10, 0, 5])
})

test('the first write after STOPPED succeeds although a broker is 4 s behind on metadata', { skip }, async () => {
  await createSyncedMirrors('late-failover', 'late-promote')
  for (const action of ['failover', 'promote']) {
    const topic = `late-${action}`
    let hasCaughtUp = false
    metadataHeld = delay(4000).then(() => {
      hasCaughtUp = true
    })
    await link.must(action, [topic], AT_ONCE)
    await link.waitForStatus(topic, 'STOPPED')
    ok(hasCaughtUp, 'the mirror was STOPPED while the broker still had its fence')
    await writeOnce(topic)
  }
})

test('a broker that stays behind is named, and the failover completes when it has caught up', { skip }, async () => {
  await createSyncedMirrors('stuck')
  const held = Promise.withResolvers<void>()
  metadataHeld = held.promise
  try {
    const [row] = await link.tryAlter('failover', ['stuck'])
    match(row?.error_message ?? '', /accepted but has not finished.*broker 2 is behind on metadata/)
    const mirror = await link.describe('stuck')
    ok(mirror.mirror_status !== 'STOPPED')
    match(JSON.stringify(mirror), /broker 2 is behind on metadata/)
  } finally {
    held.resolve()
  }
  await link.waitForStatus('stuck', 'STOPPED')
  await writeOnce('stuck')
})

test('--wait and verify ride out the death of the coordinator', { skip }, async () => {
  await createSyncedMirrors('waited', 'listed', 'growing', 'verified')
  // A verification pays for a read afterwards, so only a partition that takes a second read of 512 KiB keeps it
  // running.
  await fixture.there.produce('verified', { partition: 0, batch: 10, generate: { count: 70, valueBytes: 10_000 } })
  await hasRecords('verified', [80, 10])
  await link.alter({ 'metadata.max.age.ms': '1000' })
  const coordinatorId = (await nodesAt(first)).find(node => node.link_coordinator)?.node_id
  if (coordinatorId === 1001) [first, second] = [second, first]
  link = MirrorLink.of(first, link.name)
  const verified = cli(first, 'verify verified --max-bytes-per-second 100000')
  await eventually(
    async () => match(JSON.stringify(await first.rest.call('GET', `/links/${link.name}/verifications`)), /RUNNING/),
    { intervalMs: 50 },
  )
  await second.kill()
  const urls = `${second.rest.origin},${first.rest.origin}`
  const [waited, , verification] = await Promise.all([
    cli(first, 'mirror failover waited --force --wait=90'),
    cli({ rest: { origin: urls } } as LockstepNode, 'mirror promote listed --force --wait=90'),
    verified,
  ])
  // The node holds the request until it has a new coordinator, so the command need not repeat it.
  match(waited, /waited: STOPPED/)
  match(verification, /The verification starts again/)
  await Promise.all(['waited', 'listed'].map(writeOnce))
})

test('mirrors grow and are created while a node and a broker are down, and the node stays cordoned', {
  skip,
}, async () => {
  await fixture.cluster.node(2).stop()
  await fixture.there.createPartitions('growing', 3)
  await fixture.there.produce('growing', { partition: 2, generate: { count: 5 } })
  await createMirror('new')
  await hasRecords('growing', [10, 10, 5])
  await hasRecords('new', [10, 10])
  await eventually(async () => {
    const nodes = await nodesAt(first)
    deepStrictEqual(nodes.map(({ health, cordoned }) => [health === 'FENCED', cordoned]).sort(), [
      [false, true],
      [true, true],
    ])
  })
  await fixture.here.createTopic('ordinary', { partitions: 12, replicationFactor: 2 })
  for (const { replicas } of await mirrors.view('ordinary')) deepStrictEqual(replicas.filter(isLockstepId), [])

  await Promise.all([fixture.cluster.node(2).start(), second.start()])
  for (const topic of ['growing', 'new']) {
    await isInSync(topic, 4)
    await eventually(() => mirrors.areEqualEverywhere(topic, second))
  }
})

test('the first write after the kill switch succeeds although a broker is behind on metadata', { skip }, async () => {
  await Promise.all([first.stop(), second.stop()])
  metadataLagMs = 1000
  const { status, stdout, stderr } = await lockstep(first, [
    'kill-switch',
    'growing',
    'new',
    '--force',
    '--bootstrap-server',
    fixture.cluster.bootstrap,
  ])
  strictEqual(status, 0, stdout + stderr)
  await Promise.all(['growing', 'new'].map(writeOnce))
})
