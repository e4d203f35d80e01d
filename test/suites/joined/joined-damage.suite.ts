/** A joined node with a damaged, duplicated or full volume never costs the Kafka replicas a committed byte. */
import { deepStrictEqual, match, ok, rejects, strictEqual } from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { messagesOf } from '../../../src/core/vocabulary/findings.ts'
import { checkCluster } from '../../../src/node/joined/check-cluster.ts'
import { parseSettings } from '../../../src/node/settings.ts'
import { ChaosNode } from '../../support/chaos/chaos-node.ts'
import { CommittedBytes, frequentCheckpoints, logBytes } from '../../support/chaos/committed-bytes.ts'
import { snapshotWhileFrozen } from '../../support/chaos/faults.ts'
import { logDamage, segmentsIn } from '../../support/chaos/log-damage.ts'
import { eventually } from '../../support/eventually.ts'
import { joiningProperties } from '../../support/kafka/joined-node.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { partitionsAt } from '../../support/scenarios/broker-view.ts'
import { type JoinedFixture, startJoinedFixture } from '../../support/scenarios/joined-fixture.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'

const skip = skipWithout('java')
const TOPIC = 'orders'
const STATE = '__lockstep_state'
/** Each kind of damage has a partition of its own. */
const damages = Object.values(logDamage)
const partitions = damages.map((_, index) => `${TOPIC}-${index}`)
const quick = { 'broker.heartbeat.interval.ms': '500', 'replica.fetch.backoff.ms': '200' }
const SEGMENT_MS = 60_000
const opened = new Opened()
let fixture: JoinedFixture
let node: ChaosNode
let link: MirrorLink
let committed: CommittedBytes
let timestamp = Date.now() - 100 * SEGMENT_MS

before(async () => {
  if (skip !== false) return
  const cluster = { 'default.replication.factor': '2', 'broker.session.timeout.ms': '5000' }
  fixture = await opened.add(startJoinedFixture({ properties: { ...cluster, ...quick, ...frequentCheckpoints } }))
  node = await opened.add(ChaosNode.join(fixture, 1001, { ...quick, 'log.roll.ms': String(SEGMENT_MS) }))
  link = await fixture.link(node.process)
  committed = new CommittedBytes(fixture.cluster.brokers, [TOPIC, STATE])
  await fixture.there.createTopic(TOPIC, {
    partitions: partitions.length,
    configs: { 'segment.ms': String(SEGMENT_MS) },
  })
  await eventually(() => link.mirror(TOPIC))
  for (let segment = 0; segment < 4; segment++) await mirrorMore()
  for (const name of partitions) strictEqual((await segmentsIn(join(node.process.dataDirectory, name))).length, 4)
})
after(() => opened.close())

const view = (topic: string) => partitionsAt(fixture.cluster.node(1).address, topic)
const textOf = async (path: string): Promise<string> => JSON.stringify(await node.process.rest.request('GET', path))

/** Writes a new segment to every source partition, and waits until `holder` and both brokers have identical logs. */
async function mirrorMore(holder: ChaosNode = node): Promise<void> {
  timestamp += 2 * SEGMENT_MS
  await fixture.there.produce(TOPIC, { generate: { count: 700, keys: 700, timestamp, timestampStep: 0 }, batch: 200 })
  const areIdentical = async (): Promise<void> => {
    for (const name of partitions) {
      const bytes = await logBytes(holder.process.dataDirectory, name)
      const expected = (await logBytes(fixture.there.dataDirectory, name)).length
      strictEqual(bytes.length, expected, `${name} differs from its source\n${holder.process.output.slice(-6000)}`)
      for (const { id, dataDirectory } of fixture.cluster.brokers)
        ok(bytes.equals(await logBytes(dataDirectory, name)), `${name} differs on broker ${id}`)
    }
  }
  await eventually(areIdentical, { intervalMs: 200 })
  await committed.check()
}

/** Runs a fault. Afterwards the link exists, the mirror continues, and every replica has the bytes from before. */
async function survives(fault: () => Promise<void>): Promise<void> {
  const read = () => Promise.all(partitions.map(name => logBytes(fixture.here.dataDirectory, name)))
  const earlier = await read()
  await fault()
  await link.waitForStatus(TOPIC, 'ACTIVE')
  await mirrorMore()
  for (const [index, bytes] of (await read()).entries())
    ok(earlier[index]?.equals(bytes.subarray(0, earlier[index].length)), `${partitions[index]} was rewritten`)
}

for (const end of ['kill', 'stop'] as const)
  test(`after a ${end}, missing directories, missing segments and damaged tails are copied back`, { skip }, () =>
    survives(async () => {
      const { dataDirectory } = node.process
      await node.process[end]()
      for (const [index, damage] of damages.entries()) await damage(join(dataDirectory, `${TOPIC}-${index}`))
      await logDamage['a shortened tail']?.(join(dataDirectory, `${STATE}-0`))
      await node.process.start()
    }),
  )

test('a leader that restarts at once with an empty volume copies its mirrors and links back', { skip }, () =>
  survives(async () => {
    await node.process.kill()
    await node.emptyVolume()
    await node.process.start()
  }),
)

test('a leader that restarts at once from an older snapshot of its volume catches up first', { skip }, async () => {
  await snapshotWhileFrozen(node)
  await mirrorMore()
  await survives(async () => {
    await node.process.kill()
    await node.restoreSnapshot()
    await node.process.start()
  })
})

