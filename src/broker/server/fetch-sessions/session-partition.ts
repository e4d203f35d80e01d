/**
 * One partition of a fetch: what the client wants of it and, in a session, what it was told last; sessions and the
 * Fetch handler use it.
 */

import { numberOfInt64 } from '../../../core/offset.ts'
import { type Uuid, ZERO_UUID } from '../../../core/uuid.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { FetchRequest } from '../../../kafka/protocol/messages/01-fetch.ts'
import type { TopicImage } from '../../metadata/metadata-image.ts'
import type { FetchTarget } from '../../replica/fetch-query.ts'
import type { FetchedPartition } from '../../replica/read-partition.ts'
import type { Replica } from '../../replica/replica.ts'

export type RequestedPartition = FetchRequest['topics'][number]['partitions'][number]

/** A request names a topic by its name, with a zero id, or by its id. */
interface NamedTopic {
  readonly topic: string
  readonly topicId: Uuid
}

export const topicKey = ({ topic, topicId }: NamedTopic): string => (topicId === ZERO_UUID ? topic : topicId)

/** The partitions of a request; of one named twice the last counts, in the place of the first. */
export function wantedPartitions(request: FetchRequest): SessionPartition[] {
  const wanted = new Map<string, SessionPartition>()
  for (const named of request.topics)
    for (const requested of named.partitions)
      wanted.set(`${topicKey(named)}:${requested.partition}`, new SessionPartition(named, requested))
  return [...wanted.values()]
}

/** In a session, its request fields stay until a request changes them. */
export class SessionPartition implements FetchTarget {
  readonly topic: string
  readonly topicId: Uuid
  readonly partition: number
  fetchOffset = -1
  currentLeaderEpoch = -1
  lastFetchedEpoch = -1
  partitionBytesMax = 0
  /** Of a topic named by id: its name, once known. A topic of that name with another id is another topic. */
  topicName: string | undefined
  /** Its place in the queue of AwakePartitions, or -1. */
  turn = -1
  /** Set by AwakePartitions from the first sleep until the reader or the metadata changes. */
  watched: Replica | undefined
  /** The topic in the metadata of that time. */
  watchedTopic: TopicImage | undefined
  #highWatermark = -1
  #logStartOffset = -1

  constructor(named: NamedTopic, requested: RequestedPartition) {
    this.topic = named.topic
    this.topicId = named.topicId
    this.partition = requested.partition
    this.update(requested)
  }

  /**
   * A Kafka follower discards a response that was in flight when it learned of a new leader epoch. Without the high
   * watermark of that response, its consumers would not receive the last records until the next write.
   */
  update(requested: RequestedPartition): void {
    if (requested.currentLeaderEpoch !== this.currentLeaderEpoch) this.#highWatermark = -1
    this.fetchOffset = numberOfInt64(requested.fetchOffset)
    this.currentLeaderEpoch = requested.currentLeaderEpoch
    this.lastFetchedEpoch = requested.lastFetchedEpoch
    this.partitionBytesMax = requested.partitionMaxBytes
  }

  recordSent({ highWatermark, logStartOffset }: FetchedPartition): void {
    this.#highWatermark = highWatermark
    this.#logStartOffset = logStartOffset
  }

  /** True if the client does not know these offsets. */
  lacks({ highWatermark, logStartOffset }: FetchedPartition): boolean {
    return highWatermark !== this.#highWatermark || logStartOffset !== this.#logStartOffset
  }

  /** True if the result has anything that the client does not know. It then counts as sent. */
  recordIfChanged(result: FetchedPartition, readReplica: number): boolean {
    const failed = result.errorCode !== ErrorCode.NONE
    const isNews =
      failed ||
      result.records.length > 0 ||
      this.lacks(result) ||
      readReplica >= 0 ||
      result.divergingEpoch !== undefined
    if (!isNews) return false
    this.recordSent(result)
    // After an error, the partition is sent again as soon as the error is gone.
    if (failed) this.#highWatermark = -1
    return true
  }
}
