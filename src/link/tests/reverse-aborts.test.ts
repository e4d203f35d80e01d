/** Reverses that are given up from either side, with the other one and without it. */

import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { batchAt, mirrorRequest } from '../fakes/engine-fixture.ts'
import { mirroredPeers, openTransaction, responded, runAction, states, writable } from '../fakes/reversed-peers.ts'

const truncation = { failure: 'tcp', message: 'connection refused' } as const

test('a reverse that is withdrawn at the source leaves it writable, and the mirror follows again', async () => {
  const fixture = await mirroredPeers()
  openTransaction(fixture)
  await runAction(fixture.west, 'reverse-and-start-mirror')
  await fixture.pass(4000)
  deepEqual(states(fixture), ['PENDING_SYNCHRONIZE', 'PENDING_MIRROR'])
  const row = await responded(fixture, runAction(fixture.east, 'failover'))
  deepEqual(
    [row?.errorMessage, textsOf(row?.warnings)],
    [null, ['This topic is writable again, and the reverse is cancelled.']],
  )
  await fixture.pass(2000)
  deepEqual(states(fixture), ['ACTIVE', undefined])
  deepEqual(writable(fixture), [false, true])
  // It can be asked for again.
  fixture.east.cluster.topicNamed('orders')?.logs[0]?.append(batchAt(4, 1))
  await fixture.stop()
})

test('a failover of the mirror in the middle of a reverse leaves the source closed until it is restored', async () => {
  const fixture = await mirroredPeers()
  const { east, west } = fixture
  west.process.failNext('append', new Error('a slow disk'))
  east.write('orders', batchAt(3, 4))
  await runAction(west, 'reverse-and-start-mirror')
  await fixture.pass(4000)
  deepEqual(states(fixture), ['PENDING_SYNCHRONIZE', 'PENDING_MIRROR'])
  const taken = await responded(fixture, runAction(west, 'failover'))
  match(textsOf(taken?.warnings)[0] ?? '', /^This topic becomes writable\. The remote topic stays read-only/)
  await fixture.pass(4000)
  deepEqual(states(fixture), ['STOPPED', 'PENDING_MIRROR'])
  deepEqual(writable(fixture), [true, false])
  const refused = await responded(fixture, runAction(east, 'failover'))
  match(refused?.errorMessage ?? '', /the remote cluster has taken over/)
  const [row] = await runAction(east, 'truncate-and-restore')
  deepEqual([row?.errorMessage, row?.messagesTruncated], [null, 4])
  await fixture.pass(4000)
  equal(east.status('orders'), 'ACTIVE')
  deepEqual(east.contents('orders'), west.contents('orders'))
  await fixture.stop()
})

test('a failover of the mirror waits until the source has closed, where that answers', async () => {
  const fixture = await mirroredPeers()
  const { west } = fixture
  await runAction(west, 'reverse-and-start-mirror')
  const row = await responded(fixture, runAction(west, 'failover'))
  match(textsOf(row?.warnings)[0] ?? '', /stays read-only/)
  await fixture.pass(4000)
  // It had everything, so that nothing has to be restored.
  deepEqual(states(fixture), ['STOPPED', 'ACTIVE'])
  await fixture.stop()
})

test('a failover without the other side says that both may be writable, keeps where they part, and they become one again', async () => {
  const fixture = await mirroredPeers()
  const { east, west } = fixture
  openTransaction(fixture)
  await runAction(west, 'reverse-and-start-mirror')
  await fixture.pass(4000)
  west.asSource.failure = truncation
  const row = await responded(fixture, runAction(east, 'failover'))
  match(textsOf(row?.warnings)[0] ?? '', /The remote topic may also be writable/)
  equal(east.status('orders'), 'STOPPED')
  deepEqual(
    east.engine.describeMirror('twin', 'orders').stopPoints.map(({ stopOffset }) => stopOffset),
    [4, 5],
  )
  equal(east.engine.incidentCounts().get('fork'), 1)
  east.write('orders', batchAt(4, 2))
  west.asSource.failure = undefined
  await fixture.pass(6000)
  // The mirror had not taken over: it learns that it is to stay one.
  deepEqual(states(fixture), ['ACTIVE', 'STOPPED'])
  deepEqual(east.contents('orders'), west.contents('orders'))
  // Another reverse is another one.
  east.cluster.topicNamed('orders')?.logs[0]?.append(batchAt(6, 1))
  await runAction(west, 'reverse-and-start-mirror')
  await fixture.pass(80_000, 1000)
  deepEqual(states(fixture), ['STOPPED', 'ACTIVE'])
  await fixture.stop()
})

