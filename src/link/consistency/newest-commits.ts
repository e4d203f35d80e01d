/**
 * Finds out whether the newest commit of each group of a set was transactional. Only its batch in `__consumer_offsets`
 * says so, and compaction keeps that batch for as long as the offset exists. This outlives the searches, so that each
 * reads only what is new.
 */

import { type BatchHeader, isControl, isTransactional } from '../../kafka/protocol/batches/batch-header.ts'
import { scanReads } from '../../kafka/protocol/batches/batch-scan.ts'
import { decodeControlRecord } from '../../kafka/protocol/batches/control-batch.ts'
import { recordsIn } from '../../kafka/protocol/batches/records-of.ts'
import { OffsetCommitKey } from '../../kafka/protocol/coordinator-records/group-01-offset-commit.ts'
import { decodeRecordKey } from '../../kafka/protocol/coordinator-records/registry.ts'
import type { CutRecord } from '../state/records/cut-record.ts'

interface Commit {
  readonly at: number
  /** Undefined for a commit outside a transaction, and empty if only a stored cut vouches for it. */
  readonly producerId: string | undefined
  readonly producerEpoch?: number
  /** True if its marker has a later epoch. */
  readonly isVersion2?: boolean
}

/** Ever longer ends of a partition are read, until the commits are found. A scan that times out continues at `next`. */
interface Scan {
  readonly from: number
  next: number
  /** The partition's end offset at the last call. */
  end: number
  readonly groups: readonly string[]
  readonly newest: Map<string, Commit>
  /** The commits of open transactions, by producer and group. They count only with a commit marker. */
  readonly open: Map<string, Map<string, Commit>>
}

export interface OffsetsLog {
  readonly partition: number
  readonly startOffset: number
  readonly endOffset: number
  read(offset: number): Promise<Buffer>
}

const FIRST_WINDOW = 1000
const WINDOW_GROWTH = 8
/** After a longer interruption, a search from the end is probably quicker than reading all that is new. */
const UNREAD_MAX = 100_000
/** The record types of offset commits. Both have the same key. */
const COMMIT_TYPE_MAX = 1

/** Undefined for a tombstone, and for a record that is no offset commit. */
export const commitKeyOf = ({ key, value }: Record<'key' | 'value', Buffer | null>) =>
  key && value && key.readUInt16BE(0) <= COMMIT_TYPE_MAX ? decodeRecordKey(OffsetCommitKey, key) : undefined

const scanOf = (groups: readonly string[], from: number, end: number): Scan => ({
  from,
  next: from,
  end,
  groups,
  newest: new Map(),
  open: new Map(),
})

export class NewestCommits {
  readonly #scans = new Map<number, Scan>()

  /** A cut is stored only while the newest commits below its ends are transactional. */
  resume({ others, offsetsEnds, groups }: CutRecord): void {
    for (const { partition, offset } of others ? offsetsEnds : []) {
      if ((this.#scans.get(partition)?.end ?? -1) >= offset) continue
      const newest = new Map(groups.map(({ group }) => [group, { at: -1, producerId: '' }]))
      this.#scans.set(partition, { ...scanOf([...newest.keys()], offset, offset), newest })
    }
  }

  /** Resolves to the newest commits of these groups. A group without a commit in the log has no entry. */
  async find(log: OffsetsLog, groups: readonly string[]): Promise<ReadonlyMap<string, Commit>> {
    const { partition, startOffset, endOffset } = log
    const known = this.#scans.get(partition)
    const isUsable = known && known.next >= startOffset && known.end <= endOffset && known.end >= endOffset - UNREAD_MAX
    let scan =
      isUsable && groups.every(group => known.groups.includes(group)) ? known : scanOf(groups, endOffset, endOffset)
    for (;;) {
      this.#scans.set(partition, scan)
      await readOn(log, scan)
      const { from, newest } = scan
      if (from <= startOffset || groups.every(group => newest.has(group))) return newest
      const window = Math.max(FIRST_WINDOW, WINDOW_GROWTH * (endOffset - from))
      scan = scanOf(groups, Math.max(startOffset, endOffset - window), endOffset)
    }
  }
}

async function readOn({ read, endOffset: to }: OffsetsLog, scan: Scan): Promise<void> {
  scan.end = to
  for await (const { buffer, headers, nextOffset } of scanReads({
    from: scan.next,
    to,
    read,
    emptyRead: 'no-more-batches',
  })) {
    for (const header of headers) note(scan, buffer, header)
    scan.next = Math.min(nextOffset, to)
  }
}

function note({ groups, newest, open }: Scan, buffer: Buffer, header: BatchHeader): void {
  const producerId = String(header.producerId)
  const { producerEpoch } = header
  if (isControl(header)) {
    const committed = decodeControlRecord(buffer, header)?.type === 'commit' ? open.get(producerId) : undefined
    for (const [group, commit] of committed ?? [])
      if (commit.at > (newest.get(group)?.at ?? -1))
        newest.set(group, { ...commit, isVersion2: producerEpoch !== commit.producerEpoch })
    open.delete(producerId)
    return
  }
  for (const record of recordsIn(buffer, header)) {
    const group = commitKeyOf(record)?.group
    if (group === undefined || !groups.includes(group)) continue
    const at = record.offset
    if (isTransactional(header))
      open.set(producerId, (open.get(producerId) ?? new Map()).set(group, { at, producerId, producerEpoch }))
    else newest.set(group, { at, producerId: undefined })
  }
}
