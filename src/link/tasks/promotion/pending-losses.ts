/** The losses that a pending promote or reverse can meet after its request, and which the request may have accepted. */
import { type Acceptance, accepts } from '../../../core/vocabulary/losses.ts'
import type { WarningCode } from '../../../core/vocabulary/warning-codes.ts'
import type { TaskError } from '../../api/statuses.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { findUnselectedGroups, type SelectingLink, unselectedLosses } from '../groups/unselected-groups.ts'

const PENDING_LOSSES: readonly WarningCode[] = ['SOURCE_WRITES', 'GROUPS_NOT_SELECTED', 'GROUPS_UNKNOWN']

export const pendingLossesOf = (request: Acceptance): string[] => PENDING_LOSSES.filter(code => accepts(request, code))

/** Adds the codes of a request to those of the earlier ones. */
export function withAcceptance(record: MirrorRecord, request: Acceptance): MirrorRecord {
  const known = record.acceptedLosses ?? []
  const added = pendingLossesOf(request).filter(code => !known.includes(code))
  return added.length > 0 ? { ...record, acceptedLosses: [...known, ...added] } : record
}

/** For each unit, the unselected groups that block it. One may have begun to read while the promote was waiting. */
export async function selectionErrors(
  link: SelectingLink,
  units: readonly (readonly MirrorRecord[])[],
): Promise<TaskError[][]> {
  const found = await findUnselectedGroups(link, units.flat())
  return units.map(unit =>
    unselectedLosses(found, unit).flatMap(({ code, message }) => {
      const unaccepted = unit.filter(({ acceptedLosses }) => !accepts({ accept: acceptedLosses }, code))
      if (!unselectedLosses(found, unaccepted).some(loss => loss.code === code)) return []
      return { code, message: `${message} To accept that loss, run lockstep mirror promote with --accept ${code}.` }
    }),
  )
}
