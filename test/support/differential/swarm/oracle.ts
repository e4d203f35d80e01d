/**
 * The rules of the swarm. They compare what the source acknowledged with what Kafka's clients read and what each replica
 * stores. Of Lockstep's own statements they use only incidents, which excuse a difference that the source has caused.
 */
import { RETENTION_KEYS } from '../../../../src/core/vocabulary/retention-limits.ts'
import type { HistoryEntry } from '../../scenarios/mirror-link.ts'
import type { Ledger, Written } from '../topic-run.ts'
import type { Configs, Mode } from './options.ts'
import { type SwarmHistory, syncs } from './plan.ts'

/** The value is shortened as by `digestOf`. */
export type Row = readonly [offset: number, key: string | null, value: string | null, timestamp: number]

/** What Kafka's Java clients see of a partition. A member is absent if it could not be read. */
export interface View {
  readonly leader: number
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
  readonly start?: number
  readonly end?: number
  /** The results of the searches, or -1 for none. */
  readonly found?: readonly number[]
  /** What a read_committed consumer has received up to `position`. */
  readonly rows?: readonly Row[]
  readonly position?: number
  readonly group?: number
}

export interface Replica {
  /** The base offset of the first segment, which can be below the log start offset. */
  readonly base: number
  readonly end: number
  readonly rows: readonly Row[]
}

/** What the swarm remembers of a mirror partition. */
export interface Past {
  /** Where `mirror.start.offset.spec` lets the mirror begin. */
  readonly firstOffset: number
  /** The offsets that a consumer has read from the mirror, and that no power loss has taken since. */
  readonly held: Set<number>
  /** Set if the mirror was cut off from its source: the log end offset that all its replicas had then. */
  finalEnd?: number
  /** The lowest base of the replicas at the previous audit. A segment can be deleted between a search and its audit. */
  base?: number
  /** When the previous audit had read the mirror. */
  auditedMs?: number
}

export interface Evidence {
  readonly mode: Mode
  readonly history: SwarmHistory
  readonly ledger: Ledger
  readonly past: Past
  /** With the lowest retention that the source has had. */
  readonly sourceConfigs: Configs
  /** Read after the mirror. */
  readonly source: { readonly start: number; readonly end: number; readonly group?: number | undefined }
  /** The offsets that the group has committed at the source. */
  readonly commits: readonly number[]
  readonly mirror: View & { readonly start: number; readonly end: number }
  readonly isLedByKafka: boolean
  readonly times: readonly number[]
  readonly replicas: ReadonlyMap<number, Replica>
  readonly events: readonly HistoryEntry[]
  /** Set from the moment at which it is requested. */
  readonly stop: 'promote' | 'failover' | undefined
  readonly nowMs: number
}

export interface Finding {
  readonly kind:
    | 'deleted'
    | 'missing'
    | 'foreign'
    | 'search'
    | 'stuck'
    | 'failover'
    | 'revived'
    | 'group'
    | 'verify'
    | 'refused'
  readonly text: string
}

/** Above the overhead of a record in a batch of its own, and above the size of a marker. */
const BYTES_PER_OFFSET = 100

export const digestOf = (value: string | null): string | null => value && value.slice(0, 12) + value.length

const hasIncident = ({ events }: Evidence, kind: string, text = ''): boolean =>
  events.some(({ event, reason }) => event === kind && reason.includes(text))

const policyOf = ({ history }: Evidence): string => history.configs['cleanup.policy'] ?? 'delete'

const committedOf = (ledger: Ledger) => [...ledger].filter(([, { transaction }]) => transaction.outcome === 'committed')

/** A consumer can read client mode's fillers before they are deleted. The mirror never had the records there. */
export function rememberHeld({ mode, mirror, ledger, past }: Evidence): void {
  for (const [offset, key, value] of mirror.rows ?? []) {
    const written = ledger.get(offset)
    const isFiller = mode === 'client' && value === null && (written?.value !== null || written.key !== key)
    if (!isFiller) past.held.add(offset)
  }
}

const lowestBase = ({ replicas }: Evidence): number =>
  replicas.size > 0 ? Math.min(...replicas.values().map(({ base }) => base)) : 0

export function rememberAudit(seen: Evidence): void {
  seen.past.base = lowestBase(seen)
  seen.past.auditedMs = seen.nowMs
}

