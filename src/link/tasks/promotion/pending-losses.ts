/** The losses that a pending promote or reverse can meet after its request, and which the request may have accepted. */
import { mapAll } from '../../../core/async/bounded-work.ts'
import { type Acceptance, accepts } from '../../../core/vocabulary/losses.ts'
import type { WarningCode } from '../../../core/vocabulary/warning-codes.ts'
import type { TaskError } from '../../api/statuses.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import type { EngineParts } from '../engine-parts.ts'
import { skipFinder } from '../groups/skipping-groups.ts'
import { findUnselectedGroups, type SelectingLink, unselectedLosses } from '../groups/unselected-groups.ts'

const PENDING_LOSSES: readonly WarningCode[] = [
  'SOURCE_WRITES',
  'GROUPS_NOT_SELECTED',
  'GROUPS_UNKNOWN',
  'GROUP_SKIPS_RECORDS',
]

export const pendingLossesOf = (request: Acceptance): string[] => PENDING_LOSSES.filter(code => accepts(request, code))

/** Adds the codes of a request to those of the earlier ones. */
export function withAcceptance(record: MirrorRecord, request: Acceptance): MirrorRecord {
  const known = record.acceptedLosses ?? []
  const added = pendingLossesOf(request).filter(code => !known.includes(code))
  return added.length > 0 ? { ...record, acceptedLosses: [...known, ...added] } : record
}

/**
 * For each unit, the groups that would skip records. One may have begun to read, or become readable, while the promote
 * was waiting. Rejects with SourceError.
 */
export async function groupLossErrors(
  { link, destination }: Pick<EngineParts, 'destination'> & { readonly link: SelectingLink },
  units: readonly (readonly MirrorRecord[])[],
): Promise<TaskError[][]> {
  const notAccepting = (unit: readonly MirrorRecord[], code: WarningCode): MirrorRecord[] =>
    unit.filter(({ acceptedLosses }) => !accepts({ accept: acceptedLosses }, code))
  const skipsOf = skipFinder({ source: link.source, configs: link.configs, destination }, units.flat())
  const [found, skips] = await Promise.all([
    findUnselectedGroups(link, units.flat()),
    mapAll(units, unit => skipsOf(notAccepting(unit, 'GROUP_SKIPS_RECORDS'))),
  ])
  return units.map((unit, index) => {
    const unselected = unselectedLosses(found, unit).filter(({ code }) =>
      unselectedLosses(found, notAccepting(unit, code)).some(loss => loss.code === code),
    )
    return [...unselected, ...(skips[index] ?? [])].map(({ code, message }) => ({
      code,
      message: `${message} To accept that loss, run lockstep mirror promote with --accept ${code}.`,
    }))
  })
}
