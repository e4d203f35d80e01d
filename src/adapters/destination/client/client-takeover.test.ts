/** A topic with records becomes a mirror in client mode: its fence, its transactions, and where the appender continues. */

import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { AclPermission, ALL_OPERATIONS, aclKey } from '../../../broker/metadata/acl.ts'
import { AclResource } from '../../../broker/metadata/authorizer.ts'
import { clientOf } from '../../../broker/server/fakes/test-node.ts'
import { type Clock, systemClock } from '../../../core/async/clock.ts'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { textsOf } from '../../../core/vocabulary/warnings.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { ProduceApi } from '../../../kafka/protocol/messages/00-produce.ts'
import { CreateAclsApi } from '../../../kafka/protocol/messages/30-create-acls.ts'
import { DescribeConfigsApi } from '../../../kafka/protocol/messages/32-describe-configs.ts'
import { DescribeProducersApi } from '../../../kafka/protocol/messages/61-describe-producers.ts'
import { DescribeTransactionsApi } from '../../../kafka/protocol/messages/65-describe-transactions.ts'
import { ListTransactionsApi } from '../../../kafka/protocol/messages/66-list-transactions.ts'
import { batchAt } from '../../../link/fakes/engine-fixture.ts'
import { type AclBinding, allowEveryone, denyWrites, markerOf } from '../../../link/ports/index.ts'
import type { ClientDestination } from './client-destination.ts'
import { ClientBench, createMirror, release } from './fakes/client-bench.ts'
import { denyWrite } from './fence/fence-rules.ts'

const allow = (user: string, name: string): AclBinding => ({
  ...denyWrite(name, `User:${user}`),
  operation: ALL_OPERATIONS,
  permissionType: AclPermission.ALLOW,
})
const blockOf = (topic: string) => [denyWrites(topic), markerOf(denyWrites(topic))]

async function site(t: TestContext, options: { allowIfNoAcl?: boolean; isBound?: boolean; clock?: Clock } = {}) {
  const bench = await ClientBench.start(t, options)
  const grant = (...acls: AclBinding[]) => bench.node.controller.acls.createAcls(acls)
  if (options.isBound && !options.allowIfNoAcl)
    await grant(
      allow('link', '*'),
      { ...allow('link', 'kafka-cluster'), resourceType: AclResource.CLUSTER },
      { ...allow('link', '*'), resourceType: AclResource.TRANSACTIONAL_ID },
    )
  const destination = await bench.open({
    clock: options.clock ?? systemClock,
    allowsIfNoAcl: options.allowIfNoAcl ?? false,
  })
  const { takeover } = destination
  ok(takeover.adoption && takeover.transfer)
  /** Partition 0 has four records, and partition 1 is empty. */
  const addTopic = async (configs: Record<string, string> = {}): Promise<Uuid> => {
    const { topicId } = await bench.node.createTopic('orders', { configs, partitions: 2 })
    await write(0, 4)
    await destination.poll()
    return topicId
  }
  /** As a super user, whom no fence stops. */
  const write = async (index = 1, count = 2) => {
    const topicData = [
      { name: 'orders', partitionData: [{ index, records: batchAt(0, count, { timeMs: Date.now() }) }] },
    ]
    const request = { transactionalId: null, acks: -1, timeoutMs: 1000, topicData }
    const response = await bench.node.call(ProduceApi, request, { version: 12, client: clientOf('admin') })
    equal(response?.responses[0]?.partitionResponses[0]?.errorCode, ErrorCode.NONE)
  }
  return {
    bench,
    destination,
    takeover,
    adoption: takeover.adoption,
    transfer: takeover.transfer,
    grant,
    addTopic,
    write,
  }
}

/** Appends two records to the last partition. */
async function append(destination: ClientDestination, topicId: Uuid, offset: number) {
  const log = await destination.appender.open(topicId, (destination.topicById(topicId)?.partitions ?? 0) - 1)
  return await log.append(batchAt(offset, 2, { timeMs: Date.now() }), { expectedEndOffset: offset })
}

test('a released mirror continues after the records of its clients, again and again', async t => {
  const { bench, destination, takeover, adoption, grant, write } = await site(t)
  await grant(allow('app', 'orders'))
  await destination.poll()
  const topicId = await createMirror(destination, 'orders')
  for (const end of [0, 4, 8]) {
    deepEqual(await append(destination, topicId, end), { kind: 'appended' })
    equal(bench.allows('app', 'WRITE', 'orders'), false)
    const [result] = await destination.finishCalls.serve([{ topicId, partition: 0, startOffset: 0, isCaughtUp: true }])
    deepEqual(result?.kind === 'finished' && [result.log.endOffset, result.log.damage], [end + 2, undefined])
    await release(destination, topicId)
    equal(bench.allows('app', 'WRITE', 'orders'), true)
    await write(0)
    await takeover.takeOver(topicId)
    await adoption.adopt({ topicId, endOffsets: [end + 4], sinceMs: end })
  }
  await destination.alterTopicConfigs(topicId, new Map([['retention.ms', '1']]))
  deepEqual(await destination.fence?.restore(topicId), ['retention.ms'])
})

