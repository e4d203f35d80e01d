/**
 * The number of requests for many partitions and groups, against brokers that apply Kafka's rules for shared requests.
 */

import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { FakeBrokers } from '../../adapters/destination/joined/fakes/fake-brokers.ts'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { ConnectionError } from '../network/connection-error.ts'
import { buildBatch } from '../protocol/batches/build-batch.ts'
import { ErrorCode } from '../protocol/errors.ts'
import type { FetchRequest } from '../protocol/messages/01-fetch.ts'
import type { ListOffsetsRequest } from '../protocol/messages/02-list-offsets.ts'
import type { DescribeConfigsRequest } from '../protocol/messages/32-describe-configs.ts'
import type { DescribeProducersRequest } from '../protocol/messages/61-describe-producers.ts'
import { BrokerClient } from './broker-client.ts'
import { ConnectionLanes } from './connection-lanes.ts'

const names = Array.from({ length: 100 }, (_, index) => String(index))
const codeOf = (topic: string): number => (topic === 'denied' ? ErrorCode.TOPIC_AUTHORIZATION_FAILED : 0)

/** A topic's log end offset, producer id and config value equal its name. */
function cluster(valueBytes = 10) {
  const batch = buildBatch({ records: [{ offsetDelta: 0, timestamp: 1n, key: null, value: Buffer.alloc(valueBytes) }] })
  const fetchedBytes: number[] = []
  const brokers = new FakeBrokers()
  brokers.responses.set(1, {
    ListOffsetsRequest: ({ topics }: ListOffsetsRequest) => ({
      topics: topics.toReversed().map(({ name, partitions }) => {
        const errorCode = partitions.length > 1 ? ErrorCode.INVALID_REQUEST : codeOf(name)
        const offset = errorCode || partitions[0]?.timestamp === -2n ? 0n : BigInt(name)
        return { name, partitions: [{ partitionIndex: 0, errorCode, offset }] }
      }),
    }),
    DescribeProducersRequest: ({ topics }: DescribeProducersRequest) => ({
      topics: topics.map(({ name }) => {
        const activeProducers = [{ producerId: BigInt(name), producerEpoch: 0, coordinatorEpoch: 0 }]
        return { name, partitions: [{ partitionIndex: 0, errorCode: 0, errorMessage: null, activeProducers }] }
      }),
    }),
    DescribeConfigsRequest: ({ resources }: DescribeConfigsRequest) => ({
      results: resources.map(resource => {
        const config = { name: 'k', value: resource.resourceName, readOnly: false, isSensitive: false, synonyms: [] }
        return { ...resource, errorCode: 0, errorMessage: null, configs: [config] }
      }),
    }),
    FetchRequest: ({ topics, maxBytes }: FetchRequest) => {
      let used = 0
      const responses = topics.map(({ topic, partitions }) => {
        const fits = used === 0 || batch.length <= Math.min(maxBytes - used, partitions[0]?.partitionMaxBytes ?? 0)
        const records = fits ? batch : Buffer.alloc(0)
        used += records.length
        return {
          topic,
          partitions: [{ partitionIndex: 0, errorCode: 0, highWatermark: 1n, abortedTransactions: null, records }],
        }
      })
      fetchedBytes.push(used)
      return { responses }
    },
  })
  const client = new BrokerClient({ to: id => (id === 1 ? brokers.to(id) : new Promise(() => {})) })
  return { client, brokers, batch, fetchedBytes }
}

test('calls for many topics share one request per API, despite a denied topic and a silent broker', async () => {
  const { client, brokers } = cluster()
  void client.highWatermark(2, 'silent', 0)
  const denied = client.highWatermark(1, 'denied', 0).catch(String)
  const describe = async (topic: string): Promise<unknown[]> => [
    await client.highWatermark(1, topic, 0),
    (await client.producerStates(1, topic, 0))[0]?.producerId,
    await client.topicConfig(1, topic, 'k'),
  ]
  deepEqual(
    await Promise.all(names.map(describe)),
    names.map(name => [Number(name), BigInt(name), name]),
  )
  equal(await denied, 'BrokerError: ListOffsets for denied-0 failed: TOPIC_AUTHORIZATION_FAILED')
  deepEqual(brokers.requested, ['1 ListOffsetsRequest', '1 DescribeProducersRequest', '1 DescribeConfigsRequest'])
})

test('a request never names a partition twice, and equal lookups are sent once', async () => {
  const { client, brokers } = cluster()
  const calls = [client.highWatermark(1, '7', 0), client.logStart(1, '7', 0), client.highWatermark(1, '7', 0)]
  deepEqual(await Promise.all(calls), [7, 0, 7])
  equal(brokers.requested.length, 2)
})

for (const [valueBytes, requests] of [
  [1000, 1],
  [100_000, 4],
])
  test(`100 reads of one batch of ${valueBytes} bytes take ${requests} fetches of bounded size`, async () => {
    const { client, batch, fetchedBytes } = cluster(valueBytes)
    const reads = names.map(topic => client.readBatches(1, { topic, partition: 0, offset: 0, maxBytes: 1 }))
    for (const records of await Promise.all(reads)) deepEqual(records, batch)
    equal(fetchedBytes.length, requests)
    ok(Math.max(...fetchedBytes) <= 8 * 1024 * 1024)
  })

test('each read of a shared fetch gets its records in its own memory', async () => {
  const { client, batch } = cluster()
  const memories = [Buffer.alloc(1000), Buffer.alloc(1000)]
  const reads = memories.map((memory, index) => {
    const allocate = (bytes: number): Buffer => memory.subarray(0, bytes)
    return client.fetch(1, { topic: `${index + 1}`, partition: 0, offset: 0, maxBytes: 1000, allocate })
  })
  for (const [index, { records }] of (await Promise.all(reads)).entries()) {
    deepEqual(records, batch)
    equal(records.buffer, memories[index]?.buffer)
  }
})

test('lanes open connections on demand, and a timeout fails the requests that wait behind it', async () => {
  const { brokers } = cluster()
  const lanes = new ConnectionLanes(brokers, new ManualClock())
  const used = () => lanes.run(1, connection => setImmediate(connection))
  equal(await used(), await used())
  equal(new Set(await Promise.all(names.map(used))).size, 16)
  let sent = 0
  const timeOut = async (): Promise<never> => {
    throw new ConnectionError('timeout', `request ${++sent} timed out`)
  }
  const results = await Promise.allSettled(names.map(() => lanes.run(1, timeOut)))
  ok(results.every(({ status }) => status === 'rejected'))
  equal(sent, 16)
  ok(await used())
})
