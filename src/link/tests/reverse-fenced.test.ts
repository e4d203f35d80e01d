/**
 * Reverses whose source is led by others, who let clients write: a copy is made first, then they are kept out, and
 * whatever happens the source is taken over or given back as it was.
 */

import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { buildEndMarker } from '../../kafka/protocol/batches/control-batch.ts'
import { batchAt } from '../fakes/engine-fixture.ts'
import type { PeerCluster, PeerFixture } from '../fakes/peer-clusters.ts'
import { mirroredPeers, openTransaction, responded, runAction, states, writable } from '../fakes/reversed-peers.ts'

const overridden = new Map([
  ['max.message.bytes', '78'],
  ['retention.ms', '-1'],
])
/** In joined mode, the config sync overrides default values too. */
const syncedDefaults = Object.entries({
  'cleanup.policy': 'delete',
  'message.timestamp.type': 'CreateTime',
  'retention.bytes': '-1',
})
const truncation = { failure: 'tcp', message: 'connection refused' } as const
const reversed = 'reverse-and-start-mirror'

/** East is a joined cluster, whose topic has a retention of its own. */
async function fencedPeers(copying?: string): Promise<PeerFixture> {
  const fixture = await mirroredPeers()
  const { cluster } = fixture.east
  cluster.fence.override(overridden)
  cluster.fence.copying = copying
  const topic = cluster.topicNamed('orders')
  if (topic) topic.configs = new Map([['retention.ms', '5000']])
  return fixture
}

const configsOf = ({ cluster }: PeerCluster) => [...(cluster.topicNamed('orders')?.configs ?? [])].sort()
const isFenced = (side: PeerCluster) =>
  configsOf(side).some(([key, value]) => key === 'max.message.bytes' && value === '78')

function assertGivenBack({ east }: PeerFixture, about?: string): void {
  deepEqual(configsOf(east), [['retention.ms', '5000']], about)
  equal(east.cluster.fence.taken.size, 0, about)
  equal(east.isWritable('orders'), true, about)
}

test('the fence does not replace configs that cannot be read, because they could not be given back', async () => {
  const fixture = await fencedPeers()
  const { east, west } = fixture
  east.cluster.unreadableConfigs.add('orders')
  await runAction(west, reversed)
  await fixture.pass(8000)
  deepEqual(configsOf(east), [['retention.ms', '5000']])
  match(east.engine.describeMirror('twin', 'orders').reason ?? '', /configs .* cannot be read/)
  east.cluster.unreadableConfigs.clear()
  await fixture.pass(20_000)
  deepEqual([isFenced(east), west.isWritable('orders')], [true, true])
  await fixture.stop()
})

test('the source is remembered before its first record is written', async t => {
  const fixture = await fencedPeers()
  t.after(() => fixture.stop())
  const { east, west } = fixture
  const remembered: unknown[] = []
  east.cluster.fence.onRemember = topicId =>
    remembered.push([topicId, east.engine.listMirrors({ link: 'twin', status: undefined }).length])
  await runAction(west, reversed)
  await fixture.pass(8000)
  deepEqual(remembered, [[east.cluster.topicNamed('orders')?.topicId, 0]])
})

test('clients write until the copy is made, then nobody does, and the topic follows', async () => {
  const fixture = await fencedPeers('partition 0 is being copied')
  const { east, west } = fixture
  await runAction(west, reversed)
  await fixture.pass(8000)
  deepEqual(states(fixture), ['PENDING_SYNCHRONIZE', 'PENDING_MIRROR'])
  equal(isFenced(east), false)
  east.write('orders', batchAt(3, 2))
  match(west.engine.describeMirror('twin', 'orders').reason ?? '', /still writable: partition 0 is being copied/)
  deepEqual(east.engine.writeStatus(east.cluster.topicNamed('orders')?.topicId ?? '', 'orders'), {
    kind: 'writable',
    isStaged: true,
  })
  east.cluster.fence.copying = undefined
  await fixture.pass(8000)
  deepEqual(
    [states(fixture), writable(fixture)],
    [
      ['STOPPED', 'ACTIVE'],
      [true, false],
    ],
  )
  deepEqual(configsOf(east), [...overridden, ...syncedDefaults].sort())
  // The time of the copy does not count.
  const [, ms = ''] =
    /read-only for (\d+) ms/.exec(east.engine.describeHistory('twin', 'orders')[0]?.reason ?? '') ?? []
  ok(Number(ms) < 8000, ms)
  west.write('orders', batchAt(5, 1))
  await fixture.pass(2000)
  deepEqual(east.contents('orders'), west.contents('orders'))
  const { topicId = '' } = east.cluster.topicNamed('orders') ?? {}
  equal(east.engine.fences.trueConfigs(topicId as never)?.get('retention.ms'), '5000')
  await fixture.stop()
})