test('a write after the comparison fails the mirror, and nothing is appended', async t => {
  const { destination, takeover, adoption, addTopic, write } = await site(t)
  const topicId = await addTopic()
  await write()
  await takeover.takeOver(topicId)
  await adoption.adopt({ topicId, endOffsets: [4, 2], sinceMs: 1 })
  await write()
  const result = await append(destination, topicId, 4)
  match(JSON.stringify(result), /"fatal".*another client has written offsets 2 to 3/)
  equal((await destination.openLog(topicId, 1)).state().logEndOffset, 4)
})

test('the start offset of an earlier mirror fills and deletes nothing', async t => {
  const { bench, destination, takeover, adoption, addTopic, write } = await site(t)
  const topicId = await addTopic()
  bench.stored.set(`append/${topicId}/1/startOffset`, Buffer.from('1000'))
  await write()
  await takeover.takeOver(topicId)
  await adoption.adopt({ topicId, endOffsets: [4, 2], sinceMs: 1 })
  deepEqual(await append(destination, topicId, 2), { kind: 'appended' })
  const { logStartOffset, logEndOffset } = (await destination.openLog(topicId, 1)).state()
  deepEqual([logStartOffset, logEndOffset], [0, 4])
})

test('a compacted topic gets delete in its policy only after its retention is unlimited', async t => {
  const { destination, takeover, addTopic } = await site(t)
  const intended = { 'cleanup.policy': 'compact', 'retention.ms': '1000' }
  const topicId = await addTopic(intended)
  const follow = async () => {
    await destination.fence?.follow(topicId, new Map(Object.entries(intended)))
    return Object.keys(intended).map(key => destination.topicConfig(topicId, key)?.value)
  }
  deepEqual(await follow(), ['compact', '1000'])
  await takeover.takeOver(topicId)
  deepEqual(await follow(), ['compact,delete', '-1'])
})

test("the fence replaces a cutover's write block, but only once the topic is adopted", async t => {
  const { bench, destination, takeover, adoption, grant, addTopic } = await site(t, { isBound: true })
  await grant(allow('app', 'orders'), ...blockOf('orders'))
  const topicId = await addTopic()
  const before = bench.acls().map(aclKey)
  equal(await adoption.refusal(topicId), undefined)
  await takeover.takeOver(topicId)
  await release(destination, topicId)
  deepEqual(bench.acls().map(aclKey), before)
  await takeover.takeOver(topicId)
  await adoption.adopt({ topicId, endOffsets: [4, 0], sinceMs: 1 })
  deepEqual(
    [await append(destination, topicId, 0), bench.allows('app', 'WRITE', 'orders')],
    [{ kind: 'appended' }, false],
  )
  await release(destination, topicId)
  equal(bench.allows('app', 'WRITE', 'orders'), true)
})

test('a new mirror replaces the block that has outlived its topic, also where access needs no ACL', async t => {
  const { bench, destination, grant } = await site(t, { isBound: true, allowIfNoAcl: true })
  await grant(...blockOf('orders'), allowEveryone('orders'), markerOf(allowEveryone('orders')))
  await destination.poll()
  const topicId = await createMirror(destination, 'orders')
  deepEqual(await append(destination, topicId, 0), { kind: 'appended' })
  deepEqual([bench.allows('app', 'READ', 'orders'), bench.allows('app', 'WRITE', 'orders')], [true, false])
  await release(destination, topicId)
  deepEqual(bench.acls(), [])
})

test("an operator's DENY stays, and is named by the refusal, the dry run and the stalled mirror", async t => {
  const { destination, adoption, grant } = await site(t, { isBound: true })
  await grant(denyWrites('orders'))
  await destination.poll()
  const named = /DENY WRITE for User:\* from \* on TOPIC 'orders'\W+ stops the nodes too/
  match(
    String(textsOf(await destination.previewMirror({ topic: 'orders', configs: new Map(), source: undefined }))),
    named,
  )
  const topicId = await createMirror(destination, 'orders')
  match((await adoption.refusal(topicId)) ?? '', named)
  match(JSON.stringify(await append(destination, topicId, 0)), named)
})

