/** The rules of the differential test: how a mirror may differ from its source, and which incident must say so. */
import { isDeepStrictEqual } from 'node:util'
import type { ClientRecord } from '../clients/client-record.ts'
import type { HistoryEntry } from '../scenarios/mirror-link.ts'
import { rewindMaxMs } from './settings.ts'
import { firstOpenOffset, type Ledger, type TopicRun } from './topic-run.ts'

export interface SeenRecord extends ClientRecord {
  readonly offset: number
}

interface Read {
  readonly start: number
  /** The last stable offset for read_committed, otherwise the high watermark. */
  readonly end: number
  readonly records: readonly SeenRecord[]
}

/** A result of ListOffsets. Both members are -1 if there is none. */
export interface Found {
  readonly offset: number
  readonly timestamp: number
}

/** What Kafka's Java clients see of a partition. */
export interface PartitionView {
  readonly committed: Read
  readonly uncommitted: Read
  readonly searches: readonly (Found & { readonly time: number })[]
  /** The result for the largest timestamp. */
  readonly newest: Found
  readonly configs: Readonly<Record<string, string>>
  readonly group?: { readonly offset: number; readonly metadata: string }
}

export interface Observation {
  readonly run: TopicRun
  readonly partition: number
  readonly ledger: Ledger
  readonly source: PartitionView
  readonly mirror: PartitionView
  /** The mirror's records as further consumers read them, by consumer. */
  readonly otherReads: Readonly<Record<string, readonly SeenRecord[]>>
  readonly events: readonly HistoryEntry[]
  readonly isStopped: boolean
}

export interface Rules {
  /** What must never be seen, not even for a moment. */
  readonly violations: (seen: Observation) => Generator<string>
  /** What must be gone once both ends have settled. */
  readonly differences: (seen: Observation) => Generator<string>
}

/** For the modes that copy batches unchanged, and histories of one partition. */
export const batchRules: Rules = { violations, differences }

const hasIncident = ({ events }: Observation, kind: string, text = ''): boolean =>
  events.some(({ event, reason }) => event === kind && reason.includes(text))

export const namesOffset = ({ events }: Observation, kind: string, offset: number): boolean =>
  events
    .flatMap(({ event, reason }) => (event === kind ? [...reason.matchAll(/offsets (\d+) to (\d+)/g)] : []))
    .some(([, from, to]) => Number(from) <= offset && offset <= Number(to))

export const sourceStart = ({ source, run, partition }: Observation): number =>
  Math.max(source.uncommitted.start, partition === 0 ? run.deletedBelow : 0)

/** The other values of `retention.bytes` in these tests are too large to delete anything. */
const limitsBytes = ({ configs }: PartitionView): boolean =>
  configs['retention.bytes'] !== '-1' && Number(configs['retention.bytes']) < 2 ** 20

/** A stopped mirror applies retention to its own segments, which are not those of the source. */
export const appliesRetention = ({ mirror, isStopped }: Observation): boolean =>
  isStopped &&
  mirror.configs['cleanup.policy'] !== 'compact' &&
  (mirror.configs['retention.ms'] !== '-1' || limitsBytes(mirror))

/** The stopped mirror's retention has deleted this record, and was entitled to. */
export const hasExpired = (seen: Observation, offset: number, timestamp: number): boolean =>
  appliesRetention(seen) &&
  offset < seen.mirror.uncommitted.start &&
  (limitsBytes(seen.mirror) || timestamp < Date.now() - Number(seen.mirror.configs['retention.ms']))

export const isRepair = ({ headers }: SeenRecord): boolean => headers.some(([name]) => name === 'lockstep.repair')

/** A repair must be reported, and delete a key that a producer has deleted. */
export const isRightRepair = (seen: Observation, { key, value }: SeenRecord): boolean =>
  value === null &&
  hasIncident(seen, 'lost_tombstone') &&
  seen.ledger.values().some(one => one.key === key && one.value === null && one.transaction.outcome === 'committed')

export const isSuperseded = (ledger: Ledger, offset: number, key: string | null): boolean =>
  ledger.entries().some(([later, one]) => later > offset && one.key === key && one.transaction.outcome === 'committed')

const at = ({ records }: Read, offset: number) => records.find(record => record.offset === offset)

/** The mirror failed because it could not abort every transaction in doubt. */
export const hasFailed = (seen: Observation): boolean => hasIncident(seen, 'truncation', 'too few offsets are free')

export const keepsDeletedKeys = (seen: Observation): boolean => hasIncident(seen, 'lost_tombstone', 'no room')

/** The source's last stable offset lies below every transaction that a producer has left open. */
export const sourceHangs = ({ source, ledger }: Observation): boolean =>
  source.committed.end < (firstOpenOffset(ledger) ?? source.uncommitted.end)

export const isBehind = (seen: Observation): boolean => seen.run.history.ending === 'failover-behind' || hasFailed(seen)

