/**
 * Aborts transactions of a Kafka cluster through their coordinators, as Kafka's `fenceProducers` does. The producer is
 * then fenced, and its transaction is aborted in all of its topics.
 */

import { isActiveBroker, javaBrokers } from '../../../broker/metadata/lockstep-nodes.ts'
import { type MetadataImage, topicByName } from '../../../broker/metadata/metadata-image.ts'
import { isRefusal, missingPermission } from '../../../broker/metadata/missing-permission.ts'
import { probeName } from '../../../core/probe-names.ts'
import { FIRST_ACL_WARNING } from '../../../core/vocabulary/first-acl-warning.ts'
import { BrokerError } from '../../../kafka/client/broker-error.ts'
import { type Connections, perBroker } from '../../../kafka/client/shared-requests.ts'
import { initProducerId, over } from '../../../kafka/client/transaction-requests.ts'
import {
  describeTransactions,
  listTransactions,
  ONGOING,
  UNFINISHED_STATES,
} from '../../../kafka/client/unfinished-transactions.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import type { AbortedTransactions } from '../../../link/ports/index.ts'

export interface TransactionAbortsOptions {
  /** The ids of the brokers that may be transaction coordinators. Throws if a coordinator is missing. */
  readonly coordinators: () => readonly number[]
  readonly brokers: Connections
}

interface Transaction {
  readonly coordinator: number
  readonly transactionalId: string
  readonly producerId: bigint
  readonly isOngoing: boolean
}

/** No prefixed ACL matches this transactional id. Permission to describe it is taken as permission to describe all ids. */
const probeId = probeName('')
/** The value is irrelevant: the next producer with this transactional id sets its own timeout. */
const timeoutMs = 1
const REMEMBERED_MAX = 10_000

/** In a joined cluster, all coordinators are Kafka brokers. */
export function joinedCoordinators(image: MetadataImage): number[] {
  const ids = javaBrokers(image).flatMap(broker => (isActiveBroker(broker) ? broker.id : []))
  const { partitions = [] } = topicByName(image, '__transaction_state') ?? {}
  const lost = partitions.findIndex(({ leader }) => !ids.includes(leader))
  if (lost >= 0) throw new Error(`partition ${lost} of __transaction_state has no transaction coordinator`)
  return ids
}

export class TransactionAborts {
  readonly #options: TransactionAbortsOptions
  /** The transactions that were already counted as aborted. */
  readonly #fenced = new Set<string>()
  readonly #listTransactions

  constructor(options: TransactionAbortsOptions) {
    this.#options = options
    this.#listTransactions = perBroker(options.brokers, listTransactions)
  }

  /**
   * Aborts the open transactions of these producers in the topic. A transaction that no coordinator lists is not
   * counted. Rejects if a coordinator is unreachable or a permission is missing.
   */
  async abort(topic: string, producerIds: ReadonlySet<bigint>): Promise<AbortedTransactions> {
    if (producerIds.size === 0) return { aborted: 0, ending: 0 }
    const found = await this.#transactionsOf(producerIds)
    const known = new Set(found.map(({ producerId }) => producerId))
    const unknown = [...producerIds].filter(id => !known.has(id))
    if (unknown.length > 0) await this.#assertAllShown(unknown)
    let [aborted, ending] = [0, 0]
    for (const transaction of found) {
      if (!transaction.isOngoing) ending++
      else {
        const startMs = await this.#startIn(topic, transaction)
        if (startMs === undefined) continue
        await this.#fence(transaction)
        // The coordinator lists a transaction as ongoing until it has logged the abort, so count it only once.
        if (this.#isFirst(`${transaction.transactionalId}/${startMs}`)) aborted++
        else ending++
      }
    }
    return { aborted, ending }
  }

  async #transactionsOf(producerIds: ReadonlySet<bigint>): Promise<Transaction[]> {
    const found = await Promise.all(this.#options.coordinators().map(id => this.#listed(id, producerIds)))
    return found.flat()
  }

  async #listed(coordinator: number, producerIds: ReadonlySet<bigint>): Promise<Transaction[]> {
    const listed = await Promise.all([...producerIds].map(id => this.#listTransactions(coordinator, id)))
    return listed.flat().flatMap(({ transactionalId, producerId, transactionState }) => {
      if (!UNFINISHED_STATES.includes(transactionState)) return []
      return { coordinator, transactionalId, producerId, isOngoing: transactionState === ONGOING }
    })
  }

  /**
   * ListTransactions omits ids that this node may not describe. Their transactions would be mistaken for hanging ones.
   */
  async #assertAllShown(unknown: readonly bigint[]): Promise<void> {
    const [broker] = this.#options.coordinators()
    if (broker === undefined) throw new Error('no Kafka broker is available to list transactions')
    const [reported] = await this.#described(broker, probeId)
    if (reported?.errorCode !== ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED) return
    throw new Error(
      `no coordinator lists the transactions of producers ${unknown.slice(0, 10).join(', ')}: ` +
        'wait until they time out, or grant this node DESCRIBE and WRITE ' +
        `on their transactional ids. ${FIRST_ACL_WARNING}`,
    )
  }

  async #described(coordinator: number, transactionalId: string) {
    return await describeTransactions(await this.#options.brokers.to(coordinator), [transactionalId])
  }

  /** The transaction's start time. Undefined if the producer has moved on to a transaction without this topic. */
  async #startIn(topic: string, { coordinator, transactionalId }: Transaction): Promise<bigint | undefined> {
    const [reported] = await this.#described(coordinator, transactionalId)
    const { errorCode = ErrorCode.UNKNOWN_SERVER_ERROR, topics = [], transactionStartTimeMs: startMs } = reported ?? {}
    if (errorCode === ErrorCode.NONE) return topics.some(of => of.topic === topic) ? startMs : undefined
    if (errorCode === ErrorCode.TRANSACTIONAL_ID_NOT_FOUND) return undefined
    throw new BrokerError(`DescribeTransactions on broker ${coordinator}`, errorCode)
  }

  #isFirst(transaction: string): boolean {
    if (this.#fenced.has(transaction)) return false
    if (this.#fenced.size >= REMEMBERED_MAX) this.#fenced.clear()
    this.#fenced.add(transaction)
    return true
  }

  /** CONCURRENT_TRANSACTIONS is a success: the coordinator has started the abort and responds before it completes. */
  async #fence({ coordinator, transactionalId }: Transaction): Promise<void> {
    const connection = await this.#options.brokers.to(coordinator)
    const { errorCode } = await initProducerId(over(connection), transactionalId, timeoutMs)
    if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.CONCURRENT_TRANSACTIONS) return
    const why = isRefusal(errorCode)
      ? missingPermission({ operation: 'WRITE', resource: 'TRANSACTIONAL_ID', name: transactionalId })
      : errorName(errorCode)
    throw new Error(`transaction '${transactionalId}' could not be aborted by broker ${coordinator}: ${why}`)
  }
}
