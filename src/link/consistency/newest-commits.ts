/**
 * Finds out whether the newest commit of each group of a set was transactional. Only its batch in `__consumer_offsets`
 * says so, and compaction keeps that batch for as long as the offset exists. This outlives the searches, so that each
 * reads only what is new.
 */

import { isControl, isTransactional } from '../../kafka/protocol/batches/batch-header.ts'
import { scanReads } from '../../kafka/protocol/batches/batch-scan.ts'
import { recordsIn } from '../../kafka/protocol/batches/records-of.ts'
import { OffsetCommitKey } from '../../kafka/protocol/coordinator-records/group-01-offset-commit.ts'
import { decodeRecordKey } from '../../kafka/protocol/coordinator-records/registry.ts'
import type { CutRecord } from '../state/records/cut-record.ts'

/** A partition is read from its end in growing windows, until the commits are found. */
interface ScannedRange {
  from: number
  to: number
  /** The window below `from`, and how far it was read. A scan that times out continues there. */
  window: { readonly from: number; next: number } | undefined
  /** `producerId` is undefined for a commit outside a transaction, and empty if only a stored cut vouches for it. */
  readonly newest: Map<string, { readonly at: number; readonly producerId: string | undefined }>
  readonly groups: readonly string[]
}

export interface OffsetsLog {
  readonly partition: number
  readonly startOffset: number
  readonly endOffset: number
  read(offset: number): Promise<Buffer>
}

const FIRST_WINDOW = 1000
/** After a longer interruption, a search from the end is probably quicker than reading all that is new. */
const UNREAD_MAX = 100_000
/** The record types of offset commits. Both have the same key. */
const COMMIT_TYPE_MAX = 1

/** Undefined for a tombstone, and for a record that is no offset commit. */
export const commitKeyOf = ({ key, value }: Record<'key' | 'value', Buffer | null>) =>
  key && value && key.readUInt16BE(0) <= COMMIT_TYPE_MAX ? decodeRecordKey(OffsetCommitKey, key) : undefined

export class NewestCommits {
  readonly #ranges = new Map<number, ScannedRange>()

  /** A cut is stored only while the newest commits below its ends are transactional. */
  resume({ others, offsetsEnds, groups }: CutRecord): void {
    for (const { partition, offset } of others ? offsetsEnds : []) {
      if ((this.#ranges.get(partition)?.to ?? -1) >= offset) continue
      const newest = new Map(groups.map(({ group }) => [group, { at: -1, producerId: '' }]))
      this.#ranges.set(partition, { from: 0, to: offset, window: undefined, newest, groups: [...newest.keys()] })
    }
  }

  /** Resolves to the newest commits of these groups. A group without a commit in the log has no entry. */
  async find(log: OffsetsLog, groups: readonly string[]): Promise<ScannedRange['newest']> {
    const { partition, startOffset, endOffset } = log
    const known = this.#ranges.get(partition)
    const isUsable = known && known.to <= endOffset && known.to >= Math.max(startOffset, endOffset - UNREAD_MAX)
    const range =
      isUsable && groups.every(group => known.groups.includes(group))
        ? known
        : { from: endOffset, to: endOffset, window: undefined, newest: new Map(), groups }
    this.#ranges.set(partition, range)
    for await (const next of scan(log, range, range.to, endOffset)) range.to = Math.min(next, endOffset)
    // The rest of a window can have a newer commit than its beginning.
    while (range.window || (range.from > startOffset && groups.some(group => !range.newest.has(group)))) {
      const from = Math.max(startOffset, range.from - Math.max(FIRST_WINDOW, range.to - range.from))
      const window = range.window ?? { from, next: from }
      range.window = window
      for await (const next of scan(log, range, Math.max(startOffset, window.next), range.from)) window.next = next
      range.from = window.from
      range.window = undefined
    }
    return range.newest
  }
}

/** Notes the commits between two offsets, and yields the offset after each read. */
async function* scan(
  { read }: OffsetsLog,
  { groups, newest }: ScannedRange,
  from: number,
  to: number,
): AsyncGenerator<number> {
  for await (const { buffer, headers, nextOffset } of scanReads({ from, to, read, emptyRead: 'no-more-batches' })) {
    for (const header of headers.filter(each => !isControl(each)))
      for (const record of recordsIn(buffer, header)) {
        const group = commitKeyOf(record)?.group
        if (group !== undefined && groups.includes(group) && record.offset > (newest.get(group)?.at ?? -1))
          newest.set(group, {
            at: record.offset,
            producerId: isTransactional(header) ? String(header.producerId) : undefined,
          })
      }
    yield nextOffset
  }
}
