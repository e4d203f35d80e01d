/** What applications observe in a mirror: the outcomes of transactions, and the keys of a compacted topic. */

import { REPAIR_HEADER } from '../../../src/kafka/protocol/batches/filler-record.ts'
import type { FakePartition } from '../../../src/link/fakes/fake-mirror-log.ts'
import { dataRecordsOf, latestRecords, openTransactionsOf, transactionsOf } from './consumer-view.ts'
import type { SourceLog } from './source-log.ts'

export interface MirroredPartition {
  readonly log: FakePartition
  readonly source: SourceLog
  /** Everything that its history has ever reported, as `event: reason`. */
  readonly incidents: ReadonlySet<string>
  /** Markers from here on are those of the handover. */
  readonly stopOffset: number
}

const reports = ({ incidents }: MirroredPartition, pattern: RegExp): boolean =>
  incidents.values().some(text => pattern.test(text))

/** No aborted record becomes visible, and no committed one that the source still has is hidden without an incident. */
export function* transactionProblems(mirror: MirroredPartition): Generator<string> {
  const { log, source, stopOffset } = mirror
  // After an unclean election, the same records can have another outcome.
  if (source.histories.length > 1) return
  const outcomes = new Map(
    transactionsOf(source.batches).flatMap(({ batches, outcome }) =>
      batches.map(one => [one.header.baseOffset, outcome]),
    ),
  )
  for (const { batches, outcome, lastOffset } of transactionsOf(log.batches))
    for (const { baseOffset, recordCount } of batches.map(({ header }) => header)) {
      const theirs = outcomes.get(baseOffset)
      if (outcome === 'open' || outcome === theirs || recordCount === 0) continue
      const isKept = source.stored.some(({ header }) => header.baseOffset === baseOffset && header.recordCount > 0)
      if (outcome === 'commit' || (isKept && lastOffset < stopOffset && !reports(mirror, /^lost_marker/)))
        yield `the transaction at offset ${baseOffset} ends with ${outcome}, but at the source with ${theirs}`
    }
}

/** A compacted mirror has only the source's records and reported repairs, and all that the source has kept. */
export function* recordProblems(mirror: MirroredPartition): Generator<string> {
  const { log, source } = mirror
  if (!source.compaction) return
  const written = new Map(source.batches.flatMap(dataRecordsOf).map(record => [record.offset, record]))
  const kept = new Set(source.stored.flatMap(dataRecordsOf).map(({ offset }) => offset))
  for (const { offset, key, value, headers } of log.batches.flatMap(dataRecordsOf)) {
    const original = written.get(offset)
    if (headers.some(header => header.key === REPAIR_HEADER.key)) {
      if (!reports(mirror, /^lost_tombstone/)) yield `the repair at offset ${offset} has no incident`
    } else if (`${key}=${value}` === `${original?.key}=${original?.value}`) kept.delete(offset)
    else yield `the record at offset ${offset} is not the source's`
  }
  for (const offset of kept)
    if (offset >= source.logStartOffset && offset < Math.min(log.logEndOffset, mirror.stopOffset))
      yield `the record at offset ${offset} is missing`
}

/** For a mirror that has caught up with a source without open transactions. */
export function* convergenceProblems(mirror: MirroredPartition): Generator<string> {
  const { log, source } = mirror
  for (const { firstOffset } of openTransactionsOf(log.batches))
    yield `read_committed consumers are stuck at offset ${firstOffset}`
  // An incident that claims to repair every key is no excuse.
  if (!source.compaction || reports(mirror, /^lost_marker|keep their/)) return
  const ours = latestRecords(log.batches, log.logEndOffset)
  for (const [key, theirs] of latestRecords(source.batches, log.logEndOffset)) {
    const found = ours.get(key)
    const isRetained = Math.min(theirs.offset, found?.offset ?? theirs.offset) >= source.logStartOffset
    if (isRetained && String(found?.value ?? null) !== String(theirs.value))
      yield `key ${key} is ${found?.value} since offset ${found?.offset}, at the source ${theirs.value} since ${theirs.offset}`
  }
}