test('a transaction counts if its coordinator lists the topic, although the leader does not know it', async t => {
  const { bench, adoption, addTopic } = await site(t)
  const topicId = await addTopic()
  const states = ['other', 'orders', 'orders'].map((topic, index) => ({
    errorCode: ErrorCode.NONE,
    transactionalId: `${topic}-${index}`,
    producerId: BigInt(index + 7),
    transactionState: 'Ongoing',
    topics: [{ topic, partitions: [index % 2] }],
  }))
  bench.interceptions.set(ListTransactionsApi.key, () => ({ errorCode: ErrorCode.NONE, transactionStates: states }))
  bench.interceptions.set(DescribeTransactionsApi.key, () => ({ transactionStates: states }))
  deepEqual(await adoption.pendingTransactions(topicId), new Set([8n, 9n]))
  const loading = { errorCode: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, transactionStates: [] }
  bench.interceptions.set(ListTransactionsApi.key, () => loading)
  await rejects(adoption.pendingTransactions(topicId), /COORDINATOR_LOAD_IN_PROGRESS/)
})

test('a transaction that only its leader knows counts, and is left to the operator', async t => {
  const { bench, takeover, adoption, addTopic } = await site(t)
  const topicId = await addTopic()
  const idle = { producerId: 7n, producerEpoch: 0, lastSequence: 1, lastTimestamp: 1n, currentTxnStartOffset: -1n }
  const partitions = [[idle], [idle, { ...idle, producerId: 8n, currentTxnStartOffset: 0n }]].map(
    (activeProducers, partitionIndex) => ({ partitionIndex, errorCode: ErrorCode.NONE, activeProducers }),
  )
  bench.interceptions.set(DescribeProducersApi.key, () => ({ topics: [{ name: 'orders', partitions }] }))
  deepEqual(await adoption.pendingTransactions(topicId), new Set([8n]))
  equal(await takeover.appendAbortMarkers(topicId, 0), 0)
  await rejects(takeover.appendAbortMarkers(topicId, 1), /abort --topic orders --partition 1 --start-offset 0$/)
})

test('a transaction that is ending is waited for, so that it refuses no restore', async t => {
  const { bench, adoption, addTopic } = await site(t)
  const topicId = await addTopic()
  const topics = [{ topic: 'orders', partitions: [0] }]
  const state = {
    errorCode: ErrorCode.NONE,
    transactionalId: 'a',
    producerId: 7n,
    transactionState: 'PrepareAbort',
    topics,
  }
  let listings = 0
  bench.interceptions.set(ListTransactionsApi.key, () => ({
    errorCode: ErrorCode.NONE,
    transactionStates: listings++ === 0 ? [state] : [],
  }))
  bench.interceptions.set(DescribeTransactionsApi.key, () => ({ transactionStates: [state] }))
  deepEqual(await adoption.pendingTransactions(topicId), new Set())
})

test('transactions that the nodes may not see are unknown, and block a takeover', async t => {
  const { destination, adoption, transfer, grant, addTopic } = await site(t, { isBound: true, allowIfNoAcl: true })
  const topicId = await addTopic()
  equal(await transfer.stage(topicId), undefined)
  await grant({ ...allow('app', 'billing-1'), resourceType: AclResource.TRANSACTIONAL_ID })
  const hidden = /need DESCRIBE on the transactional id 'billing-1'/
  match((await transfer.stage(topicId)) ?? '', hidden)
  match(destination.reverseLimits?.().blocker ?? '', hidden)
  await rejects(adoption.pendingTransactions(topicId), hidden)
})

test('where the fence cannot stop producers, a write to any partition restarts the quiet period of a reverse', async t => {
  const clock = new ManualClock()
  const { transfer, grant, addTopic, write } = await site(t, { clock })
  await grant(allowEveryone('orders'))
  const topicId = await addTopic()
  const waiting = /until no producer has written for 5 s.*lets User:\* write/
  for (const partition of [0, 1, undefined]) {
    match((await transfer.stage(topicId)) ?? '', waiting)
    clock.skip(4999)
    match((await transfer.stage(topicId)) ?? '', waiting)
    if (partition !== undefined) await write(partition)
    clock.skip(1)
  }
  equal(await transfer.stage(topicId), undefined)
})

// A frozen node has a lease again as soon as it rejoins, and its successor may have cancelled the takeover by then.
test('a takeover changes nothing more once its node is no longer the link coordinator', async t => {
  const { bench, destination, takeover, grant, addTopic } = await site(t)
  await grant(allow('app', 'orders'))
  const topicId = await addTopic({ 'retention.ms': '1000' })
  bench.interceptions.set(CreateAclsApi.key, () => {
    bench.leadership.term = undefined
  })
  await rejects(takeover.takeOver(topicId), /no longer the link coordinator/)
  equal(destination.topicConfig(topicId, 'retention.ms')?.value, '1000')
})

test('a release changes no config once its node is no longer the link coordinator', async t => {
  const { bench, destination } = await site(t)
  const topicId = await createMirror(destination, 'orders')
  bench.interceptions.set(DescribeConfigsApi.key, () => {
    bench.leadership.term = undefined
  })
  await rejects(release(destination, topicId), /no longer the link coordinator/)
  equal(destination.topicConfig(topicId, 'retention.ms')?.value, '-1')
})
