/** Live writes share requests, but not the delay of a slow partition. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { sleep } from '../../../../core/async/clock.ts'
import { ManualClock } from '../../../../core/fakes/manual-clock.ts'
import { ZERO_UUID } from '../../../../core/uuid.ts'
import { WriteRequests } from './write-requests.ts'
import type { WriterClient } from './writer-ports.ts'

test('live batches share a request, and avoid the connection that has waited longest', async () => {
  const clock = new ManualClock()
  /** The partitions of each request, by connection. No request gets a response. */
  const sent: number[][][] = []
  const connectTo = async () => {
    const requests: number[][] = []
    sent.push(requests)
    const send = (_api: unknown, { topicData }: { topicData: { partitionData: { index: number }[] }[] }) => {
      requests.push(topicData.flatMap(topic => topic.partitionData.map(({ index }) => index)))
      return new Promise(() => {})
    }
    return { isOpen: true, send }
  }
  const client = { options: { settings: { requestTimeoutMs: 30_000 } }, pool: { connectTo } }
  const requests = new WriteRequests(client as unknown as WriterClient, clock)
  for (const round of [[0, 1], [2], [3], [4], [5, 6]]) {
    for (const partition of round) {
      const target = {
        topic: 'orders',
        topicId: ZERO_UUID,
        partition,
        name: `orders-${partition}`,
        leader: 1,
        leaderEpoch: 0,
      }
      void requests.produceLane(target, 'live').call({ target, index: partition, records: Buffer.alloc(1) }, () => {})
    }
    await clock.advance(10)
  }
  deepEqual(sent, [[[0, 1]], [[2]], [[3]], [[4], [5, 6]]])
})

test('a partition that stays slow delays only those of its own connection', async () => {
  const clock = new ManualClock()
  const send = async (_api: unknown, { topicData }: { topicData: { partitionData: { index: number }[] }[] }) => {
    const indexes = topicData.flatMap(topic => topic.partitionData.map(({ index }) => index))
    await sleep(clock, indexes.includes(0) ? 200 : 1)
    const partitionResponses = indexes.map(index => ({ index, errorCode: 0, baseOffset: 0n, logAppendTimeMs: -1n }))
    return { response: { responses: [{ name: 'orders', partitionResponses }] } }
  }
  const connectTo = async () => ({ isOpen: true, mutedUntilMs: Number.NEGATIVE_INFINITY, send })
  const client = { options: { settings: { requestTimeoutMs: 30_000 } }, pool: { connectTo } }
  const requests = new WriteRequests(client as unknown as WriterClient, clock)
  const delayed: number[][] = []
  for (let round = 0; round < 4; round++) {
    const pending = new Set([0, 1, 2, 3, 4, 5, 6, 7])
    for (const partition of pending) {
      const target = {
        topic: 'orders',
        topicId: ZERO_UUID,
        partition,
        name: `orders-${partition}`,
        leader: 1,
        leaderEpoch: 0,
      }
      void requests
        .produceLane(target, 'live')
        .call({ target, index: partition, records: Buffer.alloc(1) }, () => {})
        .then(() => pending.delete(partition))
    }
    await clock.advance(50)
    delayed.push([...pending])
    await clock.advance(200)
  }
  deepEqual(delayed, [
    [0, 1, 2, 3, 4, 5, 6, 7],
    [0, 4],
    [0, 4],
    [0, 4],
  ])
})
