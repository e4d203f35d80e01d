/**
 * One partition's log: the only door to it for replica/, controller/ and destination/. Work is done by the modules
 * beside it.
 */

import type { MaybePromise } from '../../core/async/maybe-promise.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { RetentionEvidence } from '../../core/vocabulary/evidence.ts'
import type { BatchHeader } from '../../kafka/protocol/batches/batch-header.ts'
import { appendAsFollower, type FollowerAppend } from './append-as-follower.ts'
import { type Appended, type AppendResult, appendAsLeader, appendMirror, type LeaderAppend } from './appender.ts'
import { abortedTransactions, type BatchPlace, lastBatch } from './batch-lookup.ts'
import { LogCleaning } from './cleaner/log-cleaning.ts'
import { partitionDirectoryName } from './file-names.ts'
import { forgetProducers } from './forget-producers.ts'
import { continuedEntry, retryingProducerIds } from './forwarded-producers.ts'
import { IndexCache } from './index-cache.ts'
import type { EpochEnd } from './leader-epochs.ts'
import { type LogState, noCheckpoint } from './log-checkpoint.ts'
import type { LogConfig } from './log-config.ts'
import type { LogContents } from './log-contents.ts'
import { type CorruptSegment, LogError } from './log-error.ts'
import { LogReader, type ReadRequest, type ReadResult } from './log-reader.ts'
import { LogTail } from './log-tail.ts'
import { LogWriter } from './log-writer.ts'
import { nodeFileSystem } from './node-file-system.ts'
import type { PartitionLogOptions } from './partition-log-options.ts'
import { loadPartitionMetadata, savePartitionMetadata } from './partition-metadata.ts'
import { checkProducer, type ProducerVerdict } from './producer-check.ts'
import type { ProducerEntry } from './producer-entry.ts'
import type { OpenTransaction } from './producer-state.ts'
import { loadLog } from './recovery.ts'
import { type RetentionRules, retentionEvidence } from './retention.ts'
import type { WriteRoute } from './segment.ts'
import { readSteadily } from './steady-read.ts'
import { maxTimestamp, offsetForTimestamp, type TimestampedOffset } from './time-search.ts'
import type { AbortedTransaction } from './transaction-index.ts'
import { beginAt, growTo, truncateLog } from './truncate-log.ts'
import { truncationPoint } from './truncation.ts'
import { loadTruncationDecision, saveTruncationDecision, type TruncationDecision } from './truncation-decision.ts'

/** For a larger append, the journal's copies cost more than the system call that they save. */
const JOURNALED_BYTES_MAX = 4096

/**
 * Batches in Kafka's on-disk format. Changes of one log run one after the other; reads run beside them. Failures are
 * LogError; one with `failed` set means that this log accepts nothing until it is closed and opened again with
 * recovery.
 */
export class PartitionLog {
  readonly topic: string
  readonly partition: number
  readonly topicId: Uuid | undefined
  readonly directory: string
  /** The cleaner's door. */
  readonly cleaning: LogCleaning
  readonly tail: LogTail
  readonly #contents: LogContents
  readonly #writer: LogWriter
  readonly #reader: LogReader