test('a second process with the same id and a copy of the volume is refused', { skip }, () =>
  survives(async () => {
    await rm(join(node.snapshotDirectory, '.lock'))
    const data = { directory: node.snapshotDirectory, clusterId: fixture.cluster.clusterId }
    const properties = { 'initial.broker.registration.timeout.ms': '2000' }
    await rejects(
      fixture.join({ nodeId: node.id, data, properties }),
      /another running process is registered with this node.id/,
    )
  }),
)

test('a process that wakes up after another one has taken its id exits', { skip }, () =>
  survives(async () => {
    const earlier = node.process
    earlier.freeze()
    node = await opened.add(ChaosNode.join(fixture, node.id, quick))
    link = MirrorLink.of(node.process, link.name)
    earlier.thaw()
    await eventually(() => strictEqual(earlier.pid, undefined))
    match(earlier.output, /another process has registered with this node.id/)
  }),
)

/**
 * Restarts the node while it is the only in-sync replica, so that the controller elects it whatever its volume holds.
 */
async function restartAsLastReplica(whileDown: () => Promise<void>): Promise<void> {
  const { brokers } = fixture.cluster
  for (const broker of brokers) broker.freeze()
  try {
    await eventually(async () => {
      for (const { isr } of await partitionsAt(node.process.bootstrap, TOPIC)) deepStrictEqual(isr, [node.id])
    })
    await node.process.kill()
    await whileDown()
    void node.process.start().catch(() => {})
    await eventually(async () => match(await textOf('/readyz'), /503.*unverified after a restart and waits for broker/))
  } finally {
    for (const broker of brokers) broker.thaw()
  }
  await eventually(async () => match(await textOf('/readyz'), /"status":200/))
}

test('the last in-sync replica leads again after its followers have confirmed its logs', { skip }, async () => {
  await survives(() => restartAsLastReplica(async () => {}))
  match(await textOf('/metrics'), /lockstep_damaged_leader_total 0/)
})

test('the last in-sync replica resigns and raises an alarm if it returns with an empty volume', { skip }, async () => {
  await survives(() => restartAsLastReplica(() => node.emptyVolume()))
  match(await textOf('/metrics'), /lockstep_damaged_leader_total [1-9]/)
})

test('a node with a full disk reports it and hands over to the standby, and failover works', { skip }, async () => {
  const standby = await opened.add(ChaosNode.join(fixture, 1002, quick))
  const placed = async () => [...(await view(STATE)), ...(await view(TOPIC))]
  await eventually(async () => {
    const all = await placed()
    ok(all.every(({ isr }) => isr.includes(standby.id)))
    strictEqual(all[0]?.leader, node.id)
  })
  await node.fillDisk()
  await mirrorMore(standby)
  await eventually(async () => ok((await placed()).every(({ leader }) => leader === standby.id)))
  match(await textOf('/readyz'), /503.*is full \(ENOSPC\)/)
  match(await textOf('/metrics'), /lockstep_disk_failed 1/)
  match(JSON.stringify(await node.process.rest.call('GET', '/nodes')), /"UNHEALTHY".*ENOSPC/)
  await link.waitForStatus(TOPIC, 'ACTIVE')
  await link.failOver([TOPIC])
  await eventually(() => fixture.here.produce(TOPIC, { generate: { count: 10 } }))
  await node.freeDisk()
  await eventually(async () => match(await textOf('/readyz'), /"status":200/))
  await eventually(async () => ok((await view(STATE))[0]?.isr.includes(node.id)))
  await committed.check()
})

// The controller grants a fenced broker's id to any process. The node would lead the broker's partitions with empty logs.
test('a node never takes the id of a Kafka broker that restarts, even an unregistered one', { skip }, async () => {
  const { cluster, here } = fixture
  const broker = cluster.node(2)
  await here.createTopic('ledger', { partitions: 2, replicationFactor: 1 })
  for (const partition of [0, 1]) await eventually(() => here.produce('ledger', { partition, generate: { count: 50 } }))
  const records = await here.consume('ledger')
  const directory = await mkdtemp(join(tmpdir(), 'lockstep-node-id-'))
  await opened.add(Promise.resolve({ close: () => rm(directory, { recursive: true, force: true }) }))
  const isRefused = async (nodeId: number, cause: RegExp): Promise<void> => {
    await rejects(fixture.join({ nodeId, data: { directory, clusterId: cluster.clusterId } }), cause)
    const own = { 'cluster.id': cluster.clusterId, 'log.dirs': directory, listeners: 'PLAINTEXT://127.0.0.1:1' }
    const settings = parseSettings(new Map(Object.entries({ ...joiningProperties(cluster, nodeId), ...own })))
    ok(settings.joined)
    match(messagesOf(await checkCluster(settings, settings.joined), 'FAILED').join(), cause)
  }
  await broker.stop()
  await isRefused(broker.id, /node.id 2 belongs to a Kafka broker, which is stopped or restarting. Set node.id/)
  const unregistering = { op: 'unregister', broker: broker.id, bootstrap: cluster.node(1).address }
  await here.driver.call('admin-cluster', unregistering)
  await isRefused(broker.id, /node.id 2 may belong to an unregistered Kafka broker/)
  // The refusals have not bound the directory to the id.
  await isRefused(100, /node.id 100 belongs to a controller/)
  await broker.start()
  await eventually(async () => deepStrictEqual(await here.consume('ledger'), records))
})
