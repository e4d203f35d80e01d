/** Group requests to brokers before Kafka 3.0, which take one group per request. */
import { deepEqual, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { FakeBrokers } from '../../adapters/destination/joined/fakes/fake-brokers.ts'
import { ErrorCode } from '../protocol/errors.ts'
import { findCoordinators, offsetFetch } from './group-requests.ts'
import { perBroker } from './shared-requests.ts'

test('an old broker gets one request per group, and a denied group fails alone', async () => {
  const brokers = new FakeBrokers()
  brokers.responses.set(1, {
    FindCoordinatorRequest: ({ key }: { key: string }) => ({ errorCode: 0, nodeId: key.length, host: 'h', port: 1 }),
    OffsetFetchRequest: ({ groupId }: { groupId: string }) => {
      const partitions = [{ partitionIndex: 0, committedOffset: BigInt(groupId.length), metadata: '', errorCode: 0 }]
      const errorCode = groupId === 'denied' ? ErrorCode.GROUP_AUTHORIZATION_FAILED : 0
      return { errorCode, topics: [{ name: 'orders', partitions }] }
    },
  })
  const connection = { ...(await brokers.to(1)), versionFor: () => 2 }
  const found = await findCoordinators(connection, ['a', 'bb'])
  deepEqual([found.get('a')?.nodeId, found.get('bb')?.nodeId], [1, 2])
  const read = perBroker({ to: async () => connection }, offsetFetch)
  const [[a], [bb]] = await Promise.all([read(1, 'a'), read(1, 'bb'), rejects(read(1, 'denied'), /group denied/)])
  deepEqual([a?.offset, bb?.offset], [1, 2])
})
