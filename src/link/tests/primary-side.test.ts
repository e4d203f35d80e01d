/** Changes flow only from the primary side, whichever cluster that is. The east is the first primary. */
import { deepEqual, equal, match } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import type { Uuid } from '../../core/uuid.ts'
import { createAcls, deleteAcls, hasAcl } from '../fakes/acl-notation.ts'
import { batchAt } from '../fakes/engine-fixture.ts'
import { ALL, commit, GRANTS, linked, REVERSE } from '../fakes/linked-pair.ts'
import type { PeerCluster } from '../fakes/peer-clusters.ts'
import { PRIMARY_HALF, STANDBY_HALF, selecting } from '../fakes/planned-halves.ts'
import { responded, runAction } from '../fakes/reversed-peers.ts'
import { statusTopicName } from '../remote/status/status-key.ts'
import { Coordinatorship } from '../state/coordinatorship.ts'

const WITHOUT_GROUPS = { 'consumer.offset.sync.enable': 'false' }

async function switched(t: TestContext, times: number) {
  const pair = await linked(t)
  let [primary, standby] = [pair.east, pair.west]
  for (let time = 0; time < times; time++) {
    await pair.act(standby, REVERSE)
    ;[primary, standby] = [standby, primary]
  }
  return { pair, primary, standby }
}

const offsetAt = ({ cluster }: PeerCluster) => cluster.groups.get('billing')?.offsets.get('shop.a/1')?.offset
const withheld = ({ engine }: PeerCluster) =>
  engine.listWithheldAclChanges('twin')?.map(({ change, acl }) => `${change} ${acl.principal}`)

for (const times of [0, 1, 2]) {
  test(`after ${times} switches, ACLs follow the primary, and a revocation outlasts the next switch [primary-side: standalone, joined]`, async t => {
    const { pair, primary, standby } = await switched(t, times)
    const [granted, stray] = ['ALLOW dee READ TOPIC shop.later', 'ALLOW eve READ TOPIC shop.a']
    createAcls(primary, granted)
    createAcls(standby, stray)
    deleteAcls(primary, ...GRANTS)
    await pair.sync()
    deepEqual([pair.has(granted), hasAcl(primary, stray), withheld(primary)], [[true, true], false, []])
    deleteAcls(standby, granted)
    await pair.sync()
    deepEqual(pair.has(granted), [true, true])
    deleteAcls(primary, granted)
    // The clients of a cluster without any ACL seem to need none.
    await pair.act(standby, REVERSE, { ...ALL, accept: ['LOCKOUT'] })
    for (const acl of [...GRANTS, granted]) deepEqual(pair.has(acl), [false, false], acl)
  })

  test(`after ${times} switches, only the primary's new topics get a mirror`, async t => {
    const { pair, primary, standby } = await switched(t, times)
    for (const name of ['shop.new', 'other']) primary.cluster.addTopic(name, 1)
    standby.cluster.addTopic('shop.stray', 1)
    await pair.sync()
    deepEqual(
      [standby.status('shop.new'), standby.status('other'), primary.status('shop.stray')],
      ['ACTIVE', undefined, undefined],
    )
    primary.cluster.addTopic('shop.last', 1)
    primary.write('shop.last', batchAt(0, 100))
    await pair.act(standby, REVERSE)
    deepEqual([standby.end('shop.last'), standby.isWritable('shop.last')], [100, true])
  })

  test(`after ${times} switches, a consumer at the standby cannot make its group skip records`, async t => {
    const { pair, primary, standby } = await switched(t, times)
    primary.write('shop.a', batchAt(1000, 1000), 1)
    await pair.sync()
    commit(standby, 1800)
    await pair.sync()
    const refusal = await responded(pair, runAction(standby, REVERSE, { ...ALL, together: true }))
    match(refusal?.errorMessage ?? '', /"billing" would skip from 100 to 1800 in shop.a-1/)
    equal(offsetAt(standby), 1800, 'the group may have moved')
    commit(primary, 150)
    await pair.sync()
    await pair.act(standby, REVERSE)
    deepEqual([offsetAt(primary), offsetAt(standby)], [150, 150])
  })
}

