/** REGEX filters in a running link: what they select, and how that is explained. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { EngineFixture, linkRequest } from '../fakes/engine-fixture.ts'
import { commitAtSource, mirroring, round, rows } from '../fakes/groups-fixture.ts'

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
