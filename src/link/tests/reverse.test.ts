/** Reverse: a mirror and its source change roles. */

import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { buildEndMarker } from '../../kafka/protocol/batches/control-batch.ts'
import { batchAt } from '../fakes/engine-fixture.ts'
import type { PeerCluster } from '../fakes/peer-clusters.ts'
import { mirroredPeers, openTransaction, responded, runAction, states, writable } from '../fakes/reversed-peers.ts'
import { SourceError } from '../ports/index.ts'
import { decodeStateRecord } from '../state/records/record-codec.ts'

const truncation = { failure: 'tcp', message: 'connection refused' } as const

test('a mirror that is reversed becomes writable, and its source follows it without a loss', async () => {
  const fixture = await mirroredPeers()
  const { east, west } = fixture
  east.write('orders', batchAt(3, 2))
  const [row] = await runAction(west, 'reverse-and-start-mirror')
  equal(row?.errorMessage, null)
  await fixture.pass(8000)
  deepEqual(states(fixture), ['STOPPED', 'ACTIVE'])
  deepEqual(writable(fixture), [true, false])
  west.write('orders', batchAt(5, 4))
  await fixture.pass(2000)
  deepEqual(east.contents('orders'), west.contents('orders'))
  match(
    east.engine.describeHistory('twin', 'orders')[0]?.reason ?? '',
    /^reversed; both topics were read-only for \d+ ms; 0/,
  )
  const [followed, stopped] = west.engine.describeHistory('twin', 'orders')
  equal(stopped?.reason, 'stopped by reverse')
  match(
    `${followed?.event}: ${followed?.reason}`,
    /^reversed: the remote cluster mirrors this topic; both were read-only for 500 ms$/,
  )
  // And back.
  await runAction(east, 'reverse-and-pause-mirror')
  await fixture.pass(8000)
  deepEqual(states(fixture), ['PAUSED', 'STOPPED'])
  await fixture.stop()
})

test('a reverse waits for every partition, and names the one that is behind', async () => {
  const fixture = await mirroredPeers()
  const { east, west } = fixture
  east.asSource.stalled.add('orders')
  east.write('orders', batchAt(5, 2), 1)
  await runAction(west, 'reverse-and-start-mirror')
  await fixture.pass(8000)
  deepEqual(states(fixture), ['PENDING_SYNCHRONIZE', 'PENDING_MIRROR'])
  equal(west.engine.describeMirror('twin', 'orders').reason, 'waiting for partition 1, which ends at 7')
  east.asSource.stalled.clear()
  await fixture.pass(8000)
  deepEqual([states(fixture), west.end('orders', 1)], [['STOPPED', 'ACTIVE'], 7])
  await fixture.stop()
})

test('the old source begins as a mirror: without stop points, with the epochs of its new source, its groups given to the link', async () => {
  const fixture = await mirroredPeers()
  const { east, west } = fixture
  const groupFilters = [{ name: '*', patternType: 'LITERAL', filterType: 'INCLUDE' }]
  const configs = {
    'consumer.offset.sync.enable': 'true',
    'consumer.offset.group.filters': JSON.stringify({ groupFilters }),
  }
  const changes = Object.entries(configs).map(([name, value]) => ({ name, operation: 'SET' as const, value }))
  for (const side of [east, west]) await side.engine.alterLinkConfigs('twin', changes, { validateOnly: false })
  const commit = ({ cluster }: PeerCluster, offset: number) =>
    cluster.commit('billing', [{ topic: 'orders', partition: 0, offset, metadata: '', leaderEpoch: 0 }])
  commit(east, 2)
  await runAction(west, 'reverse-and-start-mirror')
  await fixture.pass(8000)
  deepEqual(states(fixture), ['STOPPED', 'ACTIVE'])
  deepEqual(east.engine.describeMirror('twin', 'orders').stopPoints, [])
  const epochs = east.cluster.stateRecords.map(decodeStateRecord).findLast(({ kind }) => kind === 'source-epochs')
  deepEqual(epochs?.kind === 'source-epochs' && epochs.record.ranges, [{ epoch: 0, firstOffset: 0 }])
  commit(west, 3)
  await fixture.pass(31_000, 1000)
  deepEqual(
    east.engine.listGroupOffsets('twin').map(({ state, syncedOffset }) => [state, syncedOffset]),
    [['SYNCED', 3]],
  )
  // And back: where the roles have changed twice, the ends of the first time count for nobody.
  await runAction(east, 'reverse-and-start-mirror')
  await fixture.pass(8000)
  deepEqual(states(fixture), ['ACTIVE', 'STOPPED'])
  deepEqual(west.engine.describeMirror('twin', 'orders').stopPoints, [])
  await fixture.stop()
})