test('the last commit of a consumer that is stopped after a reverse needs no adoption', async t => {
  const { pair, primary, standby } = await switched(t, 1)
  for (const atPrimary of [100, 300]) {
    commit(standby, 120)
    commit(primary, atPrimary)
    await pair.sync()
    equal(offsetAt(standby), atPrimary)
  }
  await pair.act(standby, REVERSE)
})

test('a restored cluster takes over what has changed while it was down', async t => {
  const pair = await linked(t)
  const { east, west } = pair
  const configs = (value: string) => ({ 'consumer.session.timeout.ms': value })
  east.cluster.groupConfigs.overrides.set('billing', configs('50000'))
  await pair.sync()
  east.process.kill()
  await pair.act(west, 'failover')
  deleteAcls(west, ...GRANTS)
  west.cluster.addTopic('shop.new', 1)
  west.cluster.deleteTopic('shop.b')
  west.cluster.groupConfigs.overrides.set('billing', configs('55000'))
  await east.start()
  west.engine.runTask('twin', 'AutoCreateMirror')
  await pair.sync()
  for (const acl of GRANTS) deepEqual(pair.has(acl), [true, false], acl)
  await pair.act(east, 'truncate-and-restore', { selection: { names: ['shop.a'] } })
  for (const acl of GRANTS) deepEqual(pair.has(acl), [false, false], acl)
  deepEqual([pair.states('shop.new'), west.cluster.topicNamed('shop.b')], [['ACTIVE', undefined], undefined])
  deepEqual(east.cluster.groupConfigs.overrides.get('billing'), configs('55000'))
})

test("the standby keeps its nodes' grants, and the ACLs that the primary has never had", async t => {
  const { pair, primary, standby } = await switched(t, 1)
  const [ofNodes, ofStandby] = ['ALLOW node READ TOPIC shop.*', 'ALLOW eve READ TOPIC other']
  createAcls(standby, ofNodes, ofStandby)
  createAcls(primary, ofNodes)
  await pair.sync()
  deleteAcls(primary, ofNodes)
  await pair.sync()
  deepEqual(
    [hasAcl(standby, ofNodes), hasAcl(standby, ofStandby), await pair.warnings(standby, 'ACCESS_REVOKED')],
    [true, true, ''],
  )
})

for (const [why, eastHalf] of [
  ['the cluster refuses that', PRIMARY_HALF],
  ['its half syncs no ACLs', WITHOUT_GROUPS],
] as const)
  test(`a revoked ACL is reported if the standby cannot delete it because ${why}`, async t => {
    const pair = await linked(t, { eastHalf })
    await pair.act(pair.west, REVERSE)
    equal(await pair.warnings(pair.east, 'ACCESS_REVOKED'), '')
    pair.east.cluster.refusedAcls.add('User:ann')
    deleteAcls(pair.west, GRANTS[0])
    await pair.sync()
    deepEqual(pair.has(GRANTS[0]), [true, false])
    match(await pair.warnings(pair.east, 'ACCESS_REVOKED'), /: ALLOW READ for User:ann from \* on TOPIC 'shop.a'\./)
    deepEqual(withheld(pair.west), [])
    match((await responded(pair, runAction(pair.east, REVERSE, ALL)))?.errorMessage ?? '', /the source has revoked/)
    deleteAcls(pair.east, GRANTS[0])
    await pair.act(pair.east, REVERSE)
  })

test('a one-way link reports a revoked ACL that it has not created, and undoes no revocation after a failover', async t => {
  const pair = await linked(t, { isOneWay: true })
  const { east, west } = pair
  const [early, late, granted] = [
    'ALLOW dee READ TOPIC shop.a',
    'ALLOW dee WRITE TOPIC shop.a',
    'ALLOW eve READ TOPIC shop.a',
  ]
  for (const side of [east, west]) createAcls(side, early, late)
  await pair.sync()
  deleteAcls(east, early)
  await pair.sync()
  match(await pair.warnings(west, 'ACCESS_REVOKED'), /ALLOW READ for User:dee/)
  await pair.act(west, 'failover')
  deleteAcls(west, ...GRANTS, late)
  createAcls(east, granted)
  await pair.sync()
  await west.start()
  await pair.sync()
  deepEqual(
    [...GRANTS, early, late, granted].filter(acl => hasAcl(west, acl)),
    [early, granted],
  )
})

