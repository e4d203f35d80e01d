/** How a failover, a promote and the deletion of a link end the mirrors of a consistency set. */
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { batchesIn } from '../../kafka/protocol/batches/batch-iteration.ts'
import { decodeControlRecord } from '../../kafka/protocol/batches/control-batch.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import type { AlterMirrorRow } from '../api/engine-api.ts'
import { SETS_KEY } from '../config/consistency-configs.ts'
import { batchAt } from '../fakes/engine-fixture.ts'
import { FakeMirrorLog } from '../fakes/fake-mirror-log.ts'
import { commitAtSource, here } from '../fakes/groups-fixture.ts'
import { published } from '../fakes/published-status.ts'
import { mirroredPeers, runAction } from '../fakes/reversed-peers.ts'
import { INVOICES, ORDERS, QUIET_INVOICES, QUIET_ORDERS, SetFixture, storedCut, withSet } from '../fakes/set-fixture.ts'
import { offsetsPlace } from '../fakes/source-writer.ts'
import { cutStateRecord, decodeStateRecord } from '../state/records/record-codec.ts'

/**
 * The cut has 15 orders in `orders-1`. In `invoices-1`, it ends at offset 18, with a committed and an unfinished
 * transaction open. `invoices-0` lacks the marker of another committed one. `orders` hides 2 and 4 records.
 */
async function interrupted(configs: Record<string, string> = {}): Promise<SetFixture> {
  const fixture = await SetFixture.start({ 'consumer.offset.sync.ms': '1000', ...configs })
  fixture.work(5, false)
  await fixture.pass(2)
  for (const place of [QUIET_ORDERS, QUIET_INVOICES]) fixture.writer.write(place, 2, { id: 5, epoch: 1 })
  fixture.writer.mark(QUIET_ORDERS, 'commit', { id: 5, epoch: 2 })
  fixture.writer.write(INVOICES, 2, { id: 9, epoch: 0 })
  await fixture.pass(5)
  fixture.source.stalled.add('invoices')
  fixture.writer.mark(INVOICES, 'commit', { id: 7, epoch: 2 })
  fixture.writer.mark(QUIET_INVOICES, 'commit', { id: 5, epoch: 2 })
  fixture.writer.write(QUIET_ORDERS, 2)
  fixture.work(4)
  await fixture.pass(3)
  return fixture
}

/** The markers of `invoices` from this offset on, as `producer type`. */
const markersOf = ({ cluster }: SetFixture, partition: number, offset: number): string[] =>
  (cluster.topicNamed('invoices')?.logs[partition]?.batches ?? [])
    .filter(({ header }) => header.baseOffset >= offset)
    .map(({ bytes, header }) => `${header.producerId} ${decodeControlRecord(bytes, header)?.type}`)

const verdicts = (rows: readonly AlterMirrorRow[]) => rows.map(({ consistency }) => consistency?.isConsistent)
const codesOf = (found: Pick<AlterMirrorRow, 'warnings'> | undefined) => found?.warnings?.map(({ code }) => code) ?? []
const rowOf = (rows: readonly AlterMirrorRow[], topic: string) => rows.find(row => row.mirrorTopicName === topic)

function assertAtCut(fixture: SetFixture): void {
  deepEqual([fixture.ends('visibleEnd'), fixture.offsetOf()], [[15, 20], 15])
  deepEqual([here(fixture, 'archive'), here(fixture, 'billing')['orders/0']], [{ 'orders/0': 1001 }, 1003])
  deepEqual([markersOf(fixture, 0, 5), markersOf(fixture, 1, 18)], [['5 commit'], ['7 commit', '9 abort']])
  equal(fixture.cluster.topicNamed('orders')?.logs[0]?.logEndOffset, 1006)
  const exported = [...fixture.cluster.holds.exports.values()].flatMap(({ topic, partition, batches }) =>
    [...batchesIn(batches)].map(({ baseOffset, lastOffset }) => `${topic}-${partition} ${baseOffset} to ${lastOffset}`),
  )
  deepEqual(exported, ['orders-0 1006 to 1007', 'orders-1 15 to 18'])
}