/** Infinity if the mirror does not apply this limit itself. */
function limitOf(seen: Evidence, name: 'retention.ms' | 'retention.bytes'): number {
  const { history, sourceConfigs, stop } = seen
  const keeps = stop === 'failover' && 'mirror.keep.retention.on.failover' in history.link.configs
  const synced = stop && !keeps ? sourceConfigs[name] : undefined
  // A mirror that has only followed its source gets both of the source's limits when it stops.
  const isSynced = (key: string) => syncs(history.link, key)
  const isFollowing =
    RETENTION_KEYS.some(isSynced) && RETENTION_KEYS.every(key => isSynced(key) || !history.mirrorConfigs[key])
  const limit = isSynced(name) || isFollowing ? synced : history.mirrorConfigs[name]
  return limit !== undefined && policyOf(seen).includes('delete') ? Number(limit) : Infinity
}

/** The committed records that neither retention nor compaction may remove from the mirror, in offset order. */
export function recordsToKeep(seen: Evidence): [number, Written][] {
  const { history, ledger, past, source, nowMs } = seen
  const [retentionMs, retentionBytes] = [limitOf(seen, 'retention.ms'), limitOf(seen, 'retention.bytes')]
  const followsSource = syncs(history.link, 'retention.ms') || syncs(history.link, 'retention.bytes')
  const lastOfKey = new Map(committedOf(ledger).map(([offset, { key }]) => [key, offset]))
  const [firstHeld, isOvertaken] = [Math.min(...past.held), hasIncident(seen, 'out_of_range')]
  const hasLostMarker = hasIncident(seen, 'lost_marker')
  let laterValueBytes = 0
  const mayBeGone = ([offset, { key, value, timestamp, producer, transaction }]: [number, Written]): boolean => {
    const laterBytes = laterValueBytes + BYTES_PER_OFFSET * (source.end - offset)
    laterValueBytes += value?.length ?? 0
    const wasNeverFetched = !past.held.has(offset) && (isOvertaken || offset < firstHeld)
    return (
      transaction.outcome !== 'committed' ||
      offset < past.firstOffset ||
      (offset >= (past.finalEnd ?? Infinity) && offset < seen.mirror.start) ||
      (offset < source.start && (followsSource || wasNeverFetched)) ||
      timestamp < nowMs - retentionMs ||
      laterBytes >= retentionBytes ||
      (policyOf(seen).includes('compact') && (value === null || lastOfKey.get(key) !== offset)) ||
      // A failover aborts the transactions whose markers the mirror lacks.
      (producer !== undefined && (hasLostMarker || (past.finalEnd !== undefined && !past.held.has(offset))))
    )
  }
  return [...ledger]
    .toReversed()
    .filter(entry => !mayBeGone(entry))
    .toReversed()
}

function* lacking(kind: Finding['kind'], text: string, lacked: readonly [number, Written][]): Generator<Finding> {
  if (lacked.length > 0)
    yield {
      kind,
      text: `${text} ${lacked.length} records to keep, from offset ${lacked[0]?.[0]} to ${lacked.at(-1)?.[0]}`,
    }
}

function absentFrom(rows: readonly Row[], end: number, kept: readonly [number, Written][]): [number, Written][] {
  const present = new Set(rows.map(([offset]) => offset))
  return kept.filter(([offset]) => offset < end && !present.has(offset))
}

/** The markers of a failover take the offsets of records that the mirror had not reached. */
const mirroredEnd = ({ past }: Evidence, rows: readonly Row[], end: number): number =>
  Math.min(end, Math.max(past.finalEnd ?? Infinity, rows.at(-1)?.[0] ?? 0))

/** What must never be seen, not even for a moment. */
export function* violations(seen: Evidence): Generator<Finding> {
  const { start, rows = [], position = 0 } = seen.mirror
  const { kept = [], deleted = [] } = Object.groupBy(recordsToKeep(seen), ([at]) => (at < start ? 'deleted' : 'kept'))
  yield* lacking(seen.stop === 'failover' ? 'failover' : 'deleted', `the log start offset ${start} is above`, deleted)
  yield* lacking('missing', 'a consumer skips', absentFrom(rows, mirroredEnd(seen, rows, position), kept))
  yield* foreignRecords(seen, 'a consumer', rows, true)
  for (const [id, replica] of seen.replicas) {
    yield* lacking(
      'missing',
      `broker ${id} lacks`,
      absentFrom(replica.rows, mirroredEnd(seen, replica.rows, replica.end), kept),
    )
    yield* foreignRecords(seen, `broker ${id}`, replica.rows, false)
  }
  yield* wrongSearches(seen, kept)
}

