/** The demo's bank on a slow node. */
import { deepEqual, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { systemClock as clock } from '../../core/async/clock.ts'
import { checked } from '../../kafka/client/broker-error.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { runTransfers } from './transfers.ts'

test('a produce request is retried while the previous transaction is ending', async () => {
  const codes = [ErrorCode.CONCURRENT_TRANSACTIONS, ErrorCode.NONE, ErrorCode.NONE, ErrorCode.PRODUCER_FENCED]
  const client = {
    leader: {
      versionFor: () => 3,
      send: async () => ({ response: { errorCode: 0, producerId: 1n, producerEpoch: 0 } }),
    },
    append: async () => checked('Produce', { errorCode: codes.shift() ?? -1 }),
  } as never
  const stage = { clock, random: () => 0, signal: new AbortController().signal } as never
  const committed: number[] = []
  await rejects(
    runTransfers(stage, [client, client], ({ id }) => committed.push(id)),
    /PRODUCER_FENCED/,
  )
  deepEqual(committed, [1])
})
