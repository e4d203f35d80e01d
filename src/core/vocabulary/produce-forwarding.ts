/** The port between the broker, which receives a Produce request for a mirror, and the link that forwards it. */

export interface ProduceForwarding {
  /** Undefined unless batches for this topic are forwarded, so that the write gate decides. Does no I/O. */
  route(topicId: string): ForwardingRoute | undefined
  /** The forwarding key of a promoted topic that the nodes still lead for its forwarded producers. Does no I/O. */
  keyInRetryWindow?(topicId: string): string | undefined
  /** Absent if no other broker can lead. */
  readonly leaders?: ClusterLeaders
}

export interface ClusterLeaders {
  /** True if this node has had no contact with a controller for so long that it may have lost its leaderships. */
  isCutOff(): boolean
  /** True if a Kafka broker leads the partition, and rejects records because of the write fence. */
  isLedBehindFence(topicId: string, partition: number): boolean
}

/** Topics with the same link id share a source. */
export type ForwardingRoute = (OpenRoute | HeldRoute | UnavailableRoute) & {
  /** The mirror's part of its forwarded producer ids. */
  readonly forwardingKey: string
}

/** The topic is being switched over. The request waits, and then looks its route up again. */
interface HeldRoute {
  readonly kind: 'held'
  readonly linkId: string
  readonly message: string
  /** The monotonic time at which this node noticed the hold. */
  readonly sinceMs: number
  readonly released: AbortSignal
}

/** The mirror is not being fetched. The producer must retry. */
interface UnavailableRoute {
  readonly kind: 'unavailable'
  readonly linkId: string
  readonly message: string
}

/** Valid only in the event loop turn in which `route` returned it. */
export interface OpenRoute {
  readonly kind: 'open'
  readonly linkId: string
  /** Aborted when the mirror stops following its source. Whatever is appended later is not the source's. */
  readonly interrupted: AbortSignal
  /** How far the partition is behind its source. Null if that is unknown. */
  lagMs(partition: number): number | null
  /** Sends the batch at most once, with acks=all. Never rejects. */
  send(batch: ForwardedBatch): Promise<ForwardResult>
}

export interface ForwardedBatch {
  readonly partition: number
  /** One verified batch, which already has the source's producer id. */
  readonly records: Buffer
  /** How long the source may wait for its replicas. */
  readonly timeoutMs: number
  /** The batch is refused if it cannot be sent within this time, or if its broker has been silent for that long. */
  readonly sendWithinMs: number
  /** Identifies the client's connection, whose batches for one partition reach the source in order. */
  readonly sender: number
}

export type ForwardResult =
  | {
      readonly kind: 'written'
      readonly baseOffset: number
      readonly logAppendTimeMs: bigint
      /** -1 if the source has not reported it. */
      readonly logStartOffset: number
    }
  /** The source's error response. */
  | {
      readonly kind: 'rejected'
      readonly errorCode: number
      readonly message: string
      readonly recordErrors: readonly { readonly batchIndex: number; readonly message: string }[]
    }
  /** `unsent`: the source does not have the batch. `unknown`: it may have it. */
  | { readonly kind: 'unsent' | 'unknown'; readonly message: string }
