/**
 * One unbroken search for the cuts of a set: reads the source's high watermarks, and gives the finder every batch since
 * the search began. After any discontinuity a new search begins, so nothing of it has to be stored.
 */

import { mapAll } from '../../core/async/bounded-work.ts'
import type { Clock } from '../../core/async/clock.ts'
import { withDeadline } from '../../core/async/time-limit.ts'
import { counted } from '../../core/counted.ts'
import type { OutlineRequest, PartitionOutline } from '../api/node-api.ts'
import { type SourceCluster, SourceError } from '../ports/index.ts'
import type { CutRecord } from '../state/records/cut-record.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import { findIdle, ROUND_AGE_MS_MIN } from '../tasks/recovery/idle-transactions.ts'
import { type Cut, CutFinder, type CutResult, type TransactionStart } from './cut-finder.ts'
import type { NewestCommits } from './newest-commits.ts'
import { OFFSETS_TOPIC, OffsetsReader } from './offsets-reader.ts'
import type { OutsideOutput } from './outside-output.ts'
import { oldProducerError, SearchInterrupted } from './search-errors.ts'
import { recordOf, type SetMembers } from './set-members.ts'
import type { SourceReader, SourceReadings } from './source-reader.ts'

/** Beyond it, a new round replaces the newest one. */
const ROUNDS_MAX = 60
/** If the mirrors lag by more, rechecks would hardly make the cut younger. */
const PENDING_MS_MAX = 2000
/** Bounds the finder's memory. A larger backlog has no cut until the mirrors have caught up. */
const BATCHES_MAX = 300_000
const DESCRIBE_MS_MAX = 5000

/** The index of its lists is the finder's log. */
interface Round extends SourceReadings {
  readonly timeMs: number
  /** The source's log start offsets from before the readings. */
  readonly starts: readonly number[]
  /** The first reading of the link's other topics that began after these. */
  readonly otherReading: number
}

/** What outlives a search. */
export interface SearchParts {
  readonly reader: SourceReader
  readonly newestCommits: NewestCommits
  readonly outside: OutsideOutput
  readonly clock: Clock
}

export interface SetPartition {
  readonly record: MirrorRecord
  /** An index into the set's mirrors. */
  readonly topic: number
  readonly partition: number
}

const layoutOf = ({ set, mirrors }: SetMembers): string =>
  JSON.stringify([set, mirrors.map(each => [each.topicId, each.convertedMs, each.startOffsets.length])])

export class CutSearch {
  /** Index = the finder's log. */
  readonly partitions: readonly SetPartition[]
  /** What the next cut waits for. */
  waitingFor = 'the link is looking for the first cut, which takes a few seconds'
  /** True if the next readings should not wait for their turn, because no earlier ones can give a cut. */
  needsReadings = true
  readonly #members: SetMembers
  readonly #source: SourceCluster
  readonly #reader: SourceReader
  readonly #clock: Clock
  readonly #finder: CutFinder
  readonly #offsets: OffsetsReader
  /** The last ones. */
  #outlines: readonly PartitionOutline[] | undefined
  /** Those that the mirrors do not hold yet. */
  #rounds: Round[] = []
  #newest: Round | undefined
  #firstFloor: readonly number[] | undefined
  #wasIncomplete = false
  /** The round whose cut waits for transactions. A newer round could always have others to wait for. */
  #waiting: { readonly round: Round; readonly sinceMs: number; transactions: readonly TransactionStart[] } | undefined
  readonly #outside: OutsideOutput
  /** Whether the producers from before the search are known. Undefined while the link has no other topic. */
  #knowsProducers: boolean | undefined

