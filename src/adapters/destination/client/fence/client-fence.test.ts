/** The configs and ACLs of a mirror in client mode, from its creation to its release. */

import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { AclPattern, AclPermission, ALL_OPERATIONS } from '../../../../broker/metadata/acl.ts'
import { AclOperation } from '../../../../broker/metadata/authorizer.ts'
import { ConfigResourceType, configOverrides } from '../../../../broker/metadata/metadata-image.ts'
import { ManualClock } from '../../../../core/fakes/manual-clock.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import { textsOf } from '../../../../core/vocabulary/warnings.ts'
import { ConnectionError } from '../../../../kafka/network/connection-error.ts'
import { buildBatch } from '../../../../kafka/protocol/batches/build-batch.ts'
import { CreateAclsApi } from '../../../../kafka/protocol/messages/30-create-acls.ts'
import { DeleteAclsApi } from '../../../../kafka/protocol/messages/31-delete-acls.ts'
import { IncrementalAlterConfigsApi } from '../../../../kafka/protocol/messages/44-incremental-alter-configs.ts'
import type { AclBinding } from '../../../../link/ports/index.ts'
import type { ClientDestination } from '../client-destination.ts'
import { ClientBench, createMirror, release } from '../fakes/client-bench.ts'
import type { ClientFence } from './client-fence.ts'
import { denyWrite } from './fence-rules.ts'

const allow = (user: string, name: string, more: Partial<AclBinding> = {}): AclBinding => ({
  ...denyWrite(name, `User:${user}`),
  permissionType: AclPermission.ALLOW,
  ...more,
})
const prefixed = { patternType: AclPattern.PREFIXED }

const overridesOf = ({ node }: ClientBench, name: string): Record<string, string> =>
  Object.fromEntries(configOverrides(node.controller.image, { type: ConfigResourceType.TOPIC, name }))

const warningsOf = async (destination: ClientDestination, topic: string): Promise<string> =>
  String(textsOf(await destination.previewMirror({ topic, configs: new Map(), source: undefined })))

test('a mirror overrides the configs that would change its records, until its release', async t => {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  const intended = {
    'cleanup.policy': 'compact',
    'message.timestamp.type': 'LogAppendTime',
    'retention.ms': '1000',
    'max.message.bytes': '2000',
  }
  const topicId = await createMirror(destination, 'orders', { ...intended, 'segment.ms': '5000' })
  deepEqual(overridesOf(bench, 'orders'), {
    'cleanup.policy': 'compact,delete',
    'max.message.bytes': '1050576',
    'message.timestamp.after.max.ms': '9223372036854775807',
    'message.timestamp.type': 'CreateTime',
    'retention.bytes': '-1',
    'retention.ms': '-1',
    'segment.ms': '5000',
  })
  deepEqual(await release(destination, topicId, intended), [])
  deepEqual(await destination.fence?.restore(topicId), [])
  await destination.fence?.follow(topicId, new Map())
  deepEqual(overridesOf(bench, 'orders'), { ...intended, 'segment.ms': '5000' })
})

test('the policy follows the source unless a record has no key, and the size limit only grows', async t => {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  const topicId = await createMirror(destination, 'orders', { 'max.message.bytes': '2000' })
  const follow = async (policy: string, limit: string) => {
    const intended = new Map(Object.entries({ 'cleanup.policy': policy, 'max.message.bytes': limit }))
    await destination.fence?.follow(topicId, intended)
    return [...intended.keys()].map(key => overridesOf(bench, 'orders')[key])
  }
  deepEqual(await follow('compact', '1000'), ['compact,delete', '1050576'])
  const log = await destination.appender.open(topicId, 0)
  const keyless = () => buildBatch({ records: [{ offsetDelta: 0, timestamp: 1n, key: null, value: Buffer.from('v') }] })
  const append = async () => (await log.append(keyless(), { expectedEndOffset: 0 })).kind
  deepEqual([await append(), await append()], ['retry', 'appended'])
  deepEqual(await follow('compact', '2147483647'), ['delete', '2147483647'])
})