test('a failover exports and drops the hidden records, ends the transactions, and stores its report', async () => {
  const fixture = await interrupted()
  const { cutTimeMs } = fixture.set
  const rows = await fixture.failOver()
  assertAtCut(fixture)
  const path = `exports/${cutTimeMs}`
  const exports = { paths: [{ nodeId: undefined, path }], unknownNodes: [], canWriteBack: true, transactions: [] }
  const exported = { exportedRecords: 6, exportDirectory: path, exports }
  const consistency = { set: 'shop', isConsistent: true, reason: null, cutTimeMs, ...exported }
  deepEqual(rowOf(rows, 'orders')?.consistency, consistency)
  ok(codesOf(rowOf(rows, 'orders')).includes('RECORDS_EXPORTED'))
  deepEqual([rowOf(rows, 'invoices')?.openTransactions, rowOf(rows, 'invoices')?.splitTransactions], [1, undefined])

  await fixture.start()
  await fixture.pass(2)
  const stored = fixture.engine.describeFailover('west').rows
  deepEqual(rowOf(stored, 'orders')?.consistency, consistency)
  deepEqual([rowOf(stored, 'invoices')?.openTransactions, rowOf(stored, 'invoices')?.splitTransactions], [1, undefined])
  deepEqual([fixture.set.state, storedCut(fixture.cluster)], ['INACTIVE', undefined])
  await fixture.engine.stop()
})

test('a failover at the cut publishes where its aborted transaction begins, so that a recopy exports no more', async () => {
  const fixture = await interrupted()
  await fixture.failOver()
  await fixture.start()
  await fixture.pass(2)
  const invoices = fixture.cluster.topicNamed('invoices')
  ok(invoices)
  const points = published(fixture).stopPoints(invoices.topicId)
  deepEqual(
    points.map(({ abortedFrom }) => abortedFrom),
    [undefined, 16],
  )
  await fixture.engine.stop()
})

test('a dry run reports the ends of the cut, and changes nothing', async () => {
  const fixture = await interrupted()
  const rows = await fixture.failOver({ validateOnly: true })
  deepEqual(verdicts(rows), [true, true])
  const ends = ['orders', 'invoices'].map(topic => rowOf(rows, topic))
  deepEqual(
    ends.map(row => [row?.partitions[1]?.stopOffset, row?.openTransactions, row?.consistency?.exportedRecords]),
    [
      [15, 0, null],
      [18, 1, null],
    ],
  )
  deepEqual(verdicts(await fixture.failOver({ validateOnly: true, useLatestOffsets: true })), [false, false])
  deepEqual([fixture.ends('logEndOffset'), storedCut(fixture.cluster)?.phase], [[19, 18], 'cut'])
  await fixture.engine.stop()
})

test('a pending commit of a group of the set is no reason for a warning', async () => {
  const fixture = await interrupted()
  fixture.source.pendingCommits?.set('billing', ['orders/1'])
  await fixture.pass(2)
  const codes = async (useLatestOffsets: boolean) => {
    const request = { selection: { names: ['orders', 'invoices'] }, validateOnly: true, useLatestOffsets }
    const [rows] = await Promise.all([fixture.engine.alterMirrors('west', 'failover', request), fixture.pass(5)])
    return codesOf(rowOf(rows, 'orders'))
  }
  ok((await codes(true)).includes('GROUP_COMMITS_PENDING'))
  ok(!(await codes(false)).includes('GROUP_COMMITS_PENDING'))
  await fixture.engine.stop()
})

test('the warnings of the final offset sync name only the groups outside the set', async () => {
  for (const validateOnly of [true, false]) {
    const fixture = await interrupted()
    commitAtSource(fixture, 'audit', { 'orders/1': 12 })
    for (const group of ['billing', 'audit']) fixture.source.pendingCommits?.set(group, ['orders/1'])
    await fixture.pass(2)
    const request = { selection: { names: ['orders', 'invoices'] }, validateOnly }
    const [rows] = await Promise.all([fixture.engine.alterMirrors('west', 'failover', request), fixture.pass(5)])
    const text = textsOf(rowOf(rows, 'orders')?.warnings).join('\n')
    match(text, /may repeat their last transaction.*: audit\.$/m)
    doesNotMatch(text, /billing/)
    await fixture.engine.stop()
  }
})

