/**
 * One unbroken search for the cuts of a set: reads the source's high watermarks, and gives the finder every batch since
 * the search began. After any discontinuity a new search begins, so nothing of it has to be stored.
 */
import { mapAll } from '../../core/bounded-work.ts'
import type { Clock } from '../../core/clock.ts'
import type { PartitionEnd } from '../../core/cluster-metadata.ts'
import { counted } from '../../core/counted.ts'
import type { OutlineRequest, PartitionOutline } from '../api/node-api.ts'
import { isSameTopicId } from '../mirror/partition/topic-identity.ts'
import type { SourceCluster } from '../ports/index.ts'
import type { CutRecord } from '../state/records/cut-record.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import { type Cut, CutFinder } from './cut-finder.ts'
import { OffsetsReader } from './offsets-reader.ts'
import { oldProducerError, SearchInterrupted } from './search-errors.ts'
import { recordOf, type SetMembers } from './set-members.ts'

/** Beyond it, a new reading replaces the newest one. Any three readings in order give a valid cut. */
const READINGS_MAX = 200
/** Bounds the finder's memory. A larger backlog has no cut until the mirrors have caught up. */
const BATCHES_MAX = 300_000

interface Reading {
  readonly timeMs: number
  /** Index = the finder's log. */
  readonly ends: readonly PartitionEnd[]
  /** The source's log start offsets from before the reading. */
  readonly starts: readonly number[]
}

export interface SetPartition {
  readonly record: MirrorRecord
  /** An index into the set's mirrors. */
  readonly topic: number
  readonly partition: number
}

const layoutOf = ({ set, mirrors }: SetMembers): string =>
  JSON.stringify([set.groups, mirrors.map(each => [each.topicId, each.convertedMs, each.startOffsets.length])])

export class CutSearch {
  /** Index = the finder's log. */
  readonly partitions: readonly SetPartition[]
  /** What the next cut waits for. */
  waitingFor = 'the link is looking for the first cut, which takes a few seconds'
  readonly #members: SetMembers
  readonly #source: SourceCluster
  readonly #clock: Clock
  readonly #finder: CutFinder
  readonly #offsets: OffsetsReader
  /** The last ones, without their batches. */
  #outlines: readonly Omit<PartitionOutline, 'batches'>[] | undefined
  #readings: Reading[] = []
  #quietReadings = 0

  constructor(members: SetMembers, source: SourceCluster, clock: Clock) {
    this.#members = members
    this.#source = source
    this.#clock = clock
    const { mirrors, set } = members
    this.partitions = mirrors.flatMap((record, topic) =>
      record.startOffsets.map((_, partition) => ({ record, topic, partition })),
    )
    const logs = Map.groupBy(this.partitions.keys(), log => this.partitions[log]?.record.sourceTopic)
    const finder = new CutFinder(this.partitions.length + set.groups.length)
    const firstLog = this.partitions.length
    this.#finder = finder
    this.#offsets = new OffsetsReader({ source, groups: set.groups, finder, firstLog, logsOf: name => logs.get(name) })
  }

  isFor(members: SetMembers, source: SourceCluster): boolean {
    return source === this.#source && layoutOf(members) === layoutOf(this.#members)
  }

  /** The source is read only after the first outlines, so that every reading lies above what they omit. */
  get hasBegun(): boolean {
    return this.#outlines !== undefined
  }

