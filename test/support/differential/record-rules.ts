/**
 * The rules of the differential test in client mode: every consumer of the mirror reads the source's committed records
 * at their offsets and nothing else, at both isolation levels.
 */
import { isDeepStrictEqual } from 'node:util'
import type { ClientRecord } from '../clients/client-record.ts'
import {
  hasExpired,
  isBehind,
  isRepair,
  isRightRepair,
  isSuperseded,
  keyDifferences,
  namesOffset,
  type Observation,
  type Rules,
  type SeenRecord,
  syncDifferences,
} from './compare.ts'
import { isStartHeldBack } from './offset-rules.ts'
import { firstOpenOffset } from './topic-run.ts'

export const recordRules: Rules = { violations, differences }

const readsOf = ({ mirror, otherReads }: Observation): [string, readonly SeenRecord[]][] =>
  Object.entries({
    'Java, read_committed': mirror.committed.records,
    'Java, read_uncommitted': mirror.uncommitted.records,
    ...otherReads,
  })

const contentOf = ({ key, value, headers, timestamp }: ClientRecord) => ({ key, value, headers, timestamp })

function* violations(seen: Observation): Generator<string> {
  // Consumers can read the fillers below a start offset until they are deleted.
  const isFiller = ({ key, value, offset }: SeenRecord) =>
    !seen.isStopped && key === '' && value === null && offset < seen.source.committed.start
  for (const [reader, records] of readsOf(seen)) {
    const wrong = records.find(record => !isFiller(record) && !isCommitted(seen, record))
    if (wrong) yield `${reader} returns ${JSON.stringify(wrong)}, which the source did not commit`
    if (records.some(({ offset }, index) => offset <= (records[index - 1]?.offset ?? -1)))
      yield `${reader} returns an offset twice or out of order`
  }
}

function isCommitted(seen: Observation, record: SeenRecord): boolean {
  const { offset } = record
  if (isRepair(record))
    return isRightRepair(seen, record) && seen.source.committed.records.every(one => one.offset !== offset)
  const written = seen.ledger.get(offset)
  return written?.transaction.outcome === 'committed' && isDeepStrictEqual(contentOf(written), contentOf(record))
}

function* differences(seen: Observation): Generator<string> {
  const { source, mirror, run, isStopped } = seen
  const { start, end } = mirror.uncommitted
  for (const [reader, records] of readsOf(seen))
    if (!isDeepStrictEqual(records, mirror.uncommitted.records)) yield `${reader} differs from Java, read_uncommitted`
  if (mirror.committed.end !== end) yield `read_committed hangs at ${mirror.committed.end}`
  const isPromoted = isStopped && run.history.ending === 'promote'
  // If retention has passed an open transaction, the last stable offset can be below the log start offset.
  const sourceEnd = Math.max(source.committed.end, source.uncommitted.start)
  // A failover may append one marker, which fences late requests.
  if (end > sourceEnd + (isStopped && !isPromoted ? 1 : 0))
    yield `the mirror ends at ${end}, after the source at ${sourceEnd}`
  yield* missingRecords(seen)
  if (isBehind(seen)) return
  if (!mirror.uncommitted.records.every(record => isCommitted(seen, record))) yield 'fillers are visible'
  if (source.committed.end < (firstOpenOffset(seen.ledger) ?? source.uncommitted.end))
    yield 'the source has yet to write a marker'
  // If retention has passed an open transaction, the source returns nothing, and its first batch can begin earlier.
  const isUnreadable = firstOpenOffset(seen.ledger) !== undefined && source.committed.start === source.committed.end
  if (end < source.committed.end && !isUnreadable)
    yield `the mirror ends at ${end}, the source at ${source.committed.end}`
  const followsStart = !isStopped && run.history.retention === 'synced' && !isStartHeldBack(seen, 'records')
  if (followsStart && start < Math.min(end, source.committed.start))
    yield `the mirror starts at ${start}, the source at ${source.committed.start}`
  if (isStopped) yield* keyDifferences(seen)
  if (isPromoted) yield* syncDifferences(seen)
}

function* missingRecords(seen: Observation): Generator<string> {
  const { source, mirror, run, ledger } = seen
  const here = new Map(mirror.committed.records.map(record => [record.offset, record]))
  const there = new Map(source.committed.records.map(record => [record.offset, record]))
  // That marker can take the offset of a record that the mirror had not reached, or that an open transaction held back.
  const isHeldBack = (firstOpenOffset(ledger) ?? Infinity) < mirror.committed.end
  const end = mirror.committed.end - (seen.isStopped && (isBehind(seen) || isHeldBack) ? 1 : 0)
  for (const [offset, { key, value, timestamp, transaction }] of ledger) {
    if (transaction.outcome !== 'committed' || offset >= end) continue
    const [original, copy] = [there.get(offset), here.get(offset)]
    if (original && copy && !isDeepStrictEqual(original, copy)) yield `the records at ${offset} differ`
    if (copy || hasExpired(seen, offset, timestamp)) continue
    const isCleanable =
      run.policy.includes('compact') && (key === null || value === null || isSuperseded(ledger, offset, key))
    const isDeleted =
      offset < source.committed.start &&
      (run.history.retention === 'synced' ||
        offset < mirror.committed.start ||
        namesOffset(seen, 'out_of_range', offset))
    if (!isDeleted && !(isCleanable && (!original || run.history.compactsMirror)))
      yield `the mirror lacks the record at ${offset}`
  }
}