test('a failed final offset sync is a warning only for the groups outside the set', async () => {
  for (const validateOnly of [true, false])
    for (const hasOtherGroup of [true, false]) {
      const fixture = await interrupted()
      if (hasOtherGroup) commitAtSource(fixture, 'audit', { 'orders/1': 12 })
      await fixture.pass(2)
      const found = (await fixture.failOver({ validateOnly })).flatMap(({ warnings }) => textsOf(warnings))
      deepEqual(
        found.flatMap(text => /final offset sync .*\)\. (.*) repeat/.exec(text)?.[1] ?? []),
        hasOtherGroup ? ['Consumers outside a consistency set'] : [],
      )
      await fixture.engine.stop()
    }
})

test('a failover that cannot commit offsets is foreseen, names the remedy, and then ends at the cut', async () => {
  const fixture = await interrupted({ 'consumer.offset.sync.ms': '600000' })
  const { cluster } = fixture
  const REMEDY = /brokers of __consumer_offsets, or lower that topic's min.insync.replicas/
  const brokers = [1, 2].map(id => ({ id, isInSync: true, isActive: true }))
  const replication = { replicasOf: () => ({ brokers, nodes: [] }), brokersEnd() {}, commitBlocker() {} }
  const [open, commit] = [cluster.destination.bind(cluster), cluster.commit]
  cluster.destination = process => ({ ...open(process), replication }) as never
  cluster.commit = () =>
    ({ kind: 'failed', errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE, message: 'no coordinator' }) as never
  for (const { logs } of cluster.topics.values()) for (const log of logs) log.flushedOffset = log.logEndOffset
  cluster.addTopic('__consumer_offsets', 1)
  await fixture.start()
  await fixture.pass(3)
  const preview = async () => JSON.stringify(await fixture.failOver({ validateOnly: true }))
  ok(!REMEDY.test(await preview()))
  brokers[1] = { id: 2, isInSync: false, isActive: false }
  match(await preview(), REMEDY)
  const rows = await fixture.failOver()
  match(rowOf(rows, 'orders')?.errorMessage ?? '', REMEDY)
  const { isConsistent, isUnfinished } = rowOf(rows, 'invoices')?.consistency ?? {}
  deepEqual([isConsistent, isUnfinished], [false, true])
  deepEqual(
    codesOf(rowOf(rows, 'invoices')).filter(code => code.startsWith('CUT_')),
    ['CUT_UNFINISHED'],
  )
  cluster.commit = commit
  await fixture.pass(30)
  assertAtCut(fixture)
  await fixture.engine.stop()
})

test('a failover of a part of the set is refused, unless it gives up the cut', async () => {
  const fixture = await interrupted()
  for (const validateOnly of [true, false]) {
    const [row] = await fixture.failOver({ validateOnly }, ['orders'])
    match(row?.errorMessage ?? '', /set "shop", which fails over as a whole. Also name invoices/)
  }
  equal(fixture.set.state, 'CONSISTENT')
  const [row] = await fixture.failOver({ useLatestOffsets: true }, ['orders'])
  deepEqual([row?.consistency?.isConsistent, codesOf(row).includes('CUT_NOT_USED')], [false, true])
  // The sync had stopped at the end of what was visible.
  deepEqual([fixture.ends('visibleEnd'), fixture.offsetOf()], [[19, 18], 15])
  await fixture.pass(2)
  match(fixture.set.reason ?? '', /does not mirror these source topics of the set: orders/)
  deepEqual(verdicts(await fixture.failOver({}, ['invoices'])), [false])
  await fixture.engine.stop()
})

