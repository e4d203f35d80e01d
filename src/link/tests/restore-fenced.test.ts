/**
 * Truncate-and-restore in a cluster where others lead too: the fence comes on with the restore, and off where nothing
 * comes of it, wherever the node is killed.
 */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { ZERO_UUID } from '../../core/uuid.ts'
import { batchAt, mirrorRequest } from '../fakes/engine-fixture.ts'
import { type PeerCluster, PeerFixture } from '../fakes/peer-clusters.ts'
import type { FenceAcl } from '../ports/index.ts'
import { denyWrites, markerOf } from '../ports/write-block-acls.ts'

const overridden = new Map([
  ['max.message.bytes', '78'],
  ['retention.ms', '-1'],
])

const request = (side: PeerCluster, action: 'failover' | 'truncate-and-restore', accept: readonly string[] = []) =>
  side.engine.alterMirrors('twin', action, { selection: { names: ['orders'] }, validateOnly: false, accept })

/** East is a joined cluster whose topic has a retention of its own; west took over from it. */
async function diverged(): Promise<PeerFixture> {
  const fixture = new PeerFixture()
  for (const { cluster } of [fixture.east, fixture.west])
    for (const [key, value] of [
      ['max.message.bytes', '1048588'],
      ['retention.ms', '604800000'],
    ] as const)
      cluster.defaultConfigs.set(key, value)
  fixture.east.cluster.fence.override(overridden)
  await fixture.start()
  fixture.east.cluster.addTopic('orders', 1, new Map([['retention.ms', '5000']]))
  fixture.east.write('orders', batchAt(0, 3))
  await fixture.west.engine.createMirror('twin', mirrorRequest('orders'))
  await fixture.pass(1000)
  await request(fixture.west, 'failover')
  await fixture.pass(500)
  fixture.east.write('orders', batchAt(3, 4, { producerId: 1n }))
  fixture.west.write('orders', batchAt(3, 2, { producerId: 2n }))
  return fixture
}

const configsOf = ({ cluster }: PeerCluster) => [...(cluster.topicNamed('orders')?.configs ?? [])].sort()

// The next link coordinator may not have seen the topic yet, and would remove the mirror.
test('a topic that is restored is remembered before its first record is written', async t => {
  const fixture = await diverged()
  t.after(() => fixture.stop())
  const { east } = fixture
  const remembered: unknown[] = []
  east.cluster.fence.onRemember = topicId =>
    remembered.push([topicId, east.engine.listMirrors({ link: 'twin', status: undefined }).length])
  await request(east, 'truncate-and-restore')
  deepEqual(remembered, [[east.cluster.topicNamed('orders')?.topicId, 0]])
})

test('a topic that is restored is fenced, and what its configs are meant to be is kept', async () => {
  const fixture = await diverged()
  const { east, west } = fixture
  const [row] = await request(east, 'truncate-and-restore')
  equal(row?.errorMessage, null)
  deepEqual(configsOf(east), [...overridden])
  await fixture.pass(2000)
  equal(east.status('orders'), 'ACTIVE')
  deepEqual(east.contents('orders'), west.contents('orders'))
  const { topicId = '' } = east.cluster.topicNamed('orders') ?? {}
  ok(topicId)
  equal(east.engine.fences.trueConfigs(topicId as never)?.get('max.message.bytes'), null)
  // What was there before the cut counts as mirrored: nobody else may have written it.
  const leadership = east.engine.fences.leadershipOf(topicId as never, { topic: 'orders', partition: 0 })
  ok(leadership.kind === 'mirror')
  ok(leadership.ledEpochs.has(0))
  await request(east, 'failover')
  await fixture.pass(1000)
  deepEqual(
    configsOf(east)
      .map(([key]) => key)
      .filter(key => key === 'max.message.bytes'),
    [],
  )
  equal(east.isWritable('orders'), true)
  await fixture.stop()
})

