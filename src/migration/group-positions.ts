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
  /** The most offsets that the group reads again. Null if that is unknown. */
  readonly repeats: number | null
}

/** `position` is the group's committed offset in the target. */
export async function sourcePosition({ source, target }: Copy, position: number): Promise<SourcePosition> {
  const clamped = Math.max(target.start, Math.min(position, target.end))
  const [last, [next]] = await Promise.all([recordBefore(target, clamped), target.read(clamped)])
  const [read, unread] = await Promise.all([last && matchesOf(source, last), next && matchesOf(source, next)])
  if (!read && !unread) return { offset: source.start, repeats: source.start === source.end ? 0 : null }
  const offset = Math.min(read ? read.first + 1 : Infinity, unread?.first ?? Infinity)
  return { offset, repeats: Math.max(0, (read ? read.last + 1 : (unread?.last ?? offset)) - offset) }
}

/** The offset below which the target's records are older than the source's first. Null if the logs do not match. */
export async function firstSharedOffset({ source, target }: Copy): Promise<number | null> {
  const [last, [first]] = await Promise.all([recordBefore(target, target.end), source.read(source.start)])
  if (!last) return target.start
  if (!first) return target.end
  if (!(await matchesOf(source, last))) return last.timestamp < first.timestamp ? target.end : null
  const [oldest] = await target.read(target.start)
  if (oldest && (await matchesOf(source, oldest))) return target.start
  return (await matchesOf(target, first))?.first ?? null
}

async function recordBefore(log: PartitionLog, offset: number): Promise<SeenRecord | undefined> {
  for (let distance = 1, end = offset; end > log.start; distance *= 4) {
    const start = Math.max(log.start, end - distance)
    let found: SeenRecord | undefined
    for (let records = await log.read(start); (records[0]?.offset ?? end) < end; ) {
      found = records.findLast(record => record.offset < end)
      records = found && found === records.at(-1) ? await log.read(found.offset + 1) : []
    }
    if (found) return found
    end = start
  }
  return undefined
}

/** The first and the last offset of equal records. The scan ends with a read that has only later timestamps. */
async function matchesOf(log: PartitionLog, wanted: SeenRecord): Promise<{ first: number; last: number } | undefined> {
  let found: { first: number; last: number } | undefined
  let offset = wanted.timestamp < 0n ? log.start : await log.search(wanted.timestamp)
  for (;;) {
    const records = await log.read(offset)
    for (const { offset: at, timestamp, digest } of records)
      if (timestamp === wanted.timestamp && digest === wanted.digest) found = { first: found?.first ?? at, last: at }
    const last = records.at(-1)
    if (!last || records.every(({ timestamp }) => timestamp > wanted.timestamp)) return found
    offset = last.offset + 1
  }
}
