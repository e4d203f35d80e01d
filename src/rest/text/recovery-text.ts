/** Describes a link's recovery point, for the CLI and the web UI. */
import { durationText } from '../../core/duration-text.ts'
import { listed } from '../../core/listed.ts'
import type { RecoveryPointData } from '../schemas/recovery.ts'

/** What to show beside the age: the objective, and what keeps the recovery point from advancing. */
export function recoveryNotes(point: RecoveryPointData): string[] {
  const notes = [
    point.objective_ms !== null && `objective ${durationText(point.objective_ms)}`,
    point.held_back_by.length > 0 && `held back by ${listed(point.held_back_by, 3)}`,
    point.error,
  ]
  return notes.filter(note => typeof note === 'string')
}
