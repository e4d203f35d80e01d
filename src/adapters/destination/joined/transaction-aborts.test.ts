/** Transactions of Kafka's coordinators that are ended because their topic changes roles. */
import { deepEqual, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { javaBroker, joinedImage, lockstepBroker } from '../../../broker/metadata/fakes/joined-images.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { FakeBrokers } from './fakes/fake-brokers.ts'
import { joinedCoordinators, TransactionAborts } from './transaction-aborts.ts'

interface Transaction {
  readonly producerId: bigint
  transactionState: string
  readonly topic: string
}

/** Two brokers, each of which coordinates some transactions. */
function fixture(transactions: readonly Readonly<Record<string, Transaction>>[], coordinators = [[1], [2]]) {
  const brokers = new FakeBrokers()
  const reported = { mayDescribe: true, isSlow: false, fenced: ErrorCode.CONCURRENT_TRANSACTIONS as number }
  for (const [index, own] of transactions.entries())
    brokers.responses.set(index + 1, {
      ListTransactionsRequest: ({ producerIdFilters }: { producerIdFilters: bigint[] }) => ({
        ...{ errorCode: 0, unknownStateFilters: [] },
        transactionStates: Object.entries(own)
          .map(([transactionalId, { producerId, transactionState }]) => ({
            transactionalId,
            producerId,
            transactionState,
          }))
          .filter(of => producerIdFilters.includes(of.producerId)),
      }),
      DescribeTransactionsRequest: ({ transactionalIds: [id = ''] }: { transactionalIds: string[] }) => {
        const found = own[id]
        const refusal = reported.mayDescribe
          ? ErrorCode.TRANSACTIONAL_ID_NOT_FOUND
          : ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
        const topics = found ? [{ topic: found.topic, partitions: [0] }] : []
        const state = { transactionTimeoutMs: 1, transactionStartTimeMs: 1n, producerEpoch: 0, topics }
        const { producerId = -1n, transactionState = '' } = found ?? {}
        const errorCode = found ? ErrorCode.NONE : refusal
        return { transactionStates: [{ ...state, errorCode, transactionalId: id, producerId, transactionState }] }
      },
      InitProducerIdRequest: ({ transactionalId }: { transactionalId: string }) => {
        const found = own[transactionalId]
        if (found && !reported.isSlow && reported.fenced === ErrorCode.CONCURRENT_TRANSACTIONS)
          found.transactionState = 'PrepareAbort'
        return { errorCode: reported.fenced, producerId: -1n, producerEpoch: -1 }
      },
    })
  const image = joinedImage({
    brokers: [javaBroker(1), javaBroker(2), lockstepBroker(1001)],
    topics: { __transaction_state: coordinators },
  })
  return {
    aborts: new TransactionAborts({ coordinators: () => joinedCoordinators(image), brokers }),
    brokers,
    reported,
  }
}

const open = (producerId: bigint, topic = 'orders'): Transaction => ({ producerId, transactionState: 'Ongoing', topic })

test('what is open in the topic is aborted by its coordinator, what is ending is waited for, others are left alone', async () => {
  const { aborts, brokers, reported } = fixture([
    { mine: open(7n), other: open(8n), done: { ...open(11n), transactionState: 'CompleteCommit' } },
    { ending: { ...open(9n), transactionState: 'PrepareCommit' }, elsewhere: open(10n, 'payments') },
  ])
  // It shows late what it has begun.
  reported.isSlow = true
  deepEqual(await aborts.abort('orders', new Set([7n, 9n, 10n, 11n])), { aborted: 1, ending: 1 })
  deepEqual(
    brokers.requested.filter(word => word.includes('Init')),
    ['1 InitProducerIdRequest'],
  )
  reported.isSlow = false
  deepEqual(await aborts.abort('orders', new Set([7n, 9n, 10n, 11n])), { aborted: 0, ending: 2 })
})

test('what no coordinator knows of is in neither number, if all would be shown', async () => {
  const { aborts, reported } = fixture([{}, {}])
  deepEqual(await aborts.abort('orders', new Set([7n])), { aborted: 0, ending: 0 })
  reported.mayDescribe = false
  await rejects(aborts.abort('orders', new Set([7n])), /no coordinator lists the transactions of producers 7:/)
})

test('nothing is concluded where a coordinator is not there, or refuses', async () => {
  const headless = fixture([{}, {}], [[1], [1001]])
  await rejects(
    headless.aborts.abort('orders', new Set([7n])),
    /partition 1 of __transaction_state has no transaction coordinator/,
  )
  const { aborts, brokers, reported } = fixture([{ mine: open(7n) }, {}])
  reported.fenced = ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
  await rejects(aborts.abort('orders', new Set([7n])), /lacks WRITE on the transactional id mine/)
  brokers.responses.delete(2)
  await rejects(aborts.abort('orders', new Set([7n])), /broker 2 is not there/)
})