  private constructor(options: PartitionLogOptions, topicId: Uuid | undefined, contents: LogContents) {
    this.topic = options.topic
    this.partition = options.partition
    this.topicId = topicId
    this.directory = options.directory
    this.#contents = contents
    const checkpoint = options.checkpoint ?? noCheckpoint
    this.#writer = new LogWriter(contents, checkpoint)
    this.cleaning = new LogCleaning({ contents, writer: this.#writer, checkpoint })
    this.tail = new LogTail(this.#parts, () => this.cleaning.cleanedOffset)
    this.#reader = new LogReader(contents)
  }

  /** Opens, recovers or creates the log. What recovery found above `flushedOffset` is durable after the next flush. */
  static async open(options: PartitionLogOptions): Promise<PartitionLog> {
    const { directory, clock, logger, config, segmentBytesMax } = options
    const fs = options.fs ?? nodeFileSystem()
    const stored = options.storedTopicId ?? (await loadPartitionMetadata(fs, directory))
    if (stored && options.topicId && stored !== options.topicId) {
      throw new LogError('topic-id', `${directory} belongs to topic id ${stored}, not ${options.topicId}`)
    }
    const { logStartOffset, recoveryPoint } = (options.checkpoint ?? noCheckpoint).load()
    const contents = await loadLog({
      environment: { fs, cache: options.cache ?? new IndexCache(), clock, logger, segmentBytesMax },
      directory,
      name: partitionDirectoryName(options.topic, options.partition),
      config,
      logStartOffset,
      recoveryPoint: options.recover ? recoveryPoint : undefined,
      damage: options.damage ?? 'truncate',
      neededFrom: options.neededFrom ?? 0,
    })
    if (!stored && options.topicId) await savePartitionMetadata(fs, directory, options.topicId)
    return new PartitionLog(options, stored ?? options.topicId, contents)
  }

  get logStartOffset(): number {
    return this.#contents.logStartOffset
  }

  get logEndOffset(): number {
    return this.#contents.logEndOffset
  }

  /** Everything below is durable. */
  get flushedOffset(): number {
    return this.#writer.flushedOffset
  }

  get sizeBytes(): number {
    return this.#contents.segments.sizeBytes
  }

  /** True if it has no batch, not even below the log start offset or on another broker. */
  get isEmpty(): boolean {
    return this.#contents.isEmpty
  }

  /** Why this log accepts nothing any more; undefined while it is well. */
  get failure(): LogError | undefined {
    return this.#writer.failure
  }

  /** Fails the log. The next recovery verifies that segment and truncates the log at its first invalid batch. */
  failAsCorrupt(error: CorruptSegment): void {
    this.#writer.failAsCorrupt(error)
  }

  /** What a checkpoint must say of this log now. */
  get checkpointState(): LogState {
    return this.#writer.checkpointState
  }

  get config(): LogConfig {
    return this.#contents.config
  }

  /** Holds from the next append on. */
  updateConfig(config: LogConfig): void {
    this.#contents.config = config
  }

  /**
   * Appends client or coordinator batches, already validated, behind the log end: offsets and epoch are stamped in
   * place. `origin` (default client) decides which producer rules hold, `transactionVersion` (default 0) those of a
   * marker; a refusal or duplicate is a value, and appends nothing.
   */
  appendAsLeader(batches: Buffer, options: LeaderAppend): Promise<AppendResult> {
    return this.#writer.append(() => appendAsLeader(this.#contents, batches, { origin: 'client', ...options }))
  }

  /**
   * Appends batches of a source as they are, holes included; only the epoch is stamped, in place. Rejects with
   * 'conflict' if the log does not end at `expectedEndOffset`. The first batch of an empty log may begin below its
   * start. With `unawaited`, no follower or consumer waits for the batches, and they may bypass the page cache unless
   * the log was read recently.
   */
  appendMirror(
    batches: Buffer,
    {
      leaderEpoch,
      expectedEndOffset,
      unawaited,
    }: { leaderEpoch: number; expectedEndOffset: number; unawaited?: boolean },
  ): MaybePromise<Appended> {
    const { beginInsideBatch: beginInside } = this.#writer
    const options = { leaderEpoch, expectedEndOffset, route: this.#routeOf(batches, unawaited), beginInside }
    return this.#writer.appendNow(appendMirror.bind(undefined, this.#contents, batches, options))
  }

  #routeOf({ length }: Buffer, unawaited = false): WriteRoute {
    if (length <= JOURNALED_BYTES_MAX) return 'journal'
    return unawaited && !this.#reader.isActive ? 'direct' : 'cache'
  }

  /** Appends batches of the leader as they are, epochs included; otherwise like `appendMirror`. */
  appendAsFollower(batches: Buffer, options: FollowerAppend): Promise<Appended> {
    const { beginInsideBatch: beginInside } = this.#writer
    return this.#writer.append(() => appendAsFollower(this.#contents, batches, { ...options, beginInside }))
  }

  /** Resolves when everything appended before the call is durable. Concurrent calls share a pass. */
  flush(): Promise<void> {
    return this.#writer.flush()
  }

  read(request: ReadRequest): Promise<ReadResult> {
    return this.#reader.read(request)
  }

  /** The result of `read`, if it needs no wait. */
  tryRead(request: ReadRequest): ReadResult | undefined {
    return this.#reader.tryRead(request)
  }

  /** First record at or after the log start with at least this timestamp. */
  offsetForTimestamp(timestamp: bigint): Promise<TimestampedOffset | undefined> {
    return readSteadily(this.#contents, () => offsetForTimestamp(this.#contents, timestamp))
  }

  /** First record with the largest timestamp (ListOffsets -3). */
  maxTimestamp(): Promise<TimestampedOffset | undefined> {
    return readSteadily(this.#contents, () => maxTimestamp(this.#contents))
  }

  /** The newest batch, undefined if the log holds none. */
  lastBatch(): Promise<BatchPlace | undefined> {
    return readSteadily(this.#contents, () => lastBatch(this.#contents))
  }

  /** What an append of this batch by a client would meet; `appendAsLeader` asks itself, atomically. */
  checkProducer(header: BatchHeader, forwardingKey?: string): ProducerVerdict {
    return checkProducer(header, this.producer(header.producerId, forwardingKey), { origin: 'client' })
  }

  /** The forwarded ids whose producers may still retry a batch that the log has under that id. */
  retryingProducerIds(): bigint[] {
    return retryingProducerIds(this.#contents.producers)
  }

  /**
   * Where read_committed readers stop; not below the log start. `highWatermark` must not go back except after a
   * truncation.
   */
  lastStableOffset(highWatermark: number): number {
    return Math.max(this.logStartOffset, this.#contents.producers.lastStableOffset(highWatermark))
  }

  /** Open transactions, the oldest first. */
  openTransactions(): OpenTransaction[] {
    return this.#contents.producers.openTransactions()
  }

  /** Aborted transactions with records in [fromOffset, toOffset), in the order of their markers. */
  abortedTransactions(fromOffset: number, toOffset: number): Promise<AbortedTransaction[]> {
    return readSteadily(this.#contents, () => abortedTransactions(this.#contents, fromOffset, toOffset))
  }

  /** Producers with state, for DescribeProducers. */
  producers(): Iterable<ProducerEntry> {
    return this.#contents.producers.entries()
  }

  producer(producerId: bigint, forwardingKey?: string): ProducerEntry | undefined {
    return continuedEntry(this.#contents.producers, producerId, forwardingKey)
  }

  /** Forgets idle producers; the node calls it now and then. */
  removeExpiredProducers(): void {
    const { producers, environment, config } = this.#contents
    producers.removeExpired(environment.clock.nowMs(), config.producerIdExpirationMs)
  }

  /**
   * Nobody is fenced, refused or taken for a repetition any more because of what producers appended so far, nor after a
   * restart once this is flushed. No transaction may be open.
   */
  forgetProducers(kept?: ReadonlySet<bigint>, forwardingKey?: string): Promise<void> {
    return this.#writer.append(() => forgetProducers(this.#contents, kept, forwardingKey))
  }

  /** Largest producer id in the life of the log, -1n if none. */
  get maxProducerId(): bigint {
    return this.#contents.producers.maxProducerId
  }

  get latestEpoch(): number | undefined {
    return this.#contents.epochs.latest?.epoch
  }

  /** Epoch and offset as in OffsetForLeaderEpoch; both -1 if the log does not know the epoch. */
  endOffsetForEpoch(epoch: number): EpochEnd {
    return this.#contents.epochs.endOffsetFor(epoch, this.logEndOffset)
  }

  /** Epoch of the record at `offset`. */
  epochAt(offset: number): number | undefined {
    return this.#contents.epochs.epochAt(offset)
  }

  /**
   * A new leader epoch begins, in memory: it becomes durable before its first batch is written, and with a clean stop.
   * A crash forgets an epoch without batches, and the next one, which the cluster makes higher, begins at the same
   * offset.
   */
  assignEpochStart(epoch: number, startOffset: number): Promise<void> {
    return this.#writer.change(async () => this.#contents.epochs.assign(epoch, startOffset))
  }

  /** Drops everything from `offset` on, durably. The end becomes `offset`, or the base of the batch that held it. */
  truncateTo(offset: number): Promise<void> {
    return this.#writer.change(() => truncateLog(this.#parts, offset))
  }

  /** Like `truncateTo`, for a leader whose followers must drop the same records. The decision is durable first. */
  truncateAsLeader(offset: number, leaderEpoch: number): Promise<void> {
    return this.#writer.change(async () => {
      if (offset < this.logEndOffset) {
        const point = await truncationPoint(this.#contents, offset)
        const endOffset = Math.min(offset, Math.max(point, this.logStartOffset))
        await saveTruncationDecision(this.#contents, { leaderEpoch, endOffset })
      }
      await truncateLog(this.#parts, offset)
    })
  }

  /** What the last `truncateAsLeader` decided, in this process or an earlier one. */
  truncationDecision(): Promise<TruncationDecision | undefined> {
    return loadTruncationDecision(this.#contents)
  }

  /** Drops everything and begins at `offset`. */
  truncateFullyAndStartAt(offset: number): Promise<void> {
    return this.#writer.change(() => beginAt(this.#parts, offset))
  }

  /** Raises the log start, at most to the log end ('out-of-range' above it); never lowers it. */
  raiseLogStartOffset(offset: number): Promise<void> {
    return this.#writer.raiseLogStart(offset)
  }

  /** Finds the segments that `retention.ms` and `retention.bytes` condemn. Raising the log start removes them. */
  retentionEvidence(highWatermark: number, rules: RetentionRules): Promise<RetentionEvidence | undefined> {
    return this.#writer.change(() => this.#writer.alone(() => retentionEvidence(this.#contents, highWatermark, rules)))
  }

  /**
   * Moves the log end forward, leaving a hole, durably; a log without batches begins there instead. Does nothing below
   * the end. No consumer can reach such an end, so it serves only to test the logs that earlier releases have left.
   */
  extendTo(offset: number): Promise<void> {
    return this.#writer.change(() => growTo(this.#parts, offset))
  }

  /**
   * Makes everything durable and closes the files. `clean` is false if something failed: the next start must recover.
   * Rejects, and can be repeated, while journaled appends cannot be written to their segment.
   */
  async close(): Promise<{ clean: boolean }> {
    await this.cleaning.stop()
    return await this.#writer.close()
  }

  /** Closes the log and marks its directory as deleted. Resolves to the new path, which the caller removes. */
  async delete(): Promise<string> {
    await this.cleaning.stop()
    return await this.#writer.delete(this)
  }

  get #parts() {
    return { contents: this.#contents, writer: this.#writer }
  }
}
