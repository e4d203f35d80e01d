/** A batch that does not fit into the segments of a Kafka follower. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { javaBroker, lockstepBroker } from '../../../broker/metadata/fakes/joined-images.ts'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { silentLogger } from '../../../core/logger.ts'
import { BrokerSegments } from './broker-segments.ts'
import { FakeJoinedCluster } from './fakes/fake-joined-cluster.ts'

const MIB = 1048576

function fixture() {
  const cluster = new FakeJoinedCluster([javaBroker(1), lockstepBroker(1001), lockstepBroker(1002)])
  for (const name of ['orders', 'theirs']) cluster.addTopic(name, [[1001, 1002, 1]])
  cluster.configs.set('orders', { 'max.message.bytes': '78' })
  const clock = new ManualClock()
  const broker = { reports: (): Promise<string> => Promise.resolve(String(MIB)) }
  const file = new Map([['log.segment.bytes', String(MIB)]])
  const client = { topicConfig: () => broker.reports() }
  const { controller } = cluster
  const segments = new BrokerSegments({ controller, client, brokerFile: () => file, clock, logger: silentLogger })
  const limitOf = async (follower: number) => {
    await clock.advance(1)
    segments.bytesMax('orders', follower)
    await clock.advance(1)
    return segments.bytesMax('orders', follower)
  }
  return { cluster, clock, broker, segments, limitOf }
}

test('the limit of a mirror is raised once, and applies to a broker when that reports it', async () => {
  const { cluster, broker, segments, limitOf } = fixture()
  equal(await limitOf(1), MIB)
  for (const topic of ['orders', 'orders', 'theirs']) segments.onTooLarge(topic, 3 * MIB, 1)
  deepEqual([await limitOf(1), await limitOf(1002)], [MIB, 4 * MIB + 1])
  segments.onTooLarge('orders', 3 * MIB, 1)
  broker.reports = () => Promise.resolve(String(4 * MIB + 1))
  equal(await limitOf(1), 4 * MIB + 1)
  deepEqual(cluster.commands, [`set segment.bytes ${4 * MIB + 1}`])
})

test('a refused change is repeated later, and a broker that does not respond is not held up', async () => {
  const { cluster, clock, broker, segments, limitOf } = fixture()
  broker.reports = () => Promise.reject(new Error('no route'))
  cluster.refuses = () => true
  segments.onTooLarge('orders', 3 * MIB, 1)
  equal(await limitOf(1), MIB)
  cluster.refuses = () => false
  await clock.advance(10_000)
  segments.onTooLarge('orders', 3 * MIB, 1)
  equal(await limitOf(1), 4 * MIB + 1)
})
