/**
 * The retry window of a stopped mirror in joined mode. Kafka brokers know a forwarded producer's earlier batches only
 * under its forwarded id, and would store a retry twice. The nodes therefore keep leading a writable partition until
 * none of its producers can retry such a batch, or until the window ends.
 */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { sleep } from '../../../core/async/clock.ts'
import { listed } from '../../../core/listed.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import { type MirrorId, mirrorQueue } from '../../state/mirror-changes.ts'
import { forwardingKeyOf, type MirrorRecord } from '../../state/records/mirror-record.ts'
import { withHistory } from '../../state/transition.ts'
import { isInRetryWindow, retryWindowMs } from '../../views/retry-window-view.ts'

type Context = Pick<OperationContext, 'desired' | 'changes' | 'destination' | 'admin' | 'clock' | 'logger'>
type QueuedContext = Context & Pick<OperationContext, 'operations'>

export const RETRY_WINDOW_POLL_MS = 1000
/** How long the deletion of a link waits for producers. One that is connected retries within a second. */
const DELETION_WAIT_MS = 10_000

/** The partitions that the nodes must keep when this mirror stops. */
export async function partitionsToKeep(context: Context, record: MirrorRecord): Promise<ReadonlySet<number>> {
  return record.fence === 'forwarding' && retryWindowMs(context.desired, record.linkId) > 0
    ? await retried(context, record)
    : new Set()
}

async function retried({ admin }: Context, record: MirrorRecord): Promise<ReadonlySet<number>> {
  const partitions = [...record.startOffsets.keys()]
  return new Set(await admin().handOver.retriedPartitions(record.topicId, partitions, forwardingKeyOf(record)))
}

/**
 * Moves the partitions that no retry can reach to the Kafka brokers, and all of them from `latestMs` on. The window is
 * cut short if a producer could still retry then. Any coordinator may repeat the call.
 */
export function advanceRetryWindow(
  context: QueuedContext,
  id: MirrorId,
  latestMs = Number.POSITIVE_INFINITY,
): Promise<'open' | 'ended' | 'cut short'> {
  return context.operations.run(mirrorQueue(id), async () => {
    const { desired, changes, destination, clock, admin, logger } = context
    const record = desired.mirror(id.linkId, id.mirrorTopic)
    if (!record?.retryWindow || !isInRetryWindow(record)) return 'ended'
    const { topicId, mirrorTopic: topic, retryWindow } = record
    // Another link is making the topic a mirror again, and needs the nodes to lead it.
    const isReclaimed = [...desired.mirrorsOfTopic(topicId)].some(({ state }) => state !== 'STOPPED')
    const isExpired = clock.nowMs() >= retryWindow.sinceMs + retryWindowMs(desired, record.linkId)
    const pending = isReclaimed || isExpired ? new Set<number>() : await retried(context, record)
    const awaited = clock.nowMs() < latestMs ? [...pending] : []
    // A partition that was added since the stop has no plan. It is evicted like any other once the window has ended.
    const added = Array.from({ length: destination.topic(topic)?.partitions ?? 0 }, (_, partition) => partition)
    const keptPartitions = new Set([...awaited, ...added.slice(record.startOffsets.length)])
    if (!isReclaimed) await admin().takeover?.transfer?.unstage({ topicId, plan: retryWindow.plan, keptPartitions })
    if (awaited.length > 0) return 'open'
    const reason = isReclaimed ? 'another link has taken the topic over' : 'the Kafka brokers lead the topic'
    await changes.update(record, ({ retryWindow: _ended, ...now }) =>
      withHistory(now, { event: 'retryWindowEnded', reason, timeMs: clock.nowMs() }),
    )
    logger.info('the retry window has ended', { topic, reason })
    return pending.size > 0 ? 'cut short' : 'ended'
  })
}

/** Ends the windows of a link that is being deleted, whose records hold them. Resolves to warnings. */
export async function endRetryWindows(context: QueuedContext, linkId: Uuid): Promise<Warning[]> {
  const { desired, clock } = context
  const latestMs = clock.nowMs() + DELETION_WAIT_MS
  const cutShort = await mapAll(desired.mirrorsOf(linkId).filter(isInRetryWindow), async record => {
    for (;;) {
      const outcome = await advanceRetryWindow(context, record, latestMs)
      if (outcome !== 'open') return outcome === 'cut short' ? [record.mirrorTopic] : []
      await sleep(clock, RETRY_WINDOW_POLL_MS)
    }
  })
  return deletionWarnings(cutShort.flat())
}

export const deletionWarnings = (topics: readonly string[]): Warning[] =>
  coded(
    'PRODUCERS_AT_RISK',
    topics.length > 0 &&
      `The deletion ends the retry window of ${listed(topics)} after at most ${DELETION_WAIT_MS / 1000} s. ` +
        'If a forwarded producer retries a batch from before the stop after that, the topic stores it twice.',
  )
