/** The write block over the engine with a fake source: evidence that it binds, late and lost ACLs, and lifting it. */

import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import { textsOf } from '../../../core/vocabulary/warnings.ts'
import type { CutoverRequest } from '../../api/cutover-api.ts'
import { LinkConfigs } from '../../config/link-configs.ts'
import { batchAt, type EngineFixture, mirrorRequest } from '../../fakes/engine-fixture.ts'
import { mirroring } from '../../fakes/groups-fixture.ts'
import { type AclBinding, SourceError } from '../../ports/index.ts'
import { allowEveryone, denyWrites, markerOf } from '../../ports/write-block-acls.ts'
import { decodedCutover } from '../../state/records/cutover-record.ts'
import { checkBlockReach } from './block-reach.ts'

const TICK_MS = 250
const deny = denyWrites('orders')
const block = [markerOf(allowEveryone('orders')), markerOf(deny), allowEveryone('orders'), deny]
const blocking: CutoverRequest = { selection: { pattern: '.*' }, blockWrites: true, sourceAllowsEveryone: true }
const quick = { ...blocking, quietPeriodMs: 1000 }

const view = (fixture: EngineFixture) => fixture.engine.cutovers.describe('west')
const begin = (fixture: EngineFixture, request: CutoverRequest = quick) =>
  fixture.engine.cutovers.begin('west', request)
const unblock = (fixture: EngineFixture, topics?: string[], validateOnly = false) =>
  fixture.engine.cutovers.unblock('west', { topics, validateOnly })
const isDenied = (fixture: EngineFixture): boolean =>
  fixture.source.admin.acls.some(acl => acl.resourceName === 'orders' && acl.operation === deny.operation)

function write(fixture: EngineFixture, producerId?: bigint): void {
  const partition = fixture.source.topics.get('orders')?.partitions[0]
  partition?.append(batchAt(partition.highWatermark, 1))
  if (producerId !== undefined) fixture.source.admin.producers.set(producerId, fixture.clock.nowMs())
}

async function run(fixture: EngineFixture, seconds: number, each: (ms: number) => unknown = () => {}): Promise<void> {
  for (let ms = 0; ms < seconds * 1000; ms += TICK_MS) {
    each(ms)
    await fixture.mirrorAll(1)
    await fixture.clock.advance(TICK_MS)
  }
}

/** Begins a cutover with the default quiet period while `producers` run. */
async function cutOverUnder(producers: (fixture: EngineFixture, ms: number) => unknown): Promise<EngineFixture> {
  const fixture = await mirroring()
  await run(fixture, 26, ms => {
    producers(fixture, ms)
    if (ms === 8250) void begin(fixture, blocking)
  })
  return fixture
}

const steadily = (fixture: EngineFixture) => isDenied(fixture) || write(fixture, 1n)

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
      const fixture = await cutOverUnder((at, ms) => {
        if (hasCompany) steadily(at)
        if (ms % periodMs === 0) write(at, hasCompany ? 2n : undefined)
      })
      deepEqual([view(fixture).state, view(fixture).writeBlock], ['ROLLED_BACK', 'LIFTED'])
      match(view(fixture).rollbackReason ?? '', /bypassed the write block/)
    })

test('the state of a block follows the source after the cutover, also after a restart', async () => {
  const fixture = await cutOverUnder(steadily)
  const { admin } = fixture.source
  const { aclsByBroker } = admin
  const after = async (change: () => unknown) => {
    await change()
    await run(fixture, 11)
    return [view(fixture).writeBlock, view(fixture).blockedTopics]
  }
  const fail = () => Promise.reject(new SourceError('tcp', 'connection refused'))
  deepEqual(await after(() => Object.assign(admin, { aclsByBroker: fail })), ['UNKNOWN', ['orders']])
  deepEqual(await after(() => Object.assign(admin, { aclsByBroker })), ['CONFIRMED', ['orders']])
  deepEqual(await after(() => write(fixture)), ['BYPASSED', ['orders']])
  fixture.engine.cutovers.stop()
  await fixture.start()
  deepEqual(await after(() => admin.deleteAcls([deny])), ['MISSING', []])
  match(textsOf(view(fixture).warnings).join(), /has deleted the write block of these topics: orders/)
})

