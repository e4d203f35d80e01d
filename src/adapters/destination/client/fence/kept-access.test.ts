/** The fence and ACL sync on clusters that allow access without an ACL, or that refuse to change ACLs. */

import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { AclPattern, AclPermission, ALL_OPERATIONS } from '../../../../broker/metadata/acl.ts'
import { type AclAction, AclOperation, AclResource } from '../../../../broker/metadata/authorizer.ts'
import { systemClock } from '../../../../core/async/clock.ts'
import { ZERO_UUID } from '../../../../core/uuid.ts'
import { textsOf } from '../../../../core/vocabulary/warnings.ts'
import { BrokerPool } from '../../../../kafka/client/pool/broker-pool.ts'
import { ErrorCode } from '../../../../kafka/protocol/errors.ts'
import { CreateAclsApi } from '../../../../kafka/protocol/messages/30-create-acls.ts'
import type { AclBinding } from '../../../../link/ports/index.ts'
import type { ClientDestination, ClientDestinationOptions } from '../client-destination.ts'
import { ClientBench, createMirror, release } from '../fakes/client-bench.ts'
import { allow, topicPattern } from './fence-rules.ts'

const { READ, WRITE, IDEMPOTENT_WRITE } = AclOperation
const on = (resource: keyof typeof AclResource, resourceName: string, patternType: number = AclPattern.LITERAL) => ({
  resourceType: AclResource[resource],
  resourceName,
  patternType,
})

async function start(t: TestContext, options: Partial<ClientDestinationOptions> = {}, cluster = {}) {
  const bench = await ClientBench.start(t, { allowIfNoAcl: true, isBound: true, ...cluster })
  const open = () => bench.open({ allowsIfNoAcl: undefined, ...options })
  const may = (
    user: string,
    operation: AclAction['operation'],
    name: string,
    resource: AclAction['resource'] = 'TOPIC',
  ) =>
    bench.authorizer.allows(
      bench.node.controller.image,
      { principal: `User:${user}`, host: '127.0.0.1' },
      { operation, resource, name },
    )
  return { bench, open, may, destination: await open() }
}

const releaseBlocker = (destination: ClientDestination) =>
  destination
    .conditions({ topicId: ZERO_UUID, name: 'orders', isStopped: false })
    .find(({ code }) => code === 'FENCE_NOT_REMOVABLE')?.message
const withdraw = (destination: ClientDestination) => destination.fence?.withdraw(() => false)

const previewOf = async (destination: ClientDestination): Promise<string> =>
  String(textsOf(await destination.previewMirror({ topic: 'orders', configs: new Map(), source: undefined })))

/** Makes the controller refuse a command, and returns the working one. */
function refuse(t: TestContext, { node }: ClientBench, command: 'createAcls' | 'deleteAcls') {
  const { acls } = node.controller
  const working = acls[command].bind(acls)
  const refusal = { errorCode: ErrorCode.UNKNOWN_SERVER_ERROR, errorMessage: 'not supported', deleted: [], matches: [] }
  t.mock.method(acls, command, async (entries: readonly unknown[]) => entries.map(() => refusal))
  return working
}

test('a mirror without ACLs is read-only until its release, which leaves none', async t => {
  const { bench, destination, may, open } = await start(t)
  equal(await previewOf(destination), '')
  deepEqual(bench.acls(), [])
  const topicId = await createMirror(destination, 'orders')
  deepEqual(
    [may('app', 'WRITE', 'orders'), may('app', 'READ', 'orders'), may('app', 'DELETE', 'orders')],
    [false, true, true],
  )
  deepEqual([may('link', 'WRITE', 'orders'), destination.fence?.weakness('orders')], [true, undefined])
  deepEqual(destination.acls(), { kind: 'acls', acls: [], allowsIfNoAcl: true })
  deepEqual(destination.fence?.deniedWriters('orders'), ['ALLOW User:link', 'ALLOW User:*'])
  await release(await open(), topicId)
  deepEqual(bench.acls(), [])
})

test('synced ACLs close a mirror and a group to everyone but the nodes, until the stop', async t => {
  const { bench, destination, may, open } = await start(t)
  const topicId = await createMirror(destination, 'orders')
  const synced = [
    ...[READ, WRITE].map(operation => allow(on('TOPIC', 'ord', AclPattern.PREFIXED), 'User:app', operation)),
    allow(on('GROUP', 'billing'), 'User:app', READ),
  ]
  deepEqual(await destination.createAcls(synced), [])
  deepEqual([may('link', 'WRITE', 'orders'), may('link', 'READ', 'billing', 'GROUP')], [true, true])
  deepEqual(
    [may('app', 'READ', 'orders'), may('app', 'WRITE', 'orders'), may('other', 'READ', 'orders')],
    [true, false, false],
  )
  equal(await previewOf(destination), '')
  const later = await createMirror(destination, 'orders-2')
  const successor = await open()
  // The second release is that of a stop that was interrupted before STOPPED.
  for (const id of [topicId, later, topicId]) await release(successor, id)
  await successor.fence?.withdraw(topic => topic === 'orders')
  deepEqual([may('link', 'READ', 'orders'), may('link', 'READ', 'orders-2')], [true, false])
  await withdraw(successor)
  deepEqual(new Set(bench.acls()), new Set(synced))
  await createMirror(successor, 'next')
  ok(may('link', 'READ', 'billing', 'GROUP') && may('link', 'ALTER_CONFIGS', 'billing', 'GROUP'))
})

