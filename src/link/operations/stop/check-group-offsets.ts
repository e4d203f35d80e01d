/** Checks, before they are listed, that this cluster still holds the SYNCED offsets. It commits nothing. */

import { withDeadline } from '../../../core/async/time-limit.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import { inWaves } from '../../tasks/group-waves.ts'
import { groupKinds, kindOf } from '../../tasks/groups/group-kinds.ts'
import { placeText } from '../../tasks/groups/plan-group.ts'

const TIMEOUT_MS = 800

/**
 * Marks offsets that were deleted or changed since the last round as STALE. Groups that do not respond stay as they
 * are.
 */
export async function checkGroupOffsets(
  context: Pick<OperationContext, 'desired' | 'destination' | 'clock' | 'runtime'>,
  linkId: Uuid,
): Promise<void> {
  const { desired, destination, clock } = context
  const states = context.runtime(linkId)?.groupStates
  if (!states) return
  const groups = groupKinds.flatMap(kind => {
    const synced = states.all().filter(row => row.state === 'SYNCED' && kindOf(row.commit) === kind)
    return [...Map.groupBy(synced, row => row.group)].map(([group, rows]) => ({ kind, group, rows }))
  })
  const checkAll = (signal: AbortSignal) =>
    inWaves(groups, async ({ kind, group, rows }) => {
      signal.throwIfAborted()
      const found = await kind.here(destination, group)
      if (found.kind !== 'offsets') return
      const present = new Map(found.offsets.map(offset => [placeText(offset), offset]))
      const written = new Map(desired.groupOffsets(linkId, group).map(own => [placeText(own), own.offset]))
      for (const row of rows) {
        const place = placeText(row)
        const here = present.get(place)
        const { offset, metadata } = row.commit
        const isHeld = here?.offset === offset && here.metadata === (metadata ?? here.metadata)
        const isBeingReplaced = here !== undefined && here.offset !== offset && here.offset === written.get(place)
        if (isHeld || isBeingReplaced || states.of(group, place) !== row) continue
        const reason = `the commit ${here ? 'was changed' : 'expired or was deleted'} at this cluster`
        states.set({ ...row, state: 'STALE', reason, confirmedTimeMs: undefined })
      }
    })
  // The sync task reports an unavailable group coordinator. The listing must work without it.
  await withDeadline(clock, TIMEOUT_MS, checkAll).catch(() => {})
}