test('unblocking covers the last cutover by default, and an earlier one by name', async () => {
  const fixture = await mirroring()
  fixture.source.addTopic('payments', 1)
  await fixture.engine.createMirror('west', mirrorRequest('payments'))
  await fixture.mirrorAll()
  await rejects(unblock(fixture), /has had no cutover/)
  for (const name of ['orders', 'payments']) {
    await begin(fixture, { ...quick, selection: { names: [name] } })
    await rejects(unblock(fixture), /in progress/)
    await run(fixture, 3)
  }
  const lifted = { unblockedTopics: ['payments'], deniedTopics: [], blockedTopics: ['orders'] }
  deepEqual([await unblock(fixture, undefined, true), view(fixture).blockedTopics], [lifted, ['orders', 'payments']])
  deepEqual([await unblock(fixture), view(fixture).writeBlock, fixture.source.admin.acls], [lifted, 'LIFTED', block])
  await rejects(unblock(fixture, ['typo']), /typo/)
  // Neither the destination topic nor the markers are needed.
  fixture.cluster.deleteTopic('orders')
  await fixture.source.admin.deleteAcls(block.slice(0, 2))
  deepEqual([(await unblock(fixture, ['orders'])).unblockedTopics, fixture.source.admin.acls], [['orders'], []])
  deepEqual(await unblock(fixture, ['orders']), { unblockedTopics: [], deniedTopics: [], blockedTopics: [] })
})

test("another link's block is reported and never lifted, although it has the same markers", async () => {
  const fixture = await mirroring()
  fixture.source.acls = { kind: 'acls', acls: block }
  const refused = { unblockedTopics: [], deniedTopics: ['orders'] }
  deepEqual(await unblock(fixture, ['orders']), { ...refused, blockedTopics: [] })
  await begin(fixture)
  await fixture.engine.cutovers.abort('west')
  await run(fixture, 1)
  deepEqual(view(fixture).deniedTopics, ['orders'])
  deepEqual([await unblock(fixture), fixture.source.admin.acls], [{ ...refused, blockedTopics: ['orders'] }, block])
})

test('a record of an older version has the block that its state implies', () => {
  const topics = [{ mirrorTopic: 'orders', sourceTopic: 'orders', createsDeny: true, createsAllow: false }]
  const blocksIn = (state: string) =>
    decodedCutover({ state, topics, blocksWrites: true, blocks: null } as never).blocks
  deepEqual([blocksIn('COMPLETED'), blocksIn('ROLLED_BACK')], [[{ ...topics[0], isMissing: false }], []])
})

test("the operator's own DENY is neither lifted nor reported as lifted", async () => {
  const fixture = await mirroring()
  fixture.source.acls = { kind: 'acls', acls: [deny] }
  await begin(fixture)
  await fixture.engine.cutovers.abort('west')
  await run(fixture, 1)
  deepEqual([view(fixture).writeBlock, view(fixture).blockedTopics], ['UNCONFIRMED', ['orders']])
  match(textsOf(view(fixture).warnings).join(), /DENY that the cutover did not create: orders/)
  deepEqual([(await unblock(fixture)).deniedTopics, fixture.source.admin.acls], [['orders'], [deny]])
})

// The second cutover took the first one's DENY for the operator's, and its abort claimed to have lifted it.
test('an abort lifts the block that a topic has kept from before it was mirrored again', async () => {
  const fixture = await mirroring()
  await begin(fixture)
  await run(fixture, 3)
  fixture.cluster.deleteTopic('orders')
  await run(fixture, 1)
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  await run(fixture, 1)
  await begin(fixture)
  await fixture.engine.cutovers.abort('west')
  await run(fixture, 1)
  deepEqual([view(fixture).writeBlock, view(fixture).blockedTopics, fixture.source.admin.acls], ['LIFTED', [], []])
})

/** Holds back the request that creates the DENY. The returned function lets it take effect. */
function delayDeny(fixture: EngineFixture, response: 'late' | 'lost'): () => Promise<void> {
  const { admin } = fixture.source
  const createAcls = admin.createAcls.bind(admin)
  const responded = Promise.withResolvers<void>()
  admin.createAcls = acls => {
    if (acls[0]?.resourceName !== 'orders' || acls[0].operation !== deny.operation) return createAcls(acls)
    return response === 'late' ? responded.promise : Promise.reject(new SourceError('timeout', 'no response'))
  }
  return () => createAcls([deny]).then(responded.resolve)
}