  constructor(members: SetMembers, source: SourceCluster, { reader, newestCommits, outside, clock }: SearchParts) {
    this.#outside = outside
    this.#members = members
    this.#source = source
    this.#reader = reader
    this.#clock = clock
    const { mirrors, set } = members
    this.partitions = mirrors.flatMap((record, topic) =>
      record.startOffsets.map((_, partition) => ({ record, topic, partition })),
    )
    const logs = Map.groupBy(this.partitions.keys(), log => this.partitions[log]?.record.sourceTopic)
    const finder = new CutFinder(this.partitions.length + set.groups.length)
    const firstLog = this.partitions.length
    this.#finder = finder
    this.#offsets = new OffsetsReader({
      source,
      reader,
      groups: set.groups,
      finder,
      firstLog,
      newestCommits,
      onProducer: id => outside.noteProducer(id),
      logsOf: name => logs.get(name),
    })
  }

  isFor(members: SetMembers, source: SourceCluster): boolean {
    return source === this.#source && layoutOf(members) === layoutOf(this.#members)
  }

  /** The source is read only after the first outlines, so that every reading lies above what they omit. */
  get hasBegun(): boolean {
    return this.#outlines !== undefined
  }

  /** True if a cut may be found before the next readings are due. */
  get isPending(): boolean {
    return this.needsReadings || this.#clock.nowMs() - (this.#rounds[0]?.timeMs ?? -Infinity) < PENDING_MS_MAX
  }

  get requests(): OutlineRequest[] {
    return this.partitions.map(({ record, partition }, log) => ({
      topicId: record.topicId,
      partition,
      from: this.#outlines?.[log]?.end ?? -1,
    }))
  }

  /** Takes the response to `requests`, in their order. Throws SearchInterrupted or SetUnfit. */
  add(outlines: readonly PartitionOutline[]): void {
    for (const [log, { isContinued, isHeld, batches, sourceLogStart }] of outlines.entries()) {
      const before = this.#outlines?.[log]
      if (before && !isContinued)
        throw new SearchInterrupted(
          sourceLogStart > before.end
            ? `the source has deleted records of ${this.#nameOf(log)} before they were fetched. If Kafka Streams purges that topic, raise repartition.purge.interval.ms`
            : `${this.#nameOf(log)} has a new leader, a node was unresponsive, or the source had compacted or deleted its records before they were fetched`,
        )
      for (const batch of batches) if (batch[0] === 'data') this.#outside.noteProducer(batch[3])
      const refused = batches.find(batch => !this.#finder.add(log, batch))
      if (!refused) continue
      const error = oldProducerError(refused, this.#nameOf(log))
      // After a restore, the backlog has the markers of the failover, which look like those of version 1.
      error.isOfBacklog = !isHeld && refused[1] < (this.#firstFloor?.[log] ?? Infinity)
      if (error.isOfBacklog) error.message += '. If you have just restored the topic, wait 10 seconds instead'
      throw error
    }
    this.#outlines = outlines
    if (this.#finder.size > BATCHES_MAX) throw new SearchInterrupted('the mirrors are far behind the source')
  }

  /** Takes the readings for one cut. Calls must not overlap. `stop` also ends what goes on after this call. */
  async read(signal: AbortSignal, stop: AbortSignal): Promise<void> {
    this.needsReadings = false
    await this.#offsets.begin(signal)
    const knowsProducers = this.#knowsProducers || (await this.#readProducers(signal))
    const timeMs = Math.floor(this.#clock.nowMs())
    const starts = this.#outlines?.map(({ sourceLogStart }) => sourceLogStart) ?? []
    const topics = this.#members.mirrors.map(each => ({
      name: each.sourceTopic,
      partitions: [...each.startOffsets.keys()],
    }))
    const request = { source: this.#source, members: this.#members, signal }
    const readings = await this.#reader.read(request, [...topics, ...this.#offsets.topics]).catch(error => {
      if (!(error instanceof SourceError && error.failure === 'authorization')) throw error
      const ofGroups = this.#offsets.topics.length > 0 ? `, and on ${OFFSETS_TOPIC}` : ''
      throw new Error(`${error.message}. Grant the link's principal READ on the topics of the set${ofGroups}`)
    })
    if (!readings) return
    let before = this.#newest?.limit ?? []
    for (const offsets of [readings.floor, readings.horizon, readings.limit]) {
      const shrunk = offsets.findIndex((offset, log) => offset < (before[log] ?? 0))
      if (shrunk >= 0) throw new SearchInterrupted(`the source has lost records of ${this.#nameOf(shrunk)}`)
      before = offsets
    }
    // A failure counts only now, because the source has responded since.
    this.#knowsProducers = knowsProducers
    const otherReading = this.#outside.topics.request(this.#source, stop, this.#clock.nowMs() - timeMs)
    this.#firstFloor ??= readings.floor
    this.#newest = { ...readings, timeMs, starts, otherReading }
    this.#rounds = [...this.#rounds.slice(0, ROUNDS_MAX - 1), this.#newest]
    await this.#offsets.readTo(readings.ends.slice(this.partitions.length), signal)
    // After a failure, the cut waits until the transactions have ended.
    if (this.#waiting)
      await withDeadline(this.#clock, DESCRIBE_MS_MAX, each => this.#passIdle(each), signal).catch(() => {})
  }

  /** Kafka acknowledges a commit before it writes the markers, so only the source knows that a transaction is ongoing. */
  async #passIdle(signal: AbortSignal): Promise<void> {
    const waiting = this.#waiting
    const waitedMs = this.#clock.monotonicMs() - (waiting?.sinceMs ?? 0)
    if (!waiting || waitedMs < ROUND_AGE_MS_MIN) return
    const logs = [...new Set(waiting.transactions.map(({ log }) => log))]
    await mapAll(
      [...Map.groupBy(logs, log => this.partitions[log]?.record.sourceTopic ?? '')],
      async ([topic, own]) => {
        const logOf = new Map(own.map(log => [this.partitions[log]?.partition ?? 0, log]))
        const { transactions, ageMsMin } = await findIdle(topic, [...logOf.keys()], { source: this.#source, signal })
        // The response proves nothing about the offsets of a later cut.
        if (this.#waiting !== waiting) return
        for (const { partition, producerId, startOffset: offset, state } of transactions)
          if (state !== undefined || waitedMs >= ageMsMin)
            this.#finder.passOngoing({ log: logOf.get(partition) ?? -1, offset, producerId: String(producerId) })
      },
    )
  }

  async #readProducers(signal: AbortSignal): Promise<boolean | undefined> {
    const { set, mirrors } = this.#members
    const others = this.#outside.topics.outside(set)
    // Only a late topic is worth a second attempt.
    if (!others.some(({ isLate }) => isLate || this.#knowsProducers === undefined)) return this.#knowsProducers
    // The source may have been a destination in client mode before, whose gap markers share one id across all topics.
    const ids = await mapAll(mirrors, ({ sourceTopic, convertedMs, createdTimeMs }) =>
      this.#source.transactionalProducers(sourceTopic, signal, convertedMs ?? createdTimeMs),
    ).catch(() => undefined)
    for (const id of ids?.flat() ?? []) this.#outside.noteProducer(String(id))
    return ids !== undefined
  }

  /** The next cut, if the link's mirrors hold the readings of a further round. */
  find(previous: CutRecord | undefined): CutRecord | undefined {
    const { number, waitsFor } = this.#outside.passed(this.#members.set, { mayLag: this.#knowsProducers !== undefined })
    const lagging = this.#rounds.find(round => this.#laggard(round) >= 0 || round.otherReading > number)
    if (lagging && this.#laggard(lagging) >= 0) this.waitingFor = this.#lagText(lagging)
    else if (lagging && waitsFor !== undefined)
      this.waitingFor = `the link is checking whether the set's application writes ${waitsFor}, which lags`
    const round = this.#rounds.splice(0, lagging ? this.#rounds.indexOf(lagging) : ROUNDS_MAX).at(-1)
    if (!round) return undefined
    const earlier = this.#finishWaiting(round, previous)
    if (this.#waiting) return undefined
    const found = this.#finder.find(round)
    this.needsReadings = found.kind === 'incomplete' && !this.#wasIncomplete
    this.#wasIncomplete = found.kind === 'incomplete'
    if (found.kind === 'cut') return this.#recordOf(found.cut, round, previous)
    if (found.kind === 'waiting')
      this.#waiting = { round, sinceMs: this.#clock.monotonicMs(), transactions: found.transactions }
    this.waitingFor = this.#obstacleText(found)
    return earlier
  }

  #finishWaiting(later: Round, previous: CutRecord | undefined): CutRecord | undefined {
    if (!this.#waiting) return undefined
    const found = this.#finder.finish(later)
    if (found.kind === 'waiting') {
      this.#waiting.transactions = found.transactions
      this.waitingFor = this.#obstacleText(found)
      return undefined
    }
    const { timeMs, starts } = this.#waiting.round
    this.#waiting = undefined
    return found.kind === 'cut' ? this.#recordOf(found.cut, { ...later, timeMs, starts }, previous) : undefined
  }

  #obstacleText(found: Exclude<CutResult, { kind: 'cut' }>): string {
    const openText = ({ producerId, log, offset }: TransactionStart): string =>
      `a transaction of producer ${producerId} is open in ${this.#nameOf(log)} since offset ${offset}`
    switch (found.kind) {
      case 'incomplete':
        return 'a group of the set commits offsets beyond open transactions. Give its consumers isolation.level=read_committed'
      case 'blocked':
        return `${openText(found)}. If this lasts, end it in its producer, or abort it with kafka-transactions`
      case 'waiting':
        return `${openText(found)}, and the groups' commits may rely on it. If this lasts, end it, or grant the link DESCRIBE on its transactional id`
      case 'entangled':
        return `the groups' commits may rely on a transaction of producer ${found.producerId}, which has no offsets and fits into no cut. If this lasts, write such transactions with a producer of their own`
    }
  }

  /**
   * The first log that lacks a part of the reading, or -1. After an unclean election, the same offsets have other records.
   * A mirror therefore counts only if its leader is that of the reading, or a later one that the reader has checked.
   */
  #laggard({ ends }: Round): number {
    const { positions } = this.#offsets
    const newest = this.#newest?.ends
    return ends.findIndex(({ offset, leaderEpoch }, log) => {
      const outline = this.#outlines?.[log]
      if (!outline) return (positions[log - this.partitions.length] ?? 0) < offset
      const epoch = outline.sourceLeaderEpoch ?? -2
      const isChecked = epoch >= leaderEpoch && epoch <= (newest?.[log]?.leaderEpoch ?? -1)
      return outline.end < offset || (outline.end > 0 && !isChecked)
    })
  }

  #lagText(round: Round): string {
    const log = this.#laggard(round)
    const outline = this.#outlines?.[log]
    if (!outline) return "the link is reading the groups' commits at the source"
    const lag = (this.#newest?.limit[log] ?? 0) - outline.end
    const state =
      lag > 0 ? `is ${counted(lag, 'offset')} behind the source` : 'has not been fetched from its leader yet'
    return `${this.#nameOf(log)} ${state}. Let it catch up`
  }

  #recordOf(
    { logs, commits, offsets, writeBack }: Cut,
    { timeMs, starts, ends, otherReading }: Round,
    previous: CutRecord | undefined,
  ): CutRecord {
    const empty = recordOf(this.#members, 'cut')
    const all = logs.map(({ neededFrom, ...ofLog }, log) => {
      const { topic = -1, partition = -1 } = this.partitions[log] ?? {}
      const permitted = previous?.topics[topic]?.partitions[partition]?.start ?? 0
      const start = Math.max(permitted, Math.min(starts[log] ?? 0, neededFrom))
      return { ...ofLog, start, sourceEpoch: this.#outlines?.[log]?.sourceLeaderEpoch ?? -1 }
    })
    const byTopic = Map.groupBy(all, (_, log) => this.partitions[log]?.topic)
    const byGroup = Map.groupBy(offsets, ({ group }) => group)
    return {
      ...empty,
      timeMs,
      topics: empty.topics.map((topic, index) => ({ ...topic, partitions: byTopic.get(index) ?? [] })),
      commits: commits.map(({ producerId, epoch }) => ({ producerId: BigInt(producerId), producerEpoch: epoch })),
      groups: empty.groups.map(({ group }) => ({
        group,
        offsets: (byGroup.get(group) ?? []).flatMap(({ log, offset, metadata }) => {
          const { topic, partition } = this.partitions[log] ?? {}
          return topic === undefined || partition === undefined ? [] : { topic, partition, offset, metadata }
        }),
      })),
      writeBack,
      offsetsEnds: ends.slice(this.partitions.length),
      others: this.#outside.othersAt(this.#members.set, otherReading, {
        knowsProducers: this.#knowsProducers === true,
      }),
    }
  }

  #nameOf(log: number): string {
    const { record, partition } = this.partitions[log] ?? {}
    return record ? `${record.mirrorTopic}-${partition}` : OFFSETS_TOPIC
  }
}
