/** The follower's offset lookup. */
import { equal, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { isStorageFailure } from '../log-failure.ts'
import { type LeaderConnection, leaderOffset, type RequestedPartition } from './follow-request.ts'

function lookUp(errorCode: number): Promise<number> {
  const response = { topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, errorCode, offset: 7n }] }] }
  const connection = { versionFor: () => 11, send: async () => ({ response }) } as unknown as LeaderConnection
  const requested = { partition: { topic: 'orders', index: 0 }, from: { leaderEpoch: 3 } } as RequestedPartition
  return leaderOffset(connection, requested, { which: 'latest', brokerId: 1 })
}

test("a leader's error code does not count as a failure of the follower's disk", async () => {
  equal(await lookUp(ErrorCode.NONE), 7)
  await rejects(lookUp(ErrorCode.FENCED_LEADER_EPOCH), error => !isStorageFailure(error))
})
