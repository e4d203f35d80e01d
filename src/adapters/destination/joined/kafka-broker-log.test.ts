/**
 * A partition that a Kafka broker leads, read over the network: what its leader lets others read, and whether it was
 * compacted.
 */

import { deepEqual, equal, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { BrokerClient } from '../../../kafka/client/broker-client.ts'
import { batchesIn } from '../../../kafka/protocol/batches/batch-iteration.ts'
import { buildBatch } from '../../../kafka/protocol/batches/build-batch.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { FakeBrokers } from './fakes/fake-brokers.ts'
import { KafkaBrokerLog } from './kafka-broker-log.ts'

const batchAt = (baseOffset: number, count: number): Buffer => {
  const records = Array.from({ length: count }, (_, offsetDelta) => ({
    offsetDelta,
    timestamp: 1n,
    key: null,
    value: null,
  }))
  return buildBatch({ baseOffset, records })
}

/** Broker 2 leads it, and has one batch more than the others. */
function fixture(batches: readonly Buffer[], policy = 'delete') {
  const brokers = new FakeBrokers()
  const headers = batches.map(bytes => [...batchesIn(bytes)][0])
  const end = (headers.at(-1)?.lastOffset ?? -1) + 1
  brokers.responses.set(2, {
    ListOffsetsRequest: ({ replicaId, topics }: ListOffsets) => {
      const timestamp = topics[0]?.partitions[0]?.timestamp
      const latest = replicaId === -2 ? end + 4 : end
      const offset = BigInt(timestamp === -2n || timestamp === -4n ? 0 : latest)
      return { topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, errorCode: 0, timestamp: -1n, offset }] }] }
    },
    FetchRequest: ({ topics }: Fetch) => {
      const from = Number(topics[0]?.partitions[0]?.fetchOffset)
      const found = batches.find((_, index) => (headers[index]?.lastOffset ?? -1) >= from)
      const partition = { partitionIndex: 0, errorCode: from > end ? 1 : 0, highWatermark: BigInt(end) }
      const simulated = { ...partition, abortedTransactions: null, records: found ?? Buffer.alloc(0) }
      return { responses: [{ topic: 'orders', partitions: [simulated] }] }
    },
    DescribeProducersRequest: () => {
      const partition = { partitionIndex: 0, errorCode: 0, errorMessage: null, activeProducers: [] }
      return { topics: [{ name: 'orders', partitions: [partition] }] }
    },
    DescribeConfigsRequest: () => {
      const config = { name: 'cleanup.policy', value: policy, readOnly: false, isSensitive: false, synonyms: [] }
      return {
        results: [{ errorCode: 0, errorMessage: null, resourceType: 2, resourceName: 'orders', configs: [config] }],
      }
    },
  })
  const client = new BrokerClient(brokers)
  const placed = { leader: 2, leaderEpoch: 4 }
  return { brokers, client, open: () => KafkaBrokerLog.open({ topic: 'orders', partition: 0, placed, client }) }
}

interface ListOffsets {
  readonly replicaId: number
  readonly topics: readonly { readonly partitions: readonly { readonly timestamp: bigint }[] }[]
}

interface Fetch {
  readonly topics: readonly { readonly partitions: readonly { readonly fetchOffset: bigint }[] }[]
}

test('it is read up to its high watermark, and what is above that can be asked for', async () => {
  const { client, open } = fixture([batchAt(0, 3), batchAt(3, 2)])
  const log = await open()
  deepEqual([log.state().logStartOffset, log.state().logEndOffset, log.state().leaderEpoch], [0, 5, 4])
  const [batch] = batchesIn(await log.readBatches({ offset: 4, maxBytes: 1 }))
  deepEqual([batch?.baseOffset, batch?.lastOffset], [3, 4])
  equal(await client.logEnd(2, 'orders', 0), 9)
  await rejects(log.readBatches({ offset: 7, maxBytes: 1 }), /Fetch for orders-0 failed: OFFSET_OUT_OF_RANGE/)
})

test('a read fails if a client quota empties its response [quota: joined]', async () => {
  const { brokers, open } = fixture([batchAt(0, 3)])
  const log = await open()
  brokers.responses.set(2, {
    ...brokers.responses.get(2),
    FetchRequest: () => ({ throttleTimeMs: 100, responses: [] }),
  })
  await rejects(log.readBatches({ offset: 0, maxBytes: 1000 }), /no records of orders-0 at offset 0.*client quota/)
})

test('an empty response is an offset gap only if its own high watermark has reached the log end', async () => {
  const { brokers, open } = fixture([batchAt(0, 3), batchAt(3, 2)])
  const log = await open()
  const readAt = (highWatermark: bigint) => {
    const partitions = [
      { partitionIndex: 0, errorCode: 0, highWatermark, abortedTransactions: null, records: Buffer.alloc(0) },
    ]
    brokers.responses.set(2, {
      ...brokers.responses.get(2),
      FetchRequest: () => ({ responses: [{ topic: 'orders', partitions }] }),
    })
    return log.readBatches({ offset: 3, maxBytes: 1000 })
  }
  await rejects(readAt(3n), /no records of orders-0 at offset 3, because its high watermark is 3/)
  equal((await readAt(5n)).length, 0)
})

test('it counts as compacted where its policy says so and something is missing in it', async () => {
  const thin = [batchAt(0, 3), batchAt(5, 2)]
  const compactedTo = async (batches: readonly Buffer[], policy: string) =>
    await (await fixture(batches, policy).open()).compactedTo()
  deepEqual(
    [
      await compactedTo(thin, 'compact'),
      await compactedTo(thin, 'delete'),
      await compactedTo([batchAt(0, 3), batchAt(3, 2)], 'compact,delete'),
    ],
    [7, 0, 0],
  )
})

test('a broker that has lost the leadership causes a conflict', async () => {
  const { brokers, open } = fixture([batchAt(0, 3)])
  const log = await open()
  const partitions = [{ partitionIndex: 0, errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, timestamp: -1n, offset: -1n }]
  brokers.responses.set(2, { ListOffsetsRequest: () => ({ topics: [{ name: 'orders', partitions }] }) })
  await rejects(log.refresh(), { name: 'MirrorLogConflict', message: /NOT_LEADER_OR_FOLLOWER/ })
})
