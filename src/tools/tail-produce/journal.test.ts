/** What a later run of `lockstep tail produce` learns from the journal of an earlier one. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import type { HostCluster } from '../host-cluster/host-cluster.ts'
import type { OutgoingRecord } from './export-file.ts'
import type { FencedProducer, Place } from './fenced-producer.ts'
import { Journal } from './journal.ts'

const placeOf = (partition: number): Place => ({ topic: 'orders', partition })

test('a later run finds each record of a batch in its own partition, however it groups the records', async () => {
  const log: Buffer[] = []
  const kafka = {
    listOffsets: async (_topic: string, _partitions: number[], { spec }: { spec: string }) =>
      new Map([[0, spec === 'earliest' ? 0 : log.length]]),
    readBatches: async (_topic: string, _partition: number, { offset }: { offset: number }) => ({
      records: log[offset],
    }),
  }
  const producer = {
    async append(_: Place, batch: Buffer) {
      batch.writeBigInt64BE(BigInt(log.length))
      return log.push(batch) - 1
    },
  } as unknown as FencedProducer
  const open = () => new Journal({ kafka } as unknown as HostCluster)
  const earlier = open()
  const sent = { topicId: 'id', stamp: { producerId: 7n, producerEpoch: 0, sequence: 0 }, searchFrom: 0 }
  const begin = (partition: number, offsets: number[]) =>
    earlier.begin(
      producer,
      { ...sent, ...placeOf(partition) },
      offsets.map(offset => ({ offset, digest: `${partition}/${offset}` }) as OutgoingRecord),
    )
  await earlier.settle(producer, await begin(0, [3, 4]), 'absent')
  await earlier.settle(producer, await begin(1, [2, 3]), 'written')
  await begin(1, [4, 5])

  const later = open()
  await later.load([0, 1].map(placeOf), undefined)
  const statesIn = async (partition: number) => Object.fromEntries(await later.statesOf(placeOf(partition), 3, 4))
  deepEqual(await statesIn(0), {})
  deepEqual(await statesIn(1), { '1/2': 'written', '1/3': 'written', '1/4': 'sent', '1/5': 'sent' })
})
