/** Pause: stops fetching a mirror until it is resumed. */

import { messageOf } from '../../../core/errors.ts'
import { coded } from '../../../core/vocabulary/warnings.ts'
import { HOLD_KEY } from '../../config/consistency-configs.ts'
import { isDecided } from '../../consistency/set-members.ts'
import { assertTransition, type OperationContext } from '../../runtime/operation-context.ts'
import { cutOfMirror } from '../../state/cut-visibility.ts'
import { type MirrorId, mirrorQueue } from '../../state/mirror-changes.ts'
import { pauseWarnings } from '../../views/tombstone-risk.ts'
import { type ActionResult, mirrorPositions } from '../stop/mirror-positions.ts'

type Context = Pick<
  OperationContext,
  'desired' | 'changes' | 'operations' | 'destination' | 'nodes' | 'clock' | 'logger' | 'runtime' | 'reconcile'
>

/** Resolves when every reachable node has stopped fetching. Rejects if the mirror's state forbids a pause. */
export function pauseMirror(context: Context, id: MirrorId): Promise<ActionResult> {
  const topic = id.mirrorTopic
  return context.operations.run(mirrorQueue(id), async () => {
    await context.changes.transition(id, { event: 'pause', reason: 'paused on request' })
    await context.reconcile()
    const { topicId } = context.changes.current(id)
    await context.nodes.stopFetching({ ...id, topicId }).catch(error => {
      // That node stops when it replays the pause.
      context.logger.warn('another node has not confirmed that it stopped fetching', { topic, error: messageOf(error) })
    })
    return pauseResult(context, id)
  })
}

export async function previewPause(context: Context, id: MirrorId): Promise<ActionResult> {
  assertTransition(context, id, 'pause')
  return pauseResult(context, id)
}

function pauseResult(context: Context, id: MirrorId): ActionResult {
  const record = context.changes.current(id)
  const cut = cutOfMirror(context.desired, record)
  const stall =
    cut &&
    !isDecided(cut) &&
    `The pause holds back all mirrors of the consistency set "${cut.set}". If it lasts for ${HOLD_KEY}, the set loses its cut.`
  return {
    ...mirrorPositions(context, id),
    warnings: [...coded('TOMBSTONE_RISK', ...pauseWarnings(context, record)), ...coded('CUT_PAUSED', stall)],
  }
}
