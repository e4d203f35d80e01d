/** A failover just after a standby has taken over, while the Kafka broker still has records that the standby lacks. */
import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { endOnDisk } from '../../support/consistency/stepped-bank.ts'
import { eventually } from '../../support/eventually.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { startJoinedNode } from '../../support/kafka/joined-node.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { kafkaSide } from '../../support/scenarios/both-modes.ts'
import { partitionsAt } from '../../support/scenarios/broker-view.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'
import { writeSecretKey } from '../../support/security/secret-key-file.ts'

const version = '4.3.1'
const TOPIC = 'orders'
const POLL = { intervalMs: 200 }
/** The broker remembers the throttled bytes for the whole test, and a frozen node keeps its session. */
const BROKER = { 'replication.quota.window.size.seconds': '60', 'broker.session.timeout.ms': '20000' }

test('the failover ends at its stop offset, and leaves no transaction open', { skip: skipWithout('java') }, async t => {
  const opened = new Opened()
  t.after(() => opened.close())
  const [cluster, origin, driver] = await opened.all<[KafkaCluster, LockstepNode, JavaDriver]>([
    KafkaCluster.start({ version, properties: BROKER }),
    LockstepNode.start({ properties: { 'transaction.state.log.num.partitions': '1' } }),
    JavaDriver.start({ version }),
  ])
  const properties = { 'lockstep.secret.key.file': await writeSecretKey(opened) }
  const first = await opened.add(startJoinedNode(cluster, { nodeId: 1001, properties }))
  const second = await opened.add(startJoinedNode(cluster, { nodeId: 1002, properties }))
  const [source, here] = [new TopicSide(driver, origin), kafkaSide(driver, cluster)]
  const placed = async (topic = TOPIC) => (await partitionsAt(cluster.bootstrap, topic))[0]
  const ends = async () => (await here.describe(TOPIC)).partitions.flatMap(is => [is.lastStable, is.highWatermark])
  await source.createTopic(TOPIC)
  // A producer id would get a reset marker if the leader were killed before the standby knew that it is reserved.
  await source.produce(TOPIC, { records: [{ value: 'first' }, { value: 'second' }], idempotent: false })
  await (await MirrorLink.create(first, 'west', { bootstrap: origin.bootstrap })).mirror(TOPIC)
  for (const topic of [TOPIC, '__lockstep_state'])
    await eventually(async () => strictEqual((await placed(topic))?.isr.length, 3), POLL)
  await eventually(async () => deepStrictEqual(await ends(), [2, 2]), POLL)
  const leaderId = (await placed())?.leader
  const [leader, standby] = leaderId === 1001 ? [first, second] : [second, first]

  // Kafka throttles a follower that is in sync only until its first fetch from a new leader.
  const throttle = (rate: number) =>
    here.call('alter-configs', {
      type: 'broker',
      name: '1',
      set: { 'follower.replication.throttled.rate': String(rate) },
    })
  await here.alterConfigs(TOPIC, { 'follower.replication.throttled.replicas': '*' })
  await throttle(1)
  await delay(1000)
  standby.freeze()
  // Its pending fetch must return without the next record.
  await delay(2000)
  await source.produce(TOPIC, { records: [{ value: 'x'.repeat(50_000) }], transaction: { id: 'other', end: 'open' } })
  await eventually(async () => strictEqual(await endOnDisk(cluster.node(1), TOPIC), 3), POLL)
  await Promise.all([leader.kill(), origin.kill()])
  standby.thaw()
  await eventually(async () => strictEqual((await placed())?.leader, leaderId === 1001 ? 1002 : 1001), POLL)
  deepStrictEqual([await endOnDisk(standby, TOPIC), await endOnDisk(cluster.node(1), TOPIC)], [2, 3])

  const link = MirrorLink.of(standby, 'west')
  await link.waitForStatus(TOPIC, 'SOURCE_UNAVAILABLE')
  const refusal = await link.must('failover', [TOPIC]).then(() => 'it has finished', String)
  await throttle(1_000_000_000)
  await link.waitForStatus(TOPIC, 'STOPPED')
  deepStrictEqual(await eventually(ends, POLL), [2, 2])
  ok(refusal.includes('broker 1 has records up to offset 3'), refusal)
})