test('what has no single primary after a partial reverse is reported, and widens no access', async t => {
  const pair = await linked(t)
  const { east, west } = pair
  await pair.act(west, REVERSE, { selection: { names: ['shop.a'] } })
  const [wide, ofA, ofB] = ['ALLOW dee READ TOPIC shop.*', 'ALLOW eve READ TOPIC shop.a', 'ALLOW eve READ TOPIC shop.b']
  createAcls(west, wide, ofA)
  createAcls(east, ofB)
  deleteAcls(west, GRANTS[1], GRANTS[3])
  west.cluster.addTopic('shop.new', 1)
  await pair.sync()
  deepEqual(
    [wide, ofA, ofB, GRANTS[1], GRANTS[3]].map(acl => pair.has(acl).join()),
    ['false,true', 'true,true', 'true,true', 'true,false', 'true,false'],
  )
  deepEqual([withheld(east), withheld(west)], [['CREATE User:dee'], ['CREATE User:ann', 'CREATE User:cy']])
  match(await pair.warnings(east, 'ACCESS_REVOKED'), /User:ann.*User:cy/)
  const listed = await east.engine.topics.list('twin')
  equal(listed.find(({ sourceTopicName }) => sourceTopicName === 'shop.new')?.reason, 'NO_PRIMARY_SIDE')
})

for (const prefix of ['shop.', 'web.'])
  test(`halves that select shop. and ${prefix} mirror the new topics of both clusters`, async t => {
    const pair = await linked(t, { eastHalf: { ...PRIMARY_HALF, ...selecting(prefix) } })
    const { east, west } = pair
    west.cluster.addTopic(`${prefix}west`, 1)
    east.engine.runTask('twin', 'AutoCreateMirror')
    await pair.sync()
    east.cluster.addTopic('shop.east', 1)
    const grants = [`ALLOW dee READ TOPIC ${prefix}west`, 'ALLOW dee READ GROUP reports']
    createAcls(west, ...grants)
    await pair.sync()
    deepEqual([east.status(`${prefix}west`), west.status('shop.east')], ['ACTIVE', 'ACTIVE'])
    deepEqual(grants.flatMap(pair.has), [true, true, true, true])
    deleteAcls(west, ...grants)
    await pair.sync()
    deepEqual(grants.flatMap(pair.has), [false, false, false, false])
  })

test('a half that turns auto-creation off does not apply the selection of its peer', async t => {
  const pair = await linked(t, { eastHalf: { ...PRIMARY_HALF, 'auto.create.mirror.topics.enable': 'false' } })
  await pair.act(pair.west, REVERSE)
  pair.west.cluster.addTopic('shop.new', 1)
  await pair.sync()
  deepEqual(pair.states('shop.new'), [undefined, undefined])
})

test('where topics flow both ways, the copy of a revoked ACL does not pass for a new grant', async t => {
  const manual = { 'acl.sync.ms': '300000' }
  const pair = await linked(t, { eastHalf: { ...PRIMARY_HALF, ...manual }, westHalf: { ...STANDBY_HALF, ...manual } })
  const { east, west } = pair
  await pair.act(west, REVERSE, { selection: { names: ['shop.a'] } })
  const rounds = async (...sides: PeerCluster[]) => {
    for (const { engine } of sides) {
      engine.runTask('twin', 'AclSync')
      await pair.pass(200)
    }
  }
  for (const before of [[east], [east, west, east]]) {
    const acl = `ALLOW ann READ GROUP after-${before.length}`
    createAcls(west, acl)
    await rounds(...before)
    deleteAcls(west, acl)
    await rounds(west, east, west, west)
    equal(hasAcl(west, acl), false, acl)
  }
})

