/** A failed DescribeProducers request is not evidence that no transaction is open. */
import { deepEqual, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import type { Connections } from '../client/shared-requests.ts'
import { SourceError, type SourceTopic } from '../link/ports/index.ts'
import { ErrorCode } from '../protocol/errors.ts'
import { SourceTransactions } from './source-transactions.ts'

/** Takes one outcome per partition: an error code, a failed request, or no leader. Broker N leads partition N. */
async function partitionsWithTransactions(
  ...outcomes: (number | SourceError | 'offline')[]
): Promise<[number[], string | undefined]> {
  const to = async (partitionIndex: number) => ({
    send: async () => {
      const errorCode = outcomes[partitionIndex]
      if (errorCode instanceof SourceError) throw errorCode
      const activeProducers = errorCode === ErrorCode.NONE ? [{ producerId: 7n, currentTxnStartOffset: 0n }] : []
      return {
        response: { topics: [{ name: 'orders', partitions: [{ partitionIndex, errorCode, activeProducers }] }] },
      }
    },
  })
  const partitions = outcomes.map((outcome, partition) => ({
    partition,
    leader: outcome === 'offline' ? -1 : partition,
  }))
  const transactions = new SourceTransactions({ brokers: [] }, { to } as unknown as Connections)
  const found = await transactions.open({ name: 'orders', partitions } as unknown as SourceTopic, [...outcomes.keys()])
  return [found.transactions.map(({ partition }) => partition), found.error?.failure]
}

test('a transient failure rejects if no partition was described', async () => {
  await rejects(partitionsWithTransactions(new SourceError('tcp', 'connection lost')), /connection lost/)
  await rejects(partitionsWithTransactions(ErrorCode.NOT_LEADER_OR_FOLLOWER), /NOT_LEADER_OR_FOLLOWER/)
  await rejects(partitionsWithTransactions('offline'), /LEADER_NOT_AVAILABLE/)
})

test('a failed leader does not hide the transactions of other partitions', async () => {
  deepEqual(await partitionsWithTransactions(new SourceError('tcp', 'connection lost'), ErrorCode.NONE), [[1], 'tcp'])
  deepEqual(await partitionsWithTransactions(ErrorCode.NONE), [[0], undefined])
})

test('a source that lacks or denies DescribeProducers leaves the transactions unknown', async () => {
  deepEqual(await partitionsWithTransactions(new SourceError('unsupported-version', 'no DescribeProducers')), [
    [],
    'unsupported-version',
  ])
  deepEqual(await partitionsWithTransactions(ErrorCode.TOPIC_AUTHORIZATION_FAILED), [[], 'authorization'])
})
