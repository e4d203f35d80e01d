/** The link coordinator learns the producer ids of mirror partitions of which it has no replica. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { fakeId, javaBroker, joinedImage, lockstepBroker } from '../../../broker/metadata/fakes/joined-images.ts'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { mirroredProducerIds } from './mirrored-producer-ids.ts'

test('other nodes are called every 10 seconds, only about mirror partitions without a replica here', async () => {
  const clock = new ManualClock()
  const image = joinedImage({
    brokers: [javaBroker(1), ...[1001, 1002, 1003].map(id => lockstepBroker(id))],
    topics: { mirror: [[1002, 1001, 1], [1002, 1], [1003, 1], [1]], plain: [[1002]] },
  })
  const opened: number[] = []
  const ids = mirroredProducerIds({
    brokerId: 1001,
    image: () => image,
    replicas: () => [{ topicId: fakeId('mirror'), topic: 'mirror', log: { maxProducerId: 5n } }],
    isMirror: (_topicId, topic) => topic === 'mirror',
    coordinates: () => true,
    openNodeLog: async (_topicId, partition) => {
      opened.push(partition)
      if (partition === 2) throw new Error('node 1003 does not respond')
      return { producerIdMax: () => 7n }
    },
    clock,
  })
  deepEqual(ids(), [5n])
  await clock.advance(9000)
  deepEqual(
    [ids(), opened],
    [
      [5n, 7n],
      [1, 2],
    ],
  )
  await clock.advance(1000)
  ids()
  deepEqual(opened, [1, 2, 1, 2])
})