test('from the moment at which the source looks for the last time, not even markers are written to it', async () => {
  const fixture = await mirroredPeers()
  const { east, west } = fixture
  const topicId = east.cluster.topicNamed('orders')?.topicId
  const takesMarkers = () => {
    const status = topicId && east.engine.writeStatus(topicId, 'orders')
    return (
      typeof status === 'object' && (status.kind === 'writable' || (status.kind === 'mirror' && status.takesMarkers))
    )
  }
  // What was let in before the topic was refused is written when it looks for open transactions ...
  const log = east.cluster.topicNamed('orders')?.logs[0]
  const seen: boolean[] = []
  east.process.onEffect = name => {
    if (name !== 'raise log start' || east.status('orders') !== 'PENDING_MIRROR') return
    seen.push(takesMarkers())
    if (seen.length === 1) log?.append(batchAt(3, 1, { producerId: 7n, transactional: true }))
  }
  await runAction(west, 'reverse-and-start-mirror')
  await fixture.pass(4000)
  // ... so it waits for its end, and with markers refused it looks once more.
  equal(east.engine.describeMirror('twin', 'orders').reversal?.peerStatus, 'PENDING_SYNCHRONIZE')
  deepEqual([seen[0], log?.openTransactions().length], [true, 1])
  await fixture.pass(70_000, 2000)
  deepEqual(states(fixture), ['STOPPED', 'ACTIVE'])
  deepEqual(seen.slice(-2), [false, false])
  deepEqual(east.contents('orders'), west.contents('orders'))
  await fixture.stop()
})

test('a dry run of a reverse warns if it cannot count the open transactions', async () => {
  const fixture = await mirroredPeers()
  fixture.east.asSource.producersError = new SourceError('authorization', 'denied')
  const [row] = await runAction(fixture.west, 'reverse-and-start-mirror', { validateOnly: true })
  match(textsOf(row?.warnings).join(), /open transactions at the source is unknown \(denied\)/)
  await fixture.stop()
})

test('a dry run of a reverse says what is missing and which transactions are open, and changes nothing', async () => {
  const fixture = await mirroredPeers()
  openTransaction(fixture)
  const [row] = await runAction(fixture.west, 'reverse-and-start-mirror', { validateOnly: true })
  match(row?.partitions[0]?.waitingFor ?? '', /1 offsets behind the source/)
  await fixture.pass(4000)
  deepEqual(states(fixture), ['ACTIVE', undefined])
  await fixture.stop()
})

test('a reverse is refused where it could not be finished', async () => {
  const fixture = await mirroredPeers()
  const { east, west } = fixture
  const refusal = async () => (await runAction(west, 'reverse-and-start-mirror'))[0]?.errorMessage ?? ''
  const set = (side: PeerCluster, name: string, value: string) =>
    side.engine.alterLinkConfigs('twin', [{ name, operation: 'SET', value }], { validateOnly: false })
  await set(west, 'cluster.link.paused', 'true')
  match(await refusal(), /is paused/)
  await set(west, 'cluster.link.paused', 'false')
  await set(east, 'cluster.link.paused', 'true')
  await fixture.pass(500)
  match(await refusal(), /is paused on the remote cluster/)
  await set(east, 'cluster.link.paused', 'false')
  await fixture.pass(500)
  east.cluster.defaultConfigs.set('unclean.leader.election.enable', 'true')
  match(await refusal(), /unclean\.leader\.election\.enable is true on the remote cluster/)
  east.cluster.defaultConfigs.set('unclean.leader.election.enable', 'false')
  east.asSource.failure = truncation
  match(await refusal(), /cannot be read|request to the remote cluster .* failed/)
  east.asSource.failure = undefined
  await fixture.pass(500)
  equal(await refusal(), '')
  await fixture.stop()
})