test("ACLs that resemble a fence's or the nodes' follow the primary too", async t => {
  const pair = await linked(t)
  const acls = ['ALLOW * READ TOPIC shop.a', 'DENY eve WRITE TOPIC shop.a', 'ALLOW drill READ TOPIC shop.b']
  createAcls(pair.east, ...acls, 'ALLOW drill ALL TOPIC __lockstep-drill-*')
  await pair.act(pair.west, REVERSE)
  deleteAcls(pair.west, ...acls)
  await pair.sync()
  for (const acl of acls) deepEqual(pair.has(acl), [false, false], acl)
})

test('a revoked ACL that also covers a topic outside the link stays at the former primary, and is reported', async t => {
  const pair = await linked(t)
  const shared = ['ALLOW dee READ TOPIC *', 'ALLOW dee READ GROUP hr']
  pair.east.cluster.addTopic('payroll', 1)
  const deny = 'DENY dee READ TOPIC shop.b'
  createAcls(pair.east, ...shared, deny)
  await pair.act(pair.west, REVERSE)
  deleteAcls(pair.west, ...shared, deny, 'ALLOW dee READ TOPIC shop.*')
  await pair.sync()
  deepEqual([...shared, deny].flatMap(pair.has), [true, false, true, false, true, false])
  match(await pair.warnings(pair.east, 'ACCESS_REVOKED'), /User:dee/)
})

test('an ACL that the peer has never copied does not count as revoked', async t => {
  const { pair } = await switched(t, 1)
  createAcls(pair.east, 'ALLOW monitor DESCRIBE GROUP *')
  equal(await pair.warnings(pair.east, 'ACCESS_REVOKED'), '')
  await pair.act(pair.east, REVERSE)
  createAcls(pair.west, 'ALLOW analyst READ TOPIC shop.a')
  equal(await pair.warnings(pair.west, 'ACCESS_REVOKED'), '')

  const unsynced = await linked(t, { eastHalf: {}, westHalf: { ...selecting('shop.'), ...WITHOUT_GROUPS } })
  await unsynced.act(unsynced.west, REVERSE)
  equal(await unsynced.warnings(unsynced.east, 'ACCESS_REVOKED'), '')
})

test('a pattern completes a partial reverse, and ignores a topic that was deleted after a switch', async t => {
  const pair = await linked(t)
  const { east, west } = pair
  await pair.act(west, REVERSE, { selection: { names: ['shop.a'] } })
  await pair.act(west, REVERSE, { ...ALL, together: true })
  for (const { cluster } of [west, east]) cluster.deleteTopic('shop.b')
  await pair.sync()
  await pair.act(east, REVERSE)
  const listed = await west.engine.topics.list('twin')
  deepEqual(
    listed.map(topic => topic.sourceTopicName).filter(name => name.startsWith('shop.')),
    ['shop.a'],
  )
  await pair.act(west, 'failover')
})

for (const times of [0, 1, 2])
  test(`after ${times} switches, a group that is deleted at the primary does not return with the next switch`, async t => {
    const { pair, primary, standby } = await switched(t, times)
    primary.cluster.groups.delete('billing')
    await pair.act(standby, REVERSE)
    deepEqual([offsetAt(primary), offsetAt(standby)], [undefined, undefined])
  })

test('a group that is deleted after a failover is cleared on the restored cluster', async t => {
  const pair = await linked(t)
  await pair.act(pair.west, 'failover')
  pair.west.cluster.groups.delete('billing')
  await pair.act(pair.east, 'truncate-and-restore')
  equal(offsetAt(pair.east), undefined)
})

test('a former primary keeps the offsets of a group that the peer has never synced', async t => {
  const pair = await linked(t, { westHalf: { ...STANDBY_HALF, 'consumer.offset.sync.enable': 'false' } })
  await pair.act(pair.west, REVERSE)
  const enable = [{ name: 'consumer.offset.sync.enable', operation: 'SET', value: 'true' }] as const
  await pair.west.engine.alterLinkConfigs('twin', enable, { validateOnly: false })
  await pair.sync()
  deepEqual([offsetAt(pair.east), offsetAt(pair.west)], [100, undefined])
})