test('it is given back while it is copied, and when it is closed', async () => {
  for (const copying of ['a copy is being made', undefined]) {
    const fixture = await fencedPeers(copying)
    const { east, west } = fixture
    openTransaction(fixture)
    await runAction(west, reversed)
    await fixture.pass(4000)
    equal(isFenced(east), copying === undefined)
    const row = await responded(fixture, runAction(east, 'failover'))
    deepEqual(
      [row?.errorMessage, textsOf(row?.warnings)],
      [null, ['This topic is writable again, and the reverse is cancelled.']],
    )
    await fixture.pass(2000)
    deepEqual(states(fixture), ['ACTIVE', undefined])
    assertGivenBack(fixture)
    await fixture.stop()
  }
})

test('a mirror that is failed over has the source closed at once, however long a copy would take', async () => {
  const fixture = await fencedPeers('a copy is being made')
  const { east, west } = fixture
  await runAction(west, reversed)
  await fixture.pass(4000)
  const response = runAction(west, 'failover')
  for (let round = 0; round < 40; round++) {
    await fixture.pass(100, 100)
    ok(!west.isWritable('orders') || isFenced(east))
  }
  match(textsOf((await responded(fixture, response))?.warnings)[0] ?? '', /stays read-only/)
  deepEqual(states(fixture), ['STOPPED', 'PENDING_MIRROR'])
  east.cluster.fence.copying = undefined
  await fixture.pass(4000)
  deepEqual(states(fixture), ['STOPPED', 'ACTIVE'])
  await fixture.stop()
})

test('without the other side it is given back as a fork, while it is copied and when it is closed', async () => {
  for (const copying of ['a copy is being made', undefined]) {
    const fixture = await fencedPeers(copying)
    const { east, west } = fixture
    openTransaction(fixture)
    await runAction(west, reversed)
    await fixture.pass(4000)
    west.asSource.failure = truncation
    const row = await responded(fixture, runAction(east, 'failover'))
    match(textsOf(row?.warnings)[0] ?? '', /The remote topic may also be writable/)
    equal(east.status('orders'), 'STOPPED')
    assertGivenBack(fixture)
    east.write('orders', batchAt(4, 2))
    west.asSource.failure = undefined
    await fixture.pass(6000)
    deepEqual(states(fixture), ['ACTIVE', 'STOPPED'])
    deepEqual(east.contents('orders'), west.contents('orders'))
    await fixture.stop()
  }
})

test('a mirror that is deleted, and a link that is, give the source back', async () => {
  for (const copying of ['a copy is being made', undefined])
    for (const what of ['mirror', 'link'] as const) {
      const fixture = await fencedPeers(copying)
      openTransaction(fixture)
      await runAction(fixture.west, reversed)
      await fixture.pass(4000)
      if (what === 'mirror') fixture.west.cluster.deleteTopic('orders')
      else await fixture.east.engine.deleteLink('twin', { force: true, validateOnly: false })
      await fixture.pass(4000)
      assertGivenBack(fixture, `${what} ${copying}`)
      await fixture.stop()
    }
})

test('a restore of a source whose mirror took over without all of it keeps what its configs are meant to be', async () => {
  const fixture = await fencedPeers()
  const { east, west } = fixture
  west.process.failNext('append', new Error('a slow disk'))
  east.write('orders', batchAt(3, 4))
  await runAction(west, reversed)
  await fixture.pass(4000)
  await responded(fixture, runAction(west, 'failover'))
  await fixture.pass(4000)
  deepEqual(states(fixture), ['STOPPED', 'PENDING_MIRROR'])
  const [row] = await runAction(east, 'truncate-and-restore')
  deepEqual([row?.errorMessage, row?.messagesTruncated], [null, 4])
  await fixture.pass(4000)
  equal(east.status('orders'), 'ACTIVE')
  await runAction(east, 'failover')
  await fixture.pass(1000)
  deepEqual(configsOf(east), [...syncedDefaults, ['max.message.bytes', '1048588'], ['retention.ms', '5000']].sort())
  deepEqual([east.cluster.fence.taken.size, east.isWritable('orders')], [0, true])
  await fixture.stop()
})

