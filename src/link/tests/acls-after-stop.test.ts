/**
 * ACL sync copied a revocation at the old source to the promoted topic, and locked out the application that had just
 * moved there. No change at the source may reduce access to a stopped mirror.
 */

import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { chosenSeeds } from '../../core/fakes/chosen-seed.ts'
import { seededRandom } from '../../core/fakes/seeded-random.ts'
import type { Engine } from '../engine.ts'
import { aclsOf, parse } from '../fakes/acl-notation.ts'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import type { FakeCluster } from '../fakes/fake-cluster.ts'
import { mirroredPeers, runAction, states } from '../fakes/reversed-peers.ts'
import { TwoNodes } from '../fakes/two-nodes.ts'
import { aclText } from '../ports/acl-names.ts'
import type { AclBinding, FenceAcl } from '../ports/index.ts'
import { LinkChanges } from '../state/link-changes.ts'

const syncing = {
  'acl.sync.enable': 'true',
  'acl.sync.scope': 'ALL',
  'acl.filters': '{"aclFilters":[{"resourceFilter":{}}]}',
}
const linkOptions = { validateOnly: false, validateLink: true }

function assertAcls({ cluster }: { cluster: FakeCluster }, expected: readonly string[]): void {
  deepEqual(aclsOf(cluster).map(aclText).sort(), expected.map(parse).map(aclText).sort())
}

const withheld = (engine: Engine): string[] | undefined =>
  engine.listWithheldAclChanges('west')?.map(({ change, acl }) => `${change} ${acl.permission} ${acl.resourceName}`)

async function syncFrom(fixture: EngineFixture, acls: readonly string[]): Promise<void> {
  fixture.source.acls = { kind: 'acls', acls: acls.map(parse) }
  await fixture.clock.advance(5000)
  await fixture.settle()
}

/** The link mirrors `orders` and `running`, and has synced `acls`. */
async function mirroring(
  acls: readonly string[],
  { isOpen = false, fenceAcls }: { isOpen?: boolean; fenceAcls?: FenceAcl[] } = {},
): Promise<EngineFixture> {
  const fixture = new EngineFixture({ canTruncate: true })
  if (fenceAcls) {
    fixture.cluster.fence.override(new Map([['max.message.bytes', '78']]))
    fixture.cluster.fence.acls.set('orders', fenceAcls)
  }
  if (isOpen) fixture.cluster.acls = { kind: 'acls', acls: [], allowsIfNoAcl: true }
  await fixture.start()
  await fixture.engine.createLink(linkRequest('west', syncing), linkOptions)
  for (const topic of ['orders', 'running']) {
    fixture.source.addTopic(topic, 1).partitions[0]?.append(batchAt(0, 3))
    await fixture.engine.createMirror('west', mirrorRequest(topic))
  }
  await fixture.mirrorAll()
  await syncFrom(fixture, acls)
  return fixture
}

const orders = { selection: { names: ['orders'] }, validateOnly: false }

async function stopped(acls: readonly string[], options?: { isOpen: boolean }): Promise<EngineFixture> {
  const fixture = await mirroring(acls, options)
  await fixture.engine.alterMirrors('west', 'failover', orders)
  equal(fixture.engine.describeMirror('west', 'orders').status, 'STOPPED')
  return fixture
}

const WRITER = 'ALLOW app WRITE TOPIC orders'
const BLOCK = 'DENY * WRITE TOPIC orders'
const ofStopped = [
  WRITER,
  'ALLOW prefixed READ TOPIC ord*',
  'ALLOW wildcard READ TOPIC *',
  'ALLOW prefixed READ GROUP billing',
  'ALLOW wildcard READ GROUP *',
  'ALLOW app WRITE TRANSACTIONAL_ID tx-*',
  'ALLOW app IDEMPOTENT_WRITE CLUSTER kafka-cluster',
]
const ofRunning = [
  'ALLOW app WRITE TOPIC running',
  'ALLOW other READ TOPIC orders-*',
  'ALLOW other READ GROUP *',
  'ALLOW other WRITE TRANSACTIONAL_ID tx-*',
  'ALLOW app ALTER CLUSTER kafka-cluster',
]

