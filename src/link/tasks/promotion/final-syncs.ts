/** The last sync of partitions, configs and group offsets before a promote, once for all topics that have caught up. */
import type { TaskError } from '../../api/statuses.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { errorsNaming } from '../affected-mirrors.ts'

export interface FinalSyncParts {
  /** Runs each sync once for these mirrors. */
  readonly finalSyncs: (records: readonly MirrorRecord[]) => Promise<readonly TaskError[]>
}

const ATTEMPTS_MAX = 3
const ERRORS_MAX = 10

/**
 * Returns the errors that block each unit. A unit passes only in an attempt without any error. After errors, the sync
 * is repeated without the units that they name, so an error that is attributed wrongly can delay a promote but not
 * allow one.
 */
export async function syncUnits(
  { finalSyncs }: FinalSyncParts,
  units: readonly (readonly MirrorRecord[])[],
): Promise<(readonly TaskError[])[]> {
  const blocked = new Map<readonly MirrorRecord[], readonly TaskError[]>()
  for (let attempt = 1; blocked.size < units.length; attempt++) {
    const remaining = units.filter(unit => !blocked.has(unit))
    const errors = await finalSyncs(remaining.flat())
    if (errors.length === 0) break
    const errorsOf = (record: MirrorRecord): TaskError[] => errorsNaming(errors, record)
    const named = remaining.filter(unit => unit.some(record => errorsOf(record).length > 0))
    if (named.length === 0 || attempt === ATTEMPTS_MAX)
      for (const unit of remaining) blocked.set(unit, errors.slice(0, ERRORS_MAX))
    for (const unit of named) blocked.set(unit, [...new Set(unit.flatMap(errorsOf))].slice(0, ERRORS_MAX))
  }
  return units.map(unit => blocked.get(unit) ?? [])
}
