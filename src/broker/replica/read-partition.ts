/** Reads one partition for a fetch, with Kafka's checks of epochs and offsets; fetch-from-log.ts calls it. */
import assert from 'node:assert/strict'
import type { MaybePromise } from '../../core/async/maybe-promise.ts'
import type { Mutable } from '../../core/mutable.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import type { ReadRequest, ReadResult } from '../log/log-reader.ts'
import {
  boundOf,
  type FetchQuery,
  type FetchTarget,
  type FollowerId,
  ofFollower,
  type PartitionSource,
  type ReadSnapshot,
} from './fetch-query.ts'
import { responseForFollower } from './leading/follower-response.ts'
import { errorCodeOf } from './log-failure.ts'
import { PartitionUnavailable } from './partition-unavailable.ts'
import type { Replica } from './replica.ts'
import type { FollowerRead } from './tail/follower-read.ts'

/** The response for one partition. Offsets are -1 if an error leaves them unknown. */
export interface FetchedPartition {
  readonly errorCode: number
  readonly highWatermark: number
  readonly lastStableOffset: number
  readonly logStartOffset: number
  /** Whole batches; the first may begin below the fetch offset. */
  readonly records: Buffer
  /** null unless read_committed. */
  readonly abortedTransactions: readonly { readonly producerId: bigint; readonly firstOffset: number }[] | null
  /** Set if the fetcher's log has diverged: the largest local epoch not above the fetcher's, and its end offset. */
  readonly divergingEpoch: { readonly epoch: number; readonly endOffset: number } | undefined
}

export interface ReadLimits {
  readonly query: FetchQuery
  readonly follower: FollowerId
  readonly bytesMax: number
  /** Return one batch even if it is larger than `bytesMax`. */
  readonly atLeastOneBatch: boolean
  /** True for the first read of a request, which records a follower's position. */
  readonly recordsProgress: boolean
  readonly segments: PartitionSource['followerSegments']
}

const EMPTY = Buffer.alloc(0)

export interface PartitionRead {
  readonly result: FetchedPartition
  /** Undefined for a partition that could not be read. */
  readonly snapshot: ReadSnapshot | undefined
}

/**
 * Never fails: an error is part of the result. Synchronous for a reader that follows the log end.
 */
export function readPartition(
  source: PartitionSource,
  target: FetchTarget,
  limits: ReadLimits,
): PartitionRead | Promise<PartitionRead> {
  let partition: Replica | undefined
  try {
    const led = ofFollower(limits.query)
      ? (source.lookupForFollower?.(target, limits.follower) ?? source.lookup(target.topicId, target.partition))
      : undefined
    partition = led ?? replicaFor(source, target, limits.query)
    const epochError = partition.leaderEpochError(target.currentLeaderEpoch)
    if (epochError !== ErrorCode.NONE) return refused(epochError)
    const diverging = divergence(partition, target)
    if (!diverging) {
      assertInRange(partition, target.fetchOffset)
      const { replicaId, brokerEpoch } = limits.follower
      if (limits.recordsProgress) led?.followerFetched({ replicaId, brokerEpoch, fetchOffset: target.fetchOffset })
    }
    const snapshot = snapshotOf(partition, target, limits.query, led)
    if (diverging) return { result: { ...responseOf(snapshot, limits.query), divergingEpoch: diverging }, snapshot }
    const dropped = led?.followerRead(limits.query.replicaId, target.fetchOffset)
    if (dropped) return readDropped(dropped, { snapshot, target }, limits)
    if (target.fetchOffset >= snapshot.bound) return { result: responseOf(snapshot, limits.query), snapshot }
    const result = read(snapshot, target, limits)
    return result instanceof Promise ? awaitRead(source, snapshot, result) : { result, snapshot }
  } catch (error) {
    return failed(source, partition, error)
  }
}

const awaitRead = (
  source: PartitionSource,
  snapshot: ReadSnapshot,
  reading: Promise<FetchedPartition>,
): Promise<PartitionRead> =>
  reading.then(
    result => ({ result, snapshot }),
    error => failed(source, snapshot.partition, error),
  )

/** True if a consumer fetches records that only the Kafka brokers have. */
export function isReplay(source: PartitionSource, query: FetchQuery): boolean {
  if (!source.tails || ofFollower(query)) return false
  return query.targets.some(target => {
    try {
      const { log } = replicaFor(source, target, query)
      return target.fetchOffset >= log.logStartOffset && target.fetchOffset < log.tail.startOffset
    } catch {
      // The read reports the error.
      return false
    }
  })
}