function* violations(seen: Observation): Generator<string> {
  const { mirror, run } = seen
  for (const { offset } of mirror.committed.records.filter(record => !isRepair(record))) {
    const outcome = run.ledger.get(offset)?.transaction.outcome
    if (outcome !== 'committed') yield `read_committed returns the ${outcome} record at ${offset}`
  }
  for (const record of mirror.uncommitted.records) {
    const { offset, key, value } = record
    const written = run.ledger.get(offset)
    const isRight = isRepair(record) ? isRightRepair(seen, record) : written?.key === key && written.value === value
    if (!isRight) yield `no producer wrote ${key}=${value} at ${offset}`
  }
}

function* differences(seen: Observation): Generator<string> {
  const { source, mirror, run, isStopped } = seen
  yield* missingRecords(seen)
  yield* hiddenRecords(seen)
  if (isBehind(seen) && !isStopped) return
  const firstOpen = firstOpenOffset(run.ledger) ?? mirror.uncommitted.end
  if (mirror.committed.end < firstOpen) yield `read_committed hangs at ${mirror.committed.end}`
  if (isBehind(seen)) return
  if (!isStopped && mirror.uncommitted.end !== source.uncommitted.end)
    yield `the mirror ends at ${mirror.uncommitted.end}, the source at ${source.uncommitted.end}`
  if (isStopped) yield* keyDifferences(seen)
  yield* syncDifferences(seen)
}

/** Offsets above the last mirrored record may hold the markers of a failover. */
const mirroredEnd = (seen: Observation): number =>
  isBehind(seen) ? (seen.mirror.uncommitted.records.at(-1)?.offset ?? -1) + 1 : Number.POSITIVE_INFINITY

/** A failover aborts a producer's last mirrored transaction, unless its marker was mirrored too. */
function mayBeAbortedByFailover(seen: Observation, offset: number): boolean {
  const { ledger } = seen.run
  const { producer, transaction } = ledger.get(offset) ?? {}
  const mirrored = [...ledger].filter(([other, one]) => one.producer === producer && other < mirroredEnd(seen))
  return isBehind(seen) && producer !== undefined && mirrored.at(-1)?.[1].transaction === transaction
}

function* missingRecords(seen: Observation): Generator<string> {
  const { source, mirror, run } = seen
  for (const [offset, { key, value, timestamp, transaction }] of run.ledger) {
    const [there, here] = [at(source.uncommitted, offset), at(mirror.uncommitted, offset)]
    if (there && here && !isDeepStrictEqual(there, here)) yield `the records at ${offset} differ`
    if (here || offset >= mirroredEnd(seen) || hasExpired(seen, offset, timestamp)) continue
    const isAborted =
      transaction.outcome === 'aborted' ||
      (seen.isStopped && mayBeAbortedByFailover(seen, offset)) ||
      (offset < sourceStart(seen) && namesOffset(seen, 'lost_marker', offset))
    const isCleanable =
      run.policy.includes('compact') && (isSuperseded(run.ledger, offset, key) || value === null || isAborted)
    const isDeleted =
      offset < sourceStart(seen) && (run.history.retention === 'synced' || namesOffset(seen, 'out_of_range', offset))
    if (!isCleanable && !isDeleted) yield `the mirror lacks the record at ${offset}`
  }
}

/** Committed records that the mirror holds and does not return to a read_committed consumer. */
function* hiddenRecords(seen: Observation): Generator<string> {
  const { source, mirror, run } = seen
  const held = mirror.uncommitted.records.filter(record => !isRepair(record))
  const lastTransactions = new Map(
    held.map(({ offset }) => run.ledger.get(offset)).map(one => [one?.producer, one?.transaction]),
  )
  for (const { offset } of held) {
    const { transaction, producer } = run.ledger.get(offset) ?? {}
    if (transaction?.outcome !== 'committed' || offset >= mirror.committed.end || at(mirror.committed, offset)) continue
    const isAbortedByFailover =
      isBehind(seen) && producer !== undefined && lastTransactions.get(producer) === transaction
    const isForgotten =
      (offset < sourceStart(seen) || !at(source.uncommitted, offset)) &&
      (run.policy.includes('compact') || namesOffset(seen, 'lost_marker', offset))
    if (!isAbortedByFailover && !isForgotten) yield `read_committed skips the committed record at ${offset}`
  }
}

export function* keyDifferences(seen: Observation): Generator<string> {
  const { source, mirror } = seen
  const start = Math.max(sourceStart(seen), appliesRetention(seen) ? mirror.uncommitted.start : 0)
  const valuesOf = ({ records }: Read) =>
    new Map(records.filter(({ offset }) => offset >= start).map(({ key, value }) => [key, value]))
  const [there, here] = [valuesOf(source.committed), valuesOf(mirror.committed)]
  for (const key of new Set([...there.keys(), ...here.keys()])) {
    if (key === null) continue
    const [expected, actual] = [there.get(key) ?? null, here.get(key) ?? null]
    if (expected !== actual && !(expected === null && keepsDeletedKeys(seen)))
      yield `key ${key} is ${expected} at the source and ${actual} at the mirror`
  }
}

