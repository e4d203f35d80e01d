/** ACL sync never widens access, and never destroys it on a guess. The east is the first primary. */
import { deepEqual, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { aclsOf, createAcls, deleteAcls, hasAcl, parse } from '../fakes/acl-notation.ts'
import { ALL, GRANTS, linked, REVERSE } from '../fakes/linked-pair.ts'
import type { PeerCluster } from '../fakes/peer-clusters.ts'
import { PRIMARY_HALF, STANDBY_HALF } from '../fakes/planned-halves.ts'
import { responded, runAction } from '../fakes/reversed-peers.ts'
import { aclText } from '../ports/acl-names.ts'
import { SourceError } from '../ports/index.ts'

function assertAclsOf(user: string, { cluster }: PeerCluster, expected: readonly string[]): void {
  const found = aclsOf(cluster).filter(({ principal }) => principal === `User:${user}`)
  deepEqual(found.map(aclText).sort(), expected.map(parse).map(aclText).sort())
}

const listed = ({ engine }: PeerCluster): string[] | undefined =>
  engine.listWithheldAclChanges('twin')?.map(({ change, acl }) => `${change} ${acl.principal} ${acl.resourceName}`)

const configure = ({ engine }: PeerCluster, name: string, value: string): Promise<unknown> =>
  engine.alterLinkConfigs('twin', [{ name, operation: 'SET', value }], { validateOnly: false })

test('a wildcard is narrowed in both directions, and its revocation is not undone by a copy of the copy', async t => {
  const pair = await linked(t)
  const { east, west } = pair
  const wide = ['ALLOW report READ TOPIC *', 'DENY report READ TOPIC s*']
  createAcls(east, ...wide)
  await pair.sync()
  assertAclsOf('report', west, ['ALLOW report READ TOPIC shop.*', 'DENY report READ TOPIC shop.*'])
  await pair.act(west, REVERSE)
  createAcls(west, 'ALLOW audit READ TOPIC *')
  await pair.sync()
  assertAclsOf('audit', east, ['ALLOW audit READ TOPIC shop.*'])
  assertAclsOf('report', east, wide)
  await pair.act(east, REVERSE)
  deleteAcls(east, ...wide)
  await pair.sync()
  for (const side of [east, west]) assertAclsOf('report', side, [])
})

test('a link without a scope grants nothing outside its selection either', async t => {
  const { 'acl.sync.scope': _, ...westHalf } = STANDBY_HALF
  const pair = await linked(t, { westHalf, isOneWay: true })
  createAcls(pair.east, 'ALLOW report READ TOPIC *', 'ALLOW report READ TOPIC hr.salaries')
  await pair.sync()
  assertAclsOf('report', pair.west, ['ALLOW report READ TOPIC shop.*'])
})

test('a wildcard that cannot be narrowed is withheld, and the comparison reports the loss', async t => {
  const pair = await linked(t, { isOneWay: true })
  const wildcard = 'ALLOW bob WRITE TRANSACTIONAL_ID *'
  createAcls(pair.east, wildcard)
  await pair.sync()
  deepEqual([hasAcl(pair.west, wildcard), listed(pair.west)], [false, ['CREATE User:bob *']])
  match(await pair.warnings(pair.west, 'ACCESS_LOST'), /User:bob loses Write on the transactional id \*/)
  createAcls(pair.west, wildcard)
  deepEqual([listed(pair.west), await pair.warnings(pair.west, 'ACCESS_LOST')], [[], ''])
})

test('a narrowed wildcard on groups is no loss of access', async t => {
  const groupFilters = [{ name: 'billing', patternType: 'LITERAL', filterType: 'INCLUDE' }]
  const westHalf = { ...STANDBY_HALF, 'consumer.offset.group.filters': JSON.stringify({ groupFilters }) }
  const pair = await linked(t, { westHalf, isOneWay: true })
  createAcls(pair.east, 'ALLOW cy READ GROUP *')
  await pair.sync()
  assertAclsOf('cy', pair.west, ['ALLOW cy READ TOPIC shop.*', 'ALLOW cy READ GROUP billing'])
  equal(await pair.warnings(pair.west, 'ACCESS_LOST'), '')
})

for (const times of [0, 1])
  test(`after ${times} switches, a wider copy from earlier is reported, and its commands lock out no client`, async t => {
    const pair = await linked(t, { westHalf: { ...STANDBY_HALF, 'acl.sync.scope': 'ALL' } })
    const { east, west } = pair
    const [wide, narrow] = ['ALLOW report READ TOPIC *', 'ALLOW report READ TOPIC shop.*']
    createAcls(east, wide)
    await pair.sync()
    deepEqual([hasAcl(west, wide), listed(west), await pair.warnings(west, 'ACL_TOO_WIDE')], [true, [], ''])
    if (times > 0) await pair.act(west, REVERSE)
    await configure(west, 'acl.sync.scope', 'SELECTION')
    await pair.sync()
    deepEqual(listed(west), [...(times > 0 ? ['CREATE User:report shop.'] : []), 'DELETE User:report *'])
    if (times === 0)
      match(await pair.warnings(west, 'ACL_TOO_WIDE'), /ALLOW READ for User:report from \* on TOPIC '\*'/)
    createAcls(west, narrow)
    deleteAcls(west, wide)
    await pair.sync()
    assertAclsOf('report', west, [narrow])
    assertAclsOf('report', east, [wide])
    deepEqual([listed(west), await pair.warnings(times > 0 ? east : west, 'ACCESS_REVOKED')], [[], ''])
  })

test('a reverse that would undo a revocation runs once the request accepts that', async t => {
  const pair = await linked(t)
  const { east, west } = pair
  createAcls(east, 'ALLOW report READ TOPIC *')
  await pair.act(west, REVERSE)
  deleteAcls(west, 'ALLOW report READ TOPIC shop.*')
  match((await responded(pair, runAction(east, REVERSE, ALL)))?.errorMessage ?? '', /--accept ACCESS_REVOKED/)
  await pair.act(east, REVERSE, { ...ALL, accept: ['ACCESS_REVOKED'] })
  equal(east.isWritable('shop.a'), true)
})

for (const times of [0, 2])
  test(`after ${times} switches, a user that is revoked with its topic after a failover does not return`, async t => {
    const pair = await linked(t)
    const { east, west } = pair
    const revoked = ['ALLOW bob ALL TOPIC shop.b', 'ALLOW bob READ GROUP stock']
    createAcls(east, ...revoked)
    for (const side of [west, east].slice(0, times)) await pair.act(side, REVERSE)
    await pair.sync()
    east.process.kill()
    await pair.act(west, 'failover')
    deleteAcls(west, ...revoked)
    west.cluster.deleteTopic('shop.b')
    await east.start()
    await pair.sync()
    await pair.act(east, 'truncate-and-restore', { selection: { names: ['shop.a'] } })
    await pair.act(east, REVERSE, { selection: { names: ['shop.a'] } })
    for (const side of [east, west]) assertAclsOf('bob', side, [])
    await west.start()
    await pair.sync()
    const topics = await west.engine.topics.list('twin')
    const { reason } = topics.find(({ sourceTopicName }) => sourceTopicName === 'shop.b') ?? {}
    deepEqual([west.status('shop.a'), reason], ['ACTIVE', 'DELETED_AT_PRIMARY'])
    equal(east.isWritable('shop.b'), true)
    east.cluster.deleteTopic('shop.b')
    east.cluster.addTopic('shop.b', 1)
    await west.start()
    await pair.sync()
    equal(west.status('shop.b'), 'ACTIVE')
  })

test('a topic that is deleted after a test failover is mirrored again', async t => {
  const pair = await linked(t)
  await pair.act(pair.west, 'failover', { selection: { names: ['shop.b'] } })
  pair.west.cluster.deleteTopic('shop.b')
  await pair.west.start()
  await pair.sync()
  equal(pair.west.status('shop.b'), 'ACTIVE')
})

/** The errors of the task, and the link's own reason about lost ACLs. */
function errorsOf({ engine }: PeerCluster): string {
  const { tasks, health } = engine.describeLink('twin')
  const errors = tasks.flatMap(({ name, errors }) => (name === 'AclSync' ? errors : []))
  return JSON.stringify([...errors, ...health.reasons.filter(({ code }) => code === 'ACLS_LOST')])
}

/** The cluster keeps its id. Its operator creates the topics again, as Strimzi does. */
function loseDisks({ cluster }: PeerCluster, { recreates }: { readonly recreates: boolean }): void {
  for (const topic of ['shop.a', 'shop.b']) {
    cluster.deleteTopic(topic)
    if (recreates) cluster.addTopic(topic, 2)
  }
  if (recreates) cluster.addTopic('shop.new', 1)
  cluster.changeAcls(() => [])
}

for (const [times, isOneWay, recreates] of [
  [0, true, false],
  [0, true, true],
  [0, false, true],
  [1, false, true],
] as const)
  test(`a primary that returns empty has revoked nothing: ${JSON.stringify({ times, isOneWay, recreates })}`, async t => {
    const pair = await linked(t, { isOneWay })
    const [primary, standby] = times === 0 ? [pair.east, pair.west] : [pair.west, pair.east]
    if (times > 0) await pair.act(primary, REVERSE)
    loseDisks(primary, { recreates })
    await pair.sync()
    // By now, the link may have mirrored a new topic of the empty source.
    await standby.start()
    await pair.sync()
    deepEqual(
      GRANTS.filter(acl => !hasAcl(standby, acl)),
      [],
    )
    match(errorsOf(standby), /ACLS_LOST.*the source has lost its topics, and 4 ACLs/)
    equal(listed(standby)?.length, GRANTS.length)
    createAcls(primary, ...GRANTS)
    await pair.sync()
    deepEqual([errorsOf(standby), listed(standby)], ['[]', []])
  })

test('the ACLs that an empty primary has lost outlast the failover', async t => {
  const pair = await linked(t, { isOneWay: true })
  loseDisks(pair.east, { recreates: false })
  await pair.sync()
  await pair.act(pair.west, 'failover')
  deepEqual([GRANTS.filter(acl => !hasAcl(pair.west, acl)), errorsOf(pair.west)], [[], '[]'])
})

test('an ACL that is revoked together with one of several topics is deleted', async t => {
  const pair = await linked(t)
  pair.east.cluster.deleteTopic('shop.a')
  deleteAcls(pair.east, GRANTS[0])
  await pair.sync()
  deepEqual([pair.has(GRANTS[0]), errorsOf(pair.west)], [[false, false], '[]'])
})

test('the link keeps what it deletes, and restores an ALLOW only with the DENY that limited it', async t => {
  const pair = await linked(t)
  const { east, west } = pair
  const acls = ['DENY eve READ TOPIC shop.a', 'ALLOW * READ TOPIC shop.*', GRANTS[1]]
  createAcls(east, ...acls)
  await pair.sync()
  deleteAcls(east, ...acls)
  await pair.sync()
  await west.start()
  const deleted = () => west.engine.listDeletedAcls('twin')
  deepEqual(
    deleted()
      .map(({ acl }) => acl.principal)
      .sort(),
    ['User:*', 'User:ann', 'User:eve'],
  )
  const chosen = deleted().flatMap(({ acl }) => (acl.principal === 'User:*' ? acl : []))
  const never = chosen.map(acl => ({ ...acl, principal: 'User:mallory' }))
  equal((await west.engine.restoreAcls('twin', [...chosen, ...never])).length, 2)
  await pair.sync()
  deepEqual([acls.map(acl => hasAcl(west, acl)), deleted().length], [[true, true, false], 1])
})

test("a user with an ACL on Lockstep's names is revoked like any other", async t => {
  const pair = await linked(t)
  createAcls(pair.east, 'ALLOW ann WRITE TRANSACTIONAL_ID __lockstep*', 'ALLOW ann READ TOPIC __lockstep*')
  await pair.act(pair.west, REVERSE)
  deleteAcls(pair.west, GRANTS[0])
  await pair.act(pair.east, REVERSE)
  deepEqual(pair.has(GRANTS[0]), [false, false])
})

test("the grants of the peer's link stay, whatever the primary grants to that name", async t => {
  const pair = await linked(t)
  const { east, west } = pair
  const grant = 'ALLOW link READ TOPIC shop.*'
  east.asSource.admin.ownUsers = ['link']
  await west.start()
  for (const side of [east, west]) createAcls(side, grant)
  await pair.act(west, REVERSE)
  deleteAcls(west, grant)
  await pair.sync()
  deepEqual([pair.has(grant), await pair.warnings(east, 'ACCESS_REVOKED')], [[true, false], ''])
})

test("the grants of the primary's nodes are neither copied nor missed", async t => {
  const pair = await linked(t)
  createAcls(pair.east, 'ALLOW node WRITE TOPIC *', 'ALLOW node WRITE TRANSACTIONAL_ID *')
  await pair.sync()
  assertAclsOf('node', pair.west, [])
  deepEqual([listed(pair.west), await pair.warnings(pair.west, 'ACCESS_LOST')], [[], ''])
})

test('the ACLs of a principal that belongs to one site stay at that site', async t => {
  const pair = await linked(t)
  const { east, west } = pair
  const [ofEast, ofWest] = ['ALLOW app-east WRITE TOPIC shop.*', 'ALLOW app-west WRITE TOPIC shop.*']
  createAcls(east, ofEast)
  await pair.sync()
  await configure(west, 'acl.sync.site.principals', 'User:app-east,User:app-west')
  deleteAcls(west, ofEast)
  await pair.sync()
  match(await pair.warnings(west, 'ACCESS_LOST'), /User:app-east loses Write/)
  createAcls(west, ofWest)
  for (const side of [west, east]) {
    for (const code of ['ACCESS_LOST', 'ACCESS_GAINED', 'ACCESS_REVOKED']) equal(await pair.warnings(side, code), '')
    await pair.act(side, REVERSE)
    deepEqual([ofEast, ofWest].flatMap(pair.has), [true, false, false, true])
  }
})

test('a promote and a cutover to a former primary refuse to undo a revocation, as a reverse does', async t => {
  const pair = await linked(t)
  const { east, west } = pair
  createAcls(east, 'ALLOW report READ TOPIC *')
  await pair.act(west, REVERSE)
  deleteAcls(west, 'ALLOW report READ TOPIC shop.*')
  await pair.sync()
  const statusOf = async (accept: string[]) => {
    const checking = east.engine.cutovers.check('twin', { ...ALL, accept })
    await pair.pass(20_000, 1000)
    const findings = (await checking).checks.flatMap(check => check.findings)
    return findings.find(({ code }) => code === 'ACCESS_REVOKED')?.status
  }
  deepEqual([await statusOf([]), await statusOf(['ACCESS_REVOKED'])], ['FAILED', 'WARNING'])
  match((await responded(pair, runAction(east, 'promote', ALL)))?.errorMessage ?? '', /--accept ACCESS_REVOKED/)
  await pair.act(east, 'promote', { ...ALL, accept: ['ACCESS_REVOKED'] })
})

for (const [action, isOneWay] of [
  [REVERSE, false],
  ['promote', true],
] as const)
  test(`${action} refuses to lock out a user until the request accepts that`, async t => {
    const pair = await linked(t, { isOneWay })
    const { east, west } = pair
    createAcls(east, 'ALLOW bob WRITE TRANSACTIONAL_ID *')
    await pair.sync()
    for (const validateOnly of [true, false]) {
      const row = await responded(pair, runAction(west, action, { ...ALL, validateOnly, accept: ['ACCESS_REVOKED'] }))
      match(row?.errorMessage ?? '', /User:bob loses Write on the transactional id \*.*--accept ACCESS_LOST/)
    }
    await pair.act(west, action, { ...ALL, accept: ['ACCESS_LOST'] })
  })

for (const action of [REVERSE, 'promote'] as const)
  test(`${action} refuses to move a topic that needs no ACL to a cluster that admits no client`, async t => {
    const pair = await linked(t, { isOneWay: action === 'promote' })
    const { east, west } = pair
    east.cluster.deniesWithoutAcl = false
    deleteAcls(east, ...GRANTS)
    await pair.sync()
    const row = await responded(pair, runAction(west, action, { ...ALL, accept: ['ACCESS_LOST'] }))
    match(row?.errorMessage ?? '', /without an ACL, and this cluster would deny them access.*--accept LOCKOUT/)
    if (action === 'promote') await configure(west, 'cutover.allow.lockout', 'true')
    await pair.act(west, action, { ...ALL, accept: action === 'promote' ? [] : ['LOCKOUT'] })
  })

test('a cutover refuses to lock out a user of a link that syncs ACLs, and a failover does not', async t => {
  const pair = await linked(t, { isOneWay: true })
  createAcls(pair.east, 'ALLOW bob WRITE TRANSACTIONAL_ID *')
  await pair.sync()
  const statusOf = async (more: object) => {
    const checking = pair.west.engine.cutovers.check('twin', { ...ALL, ...more })
    await pair.pass(20_000, 1000)
    return (await checking).checks.find(({ name }) => name === 'acls')?.status
  }
  deepEqual(
    [await statusOf({}), await statusOf({ accept: ['ACCESS_LOST'] }), await statusOf({ allowLockout: true })],
    ['FAILED', 'WARNING', 'WARNING'],
  )
  await pair.act(pair.west, 'failover')
})

test('a promote takes a new grant along, and leaves the ACLs to the operator of a link that syncs none', async t => {
  for (const isSynced of [true, false]) {
    const westHalf = { ...STANDBY_HALF, 'acl.sync.enable': `${isSynced}`, 'acl.sync.ms': '300000' }
    const pair = await linked(t, { westHalf, isOneWay: true })
    const grant = 'ALLOW dee READ TOPIC shop.a'
    createAcls(pair.east, grant)
    await pair.act(pair.west, 'promote')
    equal(hasAcl(pair.west, grant), isSynced)
  }
})

test('a link without mirrors follows a revocation, but not a source that returns empty', async t => {
  const westHalf = { ...STANDBY_HALF, 'auto.create.mirror.topics.enable': 'false', 'acl.sync.scope': 'ALL' }
  const pair = await linked(t, { westHalf, isOneWay: true })
  deleteAcls(pair.east, GRANTS[0])
  await pair.sync()
  pair.east.process.kill()
  pair.east.cluster.statusRecords.length = 0
  pair.east.asSource.topics.clear()
  loseDisks(pair.east, { recreates: true })
  await pair.sync()
  deepEqual(
    GRANTS.map(acl => hasAcl(pair.west, acl)),
    [false, true, true, true],
  )
  match(errorsOf(pair.west), /ACLS_LOST.*3 ACLs/)
})

test("a copy of a grant of the primary's nodes from before the second half can be deleted for good", async t => {
  const pair = await linked(t)
  const { east, west } = pair
  const grant = 'ALLOW node WRITE TOPIC shop.*'
  await responded(
    pair,
    east.engine.deleteLink('twin', { validateOnly: false, force: false }).then(() => []),
  )
  await pair.sync()
  createAcls(east, grant)
  await pair.sync()
  await east.link('twin', PRIMARY_HALF)
  await pair.sync()
  equal(hasAcl(west, grant), true)
  deleteAcls(west, grant)
  await pair.sync()
  deepEqual(pair.has(grant), [true, false])
})

test("a list of the standby's ACLs that arrives after the switch does not undo a revocation", async t => {
  const pair = await linked(t)
  const { east, west } = pair
  const [open, outdated] = [west.asSource.open.bind(west.asSource), west.cluster.acls]
  const late = Promise.withResolvers<typeof outdated>()
  const describeAcls = t.mock.fn(async () => west.cluster.acls)
  west.asSource.open = (...given) => ({ ...open(...given), describeAcls })
  await east.start()
  await pair.sync()
  describeAcls.mock.mockImplementationOnce(() => late.promise)
  await pair.sync()
  deleteAcls(east, GRANTS[0])
  await pair.act(west, REVERSE)
  // No further round can repair what this one does.
  describeAcls.mock.mockImplementation(() => Promise.reject(new Error('the source does not respond')))
  late.resolve(outdated)
  await pair.sync()
  deepEqual(pair.has(GRANTS[0]), [false, false])
})

test('a reverse refuses an unrecorded ACL that was revoked with its topic after a failover', async t => {
  const pair = await linked(t)
  const { east, west } = pair
  const [grant, selection] = ['ALLOW dee READ TOPIC shop.b', { names: ['shop.a'] }]
  east.process.kill()
  createAcls(east, grant)
  await pair.sync()
  await pair.act(west, 'failover')
  deleteAcls(west, grant)
  west.cluster.deleteTopic('shop.b')
  await east.start()
  await pair.sync()
  await pair.act(east, 'truncate-and-restore', { selection })
  match((await responded(pair, runAction(east, REVERSE, { selection })))?.errorMessage ?? '', /--accept ACCESS_REVOKED/)
})

for (const times of [0, 1])
  test(`after ${times} switches, copies outside the selection are reported, and their deletion revokes nothing`, async t => {
    const scope = { 'acl.sync.scope': 'ALL' }
    const pair = await linked(t, { eastHalf: { ...PRIMARY_HALF, ...scope }, westHalf: { ...STANDBY_HALF, ...scope } })
    const { east, west } = pair
    const outside = ['ALLOW hr READ TOPIC hr.pay', 'ALLOW hr READ TOPIC hr.*', 'ALLOW ops ALTER CLUSTER kafka-cluster']
    for (const { cluster } of [east, west]) cluster.addTopic('hr.pay', 1)
    createAcls(east, ...outside)
    await pair.sync()
    if (times > 0) await pair.act(west, REVERSE)
    for (const side of [east, west]) await configure(side, 'acl.sync.scope', 'SELECTION')
    await pair.sync()
    deepEqual(listed(west)?.sort(), ['DELETE User:hr hr.', 'DELETE User:hr hr.pay', 'DELETE User:ops kafka-cluster'])
    deleteAcls(west, ...outside)
    await pair.sync()
    if (times === 0) await pair.act(west, REVERSE)
    await pair.act(east, REVERSE)
    for (const acl of outside) deepEqual(pair.has(acl), [true, false], acl)
  })

test("a switch is refused while the primary's ACLs cannot be read, because it may have revoked one", async t => {
  const pair = await linked(t)
  const { east, west } = pair
  await pair.act(west, REVERSE)
  const open = west.asSource.open.bind(west.asSource)
  const describeAcls = () => Promise.reject(new SourceError('timeout', 'DescribeAcls has timed out'))
  west.asSource.open = (...given) => ({ ...open(...given), describeAcls })
  await east.start()
  deleteAcls(west, GRANTS[0])
  await pair.sync()
  const row = await responded(pair, runAction(east, REVERSE, ALL))
  match(row?.errorMessage ?? '', /DescribeAcls has timed out.*--accept ACCESS_REVOKED/)
  const checking = east.engine.cutovers.check('twin', ALL)
  await pair.pass(20_000, 1000)
  equal((await checking).checks.find(({ name }) => name === 'acls')?.status, 'FAILED')
  await pair.act(east, REVERSE, { ...ALL, accept: ['ACCESS_REVOKED'] })
})

test('the ACL of a principal of one site keeps its topic closed at a standby that allows access without an ACL', async t => {
  const westHalf = { ...STANDBY_HALF, 'acl.sync.site.principals': 'User:app-east,User:app-west' }
  const pair = await linked(t, { westHalf })
  const { east, west } = pair
  for (const { cluster } of [east, west]) cluster.acls = { kind: 'acls', acls: aclsOf(cluster), allowsIfNoAcl: true }
  deleteAcls(east, GRANTS[3])
  east.cluster.addTopic('shop.c', 1)
  createAcls(east, 'ALLOW app-east READ TOPIC shop.c')
  createAcls(west, 'ALLOW app-west READ GROUP open-at-east')
  await west.start()
  await pair.sync()
  await pair.sync()
  const placeholder = ['ALLOW app-east READ TOPIC shop.c 0.0.0.0']
  assertAclsOf('app-east', west, placeholder)
  assertAclsOf('app-west', east, [])
  match(await pair.warnings(west, 'ACCESS_LOST'), /User:app-east loses Read on the topic shop\.c/)
  await pair.act(west, REVERSE, { ...ALL, accept: ['ACCESS_LOST'] })
  assertAclsOf('app-east', west, placeholder)
  assertAclsOf('app-east', east, ['ALLOW app-east READ TOPIC shop.c'])
})
