/** Builds one topic's row of a failover's report. The dry run, the response and the stored report all use it. Pure. */
import { counted } from '../../../../core/counted.ts'
import { listed } from '../../../../core/listed.ts'
import { warningCodes } from '../../../../core/vocabulary/warning-codes.ts'
import { coded, type Warning } from '../../../../core/vocabulary/warnings.ts'
import type { GroupOffsetAge } from '../../../api/engine-api.ts'
import { cutWarnings, type SetEnding } from '../../../consistency/cut-report.ts'
import { topicInCut } from '../../../state/cut-visibility.ts'
import type { CutRecord } from '../../../state/records/cut-record.ts'
import type { FailoverGroup, FailoverRecord } from '../../../state/records/failover-record.ts'
import type { MirrorRecord, StopPointRecord } from '../../../state/records/mirror-record.ts'
import { splitTransactionsOf } from '../../../views/recovery-view.ts'
import type { ActionResult } from '../../stop/mirror-positions.ts'
import { outsideWarnings, recoveryWarnings } from './recovery-warnings.ts'

export interface FailoverFacts {
  readonly record: MirrorRecord
  /** Undefined if a release before 0.6.0 has accepted the failover. */
  readonly failover: FailoverRecord | undefined
  /** What the stop has found, or would find. */
  readonly stop: ActionResult
  /** Undefined unless the topic belongs to a consistency set. */
  readonly set: SetEnding | undefined
  readonly isPreview: boolean
}

export function failoverReport(facts: FailoverFacts): ActionResult {
  const { record, failover, stop, set } = facts
  // What the stop has recorded of its set is outdated once another topic of the set stops or falls back.
  const ofStop = stop.warnings?.filter(({ code }) => !set || warningCodes[code].scope !== 'set') ?? []
  const row = failover ? withFindings(facts, failover, ofStop) : { ...stop, warnings: ofStop }
  if (!set) return row
  const { consistency, cut, warnings = [] } = set
  const reported = {
    ...row,
    consistency,
    warnings: [...cutWarnings(consistency), ...warnings, ...(row.warnings ?? [])],
  }
  if (!usesCut(set) && !cut) return reported
  const { splitTransactions: _, ...whole } = reported
  return { ...whole, ...(cut && endsAtCut(row, cut, record)) }
}

const usesCut = (set: SetEnding | undefined): boolean =>
  Boolean(set?.consistency.isConsistent || set?.consistency.isUnfinished)

function withFindings(facts: FailoverFacts, failover: FailoverRecord, ofStop: readonly Warning[]): ActionResult {
  const { record, stop, set, isPreview } = facts
  const { sync, recovery, schemas, omittedGroups } = failover
  const { splitTransactions } = stop
  const all = failover.groups.toSorted((a, b) => (a.group < b.group ? -1 : 1))
  // The offset sync and the recovery point do not affect a group that takes its offsets from a cut.
  const groups = all.filter(({ facts }) => !(usesCut(set) && facts.includes('inSet')))
  const isLoss = ({ code }: Warning): boolean => code === 'GROUPS_NOT_REWOUND'
  const warnings = [
    ...failover.warnings.filter(isLoss),
    ...(recovery ? recoveryWarnings({ record, recovery, groups, isPreview }) : []),
    ...checkpointWarnings(groups),
    ...(usesCut(set) && failover.set ? outsideWarnings(failover.set, all) : []),
    ...failover.notes,
    ...ofStop,
    ...(sync ? syncWarnings(facts, sync.problem, groups) : []),
    ...coded('SCHEMAS', schemas && schemaAgeText(schemas.ageMs)),
    ...failover.warnings.filter(warning => !isLoss(warning)),
    ...coded('REPORT_INCOMPLETE', omittedGroups > 0 && `The stored report omits ${omittedGroups} group(s).`),
  ]
  return {
    ...stop,
    ...(sync && { groupOffsets: all.flatMap(group => groupRowOf(facts, failover, group)) }),
    ...(sync && recovery && { offsetSyncMs: recovery.offsetSyncMs }),
    ...(recovery && {
      recovery: {
        timeMs: recovery.choice?.pointMs ?? null,
        isUsed: recovery.choice?.rewinds ?? false,
        heldBackBy: recovery.heldBackBy,
      },
    }),
    // The list of split transactions begins at the recovery point, and a topic that it leaves out lacks earlier ones.
    ...(recovery?.givenUp && splitTransactions && { splitTransactions: { ...splitTransactions, isComplete: false } }),
    ...(schemas && { schemaSyncAgeMs: schemas.ageMs ?? null }),
    warnings,
  }
}

