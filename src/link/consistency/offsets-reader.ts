/**
 * Reads the commits of a set's groups from the source's `__consumer_offsets`. OffsetFetch would not tell to which
 * transaction an offset belongs.
 */
import { partitionForKey } from '../../broker/coordinator/runtime/key-partition.ts'
import { mapAll } from '../../core/async/bounded-work.ts'
import { type OffsetSpec, type PartitionEnd, partitionOf } from '../../core/vocabulary/cluster-metadata.ts'
import { BatchCursor } from '../../kafka/protocol/batches/batch-cursor.ts'
import { readBatchHeader } from '../../kafka/protocol/batches/batch-header.ts'
import { recordsIn } from '../../kafka/protocol/batches/records-of.ts'
import { OffsetCommitValue } from '../../kafka/protocol/coordinator-records/group-01-offset-commit.ts'
import { decodeRecordValue } from '../../kafka/protocol/coordinator-records/registry.ts'
import { type IsolationLevel, type SourceCluster, SourceError } from '../ports/index.ts'
import type { CutFinder, OffsetCommit } from './cut-finder.ts'
import { commitKeyOf, type NewestCommits, type OffsetsLog } from './newest-commits.ts'
import { outlineOf } from './outlines.ts'
import { oldProducerError, SearchInterrupted, SetUnfit } from './search-errors.ts'
import type { ReadTopic, SourceReader } from './source-reader.ts'

export const OFFSETS_TOPIC = '__consumer_offsets'
const READ_BYTES = 1 << 20

export interface OffsetsReaderOptions {
  readonly source: SourceCluster
  readonly reader: SourceReader
  readonly groups: readonly string[]
  readonly finder: CutFinder
  readonly newestCommits: NewestCommits
  /** Takes each producer that commits offsets for one of the groups. */
  readonly onProducer: (id: string) => void
  /** The finder has one log for each group from this index on. Groups that share a partition use only one of theirs. */
  readonly firstLog: number
  /** The finder's logs of a source topic, by partition. Undefined if it is not in the set. */
  readonly logsOf: (topic: string) => readonly number[] | undefined
}

interface ReadPartition {
  readonly partition: number
  readonly leaderEpoch: number
  /**
   * The high watermark when the search began. Another application's open transaction makes each search read the same
   * older commits, so only the newest of those counts.
   */
  readonly newFrom: number
  position: number
}

export class OffsetsReader {
  readonly #options: OffsetsReaderOptions
  #partitions: ReadPartition[] | undefined

  constructor(options: OffsetsReaderOptions) {
    this.#options = options
    if (options.groups.length === 0) this.#partitions = []
  }

  /** The offsets up to which the finder has the partitions, in the order of their logs. */
  get positions(): number[] {
    return this.#partitions?.map(({ position }) => position) ?? []
  }

  /** What a reading must include. */
  get topics(): ReadTopic[] {
    const partitions = this.#partitions?.map(({ partition }) => partition) ?? []
    return partitions.length > 0 ? [{ name: OFFSETS_TOPIC, partitions }] : []
  }

