/** A share group continues after its acknowledged records only if the source proves that none is left before them. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { readShareStarts } from './share-starts.ts'

type Starts = readonly (readonly [offset: number, lag: number])[]

/** Each response has one entry per partition. The last one repeats. */
async function startsOf(responses: Starts[], highWatermark = async (): Promise<number> => 300): Promise<number[]> {
  const describe = async () =>
    ((responses.length > 1 ? responses.shift() : responses[0]) ?? []).map(([offset, lag], partition) => {
      return { topic: 'jobs', partition, offset, lag, metadata: '', leaderEpoch: -1, errorCode: 0 }
    })
  return (await readShareStarts({ describe, highWatermark })).map(({ offset }) => offset)
}

test('only a partition with a start offset and lag 0 continues at the high watermark', async () => {
  const starts: Starts = [
    [200, 0],
    [200, 1],
    [200, -1],
    [-1, 0],
  ]
  deepEqual(await startsOf([starts]), [300, 200, 200, -1])
})

test('a record that arrives between the lag and the high watermark is not skipped', async () => {
  deepEqual(await startsOf([[[200, 0]], [[200, 1]]]), [200])
})

test('the stored start offset counts if the high watermark cannot be read', async () => {
  deepEqual(await startsOf([[[200, 0]]], () => Promise.reject(new Error('no leader'))), [200])
})
