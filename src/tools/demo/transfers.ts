/** A bank whose transfers are Kafka transactions of version 2: a debit in one topic, and a credit in another. */

import { sleep } from '../../core/async/clock.ts'
import { retryUntil } from '../../core/async/time-limit.ts'
import { checked, hasErrorCode } from '../../kafka/client/broker-error.ts'
import { findCoordinators } from '../../kafka/client/group-requests.ts'
import { buildBatch } from '../../kafka/protocol/batches/build-batch.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { InitProducerIdApi } from '../../kafka/protocol/messages/22-init-producer-id.ts'
import { EndTxnApi } from '../../kafka/protocol/messages/26-end-txn.ts'
import type { DemoStage } from './demo-stage.ts'
import type { TopicClient } from './topic-client.ts'

export interface Transfer {
  readonly id: number
  readonly amount: number
}

const transactionalId = 'bank'
const PERIOD_MS = 10
const ABORT_EVERY = 10
const TRANSACTION_KEY = 1
const RETRY_MS = 30_000
const RETRIED: readonly number[] = [
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.CONCURRENT_TRANSACTIONS,
]

/** Runs until a request fails, as it does when the node is killed. `onCommit` follows each acknowledged commit. */
export async function runTransfers(
  { clock, random, signal }: DemoStage,
  [debits, credits]: readonly [TopicClient, TopicClient],
  onCommit: (transfer: Transfer) => void,
): Promise<never> {
  const { leader } = debits
  const when = (error: unknown): boolean => RETRIED.some(code => hasErrorCode(error, code))
  const retrying = <T>(work: () => Promise<T>): Promise<T> =>
    retryUntil({ clock, signal, when, delay: PERIOD_MS, untilMs: clock.monotonicMs() + RETRY_MS }, work)
  const retried = <T extends { errorCode: number }>(api: string, send: () => Promise<{ response: T }>): Promise<T> =>
    retrying(async () => checked(api, (await send()).response))
  // The first lookup creates the coordinator's topic.
  await findCoordinators(leader, [transactionalId], { keyType: TRANSACTION_KEY })
  let producer: { producerId: bigint; producerEpoch: number } = await retried('InitProducerId', () =>
    leader.send(InitProducerIdApi, { transactionalId, transactionTimeoutMs: 60_000 }),
  )
  for (let id = 1; ; id++) {
    signal.throwIfAborted()
    const { producerId, producerEpoch } = producer
    const transfer = { id, amount: 1 + Math.floor(random() * 100) }
    const records = [{ timestamp: BigInt(clock.nowMs()), key: null, value: Buffer.from(JSON.stringify(transfer)) }]
    // Every transaction has its own epoch, so its sequences begin at 0.
    const batches = buildBatch({ producerId, producerEpoch, baseSequence: 0, transactional: true, records })
    for (const client of [debits, credits]) {
      const partition = Math.floor(random() * client.partitions)
      await retrying(() => client.append([{ partition, batches }], transactionalId))
    }
    const committed = id % ABORT_EVERY !== 0
    producer = await retried('EndTxn', () =>
      leader.send(EndTxnApi, { transactionalId, producerId, producerEpoch, committed }),
    )
    if (committed) onCommit(transfer)
    await sleep(clock, PERIOD_MS, signal)
  }
}
