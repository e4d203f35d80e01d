/** A listing omits the topics that the link may not describe, so each filter is checked against its permissions. */
import { deepEqual, equal, match, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { EngineFixture, linkRequest } from '../fakes/engine-fixture.ts'

type Filter = readonly [name: string, patternType: string, filterType?: string]

const FILTERS = 'auto.create.mirror.topics.filters'
const SHOP: Filter = ['shop.', 'PREFIXED']
const PAY: Filter = ['pay.', 'PREFIXED']

const filtersOf = (filters: readonly Filter[]): string =>
  JSON.stringify({
    topicFilters: filters.map(([name, patternType, filterType = 'INCLUDE']) => ({ name, patternType, filterType })),
  })

/** The link may describe only the prefix `shop.`. */
async function linked(t: TestContext, filters: readonly Filter[], isEnabled = true) {
  const fixture = new EngineFixture()
  await fixture.start()
  t.after(() => fixture.engine.stop())
  for (const topic of ['shop.orders', 'pay.cards']) fixture.source.addTopic(topic, 1)
  fixture.source.hides = name => !/^(shop\.|__)/.test(name)
  fixture.source.admin.ownUsers = ['link']
  const configs = { 'auto.create.mirror.topics.enable': String(isEnabled), [FILTERS]: filtersOf(filters) }
  const options = { validateOnly: false, validateLink: true }
  const { warnings } = await fixture.engine.createLink(linkRequest('west', configs), options)
  await fixture.settle()
  const hidden = async () =>
    (await fixture.engine.topics.list('west')).filter(({ reason }) => reason === 'SELECTION_NOT_AUTHORIZED')
  return { fixture, warnings, hidden, names: async () => (await hidden()).map(row => row.sourceTopicName) }
}

const GRANT = /User:link --operation Read --operation DescribeConfigs --topic pay\. --resource-pattern-type prefixed/

test('each kind of filter is checked, and only the widest denied pattern is listed', async t => {
  const rows: [Filter[], string[]][] = [
    [[SHOP], []],
    [
      [SHOP, PAY, ['hr.', 'PREFIXED']],
      ['hr.*', 'pay.*'],
    ],
    [[['pay.cards', 'LITERAL']], ['pay.cards']],
    [[PAY, ['pay.cards', 'LITERAL'], ['pay.eu.', 'PREFIXED']], ['pay.*']],
    [[['*', 'LITERAL'], PAY], ['*']],
    [[['pay\\..*', 'REGEX']], ['pay.*']],
    [[['sho(p|e)\\.orders', 'REGEX']], ['shoe.orders']],
    [[['^(?:shop|pay)\\.[a-z]+\\.v\\d{1,2}$', 'REGEX']], ['pay.*']],
    [[['shop\\..*|hr-(eu|us)-.+', 'REGEX']], ['hr-eu-*', 'hr-us-*']],
    [[['(pay\\.)?shop\\.orders', 'REGEX']], ['pay.shop.orders']],
    [[['.*\\.events', 'REGEX']], ['*']],
    [[['shop.orders-[0-9]+', 'REGEX']], []],
    [[SHOP, PAY, ['pay', 'PREFIXED', 'EXCLUDE']], []],
  ]
  for (const [filters, expected] of rows) deepEqual(await (await linked(t, filters)).names(), expected)
  deepEqual(await (await linked(t, [PAY], false)).names(), [])
})

test("the source's ACLs reveal a hidden part of a filter's topics", async t => {
  const { fixture, names } = await linked(t, [SHOP])
  const deny = { resourceType: 2, principal: 'User:link', host: '*', operation: 2, permissionType: 2 }
  const acls = ['shop.secret.', 'hr.'].map(resourceName => ({ ...deny, resourceName, patternType: 4 }))
  fixture.source.acls = { kind: 'acls', acls }
  fixture.source.hides = name => /^(shop\.secret|hr)\./.test(name)
  deepEqual(await names(), ['shop.secret.*'])
})

test('the creation, an update and the list print the grant, until the source allows access', async t => {
  match(JSON.stringify((await linked(t, [SHOP, PAY])).warnings), GRANT)
  const { fixture, hidden } = await linked(t, [SHOP])
  const changes = [{ name: FILTERS, operation: 'SET' as const, value: filtersOf([SHOP, PAY]) }]
  const { warnings } = await fixture.engine.alterLinkConfigs('west', changes, { validateOnly: false })
  match(JSON.stringify(warnings), GRANT)
  match((await hidden())[0]?.message ?? '', GRANT)
  fixture.source.hides = () => false
  deepEqual(await hidden(), [])
})

test('a hidden prefix is an error of the link until the source allows access', async t => {
  const { fixture } = await linked(t, [SHOP])
  const health = () => fixture.engine.describeLink('west').health
  const before = health().reasons
  fixture.source.hides = name => name.startsWith('shop.') && name !== 'shop.orders'
  await fixture.clock.advance(300_000)
  await fixture.settle()
  match(health().reasons.find(({ code }) => code === 'TASK_FAILING')?.message ?? '', /--topic shop\. /)
  fixture.source.hides = () => false
  await fixture.clock.advance(60_000)
  await fixture.settle()
  deepEqual(health().reasons, before)
})

test('a hidden prefix refuses the cutover of the whole link, but not that of other topics', async t => {
  const { fixture } = await linked(t, [SHOP, PAY])
  await fixture.mirrorAll()
  const whole = { selection: { pattern: '.*' } }
  const refused = rejects(fixture.engine.cutovers.begin('west', whole), GRANT)
  const checking = fixture.engine.cutovers.check('west', { selection: { pattern: 'shop.*' } })
  const [{ ready }] = await Promise.all([checking, refused, fixture.clock.advance(7000)])
  equal(ready, true)
})

test("lists of source topics share one read of the source's ACLs", async t => {
  const { fixture, names } = await linked(t, [SHOP])
  const reads = t.mock.property(fixture.source, 'acls')
  for (let list = 0; list < 3; list++) await names()
  equal(reads.mock.accessCount(), 1)
  await fixture.clock.advance(30_000)
  await names()
  equal(reads.mock.accessCount(), 2)
})