/** `keyFindings` judges the tombstones of repairs and of client mode's fillers. */
function* foreignRecords(
  seen: Evidence,
  holder: string,
  rows: readonly Row[],
  isCommitted: boolean,
): Generator<Finding> {
  const mayAddTombstones = seen.mode === 'client' || hasIncident(seen, 'lost_tombstone')
  const foreign = rows.find(([offset, key, value, timestamp]) => {
    const written = seen.ledger.get(offset)
    if (value === null && mayAddTombstones) return false
    // The ledger lacks the records below a start offset, and forwarded ones that were not acknowledged.
    if (!written) return offset >= seen.mirror.start && offset >= seen.source.start && !key?.startsWith('f')
    const isEqual = written.key === key && digestOf(written.value) === value && written.timestamp === timestamp
    return !isEqual || (isCommitted && written.transaction.outcome !== 'committed')
  })
  if (foreign)
    yield { kind: 'foreign', text: `${holder} has ${JSON.stringify(foreign)}, which the source did not commit` }
}

const hasShortSegments = ({ history }: Evidence): boolean =>
  Number(history.mirrorConfigs['segment.ms'] ?? history.configs['segment.ms']) < 3_600_000

/**
 * A source's marker has the broker's time, which is later than that of an aged record. It shows as an offset without a
 * record behind a transactional one. Client mode copies no markers, and must keep its own from ending a search.
 * It cannot when it skips deleted records, if a short `segment.ms` leaves the earlier markers in segments of their own.
 */
function storesDeletedMarker(seen: Evidence): boolean {
  const { mode, ledger, mirror, past } = seen
  const base = Math.min(past.base ?? 0, lowestBase(seen))
  const firstTransactional = ledger.entries().find(([, { producer }]) => producer !== undefined)?.[0] ?? Infinity
  for (let offset = Math.max(base, firstTransactional); offset < mirror.start; offset++)
    if (!ledger.has(offset)) return mode !== 'client' || (hasShortSegments(seen) && hasIncident(seen, 'out_of_range'))
  return false
}

/**
 * If client mode's first offset after its fillers gets a marker, a short `segment.ms` leaves them in a segment of their
 * own. That ends the searches for a time before the first record, until the broker removes it.
 */
function storesFillerSegment(seen: Evidence, time: number): boolean {
  const { mode, ledger, mirror, past } = seen
  const [offset, first] = ledger.entries().find(([at]) => at >= mirror.start) ?? []
  const beginsWithMarker =
    first !== undefined &&
    (offset !== mirror.start || first.transaction.outcome === 'aborted') &&
    time < first.timestamp
  const isStored = Math.min(past.base ?? 0, lowestBase(seen)) < mirror.start
  return mode === 'client' && hasShortSegments(seen) && beginsWithMarker && isStored
}

/** A node drops what the brokers have lost, and fetches it again. A search can fall between those two steps. */
const isJustRefetched = ({ events, past }: Evidence, offset: number): boolean =>
  events.some(({ event, reason, time_ms: timeMs }) => {
    const [, from, to] = /lost offsets (\d+) to (\d+)/.exec(reason) ?? []
    return event === 'lost_replicas' && timeMs > (past.auditedMs ?? 0) && offset >= Number(from) && offset <= Number(to)
  })

/** What a search depends on, because the replicas' files are gone after the run. */
function extentOf({ mirror, replicas }: Evidence): string {
  const [offset, , , timestamp] = mirror.rows?.[0] ?? []
  const bases = Array.from(replicas, ([id, { base }]) => `${base} on broker ${id}`).join(', ')
  return `The log starts at ${mirror.start}, and its first record is at ${offset} with time ${timestamp}. Broker ${mirror.leader} leads. The first segment begins at ${bases}`
}

/** Like the source, a search returns the first record at or after its time, or a marker or removable record before it. */
function* wrongSearches(seen: Evidence, kept: readonly [number, Written][]): Generator<Finding> {
  const { ledger, mirror, times } = seen
  const read = new Map(mirror.rows?.map(([offset, , , timestamp]) => [offset, timestamp]))
  for (const [index, found] of (mirror.found ?? []).entries()) {
    const time = times[index] ?? 0
    const [first] = kept.find(([at, { timestamp }]) => at < mirror.end && read.has(at) && timestamp >= time) ?? []
    // Kafka searches only the first segment whose largest timestamp qualifies, and removed records count towards that.
    const isBlind =
      seen.isLedByKafka &&
      (policyOf(seen).includes('compact') ||
        storesDeletedMarker(seen) ||
        storesFillerSegment(seen, time) ||
        ledger.entries().some(([at, one]) => at < mirror.start && one.timestamp >= time))
    const isLate = first !== undefined && (found < 0 ? !isBlind && !isJustRefetched(seen, first) : found > first)
    if (isLate || (read.get(found) ?? time) < time)
      return yield {
        kind: 'search',
        text: `a search for ${time} returns ${found}, and the first such record is at ${first}. ${extentOf(seen)}`,
      }
  }
}

