/** Removes the state records of groups that the link no longer syncs, once their offsets are gone from this cluster. */
import { abortable } from '../../../core/async/abort.ts'
import { tombstone } from '../../state/records/record-codec.ts'
import { groupOffsetsKey } from '../../state/records/state-key.ts'
import { inWaves } from '../group-waves.ts'
import { forgetClearedOffsets } from './cleared-offsets.ts'
import { groupKinds } from './group-kinds.ts'
import { placeText } from './plan-group.ts'
import type { WriteGroupParts } from './write-group.ts'

/** Each check reads every such group, and offsets usually expire after a week. */
export const expiryCheckPeriodMs = 3_600_000

type Parts = Pick<WriteGroupParts, 'desired' | 'destination' | 'linkChanges' | 'linkId' | 'states' | 'signal' | 'clock'>

/** A record must outlast the offsets that it lists. Otherwise the link would take them for those of a local client. */
export async function forgetExpiredGroups(parts: Parts): Promise<void> {
  const { desired, destination, linkChanges, linkId, states, signal } = parts
  await forgetClearedOffsets(parts)
  const isSynced = (group: string): boolean => states.rowsOf(group).length > 0
  // A record does not say which kind of group it belongs to.
  const kinds = groupKinds.filter(kind => kind.missingHere(destination) === undefined)
  const unsynced = desired.groupsWrittenBy(linkId).filter(group => !isSynced(group))
  await inWaves(unsynced, async group => {
    const written = desired.groupOffsets(linkId, group)
    const places = new Set(written.map(placeText))
    // The group is read outside its turn, so that an unavailable group coordinator does not delay a failover.
    const found = await abortable(Promise.all(kinds.map(kind => kind.here(destination, group))), signal)
    if (found.some(here => here.kind !== 'offsets' || here.offsets.some(offset => places.has(placeText(offset)))))
      return
    await states.turns.run(group, async () => {
      if (!isSynced(group) && desired.groupOffsets(linkId, group) === written)
        await linkChanges.append(linkId, [tombstone(groupOffsetsKey(linkId, group))])
    })
  })
}
