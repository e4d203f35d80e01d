/**
 * Notices a group's first commit in a partition. A failover to an earlier recovery point returns such a group to the log
 * start offset. That needs proof that it had no commit, or an established group could repeat days of work.
 */
import { isSelectedFor, type NameFilter } from '../../config/name-filters.ts'
import type { SourceGroupOffsets } from '../../ports/index.ts'
import { placeText } from './plan-group.ts'

export interface GroupsRead extends SourceGroupOffsets {
  readonly filters: readonly NameFilter[]
  /** False if a group may be missing from the source's list. */
  readonly isListComplete: boolean
  readonly timeMs: number
}

export class FirstCommits {
  #last: GroupsRead | undefined
  /** By source group and place: the last read without a commit there. */
  readonly #absentMs = new Map<string, Map<string, number>>()

  /** Takes every read of a sync. A promote or a failover writes only some topics, so a finding outlasts its read. */
  observe(read: GroupsRead): void {
    const last = this.#last
    this.#last = read
    for (const group of this.#absentMs.keys()) if (!read.offsets.has(group)) this.#absentMs.delete(group)
    if (!last) return
    for (const [group, offsets] of read.offsets) {
      const before = last.offsets.get(group) ?? (hasNoOffsets(last, group) ? [] : undefined)
      if (!before) continue
      const known = new Set(before.map(placeText))
      for (const place of offsets.map(placeText).filter(each => !known.has(each)))
        this.#absentMs.set(group, (this.#absentMs.get(group) ?? new Map<string, number>()).set(place, last.timeMs))
    }
  }

  /** When the group was last seen without a commit in this partition of the source. */
  absentMs(group: string, place: { readonly topic: string; readonly partition: number }): number | undefined {
    return this.#absentMs.get(group)?.get(placeText(place))
  }
}

const hasNoOffsets = ({ isListComplete, failures, filters }: GroupsRead, group: string): boolean =>
  isListComplete && !failures.has(group) && isSelectedFor(filters, group, 'LOCAL_MIRROR')
