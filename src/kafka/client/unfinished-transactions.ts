/** Lists and describes the transactions of one coordinator, such as those that have yet to write their markers. */
import { ErrorCode } from '../protocol/errors.ts'
import {
  DescribeTransactionsApi,
  type DescribeTransactionsResponse,
} from '../protocol/messages/65-describe-transactions.ts'
import { ListTransactionsApi, type ListTransactionsResponse } from '../protocol/messages/66-list-transactions.ts'
import { checked, complete } from './broker-error.ts'
import type { Connection, SharedApi } from './shared-requests.ts'

export interface UnfinishedTransaction {
  readonly transactionalId: string
  readonly producerId: bigint
  /** The topics that still get a marker. A new coordinator repeats the others of a transaction that is ending. */
  readonly topics: readonly string[]
  readonly isEnding: boolean
}

export const ONGOING = 'Ongoing'
export const UNFINISHED_STATES = [ONGOING, 'PrepareCommit', 'PrepareAbort', 'PrepareEpochFence']

/** The broker omits the transactional ids that the principal may not describe. */
export async function unfinishedTransactions(to: Connection, signal?: AbortSignal): Promise<UnfinishedTransaction[]> {
  const listed = checked('ListTransactions', await findTransactions(to, { stateFilters: UNFINISHED_STATES }, signal))
  const ids = listed.transactionStates.map(one => one.transactionalId)
  return (await describeTransactions(to, ids, signal)).flatMap(described => {
    if (described.errorCode === ErrorCode.TRANSACTIONAL_ID_NOT_FOUND) return []
    const { transactionalId, producerId, transactionState, topics } = checked('DescribeTransactions', described)
    if (!UNFINISHED_STATES.includes(transactionState)) return []
    return {
      transactionalId,
      producerId,
      topics: topics.map(({ topic }) => topic),
      isEnding: transactionState !== ONGOING,
    }
  })
}

export const findTransactions = async (
  to: Connection,
  filters: { readonly stateFilters?: readonly string[]; readonly producerIdFilters?: readonly bigint[] },
  signal?: AbortSignal,
): Promise<ListTransactionsResponse> =>
  (await to.send(ListTransactionsApi, { stateFilters: [], producerIdFilters: [], ...filters }, { signal })).response

export async function describeTransactions(
  to: Connection,
  transactionalIds: readonly string[],
  signal?: AbortSignal,
): Promise<Readonly<DescribeTransactionsResponse['transactionStates']>> {
  if (transactionalIds.length === 0) return []
  const { response } = await to.send(DescribeTransactionsApi, { transactionalIds }, { signal })
  return complete('DescribeTransactions', response.transactionStates, new Set(transactionalIds).size)
}

/** Takes a producer id. The result is empty unless this broker coordinates the producer. */
export const listTransactions: SharedApi<bigint, ListTransactionsResponse['transactionStates']> = {
  keyOf: String,
  async send(connection, producerIdFilters) {
    const response = await findTransactions(connection, { producerIdFilters })
    const found = Map.groupBy(checked('ListTransactions', response).transactionStates, ({ producerId }) => producerId)
    return producerId => found.get(producerId) ?? []
  },
}
