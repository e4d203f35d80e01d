/**
 * Reads the source's high watermarks for one set. It outlives the searches, so that it notices an unclean election
 * between two of them.
 */
import { mapAll } from '../../core/async/bounded-work.ts'
import type { Clock } from '../../core/async/clock.ts'
import { withDeadline } from '../../core/async/time-limit.ts'
import { type PartitionEnd, partitionOf, type SourceTopic } from '../../core/vocabulary/cluster-metadata.ts'
import { isPrefix, selectsTopic } from '../config/consistency-configs.ts'
import { isNeverMirrored } from '../config/topic-rules.ts'
import { isSameTopicId } from '../mirror/partition/topic-identity.ts'
import type { SourceCluster } from '../ports/index.ts'
import type { Readings } from './cut-finder.ts'
import { SearchInterrupted, SetUnfit } from './search-errors.ts'
import { type SetMembers, unmirroredProblem } from './set-members.ts'

/** A set with a prefix lists all topics of the source. This bounds the cost of that on a large cluster. */
export const listingPauseMs = (partitions: number): number => Math.min(partitions / 2, 5000)
const READING_MS_MAX = 30_000
export const UNREPORTED = 'the source has not reported the end offsets of all partitions'

export interface ReadTopic {
  readonly name: string
  readonly partitions: readonly number[]
}

export interface ReadEnd extends PartitionEnd {
  readonly partition: number
}

/** In the order of the requested topics and partitions. A partition had one leader in all three readings. */
export interface SourceReadings extends Readings {
  /** Those of the third reading. */
  readonly ends: readonly ReadEnd[]
}

/** By topic name. */
type Reading = Map<string, readonly ReadEnd[]>

/** `flat` is many times slower. */
const endsOf = (reading: Reading): ReadEnd[] => ([] as ReadEnd[]).concat(...reading.values())

interface Request {
  readonly source: SourceCluster
  readonly members: SetMembers
  readonly signal: AbortSignal
}

export class SourceReader {
  /** Describes committed records that the source has lost. The caller clears it once it has stopped the cut. */
  loss: string | undefined
  /** How long the last three readings took, with the pause after their listing. */
  periodMs = 0
  readonly #clock: Clock
  #described = new Map<string, SourceTopic>()
  readonly #last: Reading = new Map()
  #listingDueMs = 0
  #description = Promise.resolve()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** The metadata of the last reading. */
  known(topic: string): SourceTopic | undefined {
    return this.#described.get(topic)
  }

