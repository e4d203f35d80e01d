/**
 * Reads the source's high watermarks for one set. It outlives the searches, so that it notices an unclean election
 * between two of them.
 */
import { mapAll } from '../../core/bounded-work.ts'
import type { Clock } from '../../core/clock.ts'
import { type PartitionEnd, partitionOf, type SourceTopic } from '../../core/cluster-metadata.ts'
import { isPrefix, selectsTopic } from '../config/consistency-configs.ts'
import { isNeverMirrored } from '../config/topic-rules.ts'
import { isSameTopicId } from '../mirror/partition/topic-identity.ts'
import type { SourceCluster } from '../ports/index.ts'
import type { Readings } from './cut-finder.ts'
import { SearchInterrupted, SetUnfit } from './search-errors.ts'
import { type SetMembers, unmirroredProblem } from './set-members.ts'

/** A set with a prefix lists all topics of the source. This bounds the cost of that on a large cluster. */
const LISTING_PAUSE_MS = { perPartition: 0.5, max: 5000 }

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

interface Request {
  readonly source: SourceCluster
  readonly members: SetMembers
  readonly signal: AbortSignal
}

export class SourceReader {
  /** Describes committed records that the source has lost. The caller clears it once it has stopped the cut. */
  loss: string | undefined
  readonly #clock: Clock
  #described = new Map<string, SourceTopic>()
  #last: Reading = new Map()
  #listingDueMs = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** False during the pause after a listing. */
  get isDue(): boolean {
    return this.#clock.monotonicMs() >= this.#listingDueMs
  }

  /** The metadata of the last reading. */
  known(topic: string): SourceTopic | undefined {
    return this.#described.get(topic)
  }

  /** Takes the ends that an earlier link coordinator has read, unless this reader has newer ones. */
  resume(topic: string, ends: readonly ReadEnd[]): void {
    if (!this.#last.has(topic)) this.#last.set(topic, ends)
  }

  /** Calls must not overlap. It rejects with SetUnfit, SearchInterrupted, or an error that spoils only these readings. */
  async read(request: Request, topics: readonly ReadTopic[]): Promise<SourceReadings> {
    const [first, second] = await this.#readTwice(request, topics)
    // Metadata confirms that the leaders still lead, and that no transaction of the cut can have a further partition.
    const [third] = await Promise.all([this.#readOnce(request, topics), this.#describe(request, topics)])
    for (const reading of [first, second, third]) this.#assertSameLeaders(reading, third)
    await mapAll([...third], ([name, ends]) => this.#checkElections(request, name, ends))
    request.signal.throwIfAborted()
    this.#last = third
    if (this.loss !== undefined) throw new SearchInterrupted(this.loss)
    const offsetsOf = (reading: Reading): number[] => [...reading.values()].flat().map(({ offset }) => offset)
    return {
      floor: offsetsOf(first),
      horizon: offsetsOf(second),
      limit: offsetsOf(third),
      ends: [...third.values()].flat(),
    }
  }

  /** A deleted or recreated topic fails with the known metadata, so a failure renews that. */
  async #readTwice(request: Request, topics: readonly ReadTopic[]): Promise<[Reading, Reading]> {
    try {
      return [await this.#readOnce(request, topics), await this.#readOnce(request, topics)]
    } catch (error) {
      await this.#describe(request, topics)
      throw error
    }
  }

  /** Takes one round trip, because ListOffsets goes to the known leaders. */
  async #readOnce({ source, signal }: Request, topics: readonly ReadTopic[]): Promise<Reading> {
    const read = await mapAll(topics, async ({ name, partitions }) => {
      const query = { includesUnreplicated: false, partitions, known: this.known(name), signal }
      const { ends } = await source.topicEnds(name, query)
      return [
        name,
        ends.map(({ offset, leaderEpoch }, index) => ({ partition: partitions[index] ?? -1, offset, leaderEpoch })),
      ] as const
    })
    return new Map(read)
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
    this.#listingDueMs = atMs + Math.min(size * LISTING_PAUSE_MS.perPartition, LISTING_PAUSE_MS.max)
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
    const elections = ends.flatMap(({ partition, offset, leaderEpoch }) => {
      const before = last.get(partition)
      return before && leaderEpoch > before.leaderEpoch ? { partition, before, offset } : []
    })
    await mapAll(elections, async ({ partition, before, offset }) => {
      const { endOffset } = await source.endOfEpoch(name, partition, { epoch: before.leaderEpoch, signal })
      const kept = endOffset < 0 ? offset : endOffset
      if (kept < before.offset)
        this.loss = `the source has lost offsets ${kept} to ${before.offset - 1} of ${name}-${partition} in an unclean election`
    })
  }
}
