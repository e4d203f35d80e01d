/**
 * Reads the source's high watermarks for one set, in one round trip. It outlives the searches, so that it notices an
 * unclean election between two of them.
 */
import { mapAll } from '../../core/bounded-work.ts'
import type { Clock } from '../../core/clock.ts'
import type { PartitionEnd, SourceTopic } from '../../core/cluster-metadata.ts'
import { isPrefix, selectsTopic } from '../config/consistency-configs.ts'
import { isNeverMirrored } from '../config/topic-rules.ts'
import { isSameTopicId } from '../mirror/partition/topic-identity.ts'
import type { SourceCluster } from '../ports/index.ts'
import { SearchInterrupted, SetUnfit } from './search-errors.ts'
import { type SetMembers, unmirroredProblem } from './set-members.ts'

/** A set with a prefix lists all topics of the source. This bounds the cost of that on a large cluster. */
const LISTING_PAUSE_MS = { perPartition: 0.5, max: 5000 }

export interface ReadTopic {
  readonly name: string
  readonly partitions: readonly number[]
}

export interface SourceEnds {
  /** In the order of the requested topics and partitions. */
  readonly ends: readonly PartitionEnd[]
  /** True if the set had no further topic at the source when the reading began. */
  readonly hasAllTopics: boolean
}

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
  /** By topic name and partition. */
  #ends = new Map<string, ReadonlyMap<number, PartitionEnd>>()
  #listingDueMs = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** The metadata of the last reading. */
  known(topic: string): SourceTopic | undefined {
    return this.#described.get(topic)
  }

  /** Takes the ends that an earlier link coordinator has read, unless this reader has newer ones. */
  resume(topic: string, ends: readonly (PartitionEnd & { readonly partition: number })[]): void {
    if (!this.#ends.has(topic)) this.#ends.set(topic, new Map(ends.map(end => [end.partition, end])))
  }

  /** Calls must not overlap. It rejects with SetUnfit, SearchInterrupted, or an error that spoils only this reading. */
  async read(request: Request, topics: readonly ReadTopic[]): Promise<SourceEnds> {
    const { source, signal } = request
    // ListOffsets goes to the leaders of the last reading, while Metadata confirms that they still lead.
    const [hasAllTopics, read] = await Promise.all([
      this.#describe(request, topics),
      mapAll(topics, async ({ name, partitions }) => {
        const query = { includesUnreplicated: false, partitions, known: this.known(name), signal }
        const { ends } = await source.topicEnds(name, query)
        return [name, new Map(ends.map((end, index) => [partitions[index] ?? -1, end]))] as const
      }),
    ])
    await mapAll(read, ([name, ends]) => this.#checkLeaders(request, name, ends))
    signal.throwIfAborted()
    this.#ends = new Map(read)
    if (this.loss !== undefined) throw new SearchInterrupted(this.loss)
    return { ends: read.flatMap(([, ends]) => [...ends.values()]), hasAllTopics }
  }

  /** Resolves to `hasAllTopics`. */
  async #describe(request: Request, topics: readonly ReadTopic[]): Promise<boolean> {
    const { source, members, signal } = request
    const names = new Set(topics.map(({ name }) => name))
    const hasPrefix = members.set.topics.some(isPrefix)
    const lists = hasPrefix && this.#clock.monotonicMs() >= this.#listingDueMs
    const listed = lists ? await this.#list(request, names) : []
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
    return lists || !hasPrefix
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

  async #checkLeaders(
    { source, signal }: Request,
    name: string,
    ends: ReadonlyMap<number, PartitionEnd>,
  ): Promise<void> {
    const elections: { partition: number; before: PartitionEnd; offset: number }[] = []
    for (const [partition, { offset, leaderEpoch }] of ends) {
      // A deposed leader reports an old high watermark, which would leave out a part of a transaction.
      if (leaderEpoch < (this.known(name)?.partitions[partition]?.leaderEpoch ?? -1))
        throw new Error(`the leader of ${name}-${partition} is changing at the source`)
      const before = this.#ends.get(name)?.get(partition)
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
