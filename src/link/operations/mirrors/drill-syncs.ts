/** Runs the periodic syncs of a link before a drill, whose result would otherwise depend on when they last ran. */

import { withDeadline } from '../../../core/async/time-limit.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { TaskName } from '../../api/task-rows.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'

const SYNCS_MS = 15_000

/** Never rejects. The link's health shows a sync that fails. */
export async function syncBeforeDrill(
  { runtime, clock }: Pick<OperationContext, 'runtime' | 'clock'>,
  linkId: Uuid,
): Promise<void> {
  const link = runtime(linkId)
  if (link?.health.state !== 'ACTIVE') return
  const inSequence = async (...names: TaskName[]): Promise<void> => {
    for (const task of names.map(name => link.task(name))) if (task?.isConfigured) await task.runNow()
  }
  // Only the second round clears the offsets that the source has deleted.
  const syncs = () =>
    Promise.all([
      inSequence('AclSync'),
      inSequence('ConsumerOffsetSync', 'ConsumerOffsetSync', 'RecoveryPoints'),
      inSequence('ShareGroupOffsetSync', 'ShareGroupOffsetSync'),
    ])
  await withDeadline(clock, SYNCS_MS, async () => await link.source?.whileResponding(syncs)).catch(() => {})
}