test('a sealed source that is failed over without its mirror keeps the sealed offset of each partition', async () => {
  const fixture = await mirroredPeers()
  const { east, west } = fixture
  east.asSource.stalled.add('orders')
  east.write('orders', batchAt(5, 2), 1)
  await runAction(west, 'reverse-and-start-mirror')
  await fixture.pass(4000)
  west.asSource.failure = truncation
  await responded(fixture, runAction(east, 'failover'))
  deepEqual(
    east.engine.describeMirror('twin', 'orders').stopPoints.map(({ stopOffset }) => stopOffset),
    [3, 7],
  )
  await fixture.stop()
})

test('a mirror that is failed over without its source is a fork, which a restore ends', async () => {
  const fixture = await mirroredPeers()
  const { east, west } = fixture
  openTransaction(fixture)
  await runAction(west, 'reverse-and-start-mirror')
  await fixture.pass(4000)
  east.asSource.failure = truncation
  const row = await responded(fixture, runAction(west, 'failover'))
  match(textsOf(row?.warnings)[0] ?? '', /may also be writable/)
  ok(west.engine.describeHistory('twin', 'orders').some(({ event }) => event === 'fork'))
  equal(west.engine.incidentCounts().get('fork'), 1)
  east.asSource.failure = undefined
  await fixture.pass(4000)
  deepEqual(writable(fixture), [true, false])
  await fixture.stop()
})

test('a mirror that is deleted in the middle of a reverse gives its source back', async () => {
  const fixture = await mirroredPeers()
  openTransaction(fixture)
  await runAction(fixture.west, 'reverse-and-start-mirror')
  await fixture.pass(4000)
  fixture.west.cluster.deleteTopic('orders')
  await fixture.pass(4000)
  deepEqual(states(fixture), [undefined, undefined])
  equal(fixture.east.isWritable('orders'), true)
  await fixture.stop()
})

test('a link that is deleted in the middle of a reverse leaves its topic writable', async () => {
  const fixture = await mirroredPeers()
  openTransaction(fixture)
  await runAction(fixture.west, 'reverse-and-start-mirror')
  await fixture.pass(4000)
  await fixture.east.engine.deleteLink('twin', { force: true, validateOnly: false })
  equal(fixture.east.isWritable('orders'), true)
  equal(fixture.east.engine.listLinks().length, 0)
  await fixture.stop()
})

test('of a fork whose mirror had nothing when it stopped either side can be restored: all of it is its own', async () => {
  for (const restored of ['east', 'west'] as const) {
    const fixture = await mirroredPeers()
    const { east, west } = fixture
    east.cluster.addTopic('news', 1)
    east.write('news', batchAt(0, 3))
    west.process.failNext('append', new Error('a full disk'))
    await west.engine.createMirror('twin', mirrorRequest('news'))
    await runAction(west, 'reverse-and-start-mirror', { selection: { names: ['news'] } })
    await fixture.pass(4000)
    for (const side of [east, west]) side.asSource.failure = truncation
    for (const side of [east, west])
      await responded(fixture, runAction(side, 'failover', { selection: { names: ['news'] } }))
    west.process.failNext('append', undefined)
    deepEqual(writable(fixture, 'news'), [true, true])
    east.write('news', batchAt(3, 4))
    west.write('news', batchAt(0, 2, { producerId: 8n }))
    for (const side of [east, west]) side.asSource.failure = undefined
    await fixture.pass(6000)
    const options = { selection: { names: ['news'] }, accept: ['PRIMARY_RESTORED'] }
    const row = await responded(fixture, runAction(fixture[restored], 'truncate-and-restore', options))
    deepEqual([row?.errorMessage, row?.messagesTruncated], [null, restored === 'east' ? 7 : 2])
    await fixture.pass(4000)
    deepEqual(east.contents('news'), west.contents('news'))
    deepEqual(writable(fixture, 'news'), restored === 'east' ? [true, false] : [false, true])
    equal(fixture[restored].exported.size, 1)
    await fixture.stop()
  }
})

