/** Cutovers over the engine with a fake source: the write block, what delays a promote, rollbacks and crashes. */

import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { coded, textsOf } from '../../../core/vocabulary/warnings.ts'
import { buildEndMarker } from '../../../kafka/protocol/batches/control-batch.ts'
import type { CutoverRequest } from '../../api/cutover-api.ts'
import { LinkConfigs } from '../../config/link-configs.ts'
import { batchAt, EngineFixture } from '../../fakes/engine-fixture.ts'
import { commitAtSource, here, mirroring, syncing } from '../../fakes/groups-fixture.ts'
import { SourceError } from '../../ports/index.ts'
import { allowEveryone, denyWrites, markerOf, withoutWriteBlocks } from '../../ports/write-block-acls.ts'
import { checkWriteBlock } from './access-checks.ts'
import { TRANSACTIONAL_ID_CONSEQUENCE } from './transactional-ids-check.ts'

const all = { selection: { pattern: '.*' } }
const blocking: CutoverRequest = { ...all, blockWrites: true, sourceAllowsEveryone: true, quietPeriodMs: 1000 }
const [allow, deny] = [allowEveryone('orders'), denyWrites('orders')]
const block = [markerOf(allow), markerOf(deny), allow, deny]
const reader = { ...allow, principal: 'User:app', operation: 3 }

const view = (fixture: EngineFixture) => fixture.engine.cutovers.describe('west')
const status = (fixture: EngineFixture) => fixture.engine.describeMirror('west', 'orders').status
const begin = (fixture: EngineFixture, request = blocking) => fixture.engine.cutovers.begin('west', request)

function partitionOf(fixture: EngineFixture) {
  const partition = fixture.source.topics.get('orders')?.partitions[0]
  ok(partition)
  return partition
}

const write = (fixture: EngineFixture) => partitionOf(fixture).append(batchAt(partitionOf(fixture).highWatermark, 1))

async function run(fixture: EngineFixture, seconds: number, each: (tick: number) => unknown = () => {}): Promise<void> {
  for (let tick = 0; tick < seconds * 4 && !fixture.process.killed; tick++) {
    each(tick)
    await fixture.mirrorAll(1)
    await fixture.clock.advance(250)
  }
}

test('a cutover blocks, drains, syncs and promotes, and a repeated request returns its result', async () => {
  const fixture = await mirroring()
  write(fixture)
  commitAtSource(fixture, 'billing', { 'orders/0': 11 })
  await begin(fixture)
  await rejects(begin(fixture, { selection: { pattern: 'o.*' } }), /Another cutover/)
  await run(fixture, 4)
  const result = view(fixture)
  deepEqual([result.state, result.strandedRecords, status(fixture)], ['COMPLETED', 0, 'STOPPED'])
  deepEqual(result.topics, [{ mirrorTopic: 'orders', endOffsets: [11, 4] }])
  deepEqual(here(fixture, 'billing'), { 'orders/0': 11 })
  deepEqual(await begin(fixture), result)
  deepEqual(await fixture.engine.cutovers.abort('west'), result)
  deepEqual(fixture.source.admin.acls, block)
})

test("a cutover and its promote keep the handover's warnings across a kill", async () => {
  const fixture = new EngineFixture()
  const open = fixture.cluster.destination.bind(fixture.cluster)
  const warnings = coded('PRODUCERS_AT_RISK', 'producer 7 is not reset')
  fixture.cluster.destination = process => {
    const adapter = open(process)
    const prepare: typeof adapter.handOver.prepare = async request => ({
      ...(await adapter.handOver.prepare(request)),
      warnings,
    })
    return { ...adapter, handOver: { ...adapter.handOver, prepare } }
  }
  await mirroring({}, fixture)
  fixture.process.planCrashAt('hand over', 'before')
  await begin(fixture)
  await run(fixture, 4)
  ok(fixture.process.killed)
  await fixture.start()
  await run(fixture, 4)
  match(fixture.engine.describeMirror('west', 'orders').reason ?? '', /producer 7 is not reset/)
  match(textsOf(view(fixture).warnings).join(), /orders: producer 7 is not reset/)
})

