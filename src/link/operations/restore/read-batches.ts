/** Reads a range of a local topic for an export. The topic is deleted afterwards, so an unread part is an error. */
import { messageOf } from '../../../core/errors.ts'
import { scanReads } from '../../../kafka/protocol/batches/batch-scan.ts'
import type { BatchesRequest, BatchesView } from '../../api/batches-api.ts'
import { linkError } from '../../api/errors.ts'
import type { DestinationTopic, ReadableLog } from '../../ports/index.ts'
import { type OperationContext, requireLink } from '../../runtime/operation-context.ts'

/** A larger batch is returned alone. */
const RESPONSE_BYTES_MAX = 4 * 1024 * 1024

export async function readBatches(
  context: OperationContext,
  link: string,
  request: BatchesRequest,
): Promise<BatchesView> {
  const { destination } = context
  const { topic, partition, fromOffset, toOffset } = request
  const refuse = (reason: string) => linkError('EXPORT_REFUSED', { topic, reason })
  const pinnedTopic = (): DestinationTopic => {
    const found = destination.topic(topic)
    if (found?.topicId !== request.topicId) throw refuse(`this cluster has no such topic with id ${request.topicId}`)
    return found
  }
  requireLink(context, link)
  const { topicId, partitions } = pinnedTopic()
  if (partition >= partitions) throw refuse(`it has no partition ${partition}`)
  if (fromOffset >= toOffset) throw refuse(`the range from offset ${fromOffset} to ${toOffset} is empty`)
  const isCompacted = destination.topicConfig(topicId, 'cleanup.policy')?.value?.includes('compact') === true
  const view = await destination
    .openLog(topicId, partition)
    .then(log => readRange(log, request, isCompacted))
    .catch(error => Promise.reject(linkError('EXPORT_NOT_AVAILABLE', { topic, partition, reason: messageOf(error) })))
  // Some requests to a broker name only the topic.
  pinnedTopic()
  return view
}

async function readRange(
  log: ReadableLog,
  { fromOffset, toOffset }: BatchesRequest,
  isCompacted: boolean,
): Promise<BatchesView> {
  const { logStartOffset, logEndOffset, highWatermark } = await log.refresh()
  if (highWatermark < toOffset)
    throw new Error(`its high watermark is ${highWatermark}, but the range ends at offset ${toOffset}`)
  const none = { batches: Buffer.alloc(0), nextOffset: toOffset, logStartOffset, logEndOffset }
  const { value: first } = await scanReads({
    from: Math.max(fromOffset, logStartOffset),
    to: toOffset,
    read: offset => log.readBatches({ offset, maxBytes: RESPONSE_BYTES_MAX }),
    // Only compaction lets a log end in an offset gap.
    emptyRead: offset =>
      isCompacted ? 'no-more-batches' : new Error(`its leader returned no batch at offset ${offset}`),
  }).next()
  return first ? { ...none, batches: first.batches, nextOffset: first.nextOffset } : none
}