for (const [response, state] of [
  ['late', 'ROLLING_BACK'],
  ['lost', 'ROLLED_BACK'],
] as const)
  test(`a DENY whose response is ${response} does not outlast the rollback`, async () => {
    const fixture = await mirroring()
    const land = delayDeny(fixture, response)
    await begin(fixture, { ...quick, timeoutMs: 2000 })
    await run(fixture, 3)
    equal(view(fixture).state, state)
    await land()
    await run(fixture, 6)
    deepEqual([view(fixture).state, fixture.source.admin.acls], ['ROLLED_BACK', []])
  })

for (const arrival of ['before', 'after'] as const)
  test(`a late DENY that arrives ${arrival} the next cutover does not outlast its rollback`, async () => {
    const fixture = await mirroring()
    const { admin } = fixture.source
    const { createAcls } = admin
    const land = delayDeny(fixture, 'lost')
    await begin(fixture, { ...quick, timeoutMs: 2000 })
    await run(fixture, 3)
    Object.assign(admin, { createAcls, unreplicated: 2 })
    if (arrival === 'before') await land()
    await begin(fixture, { ...quick, quietPeriodMs: 100, timeoutMs: 500 })
    await run(fixture, 1)
    equal(view(fixture).state, 'ROLLED_BACK')
    if (arrival === 'after') await land()
    await run(fixture, 6)
    deepEqual(admin.acls, [])
  })

test('a late DENY does not outlast a rollback by the next coordinator, after a retry has set the block', async () => {
  const fixture = await mirroring()
  const { admin } = fixture.source
  const { createAcls } = admin
  const land = delayDeny(fixture, 'lost')
  await begin(fixture, { ...quick, timeoutMs: 5000 })
  await run(fixture, 1)
  Object.assign(admin, { createAcls, unreplicated: 2 })
  await run(fixture, 1)
  equal(view(fixture).state, 'DRAINING')
  await fixture.start()
  await run(fixture, 4)
  await land()
  await run(fixture, 6)
  deepEqual([view(fixture).state, admin.acls], ['ROLLED_BACK', []])
})

/** The first request of each kind times out. The returned function lets them all take effect. */
function delayFirstRequests(fixture: EngineFixture, kinds: readonly AclBinding[]): () => Promise<void> {
  const { admin } = fixture.source
  const createAcls = admin.createAcls.bind(admin)
  const delayed = new Map<AclBinding, readonly AclBinding[]>()
  admin.createAcls = acls => {
    const kind = kinds.find(kind => acls.some(acl => isDeepStrictEqual(acl, kind)))
    if (!kind || delayed.has(kind)) return createAcls(acls)
    delayed.set(kind, acls)
    return Promise.reject(new SourceError('timeout', 'no response'))
  }
  return () => createAcls([...delayed.values()].flat())
}

async function rollBackOnce(fixture: EngineFixture, timeoutMs: number): Promise<void> {
  fixture.source.admin.unreplicated = 2
  await begin(fixture, { ...quick, quietPeriodMs: 100, timeoutMs })
  await run(fixture, timeoutMs / 1000 + 1)
  deepEqual([view(fixture).state, fixture.source.admin.acls], ['ROLLED_BACK', []])
}

test('a DENY that arrives after the rollback together with its marker is lifted', async () => {
  const fixture = await mirroring()
  const land = delayFirstRequests(fixture, [markerOf(deny), deny])
  await rollBackOnce(fixture, 4000)
  await land()
  ok(isDenied(fixture))
  await run(fixture, 6)
  deepEqual(fixture.source.admin.acls, [])
})

test("a late DENY is lifted although the next cutover's marker is late too", async () => {
  const fixture = await mirroring()
  const landDeny = delayFirstRequests(fixture, [deny])
  await rollBackOnce(fixture, 3000)
  const landMarker = delayFirstRequests(fixture, [markerOf(deny)])
  await rollBackOnce(fixture, 3000)
  await Promise.all([landMarker(), landDeny()])
  await run(fixture, 6)
  deepEqual(fixture.source.admin.acls, [])
})

test('a DENY that arrives while the receipt of another late request is deleted goes with that receipt', async () => {
  const fixture = await mirroring()
  const { admin } = fixture.source
  const [landMarker, landAllow, landDeny] = [markerOf(deny), allowEveryone('orders'), deny].map(kind =>
    delayFirstRequests(fixture, [kind]),
  )
  await rollBackOnce(fixture, 5000)
  const deleteAcls = admin.deleteAcls.bind(admin)
  admin.deleteAcls = async acls => {
    if (acls.length > 0) {
      admin.deleteAcls = deleteAcls
      await landDeny?.()
    }
    await deleteAcls(acls)
  }
  await landAllow?.()
  for (let second = 0; second < 6 && admin.deleteAcls !== deleteAcls; second++) await run(fixture, 1)
  await landMarker?.()
  await run(fixture, 11)
  deepEqual([admin.deleteAcls === deleteAcls, isDenied(fixture)], [true, false])
})