test('a completed cutover names the topics that a DENY keeps read-only on this cluster', async () => {
  const fixture = await mirroring()
  fixture.cluster.acls = { kind: 'acls', acls: [allow, deny] }
  await begin(fixture)
  await run(fixture, 4)
  deepEqual(view(fixture).readOnlyTopics, ['orders'])
  match(String(textsOf(view(fixture).warnings)), /DENY WRITE for User:\* .* read-only.*orders/)
  fixture.cluster.acls = { kind: 'acls', acls: [] }
  equal(view(fixture).readOnlyTopics, undefined)
})

test('a repeated request counts the records that were stranded after the cutover', async () => {
  const fixture = await mirroring()
  await begin(fixture)
  await run(fixture, 4)
  equal(view(fixture).strandedRecords, 0)
  write(fixture)
  await run(fixture, 30)
  equal((await begin(fixture)).strandedRecords, 1)
})

test('a write block through a source-initiated link is never reported as certain', () => {
  const configs = new LinkConfigs(new Map([['connection.mode', 'INBOUND']]))
  const link = { configs, mirrors: [{ sourceTopic: 'orders' }] } as never
  const statuses = [[], [reader]].map(acls => checkWriteBlock(link, { kind: 'acls', acls }, blocking)[0]?.status)
  deepEqual(statuses, ['FAILED', 'WARNING'])
})

test('ACL sync copies no entry of the block, but copies an identical entry without a marker', async () => {
  const fixture = await mirroring({
    'acl.sync.enable': 'true',
    'acl.sync.scope': 'ALL',
    'acl.filters': '{"aclFilters":[{"resourceFilter":{"resourceType":"any"}}]}',
  })
  fixture.source.acls = { kind: 'acls', acls: [...block, denyWrites('archive')] }
  await run(fixture, 6)
  deepEqual(fixture.cluster.acls, { kind: 'acls', acls: [denyWrites('archive')] })
})

test('each kind of ACL reaches every broker before the cutover continues', async () => {
  const fixture = await mirroring()
  const { admin } = fixture.source
  admin.staleAcls = []
  await begin(fixture)
  for (const [count, state] of [
    [2, 'PREPARING'],
    [3, 'PREPARING'],
    [4, 'BLOCKING'],
  ] as const) {
    await run(fixture, 2)
    deepEqual([new Set(admin.acls), view(fixture).state], [new Set(block.slice(0, count)), state])
    match(view(fixture).waitingFor ?? '', /broker 2 lacks/)
    admin.staleAcls = admin.acls
  }
})

test("a rollback keeps the operator's ACLs, and a topic with ACLs gets no ALLOW", async () => {
  for (const [own, during] of [
    [[deny], [deny]],
    [[reader], [reader, markerOf(deny), deny]],
  ] as const) {
    const fixture = await mirroring()
    fixture.source.acls = { kind: 'acls', acls: own }
    await begin(fixture)
    await run(fixture, 0.5)
    deepEqual(fixture.source.admin.acls, during)
    await fixture.engine.cutovers.abort('west')
    await run(fixture, 1)
    deepEqual([view(fixture).state, fixture.source.admin.acls], ['ROLLED_BACK', own])
  }
})

