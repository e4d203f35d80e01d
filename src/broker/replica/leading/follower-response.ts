/**
 * The rules for a Fetch response to a follower. If a leader breaks one, a Kafka broker stops replicating the partition
 * until the next leader epoch, or builds a wrong index of aborted transactions.
 */
import assert from 'node:assert/strict'
import { BatchCursor, sharedCursor } from '../../../kafka/protocol/batches/batch-cursor.ts'
import { readBatchHeader } from '../../../kafka/protocol/batches/batch-header.ts'
import { decodeControlRecord } from '../../../kafka/protocol/batches/control-batch.ts'
import type { Replica } from '../replica.ts'

/** The largest relative offset in a segment's index. */
const OFFSETS_SPAN_MAX = 0x7fff_ffff

/**
 * Returns the part of `records` that the follower may get now. Asserts that the batches are whole, ascend from the
 * fetch offset, have no future leader epoch and fit the offset range of one segment.
 */
export function responseForFollower(
  partition: Replica,
  records: Buffer,
  from: { readonly fetchOffset: number },
): Buffer {
  const { leaderEpoch } = partition
  const cursor = sharedCursor
  let next = from.fetchOffset
  let first: number | undefined
  let holdsMarkers = false
  for (let at = 0; at < records.length; at += cursor.sizeBytes) {
    assertRule(partition, cursor.moveTo(records, at) === 'whole', 'followers get whole batches')
    assertRule(
      partition,
      cursor.lastOffset >= next && (first === undefined || cursor.baseOffset >= next),
      'batches ascend',
    )
    if (cursor.leaderEpoch < 0 || cursor.leaderEpoch > leaderEpoch)
      assert.fail(`${partition.name}: epoch ${cursor.leaderEpoch} has not begun`)
    first ??= cursor.baseOffset
    holdsMarkers ||= cursor.isControl
    next = cursor.lastOffset + 1
  }
  assertRule(partition, next - (first ?? next) <= OFFSETS_SPAN_MAX, 'an answer spans more than a segment can')
  return holdsMarkers ? untilProducerReturns(records) : records
}

function assertRule(partition: Replica, isKept: boolean, rule: string): void {
  if (!isKept) assert.fail(`${partition.name}: ${rule}`)
}

/**
 * Ends a response before a producer's next transaction after its ABORT marker. A Kafka follower applies all
 * transactions of a response before it indexes the aborted ones, and computes each entry's last stable offset from
 * other producers only. The entry would ignore the second transaction, and consumers of that broker could read it even
 * if it is aborted.
 */
export function untilProducerReturns(records: Buffer): Buffer {
  const cursor = new BatchCursor()
  let aborted: Set<bigint> | undefined
  for (let at = 0; cursor.moveTo(records, at) === 'whole'; at += cursor.sizeBytes) {
    if (!cursor.isTransactional || (!cursor.isControl && !aborted)) continue
    const header = readBatchHeader(records, at)
    if (!cursor.isControl && aborted?.has(header.producerId)) return records.subarray(0, at)
    if (cursor.isControl && decodeControlRecord(records, header)?.type === 'abort')
      aborted = (aborted ?? new Set()).add(header.producerId)
  }
  return records
}
