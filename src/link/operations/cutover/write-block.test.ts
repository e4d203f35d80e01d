/** The write block over the engine with a fake source: evidence that it binds, late and lost ACLs, and lifting it. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import type { CutoverRequest } from '../../api/cutover-api.ts'
import { LinkConfigs } from '../../config/link-configs.ts'
import { batchAt, type EngineWorld, mirrorRequest } from '../../fakes/engine-world.ts'
import { mirroring } from '../../fakes/groups-world.ts'
import { SourceError } from '../../ports/index.ts'
import { decodedCutover } from '../../state/records/cutover-record.ts'
import { allowEveryone, denyWrites, markerOf } from '../../tasks/acls/write-block-acls.ts'
import { checkBlockReach } from './block-reach.ts'

const TICK_MS = 250
const deny = denyWrites('orders')
const block = [markerOf(allowEveryone('orders')), markerOf(deny), allowEveryone('orders'), deny]
const blocking: CutoverRequest = { selection: { pattern: '.*' }, blockWrites: true, sourceAllowsEveryone: true }
const quick = { ...blocking, quietPeriodMs: 1000 }

const view = (world: EngineWorld) => world.engine.cutovers.describe('west')
const begin = (world: EngineWorld, request: CutoverRequest = quick) => world.engine.cutovers.begin('west', request)
const unblock = (world: EngineWorld, topics?: string[], validateOnly = false) =>
  world.engine.cutovers.unblock('west', { topics, validateOnly })
const isDenied = (world: EngineWorld): boolean =>
  world.source.admin.acls.some(acl => acl.resourceName === 'orders' && acl.operation === deny.operation)

function write(world: EngineWorld, producerId?: bigint): void {
  const partition = world.source.topics.get('orders')?.partitions[0]
  partition?.append(batchAt(partition.highWatermark, 1))
  if (producerId !== undefined) world.source.admin.producers.set(producerId, world.clock.nowMs())
}

async function run(world: EngineWorld, seconds: number, each: (ms: number) => unknown = () => {}): Promise<void> {
  for (let ms = 0; ms < seconds * 1000; ms += TICK_MS) {
    each(ms)
    await world.mirrorAll(1)
    await world.clock.advance(TICK_MS)
  }
}

/** Begins a cutover with the default quiet period while `producers` run. */
async function cutOverUnder(producers: (world: EngineWorld, ms: number) => unknown): Promise<EngineWorld> {
  const world = await mirroring()
  await run(world, 26, ms => {
    producers(world, ms)
    if (ms === 8250) void begin(world, blocking)
  })
  return world
}

const steadily = (world: EngineWorld) => isDenied(world) || write(world, 1n)

test('steady producers that stop with the block confirm it, and shorten the quiet period', async () => {
  const { state, writeBlock, quietPeriodMs, writableMs, writesEndedMs } = view(await cutOverUnder(steadily))
  deepEqual([state, writeBlock, quietPeriodMs], ['COMPLETED', 'CONFIRMED', 1000])
  ok(writableMs - writesEndedMs < 1500)
})

test('without producers, nothing confirms a block', async () => {
  const { state, writeBlock, quietPeriodMs } = view(await cutOverUnder(() => {}))
  deepEqual([state, writeBlock, quietPeriodMs], ['COMPLETED', 'UNCONFIRMED', 10_000])
})

// The quiet period used to be 1 s behind any block, so such a producer's next record was stranded.
for (const periodMs of [1250, 2000, 4000, 8000])
  for (const hasCompany of [false, true])
    test(`an unbound producer that writes every ${periodMs} ms ${hasCompany ? 'beside a steady one' : 'alone'} causes a rollback`, async () => {
      const world = await cutOverUnder((at, ms) => {
        if (hasCompany) steadily(at)
        if (ms % periodMs === 0) write(at, hasCompany ? 2n : undefined)
      })
      deepEqual([view(world).state, view(world).writeBlock], ['ROLLED_BACK', 'LIFTED'])
      match(view(world).rollbackReason ?? '', /bypassed the write block/)
    })