// The source was given back as if the mirror had been deleted, and both copies were writable without a word.
test('a link that is deleted at the mirror, and created again, leaves the source closed: that of the other cluster is written', async () => {
  for (const isRequested of [true, false]) {
    const fixture = await mirroredPeers()
    const { east, west } = fixture
    openTransaction(fixture)
    await runAction(west, 'reverse-and-start-mirror')
    await fixture.pass(4000)
    await west.engine.deleteLink('twin', { force: true, validateOnly: false })
    await west.link('twin')
    await fixture.pass(8000)
    deepEqual(writable(fixture), [true, false])
    match(east.engine.describeMirror('twin', 'orders').reason ?? '', /writable topic at the remote cluster/)
    west.write('orders', batchAt(west.end('orders') ?? 0, 2))
    const options = { validateOnly: isRequested }
    const [reported] = await runAction(east, 'failover', options)
    match(textsOf(reported?.warnings)[0] ?? '', /may also be writable \(its former mirror is a writable topic/)
    if (!isRequested) {
      deepEqual(writable(fixture), [true, true])
      equal(east.engine.incidentCounts().get('fork'), 1)
      const [row] = await runAction(east, 'truncate-and-restore', { accept: ['PRIMARY_RESTORED'] })
      equal(row?.errorMessage, null)
      await fixture.pass(4000)
      deepEqual([writable(fixture), east.status('orders')], [[true, false], 'ACTIVE'])
      deepEqual(east.contents('orders'), west.contents('orders'))
    }
    await fixture.stop()
  }
})

/** The next batch of the source is not what it says it is. */
function damage({ east }: Awaited<ReturnType<typeof mirroredPeers>>): void {
  const log = east.cluster.topicNamed('orders')?.logs[0]
  const batch = batchAt(log?.logEndOffset ?? 0, 1)
  batch.writeUInt8(batch.readUInt8(batch.length - 1) ^ 1, batch.length - 1)
  log?.append(batch)
}

test('a failover of a mirror that failed in the middle of a reverse says which copy ends writable, too', async () => {
  for (const isKept of [false, true]) {
    const fixture = await mirroredPeers()
    const { east, west } = fixture
    openTransaction(fixture)
    await runAction(west, 'reverse-and-start-mirror')
    await fixture.pass(4000)
    damage(fixture)
    await fixture.pass(4000)
    deepEqual(states(fixture), ['FAILED', 'PENDING_MIRROR'])
    match(east.engine.describeMirror('twin', 'orders').reason ?? '', /^the mirror has failed, .* resume it/)
    if (isKept) await responded(fixture, runAction(east, 'failover'))
    for (const validateOnly of [true, false]) {
      const [row] = await runAction(west, 'failover', { validateOnly })
      match(textsOf(row?.warnings)[0] ?? '', isKept ? /may also be writable \(it was failed over\)/ : /stays read-only/)
    }
    deepEqual(writable(fixture), [true, isKept])
    await fixture.stop()
  }
})

test('a dry run of a failover in a reverse that has just begun says what comes of it', async () => {
  const fixture = await mirroredPeers()
  const { west } = fixture
  openTransaction(fixture)
  // Each side says now and then what it thinks of the other one.
  await fixture.pass(20_000, 1000)
  await runAction(west, 'reverse-and-start-mirror')
  const [dry] = await runAction(west, 'failover', { validateOnly: true })
  const real = await responded(fixture, runAction(west, 'failover'))
  equal(textsOf(dry?.warnings)[0], textsOf(real?.warnings)[0])
  match(textsOf(real?.warnings)[0] ?? '', /stays read-only/)
  await fixture.stop()
})

test('a source whose half of the link is paused is waited for with that reason, and a failover is a fork', async () => {
  const fixture = await mirroredPeers()
  const { east, west } = fixture
  const pause = (value: string) =>
    east.engine.alterLinkConfigs('twin', [{ name: 'cluster.link.paused', operation: 'SET', value }], {
      validateOnly: false,
    })
  await fixture.pass(20_000, 1000)
  await runAction(west, 'reverse-and-start-mirror')
  await pause('true')
  await fixture.pass(2000)
  deepEqual(states(fixture), ['PENDING_SYNCHRONIZE', undefined])
  match(west.engine.describeMirror('twin', 'orders').reason ?? '', /is blocked: it is paused there$/)
  for (const validateOnly of [true, false]) {
    const row = await responded(fixture, runAction(west, 'failover', { validateOnly }))
    match(textsOf(row?.warnings)[0] ?? '', /may also be writable \(it is paused there\)/)
  }
  deepEqual(writable(fixture), [true, true])
  await fixture.stop()
})
