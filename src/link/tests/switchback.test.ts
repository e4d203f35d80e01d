/** The write fences and write blocks of one cluster must not mislead the other cluster of a bidirectional link. */

import { deepEqual, equal, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ZERO_UUID } from '../../core/uuid.ts'
import { batchAt, mirrorRequest } from '../fakes/engine-fixture.ts'
import { type PeerCluster, PeerFixture } from '../fakes/peer-clusters.ts'
import { responded, runAction } from '../fakes/reversed-peers.ts'
import { allowEveryone, denyWrites, markerOf } from '../ports/index.ts'
import { decodeStatusRecord } from '../remote/status/status-codec.ts'

/** Makes the cluster publish that it is in client mode. Call it before the start. */
function compareByRecord({ cluster }: PeerCluster): void {
  const { destination } = cluster
  cluster.destination = process => {
    const adapter = destination.call(cluster, process)
    Object.assign(adapter.appender, { comparison: 'record' })
    return adapter
  }
}

async function mirrored(t: TestContext, fixture = new PeerFixture()): Promise<PeerFixture> {
  t.after(() => fixture.stop())
  await fixture.start()
  fixture.east.cluster.addTopic('orders', 2)
  fixture.east.write('orders', batchAt(0, 7), 1)
  fixture.east.write('orders', batchAt(0, 3))
  await fixture.west.engine.createMirror('twin', mirrorRequest('orders'))
  await fixture.pass(1000)
  return fixture
}

/** The west has cut over with a write block, and the east mirrors it. */
async function restoredAfterCutover(t: TestContext): Promise<PeerFixture> {
  const fixture = await mirrored(t)
  const { east, west } = fixture
  east.asSource.acls = { kind: 'acls', acls: [] }
  const request = { selection: { pattern: '.*' }, blockWrites: true, sourceAllowsEveryone: true, quietPeriodMs: 1000 }
  await west.engine.cutovers.begin('twin', request)
  await fixture.pass(6000)
  const { state, blockedTopics } = west.engine.cutovers.describe('twin')
  deepEqual([state, blockedTopics], ['COMPLETED', ['orders']])
  equal((await responded(fixture, runAction(east, 'truncate-and-restore')))?.errorMessage, null)
  await fixture.pass(1000)
  return fixture
}

async function blockAfterItsDeletion(fixture: PeerFixture): Promise<unknown> {
  const { admin } = fixture.east.asSource
  await admin.deleteAcls([...admin.acls])
  await fixture.pass(6000)
  const { writeBlock, warnings } = fixture.west.engine.cutovers.describe('twin')
  return [writeBlock, warnings]
}

test("a cutover's write block that the source's fence has replaced is lifted, not missing", async t => {
  deepEqual(await blockAfterItsDeletion(await restoredAfterCutover(t)), ['LIFTED', []])
})

test("a cutover's write block that a reverse has removed is lifted, not missing", async t => {
  const fixture = await restoredAfterCutover(t)
  equal((await responded(fixture, runAction(fixture.east, 'reverse-and-start-mirror')))?.errorMessage, null)
  await fixture.pass(8000)
  equal(fixture.west.status('orders'), 'ACTIVE')
  deepEqual(await blockAfterItsDeletion(fixture), ['LIFTED', []])
})

for (const way of ['restore', 'new mirror'] as const)
  test(`without an external fence, a ${way} deletes a cutover's write block, and no other DENY`, async t => {
    const fixture = await mirrored(t)
    const { east, west } = fixture
    await runAction(west, 'failover')
    await fixture.pass(1000)
    const ofOperator = [allowEveryone('orders'), denyWrites('other'), markerOf(denyWrites('other'))]
    east.cluster.changeAcls(() => [...ofOperator, denyWrites('orders'), markerOf(denyWrites('orders'))])
    if (way === 'restore') await responded(fixture, runAction(east, 'truncate-and-restore'))
    else {
      east.cluster.deleteTopic('orders')
      await east.engine.createMirror('twin', mirrorRequest('orders'))
    }
    await fixture.pass(1000)
    deepEqual([east.status('orders'), east.cluster.acls], ['ACTIVE', { kind: 'acls', acls: ofOperator }])
  })