test('principals with literal, prefixed and wildcard grants can write only after the release', async t => {
  const bench = await ClientBench.start(t)
  const grants = [allow('a', 'orders'), allow('b', 'ord', prefixed), allow('c', '*', { operation: ALL_OPERATIONS })]
  await bench.node.controller.acls.createAcls([...grants, allow('link', '*')])
  const before = bench.acls()
  const destination = await bench.open()
  const writers = () => ['a', 'b', 'c', 'link'].filter(user => bench.allows(user, 'WRITE', 'orders'))
  const topicId = await createMirror(destination, 'orders')
  deepEqual([writers(), bench.allows('c', 'READ', 'orders')], [['link'], true])
  equal(await warningsOf(destination, 'orders'), '')
  await release(await bench.open(), topicId)
  deepEqual([writers(), bench.acls()], [['a', 'b', 'c', 'link'], before])
})

test('a synced grant never opens a mirror, and takes effect at the release', async t => {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  const topicId = await createMirror(destination, 'orders')
  const wasOpen: boolean[] = []
  bench.interceptions.set(CreateAclsApi.key, () => void wasOpen.push(bench.allows('app', 'WRITE', 'orders')))
  const grant = allow('app', 'ord', prefixed)
  deepEqual(await destination.createAcls([grant]), [])
  deepEqual([wasOpen, bench.allows('app', 'WRITE', 'ordinary')], [[false, false], true])
  deepEqual(destination.acls(), { kind: 'acls', acls: [grant] })
  await release(destination, topicId)
  deepEqual(bench.acls(), [grant])
})

test('a synced grant for everyone is withheld from each mirror until its own release', async t => {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  const topics = ['app.a', 'app.b']
  const [a, b] = (await Promise.all(topics.map(name => createMirror(destination, name)))) as [Uuid, Uuid]
  const grant = allow('*', 'app.', { ...prefixed, operation: ALL_OPERATIONS })
  const may = (operation: 'READ' | 'WRITE') => topics.filter(topic => bench.allows('anyone', operation, topic))
  await destination.createAcls([grant])
  deepEqual([may('READ'), may('WRITE'), destination.acls()], [topics, [], { kind: 'acls', acls: [grant] }])
  await release(destination, a)
  deepEqual(may('WRITE'), ['app.a'])
  await bench.deleteTopic('app.a')
  await destination.poll()
  const again = await createMirror(destination, 'app.a')
  deepEqual(may('WRITE'), [])
  await Promise.all([again, b].map(topicId => release(destination, topicId)))
  deepEqual([may('WRITE'), bench.acls()], [topics, [grant]])
})

test("a grant for everyone that was synced before a mirror existed is withheld too, but not the operator's", async t => {
  const bench = await ClientBench.start(t)
  const operators = allow('*', 'open')
  await bench.node.controller.acls.createAcls([operators])
  const destination = await bench.open()
  await release(destination, await createMirror(destination, 'app.promoted'))
  const grants = [allow('*', 'orders', { operation: ALL_OPERATIONS }), allow('*', 'app.', prefixed)]
  await destination.createAcls(grants)
  const mirrors = ['orders', 'app.new', 'open']
  const writable = () => [...mirrors, 'app.promoted'].filter(topic => bench.allows('anyone', 'WRITE', topic))
  // The second round mirrors the topics again, as after a rollback.
  for (let round = 0; round < 2; round++) {
    const topicIds = await Promise.all(mirrors.map(name => createMirror(destination, name)))
    deepEqual(writable(), ['open', 'app.promoted'])
    ok(bench.allows('anyone', 'READ', 'orders'))
    await Promise.all(topicIds.map(topicId => release(destination, topicId)))
    deepEqual(new Set(bench.acls()), new Set([operators, ...grants]))
    for (const name of mirrors) await bench.deleteTopic(name)
    await destination.poll()
  }
  await destination.deleteAcls(grants)
  await bench.node.controller.acls.createAcls(grants)
  await destination.poll()
  await createMirror(destination, 'orders')
  ok(bench.allows('anyone', 'WRITE', 'orders'))
})

