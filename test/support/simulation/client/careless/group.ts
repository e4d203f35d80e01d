/** A consumer group or share group that resumes from its committed offsets at each poll, and otherwise from `latest`. */
import assert from 'node:assert/strict'
import { ErrorCode, errorName } from '../../../../../src/kafka/protocol/errors.ts'
import { OffsetCommitApi } from '../../../../../src/kafka/protocol/messages/08-offset-commit.ts'
import { OffsetFetchApi } from '../../../../../src/kafka/protocol/messages/09-offset-fetch.ts'
import type { Copy } from '../failback/copy.ts'

export interface GroupKind {
  readonly name: string
  readonly pollMs: number
  readonly isShare?: true
  /** It reads east's copy, and does not move with the producers. */
  readonly isResident?: true
}

export class Group {
  readonly kind: GroupKind
  readonly processed = new Set<string>()
  polledMs = 0
  /** The partitions, by topic id, in which it has ever had an offset. */
  readonly #known = new Set<string>()
  /** Its own last commit in each of them. */
  readonly #commits = new Map<string, number>()

  constructor(kind: GroupKind) {
    this.kind = kind
  }

  async hasEverHadOffset(copy: Copy, partition: number): Promise<boolean> {
    const place = `${copy.topicId}-${partition}`
    if (!this.#known.has(place) && ((await this.#committed(copy, partition)) ?? -1) >= 0) this.#known.add(place)
    return this.#known.has(place)
  }

  /**
   * Reads the committed records of a partition, apart from the last `left`. Resolves to a description of a reset.
   * Without `mayStall`, it leaves no record twice, because retention would overtake it even without Lockstep.
   */
  async poll(copy: Copy, partition: number, left: number, mayStall: boolean): Promise<string | undefined> {
    const { start, end, records, open } = await copy.contents(partition)
    const stable = Math.min(end, ...open)
    const committed = await this.#committed(copy, partition)
    if (committed === undefined) return undefined
    const isReset = committed < start || committed > end
    // Retention can also overtake it during an outage of its coordinator. The laws then judge only the deleted records.
    const isOvertaken = !mayStall && this.#commits.get(`${copy.topicId}-${partition}`) === committed
    // A share partition moves up to the log start offset.
    const reset = (this.kind.isShare || isOvertaken) && committed >= 0 && committed < start ? start : stable
    const from = isReset ? reset : committed
    const to = Math.max(from, mayStall || stable - left > from ? stable - left : stable)
    for (const [offset, text] of records) if (offset >= from && offset < to) this.processed.add(text)
    if (to !== committed) await this.commit(copy, partition, to)
    if (!isReset) return undefined
    return `${this.kind.name} finds offset ${committed} at ${copy}-${partition} (${start} to ${end}), and resets`
  }

  async commit({ site, name, topicId }: Copy, partitionIndex: number, offset: number): Promise<void> {
    this.#commits.set(`${topicId}-${partitionIndex}`, offset)
    const { node } = site.broker
    const groupId = this.kind.name
    if (this.kind.isShare) {
      await node.groups.shares.alterOffsets(groupId, [
        { topicName: name, partitions: [{ partitionIndex, startOffset: offset }] },
      ])
      return
    }
    const committedLeaderEpoch = node.partition(name, partitionIndex).leaderEpoch
    const committed = { partitionIndex, committedOffset: BigInt(offset), committedLeaderEpoch, committedMetadata: '' }
    const request = {
      groupId,
      generationIdOrMemberEpoch: -1,
      memberId: '',
      topics: [{ name, partitions: [committed] }],
    }
    const response = await node.call(OffsetCommitApi, request, { version: 8 })
    const { errorCode = -1 } = response?.topics[0]?.partitions[0] ?? {}
    assert(errorCode === ErrorCode.NONE, `${site.name} refuses a commit of ${groupId} with ${errorName(errorCode)}`)
  }

  /** -1 if the group has no offset, and undefined after an error. */
  async #committed({ site, name }: Copy, partition: number): Promise<number | undefined> {
    const { node } = site.broker
    const groupId = this.kind.name
    if (this.kind.isShare) {
      const { topics } = await node.groups.shares.describeOffsets(groupId, [
        { topicName: name, partitions: [partition] },
      ])
      const found = topics[0]?.partitions[0]
      return found?.errorCode === ErrorCode.NONE ? found.startOffset : undefined
    }
    const request = { groupId, topics: [{ name, partitionIndexes: [partition] }] }
    const response = await node.call(OffsetFetchApi, request, { version: 7 })
    const found = response?.errorCode === ErrorCode.NONE ? response.topics[0]?.partitions[0] : undefined
    return found?.errorCode === ErrorCode.NONE ? Number(found.committedOffset) : undefined
  }
}
