/** What each kind of evidence permits, and that an unknown value permits nothing. */
import { deepStrictEqual, ok, throws } from 'node:assert/strict'
import { test } from 'node:test'
import {
  checkGrant,
  checkRemoval,
  checkReplicaRemoval,
  checkStart,
  checkTruncation,
  coveredBy,
  type DropEvidence,
  MissingEvidence,
  type StartEvidence,
  type TruncationEvidence,
} from './evidence.ts'

const OFFSETS = Array.from({ length: 21 }, (_, offset) => offset)

function permits(check: () => void): boolean {
  try {
    check()
    return true
  } catch (error) {
    if (error instanceof MissingEvidence) return false
    throw error
  }
}

const highestStart = (evidence: StartEvidence | DropEvidence): number | undefined =>
  OFFSETS.findLast(offset => permits(() => checkStart('orders-0', offset, evidence)))
const lowestEnd = (evidence: TruncationEvidence): number | undefined =>
  OFFSETS.find(offset => permits(() => checkTruncation('orders-0', offset, evidence)))
const reports = (...ends: number[]) => ({ brokers: [0, 1], reportedEnds: new Map(ends.entries()) })

test('retention needs a known timestamp below the cutoff, or enough kept bytes', () => {
  const byTime = (largestTimestampMs: number) =>
    highestStart({ reason: 'retention_time', endOffset: 7, largestTimestampMs, cutoffMs: 100 })
  deepStrictEqual([0, 99].map(byTime), [7, 7])
  deepStrictEqual([100, -1, -Infinity, Number.NaN].map(byTime), Array(4).fill(undefined))
  const bySize = (keptBytes: number, retentionBytes: number) =>
    highestStart({ reason: 'retention_size', endOffset: 7, keptBytes, retentionBytes })
  deepStrictEqual([bySize(50, 50), bySize(49, 50), bySize(50, -1)], [7, undefined, undefined])
})

test('a reported offset is the bound, unless it is unknown', () => {
  for (const [offset, bound] of [[7, 7], [-1], [Number.NaN], [Infinity]] as [number, number?][])
    deepStrictEqual(
      [
        highestStart({ reason: 'source_log_start', sourceLogStart: offset }),
        highestStart({ reason: 'leader_log_start', leaderLogStart: offset }),
        highestStart({ reason: 'delete_records', requestedOffset: offset }),
        highestStart({ reason: 'fillers', fillersEnd: offset }),
        lowestEnd({ reason: 'leader_log_end', leaderLogEnd: offset }),
        lowestEnd({ reason: 'restore', recordedOffset: offset }),
        lowestEnd({ reason: 'source_divergence', sharedEnd: offset, policy: 'truncate' }),
        lowestEnd({ reason: 'lost_marker', transactionStart: offset, policy: 'truncate' }),
        lowestEnd({ reason: 'foreign_markers', firstOffset: offset, records: 0 }),
      ],
      Array(9).fill(bound),
    )
  const diverging = (leaderEpochEnd: number) =>
    lowestEnd({ reason: 'leader_divergence', leaderEpochEnd, localEpochEnd: 9 })
  deepStrictEqual([7, 12, -1].map(diverging), [7, 9, undefined])
})

test('neither the fail policy nor a foreign record permits a truncation', () => {
  deepStrictEqual(
    [
      lowestEnd({ reason: 'source_divergence', sharedEnd: 7, policy: 'fail' }),
      lowestEnd({ reason: 'lost_marker', transactionStart: 7, policy: 'fail' }),
      lowestEnd({ reason: 'foreign_markers', firstOffset: 7, records: 1 }),
    ],
    [undefined, undefined, undefined],
  )
})

test('a broker that has not reported may have the records', () => {
  const cases = [reports(3, 5), reports(3, 9), reports(3, -1), reports(3), { ...reports(), brokers: [] }]
  const unknown = [undefined, undefined, undefined]
  deepStrictEqual(
    cases.map(of => lowestEnd({ reason: 'brokers_log_end', ...of })),
    [5, 9, ...unknown],
  )
  deepStrictEqual(
    cases.map(of => highestStart({ reason: 'lost_range', localStartOffset: 9, ...of })),
    [9, undefined, ...unknown],
  )
})

test('a drop ends at the high watermark, and needs at least one in-sync Kafka broker', () => {
  const drop = (inSyncBrokers: number[], requiredBrokers: number) =>
    highestStart({ reason: 'on_kafka_brokers', highWatermark: 7, inSyncBrokers, requiredBrokers })
  deepStrictEqual([drop([1, 2], 2), drop([1], 2), drop([], 0)], [7, undefined, undefined])
})

test('a replica goes with its own topic, or by an assignment that names other brokers', () => {
  const replica = { name: 'orders-0', topicId: 'a', brokerId: 1 }
  const moved = (replicas: number[]) =>
    permits(() => checkReplicaRemoval(replica, { reason: 'replica_moved', replicas }))
  deepStrictEqual([[2], [2, 1], []].map(moved), [true, false, false])
  checkReplicaRemoval(replica, { reason: 'topic_deleted', deletedTopicId: 'a' })
  throws(
    () => checkReplicaRemoval(replica, { reason: 'topic_deleted', deletedTopicId: 'b' }),
    /refused to delete the log of orders-0, because the evidence does not permit it: .*"deletedTopicId":"b"/,
  )
})

test('a resource is deleted only if the evidence names it exactly', () => {
  const acl = { resourceType: 2, patternType: 3, resourceName: 'orders', principal: 'User:a', host: '*' }
  const [read, write] = [3, 4].map(operation => ({ ...acl, operation, permissionType: 3 }))
  ok(read && write)
  checkRemoval('ACL', [read], { reason: 'ownership_record', recorded: [{ ...read }] })
  throws(() => checkRemoval('ACL', [read, write], { reason: 'ownership_record', recorded: [read] }), MissingEvidence)
  throws(() => checkRemoval('file', ['grants.sh'], { reason: 'ownership_record', recorded: [] }), /the file grants.sh/)
  throws(() => checkRemoval('topic', ['a', 'b'], { reason: 'operator_request', requested: ['a'] }), /the topic b/)
  deepStrictEqual(coveredBy(['own', 'own-copy'], { reason: 'reserved_name', pattern: /^own$/ }), ['own'])
})

test('an unknown default access permits no first ACL', () => {
  const unknown = { hasAcl: false, allowsIfNoAcl: undefined, keepsAccess: false }
  deepStrictEqual(
    [{}, { allowsIfNoAcl: true }, { allowsIfNoAcl: false }, { hasAcl: true }, { keepsAccess: true }].map(known =>
      permits(() => checkGrant('orders', { ...unknown, ...known })),
    ),
    [false, false, true, true, true],
  )
  checkGrant('orders', { deniedOperations: ['READ'] })
  throws(() => checkGrant('orders', { deniedOperations: [] }), /refused to create the first ACL on orders/)
})
