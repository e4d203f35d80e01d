/**
 * Notices a group's first commit in a partition. A failover to an earlier recovery point returns such a group to the
 * first record within the rewind limit. That needs proof that it had no commit, or an established group could repeat days of work.
 */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { isRepartitionTopic } from '../../../core/vocabulary/repartition-topics.ts'
import { isSelectedFor, type NameFilter } from '../../config/name-filters.ts'
import type { GroupOffset, OffsetSpec, SourceCluster, SourceGroupOffsets } from '../../ports/index.ts'
import { placeText } from './plan-group.ts'

export interface GroupsRead extends SourceGroupOffsets {
  readonly filters: readonly NameFilter[]
  /** False if a group may be missing from the source's list. */
  readonly isListComplete: boolean
  readonly timeMs: number
}

export interface Absence {
  /** The last read without a commit. */
  readonly absentMs: number
  /** The first record that was within the rewind limit then, or 0 if the source had no older one. */
  readonly boundOffset: number
}

interface BoundQuery {
  readonly rewindMaxMs: number
  isMirrored(topic: string): boolean
  /** A group of a consistency set commits only in transactions, so no reset has placed it among old records. */
  isInSet(group: string): boolean
  readonly signal: AbortSignal
}

interface Found extends Absence {
  readonly group: string
  readonly commit: GroupOffset
  boundOffset: number
}

export class FirstCommits {
  #last: GroupsRead | undefined
  /** By source group and place. */
  readonly #found = new Map<string, Map<string, Found>>()
  #unbounded: Found[] = []

  /** Takes every read of a sync. A promote or a failover writes only some topics, so a finding outlasts its read. */
  observe(read: GroupsRead): void {
    const last = this.#last
    this.#last = read
    for (const group of this.#found.keys()) if (!read.offsets.has(group)) this.#found.delete(group)
    if (!last) return
    for (const [group, offsets] of read.offsets) {
      const before = last.offsets.get(group) ?? (hasNoOffsets(last, group) ? [] : undefined)
      if (!before) continue
      const known = new Set(before.map(placeText))
      for (const commit of offsets.filter(each => !known.has(placeText(each)))) {
        const found = { group, commit, absentMs: last.timeMs, boundOffset: 0 }
        this.#found.set(group, (this.#found.get(group) ?? new Map<string, Found>()).set(placeText(commit), found))
        this.#unbounded.push(found)
      }
    }
  }

  /**
   * Searches the source for the new findings, because a failover cannot. Without a result, the group may return to the log
   * start offset. Kafka Streams dates repartitioned records by event time, and deletes them once they are processed.
   */
  async bound(source: SourceCluster, { rewindMaxMs, isMirrored, isInSet, signal }: BoundQuery): Promise<void> {
    const due = this.#unbounded
      .splice(0)
      .filter(({ commit }) => rewindMaxMs > 0 && isMirrored(commit.topic) && !isRepartitionTopic(commit.topic))
    await mapAll(due, async found => {
      const { topic, partition, offset } = found.commit
      const offsetAt = async (spec: OffsetSpec) =>
        (await source.listOffsets(topic, [partition], { spec, isolation: 'read_uncommitted', signal })).get(partition)
      const timestampMs = BigInt(Math.max(0, Math.floor(found.absentMs - rewindMaxMs)))
      const [first = 0, recent = 0] = await Promise.all([offsetAt('earliest'), offsetAt({ timestampMs })]).catch(
        () => [],
      )
      const readsOldRecords = offset < recent && isInSet(found.group)
      if (recent > first && !readsOldRecords) found.boundOffset = Math.min(recent, offset)
    })
  }

  /** Undefined unless the group was seen without a commit in this partition of the source. */
  absence(group: string, place: { readonly topic: string; readonly partition: number }): Absence | undefined {
    return this.#found.get(group)?.get(placeText(place))
  }
}

const hasNoOffsets = ({ isListComplete, failures, filters }: GroupsRead, group: string): boolean =>
  isListComplete && !failures.has(group) && isSelectedFor(filters, group, 'LOCAL_MIRROR')