test('a removed ALLOW stays if clients of a stopped mirror may need it, also after a restart, and goes otherwise', async () => {
  const fixture = await stopped([...ofStopped, ...ofRunning])
  await syncFrom(fixture, [])
  assertAcls(fixture, ofStopped)
  await fixture.start()
  await syncFrom(fixture, [])
  assertAcls(fixture, ofStopped)
  equal(withheld(fixture.engine)?.length, ofStopped.length)
  equal(fixture.engine.describeLink('west').tasks.find(({ name }) => name === 'AclSync')?.state, 'ACTIVE')
  await fixture.engine.stop()
})

test('an entry that the source grants again right after the link has deleted it is created again', async t => {
  const fixture = await stopped([WRITER, ...ofRunning])
  t.after(() => fixture.engine.stop())
  await syncFrom(fixture, [WRITER])
  assertAcls(fixture, [WRITER])
  await syncFrom(fixture, [WRITER, ...ofRunning])
  assertAcls(fixture, [WRITER, ...ofRunning])
})

test("the link does not take its own deletion for a revocation if the entry was once an operator's", async t => {
  const fixture = await mirroring([])
  t.after(() => fixture.engine.stop())
  for (const ofOperator of [ofRunning, []]) {
    fixture.cluster.changeAcls(() => ofOperator.map(parse))
    await syncFrom(fixture, ofRunning)
  }
  await fixture.engine.alterMirrors('west', 'failover', orders)
  await syncFrom(fixture, [])
  assertAcls(fixture, [])
  await syncFrom(fixture, ofRunning)
  assertAcls(fixture, ofRunning)
})

test('a new DENY is created only if it applies to no client of a stopped mirror, and grants are still synced', async () => {
  const fixture = await stopped([WRITER])
  const harmful = [
    BLOCK,
    'DENY app ALL TOPIC *',
    'DENY app WRITE TOPIC o*',
    'DENY app READ GROUP g',
    'DENY * ALL TRANSACTIONAL_ID *',
  ]
  const harmless = ['DENY * WRITE TOPIC running', 'DENY other READ GROUP *', 'ALLOW new READ TOPIC orders']
  await syncFrom(fixture, [WRITER, ...harmful, ...harmless])
  assertAcls(fixture, [WRITER, ...harmless])
  equal(withheld(fixture.engine)?.length, harmful.length)
  await fixture.engine.stop()
})

test('a requested promote or cutover already protects the topic, and a rollback ends that', async () => {
  for (const action of ['promote', 'cutover'] as const) {
    const fixture = await mirroring([WRITER])
    fixture.source.topics.get('orders')?.partitions[0]?.append(batchAt(3, 1))
    if (action === 'promote') await fixture.engine.alterMirrors('west', 'promote', orders)
    else await fixture.engine.cutovers.begin('west', { selection: orders.selection })
    await syncFrom(fixture, [BLOCK])
    equal(fixture.engine.describeMirror('west', 'orders').status, action === 'promote' ? 'PENDING_STOPPED' : 'ACTIVE')
    assertAcls(fixture, [WRITER])
    if (action === 'cutover') {
      await fixture.engine.cutovers.abort('west')
      for (let round = 0; round < 2; round++) await syncFrom(fixture, [BLOCK])
      assertAcls(fixture, [BLOCK])
      deepEqual(withheld(fixture.engine), [])
    }
    await fixture.engine.stop()
  }
})

