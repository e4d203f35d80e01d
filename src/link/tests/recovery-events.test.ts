/** Routine events on a link end no other application's protection, and lose no output without a warning. */
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import type { AlterMirrorRow } from '../api/engine-api.ts'
import { batchAt, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import { commitAtSource, syncing } from '../fakes/groups-fixture.ts'
import { RecoveryFixture } from '../fakes/recovery-fixture.ts'
import { DesiredState } from '../state/desired-state.ts'
import { decodeStateRecord } from '../state/records/record-codec.ts'
import { uncoveredGroupWarnings } from '../tasks/recovery/uncovered-groups.ts'

const LIMIT = { 'consumer.offset.rewind.max.ms': '200000' }
const AUTO_CREATE = {
  'auto.create.mirror.topics.enable': 'true',
  'auto.create.mirror.topics.filters':
    '{"topicFilters":[{"name":"new-","patternType":"PREFIXED","filterType":"INCLUDE"}]}',
}

const warnings = (row: AlterMirrorRow) => textsOf(row.warnings).join('\n')
const pointOf = (fixture: RecoveryFixture) => fixture.engine.describeLink('west').recoveryPoint

/** The job processes 300 more orders, and its invoices are not mirrored. */
async function lag(fixture: RecoveryFixture): Promise<void> {
  fixture.source.stalled.add('invoices')
  fixture.work(300)
  await fixture.pass(65)
  fixture.loseSource()
}

/** The job processes 300 more orders, and writes their output to a topic that the source has just got. */
function workInto(fixture: RecoveryFixture, topic: string): void {
  fixture.source.addTopic(topic, 1)
  fixture.write(topic, 300)
  commitAtSource(fixture, 'billing', { 'orders/1': fixture.write('orders', 300) })
}

test('a new topic that the link selects gets its mirror with the next sync, and holds the point until it is copied', async () => {
  const fixture = await RecoveryFixture.start(AUTO_CREATE)
  fixture.source.stalled.add('new-invoices')
  workInto(fixture, 'new-invoices')
  await fixture.pass(35)
  ok(fixture.cluster.topicNamed('new-invoices'))
  equal(pointOf(fixture)?.ageMs, null)
  fixture.loseSource()
  await fixture.failOver({}, ['orders', 'invoices', 'new-invoices'])
  equal(fixture.offsetOf(), 100)
})

test('a topic whose name is taken holds the point back, also after a restart', async () => {
  for (const restarts of [false, true]) {
    const fixture = await RecoveryFixture.start(AUTO_CREATE)
    fixture.cluster.addTopic('new-invoices', 1)
    workInto(fixture, 'new-invoices')
    await fixture.pass(95)
    ok((pointOf(fixture)?.ageMs ?? 0) >= 95_000)
    deepEqual(pointOf(fixture)?.heldBackBy, ['new-invoices (no mirror)'])
    fixture.loseSource()
    if (restarts) await fixture.start()
    await fixture.failOver()
    equal(fixture.offsetOf(), 100)
  }
})

test('a topic whose mirror is still being created holds the point back', async () => {
  const fixture = await RecoveryFixture.start(AUTO_CREATE)
  const creation = Promise.withResolvers<void>()
  fixture.cluster.beforeCreation = () => creation.promise
  workInto(fixture, 'new-invoices')
  await fixture.pass(95)
  deepEqual(pointOf(fixture)?.heldBackBy, ['new-invoices (no mirror)'])
  fixture.source.stalled.add('new-invoices')
  creation.resolve()
  await fixture.pass(35)
  fixture.loseSource()
  await fixture.failOver({}, ['orders', 'invoices', 'new-invoices'])
  equal(fixture.offsetOf(), 100)
})

test('an empty topic without a mirror holds nothing back', async () => {
  const fixture = await RecoveryFixture.start(AUTO_CREATE)
  fixture.cluster.addTopic('new-empty', 1)
  fixture.source.addTopic('new-empty', 1)
  fixture.work(50)
  await fixture.pass(65)
  deepEqual(pointOf(fixture)?.heldBackBy, [])
  ok((pointOf(fixture)?.ageMs ?? Number.POSITIVE_INFINITY) <= 30_000)
})

test('a deleted source topic holds nothing back', async () => {
  const fixture = await RecoveryFixture.start({}, ['clicks'])
  fixture.source.topics.delete('clicks')
  fixture.work(50)
  await fixture.pass(65)
  await lag(fixture)
  const row = await fixture.failOver({}, ['orders', 'invoices', 'clicks'])
  equal(fixture.offsetOf(), 150)
  doesNotMatch(warnings(row), /clicks|may be missing/)
})

for (const [event, stale, happen] of [
  [
    'a stalled mirror',
    'clicks',
    (fixture: RecoveryFixture) => fixture.source.stalled.add('clicks') && fixture.write('clicks', 5),
  ],
  ['a recreated source topic', 'clicks', (fixture: RecoveryFixture) => fixture.source.addTopic('clicks', 1)],
  [
    'a taken name',
    'new-taken \\(no mirror\\)',
    (fixture: RecoveryFixture) => {
      fixture.cluster.addTopic('new-taken', 1)
      fixture.source.addTopic('new-taken', 1)
      fixture.write('new-taken', 5)
    },
  ],
] as const)
  test(`past the limit, ${event} is given up and named, and the other topics keep their point`, async () => {
    const fixture = await RecoveryFixture.start({ ...LIMIT, ...AUTO_CREATE }, ['clicks'])
    happen(fixture)
    await fixture.pass(240, 30)
    fixture.work(50)
    await fixture.pass(65)
    await lag(fixture)
    for (const validateOnly of [true, false]) {
      const row = await fixture.failOver({ validateOnly }, ['orders', 'invoices', 'clicks'])
      match(
        warnings(row),
        new RegExp(`leaves out these topics, .*: ${stale}\\. Output .* \\(billing\\) .* may be missing`),
      )
      equal(row.groupOffsets?.[1]?.repeatedRecords, 300)
    }
    equal(fixture.offsetOf(), 150)
  })

test("a round that begins while a new mirror's record is written does not cover that mirror", async () => {
  const fixture = await RecoveryFixture.start()
  fixture.source.addTopic('refunds', 1).partitions[0]?.append(batchAt(0, 5))
  const { nowMs } = fixture.clock
  // The record is dated a minute before it is applied.
  fixture.clock.nowMs = () => nowMs.call(fixture.clock) - 60_000
  const created = fixture.engine.createMirror('west', mirrorRequest('refunds'))
  await created.finally(() => Object.assign(fixture.clock, { nowMs }))
  deepEqual([pointOf(fixture)?.ageMs, pointOf(fixture)?.heldBackBy], [null, ['refunds']])
  await fixture.pass(35)
  equal(typeof pointOf(fixture)?.ageMs, 'number')
})

for (const restarts of [false, true])
  test(`a round that began before a new mirror's record stays the point of the others${restarts ? ', also after a restart' : ''}`, async () => {
    const fixture = await RecoveryFixture.start()
    fixture.source.addTopic('refunds', 1).partitions[0]?.append(batchAt(0, 5))
    fixture.source.stalled.add('refunds')
    const { nowMs } = fixture.clock
    fixture.clock.nowMs = () => nowMs.call(fixture.clock) - 60_000
    const created = fixture.engine.createMirror('west', mirrorRequest('refunds'))
    await created.finally(() => Object.assign(fixture.clock, { nowMs }))
    await lag(fixture)
    if (restarts) await fixture.start()
    equal(pointOf(fixture)?.ageMs, null)
    const row = await fixture.failOver({}, ['orders', 'invoices', 'refunds'])
    match(warnings(row), /newer than the recovery point: refunds/)
    equal(fixture.offsetOf(), 100)
  })

test('the age is unknown as soon as a first copy begins, and while a progress topic is paused', async () => {
  const fixture = await RecoveryFixture.start({ 'mirror.progress.topics': 'positions' }, ['positions'])
  fixture.source.addTopic('refunds', 1)
  await fixture.engine.createMirror('west', mirrorRequest('refunds'))
  deepEqual([pointOf(fixture)?.ageMs, pointOf(fixture)?.heldBackBy], [null, ['refunds']])
  await fixture.pass(35)
  equal(typeof pointOf(fixture)?.ageMs, 'number')
  await fixture.engine.alterMirrors('west', 'pause', { selection: { names: ['positions'] }, validateOnly: false })
  deepEqual([pointOf(fixture)?.ageMs, pointOf(fixture)?.heldBackBy], [null, ['positions']])
})

for (const [state, interfere] of [
  [
    'IN_USE',
    (fixture: RecoveryFixture) => Object.assign(fixture.cluster.groups.get('billing') ?? {}, { hasMembers: true }),
  ],
  [
    'CONFLICT',
    (fixture: RecoveryFixture) =>
      fixture.cluster.commit('billing', [{ topic: 'orders', partition: 1, offset: 399, metadata: '' }]),
  ],
] as const)
  test(`a group that is ${state} is not rewound, so the dry run and the result name its offsets`, async () => {
    const fixture = await RecoveryFixture.start()
    await lag(fixture)
    interfere(fixture)
    for (const validateOnly of [true, false])
      match(
        warnings(await fixture.failOver({ validateOnly })),
        /output may be missing.*"billing" to 100 in partition 1/,
      )
  })

test('a dry run names a group that it cannot read on this cluster, because it may not be rewound', async t => {
  const fixture = await RecoveryFixture.start()
  await lag(fixture)
  const unread = /could not be read on this cluster: billing\..*output may be missing/
  doesNotMatch(warnings(await fixture.failOver({ validateOnly: true })), unread)
  t.mock.method(fixture.cluster.groups, 'get', () => {
    throw new Error('the group coordinator is offline')
  })
  match(warnings(await fixture.failOver({ validateOnly: true })), unread)
})

test('a Streams application is told that its state is not rewound', async () => {
  const fixture = await RecoveryFixture.start({}, ['billing-seen-changelog', 'other-counts-changelog'])
  await lag(fixture)
  const row = await fixture.failOver({}, ['orders', 'invoices', 'billing-seen-changelog', 'other-counts-changelog'])
  const ofState = row.warnings?.filter(({ code }) => code === 'STATE_NOT_REWOUND')
  deepEqual(
    textsOf(ofState).map(text => /application ("\w+")/.exec(text)?.[1]),
    ['"billing"'],
  )
})

for (const [event, configs, named] of [
  ['is a progress topic', { 'mirror.progress.topics': 'billing-seen-changelog' }, ['billing-seen-changelog']],
  ['is not in the request', {}, []],
] as const)
  test(`a Streams application is warned if its changelog ${event}`, async () => {
    const fixture = await RecoveryFixture.start(configs, ['billing-seen-changelog'])
    await lag(fixture)
    match(warnings(await fixture.failOver({}, ['orders', 'invoices', ...named])), /Streams application "billing"/)
  })

test('a group that began at the latest offset of a quiet partition does not return to its old records', async () => {
  for (const hasMembers of [false, true]) {
    const fixture = await RecoveryFixture.start({}, ['quiet'])
    fixture.write('quiet', 500, { timeMs: fixture.clock.nowMs() - 3 * 86_400_000 })
    await fixture.pass(35)
    commitAtSource(fixture, 'late', { 'quiet/1': 501 })
    fixture.write('quiet', 1)
    await lag(fixture)
    Object.assign(fixture.cluster.groups.get('late') ?? {}, { hasMembers })
    const selection = { names: ['orders', 'invoices', 'quiet'] }
    const rows = await fixture.engine.alterMirrors('west', 'failover', { selection, validateOnly: false })
    equal(fixture.offsetOf('late', 'quiet'), hasMembers ? 501 : 500)
    match(rows.map(warnings).join(), /skip the records that were older than .*: late\./)
  }
})

for (const [state, waitS, resumed] of [
  ['Ongoing', 45, 400],
  ['PrepareCommit', 125, 100],
  [undefined, 45, 100],
  [undefined, 125, 400],
] as const)
  test(`${waitS} s after its last commit, a job resumes at ${resumed} beside a transaction in the state ${state}`, async () => {
    const fixture = await RecoveryFixture.start({}, ['audit'])
    fixture.write('audit', 5, { producerId: 9n, transactional: true })
    Object.assign(fixture.partition('audit'), { openSince: 0, transaction: { state } })
    fixture.write('audit', 5)
    fixture.work(300)
    await fixture.pass(waitS)
    fixture.loseSource()
    await fixture.failOver({}, ['orders', 'invoices', 'audit'])
    equal(fixture.offsetOf(), resumed)
  })

for (const [hasOthers, resumed] of [
  [false, 400],
  [true, 100],
] as const)
  test(`a mirror that ends before an idle transaction ${hasOthers ? 'lacks the records behind it' : 'lacks nothing'}`, async () => {
    const fixture = await RecoveryFixture.start({}, ['audit'])
    fixture.source.stalled.add('audit')
    fixture.write('audit', 5, { producerId: 9n, transactional: true })
    Object.assign(fixture.partition('audit'), { openSince: 0, transaction: { state: 'Ongoing' } })
    fixture.partition('audit', 0).append(batchAt(1007, 2, { producerId: 8n, transactional: true }))
    Object.assign(fixture.partition('audit', 0), { openSince: 1007, transaction: { state: 'Ongoing', producerId: 8n } })
    for (let batch = 0; batch < 3; batch++) fixture.write('audit', 5, { producerId: 9n, transactional: true })
    fixture.partition('audit').readBatchesMax = 1
    if (hasOthers) fixture.write('audit', 5)
    fixture.work(300)
    await fixture.pass(45)
    fixture.loseSource()
    await fixture.failOver({}, ['orders', 'invoices', 'audit'])
    equal(fixture.offsetOf(), resumed)
  })

test('a source that reports only its high watermarks still has recovery points, with a warning', async () => {
  const fixture = await RecoveryFixture.start()
  fixture.source.admin.hidesUnreplicated = true
  fixture.work(50)
  await fixture.pass(35)
  await lag(fixture)
  await fixture.start()
  match(warnings(await fixture.failOver()), /acknowledged with acks=1 may be missing/)
  equal(fixture.offsetOf(), 150)
})

for (const restarts of [false, true])
  test(`a conflict that a sync has seen is named with its offset${restarts ? ', also after a restart' : ''}`, async () => {
    const fixture = await RecoveryFixture.start({}, ['billing-seen-changelog'])
    fixture.write('orders', 299)
    await fixture.mirrorAll()
    fixture.cluster.commit('billing', [{ topic: 'orders', partition: 1, offset: 399, metadata: '' }])
    await lag(fixture)
    if (restarts) await fixture.start()
    for (const validateOnly of [true, false]) {
      const text = warnings(await fixture.failOver({ validateOnly }, ['orders', 'invoices', 'billing-seen-changelog']))
      match(text, /output may be missing.*"billing" to 100 in partition 1/)
      match(text, /state of the Kafka Streams application "billing"/)
    }
  })

test('a group with members is named if its output is past the rewind limit', async () => {
  const fixture = await RecoveryFixture.start(LIMIT)
  fixture.source.stalled.add('invoices')
  fixture.work(100)
  await fixture.pass(240, 30)
  fixture.work(200)
  await fixture.pass(35)
  Object.assign(fixture.cluster.groups.get('billing') ?? {}, { hasMembers: true })
  await fixture.pass(35)
  fixture.loseSource()
  match(warnings(await fixture.failOver()), /groups \(billing\) have committed may be missing/)
})

function reassignAway({ cluster }: RecoveryFixture, partition: number): void {
  cluster.fence.override(new Map([['max.message.bytes', '78']]))
  cluster.fence.takenAway.add(`${cluster.topicNamed('orders')?.topicId}/${partition}`)
}

/** The kill switch has only the stored state. */
function killSwitchWarning({ cluster }: RecoveryFixture): string {
  const state = new DesiredState()
  for (const stored of cluster.stateRecords) state.apply(decodeStateRecord(stored))
  const link = state.linkByName('west')
  ok(link)
  return uncoveredGroupWarnings(state, link, { topics: new Set(['invoices', 'orders']) }).get('orders') ?? ''
}

test('a failover lists the reset in a reassigned partition if the output has no mirror', async () => {
  const fixture = await RecoveryFixture.start(AUTO_CREATE)
  fixture.cluster.addTopic('new-invoices', 1)
  workInto(fixture, 'new-invoices')
  await fixture.pass(95)
  match(killSwitchWarning(fixture), /"billing" to 100 in partition 1/)
  reassignAway(fixture, 1)
  for (const validateOnly of [true, false])
    match(warnings(await fixture.failOver({ validateOnly })), /not rewound, .*: "billing" to 100 in partition 1\.$/m)
  equal(fixture.offsetOf(), 400)
})

test('a failover without a recovery point warns of the groups in a reassigned partition too', async () => {
  const fixture = new RecoveryFixture()
  await fixture.start()
  for (const topic of ['invoices', 'orders']) fixture.source.addTopic(topic, 2)
  fixture.source.stalled.add('invoices')
  fixture.write('invoices', 100)
  commitAtSource(fixture, 'archive', { 'orders/0': 0 })
  commitAtSource(fixture, 'billing', { 'orders/1': fixture.write('orders', 100) })
  await fixture.engine.createLink(linkRequest('west', syncing), { validateOnly: false, validateLink: true })
  for (const topic of ['invoices', 'orders']) await fixture.engine.createMirror('west', mirrorRequest(topic))
  await fixture.pass(65)
  match(killSwitchWarning(fixture), /no recovery point: "archive", "billing"/)
  reassignAway(fixture, 1)
  for (const validateOnly of [true, false])
    match(warnings(await fixture.failOver({ validateOnly })), /no recovery point: "billing"\. Their output may be/)
  equal(fixture.offsetOf(), 100)
})

test('a reassigned partition does not stop the sync or the upkeep of the offsets in the others', async () => {
  const fixture = await RecoveryFixture.start()
  reassignAway(fixture, 0)
  await fixture.start()
  await fixture.pass(65)
  equal(fixture.engine.describeMirror('west', 'orders').status, 'FAILED')
  fixture.loseSource()
  fixture.cluster.groups.delete('billing')
  await fixture.pass(65)
  equal(fixture.offsetOf(), 100)
  fixture.source.failure = undefined
  await fixture.pass(65)
  commitAtSource(fixture, 'billing', { 'orders/0': 1007, 'orders/1': 60 })
  for (const validateOnly of [true, false])
    doesNotMatch(warnings(await fixture.failOver({ validateOnly })), /final offset sync/)
  equal(fixture.offsetOf(), 60)
})
