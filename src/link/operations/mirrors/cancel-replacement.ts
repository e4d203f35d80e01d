/**
 * Withdraws the intent of a replacement whose request has not deleted the topic. Only that request has compared the topic
 * with its source. A later deletion could remove the last copy, or a topic that the kill switch has released.
 */

import { linkError } from '../../api/errors.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import { type MirrorId, mirrorQueue } from '../../state/mirror-changes.ts'

type Context = Pick<OperationContext, 'desired' | 'journal' | 'changes' | 'operations' | 'destination' | 'undisturbed'>

const REASON = 'the recopy was cancelled before it deleted the topic'

/**
 * Resolves to false if the topic is deleted, so that its new mirror must be created. Otherwise the restore is given up.
 * Rejects with MIRROR_BUSY while a deletion can still arrive, because it would remove the records of new producers.
 */
export function cancelReplacement(context: Context, id: Required<MirrorId>): Promise<boolean> {
  const { desired, journal, changes, operations, destination } = context
  const { mirrorTopic: topic, topicId } = id
  const busy = (reason: string) => linkError('MIRROR_BUSY', { topic, action: 'cancellation', step: 'recopy', reason })
  return operations.run(mirrorQueue(id), async () => {
    if (!destination.topicById(topicId)) return false
    await journal.certain()
    if (desired.creationOf(topic)?.replaces?.topicId !== topicId) return true
    await context.undisturbed()
    const mayArrive = changes.expectsLateDeletion(topicId)
    if (!(await destination.refreshTopics())) throw busy('the topics cannot be listed')
    if (!destination.topicById(topicId)) return false
    if (mayArrive) throw busy('the controller has not responded to the deletion of the topic, and may still apply it')
    await changes.withdrawReplacement(id, REASON)
    return true
  })
}