test('on a destination that allows everyone, no first ACL closes a stopped mirror, a group or the cluster', async () => {
  const before = ['ALLOW app READ GROUP team-*']
  const fixture = await stopped(before, { isOpen: true })
  const first = [
    'ALLOW link READ TOPIC *',
    'ALLOW link READ TOPIC orders',
    'ALLOW link DESCRIBE GROUP *',
    'ALLOW link READ GROUP billing',
    'ALLOW link WRITE TRANSACTIONAL_ID tx',
    'ALLOW link ALTER CLUSTER kafka-cluster',
  ]
  const harmless = ['ALLOW link READ TOPIC running', 'ALLOW link READ GROUP team-a', 'ALLOW * ALL GROUP public']
  await syncFrom(fixture, [...before, ...first, ...harmless])
  assertAcls(fixture, [...before, ...harmless])
  equal(withheld(fixture.engine)?.length, first.length)
  await fixture.engine.stop()
})

test('a revocation does not open a running mirror whose new ACL is withheld', async () => {
  const fixture = await stopped(['ALLOW eve READ TOPIC running'], { isOpen: true })
  for (let round = 0; round < 2; round++) await syncFrom(fixture, ['ALLOW app READ TOPIC *'])
  assertAcls(fixture, ['ALLOW eve READ TOPIC running 0.0.0.0'])
  await syncFrom(fixture, [])
  assertAcls(fixture, [])
  await fixture.engine.stop()
})

test('a DENY that the cluster cannot enforce withdraws no ALLOW from a stopped mirror', async () => {
  const fixture = await stopped(['ALLOW app READ TOPIC *'])
  fixture.cluster.acls = { kind: 'acls', acls: aclsOf(fixture.cluster), ignoresCidr: true }
  await syncFrom(fixture, ['ALLOW app READ TOPIC *', 'DENY app READ TOPIC running 10.0.0.0/8'])
  deepEqual(withheld(fixture.engine), ['DELETE ALLOW *'])
  ok(aclsOf(fixture.cluster).some(acl => aclText(acl) === aclText(parse('ALLOW app READ TOPIC *'))))
  await fixture.engine.stop()
})

test('a change that the operator applies leaves the list, and the changes that depend on it follow', async () => {
  const fixture = await stopped(['ALLOW * READ TOPIC orders', 'DENY guest READ TOPIC orders'])
  const atSource = [BLOCK, 'ALLOW new ALL TOPIC orders']
  await syncFrom(fixture, atSource)
  deepEqual(withheld(fixture.engine), [
    'CREATE DENY orders',
    'CREATE ALLOW orders',
    'DELETE ALLOW orders',
    'DELETE DENY orders',
  ])
  fixture.cluster.changeAcls(acls => [...acls.filter(({ permissionType }) => permissionType === 2), parse(BLOCK)])
  deepEqual(withheld(fixture.engine), ['CREATE ALLOW orders', 'DELETE DENY orders'])
  await syncFrom(fixture, atSource)
  assertAcls(fixture, atSource)
  deepEqual(withheld(fixture.engine), [])
  await fixture.engine.stop()
})

test('a synced DENY that the operator deletes from a stopped mirror is not created again', async () => {
  const fixture = await stopped([WRITER, BLOCK])
  fixture.cluster.changeAcls(() => [parse(WRITER)])
  await syncFrom(fixture, [WRITER, BLOCK])
  assertAcls(fixture, [WRITER])
  deepEqual([withheld(fixture.engine), fixture.engine.listOwnedAcls('west').length], [['CREATE DENY orders'], 1])
  await fixture.engine.stop()
})

test('the list is unknown, not empty, while the source cannot be read', async () => {
  const fixture = await stopped([WRITER])
  const outage = { failure: 'tcp', message: 'connection refused' } as const
  for (const [failure, expected] of [
    [outage, undefined],
    [undefined, ['DELETE ALLOW orders']],
    [outage, ['DELETE ALLOW orders']],
  ] as const) {
    fixture.source.failure = failure
    await syncFrom(fixture, [])
    deepEqual(withheld(fixture.engine), expected)
  }
  await fixture.start()
  equal(withheld(fixture.engine), undefined)
  await fixture.engine.stop()
})

