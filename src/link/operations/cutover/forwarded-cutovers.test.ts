/** Cutovers, promotes and rollbacks of a link that forwards: when requests are held, and what is waited for. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { forwardedProducerId } from '../../../kafka/protocol/batches/forwarded-producer-id.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { CutoverRequest } from '../../api/cutover-api.ts'
import { FORWARDING_KEY } from '../../config/forwarding-configs.ts'
import { batchAt } from '../../fakes/engine-fixture.ts'
import { commitAtSource, mirroring, syncing } from '../../fakes/groups-fixture.ts'

const plain = { selection: { pattern: '.*' } }
const blocking: CutoverRequest = { ...plain, blockWrites: true, sourceAllowsEveryone: true }

/** Nothing has reached the source directly for longer than the default quiet period. */
async function setUp() {
  const fixture = await mirroring({ ...syncing, [FORWARDING_KEY]: 'true' })
  const { engine, source, cluster, clock } = fixture
  const topicId = cluster.topicNamed('orders')?.topicId ?? ''
  const partition = source.topics.get('orders')?.partitions[0]
  ok(partition)
  const write = (producerId = 3n) => partition.append(batchAt(partition.highWatermark, 1, { producerId }))
  const isHeld = () => engine.forwarding.route(topicId)?.kind === 'held'
  const forward = () => write(forwardedProducerId(topicId, 3n))
  const view = () => engine.cutovers.describe('west')
  /** A forwarded producer writes whenever it can. Returns for how many milliseconds it was held. */
  const run = async (seconds: number, each: () => unknown = () => {}) => {
    let heldMs = 0
    for (let tick = 0; tick < seconds * 4; tick++) {
      each()
      if (isHeld()) heldMs += 250
      else if (engine.forwarding.route(topicId)) forward()
      await fixture.mirrorAll(1)
      await clock.advance(250)
    }
    return heldMs
  }
  await run(12)
  return { fixture, engine, write, forward, isHeld, view, run }
}

for (const request of [plain, blocking])
  test(`a cutover ${request === plain ? 'without' : 'with'} a block skips the quiet period`, async () => {
    const { engine, view, run } = await setUp()
    await engine.cutovers.begin('west', { ...request, timeoutMs: 5000 })
    ok((await run(2)) <= 1000)
    const { state, strandedRecords, writeBlock } = view()
    deepEqual([state, strandedRecords, writeBlock], ['COMPLETED', 0, request === plain ? 'NONE' : 'UNCONFIRMED'])
  })

test('the readiness report names direct producers, and does not take forwarded ones for them', async () => {
  const { engine, run, write } = await setUp()
  const findings = async () => {
    const [{ checks }] = await Promise.all([engine.cutovers.check('west', plain), run(1)])
    return checks
      .filter(({ name }) => name === 'producers' || name === 'forwarding')
      .map(({ name, status }) => `${name} ${status}`)
  }
  await run(1, write)
  deepEqual(await findings(), ['producers INFO', 'forwarding WARNING'])
  await run(66)
  deepEqual(await findings(), ['producers PASSED', 'forwarding INFO'])
})

test('the readiness report names the topics that only the destination has', async () => {
  const { fixture, engine, run } = await setUp()
  const topicFilters = [{ name: 'db.', patternType: 'PREFIXED', filterType: 'INCLUDE' }]
  const changes = Object.entries({ enable: 'true', filters: JSON.stringify({ topicFilters }) }).map(([key, value]) => ({
    name: `auto.create.mirror.topics.${key}`,
    operation: 'SET' as const,
    value,
  }))
  await engine.alterLinkConfigs('west', changes, { validateOnly: false })
  for (const topic of ['db.new-table', 'unrelated', '__consumer_offsets']) fixture.cluster.addTopic(topic, 1)
  const [{ checks }] = await Promise.all([engine.cutovers.check('west', plain), run(12)])
  deepEqual(
    checks
      .flatMap(({ findings }) => findings)
      .flatMap(({ status, subject, message }) =>
        /only at the destination/.test(message) ? `${status} ${subject}` : [],
      ),
    ['WARNING db.new-table', 'INFO unrelated'],
  )
})