test('an adopted offset that the source never had stays', async t => {
  const pair = await linked(t, { isOneWay: true })
  pair.west.cluster.commit('billing', [{ topic: 'shop.b', partition: 1, offset: 700, metadata: '' }])
  await pair.west.engine.adoptGroup('twin', 'billing')
  await pair.sync()
  equal(pair.west.cluster.groups.get('billing')?.offsets.get('shop.b/1')?.offset, 700)
})

test('a commit at the standby is reported after the primary has deleted its group', async t => {
  const pair = await linked(t)
  commit(pair.west, 800)
  pair.east.cluster.groups.delete('billing')
  await pair.sync()
  match(
    await pair.warnings(pair.west, 'CLUSTERS_DIFFER'),
    /billing: The group has offsets here, but none at the source/,
  )
})

test("a switch does not turn a topic's retention into a mirror's own limit", async t => {
  const unsynced = { 'topic.config.sync.include': 'segment.ms' }
  const pair = await linked(t, {
    eastHalf: { ...PRIMARY_HALF, ...unsynced },
    westHalf: { ...STANDBY_HALF, ...unsynced },
  })
  const { east, west } = pair
  const origins = ({ engine }: PeerCluster) =>
    engine.listMirrors({ link: 'twin', status: undefined }).map(({ retention }) => retention?.origin)
  east.cluster.alterConfigs(
    east.cluster.topicNamed('shop.a')?.topicId as Uuid,
    new Map([['retention.ms', '9000000000']]),
  )
  await west.engine.alterOwnRetention('shop.b', new Map([['retention.ms', '8000000000']]), { validateOnly: false })
  await pair.sync()
  await pair.act(west, REVERSE)
  deepEqual(origins(east), ['DEFAULT', 'DEFAULT'])
  await pair.act(east, REVERSE)
  deepEqual(origins(west), ['DEFAULT', 'MIRROR'])
})

test('a reverse right after a change of the link coordinator keeps no DENY that the source has deleted', async t => {
  const pair = await linked(t)
  const [allow, deny] = ['ALLOW * WRITE TOPIC shop.*', 'DENY ann WRITE TOPIC shop.a']
  createAcls(pair.east, allow, deny)
  await pair.sync()
  deleteAcls(pair.east, allow, deny)
  // The deposed coordinator has deleted the ALLOW, but the link still owns it.
  deleteAcls(pair.west, allow)
  const untilMs = pair.clock.monotonicMs() + 10_000
  t.mock.method(Coordinatorship.prototype, 'lateRequestsMs', () => Math.max(0, untilMs - pair.clock.monotonicMs()))
  await pair.act(pair.west, REVERSE)
  deepEqual(pair.has(deny), [false, false])
})

for (const failure of ['retriable', 'authorization', 'protocol'] as const)
  test(`a primary that cannot read the standby's status does not copy a revoked grant back: ${failure}`, async t => {
    const pair = await linked(t, { westHalf: { ...STANDBY_HALF, 'acl.sync.ms': '30000' } })
    const { east, west } = pair
    await pair.pass(30_000, 2000)
    deepEqual(pair.has(GRANTS[0]), [true, true])
    west.asSource.offsetFailures.set(statusTopicName, failure)
    deleteAcls(east, GRANTS[0])
    await east.start()
    await pair.sync()
    const task = east.engine.describeLink('twin').tasks.find(({ name }) => name === 'AclSync')
    match(task?.errors[0]?.message ?? '', /__lockstep_status/)
    west.asSource.offsetFailures.clear()
    await pair.pass(100_000, 2000)
    deepEqual(pair.has(GRANTS[0]), [false, false])
  })

test("a standby that may not read the primary's status can be promoted", async t => {
  const pair = await linked(t)
  pair.east.asSource.offsetFailures.set(statusTopicName, 'authorization')
  await pair.sync()
  await pair.act(pair.west, 'promote')
  equal(pair.west.status('shop.a'), 'STOPPED')
})
