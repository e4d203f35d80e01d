/** The contract of the log ports. Each adapter and each fake runs the cases of every role that it implements. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { TestNode } from '../../broker/server/fakes/test-node.ts'
import { ByteBudget } from '../../core/async/byte-budget.ts'
import { ZERO_UUID } from '../../core/uuid.ts'
import { BrokerClient } from '../../kafka/client/broker-client.ts'
import type { Connection } from '../../kafka/client/shared-requests.ts'
import { batchesIn } from '../../kafka/protocol/batches/batch-iteration.ts'
import { CrashingProcess } from '../../link/fakes/crashing-process.ts'
import { batchAt } from '../../link/fakes/engine-fixture.ts'
import { FakeMirrorLog, FakePartition, ledByKafka } from '../../link/fakes/fake-mirror-log.ts'
import { KafkaBrokerLog } from './joined/kafka-broker-log.ts'
import { MirrorLogService } from './joined/mirror-log-service.ts'
import { NodeLogs, OtherNodeLog } from './joined/other-node-log.ts'
import { LocalMirrorLog } from './mirror-log.ts'

const PRODUCER = 2n ** 60n

/** Offsets 0 to 2 are plain records. Offsets 3 and 4 are an open transaction. */
async function filled(log: LocalMirrorLog | FakeMirrorLog) {
  const batches = [batchAt(0, 3), batchAt(3, 2, { producerId: PRODUCER, transactional: true })]
  await log.append(Buffer.concat(batches), { expectedEndOffset: 0 })
  await log.flush()
  return log
}

const fake = () => filled(new FakeMirrorLog(new FakePartition(), new CrashingProcess()))

const local = (node: TestNode) =>
  filled(
    new LocalMirrorLog(node.partition('orders'), node.replicas, { reclaim: undefined, diskSlots: new ByteBudget(1) }),
  )

async function onOtherNode(node: TestNode) {
  const log = await local(node)
  const service = new MirrorLogService({ open: async () => log, endingProblem: () => undefined })
  const overJson = (value: unknown) => JSON.parse(JSON.stringify(value))
  const logs = new NodeLogs({ send: async (_node, requests) => overJson(await service.serve(overJson(requests))) })
  const { leaderEpoch } = log.state()
  return OtherNodeLog.open({ topicId: ZERO_UUID, partition: 0, leader: 1, leaderEpoch, call: logs.call.bind(logs) })
}

async function overKafkaProtocol(node: TestNode) {
  const { leaderEpoch } = (await local(node)).state()
  const send = async (...call: Parameters<TestNode['call']>) => ({ response: await node.call(...call), release() {} })
  const client = new BrokerClient({ to: async () => ({ send, versionFor: () => 10 }) as unknown as Connection })
  return KafkaBrokerLog.open({ topic: 'orders', partition: 0, placed: { leader: 1, leaderEpoch }, client })
}

const mirrorLogs = { LocalMirrorLog: local, FakeMirrorLog: fake }
const nodeLogs = { ...mirrorLogs, OtherNodeLog: onOtherNode }
const allLogs = { ...nodeLogs, KafkaBrokerLog: overKafkaProtocol, 'the fake KafkaLog': () => fake().then(ledByKafka) }

function each<Logs extends Record<string, (node: TestNode) => Promise<unknown>>>(
  logs: Logs,
  behaviour: string,
  check: (log: Awaited<ReturnType<Logs[keyof Logs]>>) => Promise<void>,
) {
  for (const [name, open] of Object.entries(logs))
    test(`${name} ${behaviour}`, async t => {
      const node = await TestNode.start()
      t.after(() => node.close())
      await node.createTopic('orders')
      await check((await open(node)) as Parameters<typeof check>[0])
    })
}

each(allLogs, 'reports its offsets and producers', async log => {
  const { logStartOffset, logEndOffset, highWatermark, isEmpty } = await log.refresh()
  deepEqual([logStartOffset, logEndOffset, highWatermark, isEmpty, await log.compactedTo()], [0, 5, 5, false, 0])
  deepEqual([log.producerIdMax(), log.producerIds()], [PRODUCER, [PRODUCER]])
})

each(allLogs, 'reads whole batches within the limit, and at least one', async log => {
  const read = async (offset: number, maxBytes: number) =>
    [...batchesIn(await log.readBatches({ offset, maxBytes }))].map(({ baseOffset }) => baseOffset)
  deepEqual([await read(1, 1000), await read(1, 1), await read(4, 1000), await read(5, 1000)], [[0, 3], [0], [3], []])
})

each(allLogs, 'aborts an open transaction once', async log => {
  const open = log.openTransactions()
  deepEqual(
    open.map(({ producerId, firstOffset }) => [producerId, firstOffset]),
    [[PRODUCER, 3]],
  )
  deepEqual(await log.abortOpenTransactions(), open)
  deepEqual([await log.abortOpenTransactions(), log.openTransactions(), log.state().logEndOffset], [[], [], 6])
})

each(nodeLogs, 'keeps mirrored records when it is reclaimed, and moves its end over an offset gap', async log => {
  await log.reclaim()
  const { logStartOffset, logEndOffset } = await log.startAt(100)
  // No client reads the fake, so it has no marker at the end of the gap.
  const lastOffset = log instanceof FakeMirrorLog ? 4 : 99
  deepEqual([logStartOffset, logEndOffset, (await log.lastBatch())?.lastOffset], [0, 100, lastOffset])
})

each(nodeLogs, 'resets a producer with one marker', async log => {
  await log.abortOpenTransactions()
  await log.resetProducers([PRODUCER])
  deepEqual([log.state().logEndOffset, log.producerIds(), log.producerIdMax()], [7, [], PRODUCER])
})

each(mirrorLogs, 'appends only at the expected end offset and leader epoch', async log => {
  const { leaderEpoch } = log.state()
  equal((await log.append(batchAt(5, 1), { expectedEndOffset: 3 })).kind, 'retry')
  equal((await log.append(batchAt(5, 1), { expectedEndOffset: 5, leaderEpoch: leaderEpoch + 1 })).kind, 'retry')
  const appending = log.append(batchAt(8, 1), { expectedEndOffset: 5, leaderEpoch })
  equal((await log.settle()).logEndOffset, 9)
  deepEqual(await appending, { kind: 'appended' })
})

each(mirrorLogs, 'raises its start at most to the high watermark, and never lowers it', async log => {
  const raise = async (offset: number) =>
    (await log.raiseLogStart(offset, { reason: 'source_log_start', sourceLogStart: offset })).logStartOffset
  deepEqual([await raise(2), await raise(1), await raise(50)], [2, 2, 5])
})

each(mirrorLogs, 'drops truncated transactions', async log => {
  deepEqual(
    [(await log.truncate(3, { reason: 'restore', recordedOffset: 3 })).logEndOffset, log.openTransactions()],
    [3, []],
  )
})