test('a new link to the same source respects the stopped mirrors of a deleted link', async () => {
  const fixture = await stopped([WRITER])
  await fixture.engine.deleteLink('west', { force: true, validateOnly: false })
  fixture.source.acls = { kind: 'acls', acls: [parse(BLOCK)] }
  await fixture.engine.createLink(linkRequest('west', syncing), { ...linkOptions, validateLink: false })
  await syncFrom(fixture, [BLOCK])
  assertAcls(fixture, [WRITER])
  await fixture.engine.stop()
})

// The release deleted that entry with the fence, and the topic's other ACLs then locked out everyone else.
test('the ALLOW of a write fence outlives the fence if the source has the same entry', async () => {
  const fixture = await mirroring([], { isOpen: true })
  const { fence } = fixture.cluster
  fence.override(new Map([['max.message.bytes', '78']]))
  fence.obsoleteAllows = ['ALLOW * ALL TOPIC orders', 'ALLOW * ALL TOPIC running'].map(parse)
  fixture.cluster.changeAcls(() => [...fence.obsoleteAllows])
  await syncFrom(fixture, ['ALLOW * ALL TOPIC orders', 'ALLOW link READ TOPIC *'])
  await fixture.engine.alterMirrors('west', 'failover', { ...orders, selection: { pattern: '.*' } })
  deepEqual([...fence.keptAllows], [fixture.cluster.topicNamed('orders')?.topicId])
  await fixture.engine.stop()
})

const READ_ONLY = 'DENY * WRITE TOPIC orders'

/** `orders` has the standard fence of joined mode, whose DENY equals `READ_ONLY`. */
async function behindFence(): Promise<EngineFixture> {
  const fixture = await mirroring([])
  fixture.cluster.fence.override(new Map([['max.message.bytes', '78']]))
  fixture.cluster.fence.acls.set('orders', ['deny'])
  fixture.cluster.changeAcls(() => [parse(READ_ONLY)])
  return fixture
}

// The sync found the entry present and did not record it, so the stop deleted it with the fence.
test("the source's DENY outlives a write fence that had the same entry first", async () => {
  const fixture = await behindFence()
  await syncFrom(fixture, [READ_ONLY])
  await fixture.engine.alterMirrors('west', 'failover', orders)
  deepEqual(fixture.cluster.fence.acls.get('orders'), ['deny'])
  await fixture.engine.stop()
})

test("a DENY that the source drops stays as the fence's, and ends with it", async () => {
  const fixture = await behindFence()
  await syncFrom(fixture, [READ_ONLY])
  await syncFrom(fixture, [])
  assertAcls(fixture, [READ_ONLY])
  await fixture.engine.alterMirrors('west', 'failover', orders)
  deepEqual(fixture.cluster.fence.acls.get('orders'), [])
  await fixture.engine.stop()
})

test("a DENY that the source gets while a promote waits does not keep the fence's", async () => {
  const fixture = await behindFence()
  fixture.source.topics.get('orders')?.partitions[0]?.append(batchAt(3, 1))
  await fixture.engine.alterMirrors('west', 'promote', orders)
  await syncFrom(fixture, [READ_ONLY])
  equal(fixture.engine.describeMirror('west', 'orders').status, 'PENDING_STOPPED')
  await fixture.engine.alterMirrors('west', 'failover', orders)
  deepEqual(fixture.cluster.fence.acls.get('orders'), [])
  await fixture.engine.stop()
})

test('a new link coordinator withholds and lists the same changes', async () => {
  const nodes = new TwoNodes()
  await nodes.start()
  nodes.source.addTopic('orders', 1).partitions[0]?.append(batchAt(0, 3))
  nodes.source.acls = { kind: 'acls', acls: [parse(WRITER)] }
  await nodes.engines[1].createLink(linkRequest('west', syncing), linkOptions)
  await nodes.engines[1].createMirror('west', mirrorRequest('orders'))
  await nodes.mirrorAll()
  await nodes.advance(5000)
  await nodes.engines[1].alterMirrors('west', 'failover', orders)
  nodes.source.acls = { kind: 'acls', acls: [parse(BLOCK)] }
  nodes.changeCoordinator()
  await nodes.advance(5000)
  assertAcls(nodes, [WRITER])
  deepEqual(withheld(nodes.engines[2]), ['CREATE DENY orders', 'DELETE ALLOW orders'])
  await nodes.stop()
})