const refuse = () => Promise.reject(new SourceError('authorization', 'needs Alter'))
const faults: [string, RegExp, (fixture: EngineFixture, tick: number) => unknown][] = [
  ['a super user writes', /bypassed the write block and wrote orders-0/, write],
  [
    'a group commits',
    /group "g" still commits/,
    (fixture, tick) => commitAtSource(fixture, 'g', { 'orders/0': tick % 9 }),
  ],
  ['a transaction stays open', /transaction/, fixture => Object.assign(partitionOf(fixture), { openSince: 3 })],
  [
    'records are above the high watermark',
    /not replicated offsets 10 to 11/,
    fixture => Object.assign(fixture.source.admin, { unreplicated: 2 }),
  ],
  [
    'the tail differs',
    /orders-0 differs/,
    fixture => partitionOf(fixture).batches.fill(batchAt(0, 10, { producerId: 5n })),
  ],
  ['the block is removed', /block was removed/, fixture => fixture.source.admin.deleteAcls([deny])],
  ['the link may not change ACLs', /needs Alter/, fixture => Object.assign(fixture.source.admin, { effect: refuse })],
]
for (const [name, reason, fault] of faults)
  test(`a cutover rolls back if ${name}`, async () => {
    const fixture = await mirroring()
    fault(fixture, 0)
    await begin(fixture, { ...blocking, timeoutMs: 4000 })
    await run(fixture, 5, tick => fault(fixture, tick))
    deepEqual([view(fixture).state, status(fixture), fixture.source.admin.acls], ['ROLLED_BACK', 'ACTIVE', []])
    match(view(fixture).rollbackReason ?? '', reason)
  })

// A request that was authorized just before the block can be appended after the first check has passed.
for (const [name, reason, fault] of faults.filter(([name]) => /above the high watermark|tail differs/.test(name)))
  test(`a cutover checks again after a late write, and rolls back if ${name}`, async () => {
    const fixture = await mirroring()
    await begin(fixture, { ...blocking, timeoutMs: 4000 })
    await run(fixture, 0.75)
    equal(view(fixture).state, 'DRAINING')
    fault(fixture, 0)
    fixture.source.topics.get('orders')?.partitions[1]?.append(batchAt(4, 1))
    await run(fixture, 5)
    deepEqual([view(fixture).state, status(fixture)], ['ROLLED_BACK', 'ACTIVE'])
    match(view(fixture).rollbackReason ?? '', reason)
  })

test('the marker that ends an open transaction is no bypass', async () => {
  const fixture = await mirroring()
  const partition = partitionOf(fixture)
  partition.append(batchAt(10, 1, { producerId: 9n, transactional: true }))
  partition.openSince = 10
  await begin(fixture)
  await run(fixture, 4)
  partition.append(
    buildEndMarker({
      type: 'commit',
      offset: 11,
      producerId: 9n,
      producerEpoch: 0,
      coordinatorEpoch: 0,
      leaderEpoch: 0,
      timestamp: 1n,
    }),
  )
  partition.openSince = undefined
  await run(fixture, 4)
  deepEqual([view(fixture).state, view(fixture).topics[0]?.endOffsets], ['COMPLETED', [12, 4]])
})

test('on a bidirectional link, a cutover waits for a transaction that has only added a partition', async () => {
  const fixture = await mirroring({ ...syncing, 'link.mode': 'BIDIRECTIONAL' })
  const unrelated = { transactionalId: 'audit-1', topics: ['audit'] }
  fixture.source.admin.transactions = [unrelated, { transactionalId: 'billing-1', topics: ['orders'] }]
  await begin(fixture)
  await run(fixture, 4)
  equal(status(fixture), 'ACTIVE')
  match(JSON.stringify(view(fixture)), /billing-1.* is open in source topic/)
  fixture.source.admin.transactions = [unrelated]
  await run(fixture, 4)
  equal(view(fixture).state, 'COMPLETED')
})

test('without an authorizer, a cutover waits until the topics have been quiet for 10 seconds', async () => {
  const fixture = await mirroring()
  fixture.source.acls = { kind: 'security-disabled' }
  await begin(fixture, { ...blocking, quietPeriodMs: undefined })
  await run(fixture, 5, () => write(fixture))
  await run(fixture, 9)
  equal(view(fixture).state, 'DRAINING')
  await run(fixture, 3)
  deepEqual([view(fixture).state, view(fixture).topics[0]?.endOffsets], ['COMPLETED', [30, 4]])
})

