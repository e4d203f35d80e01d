/** The health reason for an exactly-once application that could have a consistency set, and has none. */
import { equal, match } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { DECLINED_KEY, SETS_KEY } from '../config/consistency-configs.ts'
import { ORDERS, SetFixture, withSet } from '../fakes/set-fixture.ts'
import { offsetsPlace } from '../fakes/source-writer.ts'

const STREAMS_ID = 'counter-0b9d2c1e-7a41-4f0c-9d55-3c1f6e8a2b70-1'

async function start(
  t: TestContext,
  configs: Record<string, string> = {},
  ids = ['job-1'],
  fixture = new SetFixture(),
): Promise<SetFixture> {
  fixture.source.admin.version2Ids = ids
  await SetFixture.start({ [SETS_KEY]: '', 'consumer.offset.sync.ms': '2000', ...configs }, fixture)
  t.after(() => fixture.engine.stop())
  await fixture.pass(5)
  return fixture
}

const reasonOf = ({ engine }: SetFixture) =>
  engine.describeLink('west').health.reasons.find(({ code }) => code === 'NO_CONSISTENCY_SET')
const groupsOf = (fixture: SetFixture) => /set: (.*?)\. After/.exec(reasonOf(fixture)?.message ?? '')?.[1]

const alter = ({ engine }: SetFixture, name: string, value: string) =>
  engine.alterLinkConfigs('west', [{ name, value, operation: 'SET' }], { validateOnly: false })

test('a group that commits in transactions degrades its link until it has a set, or is declined', async t => {
  const fixture = await start(t, { 'cluster.link.prefix': 'w.', 'consumer.group.prefix.enable': 'true' })
  equal(groupsOf(fixture), 'archive, billing')
  equal(fixture.engine.describeLink('west').health.level, 'DEGRADED')
  match(reasonOf(fixture)?.message ?? '', /mirror\.consistency\.sets, or decline/)
  await alter(fixture, DECLINED_KEY, 'archive')
  equal(groupsOf(fixture), 'billing')
  await alter(fixture, SETS_KEY, withSet(undefined, ['billing'])[SETS_KEY])
  equal(groupsOf(fixture), undefined)
  await alter(fixture, SETS_KEY, '')
  await alter(fixture, DECLINED_KEY, '*')
  equal(groupsOf(fixture), undefined)
})

test('later groups count only with transaction version 2, or with the transactional id of Kafka Streams', async t => {
  const fixture = await start(t, withSet(), [STREAMS_ID])
  const { writer, source } = fixture
  const commit = (group: string, producer?: { id: number; epoch: number }): void =>
    writer.write(offsetsPlace(group), [{ ...ORDERS, group, offset: 3 }], producer)
  commit('plain')
  commit('librdkafka', { id: 20, epoch: 0 })
  writer.mark(offsetsPlace('librdkafka'), 'commit', { id: 20, epoch: 0 })
  commit('java', { id: 21, epoch: 0 })
  writer.mark(offsetsPlace('java'), 'commit', { id: 21, epoch: 1 })
  // The link finds no commit of this group, as without READ on __consumer_offsets.
  source.groups.set('counter', new Map([['orders/1', 3]]))
  await fixture.pass(20)
  equal(groupsOf(fixture), 'counter, java')
  await fixture.failOver()
  equal(groupsOf(fixture), undefined)
})

test('a link that could have no set reports none', async t => {
  equal(groupsOf(await start(t, { 'mirror.produce.forwarding.enable': 'true' })), undefined)
  const ofClientMode = new SetFixture()
  ofClientMode.cluster.holds.isSupported = false
  equal(groupsOf(await start(t, {}, ['job-1'], ofClientMode)), undefined)
  equal(groupsOf(await start(t, {}, [])), undefined)
})