for (const [next, isNextInDoubt, drainMs] of [
  ['is short', false, 0],
  ['is in doubt too', true, 0],
  ['outlasts the time in which the ALLOW can arrive', false, 400_000],
] as const)
  test(`a late ALLOW is lifted and never synced, if the next cutover needs none and ${next}`, async () => {
    const fixture = await mirroring({
      'acl.sync.enable': 'true',
      'acl.sync.scope': 'ALL',
      'acl.filters': JSON.stringify({ aclFilters: [{ resourceFilter: { resourceType: 'topic' } }] }),
    })
    const land = delayFirstRequests(fixture, [allowEveryone('orders')])
    await rollBackOnce(fixture, 3000)
    const alice = { ...allowEveryone('orders'), principal: 'User:alice' }
    await fixture.source.admin.createAcls([alice])
    if (isNextInDoubt) delayFirstRequests(fixture, [deny])
    await begin(fixture, { ...quick, timeoutMs: 600_000 })
    await run(fixture, 3)
    await land()
    await run(fixture, 6)
    await fixture.clock.advance(drainMs)
    fixture.source.admin.unreplicated = 0
    await run(fixture, 11)
    equal(view(fixture).state, 'COMPLETED')
    deepEqual(fixture.cluster.acls, { kind: 'acls', acls: [alice] })
    deepEqual(new Set(fixture.source.admin.acls), new Set([alice, markerOf(deny), deny]))
  })

test("another link's block stays, although this link's requests may still arrive", async () => {
  const fixture = await mirroring()
  delayFirstRequests(fixture, [markerOf(deny), deny])
  await rollBackOnce(fixture, 4000)
  await fixture.source.admin.createAcls(block)
  await run(fixture, 11)
  deepEqual(fixture.source.admin.acls, block)
})

test('a DENY that the operator creates after an orderly rollback stays', async () => {
  const fixture = await mirroring()
  fixture.source.admin.unreplicated = 2
  await begin(fixture, { ...quick, quietPeriodMs: 100, timeoutMs: 500 })
  await run(fixture, 1)
  await fixture.source.admin.createAcls([deny])
  await run(fixture, 11)
  deepEqual(fixture.source.admin.acls, [deny])
})

for (const [step, silence] of [
  ['DRAINING', 'silence'],
  ['PROMOTING', 'configSilence'],
] as const)
  test(`a source that is silent in ${step} does not delay the rollback, and its late response promotes nothing [rollback: standalone, joined, client]`, async () => {
    const fixture = await mirroring()
    await begin(fixture, { ...quick, timeoutMs: 3000 })
    const response = Promise.withResolvers<void>()
    fixture.source[silence] = response.promise
    await run(fixture, 3.25)
    deepEqual([view(fixture).state, fixture.source.admin.acls], ['ROLLED_BACK', []])
    match(view(fixture).rollbackReason ?? '', new RegExp(`timed out in ${step}`))
    response.resolve()
    await run(fixture, 3)
    equal(fixture.engine.describeMirror('west', 'orders').status, 'ACTIVE')
  })

test('a promote whose check the source delays past the rollback stops nothing', async () => {
  const fixture = await mirroring()
  const response = Promise.withResolvers<void>()
  const alterMirrors = fixture.engine.alterMirrors.bind(fixture.engine)
  fixture.engine.alterMirrors = async (link, action, options) => {
    const rows = await alterMirrors(link, action, options)
    if (isDenied(fixture)) fixture.source.silence = response.promise
    return rows
  }
  await begin(fixture, { ...quick, timeoutMs: 3000 })
  await run(fixture, 3.25)
  match(view(fixture).rollbackReason ?? '', /timed out in PROMOTING/)
  response.resolve()
  await run(fixture, 3)
  deepEqual([fixture.engine.describeMirror('west', 'orders').status, fixture.source.admin.acls], ['ACTIVE', []])
})

