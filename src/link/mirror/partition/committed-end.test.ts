/** The committed view of a log with interleaved transactions, for every size of read and every start offset. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { isControl } from '../../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../kafka/protocol/batches/batch-iteration.ts'
import { buildEndMarker } from '../../../kafka/protocol/batches/control-batch.ts'
import { batchAt } from '../../fakes/engine-fixture.ts'
import { CommittedEnd } from './committed-end.ts'

// One offset each: a producer's record, its commit (+) or its abort (-). Producer 0 has no transactions.
const HISTORY = ['1', '2', '0', '2-', '2', '1', '2+', '1+', '1', '3', '1-', '0', '1', '1+']
const COMMITTED = [0, 2, 4, 5, 11, 12]

const batches = HISTORY.map(([producer = '0', end], offset) => {
  const producerId = BigInt(producer)
  if (!end) return batchAt(offset, 1, producerId === 0n ? {} : { producerId, transactional: true })
  const type = end === '+' ? 'commit' : 'abort'
  return buildEndMarker({
    type,
    offset,
    producerId,
    producerEpoch: 0,
    coordinatorEpoch: 0,
    leaderEpoch: 0,
    timestamp: 1n,
  })
})

test('only committed records are left, and a transaction without a marker is hidden', async () => {
  for (let size = 1; size <= HISTORY.length; size++) {
    const log = new CommittedEnd({ read: async offset => Buffer.concat(batches.slice(offset, offset + size)) })
    for (const from of [0, 8, 3, 12, 1]) {
      const found: number[] = []
      for (let offset = from; offset < HISTORY.length; offset += size)
        for (const header of batchesIn(await log.read(offset)))
          if (header.recordCount > 0 && !isControl(header)) found.push(header.baseOffset)
      deepEqual(
        found,
        COMMITTED.filter(offset => offset >= from),
        `reads of ${size} from ${from}`,
      )
    }
  }
})