test('an abort does not lift the block during a promote, and late records are reported', async () => {
  const fixture = await mirroring()
  await begin(fixture, { ...blocking, timeoutMs: 8000 })
  const configs = Promise.withResolvers<void>()
  fixture.source.configSilence = configs.promise
  await run(fixture, 5)
  equal((await fixture.engine.cutovers.abort('west')).state, 'PROMOTING')
  fixture.source.admin.unreplicated = 3
  configs.resolve()
  await run(fixture, 2)
  deepEqual([view(fixture).state, view(fixture).strandedRecords, fixture.source.admin.acls], ['COMPLETED', 6, block])
})

test('an abort does not report the request that it interrupts as unanswered', async () => {
  const fixture = await mirroring()
  await begin(fixture)
  const silence = Promise.withResolvers<void>()
  fixture.source.silence = silence.promise
  await run(fixture, 0.5)
  await fixture.engine.cutovers.abort('west')
  await fixture.settle()
  deepEqual([view(fixture).state, view(fixture).waitingFor], ['ROLLING_BACK', 'the current step is ending'])
  silence.resolve()
})

test('a topic that is failed over during a cutover stays blocked', async () => {
  const fixture = await mirroring({})
  await begin(fixture)
  await run(fixture, 0.5)
  await fixture.engine.alterMirrors('west', 'failover', { ...all, validateOnly: false })
  await run(fixture, 1)
  deepEqual([view(fixture).state, fixture.source.admin.acls], ['ROLLED_BACK', block])
  match(textsOf(view(fixture).warnings).join(), /stay blocked: orders/)
})

test('a rollback keeps the block of a topic whose failover has not finished', async () => {
  const fixture = await mirroring({})
  await begin(fixture)
  await run(fixture, 0.5)
  fixture.process.failNext('hand over', new Error('not now'))
  await fixture.engine.alterMirrors('west', 'failover', { ...all, validateOnly: false })
  await fixture.engine.cutovers.abort('west')
  await run(fixture, 1)
  deepEqual([view(fixture).state, status(fixture) === 'STOPPED'], ['ROLLED_BACK', false])
  fixture.process.failNext('hand over', undefined)
  await run(fixture, 10)
  deepEqual([status(fixture), fixture.source.admin.acls], ['STOPPED', block])
})

for (const [timeoutMs, expected] of [
  [60_000, ['COMPLETED', 'STOPPED', new Set(block)]],
  [500, ['ROLLED_BACK', 'ACTIVE', new Set()]],
] as const)
  for (const side of ['before', 'after'] as const)
    test(`sweep: a cutover ends as ${expected[0]} after a crash ${side} any side effect`, async () => {
      for (let at = 0; ; at++) {
        const fixture = await mirroring()
        const { admin } = fixture.source
        admin.effect = change => fixture.process.effect('change source ACLs', change)
        const timesOut = expected[0] === 'ROLLED_BACK'
        if (timesOut) admin.unreplicated = 2
        await begin(fixture, { ...blocking, timeoutMs, ...(timesOut && { quietPeriodMs: 100 }) })
        fixture.process.planCrash({ at, side })
        await run(fixture, 3)
        if (!fixture.process.killed) return ok(at > 6)
        deepEqual(withoutWriteBlocks(admin.acls), [])
        fixture.engine.cutovers.stop()
        await fixture.start()
        await run(fixture, 4)
        deepEqual([view(fixture).state, status(fixture), new Set(admin.acls)], expected, `effect ${at}`)
      }
    })

test('the readiness report compares the configs that the destination has now, or fails', async () => {
  const fixture = await mirroring()
  const findings = async () =>
    JSON.stringify((await fixture.engine.cutovers.check('west', all)).checks.find(({ name }) => name === 'configs'))
  fixture.source.topics.get('orders')?.configs.set('retention.ms', { value: '1000', overridden: true })
  fixture.cluster.onConfigRefresh = topicId => fixture.cluster.alterConfigs(topicId, new Map([['retention.ms', '77']]))
  match(await findings(), /retention.ms is 1000 at the source and 77 at the destination/)
  fixture.cluster.onConfigRefresh = () => {
    throw new Error('no broker responds')
  }
  match(await findings(), /FAILED.*could not run: no broker responds/)
})

