/**
 * Reads the source's group offsets for a final sync. A transaction's commit returns before its marker reaches
 * `__consumer_offsets`, and until then a plain OffsetFetch returns the commit before it. Periodic syncs accept that:
 * with `require_stable`, an open or hanging transaction hides the partition's offset, and the read waits for replication.
 */
import { type Clock, sleep } from '../../../core/async/clock.ts'
import { withDeadline } from '../../../core/async/time-limit.ts'
import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import type { GroupOffset, GroupPartitions, SourceCluster, SourceGroupOffsets } from '../../ports/index.ts'
import { placeText } from './plan-group.ts'

/** How long one read waits for transactions to end. A marker usually follows its commit within milliseconds. */
const WAIT_MS = 500
const POLL_MS = 50
/** Beyond this many pairs of group and partition, a request names only the topics that the group is known to read. */
const PAIRS_MAX = 50_000

export interface StableRead {
  /** The number of partitions of each source topic whose offsets must be final. */
  readonly topics: ReadonlyMap<string, number>
  /** For a failover, which goes on with the plain read if the stable one takes this much longer. */
  readonly timeoutMs?: number | undefined
}

/** The group may have a later commit in this source topic than the one that was read. */
export interface UnstableCommit {
  readonly sourceGroup: string
  readonly sourceTopic: string
  readonly reason: string
}

export interface StableOffsets extends SourceGroupOffsets {
  readonly unstable: readonly UnstableCommit[]
  /** Why a pending commit may have been missed, with the remedy. */
  readonly unverified: string | undefined
}

interface Parts {
  readonly source: SourceCluster
  readonly clock: Clock
  readonly signal: AbortSignal
}

/** A partition with a pending commit keeps the offset of the plain read. */
export async function readStableOffsets(
  parts: Parts,
  groupIds: readonly string[],
  { topics, timeoutMs }: StableRead,
): Promise<StableOffsets> {
  const { source, clock, signal } = parts
  const plain = source.groupOffsets(groupIds, signal)
  // A request for all topics omits a partition whose first commit is pending, so the partitions are named.
  const all = [...topics].map(([topic, count]) => ({ topic, partitions: [...Array(count).keys()] }))
  const partitionCount = all.reduce((sum, { partitions }) => sum + partitions.length, 0)
  const known = groupIds.length * partitionCount <= PAIRS_MAX ? undefined : await plain
  // A group without a commit may read any topic. Thousands of them, as console consumers leave behind, exceed the limit.
  const uncommitted = groupIds.filter(groupId => known && !known.offsets.get(groupId)?.length)
  const omitted = new Set(uncommitted.slice(Math.floor(PAIRS_MAX / partitionCount)))
  const wanted = groupIds
    .filter(groupId => !omitted.has(groupId))
    .map(groupId => ({ groupId, topics: topicsRead(all, known?.offsets.get(groupId)) }))
    .filter(group => group.topics.length > 0)
  const reader = new StableReader(wanted)
  const ended = new AbortController()
  const reading = reader.read({ source, clock, signal: AbortSignal.any([signal, ended.signal]) })
  try {
    const found = await plain
    if (timeoutMs === undefined) await reading
    else await withDeadline(clock, timeoutMs, () => reading).catch(error => reader.fail(error))
    signal.throwIfAborted()
    const result = reader.resultOver(found)
    const named = new Set(wanted.flatMap(group => (group.topics.length === all.length ? group.groupId : [])))
    const partly = groupIds.filter(groupId => all.length > 0 && !named.has(groupId))
    return { ...result, unverified: result.unverified ?? (partly.length > 0 ? tooManyPairs(partly) : undefined) }
  } finally {
    ended.abort()
  }
}

function topicsRead(
  all: GroupPartitions['topics'],
  committed: readonly GroupOffset[] | undefined,
): GroupPartitions['topics'] {
  if (!committed?.length) return all
  const names = new Set(committed.map(({ topic }) => topic))
  return all.filter(({ topic }) => names.has(topic))
}