test('the state of a block follows the source after the cutover, also after a restart', async () => {
  const world = await cutOverUnder(steadily)
  const { admin } = world.source
  const { aclsByBroker } = admin
  const after = async (change: () => unknown) => {
    await change()
    await run(world, 11)
    return [view(world).writeBlock, view(world).blockedTopics]
  }
  const fail = () => Promise.reject(new SourceError('tcp', 'connection refused'))
  deepEqual(await after(() => Object.assign(admin, { aclsByBroker: fail })), ['UNKNOWN', ['orders']])
  deepEqual(await after(() => Object.assign(admin, { aclsByBroker })), ['CONFIRMED', ['orders']])
  deepEqual(await after(() => write(world)), ['BYPASSED', ['orders']])
  world.engine.cutovers.stop()
  await world.start()
  deepEqual(await after(() => admin.deleteAcls([deny])), ['MISSING', []])
  match(view(world).warnings.join(), /has deleted the write block of these topics: orders/)
})

test('unblocking covers the last cutover by default, and an earlier one by name', async () => {
  const world = await mirroring()
  world.source.addTopic('payments', 1)
  await world.engine.createMirror('west', mirrorRequest('payments'))
  await world.mirrorAll()
  await rejects(unblock(world), /has had no cutover/)
  for (const name of ['orders', 'payments']) {
    await begin(world, { ...quick, selection: { names: [name] } })
    await rejects(unblock(world), /in progress/)
    await run(world, 3)
  }
  const lifted = { unblockedTopics: ['payments'], deniedTopics: [], blockedTopics: ['orders'] }
  deepEqual([await unblock(world, undefined, true), view(world).blockedTopics], [lifted, ['orders', 'payments']])
  deepEqual([await unblock(world), view(world).writeBlock, world.source.admin.acls], [lifted, 'LIFTED', block])
  await rejects(unblock(world, ['typo']), /typo/)
  // Neither the destination topic nor the markers are needed.
  world.cluster.deleteTopic('orders')
  await world.source.admin.deleteAcls(block.slice(0, 2))
  deepEqual([(await unblock(world, ['orders'])).unblockedTopics, world.source.admin.acls], [['orders'], []])
  deepEqual(await unblock(world, ['orders']), { unblockedTopics: [], deniedTopics: [], blockedTopics: [] })
})

test("another link's block is reported and never lifted, although it has the same markers", async () => {
  const world = await mirroring()
  world.source.acls = { kind: 'acls', acls: block }
  const refused = { unblockedTopics: [], deniedTopics: ['orders'] }
  deepEqual(await unblock(world, ['orders']), { ...refused, blockedTopics: [] })
  await begin(world)
  await world.engine.cutovers.abort('west')
  await run(world, 1)
  deepEqual(view(world).deniedTopics, ['orders'])
  deepEqual([await unblock(world), world.source.admin.acls], [{ ...refused, blockedTopics: ['orders'] }, block])
})

test('a record of an older version has the block that its state implies', () => {
  const topics = [{ mirrorTopic: 'orders', sourceTopic: 'orders', createsDeny: true, createsAllow: false }]
  const blocksIn = (state: string) =>
    decodedCutover({ state, topics, blocksWrites: true, blocks: null } as never).blocks
  deepEqual([blocksIn('COMPLETED'), blocksIn('ROLLED_BACK')], [[{ ...topics[0], isMissing: false }], []])
})

test("the operator's own DENY is neither lifted nor reported as lifted", async () => {
  const world = await mirroring()
  world.source.acls = { kind: 'acls', acls: [deny] }
  await begin(world)
  await world.engine.cutovers.abort('west')
  await run(world, 1)
  deepEqual([view(world).writeBlock, view(world).blockedTopics], ['UNCONFIRMED', ['orders']])
  match(view(world).warnings.join(), /DENY that the cutover did not create: orders/)
  deepEqual([(await unblock(world)).deniedTopics, world.source.admin.acls], [['orders'], [deny]])
})