test('a returning coordinator does not take a new grant for one that was revoked here in its last term', async () => {
  const nodes = new TwoNodes()
  await nodes.start()
  const granted = 'ALLOW app READ TOPIC other'
  const syncFromSource = async (acls: readonly string[]): Promise<void> => {
    nodes.source.acls = { kind: 'acls', acls: acls.map(parse) }
    await nodes.advance(5000)
    assertAcls(nodes, acls)
  }
  nodes.source.addTopic('orders', 1)
  await nodes.engines[1].createLink(linkRequest('west', syncing), linkOptions)
  await nodes.engines[1].createMirror('west', mirrorRequest('orders'))
  nodes.source.addTopic('running', 1)
  await nodes.engines[1].createMirror('west', mirrorRequest('running'))
  await nodes.mirrorAll()
  await nodes.engines[1].alterMirrors('west', 'failover', orders)
  await syncFromSource([granted])
  await syncFromSource([granted])
  nodes.changeCoordinator()
  await syncFromSource([])
  nodes.changeCoordinator()
  await syncFromSource([granted])
  await nodes.stop()
})

test('a late creation is undone, also if the coordinator has lost and regained its role meanwhile', async t => {
  const nodes = new TwoNodes()
  t.after(() => nodes.stop())
  await nodes.start()
  await nodes.engines[2].stop()
  const regainRole = async (): Promise<void> => {
    for (const _ of ['lose', 'regain']) {
      nodes.changeCoordinator()
      await nodes.settle()
    }
  }
  nodes.source.acls = { kind: 'acls', acls: [parse(WRITER)] }
  await nodes.engines[1].createLink(linkRequest('west', syncing), linkOptions)
  await nodes.advance(5000)
  nodes.lateRequestsMs = 30_000
  nodes.cluster.changeAcls(() => [])
  await regainRole()
  assertAcls(nodes, [WRITER])
  await regainRole()
  nodes.source.acls = { kind: 'acls', acls: [] }
  await nodes.advance(5000)
  assertAcls(nodes, [])
  nodes.cluster.changeAcls(() => [parse(WRITER)])
  await nodes.advance(40_000)
  assertAcls(nodes, [])
})

test('an entry that the operator revokes and grants again during a round is not deleted', async t => {
  const fixture = await stopped([WRITER])
  const { cluster } = fixture
  cluster.changeAcls(() => [])
  // The round has found the entry missing when it records that both clusters have had it.
  const { append } = LinkChanges.prototype
  t.mock.method(LinkChanges.prototype, 'append', function (this: LinkChanges, ...args: Parameters<typeof append>) {
    if (aclsOf(cluster).length === 0) cluster.changeAcls(() => [parse(WRITER)])
    t.mock.restoreAll()
    return append.apply(this, args)
  })
  await syncFrom(fixture, [WRITER])
  assertAcls(fixture, [WRITER])
  deepEqual(fixture.engine.listOwnedAcls('west'), [])
})

test('a reversed topic is protected until it is a mirror again', async () => {
  const fixture = await mirroredPeers()
  const { east, west } = fixture
  east.asSource.acls = { kind: 'acls', acls: [parse(WRITER)] }
  const changes = Object.entries(syncing).map(([name, value]) => ({ name, operation: 'SET' as const, value }))
  await west.engine.alterLinkConfigs('twin', changes, { validateOnly: false })
  await fixture.pass(6000)
  await runAction(west, 'reverse-and-start-mirror')
  await fixture.pass(8000)
  east.asSource.acls = { kind: 'acls', acls: [] }
  await fixture.pass(6000)
  deepEqual(states(fixture), ['STOPPED', 'ACTIVE'])
  assertAcls(west, [WRITER])
  await runAction(east, 'reverse-and-start-mirror')
  await fixture.pass(14_000)
  deepEqual(states(fixture), ['ACTIVE', 'STOPPED'])
  assertAcls(west, [])
  await fixture.stop()
})