test("a grant for everyone that the link has forgotten is the operator's", async t => {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  const grant = allow('*', 'app.', prefixed)
  await destination.createAcls([grant])
  await destination.forgetAcls?.([grant])
  await createMirror(destination, 'app.new')
  ok(bench.allows('anyone', 'WRITE', 'app.later'))
})

test("a grant for everyone that the cluster has refused is the operator's once the operator creates it", async t => {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  const grant = allow('*', 'app.', prefixed)
  const { acls } = bench.node.controller
  const refusing = t.mock.method(acls, 'createAcls', async () => [
    { errorCode: 44, errorMessage: 'against the policy' },
  ])
  equal((await destination.createAcls([grant])).length, 1)
  refusing.mock.restore()
  await acls.createAcls([grant])
  await destination.poll()
  await createMirror(destination, 'app.new')
  ok(bench.allows('anyone', 'WRITE', 'app.later'))
})

test('a withheld grant that the source drops is never created', async t => {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  const topicId = await createMirror(destination, 'orders')
  await destination.createAcls([allow('*', 'orders')])
  await destination.deleteAcls([allow('*', 'orders')])
  await release(destination, topicId)
  deepEqual(bench.acls(), [])
})

test('a DENY that the operator or the source has too outlasts the fence, and one that they drop does not end it', async t => {
  const bench = await ClientBench.start(t)
  const users = ['operator', 'synced', 'dropped']
  const deny = (user: string) => denyWrite('orders', `User:${user}`)
  await bench.node.controller.acls.createAcls([...users.map(user => allow(user, 'orders')), deny('operator')])
  const destination = await bench.open()
  const topicId = await createMirror(destination, 'orders')
  await destination.createAcls([deny('synced'), deny('dropped')])
  await destination.deleteAcls([deny('dropped')])
  const writers = () => users.filter(user => bench.allows(user, 'WRITE', 'orders'))
  deepEqual(writers(), [])
  await release(destination, topicId)
  deepEqual(writers(), ['dropped'])
})

test('a synced DENY that would lock the link out is refused', async t => {
  const destination = await (await ClientBench.start(t)).open()
  await createMirror(destination, 'orders')
  const harmless = [denyWrite('other', 'User:*'), { ...denyWrite('orders', 'User:*'), host: '10.0.0.1' }]
  const state = { ...denyWrite('__', 'User:link'), ...prefixed, operation: AclOperation.READ }
  const refused = await destination.createAcls([denyWrite('orders', 'User:*'), state, ...harmless])
  deepEqual(
    refused.map(({ message }) => message),
    [
      "the DENY for User:* would lock the link out of 'orders'",
      "the DENY for User:link would lock the link out of '__lockstep_client_state'",
    ],
  )
})

test('a poll reports external changes, and the fence reverts them', async t => {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  const topicId = await createMirror(destination, 'orders')
  const disturbed: Uuid[] = []
  destination.fence?.onDisturbed(topicIds => disturbed.push(...topicIds))
  await destination.poll()
  await (await bench.open()).alterTopicConfigs(topicId, new Map([['retention.ms', '5']]))
  await destination.poll()
  await bench.node.controller.acls.createAcls([allow('late', '*')])
  await destination.poll()
  deepEqual(disturbed, [topicId, topicId])
  deepEqual(await destination.fence?.restore(topicId), ['retention.ms', 'the DENY WRITE ACL for User:late'])
  ok(!bench.allows('late', 'WRITE', 'orders'))
})

