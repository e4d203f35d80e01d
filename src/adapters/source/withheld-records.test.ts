/** A Fetch response without records and without an error is not evidence that a log ends. */
import { deepEqual, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { entriesOf } from './fakes/fake-fetch.ts'
import { startBench } from './fakes/fetch-bench.ts'
import { during, failure } from './fakes/responses.ts'

async function eightRecords(t: TestContext, localLogStart: number) {
  const { kafka, source, until } = await startBench(t)
  for (const partition of kafka.addTopic('orders', [1]).partitions) partition.localLogStart = localLogStart
  kafka.append('orders', 0, 8)
  return { kafka, read: () => during(until, source.readBatches('orders', 0, { offset: 3, maxBytes: 1000 })) }
}

const withheld = failure('retriable', /no records of orders-0 at offset 3.*ends at offset 8.*quota/)

test('a read waits for tiered records that the broker withholds', async t => {
  const { kafka, read } = await eightRecords(t, 8)
  let fetches = 0
  kafka.onFetch = () => (++fetches <= 7 ? { empty: true } : undefined)
  deepEqual(await read(), entriesOf(3, 8))
})

test('a read fails if tiered records never arrive', async t => {
  const { kafka, read } = await eightRecords(t, 8)
  kafka.onFetch = () => ({ empty: true })
  await rejects(read(), withheld)
})

test('a read fails if a broker that reports no tiering withholds its older records', async t => {
  const { kafka, read } = await eightRecords(t, 0)
  kafka.onFetch = ({ fetchOffset }) => (fetchOffset < 6 ? { empty: true } : undefined)
  await rejects(read(), withheld)
})

test('a read fails while a client quota empties every response [quota: standalone, joined, client]', async t => {
  const { kafka, read } = await eightRecords(t, 0)
  kafka.throttleEmptyMs = 100
  await rejects(read(), withheld)
})

test('a read is empty where a local log ends in an offset gap', async t => {
  const { kafka, read } = await eightRecords(t, 0)
  kafka.onFetch = () => ({ empty: true })
  deepEqual(await read(), Buffer.alloc(0))
})