test('a failover that cannot export waits, and names the way out', async () => {
  const fixture = await interrupted()
  fixture.process.failNext('export', new Error('no space left on device'))
  const blocked = rowOf(await fixture.failOver(), 'orders')
  match(blocked?.errorMessage ?? '', /no space left on device.*--use-latest-offsets/)
  deepEqual(verdicts(await fixture.failOver({ useLatestOffsets: true }, ['orders'])), [false])
  equal(fixture.ends('visibleEnd')[0], 19)
  deepEqual(verdicts(fixture.engine.describeFailover('west').rows), [false, false])
  await fixture.engine.stop()
})

// Each write wakes the reconciler, which would repeat the stops at once.
test('a failover that keeps failing after it has given up the cut writes no more state', async t => {
  const fixture = await interrupted()
  const flush = t.mock.method(FakeMirrorLog.prototype, 'flush', async () => {
    if (flush.mock.callCount() < 1000) throw new Error('input/output error')
  })
  match(rowOf(await fixture.failOver({ useLatestOffsets: true }), 'orders')?.errorMessage ?? '', /input\/output error/)
  await fixture.pass(1)
  const written = fixture.cluster.stateRecords.length
  await fixture.pass(30)
  equal(fixture.cluster.stateRecords.length, written)
  ok(flush.mock.callCount() < 100, `${flush.mock.callCount()} flushes`)
  flush.mock.restore()
  await fixture.pass(15)
  equal(fixture.engine.describeMirror('west', 'orders').status, 'STOPPED')
  await fixture.engine.stop()
})

test('the stored groups of an unfinished failover repeat nothing, unless the set falls back later', async () => {
  for (const fallsBack of [false, true]) {
    const fixture = await SetFixture.start({ 'consumer.offset.sync.ms': '1000' })
    fixture.source.stalled.add('orders')
    fixture.work(4)
    await fixture.pass(3)
    fixture.process.failNext('export', new Error('no space left on device'))
    match(rowOf(await fixture.failOver(), 'orders')?.consistency?.reason ?? '', /invoices\. It continues by itself/)
    if (fallsBack) await fixture.failOver({ useLatestOffsets: true }, ['invoices'])
    fixture.process.failNext('export', undefined)
    await fixture.pass(30)
    const row = rowOf(fixture.engine.describeFailover('west').rows, 'orders')
    deepEqual(
      [row?.groupOffsets?.[1]?.repeatedRecords, codesOf(row).filter(code => code.startsWith('CUT_'))],
      fallsBack ? [null, ['CUT_NOT_USED']] : [0, []],
    )
    await fixture.engine.stop()
  }
})

test('a failover and its dry run are refused if the export directory is not writable', async () => {
  const fixture = await interrupted()
  fixture.cluster.holds.exportProblem = 'read-only file system'
  for (const validateOnly of [true, false])
    for (const row of await fixture.failOver({ validateOnly }))
      match(row.errorMessage ?? '', /read-only file system\. Make lockstep\.export\.directory writable/)
  fixture.cluster.holds.exportProblem = undefined
  deepEqual(verdicts(await fixture.failOver()), [true, true])
  await fixture.engine.stop()
})

test('a failover and its dry run fall back if the cut is torn in one partition', async () => {
  const fixture = await interrupted()
  fixture.flushQuietPartitions()
  await fixture.start()
  for (const validateOnly of [true, false]) {
    const rows = await fixture.failOver({ validateOnly })
    deepEqual(verdicts(rows), [false, false])
    match(rows[0]?.consistency?.reason ?? '', /the cut is torn: invoices-1 /)
  }
  await fixture.engine.stop()
})

test('a failover falls back if one partition loses records during the handover', async () => {
  const fixture = new SetFixture()
  const { cluster } = fixture
  const open = cluster.destination.bind(cluster)
  cluster.destination = process => {
    const adapter = open(process)
    const prepare: typeof adapter.handOver.prepare = request => {
      if (request.topic === 'orders')
        Object.assign(cluster.topicNamed('orders')?.logs[1] ?? {}, { batches: [], logEndOffset: 0 })
      return adapter.handOver.prepare(request)
    }
    return { ...adapter, handOver: { ...adapter.handOver, prepare } }
  }
  await SetFixture.start({}, fixture)
  const rows = await fixture.failOver()
  deepEqual(verdicts(rows), [false, false])
  match(rows[0]?.consistency?.reason ?? '', /the cut is torn: orders-1 ends at offset 0 instead of 10/)
  await fixture.engine.stop()
})

