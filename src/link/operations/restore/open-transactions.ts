/**
 * In client mode, no fence stops the marker of an open transaction. It would move the log end after the comparison, so a
 * restore must know that none is left.
 */
import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import { linkError } from '../../api/errors.ts'
import type { DestinationTopic, ReadableLog } from '../../ports/index.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import { takeoverOf } from '../../state/abilities.ts'

type Context = Pick<OperationContext, 'admin' | 'logger'>

async function pendingProducers(context: Context, { topicId }: DestinationTopic): Promise<ReadonlySet<bigint>> {
  const producerIds = await takeoverOf(context)
    .adoption?.pendingTransactions(topicId)
    .catch(error => {
      throw new Error(`its open transactions are unknown: ${messageOf(error)}`, { cause: error })
    })
  return producerIds ?? new Set()
}

const openText = (producerIds: ReadonlySet<bigint>): string =>
  `it has open transactions of the producer ids ${listed([...producerIds].map(String))}`

/** For a restore that may not recopy the topic. Any marker makes the logs diverge. */
export async function assertNoTransactions(context: Context, topic: DestinationTopic): Promise<void> {
  const producerIds = await pendingProducers(context, topic)
  if (producerIds.size === 0) return
  const reason = `${openText(producerIds)}. With --recopy, the restore stops its producers and replaces the topic`
  throw linkError('MIRROR_CANNOT_RESTORE', { topic: topic.name, reason })
}

/**
 * Aborts the transactions of a fenced topic, and rejects with a retriable blocker until they have ended. Resolves to
 * true if a transaction hangs, as it can after Kafka was killed during a commit. No coordinator will append its marker.
 */
export async function endTransactions(context: Context, topic: DestinationTopic): Promise<boolean> {
  const open = await pendingProducers(context, topic)
  if (open.size === 0) return false
  const { aborted, ending } = await takeoverOf(context).abortTransactions(topic.name, open)
  if (aborted > 0)
    context.logger.warn('aborted open transactions to restore their topic', { topic: topic.name, aborted })
  const left = await pendingProducers(context, topic)
  if (left.size === 0) return false
  if (aborted + ending > 0 || [...left].some(id => !open.has(id))) throw new Error(openText(left))
  return true
}

/** A node that leads the topic can truncate a late marker, but an export must end where the log will. */
export async function endTransactionsInLogs(
  context: Context,
  { name }: DestinationTopic,
  logs: readonly ReadableLog[],
): Promise<void> {
  const open = new Set(logs.flatMap(log => log.openTransactions()).map(({ producerId }) => producerId))
  if (open.size === 0) return
  const { aborted, ending } = await takeoverOf(context).abortTransactions(name, open)
  if (aborted + ending > 0) throw new Error(openText(open))
}