test("a refresh shows an operator's new ACL before the next poll, and the fence learns of it", async t => {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  const topicId = await createMirror(destination, 'orders')
  const disturbed: Uuid[] = []
  destination.fence?.onDisturbed(topicIds => disturbed.push(...topicIds))
  await bench.node.controller.acls.createAcls([allow('late', '*')])
  await destination.refreshAcls()
  match(JSON.stringify(destination.acls()), /User:late/)
  deepEqual(disturbed, [topicId])
})

test('a node that loses its lease sends none of the changes that it has queued', async t => {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  const topicId = await createMirror(destination, 'orders')
  const before = overridesOf(bench, 'orders')
  const changes = [
    destination.alterTopicConfigs(topicId, new Map([['retention.ms', '5']])),
    destination.createAcls([allow('app', 'other')]),
  ]
  bench.hasLease = false
  await Promise.all(changes.map(change => rejects(change, /no lease/)))
  deepEqual([overridesOf(bench, 'orders'), bench.acls()], [before, []])
})

test('a link that is unsure of its principal spares the writers of the state topic, and says so', async t => {
  const bench = await ClientBench.start(t)
  await bench.node.controller.acls.createAcls([allow('mapped', '*'), allow('app', 'orders'), allow('*', 'public')])
  const destination = await bench.open({ principal: undefined })
  await createMirror(destination, 'orders')
  deepEqual([bench.allows('mapped', 'WRITE', 'orders'), bench.allows('app', 'WRITE', 'orders')], [true, false])
  match(await warningsOf(destination, 'orders'), /may be one of User:mapped.*Set destination\.principal/)
  match(await warningsOf(destination, 'public'), /an ACL lets User:\* write/)
})

test('a creation that fails, and a mirror that is deleted, leave no fence', async t => {
  const bench = await ClientBench.start(t)
  await bench.node.controller.acls.createAcls([allow('app', '*')])
  const destination = await bench.open()
  await bench.node.createTopic('ordinary')
  const request = { name: 'ordinary', partitions: 1, replicationFactor: 1, configs: new Map() }
  equal((await destination.createTopic(request, { validateOnly: false })).ok, false)
  const invalid = { ...request, name: 'invalid', configs: new Map([['compression.type', 'zip']]) }
  const refused = await destination.createTopic(invalid, { validateOnly: false })
  equal(refused.ok || refused.reason, 'invalid')
  ok(!bench.sent.includes(CreateAclsApi.key))
  await createMirror(destination, 'orders')
  await bench.deleteTopic('orders')
  await destination.poll()
  await destination.fence?.forget('orders')
  deepEqual([bench.acls(), [...bench.stored.keys()]], [[allow('app', '*')], []])
})

// The request can still be in the network or in a broker's queue. After the release, nothing would revert it.
test('a release waits until a change without a response is too old to arrive', async t => {
  const bench = await ClientBench.start(t)
  const clock = new ManualClock()
  const destination = await bench.open({ clock })
  const topicId = await createMirror(destination, 'orders')
  bench.interceptions.set(IncrementalAlterConfigsApi.key, () => Promise.reject(new Error('the connection was reset')))
  await rejects(destination.alterTopicConfigs(topicId, new Map([['segment.ms', '5000']])))
  bench.interceptions.clear()
  const released = release(destination, topicId)
  await clock.advance(9999)
  equal(overridesOf(bench, 'orders')['retention.ms'], '-1')
  await clock.advance(1)
  await released
  equal(overridesOf(bench, 'orders')['retention.ms'], undefined)
})

test('a new link coordinator fences a mirror against a grant that its predecessor has just synced', async t => {
  const bench = await ClientBench.start(t)
  const [predecessor, destination] = [await bench.open(), await bench.open()]
  await predecessor.createAcls([allow('app', 'ord', prefixed)])
  bench.leadership.term = 2
  await createMirror(destination, 'orders')
  equal(bench.allows('app', 'WRITE', 'orders'), false)
})