test("a client's commit in one partition keeps a failover from overwriting any offset of its group", async () => {
  const fixture = await interrupted({ 'consumer.offset.sync.ms': '600000' })
  fixture.cluster.commit('billing', [{ ...QUIET_ORDERS, offset: 1002, metadata: '' }])
  const before = here(fixture, 'billing')
  const rows = await fixture.failOver()
  deepEqual([verdicts(rows), here(fixture, 'billing')], [[false, false], before])
  match(rows[0]?.consistency?.reason ?? '', /group "billing".*: orders-0 to 1003, orders-1 to 15$/)
  await fixture.engine.stop()
})

test('a set has the names at the source, and sets the prefixed group in the prefixed topics', async () => {
  const fixture = await interrupted({ 'cluster.link.prefix': 'w.', 'consumer.group.prefix.enable': 'true' })
  deepEqual(
    [fixture.set.topics, fixture.set.groups],
    [
      ['w.invoices', 'w.orders'],
      ['w.archive', 'w.billing'],
    ],
  )
  deepEqual(verdicts(await fixture.failOver()), [true, true])
  deepEqual([fixture.ends('visibleEnd'), fixture.offsetOf('w.billing'), fixture.offsetOf()], [[15, 20], 15, undefined])
  await fixture.engine.stop()
})

test('the forced deletion of a link ends its set at the cut', async () => {
  const fixture = await interrupted()
  fixture.source.failure = { failure: 'tcp', message: 'no connection' }
  for (const validateOnly of [true, false]) {
    const codes = codesOf(await fixture.engine.deleteLink('west', { force: true, validateOnly }))
    deepEqual(
      codes.filter(code => code === 'CUT_NOT_USED' || code === 'SPLIT_TRANSACTIONS'),
      [],
    )
  }
  assertAtCut(fixture)
  equal(storedCut(fixture.cluster), undefined)
  await fixture.engine.stop()
})

test('a promote drops nothing, and moves the group to the end', async () => {
  const fixture = await interrupted()
  fixture.writer.mark(INVOICES, 'abort', { id: 9, epoch: 1 })
  fixture.source.stalled.clear()
  const request = { selection: { names: ['orders', 'invoices'] }, validateOnly: false, accept: ['SOURCE_WRITES'] }
  await fixture.engine.alterMirrors('west', 'promote', request)
  await fixture.pass(15)
  deepEqual(
    request.selection.names.map(topic => fixture.engine.describeMirror('west', topic).status),
    ['STOPPED', 'STOPPED'],
  )
  deepEqual([fixture.ends('visibleEnd'), fixture.offsetOf(), fixture.cluster.holds.exports.size], [[19, 25], 19, 0])
  deepEqual([fixture.set.state, storedCut(fixture.cluster)], ['INACTIVE', undefined])
  await fixture.engine.stop()
})

test('a set loses its cut when one of its topics is promoted', async () => {
  const fixture = await SetFixture.start()
  const request = { selection: { names: ['invoices'] }, validateOnly: false }
  const [row] = await fixture.engine.alterMirrors('west', 'promote', request)
  match(JSON.stringify(row?.warnings), /CUT_GIVEN_UP.*loses its cut, because the request leaves out orders/)
  await fixture.pass(10)
  fixture.writer.write(ORDERS, 2)
  await fixture.pass(1)
  deepEqual([fixture.set.state, fixture.ends('visibleEnd')], ['NO_CUT', [12, 11]])
  await fixture.engine.stop()
})

test('the commits of other groups in the same partition do not affect the cut', async () => {
  const fixture = await SetFixture.start()
  const place = offsetsPlace('billing')
  fixture.writer.write(place, [{ group: 'other', topic: 'rates', partition: 0, offset: 1 }], { id: 9, epoch: 0 })
  fixture.writer.mark(place, 'commit', { id: 9, epoch: 0 })
  fixture.work(5)
  await fixture.pass(5)
  deepEqual([verdicts(await fixture.failOver()), fixture.offsetOf()], [[true, true], 15])
  await fixture.engine.stop()
})