test('sweep: killed anywhere, a reverse goes on, and never are both writable', async () => {
  const reached = new Set<string>()
  for (const name of ['east', 'west'] as const)
    for (const side of ['before', 'after'] as const)
      for (let at = 0; at < 60; at++) {
        const fixture = await fencedPeers()
        const { east, west } = fixture
        east.write('orders', batchAt(3, 2))
        const { process } = fixture[name]
        process.planCrash({ at, side })
        const response = runAction(west, reversed).catch(() => [])
        const oneWriter = (about?: string) => ok(!west.isWritable('orders') || isFenced(east), about)
        for (let round = 0; round < 8; round++) {
          await fixture.pass(1000)
          oneWriter()
        }
        const [row] = await response
        const { killed, effects } = process
        const killedAt = `${name} ${side} ${at}: ${effects.at(-1)}`
        if (killed) {
          reached.add(`${name} ${side}: ${effects.at(-1)}`)
          await fixture[name].start()
          for (let round = 0; round < 8; round++) {
            await fixture.pass(1000)
            oneWriter(killedAt)
          }
        }
        const [, ofEast] = states(fixture)
        if (row?.errorCode !== null && ofEast === undefined) assertGivenBack(fixture, killedAt)
        else deepEqual(states(fixture), ['STOPPED', 'ACTIVE'], killedAt)
        deepEqual(east.contents('orders'), west.contents('orders'), killedAt)
        await fixture.stop()
        if (!killed) break
      }
  for (const effect of ['stage', 'block writes', 'take over'])
    for (const side of ['before', 'after']) ok(reached.has(`east ${side}: ${effect}`), `${side} ${effect}`)
})

test('sweep: killed anywhere while it is given back, the source becomes what it was', async () => {
  for (const copying of ['a copy is being made', undefined])
    for (const side of ['before', 'after'] as const)
      for (let at = 0; at < 20; at++) {
        const fixture = await fencedPeers(copying)
        const { east, west } = fixture
        openTransaction(fixture)
        await runAction(west, reversed)
        await fixture.pass(4000)
        east.process.planCrash({ at, side })
        const response = runAction(east, 'failover').catch(() => [])
        await fixture.pass(12_000, 1000)
        await response
        const { killed, effects } = east.process
        const killedAt = `${copying} ${side} ${at}: ${effects.at(-1)}`
        if (killed) {
          await east.start()
          await fixture.pass(4000)
          if (states(fixture)[1] === 'PENDING_MIRROR') await responded(fixture, runAction(east, 'failover'))
          await fixture.pass(8000, 1000)
        }
        assertGivenBack(fixture, killedAt)
        deepEqual(states(fixture), ['ACTIVE', undefined], killedAt)
        await fixture.stop()
        if (!killed) break
      }
})

/** A coordinator ends a transaction that has no records here. */
const marker = (offset: number, leaderEpoch: number) =>
  buildEndMarker({
    offset,
    leaderEpoch,
    type: 'abort',
    producerId: 99n,
    producerEpoch: 0,
    coordinatorEpoch: 0,
    timestamp: 1n,
  })

test('markers that a broker let in after the source was closed go to the mirror, or go', async () => {
  for (const when of ['before it takes over', 'after it took over']) {
    const fixture = await fencedPeers()
    const { east, west } = fixture
    const log = east.cluster.topicNamed('orders')?.logs[0]
    ok(log)
    await runAction(west, reversed)
    for (let round = 0; round < 100; round++) {
      const { reason } = east.engine.listMirrors({ link: 'twin', status: undefined })[0] ?? {}
      const isClosed = reason?.startsWith('read-only at') ?? false
      const isTime = when.startsWith('before') ? isClosed : west.status('orders') === 'STOPPED'
      if (isTime) break
      await fixture.pass(50, 50)
    }
    equal(east.status('orders'), 'PENDING_MIRROR')
    log.append(marker(log.logEndOffset, log.leaderEpoch))
    log.flushedOffset = log.logEndOffset
    await fixture.pass(8000)
    deepEqual(states(fixture), ['STOPPED', 'ACTIVE'], when)
    deepEqual(east.contents('orders'), west.contents('orders'), when)
    await fixture.stop()
  }
})

test("an operator's DENY from before the fence outlasts the mirror that a reverse makes", async () => {
  const fixture = await fencedPeers('partition 0 is being copied')
  const { east, west } = fixture
  const { fence } = east.cluster
  await runAction(west, reversed)
  await fixture.pass(8000)
  fence.acls.set('orders', ['deny'])
  fence.copying = undefined
  await fixture.pass(8000)
  deepEqual([east.status('orders'), fence.acls.get('orders')], ['ACTIVE', ['allow', 'deny']])
  await responded(fixture, runAction(east, 'promote'))
  await fixture.pass(8000)
  deepEqual([east.status('orders'), fence.acls.get('orders')], ['STOPPED', ['deny']])
  await fixture.stop()
})

test("the deletion of a reverse's source that has no fence yet leaves an operator's DENY", async () => {
  const fixture = await fencedPeers('partition 0 is being copied')
  const { east, west } = fixture
  east.cluster.fence.acls.set('orders', ['deny'])
  await runAction(west, reversed)
  await fixture.pass(8000)
  equal(east.status('orders'), 'PENDING_MIRROR')
  east.cluster.deleteTopic('orders')
  await fixture.pass(2000)
  deepEqual([east.status('orders'), east.cluster.fence.acls.get('orders')], [undefined, ['deny']])
  await fixture.stop()
})