test('a mirror is fenced although the response to the removal of an earlier fence was lost', async t => {
  const bench = await ClientBench.start(t)
  const clock = new ManualClock()
  const destination = await bench.open({ clock })
  await destination.createAcls([allow('app', 'ord', prefixed)])
  const topicId = await createMirror(destination, 'orders')
  bench.interceptions.set(DeleteAclsApi.key, () => Promise.reject(new Error('the connection was reset')))
  await rejects(release(destination, topicId))
  await bench.deleteTopic('orders')
  const created = createMirror(destination, 'orders')
  await clock.advance(10_000)
  await clock.advance(10_000)
  await created
  equal(bench.allows('app', 'WRITE', 'orders'), false)
})

// The next link coordinator had fenced the name again. Without the record, its release left the DENY behind.
test('a link coordinator that is deposed during a release keeps the record of the fence', async t => {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  await destination.createAcls([allow('app', 'ord', prefixed)])
  const topicId = await createMirror(destination, 'orders')
  bench.interceptions.set(DeleteAclsApi.key, () => {
    bench.leadership.term = undefined
  })
  await rejects(release(destination, topicId), /no longer the link coordinator/)
  ok(bench.stored.has('fence/orders'))
})

// The next link coordinator may have fenced the name for a new mirror.
test('a link coordinator whose term ends while a release waits deletes no DENY', async t => {
  const bench = await ClientBench.start(t)
  const clock = new ManualClock()
  const destination = await bench.open({ clock })
  await destination.createAcls([allow('app', 'ord', prefixed)])
  const topicId = await createMirror(destination, 'orders')
  bench.interceptions.set(IncrementalAlterConfigsApi.key, () => Promise.reject(new Error('the connection was reset')))
  await rejects(destination.alterTopicConfigs(topicId, new Map([['segment.ms', '5000']])))
  bench.interceptions.clear()
  await bench.deleteTopic('orders')
  await destination.poll()
  ok(destination.fence)
  const refused = rejects(destination.fence.forget('orders'), /no longer the link coordinator/)
  await clock.advance(5000)
  bench.leadership.term = 3
  await clock.advance(5000)
  await refused
  equal(bench.allows('app', 'WRITE', 'orders'), false)
})

// The client repeats the request on another connection at once, so the release itself succeeds.
test('a topic is fenced again only when a lost DeleteAcls request of its release is too old to arrive', async t => {
  const bench = await ClientBench.start(t)
  const clock = new ManualClock()
  const destination = await bench.open({ clock })
  await destination.createAcls([allow('app', 'ord', prefixed)])
  const topicId = await createMirror(destination, 'orders')
  bench.interceptions.set(DeleteAclsApi.key, () => {
    bench.interceptions.clear()
    throw new ConnectionError('tcp', 'the connection was reset')
  })
  await release(destination, topicId)
  const fenced = destination.takeover.takeOver(topicId)
  await clock.advance(9999)
  equal(bench.allows('app', 'WRITE', 'orders'), true)
  await clock.advance(1)
  await fenced
  equal(bench.allows('app', 'WRITE', 'orders'), false)
})

test("the fence spares the nodes' next user, and never advises deleting its own DENY", async t => {
  const bench = await ClientBench.start(t)
  await bench.node.controller.acls.createAcls([allow('next', 'orders'), allow('wide', '*'), allow('link', '*')])
  const destination = await bench.open()
  const topicId = await createMirror(destination, 'orders')
  await bench.node.controller.acls.createAcls([allow('next', '__lockstep', prefixed)])
  await destination.poll()
  await destination.fence?.restore(topicId)
  deepEqual(
    ['next', 'wide'].map(user => bench.allows(user, 'WRITE', 'orders')),
    [true, false],
  )
  const restarted = await bench.open({ principal: 'User:wide' })
  match((restarted.fence as ClientFence).acls.denialOf('orders') ?? '', /Restart the other nodes with the same user/)
})