test('without a block, forwarded producers are not held while others still write directly', async () => {
  const { engine, view, run, write } = await setUp()
  await run(1, write)
  await engine.cutovers.begin('west', plain)
  equal((await run(2, write)) + (await run(9)), 0)
  match(view().waitingFor ?? '', /"orders" may have received direct writes/)
  ok((await run(4)) <= 1000)
  equal(view().state, 'COMPLETED')
})

test('a recent direct write or commit keeps the quiet period, and a rollback releases the producers', async () => {
  for (const client of ['producer', 'group']) {
    const { fixture, engine, view, run, write, isHeld } = await setUp()
    if (client === 'producer') await run(1, write)
    await engine.cutovers.begin('west', blocking)
    let offset = 0
    const commit = () => client === 'group' && commitAtSource(fixture, 'billing', { 'orders/0': ++offset })
    // The first commit falls between the drain's two observations.
    fixture.source.afterListOffsets = commit
    await fixture.settle()
    await run(3, commit)
    deepEqual([view().state, isHeld()], ['DRAINING', true], client)
    await engine.cutovers.abort('west')
    await run(1)
    deepEqual([view().state, isHeld(), fixture.source.admin.acls], ['ROLLED_BACK', false, []], client)
  }
})

type Fixture = Awaited<ReturnType<typeof setUp>>['fixture']

/** Each begins a blocker, and returns the function that ends it. */
const blockers = {
  'an open transaction': ({ source }: Fixture) => {
    const partition = source.topics.get('orders')?.partitions[1]
    ok(partition)
    partition.openSince = 0
    return () => (partition.openSince = undefined)
  },
  'an unreadable group': (fixture: Fixture) => {
    commitAtSource(fixture, 'billing', { 'orders/0': 1 })
    fixture.source.offlineGroups.add('billing')
    return () => fixture.source.offlineGroups.clear()
  },
  lag: ({ source }: Fixture) => {
    const { deliver } = source
    source.deliver = async () => {}
    source.topics.get('orders')?.partitions[1]?.append(batchAt(4, 1))
    return () => (source.deliver = deliver)
  },
}

for (const request of [plain, blocking]) {
  const cutover = `a cutover ${request === plain ? 'without' : 'with'} a block`

  test(`${cutover} holds no producer while it waits for an open transaction`, async () => {
    const { fixture, engine, view, run } = await setUp()
    const begun = engine.cutovers.begin('west', request)
    const unblock = blockers['an open transaction'](fixture)
    await Promise.all([begun, run(8)])
    equal(await run(40), 0)
    deepEqual([view().state, view().waitingFor], ['PREPARING', 'orders-1 has an open transaction at offset 0'])
    unblock()
    ok((await run(3)) <= 1000)
    equal(view().state, 'COMPLETED')
  })

  test(`${cutover} rolls back after it has held producers for 30 seconds`, async () => {
    const { fixture, engine, view, run, isHeld } = await setUp()
    await engine.cutovers.begin('west', { ...request, timeoutMs: 600_000 })
    blockers.lag(fixture)
    const heldMs = await run(40)
    ok(heldMs >= 29_000 && heldMs <= 31_000, String(heldMs))
    deepEqual([view().state, isHeld(), fixture.source.admin.acls], ['ROLLED_BACK', false, []])
    match(view().rollbackReason ?? '', /^It held forwarded producers for 30 s in DRAINING: .* behind the source/)
  })
}

