/**
 * One partition of a fetch: what the client wants of it and, in a session, what it was told last; sessions and the
 * Fetch handler use it.
 */

import { type Uuid, ZERO_UUID } from '../../../core/uuid.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { FetchRequest, FetchResponse } from '../../../kafka/protocol/messages/01-fetch.ts'
import type { Input } from '../../../kafka/protocol/schema/message.ts'

export type PartitionResponse = Input<typeof FetchResponse>['responses'][number]['partitions'][number]
export type RequestedPartition = FetchRequest['topics'][number]['partitions'][number]

/** Topic and partition as a request names them: by name (id zero), or by id. */
interface NamedPartition {
  readonly topic: string
  readonly topicId: Uuid
  readonly partition: number
}

/** One partition of a Fetch request. */
export interface WantedPartition extends NamedPartition {
  readonly requested: RequestedPartition
}

export const topicKey = ({ topic, topicId }: Omit<NamedPartition, 'partition'>): string =>
  topicId === ZERO_UUID ? topic : topicId

/** The partitions of a request; of one named twice the last counts, in the place of the first. */
export function wantedPartitions(request: FetchRequest): Map<string, WantedPartition> {
  const wanted = new Map<string, WantedPartition>()
  for (const { topic, topicId, partitions } of request.topics)
    for (const requested of partitions) {
      const one = { topic, topicId, partition: requested.partition, requested }
      wanted.set(`${topicKey(one)}:${one.partition}`, one)
    }
  return wanted
}

/** A partition of a session. Its request fields stay until a request of the session changes them. */
export class SessionPartition implements WantedPartition {
  readonly topic: string
  readonly topicId: Uuid
  readonly partition: number
  requested: RequestedPartition
  /** Of a topic named by id: its name, once known. A topic of that name with another id is another topic. */
  topicName: string | undefined
  #highWatermark = -1n
  #logStartOffset = -1n

  constructor(wanted: WantedPartition) {
    this.topic = wanted.topic
    this.topicId = wanted.topicId
    this.partition = wanted.partition
    this.requested = wanted.requested
  }

  /**
   * A Kafka follower discards a response that was in flight when it learned of a new leader epoch. Without the high
   * watermark of that response, its consumers would not receive the last records until the next write.
   */
  update(requested: RequestedPartition): void {
    if (requested.currentLeaderEpoch !== this.requested.currentLeaderEpoch) this.#highWatermark = -1n
    this.requested = requested
  }

  /** Remembers what a full answer told. */
  recordSent(response: PartitionResponse): void {
    this.#highWatermark = response.highWatermark
    this.#logStartOffset = response.logStartOffset ?? -1n
  }

  /** True if the client does not know these offsets. */
  lacks({ highWatermark, logStartOffset = -1n }: PartitionResponse): boolean {
    return highWatermark !== this.#highWatermark || logStartOffset !== this.#logStartOffset
  }

  /** Is there anything in the answer that the client does not know? If so it counts as told. */
  recordIfChanged(response: PartitionResponse): boolean {
    const logStartOffset = response.logStartOffset ?? -1n
    const failed = response.errorCode !== ErrorCode.NONE
    const isNews =
      failed ||
      (response.records?.length ?? 0) > 0 ||
      this.lacks(response) ||
      (response.preferredReadReplica ?? -1) >= 0 ||
      response.divergingEpoch !== undefined
    if (!isNews) return false
    // After an error the partition is told again as soon as the error is gone.
    this.#highWatermark = failed ? -1n : response.highWatermark
    this.#logStartOffset = logStartOffset
    return true
  }
}