  /** True if the source has not changed for three readings. */
  get isIdle(): boolean {
    return this.#quietReadings >= 3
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
    for (const [log, { isContinued, batches }] of outlines.entries()) {
      if (this.hasBegun && !isContinued)
        throw new SearchInterrupted(
          `${this.#nameOf(log)} has a new leader, a node was unresponsive, or the source had compacted or deleted its records before they were fetched`,
        )
      for (const batch of batches)
        if (!this.#finder.add(log, batch)) throw oldProducerError(batch[3], this.#nameOf(log))
    }
    this.#outlines = outlines.map(({ batches: _, ...outline }) => outline)
    if (this.#finder.size > BATCHES_MAX) throw new SearchInterrupted('the mirrors are far behind the source')
  }

  /** Takes one reading. Calls must not overlap. */
  async read(signal: AbortSignal): Promise<void> {
    await this.#offsets.begin(signal)
    const timeMs = Math.floor(this.#clock.nowMs())
    const starts = this.#outlines?.map(({ sourceLogStart }) => sourceLogStart) ?? []
    const [ofTopics, ofGroups] = await Promise.all([
      mapAll(this.#members.mirrors, record => this.#endsOf(record, signal)),
      this.#offsets.ends(signal),
    ])
    signal.throwIfAborted()
    const ends = [...ofTopics.flat(), ...ofGroups]
    const last = this.#readings.at(-1)
    const shrunk = ends.findIndex(({ offset }, log) => offset < (last?.ends[log]?.offset ?? 0))
    if (shrunk >= 0) throw new SearchInterrupted(`the source has lost records of ${this.#nameOf(shrunk)}`)
    this.#quietReadings = ends.every(({ offset }, log) => offset === last?.ends[log]?.offset)
      ? this.#quietReadings + 1
      : 0
    this.#readings = [...this.#readings.slice(0, READINGS_MAX - 1), { timeMs, ends, starts }]
    await this.#offsets.readTo(ofGroups, signal)
  }

  /** The next cut, if the mirrors hold a further reading. */
  find(previous: CutRecord | undefined): CutRecord | undefined {
    const lagging = this.#readings.findIndex(reading => this.#laggard(reading) >= 0)
    const held = lagging < 0 ? this.#readings.length : lagging
    const next = this.#readings[lagging]
    if (next) this.waitingFor = this.#lagText(next)
    const [floor, horizon, limit] = this.#readings.slice(Math.max(0, held - 3), held)
    if (!floor || !horizon || !limit) return undefined
    this.#readings = this.#readings.slice(held - 2)
    const offsetsOf = ({ ends }: Reading): number[] => ends.map(({ offset }) => offset)
    const found = this.#finder.find({ floor: offsetsOf(floor), horizon: offsetsOf(horizon), limit: offsetsOf(limit) })
    if (found.kind === 'cut') return this.#recordOf(found.cut, floor, previous)
    this.waitingFor =
      found.kind === 'incomplete'
        ? 'a group of the set commits offsets beyond open transactions. Give its consumers isolation.level=read_committed'
        : `a transaction of producer ${found.producerId} is open in ${this.#nameOf(found.log)} since offset ${found.offset}. ` +
          'End it in its producer, or abort it with kafka-transactions'
    return undefined
  }

  async #endsOf(record: MirrorRecord, signal: AbortSignal): Promise<readonly PartitionEnd[]> {
    const { sourceTopic, sourceTopicId, startOffsets } = record
    const { topicId, ends } = await this.#source.topicEnds(sourceTopic, { includesUnreplicated: false, signal })
    if (!isSameTopicId(topicId, sourceTopicId)) throw new Error(`the source topic ${sourceTopic} was recreated`)
    if (ends.length !== startOffsets.length)
      throw new Error(
        `the source topic ${sourceTopic} has ${ends.length} partitions, but its mirror has ${startOffsets.length}`,
      )
    return ends
  }

  /**
   * The first log that lacks a part of the reading, or -1. After an unclean election, a mirror could seem to hold the
   * records that have replaced its own, so it counts only once it was validated against the reading's leader.
   */
  #laggard({ ends }: Reading): number {
    const { positions } = this.#offsets
    return ends.findIndex(({ offset, leaderEpoch }, log) => {
      const outline = this.#outlines?.[log]
      if (!outline) return (positions[log - this.partitions.length] ?? 0) < offset
      return outline.end < offset || (offset > 0 && (outline.sourceLeaderEpoch ?? -2) < leaderEpoch)
    })
  }

  #lagText(reading: Reading): string {
    const log = this.#laggard(reading)
    const outline = this.#outlines?.[log]
    if (!outline) return "the link is reading the groups' commits at the source"
    const lag = (this.#readings.at(-1)?.ends[log]?.offset ?? 0) - outline.end
    const state =
      lag > 0 ? `is ${counted(lag, 'offset')} behind the source` : 'has not been fetched from its leader yet'
    return `${this.#nameOf(log)} ${state}. Let it catch up`
  }

  #recordOf({ logs, commits, offsets }: Cut, { timeMs, starts }: Reading, previous: CutRecord | undefined): CutRecord {
    const empty = recordOf(this.#members, 'cut')
    const all = logs.map(({ neededFrom, ...ends }, log) => {
      const { topic = -1, partition = -1 } = this.partitions[log] ?? {}
      const permitted = previous?.topics[topic]?.partitions[partition]?.start ?? 0
      return { start: Math.max(permitted, Math.min(starts[log] ?? 0, neededFrom)), ...ends }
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
    }
  }

  #nameOf(log: number): string {
    const { record, partition } = this.partitions[log] ?? {}
    return record ? `${record.mirrorTopic}-${partition}` : '__consumer_offsets'
  }
}
