/** A node follows a Kafka leader that has moved the start of the log to tiered storage. */
import { deepStrictEqual, ok, rejects, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { FakeBrokers } from '../../../adapters/destination/joined/fakes/fake-brokers.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { FetchRequest } from '../../../kafka/protocol/messages/01-fetch.ts'
import { dated, Mirror } from '../fakes/tailed-mirror.ts'
import { isStorageFailure } from '../log-failure.ts'
import { applyResponse } from './apply-response.ts'
import type { PartitionResponse, RequestedPartition } from './follow-request.ts'
import { FollowedPartition } from './followed-partition.ts'
import { RemoteTier } from './remote-tier.ts'

const moved = {
  errorCode: ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE,
  highWatermark: 20n,
  logStartOffset: 0n,
} as PartitionResponse

// Broker 2 of the fake has no limit, like a node with a full copy.
for (const [id, expected] of [
  [1002, { reads: 0, tailStart: 20, logEndOffset: 20 }],
  [2, { reads: 1, tailStart: 0, logEndOffset: 2 }],
] as const)
  test(`an empty ${id === 2 ? 'full copy reads the remote tier' : 'tail skips it'}, and keeps the log start offset`, async t => {
    const mirror = await Mirror.start()
    const { cluster } = mirror
    t.after(() => cluster.close())
    await mirror.append(20, dated)
    await mirror.settle()
    await cluster.kill(id, 'machine')
    cluster.replaceDisk(id)
    const refuse = () => {
      throw new Error('the test responds in the place of the leader')
    }
    t.mock.method(mirror.replicas, 'lookupForFollower', refuse)
    await cluster.start(id)
    const partition = cluster.replica(id)
    ok(partition instanceof FollowedPartition)
    const stored = await mirror.replica(1).log.read({ offset: 0, maxBytes: 3000, maxOffset: 20, minOneBatch: true })
    ok(stored.kind === 'batches')
    let reads = 0
    const suspended: Promise<void>[] = []
    await applyResponse({ partition, from: partition.position }, moved, {
      offset: refuse,
      readTiered: async () => {
        reads++
        return stored.records.subarray(0, 2500)
      },
      suspend: work => suspended.push(work),
    })
    await mirror.done(Promise.all(suspended))
    const { logStartOffset, logEndOffset, tail } = partition.log
    deepStrictEqual({ reads, tailStart: tail.startOffset, logEndOffset }, expected)
    strictEqual(logStartOffset, 0)
  })

test('an empty response or a lost connection is retried, and is neither an offset gap nor a disk failure', async () => {
  const brokers = new FakeBrokers()
  brokers.responses.set(1, {
    FetchRequest: ({ topics }: FetchRequest) => {
      const partitions = [
        { partitionIndex: 0, errorCode: 0, highWatermark: 20n, abortedTransactions: null, records: Buffer.alloc(0) },
      ]
      return { throttleTimeMs: 0, errorCode: 0, responses: topics.map(({ topic }) => ({ topic, partitions })) }
    },
  })
  const requested = { partition: { topic: 'orders', index: 0 }, from: { leaderEpoch: 0, fetchOffset: 7 } }
  for (const [broker, reason] of [
    [1, /^cannot read offset 7 from tiered storage: .* raise remote\.log\.manager\.fetch\.max\.bytes\.per\.second$/],
    [2, /^cannot read offset 7 from tiered storage: /],
  ] as const) {
    await rejects(
      new RemoteTier(() => brokers.open(broker), { maxBytes: 1000 }).read(requested as RequestedPartition),
      (error: Error) => reason.test(error.message) && !isStorageFailure(error),
    )
  }
})