test('the readiness report names what would affect clients, and only strict mode fails for it', async () => {
  const fixture = await mirroring(syncing)
  fixture.source.acls = { kind: 'acls', acls: [reader, { ...reader, resourceName: 'audit' }] }
  fixture.source.admin.users = ['app', 'known']
  fixture.cluster.deniesWithoutAcl = true
  fixture.source.topics.get('orders')?.configs.set('vendor.setting', { value: '2', overridden: true })
  commitAtSource(fixture, 'secret-group', { 'orders/0': 1, 'audit/0': 1 })
  Object.assign(partitionOf(fixture), { openSince: 3, transactionalId: 'checkout' })
  equal((await fixture.engine.cutovers.check('west', all)).ready, false, 'checkout would be locked out')
  const closed = { ...all, sourceAllowsEveryone: false }
  const { ready, checks } = await fixture.engine.cutovers.check('west', closed)
  equal(ready, true)
  deepEqual(
    checks
      .filter(({ name }) => name !== 'producers')
      .flatMap(({ findings }) => findings.map(each => `${each.status} ${each.subject}: ${each.message}`)),
    [
      "WARNING secret-group: The link does not sync the group's offsets.",
      'WARNING secret-group: The group also reads audit, outside this cutover.',
      'INFO secret-group: The group is active at the source, or was in the last minute.',
      'INFO orders-0: A transaction of "checkout" is open since offset 3.',
      `INFO transactional ids: ${TRANSACTIONAL_ID_CONSEQUENCE}`,
      'INFO orders: Written by the transactional ids "checkout".',
      'WARNING orders: vendor.setting is 2 at the source and not set at the destination.',
      'WARNING topics: User:app loses Read on the topic orders at the destination. Grant that there, or remove the ' +
        'DENY that overrides the grant.',
      'WARNING User:app: The user has SCRAM credentials only at the source. Create them at the destination with kafka-configs.',
    ],
  )
  await rejects(begin(fixture, { ...closed, strict: true }), /not ready/)
})

test('a cutover that is not ready does not begin', async () => {
  const fixture = await mirroring()
  await rejects(begin(fixture, { selection: { names: ['orders', 'typo'] } }), /typo: The link has no such mirror/)
  await rejects(begin(fixture, { selection: { pattern: 'typo' } }), /No running mirror topic matches/)
  await rejects(begin(fixture, { ...all, blockWrites: true }), /first ACL on orders/)
  fixture.source.admin.hasAlter = false
  await rejects(begin(fixture), /not ready.*needs Alter on the source cluster/)
  fixture.source.admin.hasAlter = true
  commitAtSource(fixture, 'billing', { 'orders/0': 1 })
  fixture.cluster.groups.set('billing', { offsets: new Map(), hasMembers: true })
  await rejects(begin(fixture), /billing: .* members at the destination/)
  fixture.source.failure = { failure: 'tcp', message: 'connection refused' }
  await rejects(begin(fixture), /not ready.*connection refused/)
  deepEqual(fixture.source.admin.acls, [])
})

test('the readiness report of a source with a silent leader ends after default.api.timeout.ms', async () => {
  const fixture = await mirroring()
  const silence = Promise.withResolvers<void>()
  fixture.source.silence = silence.promise
  const report = fixture.engine.cutovers.check('west', all)
  await fixture.settle()
  await fixture.clock.advance(65_000)
  const { ready, checks } = await report
  silence.resolve()
  equal(ready, false)
  deepEqual(checks[0]?.findings, [
    { status: 'FAILED', subject: 'west', message: 'The mirrors check could not run: no response within 1 min 5 s' },
  ])
})