// The second cutover took the first one's DENY for the operator's, and its abort claimed to have lifted it.
test('an abort lifts the block that a topic has kept from before it was mirrored again', async () => {
  const world = await mirroring()
  await begin(world)
  await run(world, 3)
  world.cluster.deleteTopic('orders')
  await run(world, 1)
  await world.engine.createMirror('west', mirrorRequest('orders'))
  await run(world, 1)
  await begin(world)
  await world.engine.cutovers.abort('west')
  await run(world, 1)
  deepEqual([view(world).writeBlock, view(world).blockedTopics, world.source.admin.acls], ['LIFTED', [], []])
})

/** Holds back the request that creates the DENY. The returned function lets it take effect. */
function delayDeny(world: EngineWorld, response: 'late' | 'lost'): () => Promise<void> {
  const { admin } = world.source
  const createAcls = admin.createAcls.bind(admin)
  const answered = Promise.withResolvers<void>()
  admin.createAcls = acls => {
    if (acls[0]?.resourceName !== 'orders' || acls[0].operation !== deny.operation) return createAcls(acls)
    return response === 'late' ? answered.promise : Promise.reject(new SourceError('timeout', 'no response'))
  }
  return () => createAcls([deny]).then(answered.resolve)
}

for (const [response, state] of [
  ['late', 'ROLLING_BACK'],
  ['lost', 'ROLLED_BACK'],
] as const)
  test(`a DENY whose response is ${response} does not outlast the rollback`, async () => {
    const world = await mirroring()
    const land = delayDeny(world, response)
    await begin(world, { ...quick, timeoutMs: 2000 })
    await run(world, 3)
    equal(view(world).state, state)
    await land()
    await run(world, 6)
    deepEqual([view(world).state, world.source.admin.acls], ['ROLLED_BACK', []])
  })

test('a DENY that the operator creates after an orderly rollback stays', async () => {
  const world = await mirroring()
  world.source.admin.unreplicated = 2
  await begin(world, { ...quick, quietPeriodMs: 100, timeoutMs: 500 })
  await run(world, 1)
  await world.source.admin.createAcls([deny])
  await run(world, 11)
  deepEqual(world.source.admin.acls, [deny])
})

for (const [step, silence] of [
  ['DRAINING', 'silence'],
  ['PROMOTING', 'configSilence'],
] as const)
  test(`a source that is silent in ${step} does not delay the rollback, and its late response promotes nothing`, async () => {
    const world = await mirroring()
    await begin(world, { ...quick, timeoutMs: 3000 })
    const response = Promise.withResolvers<void>()
    world.source[silence] = response.promise
    await run(world, 3.25)
    deepEqual([view(world).state, world.source.admin.acls], ['ROLLED_BACK', []])
    match(view(world).rollbackReason ?? '', new RegExp(`timed out in ${step}`))
    response.resolve()
    await run(world, 3)
    equal(world.engine.describeMirror('west', 'orders').status, 'ACTIVE')
  })

test('a promote request that the source delays past the rollback is not accepted', async () => {
  const world = await mirroring()
  const response = Promise.withResolvers<void>()
  const alterMirrors = world.engine.alterMirrors.bind(world.engine)
  world.engine.alterMirrors = (link, action, options) => {
    if (!options.validateOnly) world.source.silence = response.promise
    return alterMirrors(link, action, options)
  }
  await begin(world, { ...quick, timeoutMs: 3000 })
  await run(world, 3.25)
  match(view(world).rollbackReason ?? '', /timed out in PROMOTING/)
  response.resolve()
  await run(world, 3)
  deepEqual([world.engine.describeMirror('west', 'orders').status, world.source.admin.acls], ['ACTIVE', []])
})