  /** Takes the ends that an earlier link coordinator has read, unless this reader has newer ones. */
  resume(topic: string, ends: readonly ReadEnd[]): void {
    if (!this.#last.has(topic)) this.#last.set(topic, ends)
  }

  /**
   * Resolves to undefined during the pause after a listing, when it only watches for elections. Calls must not overlap.
   * It rejects with SetUnfit, SearchInterrupted, or an error that spoils only these readings.
   */
  async read(request: Request, topics: readonly ReadTopic[]): Promise<SourceReadings | undefined> {
    const begunMs = this.#clock.monotonicMs()
    const first = await this.#readOnce(request, topics)
    // The outcome of the last listing stands until the next one.
    if (this.#clock.monotonicMs() < this.#listingDueMs) return await this.#description.then(() => undefined)
    const second = await this.#readOnce(request, topics)
    // Metadata confirms that the leaders still lead, and that no transaction of the cut can have a further partition.
    this.#description = this.#describe(request, topics)
    const [, third] = await Promise.all([this.#description, this.#readOnce(request, topics)])
    request.signal.throwIfAborted()
    for (const reading of [first, second, third]) this.#assertSameLeaders(reading, third)
    for (const name of this.#last.keys()) if (!third.has(name)) this.#last.delete(name)
    this.periodMs = Math.max(this.#clock.monotonicMs(), this.#listingDueMs) - begunMs
    const offsetsOf = (reading: Reading): number[] => endsOf(reading).map(({ offset }) => offset)
    return {
      floor: offsetsOf(first),
      horizon: offsetsOf(second),
      limit: offsetsOf(third),
      ends: endsOf(third),
    }
  }

  /** Takes one round trip, because ListOffsets goes to the known leaders. */
  async #readOnce(request: Request, topics: readonly ReadTopic[]): Promise<Reading> {
    const readAll = (signal: AbortSignal) =>
      mapAll(topics, async topic => [topic.name, await this.#readTopic({ ...request, signal }, topic)] as const)
    const untilMs = this.#clock.monotonicMs() + READING_MS_MAX
    const read = await withDeadline(this.#clock, READING_MS_MAX, readAll, request.signal).catch(error => {
      // A former leader that does not respond would otherwise fail every reading before Metadata is requested.
      this.#described = new Map()
      throw this.#clock.monotonicMs() < untilMs ? error : new Error(UNREPORTED, { cause: error })
    })
    if (this.loss !== undefined) throw new SearchInterrupted(this.loss)
    return new Map(read)
  }

  /** The next election is checked against these ends, even if their round fails. */
  async #readTopic(request: Request, { name, partitions }: ReadTopic): Promise<ReadEnd[]> {
    const { source, signal } = request
    const read = await source.topicEnds(name, {
      includesUnreplicated: false,
      partitions,
      known: this.known(name),
      signal,
    })
    const ends = read.ends.map(({ offset, leaderEpoch }, index) => ({
      partition: partitions[index] ?? -1,
      offset,
      leaderEpoch,
    }))
    const last = this.#last.get(name)
    const isUnchanged = ends.every(
      ({ partition, leaderEpoch }, index) =>
        last?.[index]?.partition === partition && last[index].leaderEpoch === leaderEpoch,
    )
    if (!isUnchanged) await this.#checkElections(request, name, ends)
    signal.throwIfAborted()
    this.#last.set(name, ends)
    return ends
  }

  async #describe(request: Request, topics: readonly ReadTopic[]): Promise<void> {
    const { source, members, signal } = request
    const names = new Set(topics.map(({ name }) => name))
    const listed = members.set.topics.some(isPrefix) ? await this.#list(request, names) : []
    const described = listed.length === names.size ? listed : await source.describeTopics([...names], signal)
    this.#described = new Map(described.map(topic => [topic.name, topic]))
    for (const { sourceTopic, sourceTopicId, startOffsets } of members.mirrors) {
      const { topicId, partitions } = this.known(sourceTopic) ?? {}
      if (!topicId || !isSameTopicId(topicId, sourceTopicId))
        throw new Error(`the source topic ${sourceTopic} was deleted or recreated`)
      if (partitions?.length !== startOffsets.length)
        throw new Error(
          `the source topic ${sourceTopic} has ${partitions?.length} partitions, but its mirror has ${startOffsets.length}`,
        )
    }
  }

  /** Resolves to the metadata of the named topics. Rejects with SetUnfit if the set selects another one. */
  async #list({ source, members, signal }: Request, names: ReadonlySet<string>): Promise<SourceTopic[]> {
    const atMs = this.#clock.monotonicMs()
    const all = await source.describeTopics('all', signal)
    const missing = all.filter(
      ({ name }) => selectsTopic(members.set, name) && !isNeverMirrored(name) && !names.has(name),
    )
    if (missing.length > 0) throw new SetUnfit(unmirroredProblem(missing.map(({ name }) => name)))
    const size = all.reduce((sum, { partitions }) => sum + partitions.length, 0)
    this.#listingDueMs = atMs + listingPauseMs(size)
    return all.filter(({ name }) => names.has(name))
  }

  /** A deposed leader reports an old high watermark, which would leave out a part of a transaction. */
  #assertSameLeaders(reading: Reading, last: Reading): void {
    for (const [name, ends] of reading) {
      const [topic, lastEnds] = [this.known(name), last.get(name)]
      const changing = ends.find(
        ({ partition, leaderEpoch }, index) =>
          leaderEpoch !== lastEnds?.[index]?.leaderEpoch ||
          leaderEpoch < ((topic && partitionOf(topic, partition))?.leaderEpoch ?? -1),
      )
      if (changing) throw new Error(`the leader of ${name}-${changing.partition} is changing at the source`)
    }
  }

  async #checkElections({ source, signal }: Request, name: string, ends: readonly ReadEnd[]): Promise<void> {
    const last = new Map(this.#last.get(name)?.map(end => [end.partition, end]))
    const elections: { partition: number; before: PartitionEnd; offset: number }[] = []
    for (const { partition, offset, leaderEpoch } of ends) {
      const before = last.get(partition)
      if (before && leaderEpoch > before.leaderEpoch) elections.push({ partition, before, offset })
    }
    await mapAll(elections, async ({ partition, before, offset }) => {
      const { endOffset } = await source.endOfEpoch(name, partition, { epoch: before.leaderEpoch, signal })
      const kept = endOffset < 0 ? offset : endOffset
      if (kept < before.offset)
        this.loss = `the source has lost offsets ${kept} to ${before.offset - 1} of ${name}-${partition} in an unclean election`
    })
  }
}
