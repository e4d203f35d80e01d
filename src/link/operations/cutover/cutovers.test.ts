/** Cutovers over the engine with a fake source: the write block, what delays a promote, rollbacks and crashes. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { buildEndMarker } from '../../../protocol/batches/control-batch.ts'
import type { CutoverRequest } from '../../api/cutover-api.ts'
import { LinkConfigs } from '../../config/link-configs.ts'
import { batchAt, type EngineWorld } from '../../fakes/engine-world.ts'
import { commitAtSource, here, mirroring, syncing } from '../../fakes/groups-world.ts'
import { SourceError } from '../../ports/index.ts'
import { allowEveryone, denyWrites, markerOf, withoutWriteBlocks } from '../../tasks/acls/write-block-acls.ts'
import { checkWriteBlock } from './access-checks.ts'

const all = { selection: { pattern: '.*' } }
const blocking: CutoverRequest = { ...all, blockWrites: true, sourceAllowsEveryone: true, quietPeriodMs: 1000 }
const [allow, deny] = [allowEveryone('orders'), denyWrites('orders')]
const block = [markerOf(allow), markerOf(deny), allow, deny]
const reader = { ...allow, principal: 'User:app', operation: 3 }

const view = (world: EngineWorld) => world.engine.cutovers.describe('west')
const status = (world: EngineWorld) => world.engine.describeMirror('west', 'orders').status
const begin = (world: EngineWorld, request = blocking) => world.engine.cutovers.begin('west', request)

function partitionOf(world: EngineWorld) {
  const partition = world.source.topics.get('orders')?.partitions[0]
  ok(partition)
  return partition
}

const write = (world: EngineWorld) => partitionOf(world).append(batchAt(partitionOf(world).highWatermark, 1))

async function run(world: EngineWorld, seconds: number, each: (tick: number) => unknown = () => {}): Promise<void> {
  for (let tick = 0; tick < seconds * 4 && !world.process.killed; tick++) {
    each(tick)
    await world.mirrorAll(1)
    await world.clock.advance(250)
  }
}

test('a cutover blocks, drains, syncs and promotes, and a repeated request returns its result', async () => {
  const world = await mirroring()
  write(world)
  commitAtSource(world, 'billing', { 'orders/0': 11 })
  await begin(world)
  await rejects(begin(world, { selection: { pattern: 'o.*' } }), /Another cutover/)
  await run(world, 4)
  const result = view(world)
  deepEqual([result.state, result.strandedRecords, status(world)], ['COMPLETED', 0, 'STOPPED'])
  deepEqual(result.topics, [{ mirrorTopic: 'orders', endOffsets: [11, 4] }])
  deepEqual(here(world, 'billing'), { 'orders/0': 11 })
  deepEqual(await begin(world), result)
  deepEqual(await world.engine.cutovers.abort('west'), result)
  deepEqual(world.source.admin.acls, block)
})

test('a repeated request counts the records that were stranded after the cutover', async () => {
  const world = await mirroring()
  await begin(world)
  await run(world, 4)
  equal(view(world).strandedRecords, 0)
  write(world)
  await run(world, 30)
  equal((await begin(world)).strandedRecords, 1)
})

test('a write block through a source-initiated link is never reported as certain', () => {
  const configs = new LinkConfigs(new Map([['connection.mode', 'INBOUND']]))
  const link = { configs, mirrors: [{ sourceTopic: 'orders' }] } as never
  const statuses = [[], [reader]].map(acls => checkWriteBlock(link, { kind: 'acls', acls }, blocking)[0]?.status)
  deepEqual(statuses, ['FAILED', 'WARNING'])
})

test('ACL sync copies no entry of the block, but copies an identical entry without a marker', async () => {
  const world = await mirroring({
    'acl.sync.enable': 'true',
    'acl.filters': '{"aclFilters":[{"resourceFilter":{"resourceType":"any"}}]}',
  })
  world.source.acls = { kind: 'acls', acls: [...block, denyWrites('archive')] }
  await run(world, 6)
  deepEqual(world.cluster.acls, { kind: 'acls', acls: [denyWrites('archive')] })
})

test('each kind of ACL reaches every broker before the cutover continues', async () => {
  const world = await mirroring()
  const { admin } = world.source
  admin.staleAcls = []
  await begin(world)
  for (const [count, state] of [
    [2, 'PREPARING'],
    [3, 'PREPARING'],
    [4, 'BLOCKING'],
  ] as const) {
    await run(world, 2)
    deepEqual([new Set(admin.acls), view(world).state], [new Set(block.slice(0, count)), state])
    match(view(world).waitingFor ?? '', /broker 2 lacks/)
    admin.staleAcls = admin.acls
  }
})

test("a rollback keeps the operator's ACLs, and a topic with ACLs gets no ALLOW", async () => {
  for (const [own, during] of [
    [[deny], [deny]],
    [[reader], [reader, markerOf(deny), deny]],
  ] as const) {
    const world = await mirroring()
    world.source.acls = { kind: 'acls', acls: own }
    await begin(world)
    await run(world, 0.5)
    deepEqual(world.source.admin.acls, during)
    await world.engine.cutovers.abort('west')
    await run(world, 1)
    deepEqual([view(world).state, world.source.admin.acls], ['ROLLED_BACK', own])
  }
})

const refuse = () => Promise.reject(new SourceError('authorization', 'needs Alter'))
const faults: [string, RegExp, (world: EngineWorld, tick: number) => unknown][] = [
  ['a super user writes', /bypassed the write block and wrote orders-0/, write],
  ['a group commits', /group "g" still commits/, (world, tick) => commitAtSource(world, 'g', { 'orders/0': tick % 9 })],
  ['a transaction stays open', /transaction/, world => Object.assign(partitionOf(world), { openSince: 3 })],
  [
    'records are above the high watermark',
    /not replicated offsets 10 to 11/,
    world => Object.assign(world.source.admin, { unreplicated: 2 }),
  ],
  [
    'the tail differs',
    /orders-0 differs/,
    world => partitionOf(world).batches.fill(batchAt(0, 10, { producerId: 5n })),
  ],
  ['the block is removed', /block was removed/, world => world.source.admin.deleteAcls([deny])],
  ['the link may not change ACLs', /needs Alter/, world => Object.assign(world.source.admin, { effect: refuse })],
]
for (const [name, reason, fault] of faults)
  test(`a cutover rolls back if ${name}`, async () => {
    const world = await mirroring()
    fault(world, 0)
    await begin(world, { ...blocking, timeoutMs: 4000 })
    await run(world, 5, tick => fault(world, tick))
    deepEqual([view(world).state, status(world), world.source.admin.acls], ['ROLLED_BACK', 'ACTIVE', []])
    match(view(world).rollbackReason ?? '', reason)
  })

test('the marker that ends an open transaction is no bypass', async () => {
  const world = await mirroring()
  const partition = partitionOf(world)
  partition.append(batchAt(10, 1, { producerId: 9n, transactional: true }))
  partition.openSince = 10
  await begin(world)
  await run(world, 4)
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
  await run(world, 4)
  deepEqual([view(world).state, view(world).topics[0]?.endOffsets], ['COMPLETED', [12, 4]])
})

test('without an authorizer, a cutover waits until the topics have been quiet for 10 seconds', async () => {
  const world = await mirroring()
  world.source.acls = { kind: 'security-disabled' }
  await begin(world, { ...blocking, quietPeriodMs: undefined })
  await run(world, 5, () => write(world))
  await run(world, 9)
  equal(view(world).state, 'DRAINING')
  await run(world, 3)
  deepEqual([view(world).state, view(world).topics[0]?.endOffsets], ['COMPLETED', [30, 4]])
})

test('an abort does not lift the block during a promote, and late records are reported', async () => {
  const world = await mirroring()
  await begin(world, { ...blocking, timeoutMs: 8000 })
  const configs = Promise.withResolvers<void>()
  world.source.configSilence = configs.promise
  await run(world, 5)
  equal((await world.engine.cutovers.abort('west')).state, 'PROMOTING')
  world.source.admin.unreplicated = 3
  configs.resolve()
  await run(world, 2)
  deepEqual([view(world).state, view(world).strandedRecords, world.source.admin.acls], ['COMPLETED', 6, block])
})

test('a topic that is failed over during a cutover stays blocked', async () => {
  const world = await mirroring({})
  await begin(world)
  await run(world, 0.5)
  await world.engine.alterMirrors('west', 'failover', { ...all, validateOnly: false })
  await run(world, 1)
  deepEqual([view(world).state, world.source.admin.acls], ['ROLLED_BACK', block])
  match(view(world).warnings.join(), /stay blocked: orders/)
})

for (const [timeoutMs, expected] of [
  [60_000, ['COMPLETED', 'STOPPED', new Set(block)]],
  [500, ['ROLLED_BACK', 'ACTIVE', new Set()]],
] as const)
  for (const side of ['before', 'after'] as const)
    test(`a cutover ends as ${expected[0]} after a crash ${side} any side effect`, async () => {
      for (let at = 0; ; at++) {
        const world = await mirroring()
        const { admin } = world.source
        admin.effect = change => world.process.effect('change source ACLs', change)
        const timesOut = expected[0] === 'ROLLED_BACK'
        if (timesOut) admin.unreplicated = 2
        await begin(world, { ...blocking, timeoutMs, ...(timesOut && { quietPeriodMs: 100 }) })
        world.process.planCrash({ at, side })
        await run(world, 3)
        if (!world.process.killed) return ok(at > 6)
        deepEqual(withoutWriteBlocks(admin.acls), [])
        world.engine.cutovers.stop()
        await world.start()
        await run(world, 4)
        deepEqual([view(world).state, status(world), new Set(admin.acls)], expected, `effect ${at}`)
      }
    })

test('the readiness report names what would affect clients, and only strict mode fails for it', async () => {
  const world = await mirroring(syncing)
  world.source.acls = { kind: 'acls', acls: [reader, { ...reader, resourceName: 'audit' }] }
  world.source.admin.users = ['app', 'known']
  world.source.topics.get('orders')?.configs.set('vendor.setting', { value: '2', overridden: true })
  commitAtSource(world, 'secret-group', { 'orders/0': 1, 'audit/0': 1 })
  Object.assign(partitionOf(world), { openSince: 3, transactionalId: 'checkout' })
  const { ready, checks } = await world.engine.cutovers.check('west', all)
  equal(ready, true)
  deepEqual(
    checks
      .filter(({ name }) => name !== 'producers')
      .flatMap(({ findings }) => findings.map(each => `${each.status} ${each.subject}: ${each.message}`)),
    [
      "WARNING secret-group: The link does not sync the group's offsets.",
      'WARNING secret-group: The group also reads audit, outside this cutover.',
      'INFO secret-group: The group is active at the source.',
      'INFO orders-0: A transaction of "checkout" is open since offset 3.',
      'WARNING orders: vendor.setting is 2 at the source and not set at the destination.',
      "WARNING User:app: The destination lacks ALLOW READ for User:app from * on TOPIC 'orders'.",
      'WARNING User:app: The user has SCRAM credentials only at the source.',
    ],
  )
  await rejects(begin(world, { ...all, strict: true }), /not ready/)
})

test('a cutover that is not ready does not begin', async () => {
  const world = await mirroring()
  await rejects(begin(world, { selection: { names: ['orders', 'typo'] } }), /typo: The link has no such mirror/)
  await rejects(begin(world, { selection: { pattern: 'typo' } }), /No running mirror topic matches/)
  await rejects(begin(world, { ...all, blockWrites: true }), /first ACL on orders/)
  world.source.admin.hasAlter = false
  await rejects(begin(world), /not ready.*needs Alter on the source cluster/)
  world.source.admin.hasAlter = true
  commitAtSource(world, 'billing', { 'orders/0': 1 })
  world.cluster.groups.set('billing', { offsets: new Map(), hasMembers: true })
  await rejects(begin(world), /billing: .* members at the destination/)
  world.source.failure = { failure: 'tcp', message: 'connection refused' }
  await rejects(begin(world), /not ready.*connection refused/)
  deepEqual(world.source.admin.acls, [])
})

test('the readiness report of a silent source ends after default.api.timeout.ms', async () => {
  const world = await mirroring()
  const silence = Promise.withResolvers<void>()
  world.source.silence = silence.promise
  const report = world.engine.cutovers.check('west', all)
  await world.settle()
  await world.clock.advance(65_000)
  const { ready, checks } = await report
  silence.resolve()
  equal(ready, false)
  deepEqual(checks[0]?.findings, [
    { status: 'FAILED', subject: 'west', message: 'The check could not run: no response within 65000 ms' },
  ])
})