test('the record of a cut has its offsets and commits, and survives a round trip', async () => {
  const fixture = await interrupted()
  const cut = storedCut(fixture.cluster)
  ok(cut)
  deepEqual(
    [cut.topics.map(({ partitions }) => partitions), cut.commits, cut.groups],
    [
      [
        [
          { start: 0, stableEnd: 3, end: 5, aborts: 0, sourceEpoch: 0, writeBack: undefined },
          { start: 0, stableEnd: 11, end: 18, aborts: 1, sourceEpoch: 0, writeBack: undefined },
        ],
        [
          { start: 1000, stableEnd: 1006, end: 1006, aborts: 0, sourceEpoch: 0, writeBack: undefined },
          { start: 0, stableEnd: 15, end: 15, aborts: 0, sourceEpoch: 0, writeBack: undefined },
        ],
      ],
      [
        { producerId: 5n, producerEpoch: 1 },
        { producerId: 7n, producerEpoch: 1 },
      ],
      [
        { group: 'archive', offsets: [{ topic: 1, partition: 0, offset: 1001, metadata: '' }] },
        {
          group: 'billing',
          offsets: [
            { topic: 1, partition: 0, offset: 1003, metadata: '' },
            { topic: 1, partition: 1, offset: 15, metadata: '' },
          ],
        },
      ],
    ],
  )
  const record = {
    ...cut,
    phase: 'abandoned',
    reason: 'why',
    commits: [{ producerId: 2n ** 62n, producerEpoch: 32_766 }],
  } as const
  deepEqual(decodeStateRecord(cutStateRecord(record)), { kind: 'cut', record })
  await fixture.engine.stop()
})

test('a reverse takes the topics of a set together, and other topics on their own', async t => {
  const names = ['orders', 'payments', 'other']
  const fixture = await mirroredPeers(names)
  t.after(() => fixture.stop())
  const value = withSet(['orders', 'payments'], [])[SETS_KEY]
  await fixture.west.engine.alterLinkConfigs('twin', [{ name: SETS_KEY, value, operation: 'SET' }], {
    validateOnly: false,
  })
  const payments = fixture.east.cluster.topicNamed('payments')
  ok(payments)
  payments.configs = new Map([['unclean.leader.election.enable', 'true']])
  await runAction(fixture.west, 'reverse-and-start-mirror', { selection: { names } })
  await fixture.pass(8000)
  deepEqual(
    names.map(name => fixture.west.status(name)),
    ['ACTIVE', 'ACTIVE', 'STOPPED'],
  )
})

for (const [phase, cause] of [
  ['cut', 'was just paused'],
  ['cut', 'lags'],
  ['holding', 'lags'],
])
  test(`a reverse is refused in the phase ${phase} if another mirror of the set ${cause}`, async t => {
    const fixture = await mirroredPeers(['orders', 'invoices'])
    t.after(() => fixture.stop())
    const value = withSet(undefined, [])[SETS_KEY]
    await fixture.west.engine.alterLinkConfigs('twin', [{ name: SETS_KEY, value, operation: 'SET' }], {
      validateOnly: false,
    })
    const phaseNow = () => storedCut(fixture.west.cluster)?.phase
    for (let step = 0; step < 500 && phaseNow() !== phase; step++) await fixture.pass(10, 10)
    if (cause === 'lags') fixture.east.asSource.stalled.add('invoices')
    else {
      const [paused] = await runAction(fixture.west, 'pause', { selection: { names: ['invoices'] } })
      deepEqual(codesOf(paused), ['CUT_PAUSED'])
    }
    fixture.east.write('invoices', batchAt(3, 1))
    if (cause === 'lags') await fixture.pass(35_000)
    equal(phaseNow(), phase)
    for (const validateOnly of [true, false]) {
      const [row] = await runAction(fixture.west, 'reverse-and-start-mirror', { validateOnly })
      match(row?.errorMessage ?? '', /cannot be reversed: the consistency set "shop" shows no new records/)
    }
    ok(fixture.east.isWritable('orders'))
  })
