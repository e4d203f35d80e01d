/** The last cutover of a link. It is a tagged field of the link's record, which older versions skip. */

import { array, bool, float64, int32, list, string, struct } from '../../../protocol/schema/field.ts'
import { type CutoverRecord, cutoverStates } from '../../api/cutover-api.ts'

export const cutoverFields = struct({
  state: string(),
  pattern: string({ nullable: '0+' }),
  topics: array(struct({ mirrorTopic: string(), sourceTopic: string(), createsDeny: bool(), createsAllow: bool() })),
  blocksWrites: bool(),
  quietPeriodMs: int32(),
  startTimeMs: float64(),
  deadlineMs: float64(),
  writesEndedMs: float64(),
  writableMs: float64(),
  strandedRecords: float64(),
  rollbackReason: string({ nullable: '0+' }),
  warnings: list(string),
})

/** Throws RangeError for a state of a newer version. */
export function decodedCutover(fields: Omit<CutoverRecord, 'state'> & { state: string }): CutoverRecord {
  const state = cutoverStates.find(known => known === fields.state)
  if (!state) throw new RangeError(`unknown cutover state ${fields.state}`)
  return { ...fields, state }
}

export const isInProgress = ({ state }: CutoverRecord): boolean => state !== 'COMPLETED' && state !== 'ROLLED_BACK'

export const isBeforePromote = ({ state }: CutoverRecord): boolean =>
  cutoverStates.indexOf(state) < cutoverStates.indexOf('PROMOTING')
