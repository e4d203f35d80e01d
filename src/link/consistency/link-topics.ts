/**
 * Follows the topics of a link for its consistency sets, because an application can have output that its set does not
 * list. It reads their ends at the source after each cut's transactions have ended, and notes when the mirrors have
 * those records and who has written them. All sets of the link share the readings.
 */
import { isDeepStrictEqual } from 'node:util'
import { mapAll } from '../../core/async/bounded-work.ts'
import { withDeadline, within } from '../../core/async/time-limit.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { PartitionEnd, TopicEnds } from '../../core/vocabulary/cluster-metadata.ts'
import { type ConsistencySet, selectsTopic, setsOf } from '../config/consistency-configs.ts'
import { isSameTopicId } from '../mirror/partition/topic-identity.ts'
import type { OpenTransaction, ReadableLog, SourceCluster } from '../ports/index.ts'
import { isEstablished, isFollowing } from '../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import type { EngineParts } from '../tasks/engine-parts.ts'
import type { GroupSyncStates } from '../tasks/groups/group-sync-states.ts'
import { replicatedEnd } from '../tasks/groups/plan-group.ts'
import { findIdle, ROUND_AGE_MS_MIN } from '../tasks/recovery/idle-transactions.ts'
import { MirroredOffsets, type ReportOf, stableEnd } from '../tasks/recovery/mirrored-offsets.ts'
import { isDeleted } from '../tasks/recovery/source-ends.ts'
import { type SelectedTopics, UNLISTED_NAME } from '../tasks/recovery/unmirrored-topics.ts'
import { listingPauseMs } from './source-reader.ts'

type Parts = Pick<EngineParts, 'desired' | 'destination' | 'clock'>

export interface LinkWithTopics {
  readonly linkId: Uuid
  readonly groupStates: Pick<GroupSyncStates, 'points'>
  readonly reportOf: ReportOf
  readonly selectedTopics: SelectedTopics
}

interface Query {
  readonly source: SourceCluster
  readonly signal: AbortSignal
}

interface Reading {
  readonly number: number
  /** On the clock of the readings. */
  readonly atMs: number
  /** Undefined if they could not be read. */
  readonly ends: readonly PartitionEnd[] | undefined
  /** The transactions that were open at these ends, and not being committed. The keys are those of `idleKey`. */
  readonly idle: Set<string>
}

const idleKey = (partition: number, producerId: bigint): string => `${partition} ${producerId}`

/** The transactions that were open when a log ended at `end`. */
interface OpenAt {
  readonly end: number
  readonly open: readonly OpenTransaction[]
}

interface LogTransactions {
  /** No transaction is open below it. */
  readonly stableEnd: number
  /** A marker that only the leader has may be lost, so the open transactions count only at a replicated end. */
  readonly replicated?: OpenAt | undefined
  /** It replaces `replicated` once the followers have reached its end. */
  readonly next?: OpenAt
}

function transactionsIn(log: ReadableLog, before: LogTransactions | undefined): LogTransactions {
  const state = log.state()
  const now = { end: state.logEndOffset, open: log.openTransactions() }
  const known = [before?.replicated, before?.next, now].filter(each => each !== undefined)
  return {
    stableEnd: stableEnd(log),
    replicated: known.findLast(({ end }) => end <= replicatedEnd(state)),
    next: known.find(({ end }) => end > replicatedEnd(state) && end <= now.end) ?? now,
  }
}

/** A source topic that the link mirrors or selects. */
export class LinkTopic {
  readonly name: string
  /** Undefined if the topic has no mirror, or was recreated. */
  record: MirrorRecord | undefined
  /** The newest reading whose records the mirror has. */
  mirroredTo = 0
  /** The later readings, the oldest first. */
  pending: Reading[] = []
  newest: Reading | undefined
  /** No cut waits for a late topic. The source is asked for its producers instead. */
  isLate = false
  /** The source's producers after a reading, for a late topic or a match. They are undefined if the source keeps failing to describe them. */
  described: { readonly after: Reading; readonly producers: ReadonlySet<bigint> | undefined } | undefined
  failingSinceMs: number | undefined
  /** The producers in the mirror's logs. Index = partition. */
  readonly producers: (readonly bigint[])[] = []
  /** True once one of those has had the id of a set's producer. The source is then asked for its producers too. */
  hasMatch = false
  /** Those that are not the source's. A restored log also has producers of this cluster, which issues the same ids. */
  foreign: ReadonlySet<bigint> = new Set()
  /** Index = partition. */
  readonly logs: LogTransactions[] = []

