/** When a former leader exports its hidden records, and when it deletes that file. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { systemClock as clock } from '../../core/async/clock.ts'
import { randomUuid, ZERO_UUID } from '../../core/uuid.ts'
import { buildBatch } from '../../kafka/protocol/batches/build-batch.ts'
import { buildEndMarker } from '../../kafka/protocol/batches/control-batch.ts'
import { HiddenExports } from './hidden-exports.ts'

const batchAt = (baseOffset: number, timestamp = 1n) =>
  buildBatch({ baseOffset, records: [1n, timestamp].map(each => ({ timestamp: each, key: null, value: null })) })
const HIDDEN = [batchAt(4), batchAt(6)]

function replicaWith(highWatermark: number, batches = HIDDEN, more = {}) {
  const read = async ({ offset }: { offset: number }) => ({
    kind: 'batches',
    records: batches[(offset - 4) / 2],
  })
  return {
    index: 1,
    highWatermark,
    log: { tail: { startOffset: 0 }, logEndOffset: 8, read },
    whole: { read },
    ...more,
  } as never
}

/** Each call of `restart` starts a node that has this replica of partition 1. Partition 0 has committed equal batches. */
function disk(failure?: Error) {
  const written: Buffer[] = []
  const errors: string[] = []
  const discard = async () => written.splice(0)
  const files = {
    pending: [],
    savePending: async (pending: object[]) => Object.assign(files, { pending }),
    pathOf: () => '',
    write: async (_: object, batches: AsyncIterable<Buffer>) => {
      if (failure) throw failure
      for await (const each of batches) written.push(each)
    },
    discard,
  }
  const logger = { info() {}, warn() {}, error: (text: string) => errors.push(text) }
  const restart = (replica?: object) => {
    const replicaOf = (_: string, partition: number) => [replicaWith(8, HIDDEN, { index: 0 }), replica][partition]
    const exports = new HiddenExports({ files, clock, logger, replicaOf } as never)
    exports.close()
    return exports
  }
  return { written, errors, files, restart }
}

test('an export stays until the same batches are committed, on this node or on the brokers', async () => {
  const { written, files, restart } = disk()
  await restart().save(replicaWith(4), 4)
  const read = () => Promise.reject(new Error('dropped, or no broker responds'))
  const unreadable = replicaWith(8, HIDDEN, { whole: { read } })
  const untruncated = replicaWith(8, HIDDEN, { mayDropHidden: true })
  for (const replica of [undefined, replicaWith(7), unreadable, untruncated]) await restart(replica).discardRefetched()
  deepEqual(written, HIDDEN)
  await restart(replicaWith(8, HIDDEN, { log: { read } })).discardRefetched()
  deepEqual([written, files.pending], [[], []])
})

for (const [name, batches] of Object.entries({
  'an offset gap': [batchAt(6)],
  'another record': [batchAt(4), batchAt(6, 2n)],
}))
  test(`an export stays for good if the log has ${name} in its range`, async () => {
    const { written, files, restart } = disk()
    await restart().save(replicaWith(4), 4)
    await restart(replicaWith(8, batches)).discardRefetched()
    deepEqual([written, files.pending], [HIDDEN, []])
  })

test('an export that fails is logged, and does not stop the follower', async () => {
  const { written, errors, files, restart } = disk(new Error('ENOSPC'))
  await restart().save(replicaWith(4), 4)
  deepEqual([errors, written, files.pending], [['could not export the records beyond the cut'], [], []])
})

test('an export is listed while it has records beyond the cut, unless the replica may have more to export', async () => {
  const listed = async (batches: Buffer[], more: object = {}): Promise<boolean[] | undefined> => {
    const { restart } = disk()
    await restart().save(replicaWith(4, batches, { topicId: ZERO_UUID }), 4)
    const exports = restart(replicaWith(6, batches, more))
    await exports.discardRefetched()
    deepEqual(exports.of(randomUuid(), 1), [])
    return exports.of(ZERO_UUID, 2)?.map(({ mayHavePlainRecords }) => mayHavePlainRecords)
  }
  const producer = { producerId: 7n, producerEpoch: 0 }
  const records = [1n, 1n].map(timestamp => ({ timestamp, key: null, value: null }))
  const inTransaction = buildBatch({ baseOffset: 4, records, ...producer, baseSequence: 0, transactional: true })
  const marker = buildEndMarker({
    type: 'commit',
    ...producer,
    coordinatorEpoch: 0,
    timestamp: 1n,
    offset: 7,
    leaderEpoch: 0,
  })
  deepEqual(await listed(HIDDEN, { log: { logStartOffset: 6 } }), [true])
  deepEqual([await listed([inTransaction, batchAt(6)]), await listed([marker])], [[true], []])
  deepEqual(await listed([inTransaction, marker]), [false])
  deepEqual(await listed(HIDDEN, { mayDropHidden: true }), undefined)
})