  /** Begins at the last stable offsets, and takes the older commits from OffsetFetch. Call it before the first reading. */
  async begin(signal: AbortSignal): Promise<void> {
    const { source, groups, finder, logsOf } = this.#options
    if (this.#partitions) return
    const [topic] = await source.describeTopics([OFFSETS_TOPIC], signal).catch(explain)
    if (!topic)
      throw new Error(`the source has no topic ${OFFSETS_TOPIC} yet, or the link may not describe it. ${GRANT}`)
    const partitions = [...new Set(groups.map(group => partitionForKey(group, topic.partitions.length)))]
    const endsAt = (isolation: IsolationLevel, spec: OffsetSpec = 'latest'): Promise<Map<number, number>> =>
      source.listOffsets(OFFSETS_TOPIC, partitions, { spec, isolation, signal }).catch(explain)
    const [starts, ends, logStarts] = await Promise.all([
      endsAt('read_committed'),
      endsAt('read_uncommitted'),
      endsAt('read_uncommitted', 'earliest'),
    ])
    // ListOffsets needs only DESCRIBE, and an idle group would cause no other request that needs READ.
    await mapAll([...starts], ([partition, offset]) =>
      source.readBatches(OFFSETS_TOPIC, partition, { offset, maxBytes: 1, signal }).catch(explain),
    )
    const { offsets, failures } = await source.groupOffsets(groups, signal)
    for (const failure of failures.values()) throw failure
    const committing = groups.filter(group => offsets.get(group)?.length)
    await mapAll([...ends], ([partition, endOffset]) => {
      const own = committing.filter(group => partitionForKey(group, topic.partitions.length) === partition)
      return this.#assertTransactional(
        own,
        { partition, endOffset, startOffset: logStarts.get(partition) ?? 0 },
        signal,
      )
    })
    for (const [group, committed] of offsets)
      finder.addCommitted(
        committed.flatMap(({ topic, partition, offset, metadata }) => {
          const log = logsOf(topic)?.[partition]
          return log === undefined ? [] : { group, log, offset, metadata, at: -1 }
        }),
      )
    this.#partitions = [...starts].map(([partition, position]) => ({
      partition,
      position,
      leaderEpoch: partitionOf(topic, partition)?.leaderEpoch ?? -1,
      newFrom: ends.get(partition) ?? position,
    }))
  }

  /** Rejects with SetUnfit unless the newest commit of each of these groups is known to be transactional. */
  async #assertTransactional(
    groups: readonly string[],
    log: Omit<OffsetsLog, 'read'>,
    signal: AbortSignal,
  ): Promise<void> {
    const { source, newestCommits, onProducer } = this.#options
    const read = async (offset: number): Promise<Buffer> => {
      const bytes = await source
        .readBatches(OFFSETS_TOPIC, log.partition, { offset, maxBytes: READ_BYTES, signal })
        .catch(explain)
      signal.throwIfAborted()
      return bytes
    }
    const newest = await newestCommits.find({ ...log, read }, groups)
    for (const group of groups) {
      const commit = newest.get(group)
      if (!commit)
        throw new SearchInterrupted(
          `the link has not found the newest commit of the group ${JSON.stringify(group)} in ${OFFSETS_TOPIC}. Let its application commit again`,
        )
      if (commit.producerId === undefined) throw Object.assign(plainCommit(group), { isOfBacklog: true })
      if (commit.producerId !== '') onProducer(commit.producerId)
    }
  }

  /** Takes the high watermarks of `topics`. */
  async readTo(ends: readonly PartitionEnd[], signal: AbortSignal): Promise<void> {
    const { source, reader, firstLog } = this.#options
    await mapAll([...(this.#partitions ?? []).entries()], async ([index, read]) => {
      if (ends[index]?.leaderEpoch !== read.leaderEpoch) throw newLeader(read.partition)
      while (read.position < (ends[index]?.offset ?? 0)) {
        const { partition, position: offset } = read
        const bytes = await source
          .readBatches(OFFSETS_TOPIC, partition, {
            offset,
            maxBytes: READ_BYTES,
            known: reader.known(OFFSETS_TOPIC),
            signal,
          })
          .catch(explain)
        // Another read may have begun once this one has been given up.
        signal.throwIfAborted()
        if (read.position !== offset) continue
        const cursor = new BatchCursor()
        for (let position = 0; cursor.moveTo(bytes, position) === 'whole'; position += cursor.sizeBytes)
          this.#add(firstLog + index, read, cursor)
        if (read.position === offset) throw compacted(partition)
      }
    })
  }

  #add(log: number, read: ReadPartition, cursor: BatchCursor): void {
    const { finder } = this.#options
    if (cursor.leaderEpoch > read.leaderEpoch) throw newLeader(read.partition)
    const batch = outlineOf(cursor, read.position)
    if (!batch) throw compacted(read.partition)
    const { 0: kind, 1: first, 2: end } = batch
    const isMarker = kind === 'commit' || kind === 'abort'
    const commits = isMarker ? [] : this.#commitsIn(cursor, first >= read.newFrom)
    if (kind === 'data' && commits.length > 0) this.#options.onProducer(batch[3])
    if (kind === 'plain') finder.addCommitted(commits)
    // The partition also has the transactions of other applications.
    else if ((isMarker || commits.length > 0) && !finder.add(log, batch, commits))
      throw oldProducerError(batch, `${OFFSETS_TOPIC}-${read.partition}`)
    read.position = end
  }

  /** A tombstone is left out. The output of an expired or deleted offset remains, so the offset must too. */
  #commitsIn({ buffer, position, isTransactional }: BatchCursor, isNew: boolean): OffsetCommit[] {
    const { groups, logsOf } = this.#options
    const commits: OffsetCommit[] = []
    for (const { key, value, offset: at } of recordsIn(buffer, readBatchHeader(buffer, position))) {
      const place = commitKeyOf({ key, value })
      if (!place || !value || !groups.includes(place.group)) continue
      const { group, topic, partition } = place
      const logs = logsOf(topic)
      if (isNew && !logs) throw outsideTopic(group, topic)
      if (isNew && !isTransactional) throw plainCommit(group)
      if (!logs) continue
      const log = logs[partition]
      if (log === undefined) throw new SearchInterrupted(`the mirror of ${topic} lacks partition ${partition}`)
      const { offset, metadata } = decodeRecordValue(OffsetCommitValue, value).value
      if (offset >= 0n)
        commits.push({ group, log, offset: Math.min(Number(offset), Number.MAX_SAFE_INTEGER), metadata, at })
    }
    return commits
  }
}

const outsideTopic = (group: string, topic: string): SetUnfit =>
  new SetUnfit(
    `the group ${JSON.stringify(group)} reads the topic ${topic}, which is not a mirror in the set. ` +
      'Mirror the topic, and add it to the set',
  )

const plainCommit = (group: string): SetUnfit =>
  new SetUnfit(
    `the group ${JSON.stringify(group)} commits offsets outside transactions, so it would repeat records. ` +
      'Set processing.guarantee=exactly_once_v2 in Kafka Streams, or remove the group from the set. ' +
      'If you have reset its offsets or moved it, let its application commit once instead',
  )

/** The election may have been unclean, and no mirror validates this log. */
const newLeader = (partition: number): SearchInterrupted =>
  new SearchInterrupted(`${OFFSETS_TOPIC}-${partition} has a new leader at the source`)

const GRANT = "Grant the link's principal READ on that topic"

const compacted = (partition: number): SearchInterrupted =>
  new SearchInterrupted(`the source has compacted ${OFFSETS_TOPIC}-${partition} before the link had read it`)

function explain(error: unknown): never {
  const isDenied = error instanceof SourceError && error.failure === 'authorization'
  throw isDenied ? new Error(`the link may not read ${OFFSETS_TOPIC} at the source. ${GRANT}`) : error
}
