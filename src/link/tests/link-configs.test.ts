/** Changes of a live link's properties: refusals, dry runs, what is rebuilt and what goes on. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import type { OperationalError } from '../../core/errors.ts'
import type { LinkConfigChange } from '../api/engine-api.ts'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'

async function mirroring(configs: Record<string, string> = {}) {
  const fixture = new EngineFixture()
  await fixture.start()
  const source = fixture.source.addTopic('orders', 1).partitions[0]
  ok(source)
  await fixture.engine.createLink(linkRequest('west', configs), { validateOnly: false, validateLink: true })
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  source.append(batchAt(0, 10))
  await fixture.mirrorAll()
  const value = (name: string) => fixture.engine.describeLinkConfigs('west').find(config => config.name === name)?.value
  return { fixture, source, value }
}

const set = (name: string, value: string): LinkConfigChange => ({ name, operation: 'SET', value })
const reset = (name: string): LinkConfigChange => ({ name, operation: 'DELETE', value: null })
const code = (expected: string) => (error: unknown) => (error as OperationalError).code === expected

const alter = (fixture: EngineFixture, changes: readonly LinkConfigChange[], validateOnly = false) =>
  fixture.engine.alterLinkConfigs('west', changes, { validateOnly })

test('connection settings rebuild the connections, and mirrors go on at their log ends', async () => {
  const { fixture, source } = await mirroring()
  const opened = fixture.source.opened.length
  await alter(fixture, [set('bootstrap.servers', 'other:9092'), set('replica.fetch.wait.max.ms', '250')])
  // The first connection tries the new address.
  equal(fixture.source.opened.length, opened + 2)
  deepEqual(fixture.source.opened.at(-1)?.bootstrapServers, ['other:9092'])
  equal(fixture.source.openConnections, 1)
  source.append(batchAt(10, 10))
  await fixture.mirrorAll()
  equal(fixture.cluster.topicNamed('orders')?.logs[0]?.logEndOffset, 20)
  // What is no setting of the connection leaves it alone.
  await alter(fixture, [set('cluster.link.retry.timeout.ms', '1000'), set('topic.config.sync.include', 'retention.ms')])
  equal(fixture.source.opened.length, opened + 2)
  await fixture.engine.stop()
})

test('settings of mirrors and probes hold at once', async () => {
  const { fixture, source } = await mirroring({ 'topic.config.sync.include': 'delete.retention.ms' })
  const log = fixture.cluster.topicNamed('orders')?.logs[0]
  source.append(batchAt(10, 10))
  source.logStartOffset = 10
  await fixture.mirrorAll()
  equal(log?.logStartOffset, 0)
  const accepted = { validateOnly: false, accept: ['RECORDS_DELETED'] }
  await fixture.engine.alterLinkConfigs('west', [reset('topic.config.sync.include')], accepted)
  await fixture.mirrorAll()
  equal(log?.logStartOffset, 10)
  fixture.source.failure = { failure: 'tcp', message: 'connection refused' }
  await alter(fixture, [
    set('availability.check.ms', '1000'),
    set('availability.check.consecutive.failure.threshold', '2'),
  ])
  await fixture.clock.advance(3000)
  equal(fixture.engine.describeLink('west').state, 'UNAVAILABLE')
  await fixture.engine.stop()
})

test('all changes are made or none, and a dry run makes none', async () => {
  const { fixture, value } = await mirroring()
  const effects = fixture.process.effects.length
  deepEqual(await alter(fixture, [set('acl.sync.ms', '7000')], true), { warnings: [], cleared: [] })
  await rejects(alter(fixture, [set('acl.sync.ms', '7000'), set('acl.sync.mss', '1')]), code('LINK_CONFIG_UNKNOWN'))
  await rejects(alter(fixture, [reset('acl.sync.mss')]), /did you mean 'acl.sync.ms'/)
  await rejects(alter(fixture, [set('acl.sync.ms', '7000'), set('acl.sync.ms', '8000')]), code('LINK_CONFIG_INVALID'))
  await rejects(alter(fixture, [set('acl.sync.ms', '1')]), code('LINK_CONFIG_INVALID'))
  await rejects(alter(fixture, [reset('bootstrap.servers')]), /'bootstrap.servers' is required/)
  await rejects(alter(fixture, [{ name: 'acl.sync.ms', operation: 'SET', value: null }]), /needs a value/)
  await rejects(alter(fixture, [set('link.mode', 'SOURCE')]), code('LINK_CONFIG_READ_ONLY'))
  equal(fixture.process.effects.length, effects)
  equal(value('acl.sync.ms'), '5000')
  await alter(fixture, [set('acl.sync.ms', '7000')])
  equal(value('acl.sync.ms'), '7000')
  await alter(fixture, [reset('acl.sync.ms')])
  equal(value('acl.sync.ms'), '5000')
  await rejects(fixture.engine.alterLinkConfigs('east', [], { validateOnly: false }), code('LINK_NOT_FOUND'))
  await fixture.engine.stop()
})

test('what is fixed at creation cannot be changed, but may be given as it is', async () => {
  const { fixture } = await mirroring()
  await alter(fixture, [set('link.mode', 'DESTINATION'), reset('cluster.link.prefix')])
  await rejects(alter(fixture, [set('cluster.link.prefix', 'p.')]), code('LINK_CONFIG_READ_ONLY'))
  await rejects(
    alter(fixture, [set('link.prefix', 'p.')]),
    /'cluster.link.prefix' cannot be changed after the link is created/,
  )
  await fixture.engine.stop()
})

// Both read the record, then wrote it: the later write took the other's change back.
test('a pinned cluster id and a changed property do not overwrite each other', async () => {
  const fixture = new EngineFixture()
  await fixture.start()
  fixture.source.failure = { failure: 'tcp', message: 'connection refused' }
  await fixture.engine.createLink(linkRequest('west'), { validateOnly: false, validateLink: false })
  await fixture.settle()
  fixture.source.failure = undefined
  const probing = fixture.clock.advance(2000)
  await Promise.all([probing, ...[6000, 7000, 8000].map(ms => alter(fixture, [set('acl.sync.ms', String(ms))]))])
  await fixture.clock.advance(61_000)
  equal(fixture.engine.describeLink('west').sourceClusterId, 'source-cluster')
  equal(fixture.engine.describeLinkConfigs('west').find(({ name }) => name === 'acl.sync.ms')?.value, '8000')
  await fixture.engine.stop()
})

test('partitions that the source gains are mirrored from their first record on', async () => {
  const { fixture } = await mirroring()
  const topic = fixture.source.topics.get('orders')
  ok(topic)
  fixture.source.growTopic('orders', 3)
  topic.partitions[1]?.append(batchAt(40, 5))
  Object.assign(topic.partitions[1] ?? {}, { logStartOffset: 40 })
  topic.partitions[2]?.append(batchAt(0, 7))
  await fixture.clock.advance(31_000)
  await fixture.mirrorAll()
  deepEqual(
    fixture.cluster.topicNamed('orders')?.logs.map(log => [log.logStartOffset, log.logEndOffset]),
    [
      [0, 10],
      [40, 45],
      [0, 7],
    ],
  )
  equal(fixture.engine.describeMirror('west', 'orders').numPartitions, 3)
  match(fixture.engine.describeHistory('west', 'orders')[0]?.reason ?? '', /has 3 partitions, 2 more/)
  equal(fixture.engine.describeLink('west').tasks.find(task => task.name === 'PartitionSync')?.state, 'ACTIVE')
  await fixture.engine.stop()
})

test('a paused mirror grows when it is resumed', async () => {
  const { fixture } = await mirroring()
  const action = (name: 'pause' | 'resume') =>
    fixture.engine.alterMirrors('west', name, { selection: { names: ['orders'] }, validateOnly: false })
  const ends = () => fixture.cluster.topicNamed('orders')?.logs.map(log => log.logEndOffset)
  await action('pause')
  fixture.source.growTopic('orders', 2)
  fixture.source.topics.get('orders')?.partitions[1]?.append(batchAt(0, 5))
  await fixture.clock.advance(31_000)
  await fixture.mirrorAll()
  deepEqual(ends(), [10])
  await action('resume')
  await fixture.clock.advance(31_000)
  await fixture.mirrorAll()
  deepEqual(ends(), [10, 5])
  await fixture.engine.stop()
})

test('sweep: a growth that is killed at any effect is finished by the next node', async () => {
  for (const side of ['before', 'after'] as const)
    for (let at = 0; at < 2; at++) {
      const { fixture } = await mirroring()
      fixture.source.growTopic('orders', 2)
      fixture.source.topics.get('orders')?.partitions[1]?.append(batchAt(0, 7))
      fixture.process.planCrash({ at, side })
      await fixture.clock.advance(31_000)
      equal(fixture.process.killed, true)
      await fixture.start()
      await fixture.mirrorAll()
      deepEqual(
        fixture.cluster.topicNamed('orders')?.logs.map(log => log.logEndOffset),
        [10, 7],
        `${side} ${at}`,
      )
      await fixture.engine.stop()
    }
})

test('one topic that may not be described does not keep others from growing', async () => {
  const { fixture } = await mirroring()
  fixture.source.addTopic('secret', 1)
  await fixture.engine.createMirror('west', mirrorRequest('secret'))
  fixture.source.growTopic('orders', 2)
  fixture.source.unreadable.add('secret')
  await fixture.clock.advance(31_000)
  equal(fixture.engine.describeMirror('west', 'orders').numPartitions, 2)
  const task = fixture.engine.describeLink('west').tasks.find(({ name }) => name === 'PartitionSync')
  equal(task?.state, 'IN_ERROR')
  deepEqual(
    task?.errors.map(error => error.code),
    ['AUTHORIZATION_ERROR'],
  )
  await fixture.engine.stop()
})

// Answers of the partitions that were left counted as success, and reset the timer again and again.
test('a source topic with fewer partitions fails after the retry timeout, also while the rest answers', async () => {
  const fixture = new EngineFixture()
  await fixture.start()
  const partitions = fixture.source.addTopic('orders', 3).partitions
  const configs = { 'cluster.link.retry.timeout.ms': '60000' }
  await fixture.engine.createLink(linkRequest('west', configs), { validateOnly: false, validateLink: true })
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  await fixture.mirrorAll()
  partitions.pop()
  for (let offset = 0; offset < 5; offset++) {
    partitions[0]?.append(batchAt(offset, 1))
    await fixture.mirrorAll(1)
    await fixture.clock.advance(10_000)
    equal(fixture.engine.describeMirror('west', 'orders').status, 'ACTIVE')
    if (offset === 2) await fixture.start()
  }
  await fixture.clock.advance(11_000)
  await fixture.mirrorAll()
  equal(fixture.engine.describeMirror('west', 'orders').error, 'SOURCE_PARTITIONS_DECREASED')
  await fixture.engine.stop()
})