function groupRowOf(
  { record, set, isPreview }: FailoverFacts,
  { recovery, timeMs }: FailoverRecord,
  found: FailoverGroup,
): GroupOffsetAge | [] {
  const { group, state, reason = null, ageMs = null, repeatedRecords = null, estimatedRepeats = null, facts } = found
  if (!state) return []
  const row = { group, state, reason, ageMs }
  if (set && facts.includes('inSet')) {
    const cutAgeMs = Math.max(0, Math.round(timeMs - (set.consistency.cutTimeMs ?? 0)))
    if (usesCut(set))
      return { group, state: 'SYNCED', reason: null, ageMs: cutAgeMs, repeatedRecords: 0, estimatedRepeats: 0 }
    // This topic had ended at the cut before another one fell back.
    if (!isPreview && record.cutEnding?.reason === undefined)
      return { ...row, repeatedRecords: null, estimatedRepeats: null }
  }
  const skips = found.ahead && { checkpointSkips: found.ahead.records }
  return { ...row, ...(recovery && { repeatedRecords, estimatedRepeats }), ...skips }
}

/** The link cannot tell which groups belong to such jobs, and cannot change a checkpoint. */
function checkpointWarnings(groups: readonly FailoverGroup[]): Warning[] {
  const skips = groups.flatMap(({ group, ahead }) => {
    if (!ahead) return []
    const { partition, offset, endOffset, partitions, records } = ahead
    const others = partitions > 1 ? `, and in ${counted(partitions - 1, 'other partition')}` : ''
    return `${counted(records, 'new record')} for ${JSON.stringify(group)} (offsets ${endOffset} to ${offset - 1} in partition ${partition}${others})`
  })
  return coded(
    'CHECKPOINT_AHEAD',
    skips.length > 0 &&
      `A job that restores its own checkpoint, as Flink does, skips up to ${listed(skips)}. ` +
        "Start it from its group's offsets instead. In Flink, give the Kafka source a new uid and " +
        'OffsetsInitializer.committedOffsets(), and restore with --allowNonRestoredState.',
  )
}

function syncWarnings(
  { set, isPreview }: FailoverFacts,
  problem: string | undefined,
  groups: readonly FailoverGroup[],
): Warning[] {
  const unsynced = groups.flatMap(({ group, state = 'SYNCED', facts }) =>
    state === 'SYNCED' || (state === 'STALE' && facts.includes('commitPending')) ? [] : `${group} (${state})`,
  )
  const pending = groups.flatMap(({ group, facts }) => (facts.includes('commitPending') ? group : []))
  const failure =
    `${isPreview ? 'A final offset sync is not possible now' : 'The final offset sync failed'} (${problem}). ` +
    `${usesCut(set) ? 'Consumers outside a consistency set' : 'Consumers'} repeat what they have processed since the last sync, even with exactly-once semantics.`
  return [
    ...coded(
      'GROUPS_NOT_SYNCED',
      problem === undefined
        ? !isPreview &&
            unsynced.length > 0 &&
            `These groups may not resume from the source's last commit: ${listed(unsynced)}.`
        : (!usesCut(set) || groups.length > 0) && failure,
    ),
    ...coded(
      'GROUP_COMMITS_PENDING',
      pending.length > 0 &&
        `These groups may repeat their last transaction, because a failover does not wait for it to end at the source: ${listed(pending)}.`,
    ),
  ]
}

const schemaAgeText = (ageMs: number | undefined): string =>
  ageMs === undefined
    ? 'No complete schema sync is known, so records may have schemas that the destination registry lacks.'
    : `The last complete schema sync began ${Math.ceil(ageMs / 1000)} s ago. Records with a newer schema may be unreadable.`

/** The part of a row that the stop points give. */
export function stopRowOf(points: readonly StopPointRecord[], endOffsets: readonly number[]): ActionResult {
  return {
    partitions: points.map(point => ({
      partition: point.partition,
      endOffset: endOffsets[point.partition] ?? null,
      stopOffset: point.stopOffset,
      lastKnownLag: point.lag ?? null,
      waitingFor: null,
    })),
    openTransactions: points.reduce((sum, point) => sum + point.openTransactions, 0),
    overlappingProducerIds: [...new Set(points.flatMap(point => point.overlappingProducerIds))].map(Number),
    ...splitTransactionsOf(points),
  }
}

/** The stop of a dry run describes the whole logs. */
function endsAtCut(
  row: ActionResult,
  cut: CutRecord,
  record: MirrorRecord,
): Pick<ActionResult, 'partitions' | 'openTransactions'> {
  const ends = topicInCut(cut, record)?.partitions ?? []
  return {
    openTransactions: ends.reduce((sum, { aborts }) => sum + aborts, 0),
    partitions: row.partitions.map(each => {
      const stopOffset = ends[each.partition]?.end ?? 0
      const hidden = Math.max(0, (each.stopOffset ?? 0) - stopOffset)
      return {
        ...each,
        stopOffset,
        endOffset: null,
        lastKnownLag: each.lastKnownLag === null ? null : each.lastKnownLag + hidden,
      }
    }),
  }
}
