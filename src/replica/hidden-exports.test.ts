/** When a former leader exports its hidden records, and when it deletes that file. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { systemClock as clock } from '../core/clock.ts'
import { buildBatch } from '../protocol/batches/build-batch.ts'
import { HiddenExports } from './hidden-exports.ts'

const batchAt = (baseOffset: number) => buildBatch({ baseOffset, records: [{ timestamp: 1n, key: null, value: null }] })
const read = async ({ offset }: { offset: number }) => ({ kind: 'batches', records: batchAt(offset) })
const replica = { log: { tail: { startOffset: 0 }, logEndOffset: 6, read } } as never

/** Each call of `nodeAt` is a restart with the cut at that offset. */
function disk() {
  const written: Buffer[] = []
  const errors: string[] = []
  const files = {
    pending: [],
    savePending: async (pending: object[]) => Object.assign(files, { pending }),
    pathOf: () => '',
    create: async () => ({ append: (batches: Buffer) => written.push(batches), close() {} }),
    discard: () => written.splice(0),
  }
  const logger = { warn() {}, error: (text: string) => errors.push(text) }
  const nodeAt = (end?: number) => new HiddenExports({ files, clock, logger, holdOf: () => end && { end } } as never)
  return { written, errors, files, nodeAt }
}

test('only a log with records beyond a cut is exported, until a cut has passed its end', async () => {
  const { written, files, nodeAt } = disk()
  for (const end of [undefined, 6, 4]) await nodeAt(end).save(replica, 4)
  await nodeAt(6).onHolds()
  deepEqual(written, [batchAt(4), batchAt(5)])
  await nodeAt(7).onHolds()
  deepEqual([written, files.pending], [[], []])
})

test('an export stays after a failover, also if the topic gets a cut again', async () => {
  const { written, nodeAt } = disk()
  await nodeAt(4).save(replica, 4)
  for (const end of [undefined, 100]) await nodeAt(end).onHolds()
  deepEqual(written, [batchAt(4), batchAt(5)])
})

test('an export that fails is logged, and does not stop the follower', async () => {
  const { errors, files, nodeAt } = disk()
  files.create = () => Promise.reject(new Error('ENOSPC'))
  await nodeAt(4).save(replica, 4)
  deepEqual([errors, files.pending], [['could not export the records beyond the cut'], []])
})