test('the readiness report warns of producers that the block would not bind, and of acks=0', async () => {
  const fixture = await mirroring()
  const findings = async (operation: number): Promise<string[]> => {
    fixture.source.acls = { kind: 'acls', acls: [{ ...allowEveryone('orders'), principal: 'User:app', operation }] }
    await run(fixture, 3, () => write(fixture))
    const { checks } = await fixture.engine.cutovers.check('west', blocking)
    return checks.at(-1)?.findings.map(({ status, message }) => `${status} ${message}`) ?? []
  }
  const [READ, WRITE] = [3, 4]
  match((await findings(READ)).join(), /^WARNING The topic receives writes that no ACL allows/)
  match((await findings(WRITE)).join(), /^INFO A producer with acks=0/)
  const link = { mirrors: [], configs: new LinkConfigs(new Map([['sasl.mechanism', 'AWS_MSK_IAM']])) }
  const [first] = checkBlockReach(link, { atSource: fixture.source.acls, preview: [] }, blocking)
  match(`${first?.status} ${first?.message}`, /^WARNING The source uses IAM/)
})

for (const [name, periodMs, producerId, expected] of [
  ['that an unbound producer writes rarely keeps the long quiet period', 8000, undefined, ['ROLLED_BACK', 10_000]],
  ['that a steady producer writes rarely allows the short quiet period', 8000, 1n, ['COMPLETED', 1000]],
  ['that is idle allows the short quiet period', undefined, undefined, ['COMPLETED', 1000]],
] as const)
  test(`a second topic ${name}`, async () => {
    const fixture = await mirroring()
    fixture.source.addTopic('payments', 1)
    await fixture.engine.createMirror('west', mirrorRequest('payments'))
    const partition = fixture.source.topics.get('payments')?.partitions[0]
    if (producerId === undefined) fixture.source.admin.topicOfProducer.set(1n, 'orders')
    await run(fixture, 26, ms => {
      steadily(fixture)
      const isBound = producerId !== undefined && isDenied(fixture)
      if (periodMs && ms % periodMs === 0 && !isBound) partition?.append(batchAt(partition.highWatermark, 1))
      if (ms === 8250) void begin(fixture, blocking)
    })
    deepEqual([view(fixture).state, view(fixture).quietPeriodMs], expected)
  })

test('a quiet period that cannot elapse is predicted before any producer is blocked', async () => {
  const fixture = await mirroring()
  await run(fixture, 65)
  for (const request of [blocking, { selection: blocking.selection }])
    await rejects(begin(fixture, { ...request, timeoutMs: 8000 }), /not ready.*quiet period of 10 s cannot elapse/)
  write(fixture)
  await run(fixture, 3)
  const request = { ...blocking, timeoutMs: 10_000 }
  await rejects(begin(fixture, { ...request, strict: true }), /not ready/)
  await begin(fixture, request)
  await run(fixture, 4, () => equal(isDenied(fixture), false))
  deepEqual([view(fixture).state, view(fixture).writesEndedMs, fixture.source.admin.acls], ['ROLLED_BACK', -1, []])
  match(view(fixture).rollbackReason ?? '', /no producer was blocked/)
})

test('a block on a topic that is mirrored again shows in health, the metric and the dry run', async () => {
  const fixture = await mirroring()
  const { selection } = blocking
  const link = () => fixture.engine.describeLink('west')
  await begin(fixture)
  await run(fixture, 3)
  fixture.cluster.deleteTopic('orders')
  await run(fixture, 1)
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  await run(fixture, 6)
  deepEqual([link().health.level, link().health.reasons[0]?.code], ['UNHEALTHY', 'SOURCE_WRITE_BLOCKED'])
  ok((link().cutover?.blockedMs ?? 0) >= 5000)
  await rejects(
    begin(fixture, { selection, blockWrites: false }),
    /not ready.*Neither cluster accepts writes to orders.*--unblock/,
  )
  match(textsOf(view(fixture).warnings).join(), /^Neither cluster/)
  await unblock(fixture)
  deepEqual([link().health.level, link().cutover?.blockedMs], ['HEALTHY', 0])
})

// The checks saw an ACL on the topic. The plan read the ACLs again, and took the missing flag for false.
test('a DENY is never the first ACL of a topic whose default access is unknown', async () => {
  const fixture = await mirroring()
  const request = { selection: quick.selection, blockWrites: true }
  let reads = 0
  let readsWithAcl = Infinity
  Object.defineProperty(fixture.source, 'acls', {
    get: () => ({ kind: 'acls', acls: reads++ < readsWithAcl ? [allowEveryone('orders')] : [] }),
    set: () => {},
  })
  await fixture.engine.cutovers.check('west', request)
  readsWithAcl = 2 * reads
  await rejects(begin(fixture, request), /would be the first ACL on orders/)
  equal(isDenied(fixture), false)
})