test('synced wildcards and cluster ACLs leave the nodes their own resources, also after a restart', async t => {
  const { bench, destination, may, open } = await start(t)
  const synced = [
    ...(['TOPIC', 'GROUP', 'TRANSACTIONAL_ID'] as const).map(type => allow(on(type, '*'), 'User:app', ALL_OPERATIONS)),
    allow(on('CLUSTER', 'kafka-cluster'), 'User:app', IDEMPOTENT_WRITE),
  ]
  deepEqual(await destination.createAcls(synced), [])
  const successor = await open()
  await release(successor, await createMirror(successor, 'orders'))
  await withdraw(successor)
  ok(may('link', 'WRITE', '__lockstep_client_state') && may('link', 'READ', '__lockstep_nodes', 'GROUP'))
  ok(may('link', 'WRITE', '__lockstep_state', 'TRANSACTIONAL_ID') && may('link', 'ALTER', 'kafka-cluster', 'CLUSTER'))
  deepEqual([may('link', 'READ', 'orders'), may('link', 'READ', 'billing', 'GROUP')], [false, false])
  deepEqual(await successor.deleteAcls(synced), [])
  deepEqual(bench.acls(), [])
})

test('a synced ACL that equals an entry of the fence outlasts it, and its deletion opens no writes', async t => {
  const { bench, destination, may } = await start(t)
  const topicId = await createMirror(destination, 'orders')
  const [reading, everything] = [READ, ALL_OPERATIONS].map(operation =>
    allow(topicPattern('orders'), 'User:*', operation),
  ) as [AclBinding, AclBinding]
  const ofNodes = allow(topicPattern('orders'), 'User:link', ALL_OPERATIONS)
  const access = () => [may('app', 'READ', 'orders'), may('app', 'WRITE', 'orders'), may('link', 'WRITE', 'orders')]
  for (const synced of [[everything], [reading, ofNodes]]) {
    await destination.createAcls(synced)
    deepEqual(access(), [true, false, true])
    await destination.deleteAcls(synced)
    deepEqual(access(), [true, false, true])
  }
  await destination.createAcls([reading, ofNodes])
  await release(destination, topicId)
  await withdraw(destination)
  deepEqual(new Set(bench.acls()), new Set([reading, ofNodes]))
})

test('nodes that do not know their principal warn, and create no first ACL', async t => {
  const { bench, destination } = await start(t, { principal: 'User:mistaken' })
  await createMirror(destination, 'orders')
  match(String(destination.fence?.weakness('orders')), /allow\.everyone.*Set destination\.principal/)
  const harmless = allow(topicPattern('other'), 'User:app', READ)
  const closing = [topicPattern('orders'), on('GROUP', 'billing')].map(pattern => allow(pattern, 'User:app', READ))
  const refused = await destination.createAcls([harmless, ...closing])
  deepEqual([refused.map(({ acl }) => acl), bench.acls()], [closing, [harmless]])
})