for (const [name, block] of Object.entries(blockers))
  test(`a promote that waits for ${name} forwards meanwhile, and then leaves no record behind`, async () => {
    const { fixture, engine, run, isHeld } = await setUp()
    const unblock = block(fixture)
    await engine.alterMirrors('west', 'promote', { selection: { names: ['orders'] }, validateOnly: false })
    ok((await run(4)) <= 3750)
    equal(await run(8), 0)
    deepEqual([engine.describeMirror('west', 'orders').status, isHeld()], ['PENDING_STOPPED', false])
    unblock()
    // The record that lags was written directly, so the promote also waits for its producer.
    ok((await run(name === 'lag' ? 6 : 3)) <= 1000)
    const { status, stopPoints } = engine.describeMirror('west', 'orders')
    const ends = fixture.source.topics.get('orders')?.partitions.map(({ highWatermark }) => highWatermark)
    deepEqual([status, stopPoints.map(({ stopOffset }) => stopOffset)], ['STOPPED', ends])
  })

test('a waiting promote forwards after a restart too, and drains again before it decides', async t => {
  const { fixture, engine: first, run } = await setUp()
  const unblock = blockers['an open transaction'](fixture)
  await first.alterMirrors('west', 'promote', { selection: { names: ['orders'] }, validateOnly: false })
  await run(8)
  const engine = await fixture.start()
  const route = () => engine.forwarding.route(fixture.cluster.topicNamed('orders')?.topicId ?? '')?.kind
  const wait = async () => {
    for (let tick = 0; tick < 8; tick++) await fixture.mirrorAll(1).then(() => fixture.clock.advance(250))
  }
  await wait()
  equal(route(), 'open')
  const inFlight = Promise.withResolvers<void>()
  t.mock.method(engine.forwarding, 'drain', () => inFlight.promise)
  unblock()
  await wait()
  deepEqual([route(), engine.describeMirror('west', 'orders').stopPoints], ['held', []])
  inFlight.resolve()
  await wait()
  equal(engine.describeMirror('west', 'orders').status, 'STOPPED')
})

test('the block and the promote wait for forwarded writes in flight', async t => {
  for (const action of ['cutover', 'promote']) {
    const { fixture, engine, run, forward, isHeld } = await setUp()
    const inFlight = Promise.withResolvers<void>()
    t.mock.method(engine.forwarding, 'drain', () => inFlight.promise)
    const denies = () => fixture.source.admin.acls.filter(acl => acl.principal === 'User:*' && acl.permissionType === 2)
    const mirror = () => engine.describeMirror('west', 'orders')
    if (action === 'cutover') await engine.cutovers.begin('west', blocking)
    else await engine.alterMirrors('west', 'promote', { selection: { names: ['orders'] }, validateOnly: false })
    await run(2)
    deepEqual([isHeld(), denies().length, mirror().stopPoints], [true, 0, []], action)
    forward()
    inFlight.resolve()
    await run(2)
    const end = fixture.source.topics.get('orders')?.partitions[0]?.highWatermark
    deepEqual([mirror().stopPoints[0]?.stopOffset, denies().length], [end, action === 'cutover' ? 1 : 0], action)
  }
})

test('after a rollback, a lingering write block is retriable also on a node that held no request', async () => {
  const fixture = await mirroring({ [FORWARDING_KEY]: 'true' })
  const { engine, source, cluster, clock } = fixture
  await engine.cutovers.begin('west', { ...blocking, quietPeriodMs: 60_000 })
  await fixture.settle()
  await engine.cutovers.abort('west')
  await fixture.settle()
  await clock.advance(2000)
  equal(engine.cutovers.describe('west').state, 'ROLLED_BACK')
  const errorCode = ErrorCode.TOPIC_AUTHORIZATION_FAILED
  source.produce = async () => ({ kind: 'rejected', errorCode, message: 'denied', recordErrors: [] })
  const send = async () => {
    const route = engine.forwarding.route(cluster.topicNamed('orders')?.topicId ?? '')
    ok(route?.kind === 'open')
    const batch = { partition: 0, records: batchAt(0, 1), timeoutMs: 1000, sendWithinMs: 1000, sender: 0 }
    return (await route.send(batch)).kind
  }
  equal(await send(), 'unsent')
  await clock.advance(30_000)
  equal(await send(), 'rejected')
})