/** Kafka's rule, for requests in the notation of `parse`. */
function allows(acls: readonly AclBinding[], request: AclBinding, isOpen: boolean): boolean {
  const covering = acls.filter(
    ({ resourceType, resourceName: name, patternType }) =>
      resourceType === request.resourceType &&
      (patternType === 4 ? request.resourceName.startsWith(name) : name === '*' || name === request.resourceName),
  )
  const matching = covering.filter(
    ({ principal, operation, host }) =>
      host === '*' && ['User:*', request.principal].includes(principal) && [2, request.operation].includes(operation),
  )
  if (covering.length === 0) return isOpen
  return matching.length > 0 && matching.every(({ permissionType }) => permissionType === 3)
}

const combine = (...lists: readonly (readonly string[])[]): string[] =>
  lists.reduce<string[]>((texts, words) => texts.flatMap(text => words.map(word => `${text} ${word}`.trim())), [''])

test('random changes never reduce access to a stopped mirror, and never grant what neither cluster granted', async () => {
  const patterns = ['TOPIC orders', 'TOPIC running', 'TOPIC o*', 'TOPIC *', 'GROUP g', 'GROUP g*', 'GROUP *']
  const entries = combine(['ALLOW', 'ALLOW', 'DENY'], ['a', 'b', '*'], ['READ', 'WRITE', 'ALL'], patterns)
  const requests = combine(
    ['ALLOW'],
    ['a', 'b'],
    ['READ', 'WRITE'],
    ['TOPIC orders', 'TOPIC running', 'GROUP g', 'GROUP h'],
  )
  for (const seed of chosenSeeds(20)) {
    const random = seededRandom(seed)
    const below = (count: number) => Math.floor(random() * count)
    const some = (count: number) => Array.from({ length: count }, () => entries[below(entries.length)] ?? '')
    const isOpen = seed % 2 === 0
    let atSource = [...new Set(some(seed % 4))]
    const fixture = await stopped(atSource, { isOpen })
    const granted = (acls: readonly AclBinding[]) => requests.filter(text => allows(acls, parse(text), isOpen))
    for (let step = 0; step < 12; step++) {
      const before = granted(aclsOf(fixture.cluster))
      atSource = [...new Set([...atSource.filter(() => below(2) === 0), ...some(below(3))])]
      await syncFrom(fixture, atSource)
      const after = granted(aclsOf(fixture.cluster))
      const users = before.filter(text => text.endsWith('orders')).map(text => parse(text).principal)
      const needed = before.filter(text => !text.endsWith('running') && users.includes(parse(text).principal))
      const justified = [...before, ...granted(atSource.map(parse))]
      deepEqual(
        { lost: needed.filter(text => !after.includes(text)), gained: after.filter(text => !justified.includes(text)) },
        { lost: [], gained: [] },
        `seed ${seed}, step ${step}`,
      )
    }
    await fixture.engine.stop()
  }
})

// The sync took the entry for the fence's, and deleted it as obsolete once it had copied another ACL to the topic.
test("an operator's ALLOW that equals the fence's is neither deleted nor adopted by the sync", async () => {
  const [ofOperator, synced] = ['ALLOW * ALL TOPIC orders', 'ALLOW app READ TOPIC orders']
  for (const atSource of [[synced], [synced, ofOperator]]) {
    const fixture = await mirroring([], { isOpen: true, fenceAcls: ['allow'] })
    fixture.cluster.fence.obsoleteAllows = [parse(ofOperator)]
    fixture.cluster.changeAcls(() => [parse(ofOperator)])
    await syncFrom(fixture, atSource)
    await syncFrom(fixture, [synced])
    assertAcls(fixture, [ofOperator, synced])
    await fixture.engine.stop()
  }
})