test('the readiness report warns of producers that the block would not bind, and of acks=0', async () => {
  const world = await mirroring()
  const findings = async (operation: number): Promise<string[]> => {
    world.source.acls = { kind: 'acls', acls: [{ ...allowEveryone('orders'), principal: 'User:app', operation }] }
    await run(world, 3, () => write(world))
    const { checks } = await world.engine.cutovers.check('west', blocking)
    return checks.at(-1)?.findings.map(({ status, message }) => `${status} ${message}`) ?? []
  }
  const [READ, WRITE] = [3, 4]
  match((await findings(READ)).join(), /^WARNING The topic receives writes that no ACL allows/)
  match((await findings(WRITE)).join(), /^INFO A producer with acks=0/)
  const link = { mirrors: [], configs: new LinkConfigs(new Map([['sasl.mechanism', 'AWS_MSK_IAM']])) }
  const [first] = checkBlockReach(link, { atSource: world.source.acls, preview: [] }, blocking)
  match(`${first?.status} ${first?.message}`, /^WARNING The source uses IAM/)
})

for (const [name, periodMs, producerId, expected] of [
  ['that an unbound producer writes rarely keeps the long quiet period', 8000, undefined, ['ROLLED_BACK', 10_000]],
  ['that a steady producer writes rarely allows the short quiet period', 8000, 1n, ['COMPLETED', 1000]],
  ['that is idle allows the short quiet period', undefined, undefined, ['COMPLETED', 1000]],
] as const)
  test(`a second topic ${name}`, async () => {
    const world = await mirroring()
    world.source.addTopic('payments', 1)
    await world.engine.createMirror('west', mirrorRequest('payments'))
    const partition = world.source.topics.get('payments')?.partitions[0]
    if (producerId === undefined) world.source.admin.topicOfProducer.set(1n, 'orders')
    await run(world, 26, ms => {
      steadily(world)
      const isBound = producerId !== undefined && isDenied(world)
      if (periodMs && ms % periodMs === 0 && !isBound) partition?.append(batchAt(partition.highWatermark, 1))
      if (ms === 8250) void begin(world, blocking)
    })
    deepEqual([view(world).state, view(world).quietPeriodMs], expected)
  })

test('a quiet period that cannot elapse is predicted before any producer is blocked', async () => {
  const world = await mirroring()
  await run(world, 65)
  for (const request of [blocking, { selection: blocking.selection }])
    await rejects(begin(world, { ...request, timeoutMs: 8000 }), /not ready.*quiet period of 10000 ms cannot elapse/)
  write(world)
  await run(world, 3)
  const request = { ...blocking, timeoutMs: 10_000 }
  await rejects(begin(world, { ...request, strict: true }), /not ready/)
  await begin(world, request)
  await run(world, 4, () => equal(isDenied(world), false))
  deepEqual([view(world).state, view(world).writesEndedMs, world.source.admin.acls], ['ROLLED_BACK', -1, []])
  match(view(world).rollbackReason ?? '', /no producer was blocked/)
})

test('a block on a topic that is mirrored again shows in health, the metric and the dry run', async () => {
  const world = await mirroring()
  const { selection } = blocking
  const link = () => world.engine.describeLink('west')
  await begin(world)
  await run(world, 3)
  world.cluster.deleteTopic('orders')
  await run(world, 1)
  await world.engine.createMirror('west', mirrorRequest('orders'))
  await run(world, 6)
  deepEqual([link().health.level, link().health.reasons[0]?.code], ['UNHEALTHY', 'SOURCE_WRITE_BLOCKED'])
  ok((link().cutover?.blockedMs ?? 0) >= 5000)
  await rejects(begin(world, { selection }), /not ready.*Neither cluster accepts writes to orders.*--unblock/)
  match(view(world).warnings.join(), /^Neither cluster/)
  await unblock(world)
  deepEqual([link().health.level, link().cutover?.blockedMs], ['HEALTHY', 0])
})