function failed(source: PartitionSource, partition: Replica | undefined, error: unknown): PartitionRead {
  if (error instanceof PartitionUnavailable) return refused(error.errorCode)
  if (partition?.unavailable) return refused(partition.unavailable.errorCode)
  const errorCode = errorCodeOf(error)
  if (partition && errorCode === ErrorCode.KAFKA_STORAGE_ERROR) source.storageFailed(partition, error)
  return refused(errorCode)
}

/** For a follower below the tail. Throws PartitionUnavailable. */
function readDropped(
  dropped: FollowerRead,
  { snapshot, target }: { readonly snapshot: ReadSnapshot; readonly target: FetchTarget },
  limits: ReadLimits,
): PartitionRead {
  const { fetchOffset: offset, lastFetchedEpoch: epoch } = target
  const result = responseOf(snapshot, limits.query)
  const maxBytes = Math.min(limits.bytesMax, segmentBytesOf(snapshot.partition, limits))
  const step = dropped.next({ offset, isEmpty: epoch < 0, maxBytes, minOneBatch: limits.atLeastOneBatch })
  if (step.kind === 'pending') return { result, snapshot: { ...snapshot, isReadReady: step.isReady } }
  if (step.kind === 'rewind')
    return { result: { ...result, divergingEpoch: { epoch, endOffset: step.offset } }, snapshot }
  return { result: { ...result, records: forFollower(step.records, snapshot, limits) }, snapshot }
}

function read(snapshot: ReadSnapshot, target: FetchTarget, limits: ReadLimits): MaybePromise<FetchedPartition> {
  const { partition, bound } = snapshot
  const { fetchOffset: offset } = target
  const { query, bytesMax, atLeastOneBatch } = limits
  const response = responseOf(snapshot, query)
  if (bytesMax <= 0 && !atLeastOneBatch) return response
  // A broker returns a whole batch whatever the limit is, and the rest of a response may have no room for it.
  const isRest = !atLeastOneBatch && bytesMax < target.partitionBytesMax
  if (isRest && offset < partition.log.tail.startOffset) return response
  const found = readWithin(partition, query.memory, {
    offset,
    maxOffset: bound,
    maxBytes: Math.max(0, Math.min(bytesMax, segmentBytesOf(partition, limits))),
    minOneBatch: atLeastOneBatch,
    withAborted: response.abortedTransactions !== null,
    // A follower that catches up reads old data, and would retry a corrupt batch forever.
    verify: ofFollower(query) && offset < partition.highWatermark,
    allocate: query.memory?.allocate ?? Buffer.allocUnsafe,
  })
  if (found instanceof Promise) return found.then(withRecords.bind(undefined, response, snapshot, limits))
  return withRecords(response, snapshot, limits, found)
}

function withRecords(
  response: Mutable<FetchedPartition>,
  snapshot: ReadSnapshot,
  limits: ReadLimits,
  found: ReadResult | undefined,
): FetchedPartition {
  if (!found) return response
  // The log start may have moved since.
  if (found.kind === 'offset-out-of-range') throw outOfRange(snapshot.partition, snapshot.fetchOffset)
  response.records = ofFollower(limits.query) ? forFollower(found.records, snapshot, limits) : found.records
  const { led, leaderEpoch } = snapshot
  const { nextOffset } = found
  const endsAtNextOffset = response.records.length === found.records.length
  if (
    endsAtNextOffset &&
    nextOffset > response.highWatermark &&
    led?.commitOnArrival(limits.query.replicaId, nextOffset, leaderEpoch)
  )
    response.highWatermark = nextOffset
  response.abortedTransactions &&= found.aborted ?? []
  return response
}

const segmentBytesOf = (partition: Replica, { query, segments }: ReadLimits): number =>
  ofFollower(query)
    ? (segments?.bytesMax(partition.topic, query.replicaId) ?? partition.settings.segmentBytes)
    : Number.MAX_SAFE_INTEGER

function forFollower(records: Buffer, { partition, fetchOffset }: ReadSnapshot, limits: ReadLimits): Buffer {
  const segmentBytes = segmentBytesOf(partition, limits)
  if (records.length > segmentBytes) {
    limits.segments?.onTooLarge(partition.topic, records.length, limits.query.replicaId)
    // The follower logs this error, and retries.
    throw new PartitionUnavailable(
      ErrorCode.RECORD_LIST_TOO_LARGE,
      `${partition.name}: a batch of ${records.length} bytes does not fit into segments of ${segmentBytes}`,
    )
  }
  return responseForFollower(partition, records, { fetchOffset })
}