test("the fence of joined mode keeps a cutover's DENY, but not its marker", async t => {
  const fixture = await mirrored(t)
  const { east, west } = fixture
  east.cluster.fence.override(new Map([['max.message.bytes', '78']]))
  await runAction(west, 'failover')
  await fixture.pass(1000)
  east.cluster.changeAcls(() => [denyWrites('orders'), markerOf(denyWrites('orders'))])
  await responded(fixture, runAction(east, 'truncate-and-restore'))
  await fixture.pass(1000)
  deepEqual([east.status('orders'), east.cluster.acls], ['ACTIVE', { kind: 'acls', acls: [denyWrites('orders')] }])
})

test('a mirror writes through a log that was opened after the takeover of its topic', async t => {
  const fixture = await mirrored(t)
  const { east, west } = fixture
  const { destination } = east.cluster
  const used: boolean[] = []
  east.cluster.destination = process => {
    const adapter = destination.call(east.cluster, process)
    const { open } = adapter.appender
    const openTracked: typeof open = async (...place) => {
      const isEarly = east.status('orders') !== 'ACTIVE'
      const log = await open(...place)
      return Object.defineProperties(log, {
        isSuperseded: { get: () => isEarly && east.status('orders') === 'ACTIVE' },
        supervise: { value: () => used.push(isEarly) },
      })
    }
    Object.assign(adapter.appender, { open: openTracked })
    return adapter
  }
  await east.start()
  await responded(fixture, runAction(west, 'reverse-and-start-mirror'))
  await fixture.pass(8000)
  deepEqual([east.status('orders'), used], ['ACTIVE', [false, false]])
})

test('right after a reverse, the old source compares its records with a client-mode copy, and not its batches', async t => {
  const fixture = new PeerFixture()
  const { east, west } = fixture
  compareByRecord(west)
  await mirrored(t, fixture)
  const logs = west.cluster.topicNamed('orders')?.logs
  ok(logs)
  for (const log of logs)
    log.batches = log.batches.map(batch => ({ ...batch, bytes: batchAt(0, log.logEndOffset, { producerId: 7n }) }))
  west.asSource.missingApis = ['OffsetForLeaderEpoch']
  await responded(fixture, runAction(west, 'reverse-and-start-mirror'))
  await fixture.pass(8000)
  west.write('orders', batchAt(3, 2))
  west.write('orders', batchAt(7, 4), 1)
  await fixture.pass(2000)
  deepEqual([east.status('orders'), east.end('orders'), east.end('orders', 1)], ['ACTIVE', 5, 11])
})

test("a mirror publishes its compression.type, which client mode's fence overrides", async t => {
  const fixture = await mirrored(t)
  const { cluster } = fixture.west
  const topicId = cluster.topicNamed('orders')?.topicId ?? ZERO_UUID
  cluster.defaultConfigs.set('compression.type', 'producer')
  cluster.alterConfigs(topicId, new Map([['compression.type', 'zstd']]))
  await fixture.pass(21_000, 1000)
  const published = cluster.statusRecords.map(decodeStatusRecord).findLast(change => change.kind === 'mirror')
  equal(published?.record.configs.find(({ name }) => name === 'compression.type')?.value, 'zstd')
})

for (const peer of ['joined', 'client'] as const)
  test(`the fence of a ${peer}-mode peer's new mirror is not synced to the writable topic before it is published`, async t => {
    const fixture = new PeerFixture()
    t.after(() => fixture.stop())
    const { east, west } = fixture
    if (peer === 'client') compareByRecord(west)
    east.cluster.addTopic('orders', 1)
    const filters = JSON.stringify({ aclFilters: [{ resourceFilter: { resourceType: 'any' } }] })
    await fixture.start({
      'acl.sync.enable': 'true',
      'acl.sync.scope': 'ALL',
      'acl.sync.ms': '1000',
      'acl.filters': filters,
    })
    const [allow, deny, READ] = [allowEveryone('orders'), denyWrites('orders'), 3]
    const ofClientMode = [
      { ...deny, principal: 'User:app' },
      { ...allow, principal: 'User:lockstep' },
      { ...allow, operation: READ },
    ]
    const others = [denyWrites('absent'), { ...allow, principal: 'User:app', operation: READ }]
    west.asSource.acls = { kind: 'acls', acls: [allow, deny, ...ofClientMode, ...others] }
    await fixture.pass(12_000, 1000)
    const synced = east.cluster.acls.kind === 'acls' ? east.cluster.acls.acls : []
    deepEqual(new Set(synced), new Set(peer === 'client' ? others : [...ofClientMode, ...others]))
  })
