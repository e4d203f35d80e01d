/** REGEX filters in a running link: what they select, how that is explained, and when they are refused. */
import { deepEqual, equal, match, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { EngineFixture, linkRequest } from '../fakes/engine-fixture.ts'
import { commitAtSource, mirroring, round, rows } from '../fakes/groups-fixture.ts'
import { TwoNodes } from '../fakes/two-nodes.ts'

const filters = [
  { name: '.*orders.*|_.*', patternType: 'REGEX', filterType: 'INCLUDE' },
  { name: '.*\\.replica', patternType: 'REGEX', filterType: 'EXCLUDE' },
]
const TOPICS = 'auto.create.mirror.topics.filters'
const configs = { 'auto.create.mirror.topics.enable': 'true', [TOPICS]: JSON.stringify({ topicFilters: filters }) }
const forReal = { validateOnly: false, validateLink: true }

test('REGEX filters select no internal topic, survive a restart, and are named by explain', async () => {
  const fixture = new EngineFixture()
  await fixture.start()
  for (const topic of ['eu.orders', 'orders.replica', 'orders.replicas', 'other', '_schemas', '__consumer_offsets'])
    fixture.source.addTopic(topic, 1)
  await fixture.engine.createLink(linkRequest('west', configs), forReal)
  await fixture.settle()
  await fixture.engine.stop()
  await fixture.start()
  await fixture.settle()
  const mirrors = fixture.engine.listMirrors({ link: 'west', status: undefined })
  deepEqual(
    mirrors.map(({ mirrorTopicName }) => mirrorTopicName),
    ['eu.orders', 'orders.replicas'],
  )
  const { conditions } = await fixture.engine.topics.explain('west', { sourceTopic: 'orders.replica' })
  deepEqual(
    conditions.filter(({ name }) => name.endsWith('_BY_FILTER')).map(({ detail }) => detail),
    ["INCLUDE REGEX '.*orders.*|_.*' matches the topic.", "EXCLUDE REGEX '.*\\.replica' matches the topic."],
  )
  await fixture.engine.stop()
})

test('REGEX filters select consumer groups and share groups', async () => {
  const fixture = await mirroring({
    'consumer.offset.sync.enable': 'true',
    'consumer.offset.group.filters': JSON.stringify({ groupFilters: filters }),
  })
  for (const group of ['read-orders', 'orders.replica', 'other']) {
    commitAtSource(fixture, group, { 'orders/0': 3 })
    fixture.source.shareGroups?.set(`share-${group}`, new Map([['orders/0', 7]]))
  }
  await round(fixture)
  deepEqual(rows(fixture), [
    ['read-orders', 0, 'SYNCED', false],
    ['share-read-orders', 0, 'SYNCED', false],
  ])
  await fixture.engine.stop()
})

test('a link gets its first REGEX filter only while no node runs an earlier release', async () => {
  const nodes = new TwoNodes()
  await nodes.start()
  const engine = nodes.engines[1]
  const set = (name: string, value: string, validateOnly = false) =>
    engine.alterLinkConfigs('west', [{ name, operation: 'SET', value }], { validateOnly })
  const setGroups = (validateOnly = false) =>
    set('consumer.offset.group.filters', JSON.stringify({ groupFilters: filters }), validateOnly)
  const refusal = /has a REGEX filter, but node 2 runs a release before 0\.3\.0\. Upgrade all nodes first/

  nodes.older.add(2)
  await rejects(engine.createLink(linkRequest('west', configs), forReal), refusal)
  match(JSON.stringify(await engine.preflightLink(linkRequest('west', configs))), refusal)
  await engine.createLink(linkRequest('west'), forReal)
  await rejects(setGroups(true), refusal)
  await rejects(setGroups(), refusal)

  nodes.older.clear()
  await setGroups()
  nodes.older.add(2)
  await set('cluster.link.paused', 'true')
  equal(engine.describeLink('west').state, 'PAUSED', 'a link that already has one can still be changed')
  await nodes.stop()
})
