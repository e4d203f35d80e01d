/** The rules of every mode for what ListOffsets returns: searches, the largest timestamp, the log's bounds and lag. */
import { isDeepStrictEqual } from 'node:util'
import {
  appliesRetention,
  type Found,
  isBehind,
  type Observation,
  type PartitionView,
  type Rules,
  sourceStart,
} from './compare.ts'
import { START_TIMESTAMP } from './topic-run.ts'

/** Client mode fills offset gaps with markers that carry the destination's clock. The other modes copy batches. */
export type Copying = 'batches' | 'records'

const NONE = -1

export const withOffsetRules = ({ violations, differences }: Rules, copying: Copying): Rules => ({
  violations,
  *differences(seen) {
    yield* differences(seen)
    yield* searchDifferences(seen, copying)
    yield* newestDifferences(seen, copying)
    yield* boundDifferences(seen, copying)
  },
})

const text = ({ offset }: Found): string => (offset === NONE ? 'none' : String(offset))

const offsetsOf = ({ uncommitted }: PartitionView): number[] => uncommitted.records.map(({ offset }) => offset)

const firstAtOrAfter = ({ uncommitted }: PartitionView, time: number): number =>
  uncommitted.records.find(({ timestamp }) => timestamp >= time)?.offset ?? NONE

/** An offset of the retained log that holds no record. */
const canBeMarker = (view: PartitionView, offset: number): boolean =>
  view.uncommitted.start <= offset && offset < view.uncommitted.end && !offsetsOf(view).includes(offset)

/** Deleting one of its markers would break searches, so a client-mode mirror can start at it, below its source. */
export const isStartHeldBack = ({ source, mirror }: Observation, copying: Copying): boolean =>
  copying === 'records' &&
  mirror.uncommitted.start < source.uncommitted.start &&
  canBeMarker(mirror, mirror.uncommitted.start)

/** The result is the first record at or after the time, or a marker before that record. */
function isRightSearch(view: PartitionView, time: number, { offset }: Found): boolean {
  const first = firstAtOrAfter(view, time)
  return offset === first || (canBeMarker(view, offset) && (first === NONE || offset < first))
}

/** Both logs hold the same records and the same markers, so every result must be equal. */
function isSameLog({ source, mirror, ledger, run, isStopped }: Observation, copying: Copying): boolean {
  const contentOf = (view: PartitionView) => [view.uncommitted.start, view.uncommitted.end, offsetsOf(view)]
  if (!isDeepStrictEqual(contentOf(source), contentOf(mirror))) return false
  const { start, end, records } = mirror.uncommitted
  if (records.length === end - start) return true
  if (copying === 'records') return false
  if (ledger.values().every(({ producer }) => producer === undefined)) return true
  // Each cleaner removes markers in its own time, and a failover writes its own.
  return !run.policy.includes('compact') && (!isStopped || run.history.ending === 'promote')
}

/** The source's records that the mirror may have held, and holds no longer. */
function removedRecords({ mirror, ledger }: Observation, copying: Copying): { offset: number; timestamp: number }[] {
  const held = new Set(offsetsOf(mirror))
  return [...ledger]
    .filter(([offset]) => !held.has(offset) && offset < mirror.uncommitted.end)
    .filter(([, { transaction }]) => copying === 'batches' || transaction.outcome === 'committed')
    .map(([offset, { timestamp }]) => ({ offset, timestamp }))
}

/**
 * Kafka searches only the first segment whose largest timestamp is high enough, and a removed record can still count
 * towards that timestamp. Any cluster's result then depends on its segments. What Lockstep adds is no such excuse.
 */
function dependsOnSegments(seen: Observation, copying: Copying, time: number): boolean {
  const { records } = seen.mirror.uncommitted
  const isCompacted = seen.run.policy.includes('compact')
  return removedRecords(seen, copying).some(
    ({ offset, timestamp }) =>
      timestamp >= time && (isCompacted || records.some(later => later.offset > offset && later.timestamp < time)),
  )
}

function* searchDifferences(seen: Observation, copying: Copying): Generator<string> {
  const { source, mirror } = seen
  const isSame = isSameLog(seen, copying)
  for (const [index, { time, ...found }] of mirror.searches.entries()) {
    const original = source.searches[index]
    if (!original || dependsOnSegments(seen, copying, time)) continue
    const isEqual = found.offset === original.offset && found.timestamp === original.timestamp
    if (isSame && isRightSearch(source, time, original) ? !isEqual : !isRightSearch(mirror, time, found))
      yield `a search for ${time} returns ${text(found)} at the mirror and ${text(original)} at the source, ` +
        `and the mirror's first such record is at ${firstAtOrAfter(mirror, time)}`
  }
}

function* newestDifferences(seen: Observation, copying: Copying): Generator<string> {
  const { source, mirror } = seen
  const { records } = mirror.uncommitted
  const largest = Math.max(...records.map(({ timestamp }) => timestamp))
  // Kafka does not apply the log start offset to this search, so it can return a removed record or marker.
  if (largest <= START_TIMESTAMP || removedRecords(seen, copying).some(({ timestamp }) => timestamp >= largest)) return
  if (copying === 'batches' && source.newest.offset < sourceStart(seen)) return
  const { offset, timestamp } = mirror.newest
  const isRight = isSameLog(seen, copying)
    ? isDeepStrictEqual(mirror.newest, source.newest)
    : timestamp >= largest &&
      (canBeMarker(mirror, offset) || records.some(record => record.offset === offset && record.timestamp === largest))
  if (!isRight)
    yield `the largest timestamp is ${timestamp} at ${text(mirror.newest)} in the mirror, ` +
      `and ${source.newest.timestamp} at ${text(source.newest)} in the source`
}

/** As `kafka-consumer-groups.sh` computes it. A mirror clamps an offset below its log start offset. */
const lagOf = ({ group, uncommitted: { end } }: PartitionView, start: number): number | undefined =>
  group && end - Math.max(group.offset, start)

function* boundDifferences(seen: Observation, copying: Copying): Generator<string> {
  const { source, mirror, run, isStopped } = seen
  if (isBehind(seen)) return
  const { start, end } = mirror.uncommitted
  const isPromoted = isStopped && run.history.ending === 'promote'
  const hasOpenTransaction = source.committed.end !== source.uncommitted.end
  if (isStopped ? !isPromoted : hasOpenTransaction) return
  if (end !== source.uncommitted.end) yield `the latest offset is ${end}, and ${source.uncommitted.end} at the source`
  const [there, here] = [lagOf(source, start), lagOf(mirror, start)]
  if (there !== here) yield `the group's lag is ${here}, and ${there} at the source`
  if (run.history.retention !== 'synced' || appliesRetention(seen)) return
  if ((start < source.uncommitted.start && !isStartHeldBack(seen, copying)) || start > sourceStart(seen))
    yield `the earliest offset is ${start}, and ${source.uncommitted.start} at the source`
}