/** The mirror has failed for a reason that only an operator can judge. */
export const mayHaveFailed = (seen: Evidence): boolean => hasIncident(seen, 'truncation', 'too few offsets are free')

/** What must be gone once the writes and the faults have ended. */
export function* differences(seen: Evidence): Generator<Finding> {
  const { mirror, past, stop, ledger } = seen
  if (mayHaveFailed(seen)) return
  const kind = stop === 'failover' ? 'failover' : 'stuck'
  const firstOpen = ledger.entries().find(([, one]) => one.transaction.outcome === 'open')?.[0] ?? Infinity
  const kept = recordsToKeep(seen).filter(([at]) => at >= mirror.start && at < (past.finalEnd ?? Infinity))
  const stable = kept.filter(([offset]) => offset < firstOpen)
  yield* lacking(kind, 'a consumer does not reach', absentFrom(mirror.rows ?? [], Infinity, stable))
  for (const [id, { rows, end }] of seen.replicas)
    yield* lacking(
      kind,
      `broker ${id} ends at ${end}, below`,
      absentFrom(rows, Infinity, seen.mode === 'client' ? stable : kept),
    )
  if (mirror.isr.length < mirror.replicas.length)
    yield { kind, text: `only ${mirror.isr} of the replicas ${mirror.replicas} are in sync` }
  if ((mirror.found?.length ?? 0) < seen.times.length) yield { kind: 'search', text: 'a search gets no response' }
  if (stop === 'promote' && seen.mode === 'client' && mirror.end !== seen.source.end)
    yield { kind, text: `the promoted topic ends at ${mirror.end}, and its source at ${seen.source.end}` }
  if (past.finalEnd === undefined && firstOpen === Infinity) yield* keyFindings(seen)
  if (stop) yield* groupFindings(seen)
}

/** The link has reported that it had no room for a repair, or that the source could no longer show the value's fate. */
function mayKeepValue(seen: Evidence, valueOffset: number, tombstoneOffset: number): boolean {
  const isUnchecked = ({ reason }: HistoryEntry) => valueOffset < Number(/(\d+) cannot be checked/.exec(reason)?.[1])
  return (
    hasIncident(seen, 'lost_tombstone', 'no room') ||
    (!seen.past.held.has(tombstoneOffset) && seen.events.some(isUnchecked))
  )
}

/** A compacted mirror has no value for a key that the source has deleted, and deletes no other key. */
function* keyFindings(seen: Evidence): Generator<Finding> {
  const { ledger, mirror, source } = seen
  if (!policyOf(seen).includes('compact') || hasIncident(seen, 'lost_marker')) return
  const isVisible = ([offset, , value]: Row) =>
    offset >= mirror.start && (value === null || ledger.get(offset)?.transaction.outcome === 'committed')
  const isAborted = ([offset]: Row) => ledger.get(offset)?.transaction.outcome === 'aborted'
  const kept = new Set(recordsToKeep(seen).map(([offset]) => offset))
  const lastOfKey = new Map(committedOf(ledger).map(entry => [entry[1].key, entry]))
  for (const [id, { rows }] of seen.replicas) {
    const lastRows = new Map(rows.filter(row => isVisible(row) && !isAborted(row)).map(row => [row[1], row]))
    for (const [key, [offset, { value }]] of lastOfKey) {
      const [at = -1, , found] = lastRows.get(key) ?? []
      const isRevived = value === null && found && offset >= source.start
      if (isRevived && !mayKeepValue(seen, at, offset))
        yield { kind: 'revived', text: `broker ${id} has a value for ${key} at ${at}, which was deleted at ${offset}` }
      if (kept.has(offset) && found === null)
        yield { kind: 'foreign', text: `broker ${id} deletes ${key}, whose last record is at ${offset}` }
    }
  }
}

/** A promote moves the group to its last commit, and a failover to any of its commits, or to an end of the log. */
function* groupFindings({ history, mirror, source, commits, stop }: Evidence): Generator<Finding> {
  const { group, start, end } = mirror
  if (!('consumer.offset.sync.enable' in history.link.configs) || source.group === undefined) return
  // A stop also moves a group past its markers, behind the last record.
  const passesMarkers = (offset: number) =>
    group === end && offset < end && mirror.rows?.every(([at]) => at < offset) === true
  const isAt = (commit: number) =>
    group !== undefined && (group === commit || (commit < group && group <= start) || passesMarkers(commit))
  const isRight =
    stop === 'promote'
      ? isAt(source.group)
      : group === undefined ||
        (group <= Math.max(start, ...commits) && group <= end) ||
        passesMarkers(Math.max(start, ...commits))
  if (!isRight) yield { kind: 'group', text: `the group is at ${group}, and has committed ${commits} at the source` }
}
