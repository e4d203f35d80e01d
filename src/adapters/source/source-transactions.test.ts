/** A failed DescribeProducers request is not evidence that no transaction is open. */
import { deepEqual, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import type { Connections } from '../../kafka/client/shared-requests.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { SourceError, type SourceTopic } from '../../link/ports/index.ts'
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

/** Producer 1 is idempotent, 2 has ended a transaction, and 3 has its first one open. Broker 1 lists `listed`. */
async function writersOf(listed: readonly bigint[], coordinatorError: number = ErrorCode.NONE) {
  const activeProducers = [
    { producerId: 1n, coordinatorEpoch: -1, currentTxnStartOffset: -1n, lastTimestamp: 0n },
    { producerId: 2n, coordinatorEpoch: 0, currentTxnStartOffset: -1n, lastTimestamp: 0n },
    { producerId: 3n, coordinatorEpoch: -1, currentTxnStartOffset: 5n, lastTimestamp: 0n },
  ]
  const to = async (broker: number) => ({
    send: async () => ({
      response: {
        topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, errorCode: ErrorCode.NONE, activeProducers }] }],
        errorCode: broker === 1 ? ErrorCode.NONE : coordinatorError,
        transactionStates: broker === 1 ? listed.map(id => ({ producerId: id, transactionalId: `app-${id}` })) : [],
      },
    }),
  })
  const brokers = [1, 2].map(id => ({ id, host: 'h', port: 9092, rack: null }))
  const topic = { name: 'orders', partitions: [{ partition: 0, leader: 1 }] } as unknown as SourceTopic
  const found = await new SourceTransactions({ brokers }, { to } as unknown as Connections).writers(topic)
  return [found.transactionalIds, found.unnamed, found.error !== undefined]
}

test('the writers of a topic include ended transactions, and a producer that no coordinator lists is counted', async () => {
  const loading = ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
  deepEqual(await writersOf([2n, 3n], loading), [['app-2', 'app-3'], 0, false])
  deepEqual(await writersOf([2n]), [['app-2'], 1, false])
  deepEqual(await writersOf([2n], loading), [['app-2'], 1, true])
})

test('the producers since a time are those that have written since then, or have an open transaction', async () => {
  const activeProducers = [
    { producerId: 1n, coordinatorEpoch: 0, currentTxnStartOffset: -1n, lastTimestamp: 99n },
    { producerId: 2n, coordinatorEpoch: 0, currentTxnStartOffset: -1n, lastTimestamp: 100n },
    { producerId: 3n, coordinatorEpoch: -1, currentTxnStartOffset: 5n, lastTimestamp: 0n },
  ]
  const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, errorCode: ErrorCode.NONE, activeProducers }] }]
  const to = async () => ({ send: async () => ({ response: { topics } }) })
  const transactions = new SourceTransactions({ brokers: [] }, { to } as unknown as Connections)
  const topic = { name: 'orders', partitions: [{ partition: 0, leader: 0 }] } as unknown as SourceTopic
  deepEqual(await transactions.producerIds(topic), [1n, 2n, 3n])
  deepEqual(await transactions.producerIds(topic, undefined, 100), [2n, 3n])
})
