/** What is checked and copied when links and mirrors are created. */
import { deepEqual, equal, rejects, throws } from 'node:assert/strict'
import { test } from 'node:test'
import type { OperationalError } from '../../core/errors.ts'
import { EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import { TwoNodes } from '../fakes/two-nodes.ts'

const created = { validateOnly: false, validateLink: true }
const code = (expected: string) => (error: unknown) => (error as OperationalError).code === expected

async function fixtureWithMirror(configs: Record<string, string> = {}) {
  const fixture = new EngineFixture()
  await fixture.start()
  fixture.source.addTopic('orders', 2)
  await fixture.engine.createLink(linkRequest('west', configs), created)
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  return fixture
}

test('the initial configs make effective values equal, and synced keys cannot be given', async () => {
  const fixture = new EngineFixture()
  await fixture.start()
  const { configs } = fixture.source.addTopic('orders', 1)
  configs.set('cleanup.policy', { value: 'compact', overridden: true })
  configs.set('max.message.bytes', { value: '1048588', overridden: false })
  configs.set('retention.ms', { value: '3600000', overridden: false })
  configs.set('min.insync.replicas', { value: '2', overridden: true })
  await fixture.engine.createLink(linkRequest('west'), created)
  await rejects(
    fixture.engine.createMirror('west', mirrorRequest('orders', { 'retention.ms': '1' })),
    code('TOPIC_CONFIG_SYNCED'),
  )
  await fixture.engine.createMirror('west', mirrorRequest('orders', { 'min.insync.replicas': '1' }))
  deepEqual([...(fixture.cluster.topicNamed('orders')?.configs ?? [])].sort(), [
    ['cleanup.policy', 'compact'],
    ['min.insync.replicas', '1'],
    ['retention.ms', '3600000'],
  ])
  await fixture.engine.stop()
})

test('creation is refused with the reason of the semantics', async () => {
  const fixture = await fixtureWithMirror({ 'cluster.link.prefix': '' })
  const { engine } = fixture
  fixture.source.addTopic('__consumer_offsets', 1)
  fixture.source.addTopic('taken', 1)
  fixture.cluster.addTopic('taken', 1)
  await rejects(engine.createMirror('west', mirrorRequest('orders')), code('TOPIC_EXISTS'))
  await rejects(engine.createMirror('west', mirrorRequest('taken')), code('TOPIC_EXISTS'))
  await rejects(engine.createMirror('west', mirrorRequest('__consumer_offsets')), code('SOURCE_TOPIC_REFUSED'))
  await rejects(engine.createMirror('west', mirrorRequest('missing')), code('SOURCE_TOPIC_NOT_FOUND'))
  await rejects(engine.createMirror('west', mirrorRequest('a/b')), code('TOPIC_NAME_INVALID'))
  await rejects(engine.createMirror('nobody', mirrorRequest('taken')), code('LINK_NOT_FOUND'))
  await rejects(
    engine.createMirror('west', { ...mirrorRequest('orders'), mirrorTopicName: 'other' }),
    code('MIRROR_NAME_NOT_PREFIXED'),
  )
  await rejects(engine.createLink(linkRequest('west'), created), code('LINK_EXISTS'))
  await rejects(
    engine.createLink({ ...linkRequest('x'), sourceClusterId: 'wrong' }, created),
    code('LINK_REMOTE_ID_MISMATCH'),
  )
  await rejects(
    engine.createLink({ ...linkRequest('x'), remoteClusterId: 'source-cluster' }, created),
    code('LINK_CLUSTER_ID_MISPLACED'),
  )
  await rejects(engine.createLink({ ...linkRequest('x'), clusterLinkId: 'x' }, created), code('LINK_ID_NOT_ALLOWED'))
  await rejects(engine.createLink(linkRequest('-'), created), code('LINK_NAME_INVALID'))
  fixture.source.clusterId = 'destination-cluster'
  await rejects(engine.createLink(linkRequest('self'), created), code('LINK_REMOTE_IS_SELF'))
  fixture.source.failure = { failure: 'dns', message: 'no such host' }
  await rejects(engine.createLink(linkRequest('x'), created), code('LINK_VALIDATION_FAILED'))
  await engine.stop()
})

test('validate_only checks and changes nothing', async () => {
  const fixture = new EngineFixture()
  await fixture.start()
  fixture.source.addTopic('orders', 1)
  await fixture.engine.createLink(linkRequest('west'), { validateOnly: true, validateLink: true })
  deepEqual(fixture.engine.listLinks(), [])
  await fixture.engine.createLink(linkRequest('west'), created)
  await fixture.engine.createMirror('west', mirrorRequest('orders'), { validateOnly: true })
  deepEqual(fixture.engine.listMirrors({ link: undefined, status: undefined }), [])
  equal(fixture.cluster.topicNamed('orders'), undefined)
  await fixture.engine.stop()
})

test('a prefix is put before the source name and belongs to one link', async () => {
  const fixture = new EngineFixture()
  await fixture.start()
  fixture.source.addTopic('orders', 1)
  await fixture.engine.createLink(linkRequest('west', { 'link.prefix': 'w.' }), created)
  await rejects(
    fixture.engine.createLink(linkRequest('w2', { 'cluster.link.prefix': 'w.' }), created),
    code('LINK_PREFIX_TAKEN'),
  )
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  equal(fixture.engine.describeMirror('west', 'w.orders').sourceTopicName, 'orders')
  await fixture.engine.stop()
})

test('naming the source topic of a prefixed mirror suggests the mirror topic', async () => {
  const { engine } = await fixtureWithMirror({ 'cluster.link.prefix': 'w.' })
  throws(() => engine.describeMirror('west', 'orders'), /no mirror topic 'orders'; did you mean 'w\.orders'\?$/)
  throws(() => engine.describeMirror('west', 'other'), /no mirror topic 'other'\.$/)
  await engine.stop()
})

// A topic that appeared while the source was being asked was empty, and so was taken for one that an earlier attempt
// had made.
test('a topic that somebody creates meanwhile does not become the mirror', async () => {
  const fixture = new EngineFixture()
  await fixture.start()
  fixture.source.addTopic('orders', 1)
  await fixture.engine.createLink(linkRequest('west'), created)
  fixture.source.afterListOffsets = () => {
    if (!fixture.cluster.topicNamed('orders')) fixture.cluster.addTopic('orders', 1)
  }
  await rejects(fixture.engine.createMirror('west', mirrorRequest('orders')), code('TOPIC_EXISTS'))
  equal(fixture.engine.writeStatus(fixture.cluster.topicNamed('orders')?.topicId ?? '', 'orders').kind, 'writable')
  await fixture.engine.stop()
})

test('a mirror on a link whose cluster was never reached pins the one that answers, and follows it', async () => {
  const fixture = new EngineFixture()
  await fixture.start()
  fixture.source.addTopic('orders', 1)
  fixture.source.failure = { failure: 'tcp', message: 'connection refused' }
  await fixture.engine.createLink(linkRequest('west'), { validateOnly: false, validateLink: false })
  await fixture.settle()
  await rejects(fixture.engine.createMirror('west', mirrorRequest('orders')), code('SOURCE_NOT_AVAILABLE'))
  fixture.source.failure = undefined
  equal(fixture.engine.describeLink('west').sourceClusterId, null)
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  equal(fixture.engine.describeLink('west').sourceClusterId, 'source-cluster')
  deepEqual(fixture.source.fetched, ['orders-0'])
  await fixture.engine.stop()
})

test('a creation whose response is lost completes when the topic appears', async () => {
  const fixture = await fixtureWithMirror({})
  fixture.source.addTopic('late', 1)
  fixture.cluster.creationFailures.push('unknown', 'exists', 'exists', 'exists')
  await rejects(fixture.engine.createMirror('west', mirrorRequest('late')), /the node keeps trying/)
  await fixture.settle()
  const { topicId } = fixture.cluster.addTopic('late', 1)
  equal(fixture.engine.writeStatus(topicId, 'late').kind, 'mirror')
  await fixture.clock.advance(10_000)
  await fixture.settle()
  equal(fixture.engine.describeMirror('west', 'late').status, 'ACTIVE')
  await fixture.engine.stop()
})

// The next link coordinator may not have seen the topic yet, and would remove the mirror and its fence.
test("the topic of an earlier attempt is remembered before its mirror's record is written", async t => {
  const fixture = new EngineFixture()
  const { cluster } = fixture
  cluster.fence.override(new Map([['max.message.bytes', '78']]))
  await fixture.start()
  t.after(() => fixture.engine.stop())
  fixture.source.addTopic('late', 1)
  await fixture.engine.createLink(linkRequest('west'), created)
  cluster.creationFailures.push('unknown', 'exists', 'exists', 'exists')
  await rejects(fixture.engine.createMirror('west', mirrorRequest('late')), /the node keeps trying/)
  const remembered: unknown[] = []
  cluster.fence.onRemember = topicId =>
    remembered.push([topicId, fixture.engine.listMirrors({ link: 'west', status: undefined }).length])
  const { topicId } = cluster.addTopic('late', 1)
  await fixture.clock.advance(10_000)
  await fixture.settle()
  deepEqual([remembered, fixture.engine.describeMirror('west', 'late').status], [[[topicId, 0]], 'ACTIVE'])
})

test('a coordinator that returns does not abandon the topic that another one has created for its intent', async t => {
  const fixture = new TwoNodes()
  await fixture.start()
  t.after(() => fixture.stop())
  const { cluster, engines } = fixture
  fixture.source.addTopic('orders', 1)
  await engines[1].createLink(linkRequest('west'), created)
  cluster.beforeCreation = async () => {
    // Node 2 gets no response to its request, which has taken effect.
    cluster.creationFailures.push('unknown')
    fixture.changeCoordinator()
    await fixture.settle()
    cluster.addTopic('orders', 1)
    fixture.changeCoordinator()
    await fixture.settle()
  }
  await rejects(engines[1].createMirror('west', mirrorRequest('orders')), /the node keeps trying/)
  await fixture.advance(10_000)
  equal(engines[1].describeMirror('west', 'orders').status, 'ACTIVE')
})
