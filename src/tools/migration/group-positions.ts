/**
 * Translates positions in a partition that MirrorMaker has written into offsets of its source, by comparing records.
 * MirrorMaker keeps their order and timestamps, but may copy a range again after a restart. Every doubt gives an
 * earlier offset, so that a group repeats records and skips none.
 */

export interface SeenRecord {
  readonly offset: number
  readonly timestamp: bigint
  /** Equal for equal keys, values and headers. */
  readonly digest: string
}

export interface PartitionLog {
  readonly start: number
  readonly end: number
  /** Some committed records, in order, from `offset` on. Empty only if there are none. */
  read(offset: number): Promise<readonly SeenRecord[]>
  /** The first offset with at least this timestamp, or the end. */
  search(timestamp: bigint): Promise<number>
}

export interface Copy {
  readonly source: PartitionLog
  readonly target: PartitionLog
}

export interface SourcePosition {
  readonly offset: number
  /** The most offsets that the group reads again. */
  readonly repeats: number
  /** False if no record near the position is at the source, so that the group starts at the log start offset. */
  readonly isMatched: boolean
}

interface Match {
  readonly first: number
  readonly last: number
}

/** The records on each side of a position that are tried: the nearest, and more if compaction has removed both. */
const NEIGHBORS = [1, 2000]
/** How many records away from its place in the order of timestamps a record is still found. */
const OUT_OF_ORDER_MAX = 64
const CHECKED_MAX = 10_000

/** `position` is the group's committed offset in the target. */
export async function sourcePosition(copy: Copy, position: number): Promise<SourcePosition> {
  const { source, target } = copy
  const clamped = Math.max(target.start, Math.min(position, target.end))
  for (const count of NEIGHBORS) {
    const [before, after] = await Promise.all([
      recordsBefore(target, clamped, count),
      recordsFrom(target, clamped, count),
    ])
    const matchOf = await matchesIn(source, [...before, ...after])
    const [last, next] = [before.findLast(matchOf), after.find(matchOf)]
    const [read, unread] = [last && matchOf(last), next && matchOf(next)]
    const anchor = unread && (!read || unread.first <= read.first + 1) ? next : last
    if (!anchor) continue
    const matched = Math.min(read ? read.first + 1 : Infinity, unread?.first ?? Infinity)
    const offset = await firstInDoubt(copy, { position: clamped, matched, anchor, isAnchorRead: anchor === last })
    return { offset, repeats: Math.max(0, (read ? read.last + 1 : (unread?.last ?? offset)) - offset), isMatched: true }
  }
  return { offset: source.start, repeats: source.end - source.start, isMatched: source.start === source.end }
}

/**
 * If the source has removed a record, its match can be a later one that equals it. The records between the two are
 * unread, and follow an offset gap. Returns the first record after a gap that the group may not have read.
 */
async function firstInDoubt(
  { source, target }: Copy,
  found: { position: number; matched: number; anchor: SeenRecord; isAnchorRead: boolean },
): Promise<number> {
  const { position, matched, anchor, isAnchorRead } = found
  const ofTimestamp = anchor.timestamp < 0n ? CHECKED_MAX : matched - (await source.search(anchor.timestamp))
  const count = Math.min(CHECKED_MAX, Math.max(0, ofTimestamp) + OUT_OF_ORDER_MAX)
  const records = await recordsBefore(source, matched, count)
  const start = records.length < count ? -1 : (records[0]?.offset ?? 0) - 1
  const followsGap = ({ offset }: SeenRecord, index: number): boolean =>
    offset > (records[index - 1]?.offset ?? start) + 1
  const gap = records.findIndex(followsGap)
  if (gap < 0) return matched
  const [matchOf, [oldest], [newest]] = await Promise.all([
    matchesIn(target, records.slice(gap)),
    target.read(target.start),
    recordsBefore(target, target.end, 1),
  ])
  // The target lacks the records before its start too, which the group need not read.
  const isUncopied = ({ timestamp }: SeenRecord): boolean =>
    timestamp > (oldest?.timestamp ?? 0n) || timestamp >= (newest?.timestamp ?? 0n)
  const isInDoubt = (record: SeenRecord, index: number): boolean => {
    if (isAnchorRead && index === records.length - 1 && followsGap(record, index)) return true
    const match = matchOf(record)
    return match ? match.last >= position : isUncopied(record)
  }
  return records.find((record, index) => index >= gap && isInDoubt(record, index))?.offset ?? matched
}

/** The offset below which the target's records are older than the source's first. Null if the logs do not match. */
export async function firstSharedOffset({ source, target }: Copy): Promise<number | null> {
  const [[last], [first]] = await Promise.all([recordsBefore(target, target.end, 1), source.read(source.start)])
  if (!last) return target.start
  if (!first) return target.end
  if (!(await matchIn(source, last))) return last.timestamp < first.timestamp ? target.end : null
  const [oldest] = await target.read(target.start)
  if (oldest && (await matchIn(source, oldest))) return target.start
  return (await matchIn(target, first))?.first ?? null
}

/** At most `count` records from `offset` on, and below `end`. */
async function recordsFrom(log: PartitionLog, offset: number, count: number, end = log.end): Promise<SeenRecord[]> {
  const found: SeenRecord[] = []
  for (let from = offset; from < end && found.length < count;) {
    const records = await log.read(from)
    for (const record of records) if (record.offset < end) found.push(record)
    from = (records.at(-1)?.offset ?? end) + 1
  }
  return found.slice(0, count)
}

/** The last `count` records below `offset`, or all if there are fewer. */
async function recordsBefore(log: PartitionLog, offset: number, count: number): Promise<SeenRecord[]> {
  let found: SeenRecord[] = []
  for (let distance = count, end = offset; end > log.start && found.length < count; distance *= 4) {
    const start = Math.max(log.start, end - distance)
    found = [...(await recordsFrom(log, start, Infinity, end)), ...found]
    end = start
  }
  return found.slice(-count)
}

const matchIn = async (log: PartitionLog, wanted: SeenRecord): Promise<Match | undefined> =>
  (await matchesIn(log, [wanted]))(wanted)

/** Finds the first and the last offset of equal records. The scan ends with a run of later timestamps. */
async function matchesIn(
  log: PartitionLog,
  wanted: readonly SeenRecord[],
): Promise<(record: SeenRecord) => Match | undefined> {
  const keyOf = ({ timestamp, digest }: SeenRecord): string => `${timestamp} ${digest}`
  const found = new Map<string, Match | undefined>(wanted.map(record => [keyOf(record), undefined]))
  const times = wanted.map(({ timestamp }) => timestamp).sort((a, b) => Number(a - b))
  const [earliest, latest = 0n] = [times[0], times.at(-1)]
  let offset = earliest === undefined ? log.end : earliest < 0n ? log.start : await log.search(earliest)
  for (let later = 0; offset < log.end && later < OUT_OF_ORDER_MAX;) {
    const records = await log.read(offset)
    for (const record of records) {
      const key = keyOf(record)
      later = record.timestamp > latest ? later + 1 : 0
      if (found.has(key)) found.set(key, { first: found.get(key)?.first ?? record.offset, last: record.offset })
    }
    offset = (records.at(-1)?.offset ?? log.end) + 1
  }
  return record => found.get(keyOf(record))
}