  constructor(name: string) {
    this.name = name
  }

  /** The newest reading for which no cut has to wait. */
  get passed(): number {
    return Math.max(this.mirroredTo, this.isLate ? (this.described?.after.number ?? 0) : 0)
  }
}

/** How long a cut waits for a topic outside its set. */
export const LATE_MS = 10_000
const READ_MS = 5000
const PENDING_MAX = 24

export class LinkTopics {
  /** The last complete reading, and the highest serial of a mirror at its beginning. */
  last = { number: 0, lastSerial: 0 }
  readonly #parts: Parts
  readonly #link: LinkWithTopics
  readonly #mirrored: MirroredOffsets
  #topics = new Map<string, LinkTopic>()
  #begun = 0
  #requested = 0
  #reading: Promise<void> | undefined
  #checking: Promise<void> | undefined
  #begunMs = Number.NEGATIVE_INFINITY
  #pauseMs = 0
  /** The partitions in the last reading's listing of the source's topics. */
  #listed = 0
  #timeoutMs = READ_MS
  /** It advances only with the readings, so that the loss of the source makes no topic late. */
  #clockMs = 0

  constructor(parts: Parts, link: LinkWithTopics) {
    this.#parts = parts
    this.#link = link
    this.#mirrored = new MirroredOffsets(parts, link.reportOf, { readEnd: (...of) => this.#readLog(...of) })
  }

  /** The number of the first reading that has not begun. */
  get next(): number {
    return this.#begun + 1
  }

