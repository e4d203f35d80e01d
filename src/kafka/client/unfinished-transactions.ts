/** Lists the transactions of one coordinator that have yet to write their markers. */
import { ErrorCode } from '../protocol/errors.ts'
import { DescribeTransactionsApi } from '../protocol/messages/65-describe-transactions.ts'
import { ListTransactionsApi } from '../protocol/messages/66-list-transactions.ts'
import { checked } from './broker-error.ts'
import type { Connection } from './shared-requests.ts'

export interface UnfinishedTransaction {
  readonly transactionalId: string
  readonly producerId: bigint
  /** The topics that still get a marker. A new coordinator repeats the others of a transaction that is ending. */
  readonly topics: readonly string[]
  readonly isEnding: boolean
}

const ONGOING = 'Ongoing'
const STATES = [ONGOING, 'PrepareCommit', 'PrepareAbort', 'PrepareEpochFence']

/** The broker omits the transactional ids that the principal may not describe. */
export async function unfinishedTransactions(to: Connection, signal?: AbortSignal): Promise<UnfinishedTransaction[]> {
  const listed = await to.send(ListTransactionsApi, { stateFilters: STATES, producerIdFilters: [] }, { signal })
  const transactionalIds = checked('ListTransactions', listed.response).transactionStates.map(
    one => one.transactionalId,
  )
  if (transactionalIds.length === 0) return []
  const { response } = await to.send(DescribeTransactionsApi, { transactionalIds }, { signal })
  return response.transactionStates.flatMap(described => {
    if (described.errorCode === ErrorCode.TRANSACTIONAL_ID_NOT_FOUND) return []
    const { transactionalId, producerId, transactionState, topics } = checked('DescribeTransactions', described)
    if (!STATES.includes(transactionState)) return []
    return {
      transactionalId,
      producerId,
      topics: topics.map(({ topic }) => topic),
      isEnding: transactionState !== ONGOING,
    }
  })
}
