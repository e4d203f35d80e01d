/** ACLs follow the source, and only those that a link created are ever deleted by it. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { parseLinkConfigs } from '../config/link-configs.ts'
import { EngineFixture, linkRequest } from '../fakes/engine-fixture.ts'
import type { AclBinding } from '../ports/index.ts'
import { Coordinatorship } from '../state/coordinatorship.ts'
import { aclsInScope } from '../tasks/acls/acl-scope.ts'

const everything = JSON.stringify({
  aclFilters: [
    {
      resourceFilter: { resourceType: 'any', patternType: 'any' },
      accessFilter: { operation: 'any', permissionType: 'any' },
    },
  ],
})
const topicsOnly = JSON.stringify({ aclFilters: [{ resourceFilter: { resourceType: 'topic' } }] })

const acl = (principal: string, resourceName: string, more: Partial<AclBinding> = {}): AclBinding => ({
  resourceType: 2,
  resourceName,
  patternType: 3,
  principal,
  host: '*',
  operation: 3,
  permissionType: 3,
  ...more,
})

async function linked(filters: string, names = ['west'], fixture = new EngineFixture()): Promise<EngineFixture> {
  await fixture.start()
  for (const name of names) {
    const configs = { 'acl.sync.enable': 'true', 'acl.sync.scope': 'ALL', 'acl.filters': filters }
    await fixture.engine.createLink(linkRequest(name, configs), { validateOnly: false, validateLink: true })
  }
  await fixture.settle()
  return fixture
}

const atSource = (fixture: EngineFixture, ...acls: AclBinding[]) => {
  fixture.source.acls = { kind: 'acls', acls }
}

async function round(fixture: EngineFixture): Promise<void> {
  await fixture.clock.advance(5000)
  await fixture.settle()
}

const here = (fixture: EngineFixture) =>
  (fixture.cluster.acls.kind === 'acls' ? fixture.cluster.acls.acls : []).map(
    ({ principal, resourceName }) => `${principal} ${resourceName}`,
  )

const task = (fixture: EngineFixture, link = 'west') =>
  fixture.engine.describeLink(link).tasks.find(({ name }) => name === 'AclSync')

test('what is missing is created, what this link created goes with the source, what others created stays', async () => {
  const fixture = await linked(everything)
  fixture.cluster.changeAcls(() => [acl('User:local', 'orders'), acl('User:both', 'orders')])
  atSource(fixture, acl('User:app', 'orders'), acl('User:both', 'orders'), acl('User:known', 'x', { patternType: 4 }))
  await round(fixture)
  deepEqual(here(fixture), ['User:local orders', 'User:both orders', 'User:app orders', 'User:known x'])
  deepEqual(
    fixture.engine.listOwnedAcls('west').map(row => [row.principal, row.patternType, row.operation, row.hasLogin]),
    [
      ['User:app', 'LITERAL', 'READ', false],
      ['User:known', 'PREFIXED', 'READ', true],
    ],
  )
  atSource(fixture)
  await round(fixture)
  deepEqual(here(fixture), ['User:local orders', 'User:both orders'])
  deepEqual(fixture.engine.listOwnedAcls('west'), [])
  await fixture.engine.stop()
})

test("an operator's ACL that a polled list still lacks is not taken for the link's own", async () => {
  const fixture = new EngineFixture()
  const { cluster } = fixture
  const destinationOf = cluster.destination.bind(cluster)
  let [polled, refreshes] = [cluster.acls, 0]
  cluster.destination = process => ({
    ...destinationOf(process),
    acls: () => polled,
    async refreshAcls() {
      polled = cluster.acls
      refreshes++
    },
  })
  await linked(everything, ['west'], fixture)
  cluster.changeAcls(() => [acl('User:both', 'orders')])
  atSource(fixture, acl('User:both', 'orders'))
  await round(fixture)
  await round(fixture)
  atSource(fixture)
  await round(fixture)
  deepEqual(here(fixture), ['User:both orders'])
  equal(refreshes, 1, 'only a round that finds an entry missing reads the list again')
  await fixture.engine.stop()
})

test('filters choose; an ACL that they leave out later stays as it is', async () => {
  const fixture = await linked(everything)
  atSource(fixture, acl('User:app', 'orders'), acl('User:app', 'group', { resourceType: 3 }))
  await round(fixture)
  equal(here(fixture).length, 2)
  const narrower = { name: 'acl.filters', operation: 'SET', value: topicsOnly } as const
  await fixture.engine.alterLinkConfigs('west', [narrower], { validateOnly: false })
  atSource(fixture)
  await round(fixture)
  deepEqual(here(fixture), ['User:app group'])
  const all = { name: 'acl.filters', operation: 'SET', value: everything } as const
  await fixture.engine.alterLinkConfigs('west', [all], { validateOnly: false })
  await round(fixture)
  deepEqual(here(fixture), [])
  await fixture.engine.stop()
})

test('an ACL of two links is deleted with the last one that drops it', async () => {
  const fixture = await linked(everything, ['west', 'east'])
  atSource(fixture, acl('User:app', 'orders'))
  await round(fixture)
  await round(fixture)
  deepEqual([fixture.engine.listOwnedAcls('west').length, fixture.engine.listOwnedAcls('east').length], [1, 1])
  const pause = (value: string) => ({ name: 'cluster.link.paused', operation: 'SET', value }) as const
  await fixture.engine.alterLinkConfigs('west', [pause('true')], { validateOnly: false })
  atSource(fixture)
  await round(fixture)
  equal(here(fixture).length, 1, 'one of both does not know yet')
  await fixture.engine.alterLinkConfigs('west', [pause('false')], { validateOnly: false })
  await round(fixture)
  deepEqual(here(fixture), [])
  await fixture.engine.stop()
})

test('an ACL that two links drop at the same moment is deleted', async () => {
  const fixture = await linked(everything, ['west', 'east'])
  atSource(fixture, acl('User:app', 'orders'))
  await round(fixture)
  await round(fixture)
  atSource(fixture)
  for (const link of ['west', 'east']) fixture.engine.runTask(link, 'AclSync')
  await round(fixture)
  deepEqual(here(fixture), [])
  await fixture.engine.stop()
})

test('sweep: a kill at any step leaves no ACL that nobody would delete', async () => {
  for (const side of ['before', 'after'] as const)
    for (let at = 0; at < 4; at++) {
      const fixture = await linked(everything)
      fixture.process.planCrash({ at, side })
      atSource(fixture, acl('User:app', 'orders'))
      await round(fixture)
      atSource(fixture)
      await round(fixture)
      await fixture.start()
      await round(fixture)
      deepEqual(here(fixture), [], `${side} ${at}: ${fixture.process.effects}`)
      await fixture.engine.stop()
    }
})

test('without an authorizer, and without filters, the task says so and nothing else stops', async () => {
  const fixture = await linked(everything)
  fixture.source.acls = { kind: 'security-disabled' }
  await round(fixture)
  equal(task(fixture)?.errors[0]?.code, 'SECURITY_DISABLED_ERROR')
  atSource(fixture, acl('User:app', 'orders'))
  fixture.cluster.acls = { kind: 'security-disabled' }
  await round(fixture)
  equal(task(fixture)?.errors[0]?.message, 'this cluster has no authorizer (authorizer.class.name)')
  fixture.cluster.acls = { kind: 'acls', acls: [] }
  await round(fixture)
  equal(task(fixture)?.state, 'ACTIVE')
  const none = { name: 'acl.filters', operation: 'DELETE', value: null } as const
  await fixture.engine.alterLinkConfigs('west', [none], { validateOnly: false })
  await round(fixture)
  equal(task(fixture)?.errors[0]?.code, 'MISCONFIGURATION_ERROR')
  deepEqual(here(fixture), ['User:app orders'], 'nothing is deleted by a mistake in the filters')
  await fixture.engine.stop()
})

// It was tried in every round, with a record of its own each time, and when the source dropped it the link could not
// let go.
test('an ACL that this cluster refuses is listed, tried ever more seldom, not owned, and forgotten with its source', async () => {
  const fixture = await linked(everything)
  fixture.cluster.refusedAcls.add('User:odd')
  atSource(fixture, acl('User:odd', 'orders'), acl('User:app', 'orders'))
  for (let rounds = 0; rounds < 60; rounds++) await round(fixture)
  deepEqual(here(fixture), ['User:app orders'])
  const tried = fixture.cluster.triedAcls.filter(principal => principal === 'User:odd').length
  ok(tried >= 3 && tried <= 8, `${tried} attempts in 60 rounds`)
  deepEqual(task(fixture)?.errors, [{ code: 'INVALID_REQUEST_ERROR', message: 'no ACL of User:odd' }])
  deepEqual(
    fixture.engine.listOwnedAcls('west').map(row => row.principal),
    ['User:app'],
  )
  atSource(fixture, acl('User:app', 'orders'))
  await round(fixture)
  equal(task(fixture)?.state, 'ACTIVE')
  // One that will not go does not keep the others.
  atSource(fixture, acl('User:app', 'orders'), acl('User:other', 'orders'))
  await round(fixture)
  fixture.cluster.refusedAcls.add('User:app')
  atSource(fixture)
  await round(fixture)
  deepEqual(here(fixture), ['User:app orders'])
  equal(task(fixture)?.errors[0]?.code, 'INTERNAL_ERROR')
  fixture.cluster.refusedAcls.clear()
  for (let rounds = 0; rounds < 4; rounds++) await round(fixture)
  deepEqual(here(fixture), [])
  deepEqual(fixture.engine.listOwnedAcls('west'), [])
  equal(task(fixture)?.state, 'ACTIVE')
  await fixture.engine.stop()
})

const entries = (fixture: EngineFixture): string[] =>
  (fixture.cluster.acls.kind === 'acls' ? fixture.cluster.acls.acls : [])
    .map(
      ({ permissionType, resourceName, host }) => `${permissionType === 2 ? 'DENY' : 'ALLOW'} ${resourceName} ${host}`,
    )
    .sort()

test('an ALLOW is withdrawn while the cluster ignores a CIDR DENY that limits it, and returns after an upgrade', async () => {
  const fixture = await linked(everything)
  fixture.cluster.acls = { kind: 'acls', acls: [], ignoresCidr: true }
  const allows = [acl('User:*', 'orders', { operation: 2 }), acl('User:*', 'other')]
  atSource(fixture, ...allows)
  await round(fixture)
  deepEqual(entries(fixture), ['ALLOW orders *', 'ALLOW other *'])
  atSource(fixture, ...allows, acl('User:*', 'orders', { host: '127.0.0.0/8', permissionType: 2 }))
  await round(fixture)
  deepEqual(entries(fixture), ['ALLOW orders 0.0.0.0', 'ALLOW other *', 'DENY orders 0.0.0.0'])
  const [deny, allow] = task(fixture)?.errors ?? []
  match(deny?.message ?? '', /cannot enforce DENY READ for User:\* from 127.0.0.0\/8 on TOPIC 'orders'.*4.4-IV1/)
  match(allow?.message ?? '', /^ALLOW ALL for User:\* from \* on TOPIC 'orders' is withheld/)
  fixture.cluster.acls = { kind: 'acls', acls: fixture.cluster.acls.acls }
  await round(fixture)
  deepEqual(entries(fixture), ['ALLOW orders *', 'ALLOW other *', 'DENY orders 127.0.0.0/8'])
  equal(task(fixture)?.state, 'ACTIVE')
  await fixture.engine.stop()
})

test('an ALLOW is never in force without its DENY, whichever change the cluster refuses', async () => {
  const fixture = await linked(everything)
  fixture.cluster.refusedAcls.add('User:guest')
  atSource(fixture, acl('User:*', 'orders'), acl('User:guest', 'orders', { permissionType: 2 }))
  await round(fixture)
  deepEqual(entries(fixture), ['ALLOW orders 0.0.0.0'])
  fixture.cluster.refusedAcls.clear()
  for (let rounds = 0; rounds < 4; rounds++) await round(fixture)
  deepEqual(entries(fixture), ['ALLOW orders *', 'DENY orders *'])
  fixture.cluster.refusedAcls.add('User:*')
  atSource(fixture)
  await round(fixture)
  deepEqual(entries(fixture), ['ALLOW orders *', 'DENY orders *'])
  await fixture.engine.stop()
})

test('the scope SELECTION leaves out the ACLs that would lock out other clients of the destination', async () => {
  const fixture = new EngineFixture()
  const [GROUP, CLUSTER, TRANSACTIONAL_ID, PREFIXED, DENY, DESCRIBE] = [3, 4, 5, 4, 2, 8]
  fixture.source.admin.ownUserNames = async () => ['link']
  atSource(
    fixture,
    acl('User:link', '*', { resourceType: GROUP, operation: DESCRIBE }),
    acl('User:link', 'shop.', { patternType: PREFIXED }),
    acl('User:admin', 'kafka-cluster', { resourceType: CLUSTER, operation: DESCRIBE }),
    acl('User:a', 'shop.orders'),
    acl('User:a', 'other'),
    acl('User:a', 'billing', { resourceType: GROUP }),
    acl('User:a', 'unrelated', { resourceType: GROUP }),
    acl('User:a', 'writer', { resourceType: TRANSACTIONAL_ID, operation: DESCRIBE }),
    acl('User:b', 's', { patternType: PREFIXED }),
    acl('User:b', 'secret', { permissionType: DENY }),
  )
  const selecting = (kind: string, name: string): string =>
    JSON.stringify({ [kind]: [{ name, patternType: 'PREFIXED', filterType: 'INCLUDE' }] })
  const topics = 'auto.create.mirror.topics.filters'
  await fixture.start()
  const request = linkRequest('west', {
    'acl.sync.enable': 'true',
    'acl.filters': everything,
    'acl.sync.scope': 'SELECTION',
    'auto.create.mirror.topics.enable': 'true',
    [topics]: selecting('topicFilters', 'shop.'),
    'consumer.offset.sync.enable': 'true',
    'consumer.offset.group.filters': selecting('groupFilters', 'bill'),
  })
  await fixture.engine.createLink(request, { validateOnly: false, validateLink: true })
  await round(fixture)
  const synced = ['User:a billing', 'User:a shop.orders', 'User:a writer', 'User:b shop.']
  deepEqual(here(fixture).sort(), synced)

  const narrower = { name: topics, value: selecting('topicFilters', 'none.'), operation: 'SET' } as const
  await fixture.engine.alterLinkConfigs('west', [narrower], { validateOnly: false })
  await round(fixture)
  deepEqual(here(fixture).sort(), synced)
  await fixture.engine.stop()
})

test('the scope SELECTION leaves out the groups and transactional ids of principals that cannot use its topics', () => {
  const [GROUP, TRANSACTIONAL_ID] = [3, 5]
  const all = JSON.stringify({ groupFilters: [{ name: '*', patternType: 'LITERAL', filterType: 'INCLUDE' }] })
  const { configs } = parseLinkConfigs(
    new Map([
      ['bootstrap.servers', 'west:9092'],
      ['consumer.offset.group.filters', all],
    ]),
  )
  const others = [
    acl('User:hr', 'pay'),
    acl('User:hr', 'payroll', { resourceType: GROUP }),
    acl('User:hr', 'payer', { resourceType: TRANSACTIONAL_ID }),
    acl('User:shop', 'billing', { resourceType: GROUP }),
  ]
  const scopeWith = (...ofOrders: ReturnType<typeof acl>[]) =>
    [...aclsInScope([...ofOrders, ...others], { configs, mirrored: ['orders'], users: [] })].map(
      ({ resourceName }) => resourceName,
    )
  deepEqual(scopeWith(acl('User:shop', 'orders')), ['orders', 'billing'])
  deepEqual(scopeWith(acl('User:*', 'orders')), ['orders', 'payroll', 'payer', 'billing'])
  deepEqual(scopeWith(), ['payroll', 'payer', 'billing'])
})

test('an entry that a deposed coordinator creates late goes with the source', async t => {
  const fixture = await linked(everything)
  t.after(() => fixture.engine.stop())
  const granted = acl('User:app', 'orders')
  atSource(fixture, granted)
  await round(fixture)
  // The link owns the entry, but its creation is still in flight.
  fixture.cluster.changeAcls(() => [])
  const late = t.mock.method(Coordinatorship.prototype, 'lateRequestsMs', () => 10_000)
  atSource(fixture, acl('User:other', 'orders'))
  await round(fixture)
  deepEqual(here(fixture), ['User:other orders'])
  atSource(fixture)
  fixture.cluster.changeAcls(acls => [...acls, granted])
  late.mock.restore()
  await round(fixture)
  deepEqual([here(fixture), fixture.engine.listOwnedAcls('west')], [[], []])
})

test('a late creation is undone, also if the new coordinator has created and deleted the entry', async t => {
  const fixture = await linked(everything)
  t.after(() => fixture.engine.stop())
  const granted = acl('User:app', 'orders')
  atSource(fixture, granted)
  await round(fixture)
  fixture.cluster.changeAcls(() => [])
  const late = t.mock.method(Coordinatorship.prototype, 'lateRequestsMs', () => 10_000)
  await round(fixture)
  deepEqual(here(fixture), ['User:app orders'])
  atSource(fixture)
  await round(fixture)
  deepEqual(here(fixture), [])
  fixture.cluster.changeAcls(() => [granted])
  late.mock.restore()
  await round(fixture)
  deepEqual([here(fixture), fixture.engine.listOwnedAcls('west')], [[], []])
})

test('a new coordinator deletes and disowns at once an entry that nobody is creating', async t => {
  const fixture = await linked(everything)
  t.after(() => fixture.engine.stop())
  atSource(fixture, acl('User:app', 'orders'))
  await round(fixture)
  t.mock.method(Coordinatorship.prototype, 'lateRequestsMs', () => 10_000)
  atSource(fixture)
  await round(fixture)
  deepEqual([here(fixture), fixture.engine.listOwnedAcls('west')], [[], []])
})

test('a DENY stays while a deposed coordinator may be creating the ALLOW that it limits', async t => {
  const fixture = await linked(everything)
  t.after(() => fixture.engine.stop())
  const denied = { ...acl('User:app', 'orders'), permissionType: 2 }
  atSource(fixture, acl('User:*', 'orders'), denied)
  await round(fixture)
  fixture.cluster.changeAcls(() => [denied])
  const late = t.mock.method(Coordinatorship.prototype, 'lateRequestsMs', () => 10_000)
  atSource(fixture)
  await round(fixture)
  deepEqual(here(fixture), ['User:app orders'])
  late.mock.restore()
  await round(fixture)
  deepEqual(here(fixture), [])
})