test('a super user opens no mirror to readers, unless the operator has stated the default', async t => {
  const { bench, destination, may } = await start(t, {}, { isBound: false })
  await createMirror(destination, 'orders')
  match(await previewOf(destination), /ACLs do not bind the nodes' principal.*allow\.everyone/)
  deepEqual(bench.acls(), [])
  const told = await bench.open({ allowsIfNoAcl: true })
  await createMirror(told, 'more')
  deepEqual(
    [may('app', 'WRITE', 'more'), may('app', 'READ', 'more'), told.fence?.weakness('more')],
    [false, true, undefined],
  )
})

test('the comparison of access gets no ACL of the fence, and a default only once it is proved', async t => {
  const rulesOf = async (destination: ClientDestination) => (await destination.describeAccess()).rules
  const unknown = { kind: 'acls', acls: [], allowsIfNoAcl: undefined }
  const { destination } = await start(t)
  deepEqual(await rulesOf(destination), unknown)
  await createMirror(destination, 'orders')
  deepEqual(await rulesOf(destination), { ...unknown, allowsIfNoAcl: true })
  const asSuperUser = await start(t, {}, { isBound: false })
  await createMirror(asSuperUser.destination, 'orders')
  deepEqual(await rulesOf(asSuperUser.destination), unknown)
})

test('a cluster that denies access without an ACL gets no probe and no grant', async t => {
  const bench = await ClientBench.start(t, { isBound: true })
  const patterns = [
    on('CLUSTER', 'kafka-cluster'),
    topicPattern('orders'),
    on('TOPIC', '__lockstep', AclPattern.PREFIXED),
  ]
  await bench.node.controller.acls.createAcls(patterns.map(pattern => allow(pattern, 'User:link', ALL_OPERATIONS)))
  const destination = await bench.open({ allowsIfNoAcl: undefined })
  await createMirror(destination, 'orders')
  deepEqual([bench.sent.includes(CreateAclsApi.key), destination.fence?.weakness('orders')], [false, undefined])
})

test('prefixed ACLs that cover the name of the probe do not make an open cluster look closed', async t => {
  const bench = await ClientBench.start(t, { allowIfNoAcl: true, isBound: true })
  const prefixes = (['TOPIC', 'GROUP', 'TRANSACTIONAL_ID'] as const).map(type => on(type, 'lock', AclPattern.PREFIXED))
  const existing = [
    ...prefixes.map(pattern => allow(pattern, 'User:locksmith', ALL_OPERATIONS)),
    allow(on('CLUSTER', 'kafka-cluster'), 'User:link', ALL_OPERATIONS),
  ]
  await bench.node.controller.acls.createAcls(existing)
  const destination = await bench.open({ allowsIfNoAcl: undefined })
  const topicId = await createMirror(destination, 'orders')
  const may = (operation: 'READ' | 'WRITE'): boolean =>
    bench.authorizer.allows(
      bench.node.controller.image,
      { principal: 'User:app', host: '127.0.0.1' },
      { operation, resource: 'TOPIC', name: 'orders' },
    )
  deepEqual([may('READ'), may('WRITE')], [true, false])
  await release(destination, topicId)
  deepEqual(new Set(bench.acls()), new Set(existing))
})

test('an authorizer that cannot create ACLs needs the choice of mirrors without a fence', async t => {
  const bench = await ClientBench.start(t)
  await bench.node.controller.acls.createAcls([allow(topicPattern('*'), 'User:app', WRITE)])
  refuse(t, bench, 'createAcls')
  refuse(t, bench, 'deleteAcls')
  await rejects(createMirror(await bench.open(), 'orders'), /not supported.*lockstep\.client\.acl\.fence\.enable=false/)
  bench.sent.length = 0
  const destination = await bench.open({ hasAclFence: false, allowsIfNoAcl: undefined })
  const topicId = await createMirror(destination, 'orders')
  match(
    await previewOf(destination),
    /Clients can write to "orders", because lockstep\.client\.acl\.fence\.enable is false/,
  )
  await release(destination, topicId)
  ok(!bench.sent.includes(CreateAclsApi.key))
})

test('a refused DeleteAcls names the entries, and the release ends once the operator has deleted them', async t => {
  const bench = await ClientBench.start(t)
  await bench.node.controller.acls.createAcls([allow(topicPattern('*'), 'User:app', WRITE)])
  const destination = await bench.open()
  const topicId = await createMirror(destination, 'orders')
  const deleteByOtherMeans = refuse(t, bench, 'deleteAcls')
  await rejects(release(destination, topicId), /DENY WRITE for User:app on 'orders'.*by other means/)
  await deleteByOtherMeans(bench.acls().filter(({ resourceName }) => resourceName === 'orders'))
  await release(destination, topicId)
  ok(bench.allows('app', 'WRITE', 'orders'))
})

test("one mirror's refused DeleteAcls does not hold up the release of another", async t => {
  const { bench, destination } = await start(t)
  const ids = [await createMirror(destination, 'held'), await createMirror(destination, 'free')]
  const working = refuse(t, bench, 'deleteAcls')
  await working(bench.acls().filter(({ resourceName }) => resourceName === 'free'))
  const [held, free] = await Promise.allSettled(ids.map(id => release(destination, id)))
  equal(free?.status, 'fulfilled')
  match(held?.status === 'rejected' ? held.reason.message : '', /^(?!.*'free').*could not be removed.*'held'/)
})

test('nodes that have lost ALTER on the cluster report that no stop can finish', async t => {
  const { bench, destination, open } = await start(t)
  await createMirror(destination, 'orders')
  equal(releaseBlocker(destination), undefined)
  await bench.node.controller.acls.createAcls([allow(on('CLUSTER', 'kafka-cluster'), 'User:app', WRITE)])
  const successor = await open()
  match(releaseBlocker(successor) ?? '', /fence cannot be removed, because .* lacks ALTER on the cluster/)
  equal(successor.fence?.weakness('orders'), undefined)
})

test('a primary lacks only the permissions that its nodes would not grant themselves as the standby', async t => {
  const { destination, may } = await start(t)
  const topicId = await createMirror(destination, 'orders')
  await destination.createAcls([allow(on('GROUP', 'billing'), 'User:app', READ)])
  await release(destination, topicId)
  await withdraw(destination)
  ok(!may('link', 'READ', 'billing', 'GROUP'))
  deepEqual(await destination.missingPermissions?.({ topics: ['orders'], groupIds: ['billing'] }), [])
})

test('a primary that has never had a mirror finds out that it can grant itself a topic, but not a group', async t => {
  const { bench, destination, may } = await start(t)
  const ofOperator = [on('TOPIC', 'orders'), on('GROUP', 'billing')].map(pattern => allow(pattern, 'User:app', READ))
  await bench.node.controller.acls.createAcls(ofOperator)
  await destination.refreshAcls()
  ok(!may('link', 'READ', 'orders'))
  const missing = await destination.missingPermissions?.({ topics: ['orders'], groupIds: ['billing'] })
  match(String(missing), /^[^,]* lacks READ on the group billing[^,]*$/)
  deepEqual(new Set(bench.acls()), new Set(ofOperator))
})

const denyLink = (pattern: ReturnType<typeof on>, operation: number) => ({
  ...allow(pattern, 'User:link', operation),
  permissionType: AclPermission.DENY,
})

test('a primary cannot grant itself what a DENY forbids', async t => {
  const { bench, destination } = await start(t)
  const topicId = await createMirror(destination, 'orders')
  await destination.createAcls([allow(on('GROUP', 'billing'), 'User:app', READ)])
  await release(destination, topicId)
  await withdraw(destination)
  const denies = [denyLink(on('GROUP', 'billing'), READ), denyLink(on('TOPIC', 'orders'), AclOperation.DELETE)]
  await bench.node.controller.acls.createAcls(denies)
  await destination.refreshAcls()
  const missing = await destination.missingPermissions?.({ topics: ['orders'], groupIds: ['billing'] })
  deepEqual(
    missing?.map(text => /lacks ([^;]*);/.exec(text)?.[1]),
    ['DELETE on the topic orders', 'READ on the group billing'],
  )
})

test('a primary whose cluster refuses the probe repeats it after 10 minutes, and not with each check', async t => {
  let passedMs = 0
  const clock = { ...systemClock, monotonicMs: () => systemClock.monotonicMs() + passedMs }
  const { bench, destination } = await start(t, { clock })
  const { acls } = bench.node.controller
  await acls.createAcls([allow(on('TOPIC', 'orders'), 'User:app', READ)])
  await destination.refreshAcls()
  const refusal = { errorCode: ErrorCode.UNKNOWN_SERVER_ERROR, errorMessage: 'no' }
  const creations = t.mock.method(acls, 'createAcls', async (entries: readonly unknown[]) => entries.map(() => refusal))
  for (let checks = 0; checks < 3; checks++)
    match(String(await destination.missingPermissions?.({ topics: ['orders'], groupIds: [] })), /lacks READ/)
  equal(creations.mock.callCount(), 1)
  creations.mock.restore()
  passedMs = 11 * 60_000
  deepEqual(await destination.missingPermissions?.({ topics: ['orders'], groupIds: [] }), [])
})

test('a refused repeat of the probe does not erase the proof that the cluster allows everyone', async t => {
  let passedMs = 0
  const clock = { ...systemClock, monotonicMs: () => systemClock.monotonicMs() + passedMs }
  const { bench, destination } = await start(t, { clock })
  const denial = { ...allow(on('TOPIC', 'orders'), 'User:link', READ), permissionType: AclPermission.DENY }
  await bench.node.controller.acls.createAcls([denial])
  await destination.refreshAcls()
  const allowsEveryone = async () => {
    await destination.missingPermissions?.({ topics: ['orders'], groupIds: [] })
    const found = destination.acls()
    return found.kind === 'acls' && found.allowsIfNoAcl
  }
  equal(await allowsEveryone(), true)
  refuse(t, bench, 'createAcls')
  passedMs = 11 * 60_000
  equal(await allowsEveryone(), true)
})

test("a primary's permissions are unknown while no broker responds", async t => {
  const { destination } = await start(t, { allowsIfNoAcl: false })
  t.mock.method(BrokerPool.prototype, 'sendToAny', () => Promise.reject(new Error('timed out')))
  await rejects(async () => destination.missingPermissions?.({ topics: ['orders'], groupIds: [] }), /timed out/)
})