/** undefined if there is no memory for what would be read. */
function readWithin(
  partition: Replica,
  memory: FetchQuery['memory'],
  request: ReadRequest,
): ReadResult | Promise<ReadResult | undefined> {
  const found = memory?.hasRoom(request.maxBytes) === false ? undefined : partition.log.tryRead(request)
  if (found?.kind === 'batches') memory?.hold(found.records.length)
  return found ?? reserveAndRead(partition, memory, request)
}

async function reserveAndRead(
  partition: Replica,
  memory: FetchQuery['memory'],
  request: ReadRequest,
): Promise<ReadResult | undefined> {
  const { offset, maxBytes } = request
  const { tail, sizeBytes } = partition.log
  const settle = await memory?.reserve(offset < tail.startOffset ? maxBytes : Math.min(maxBytes, sizeBytes))
  if (memory && !settle) return undefined
  let readBytes = 0
  try {
    const found = await partition.whole.read(request)
    if (found.kind === 'batches') readBytes = found.records.length
    return found
  } finally {
    settle?.(readBytes)
  }
}

function assertInRange(partition: Replica, fetchOffset: number): void {
  const { logStartOffset, logEndOffset } = partition.log
  if (fetchOffset < logStartOffset || fetchOffset > logEndOffset) throw outOfRange(partition, fetchOffset)
}

const outOfRange = (partition: Replica, offset: number) =>
  new PartitionUnavailable(ErrorCode.OFFSET_OUT_OF_RANGE, `${partition.name} does not have offset ${offset}`)

/** Kafka's check of `LastFetchedEpoch` (KIP-595). Throws PartitionUnavailable with OFFSET_OUT_OF_RANGE. */
function divergence(partition: Replica, target: FetchTarget): FetchedPartition['divergingEpoch'] {
  if (target.lastFetchedEpoch < 0) return undefined
  const { epoch, endOffset } = partition.log.endOffsetForEpoch(target.lastFetchedEpoch)
  if (epoch === -1 || endOffset === -1)
    throw new PartitionUnavailable(
      ErrorCode.OFFSET_OUT_OF_RANGE,
      `${partition.name} has no leader epoch ${target.lastFetchedEpoch}`,
    )
  if (target.fetchOffset < partition.log.logStartOffset)
    throw new PartitionUnavailable(ErrorCode.OFFSET_OUT_OF_RANGE, `${partition.name} starts above the fetch offset`)
  return epoch < target.lastFetchedEpoch || endOffset < target.fetchOffset ? { epoch, endOffset } : undefined
}

function replicaFor(source: PartitionSource, { topicId, partition }: FetchTarget, query: FetchQuery): Replica {
  return query.fromAnyReplica ? source.lookupReplica(topicId, partition) : source.lookup(topicId, partition)
}

function snapshotOf(
  partition: Replica,
  target: FetchTarget,
  query: FetchQuery,
  led: ReadSnapshot['led'],
): ReadSnapshot {
  return {
    led,
    partition,
    fetchOffset: target.fetchOffset,
    leaderEpoch: partition.leaderEpoch,
    highWatermark: partition.highWatermark,
    logStartOffset: partition.log.logStartOffset,
    appendedBytes: partition.appendedBytes,
    bound: boundOf(partition, query),
  }
}

function responseOf(snapshot: ReadSnapshot, query: FetchQuery): FetchedPartition {
  if (snapshot.highWatermark < snapshot.logStartOffset)
    assert.fail('a log start above the high watermark fails followers')
  const arrivedEnd = Math.min(snapshot.led?.committedOnArrival(query.replicaId) ?? 0, snapshot.fetchOffset)
  return {
    errorCode: ErrorCode.NONE,
    highWatermark: Math.max(snapshot.highWatermark, arrivedEnd),
    lastStableOffset: snapshot.partition.lastStableOffset,
    logStartOffset: snapshot.logStartOffset,
    records: EMPTY,
    abortedTransactions: query.replicaId < 0 && query.isolation === 'read_committed' ? [] : null,
    divergingEpoch: undefined,
  }
}

export const refusedFetch = (errorCode: number): FetchedPartition => ({
  errorCode,
  highWatermark: -1,
  lastStableOffset: -1,
  logStartOffset: -1,
  records: EMPTY,
  abortedTransactions: null,
  divergingEpoch: undefined,
})

const refused = (errorCode: number) => ({ result: refusedFetch(errorCode), snapshot: undefined })
