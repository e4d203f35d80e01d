/** The log start offset that keeps searches by time working, while the leader cannot search. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '../../../../kafka/protocol/batches/build-batch.ts'
import { buildEndMarker } from '../../../../kafka/protocol/batches/control-batch.ts'
import type { MirrorLogState } from '../../../../link/ports/index.ts'
import { searchableStart } from './time-search.ts'

const START = 10

const fields = (timestamp: number) => ({ timestamp: BigInt(timestamp), key: null, value: null })

const record = (timestamp: number) => (baseOffset: number) => buildBatch({ baseOffset, records: [fields(timestamp)] })

const marker = (timestamp: number) => (offset: number) =>
  buildEndMarker({
    offset,
    timestamp: BigInt(timestamp),
    type: 'abort',
    producerId: 1n,
    producerEpoch: 0,
    coordinatorEpoch: 0,
    leaderEpoch: 0,
  })

/** A log in which a deleted segment ends every search. */
function blindLog(...builders: ((offset: number) => Buffer)[]): Parameters<typeof searchableStart>[0] {
  const batches = builders.map((build, index) => build(START + index))
  return {
    atLeader: call => call(undefined as never),
    read: async (_, { offset, maxBytes }) => {
      assert(offset >= START, `offset ${offset} is out of range`)
      return Buffer.concat(batches.slice(offset - START).slice(0, maxBytes))
    },
    search: async () => undefined,
    refresh: async () => ({ logStartOffset: START }) as MirrorLogState,
  }
}

test('the newest marker stays while a deleted segment ends the search for it', async () => {
  assert.equal(await searchableStart(blindLog(record(1), marker(9), record(2), record(3)), START + 3), START + 1)
})

test('a marker is deleted if a record that is as new stays', async () => {
  assert.equal(await searchableStart(blindLog(marker(9), record(2), record(9)), START + 1), START + 1)
})

test('a record with a timestamp in the future is deleted', async () => {
  assert.equal(await searchableStart(blindLog(record(9), record(2)), START + 1), START + 1)
})

test('a batch that begins below the log start offset is read from that offset', async () => {
  const log = blindLog(offset => buildBatch({ baseOffset: offset - 1, records: [fields(9), fields(1)] }), record(2))
  assert.equal(await searchableStart(log, START + 1), START + 1)
})
