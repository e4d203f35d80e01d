/** The handover waits for Kafka followers that a new leader has not heard from. */
import { deepEqual, equal, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { replicaAhead } from './joined/replica-ahead.ts'
import { producerHandOver } from './producer-hand-over.ts'

/** The leader ends at offset 2, which is also its high watermark. Resolves to the time of the stop points. */
async function prepare(state: object, endAtBroker: (nowMs: number) => number) {
  let nowMs = 0
  let recordedMs: number | undefined
  const ends = () => ({ logStartOffset: 0, logEndOffset: 2, highWatermark: 2, ...state })
  const none = () => []
  const log = {
    ...{ ledBy: 'node', state: ends, refresh: ends, reclaim: none, flush: none, producerIdMax: () => -1n },
    ...{ producerIds: none, retryingProducerIds: none, openTransactions: none, abortOpenTransactions: none },
  }
  const client = {
    async listOffset(broker: number, { leaderEpoch }: { leaderEpoch?: number }) {
      deepEqual([broker, leaderEpoch], [1, 7])
      return endAtBroker(nowMs)
    },
  }
  const place = { topic: 'orders', partition: 0, leader: 1002, leaderEpoch: 7, brokers: [1] }
  const brokers = { replicaAhead: (_: string, __: number, offset: number) => replicaAhead(client, place, offset) }
  await producerHandOver({ openLog: async () => log, brokers } as never).prepare({
    partitions: [0],
    startOffsets: [0],
    clock: { monotonicMs: () => nowMs },
    phase: { begin: none, once: none, barrier: none, poll: () => (nowMs += 1000) },
    recordStopPoints: () => (recordedMs = nowMs),
  } as never)
  return recordedMs
}

function silent(): never {
  throw new Error('no response')
}

test('the stop points wait until a broker has truncated the records that its leader lacks', async () => {
  equal(await prepare({}, nowMs => (nowMs < 3000 ? 5 : 2)), 3000)
  await rejects(
    prepare({}, () => 5),
    /broker 1 has records up to offset 5, but its leader ends at 2\. .* node 1002/,
  )
})

test('a broker that does not respond blocks the stop only if it has not fetched from this leader', async () => {
  await rejects(prepare({}, silent), /broker 1 has not reported its log end offset \(no response\)/)
  equal(await prepare({ replicasEnd: 2 }, silent), 0)
  equal(await prepare({ underMinIsr: { replicatedEnd: 2 } }, silent), 0)
})