// Both sides waited without a word: the mirror for a source that had not heard of it, and the source stayed writable.
test('a reverse says on both sides that the source cannot read of it, and goes on when it can', async () => {
  const fixture = await mirroredPeers()
  const { east, west } = fixture
  const reversal = ({ engine }: PeerCluster) =>
    engine
      .describeLink('twin')
      .tasks.find(({ name }) => name === 'Reversal')
      ?.errors.map(({ message }) => message)
  const peerCheck = ({ engine }: PeerCluster) =>
    engine
      .describeLink('twin')
      .tasks.find(({ name }) => name === 'PeerCheck')
      ?.errors.map(({ code }) => code)
  const reason = () => west.engine.describeMirror('twin', 'orders').reason ?? ''
  // East, the source, may not read what west publishes.
  west.asSource.failure = { failure: 'authorization', message: 'no DESCRIBE' }
  await fixture.pass(6000)
  deepEqual(peerCheck(east), ['AUTHORIZATION_ERROR'])
  await fixture.pass(20_000, 1000)
  for (const validateOnly of [true, false]) {
    const [row] = await runAction(west, 'reverse-and-start-mirror', { validateOnly })
    match(textsOf(row?.warnings).join(), /^The reverse may wait, .* is not authorized to read __lockstep_status/)
  }
  await fixture.pass(20_000)
  deepEqual(states(fixture), ['PENDING_SYNCHRONIZE', undefined])
  deepEqual(writable(fixture), [false, true])
  match(
    reason(),
    /read-only, but the remote link is blocked: the link is not authorized to read __lockstep_status: no DES/,
  )
  match(
    reversal(west)?.join() ?? '',
    /^orders: on the remote cluster: the link is not authorized to read __lockstep_status/,
  )
  west.asSource.failure = undefined
  await fixture.pass(40_000)
  deepEqual(states(fixture), ['STOPPED', 'ACTIVE'])
  deepEqual([reversal(west), reversal(east)], [[], []])
  await fixture.stop()
})

test('a reverse under way says that the other side cannot be asked any more', async () => {
  const fixture = await mirroredPeers()
  const { east, west } = fixture
  openTransaction(fixture)
  await runAction(west, 'reverse-and-start-mirror')
  await fixture.pass(4000)
  deepEqual(states(fixture), ['PENDING_SYNCHRONIZE', 'PENDING_MIRROR'])
  for (const side of [east, west]) side.asSource.failure = truncation
  await fixture.pass(4000)
  for (const { engine } of [east, west]) {
    const message = /cannot be read: connection refused/
    match(engine.describeMirror('twin', 'orders').reason ?? '', message)
    const task = engine.describeLink('twin').tasks.find(({ name }) => name === 'Reversal')
    match(task?.errors[0]?.message ?? '', message)
  }
  await west.start()
  // What it has not read in this life it does not take for an ordinary topic.
  equal(west.engine.describeMirror('twin', 'orders').reversal?.peerStatus, 'UNKNOWN')
  for (const side of [east, west]) side.asSource.failure = undefined
  await fixture.pass(90_000)
  deepEqual(states(fixture), ['STOPPED', 'ACTIVE'])
  await fixture.stop()
})

// It was an error of ChainCheck, with the advice to fail one of both over.
test('a reverse is no loop of mirrors, however long it takes', async () => {
  const fixture = await mirroredPeers()
  const { east, west } = fixture
  const errors = () =>
    [east, west].flatMap(({ engine }) => engine.describeLink('twin').tasks.flatMap(({ errors: found }) => found))
  openTransaction(fixture)
  await fixture.pass(20_000, 1000)
  await runAction(west, 'reverse-and-start-mirror')
  await fixture.pass(30_000, 1000)
  deepEqual([states(fixture), errors()], [['PENDING_SYNCHRONIZE', 'PENDING_MIRROR'], []])
  await fixture.pass(60_000, 1000)
  deepEqual([states(fixture), errors()], [['STOPPED', 'ACTIVE'], []])
  equal(east.engine.describeMirror('twin', 'orders').reason, null)
  await fixture.stop()
})

