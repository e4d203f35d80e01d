/** The check with which the cutover demo ends. */
import { equal, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { systemClock } from '../../core/async/clock.ts'
import { CountingProducer } from './counting-producer.ts'
import type { PartitionBatches } from './topic-client.ts'

test('the check finds a lost, a duplicated and a reordered record', async () => {
  const producer = new CountingProducer('checkout', systemClock)
  const stop = new AbortController()
  const written: Buffer[] = []
  const append = async ([part]: readonly PartitionBatches[]) => {
    if (part && written.push(part.batches) === 3) stop.abort()
    return new Map<number, number>()
  }
  const initProducerId = async () => ({ producerId: 1n, producerEpoch: 0 })
  await producer.run({ partitions: 1, append, initProducerId }, stop.signal)
  const verify = (...order: number[]) => {
    const records = Buffer.concat(order.flatMap(index => written[index] ?? []))
    return producer.verify({ topic: 'orders', partitions: 1, read: async () => ({ records, highWatermark: 1 }) })
  }
  equal(await verify(0, 1, 2), 3)
  await rejects(verify(0, 1), /has 2 records of checkout, and 3 were acknowledged/)
  await rejects(verify(0, 1, 1, 2), /has record 1 of checkout in place of 2/)
  await rejects(verify(0, 2, 1), /has record 2 of checkout in place of 1/)
})
