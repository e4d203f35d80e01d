/** Only Kafka brokers count for what the cluster holds. */
import { equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { javaBroker, joinedImage, lockstepBroker } from '../../../broker/metadata/fakes/joined-images.ts'
import { topicByName } from '../../../broker/metadata/metadata-image.ts'
import { ZERO_UUID } from '../../../core/uuid.ts'
import { joinedReplication } from './joined-replication.ts'

function brokersEnd(isr: number[], ends: Record<number, number>, highWatermark: number): number | undefined {
  const brokers = [javaBroker(1), javaBroker(2), lockstepBroker(1001), lockstepBroker(1002)]
  const image = joinedImage({ brokers, topics: { orders: [[1001, 1002, 1, 2]] } })
  const placed = topicByName(image, 'orders')?.partitions[0]
  ok(placed)
  const followerEnd = (id: number) => ends[id] ?? -1
  const replicas = {
    lookup: () => ({ assignment: { ...placed, isr }, followerEnd, highWatermark, expectedCommitBlocker: undefined }),
  }
  return joinedReplication({ image: () => image, replicas }).brokersEnd(ZERO_UUID, 0)
}

test('one in-sync broker is enough, and a standby node does not count', () => {
  equal(brokersEnd([1001, 1002, 1, 2], { 1002: 900, 1: 100, 2: 500 }, 100), 500)
})

test('before an in-sync broker fetches from a new leader, it has the log up to the high watermark', () => {
  equal(brokersEnd([1001, 1], { 1002: -1, 1: -1, 2: -1 }, 100), 100)
})

test('a high watermark that the nodes advanced alone says nothing about the brokers', () => {
  equal(brokersEnd([1001, 1002], { 1002: 1100, 1: 100, 2: 90 }, 1100), 100)
  equal(brokersEnd([1001, 1002], { 1002: 1100, 1: -1, 2: -1 }, 1100), undefined)
})