test('transactions that do not end are aborted after a while, and never are both writable', async () => {
  const fixture = await mirroredPeers()
  openTransaction(fixture)
  await runAction(fixture.west, 'reverse-and-start-mirror')
  for (let round = 0; round < 90; round++) {
    await fixture.pass(1000)
    deepEqual(writable(fixture).filter(Boolean).length <= 1, true)
  }
  deepEqual(states(fixture), ['STOPPED', 'ACTIVE'])
  deepEqual(fixture.east.contents('orders'), fixture.west.contents('orders'))
  match(fixture.west.engine.describeHistory('twin', 'orders')[0]?.reason ?? '', /; 1 transaction\(s\) were aborted$/)
  await fixture.stop()
})

test('a transaction that its coordinator is committing gets no ABORT marker, however long that takes', async () => {
  const fixture = await mirroredPeers()
  const { east, west } = fixture
  openTransaction(fixture)
  east.cluster.coordinator = () => ({ aborted: 0, ending: 1 })
  await runAction(west, 'reverse-and-start-mirror')
  await fixture.pass(90_000, 5000)
  deepEqual([east.end('orders'), writable(fixture)], [4, [false, false]])
  const marker = { offset: 4, producerId: 7n, producerEpoch: 0, coordinatorEpoch: 0, leaderEpoch: 0, timestamp: 1n }
  east.cluster.topicNamed('orders')?.logs[0]?.append(buildEndMarker({ type: 'commit', ...marker }))
  await fixture.pass(8000)
  deepEqual([states(fixture), west.end('orders')], [['STOPPED', 'ACTIVE'], 5])
  match(west.engine.describeHistory('twin', 'orders')[0]?.reason ?? '', /read-only for 1 min 30 s$/)
  await fixture.stop()
})

test('topics that are reversed together take over together, and stay together what they are', async () => {
  const names = ['orders', 'payments']
  const fixture = await mirroredPeers(names)
  const { east, west } = fixture
  openTransaction(fixture)
  await runAction(west, 'reverse-and-start-mirror', { selection: { names }, together: true })
  for (let round = 0; round < 20; round++) await fixture.pass(1000)
  deepEqual(states(fixture, 'payments'), ['PENDING_STOPPED', 'PENDING_MIRROR'])
  const row = await responded(fixture, runAction(east, 'failover'))
  equal(row?.errorMessage, null)
  await fixture.pass(4000)
  for (const name of names) deepEqual(states(fixture, name), ['ACTIVE', undefined], name)
  await runAction(west, 'reverse-and-start-mirror', { selection: { names }, together: true })
  for (let round = 0; round < 80; round++) {
    await fixture.pass(1000)
    const open = names.filter(name => west.isWritable(name))
    ok(open.length === 0 || names.every(name => west.status(name) !== 'PENDING_SYNCHRONIZE'), `${open}`)
  }
  for (const name of names) deepEqual(states(fixture, name), ['STOPPED', 'ACTIVE'], name)
  await fixture.stop()
})

// One was accepted, its source closed, and nobody could write it while it waited for the other, which had been refused.
test('of topics that are reversed together none begins where the other cluster stands in the way of one', async () => {
  const names = ['orders', 'payments']
  const fixture = await mirroredPeers(names)
  const { east, west } = fixture
  const payments = east.cluster.topicNamed('payments')
  if (payments) payments.configs = new Map([['unclean.leader.election.enable', 'true']])
  for (const validateOnly of [true, false]) {
    const options = { selection: { names }, together: true, validateOnly }
    for (const row of await runAction(west, 'reverse-and-start-mirror', options))
      match(row.errorMessage ?? '', /^Mirror topic 'payments' cannot be reversed: unclean/, row.mirrorTopicName)
  }
  await fixture.pass(4000)
  for (const name of names)
    deepEqual(
      [states(fixture, name), writable(fixture, name)],
      [
        ['ACTIVE', undefined],
        [false, true],
      ],
    )
  if (payments) payments.configs = new Map([['unclean.leader.election.enable', 'false']])
  await runAction(west, 'reverse-and-start-mirror', { selection: { names }, together: true })
  await fixture.pass(8000)
  for (const name of names) deepEqual(states(fixture, name), ['STOPPED', 'ACTIVE'], name)
  await fixture.stop()
})