const deny = denyWrites('orders')
const origins: Record<string, { readonly prepare: (east: PeerCluster) => void; readonly kept: FenceAcl[] }> = {
  "an operator's DENY": { prepare: () => {}, kept: ['deny'] },
  "a cutover's write block": { prepare: east => east.cluster.changeAcls(() => [deny, markerOf(deny)]), kept: [] },
  'the DENY of a fence whose record is lost': {
    prepare: ({ cluster }) => cluster.fence.disturb(cluster.topicNamed('orders')?.topicId ?? ZERO_UUID, overridden),
    kept: [],
  },
}

for (const [origin, { prepare, kept }] of Object.entries(origins))
  test(`${origin} ${kept.length > 0 ? 'outlasts' : 'ends with'} the mirror that a restore makes`, async () => {
    const fixture = await diverged()
    const { east } = fixture
    east.cluster.fence.acls.set('orders', ['deny'])
    prepare(east)
    // The second round starts from a STOPPED record. Each request is repeated behind the fence, after a crash.
    for (const round of ['first', 'second']) {
      east.process.failNext('take over', new Error('a copy is being made'))
      await request(east, 'truncate-and-restore', ['PRIMARY_RESTORED'])
      await east.start()
      await fixture.settle()
      await request(east, 'truncate-and-restore', ['PRIMARY_RESTORED'])
      await fixture.pass(3000)
      deepEqual([east.status('orders'), east.cluster.fence.acls.get('orders')], ['ACTIVE', ['allow', 'deny']], round)
      await request(east, 'failover')
      await fixture.pass(1000)
      deepEqual([east.status('orders'), east.cluster.fence.acls.get('orders')], ['STOPPED', kept], round)
    }
    await fixture.stop()
  })

test('a DENY that the operator deletes after a restore ends with the fence that has put it back', async () => {
  const fixture = await diverged()
  const { east } = fixture
  const { fence } = east.cluster
  fence.acls.set('orders', ['deny'])
  await request(east, 'truncate-and-restore')
  await fixture.pass(2000)
  fence.acls.set('orders', ['allow'])
  await fixture.pass(15_000)
  fence.acls.set('orders', ['allow', 'deny'])
  await request(east, 'failover')
  await fixture.pass(1000)
  deepEqual([east.status('orders'), fence.acls.get('orders')], ['STOPPED', []])
  await fixture.stop()
})

test('the reason of a cancelled restore has the warnings of the release', async () => {
  const fixture = await diverged()
  const { east, west } = fixture
  await request(east, 'truncate-and-restore')
  await fixture.pass(1000)
  await request(east, 'failover')
  await fixture.pass(1000)
  west.cluster.fence.override(overridden)
  west.cluster.fence.warnings = ['broker 2 is late']
  west.process.failNext('take over', new Error('a copy is being made'))
  await request(west, 'truncate-and-restore')
  await request(west, 'failover')
  match(west.engine.describeMirror('twin', 'orders').reason ?? '', /; broker 2 is late$/)
  await fixture.stop()
})

test('sweep: a restore that is given up takes the fence off before the topic is writable, wherever it is killed', async () => {
  for (const side of ['before', 'after'] as const)
    for (let at = 0; at < 20; at++) {
      const fixture = await diverged()
      const { east } = fixture
      east.process.failNext('take over', new Error('a copy is being made'))
      const [row] = await request(east, 'truncate-and-restore')
      match(row?.errorMessage ?? '', /was accepted but has not finished/)
      east.process.planCrash({ at, side })
      const response = request(east, 'failover').catch(() => {})
      await fixture.pass(1000)
      await response
      const { killed, effects } = east.process
      const killedAt = `${side} ${at}: ${effects.at(-1)}`
      await east.start()
      await fixture.pass(16_000, 4000)
      if (east.isWritable('orders')) {
        equal(east.end('orders'), 7, killedAt)
        deepEqual(configsOf(east), [['retention.ms', '5000']], killedAt)
      } else {
        // It was killed before it was decided that nothing comes of it.
        equal(east.status('orders'), 'ACTIVE', killedAt)
        equal(east.end('orders'), 5, killedAt)
      }
      await fixture.stop()
      if (!killed) return
    }
})