const TEST_MS_MAX = 3_600_000

/** A group without a commit at the recovery point must repeat every record within the rewind limit of its first one. */
function firstCommitBound({ source, run }: Observation): number {
  const sinceMs = (run.firstCommitMs ?? 0) - rewindMaxMs
  const recent = source.uncommitted.records.find(({ timestamp }) => timestamp >= sinceMs)
  return Math.min(recent?.offset ?? Infinity, source.group?.offset ?? 0)
}

/** The link searches from its last read without a commit, which is less than a test's duration before the first. */
function isBeyondRewindLimit({ source, run }: Observation, offset: number): boolean {
  const { timestamp = Infinity } = at(source.uncommitted, offset) ?? {}
  return timestamp < (run.firstCommitMs ?? 0) - rewindMaxMs - TEST_MS_MAX
}

/** A recovery point sets a group back to one of its commits, or to a place before the first, which has no metadata. */
export function isRewound(seen: Observation): boolean {
  const { source, mirror, run } = seen
  if (!run.mayBeRewound || !mirror.group || !source.group) return false
  const { offset, metadata } = mirror.group
  return (
    offset <= mirror.uncommitted.start ||
    (offset <= source.group.offset && run.commits.includes(offset)) ||
    (metadata === '' && offset <= firstCommitBound(seen) && !isBeyondRewindLimit(seen, offset))
  )
}

/** A stop moves a group that has read every record past the handover's markers. */
export function isPastMarkers(seen: Observation): boolean {
  const { source, run, isStopped } = seen
  const { group, uncommitted } = seen.mirror
  if (!isStopped || !group || !source.group || group.offset !== uncommitted.end) return false
  const { offset: last } = source.group
  const targets = [uncommitted.start, firstCommitBound(seen), ...run.commits.filter(commit => commit <= last)]
  return [last, ...(run.mayBeRewound ? targets : [])].some(
    commit => commit < group.offset && uncommitted.records.every(({ offset }) => offset < commit),
  )
}

/** A stop keeps a limit at -1 for a group's unread records, and says that the source's value returns afterwards. */
function isHeld({ source, mirror, events }: Observation, key: string): boolean {
  const promise = new RegExp(`caught up, and then gets (\\S+ and )?${RegExp.escape(`${key}=${source.configs[key]}`)} `)
  const hasEnded = events.some(({ event }) => event === 'retentionHoldEnded')
  return mirror.configs[key] === '-1' && !hasEnded && events.some(({ reason }) => promise.test(reason))
}

export function* syncDifferences(seen: Observation): Generator<string> {
  const { source, mirror, run, isStopped } = seen
  const keys = ['cleanup.policy', 'delete.retention.ms', 'message.timestamp.type']
  // In joined mode these are overridden while mirroring.
  if (isStopped)
    keys.push('max.message.bytes', ...(run.history.retention === 'synced' ? ['retention.ms', 'retention.bytes'] : []))
  for (const key of keys)
    if (source.configs[key] !== mirror.configs[key] && !isHeld(seen, key))
      yield `${key} is ${source.configs[key]} at the source and ${mirror.configs[key]} at the mirror`
  const { start } = mirror.uncommitted
  const isClamped = source.group && mirror.group && source.group.offset < start && mirror.group.offset <= start
  if (!isClamped && !isRewound(seen) && !isPastMarkers(seen) && !isDeepStrictEqual(source.group, mirror.group))
    yield `the group is at ${JSON.stringify(source.group)} at the source and ` +
      `${JSON.stringify(mirror.group)} at the mirror`
}

const shortened = (value: string | null): string => value?.slice(0, 6) ?? ''

/** Everything that is needed to understand a failure. */
export function describeObservation({ run, ledger, source, mirror, events }: Observation): string {
  const text = ({ start, end, records }: Read) =>
    `[${start}, ${end}) ` +
    `${records.map(one => `${one.offset}:${one.key}=${shortened(one.value)}${isRepair(one) ? '*' : ''}`).join(' ')}`
  const written = [...ledger].map(
    ([offset, { key, value, producer, transaction }]) =>
      `${offset}:${key}=${shortened(value)}${producer === undefined ? '' : `(${producer} ${transaction.outcome})`}`,
  )
  return [
    `history: ${JSON.stringify({ ...run.history, prelude: undefined, rounds: undefined })}`,
    `written: ${written.join(' ')}`,
    `source: ${text(source.uncommitted)}`,
    `mirror: ${text(mirror.uncommitted)}`,
    `mirror, committed: ${text(mirror.committed)}`,
    ...events.toReversed().map(({ event, reason }) => `${event}: ${reason}`),
  ].join('\n    ')
}