/** A partition that was stable once needs no further read: that read covers every commit that had returned before. */
class StableReader {
  readonly #stable = new Map<string, GroupOffset[]>()
  /** By group, the partitions that were pending at their last read. */
  readonly #pending = new Map<string, GroupPartitions>()
  readonly #failures = new Map<string, string>()
  readonly #wanted: readonly GroupPartitions[]
  #unread: readonly GroupPartitions[]
  #isUnverified = false

  constructor(wanted: readonly GroupPartitions[]) {
    this.#wanted = wanted
    this.#unread = wanted
  }

  /** Never rejects. */
  async read({ source, clock, signal }: Parts): Promise<void> {
    let untilMs: number | undefined
    try {
      while (this.#unread.length > 0) {
        const found = await source.stableGroupOffsets(this.#unread, signal)
        this.#isUnverified = found === undefined
        if (!found) return
        for (const [groupId, offsets] of found.offsets) {
          this.#stable.set(groupId, [...(this.#stable.get(groupId) ?? []), ...offsets])
          this.#pending.delete(groupId)
        }
        for (const group of found.pending) this.#pending.set(group.groupId, group)
        for (const [groupId, { message }] of found.failures) this.#failures.set(groupId, message)
        this.#unread = found.pending
        untilMs ??= clock.monotonicMs() + WAIT_MS
        if (found.pending.length === 0 || clock.monotonicMs() >= untilMs) return
        await sleep(clock, POLL_MS, signal)
      }
    } catch (error) {
      this.fail(error)
    }
  }

  fail(error: unknown): void {
    for (const { groupId } of this.#unread) this.#failures.set(groupId, messageOf(error))
  }

  resultOver(plain: SourceGroupOffsets): StableOffsets {
    const offsets = new Map(plain.offsets)
    const unstable: UnstableCommit[] = []
    for (const { groupId: sourceGroup, topics } of this.#wanted) {
      const committed = plain.offsets.get(sourceGroup)
      if (!committed) continue
      const newest = [...committed, ...(this.#stable.get(sourceGroup) ?? [])]
      offsets.set(sourceGroup, [...new Map(newest.map(offset => [placeText(offset), offset])).values()])
      const pending = this.#pending.get(sourceGroup)
      const failure = this.#failures.get(sourceGroup)
      for (const { topic, partitions } of pending?.topics ?? [])
        unstable.push({ sourceGroup, sourceTopic: topic, reason: pendingReason(topic, partitions[0] ?? 0) })
      if (pending || failure === undefined) continue
      const reason = `its pending transactional commits at the source are unknown (${failure})`
      for (const { topic } of topicsRead(topics, committed)) unstable.push({ sourceGroup, sourceTopic: topic, reason })
    }
    return { offsets, failures: plain.failures, unstable, unverified: this.#isUnverified ? OLD_SOURCE : undefined }
  }
}

const pendingReason = (topic: string, partition: number): string =>
  `its last commit in ${topic}-${partition} belongs to a transaction that has not ended at the source`

const STOP_EARLIER =
  'Stop exactly-once applications a few seconds before the final offset sync, or they may repeat their last transaction.'

const OLD_SOURCE = `A source before Kafka 2.5 does not report pending transactional commits. ${STOP_EARLIER}`

const tooManyPairs = (groupIds: readonly string[]): string =>
  `The number of groups times the number of partitions exceeds ${PAIRS_MAX.toLocaleString('en-US')}. For ${listed(groupIds)}, a ` +
  `pending transactional commit in a topic without an earlier commit is therefore unknown. ${STOP_EARLIER}`

export const UNSTABLE_REMEDY =
  'Stop the application and wait for its transaction.timeout.ms, abort a hanging transaction in __consumer_offsets ' +
  'with kafka-transactions, or exclude the group'
