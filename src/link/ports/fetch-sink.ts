/** The port between the fetcher of a source and a mirror partition. */

import type { MaybePromise } from '../../core/async/maybe-promise.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { SourceFailure } from '../../core/vocabulary/source-error.ts'

/** Where the source's data of an epoch ends; epoch and endOffset are -1 when the source does not know the epoch. */
export interface EpochEnd {
  /** The requested epoch, or the newest one below it that the source has. */
  readonly epoch: number
  readonly endOffset: number
}

/** Where a partition continues. */
export interface FetchPosition {
  /** The next offset to fetch, normally the mirror's log end offset. */
  readonly offset: number
  /** Source epoch of the last mirrored batch; undefined for an empty mirror or when unknown. */
  readonly lastSourceEpoch: number | undefined
}

/** One partition's part of a fetch response. */
export interface FetchedBatches {
  /** The batches as received. The last one may be incomplete. The buffer is valid until `onBatches` settles. */
  readonly records: Buffer
  /** Under read_committed, the base offsets of the batches of aborted transactions. */
  readonly abortedBatches?: ReadonlySet<number> | undefined
  readonly fetchOffset: number
  readonly highWatermark: number
  readonly lastStableOffset: number
  /** Set if fetches end below the high watermark, as they do at the last stable offset under read_committed. */
  readonly readableEnd?: number | undefined
  readonly logStartOffset: number
  /** The leader epoch of the source partition at the time of the response. */
  readonly leaderEpoch: number
  /** The broker that responded. Each replica is compacted on its own, so an offset gap says nothing about another. */
  readonly replica: number
  readonly isFromLeader: boolean
  /** The monotonic time at which the source still had the offsets of the last call, if a fetch has found that. */
  readonly unchangedAtMs?: number | undefined
  /** The monotonic time at which the request was sent. The offsets are no older. */
  readonly sentMs: number
  /** The monotonic time at which the response arrived. */
  readonly receivedMs: number
  /** Returns `records` to the fetcher before `onBatches` settles, so that a long call delays no other partition. */
  readonly release?: (() => void) | undefined
}

export type TransientFetchError =
  | {
      readonly kind: 'offset-out-of-range'
      readonly fetchOffset: number
      readonly earliest: number
      readonly latest: number
      /** The monotonic time at which the two offsets were requested. They are no older. */
      readonly sentMs: number
    }
  | { readonly kind: 'topic-missing'; readonly message: string }
  /** The topic exists and does not have this partition. */
  | { readonly kind: 'partition-missing'; readonly message: string }
  | { readonly kind: 'topic-id-changed'; readonly expected: Uuid; readonly found: Uuid }
  | { readonly kind: 'authorization'; readonly message: string }
  | { readonly kind: 'corrupt'; readonly message: string }
  | { readonly kind: 'unreachable'; readonly failure: SourceFailure; readonly message: string }

/**
 * How the fetcher continues with a partition. With `retryAfterMs`, it waits that long without holding any of the
 * partition's bytes, and then fetches from the sink's `position`.
 */
export type SinkDecision = 'continue' | 'stop' | { readonly retryAfterMs: number }

/** Receives one partition's data in order, one call at a time. */
export interface FetchSink {
  /** Source topic id that this mirror is bound to; undefined if the source has none. */
  readonly topicId: Uuid | undefined
  /** The fetcher calls this after each call of another method, and delivers only a fetch at that offset. */
  position(): FetchPosition
  /**
   * The response to OffsetForLeaderEpoch for `lastSourceEpoch`. The fetcher sends that request before the first fetch
   * after every connect or leader change.
   */
  onEpochEnd(response: EpochEnd & { readonly requestedEpoch: number }): Promise<SinkDecision>
  /**
   * Replaces `onEpochEnd` if the source lacks OffsetForLeaderEpoch or its batches carry no epoch: the sink has to
   * compare batches. Such a source may not report leader changes, so this is also called after every failed fetch.
   */
  onEpochsUnavailable(): Promise<SinkDecision>
  /**
   * The fetcher delivers no more of this partition until the call settles, which is the backpressure. It is called for
   * every response with records or changed offsets, and every one to five seconds otherwise.
   */
  onBatches(batches: FetchedBatches): MaybePromise<SinkDecision>
  /** A problem of this partition; the fetcher backs off and retries on 'continue'. */
  onTransientError(error: TransientFetchError): Promise<SinkDecision>
  /**
   * A rate limit delays the next response for long, and the source can receive records unseen meanwhile. Unlike the
   * other methods, this can be called while one of them runs. The next response is delivered even if it is empty.
   */
  onThrottled(atMs: number): void
}

/** `mirror.max.bytes.per.second`, or a client quota of the source cluster. */
export type RateLimit = 'LINK_RATE_LIMIT' | 'SOURCE_QUOTA'

/** Fetches many partitions of one source, and passes each one's batches to its sink. */
export interface SourceFetcher {
  /** Does nothing if the partition is already started. Never throws: the sink receives all errors. */
  start(topic: string, partition: number, sink: FetchSink): void
  /** After it resolves the sink is not called any more. */
  stop(topic: string, partition: number): Promise<void>
  /** True while the partition's data is in flight or queued behind other data. */
  waitsForLine(topic: string, partition: number): boolean
  /** Limits the bytes per second of all partitions together. Undefined removes the limit. */
  limitRate(bytesPerSecond: number | undefined): void
  /** The limit that currently sets the pace of the partition's fetches. A limit that is not reached does not count. */
  bindingLimit(topic: string, partition: number): RateLimit | undefined
  /** How long that limit or the source has throttled fetches, summed over all connections. */
  readonly heldBackMs: number
}