  outside(set: ConsistencySet): LinkTopic[] {
    return [...this.#topics.values()].filter(({ name }) => !selectsTopic(set, name))
  }

  /** Returns the number of a reading that begins after this call. `tookMs` is how long the set's own readings took. */
  request(source: SourceCluster, stop: AbortSignal, tookMs: number): number {
    this.#requested = this.next
    this.#timeoutMs = Math.max(READ_MS, 2 * tookMs)
    this.#readIfDue(source, stop)
    return this.#requested
  }

  /** Begins a requested reading, and compares the mirrors with the earlier ones. Never rejects. */
  async check(source: SourceCluster, stop: AbortSignal, waitMs: number): Promise<void> {
    this.#readIfDue(source, stop)
    const lacking = [...this.#topics.values()].filter(({ pending }) => pending.length > 0)
    if (lacking.length === 0) return
    const { clock } = this.#parts
    this.#checking ??= within(
      mapAll(lacking, topic => this.#check(topic)),
      clock,
      READ_MS,
    )
      .catch(() => {})
      .then(() => {
        this.#checking = undefined
      })
    await within(this.#checking, clock, waitMs).catch(() => {})
  }

  /** Notes the producers of the records that have arrived since the last reading. Never rejects. */
  async readProducers(): Promise<void> {
    const records = this.#mirrors().filter(isEstablished)
    for (const { sourceTopic: name } of records)
      if (!this.#topics.has(name)) this.#topics.set(name, new LinkTopic(name))
    await mapAll(records, record =>
      mapAll([...record.startOffsets.keys()], partition => this.#readLog(record, partition, Infinity).catch(() => 0)),
    )
  }

  #isOutsideASet(name: string): boolean {
    return setsOf(this.#parts.desired.link(this.#link.linkId)?.configs).some(set => !selectsTopic(set, name))
  }

  #mirrors(): MirrorRecord[] {
    return this.#link.groupStates.points.members().filter(({ sourceTopic }) => this.#isOutsideASet(sourceTopic))
  }

  #readIfDue(source: SourceCluster, stop: AbortSignal): void {
    const sinceMs = this.#parts.clock.monotonicMs() - this.#begunMs
    if (this.#reading || this.#requested <= this.#begun || sinceMs < this.#pauseMs) return
    this.#begunMs = this.#parts.clock.monotonicMs()
    this.#clockMs += Math.min(sinceMs, LATE_MS / 4)
    this.#reading = this.#read({ source, signal: stop }).finally(() => {
      this.#reading = undefined
    })
  }

  /** Never rejects. */
  async #read(query: Query): Promise<void> {
    const begun = { number: ++this.#begun, lastSerial: this.#parts.desired.lastSerial }
    const mirrors = this.#mirrors()
    const records = new Map(mirrors.map(record => [record.sourceTopic, record]))
    this.#listed = 0
    const found = await this.#readEnds([...records.keys()], query)
    const topics = [...found].map(([name, read]) => {
      const topic = this.#topics.get(name) ?? new LinkTopic(name)
      const record = records.get(name)
      topic.record = record && (!read || isSameTopicId(read.topicId, record.sourceTopicId)) ? record : undefined
      topic.newest = { number: begun.number, atMs: this.#clockMs, ends: read?.ends, idle: new Set() }
      topic.pending = [...topic.pending.slice(0, PENDING_MAX), topic.newest]
      this.#compare(topic)
      const waitMs = record && !isFollowing(record) ? 1 : LATE_MS
      topic.isLate ||= this.#clockMs - (topic.pending[0]?.atMs ?? Infinity) >= waitMs
      return topic
    })
    this.#topics = new Map(topics.map(topic => [topic.name, topic]))
    this.#mirrored.keepOnly(new Set(mirrors.map(({ topicId }) => topicId)))
    const partitions = found.values().reduce((sum, read) => sum + (read?.ends.length ?? 0), 0)
    this.#pauseMs = listingPauseMs(Math.max(partitions, this.#listed))
    this.last = begun
    const doubtful = topics.filter(({ isLate, hasMatch }) => isLate || hasMatch)
    const waiting = topics.filter(({ pending }) => pending.length > 1)
    await Promise.allSettled([
      this.#describe(doubtful, query),
      ...waiting.map(topic => this.#passIdleTransactions(topic, query)),
    ])
  }

  /** Also reads the topics that auto-create selects. A deleted topic has no entry, and an unread one has no value. */
  async #readEnds(
    names: readonly string[],
    { source, signal: stop }: Query,
  ): Promise<Map<string, TopicEnds | undefined>> {
    const found = new Map<string, TopicEnds | undefined>([[UNLISTED_NAME, undefined]])
    const mirrored = new Set(this.#parts.desired.mirrorsOf(this.#link.linkId).map(({ sourceTopic }) => sourceTopic))
    const readAll = async (signal: AbortSignal): Promise<void> => {
      const read = async (name: string): Promise<void> => {
        found.set(name, undefined)
        try {
          found.set(name, await source.topicEnds(name, { includesUnreplicated: true, signal }))
        } catch (error) {
          if (await isDeleted(name, { source, signal }, error).catch(() => false)) found.delete(name)
        }
      }
      const readSelected = async (): Promise<void> => {
        const onListed = (partitions: number): void => {
          this.#listed = partitions
        }
        const selected = (await this.#link.selectedTopics(mirrored, { source, signal, onListed })) ?? []
        found.delete(UNLISTED_NAME)
        await Promise.all(selected.filter(name => this.#isOutsideASet(name)).map(read))
      }
      await Promise.allSettled([...names.map(read), readSelected()])
    }
    await withDeadline(this.#parts.clock, this.#timeoutMs, readAll, stop).catch(() => {})
    return found
  }

  async #describe(topics: readonly LinkTopic[], { source, signal: stop }: Query): Promise<void> {
    if (topics.length === 0) return
    const found = new Map<LinkTopic, ReadonlySet<bigint>>()
    const describeAll = (signal: AbortSignal) =>
      Promise.allSettled(
        topics.map(async topic => {
          const { producers, after } = topic.described ?? {}
          const ends = topic.newest?.ends
          if (!ends) return
          const mirrored = topic.producers.flat()
          const isKnown =
            producers &&
            isDeepStrictEqual(ends, after?.ends) &&
            mirrored.every(id => producers.has(id) || topic.foreign.has(id))
          const atSource = isKnown ? producers : new Set(await source.transactionalProducers(topic.name, signal))
          topic.foreign = new Set(mirrored.filter(id => !atSource.has(id)))
          found.set(topic, atSource)
        }),
      )
    await withDeadline(this.#parts.clock, this.#timeoutMs, describeAll, stop).catch(() => {})
    for (const topic of topics) {
      const [after, producers] = [topic.newest, found.get(topic)]
      topic.failingSinceMs = producers ? undefined : (topic.failingSinceMs ?? this.#clockMs)
      // A source that is just being lost fails too, and its last checked cut must then stay.
      if (after && this.#clockMs - (topic.failingSinceMs ?? -Infinity) >= LATE_MS)
        topic.described = { after, producers }
    }
  }

  async #check(topic: LinkTopic): Promise<void> {
    if (topic.record)
      await this.#mirrored.refresh(
        topic.record,
        topic.pending.flatMap(({ ends }) => (ends ? [ends] : [])),
      )
    this.#compare(topic)
  }

  /** Kafka acknowledges a commit before it writes the markers, so only the source knows that a transaction has no output of a cut. */
  async #passIdleTransactions(topic: LinkTopic, query: Query): Promise<void> {
    const olderThan = (ageMs: number): Reading[] => topic.pending.filter(({ atMs }) => this.#clockMs - atMs >= ageMs)
    const fetched = olderThan(ROUND_AGE_MS_MIN).findLast(reading => this.#hasFetched(topic, reading))
    const partitions = (fetched?.ends ?? []).flatMap(({ offset }, partition) =>
      offset > (topic.logs[partition]?.stableEnd ?? offset) ? partition : [],
    )
    if (partitions.length === 0) return
    const find = (signal: AbortSignal) => findIdle(topic.name, partitions, { ...query, signal })
    const { transactions, ageMsMin } = await withDeadline(this.#parts.clock, this.#timeoutMs, find, query.signal)
    // Each transaction counts on its own. Among many producers, one has always just ended its transaction.
    for (const { partition, producerId, startOffset, state } of transactions)
      for (const { ends, idle } of olderThan(state === undefined ? ageMsMin : ROUND_AGE_MS_MIN))
        if (startOffset < (ends?.[partition]?.offset ?? 0)) idle.add(idleKey(partition, producerId))
  }

  #hasFetched({ record }: LinkTopic, { ends }: Reading): boolean {
    if (!ends) return false
    return record ? this.#mirrored.contains(record, ends) : ends.every(({ offset }) => offset === 0)
  }

  #compare(topic: LinkTopic): void {
    const { pending, logs } = topic
    const fetched = pending.findLast(reading => this.#hasFetched(topic, reading))
    if (!fetched) return
    const hasMarkers = ({ ends, idle }: Reading): boolean | undefined =>
      ends?.every(({ offset }, partition) => {
        const log = logs[partition]
        if (!log || offset <= log.stableEnd) return true
        if (!log.replicated || offset > log.replicated.end) return false
        const open = log.replicated.open.filter(({ firstOffset }) => firstOffset < offset)
        return open.length > 0 && open.every(({ producerId }) => idle.has(idleKey(partition, producerId)))
      })
    const reached = pending.findLast(reading => reading.number <= fetched.number && hasMarkers(reading))
    if (!reached) return
    topic.mirroredTo = reached.number
    topic.pending = pending.slice(pending.indexOf(reached) + 1)
    topic.isLate &&= this.#clockMs - reached.atMs >= LATE_MS / 2
    if (!topic.isLate) topic.failingSinceMs = undefined
  }

  async #readLog(record: MirrorRecord, partition: number, wanted: number): Promise<number> {
    const { destination } = this.#parts
    const own = destination.replication ? undefined : await destination.openNodeLog(record.topicId, partition)
    const log = own ?? (await destination.openLog(record.topicId, partition))
    const state = log.state()
    const { producers = [], logs = [] } = this.#topics.get(record.sourceTopic) ?? {}
    producers[partition] = log.producerIds?.() ?? []
    // Two sets would otherwise wait for each other's cuts.
    const isHeld = state.visibleEnd !== undefined
    const end = isHeld ? state.logEndOffset : replicatedEnd(state)
    if (end < wanted) return 0
    const found = isHeld ? { stableEnd: end } : transactionsIn(log, logs[partition])
    await own?.flush()
    logs[partition] = found
    return end
  }
}
