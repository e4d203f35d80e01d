/** One attempt to complete an accepted stop. If it fails, it names the step, and the reconciler tries again. */

import type { Phase } from '../../../core/async/phases.ts'
import { messageOf } from '../../../core/errors.ts'
import { linkError } from '../../api/errors.ts'
import { cutRemedy } from '../../consistency/cut-decision.ts'
import { MirrorLogConflict } from '../../ports/index.ts'
import type { MirrorId } from '../../state/mirror-changes.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { type StopContext, type StopObserver, stopMirror } from './stop-mirror.ts'

/** How long the nodes may take to agree on a new leader. */
const leaderChangeMs = 3000

/** The caller holds the mirror's queue. */
export async function continueStop(
  context: StopContext,
  id: MirrorId,
  phase: Phase,
  observe: StopObserver,
): Promise<MirrorRecord> {
  let step = 'stop fetching'
  const begin = (name: string): Promise<void> => {
    step = name
    return phase.barrier()
  }
  try {
    const record = await acrossLeaderChanges(context, phase, () =>
      stopMirror(context, id, { ...phase, begin }, observe),
    )
    context.runtime(id.linkId)?.stopBlockers.delete(record.topicId)
    return record
  } catch (error) {
    // If the topic was deleted meanwhile, this throws that the mirror does not exist, which is the better error.
    const record = context.changes.current(id)
    const reason = messageOf(error) + cutRemedy(context, record)
    const action = record.stopping?.action ?? 'failover'
    context.runtime(id.linkId)?.stopBlockers.set(record.topicId, reason)
    throw linkError('MIRROR_BUSY', { topic: id.mirrorTopic, action, step, reason }, error)
  }
}

/** Repeats a stop whose partitions change their leader meanwhile, as they do after the restart of a node. */
async function acrossLeaderChanges<T>({ clock }: StopContext, phase: Phase, stop: () => Promise<T>): Promise<T> {
  let untilMs: number | undefined
  for (;;) {
    try {
      return await stop()
    } catch (error) {
      untilMs ??= clock.monotonicMs() + leaderChangeMs
      if (!(error instanceof MirrorLogConflict) || clock.monotonicMs() >= untilMs) throw error
    }
    await phase.poll()
  }
}
