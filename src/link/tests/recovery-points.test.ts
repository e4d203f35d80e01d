/** A failover returns the groups to the newest point at which their output was mirrored. */

import { deepEqual, doesNotMatch, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { buildEndMarker } from '../../kafka/protocol/batches/control-batch.ts'
import type { AlterMirrorRow } from '../api/engine-api.ts'
import { batchAt, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import { commitAtSource, syncing } from '../fakes/groups-fixture.ts'
import { RecoveryFixture } from '../fakes/recovery-fixture.ts'
import { TwoNodes } from '../fakes/two-nodes.ts'

/** 300 more orders and their commit are mirrored, but not their invoices. */
async function lagging(configs?: Record<string, string>, more?: readonly string[]) {
  const fixture = await RecoveryFixture.start(configs, more)
  fixture.source.stalled.add('invoices')
  fixture.work(300)
  await fixture.pass(65)
  equal(fixture.offsetOf(), 400)
  return fixture
}

const repeats = (row: AlterMirrorRow) => row.groupOffsets?.map(each => [each.group, each.repeatedRecords])
const warnings = (row: AlterMirrorRow) => textsOf(row.warnings).join('\n')

function commitMarker(fixture: RecoveryFixture, topic: string, producerId: bigint) {
  const partition = fixture.partition(topic)
  const marker = { producerId, producerEpoch: 0, coordinatorEpoch: 0, timestamp: 0n, leaderEpoch: 0 }
  partition.append(buildEndMarker({ ...marker, type: 'commit', offset: partition.highWatermark }))
}

test('a failover that is being planned when its node stops is refused, and the next node rewinds the group', async () => {
  const fixture = await lagging()
  const silence = Promise.withResolvers<void>()
  fixture.source.configSilence = silence.promise
  const refused = rejects(fixture.failOver(), { code: 'COORDINATOR_NOT_AVAILABLE' })
  await fixture.settle()
  const stopped = fixture.engine.stop()
  await fixture.settle()
  silence.resolve()
  await Promise.all([refused, stopped])
  await fixture.start()
  await fixture.failOver()
  equal(fixture.offsetOf(), 100)
  await fixture.engine.stop()
})

test('a group returns to the commit whose output is mirrored, with or without the source', async () => {
  for (const isSourceLost of [false, true]) {
    const fixture = await lagging()
    if (isSourceLost) fixture.loseSource()
    const preview = await fixture.failOver({ validateOnly: true })
    equal(fixture.offsetOf(), 400)
    for (const row of [preview, await fixture.failOver()]) {
      deepEqual(
        [repeats(row), row.recovery?.isUsed, row.recovery?.heldBackBy],
        [
          [
            ['archive', 0],
            ['billing', 300],
          ],
          true,
          ['invoices'],
        ],
      )
      match(warnings(row), /Groups resume from the recovery point of .* latest commits: invoices\.$/m)
    }
    deepEqual([fixture.offsetOf(), fixture.boundsOf('orders')], [100, [0, 400]])
    equal(fixture.cluster.groups.get('billing')?.offsets.get('orders/1')?.metadata, 'of billing')
    const { state, sourceOffset, syncedOffset } = fixture.engine.listGroupOffsets('west').at(-1) ?? {}
    deepEqual([state, sourceOffset, syncedOffset], ['STOPPED', 400, 100])
    match(
      fixture.engine.describeMirror('west', 'orders').reason ?? '',
      /^stopped by failover with the recovery point of 2/,
    )
  }
})

test('an adopted group returns to the recovery point, whoever has committed last', async () => {
  for (const offset of [400, 350])
    for (const restarts of [false, true]) {
      const fixture = await lagging()
      const commit = { topic: 'orders', partition: 1, offset, metadata: 'of billing' }
      fixture.cluster.groups.get('billing')?.offsets.set('orders/1', commit)
      fixture.loseSource()
      await fixture.engine.adoptGroup('west', 'billing')
      if (restarts) await fixture.start()
      const row = await fixture.failOver()
      deepEqual(
        [fixture.offsetOf(), repeats(row)],
        [
          100,
          [
            ['archive', 0],
            ['billing', 300],
          ],
        ],
      )
    }
})

test("a sync that commits during a dry run is not taken for a client's commit", async () => {
  const fixture = await RecoveryFixture.start()
  const open = fixture.cluster.destination.bind(fixture.cluster)
  let [reads, overtaken] = [0, 0]
  fixture.cluster.destination = process => {
    const destination = open(process)
    const offsets: typeof destination.groups.offsets = async group => {
      if (++reads === overtaken) {
        fixture.work(10)
        await fixture.mirrorAll()
        fixture.engine.runTask('west', 'ConsumerOffsetSync')
        await fixture.mirrorAll()
      }
      return await destination.groups.offsets(group)
    }
    return { ...destination, groups: { ...destination.groups, offsets } }
  }
  await fixture.start()
  fixture.source.stalled.add('invoices')
  fixture.work(300)
  await fixture.pass(65)
  const before = reads
  await fixture.failOver({ validateOnly: true })
  // The last read of the next dry run.
  overtaken = reads + (reads - before)
  const row = await fixture.failOver({ validateOnly: true })
  equal(fixture.offsetOf(), 410)
  doesNotMatch(warnings(row), /are not rewound/)
})

test('the last known lag of a failed mirror is reported as outdated', async () => {
  const fixture = await RecoveryFixture.start()
  fixture.source.topics.delete('orders')
  fixture.source.addTopic('orders', 1)
  await fixture.pass(365)
  equal(fixture.engine.describeMirror('west', 'orders').status, 'FAILED')
  match(warnings(await fixture.failOver({ validateOnly: true })), /has failed, so the last known lag omits/)
})

test('on a healthy link, the groups get the commits of the final sync', async () => {
  const fixture = await RecoveryFixture.start()
  fixture.work(50)
  await fixture.mirrorAll()
  for (const row of [await fixture.failOver({ validateOnly: true }), await fixture.failOver()])
    deepEqual(
      [repeats(row), textsOf(row.warnings), row.recovery?.heldBackBy],
      [
        [
          ['archive', 0],
          ['billing', 0],
        ],
        [],
        [],
      ],
    )
  equal(fixture.offsetOf(), 150)
})

test('a mirror does not pass for the output that replaces its records after an unclean election', async () => {
  const fixture = await RecoveryFixture.start()
  fixture.write('invoices', 300)
  await fixture.pass(35)
  fixture.source.stalled.add('invoices')
  fixture.partition('invoices').truncateTo(100)
  fixture.work(300)
  await fixture.pass(65)
  deepEqual(fixture.engine.describeLink('west').recoveryPoint?.heldBackBy, ['invoices'])
  await fixture.failOver()
  equal(fixture.offsetOf(), 100)
})

test('a group does not return to a commit whose input an unclean election has removed', async () => {
  for (const regrown of [30, 80])
    for (const isSeenShort of [true, false]) {
      const fixture = await RecoveryFixture.start()
      for (const topic of ['orders', 'invoices']) fixture.source.stalled.add(topic)
      fixture.work(50)
      await fixture.pass(35)
      for (const topic of ['orders', 'invoices']) fixture.partition(topic).truncateTo(100)
      fixture.source.stalled.clear()
      if (isSeenShort) await fixture.pass(35)
      else fixture.write('orders', regrown)
      await fixture.pass(35)
      fixture.source.stalled.add('invoices')
      fixture.work(regrown)
      await fixture.pass(35)
      await fixture.start()
      await fixture.failOver()
      equal(fixture.offsetOf(), 100, `${regrown} ${isSeenShort}`)
    }
})

test("a commit's epoch reveals records that were written and lost between two rounds", async () => {
  for (const [keptOffset, resumed] of [
    [100, 100],
    [150, 150],
  ] as const) {
    const fixture = await RecoveryFixture.start()
    await fixture.pass(35)
    const { leaderEpoch } = fixture.partition('orders')
    fixture.source.groups
      .get('billing')
      ?.set('orders/1', { offset: fixture.write('orders', 50), metadata: '', leaderEpoch })
    fixture.partition('orders').truncateTo(keptOffset)
    fixture.write('orders', 80)
    await fixture.pass(65)
    await fixture.failOver()
    equal(fixture.offsetOf(), resumed)
  }
})

test('a clean election in an idle topic holds no recovery point back, even after its failover', async () => {
  const fixture = await RecoveryFixture.start()
  fixture.partition('invoices').leaderEpoch++
  await fixture.pass(65)
  deepEqual(fixture.engine.describeLink('west').recoveryPoint?.heldBackBy, [])
  const request = { selection: { names: ['invoices'] }, validateOnly: false }
  await fixture.engine.alterMirrors('west', 'failover', request)
  commitAtSource(fixture, 'billing', { 'orders/0': 1007, 'orders/1': fixture.write('orders', 5) })
  await fixture.pass(65)
  deepEqual([textsOf((await fixture.failOver({}, ['orders'])).warnings), fixture.offsetOf()], [[], 105])
})

test('a dry run counts the commits that the final sync would read', async () => {
  const fixture = await lagging()
  fixture.work(50)
  await fixture.mirrorAll()
  deepEqual(repeats(await fixture.failOver({ validateOnly: true })), [
    ['archive', 0],
    ['billing', 350],
  ])
})

test('the recovery point is that of the topics in the request', async () => {
  const fixture = await RecoveryFixture.start({}, ['clicks'])
  fixture.source.stalled.add('clicks')
  fixture.write('clicks', 10)
  fixture.work(100)
  await fixture.pass(60)
  fixture.source.stalled.add('invoices')
  fixture.work(100)
  await fixture.pass(60)
  fixture.loseSource()
  await fixture.start()
  const expected = [
    [['orders', 'invoices', 'clicks'], 200],
    [['orders', 'invoices'], 100],
    [['orders'], 0],
  ] as const
  for (const [names, count] of expected)
    deepEqual(repeats(await fixture.failOver({ validateOnly: true }, names)), [
      ['archive', 0],
      ['billing', count],
    ])
  await fixture.failOver()
  equal(fixture.offsetOf(), 200)
})

test('a mirror that is behind for an hour leaves recent recovery points to the others', async () => {
  const fixture = await RecoveryFixture.start({}, ['clicks'])
  fixture.source.stalled.add('clicks')
  fixture.write('clicks', 10)
  for (let round = 0; round < 60; round++) {
    if (round === 50) fixture.source.stalled.add('invoices')
    fixture.work(1)
    await fixture.pass(60, 60)
  }
  const all = ['orders', 'invoices', 'clicks']
  deepEqual(repeats(await fixture.failOver({ validateOnly: true, useRecoveryPoint: true }, all)), [
    ['archive', 0],
    ['billing', 60],
  ])
  await fixture.failOver()
  equal(fixture.offsetOf(), 150)
})

test('beyond the limit, the groups keep their latest offsets unless the request says otherwise', async () => {
  const cases = [
    [{}, 410, /are 2 min newer than the recovery point\. The limit is 1 min 40 s .*: invoices\. Output/],
    [{ useRecoveryPoint: true }, 100, /Groups resume from the recovery point/],
    [{ useLatestOffsets: true }, 410, /latest offsets, as requested\..*: invoices\. Output .* may be missing/],
  ] as const
  for (const [options, offset, warning] of cases) {
    const fixture = await lagging({ 'consumer.offset.rewind.max.ms': '100000' })
    await fixture.pass(30)
    fixture.work(10)
    await fixture.pass(30)
    match(warnings(await fixture.failOver(options)), warning)
    equal(fixture.offsetOf(), offset)
  }
})

/** The job goes on for half an hour, and none of its invoices arrives. */
async function workWithoutOutput(fixture: RecoveryFixture): Promise<void> {
  fixture.source.stalled.add('invoices')
  for (let round = 0; round < 6; round++) {
    fixture.work(10)
    await fixture.pass(300, 60)
  }
}

test('without a limit, the groups return to a recovery point of any age, also after a restart', async () => {
  const fixture = await RecoveryFixture.start()
  await workWithoutOutput(fixture)
  fixture.loseSource()
  await fixture.start()
  for (const validateOnly of [true, false]) {
    const row = await fixture.failOver({ validateOnly })
    deepEqual(repeats(row)?.at(-1), ['billing', 60])
    doesNotMatch(warnings(row), /may be missing/)
  }
  equal(fixture.offsetOf(), 100)
})

test('a limit that the operator has set applies even if it equals the default', async () => {
  const fixture = await RecoveryFixture.start({ 'consumer.offset.rewind.max.ms': '900000' })
  await workWithoutOutput(fixture)
  match(warnings(await fixture.failOver()), /may be missing/)
  equal(fixture.offsetOf(), 160)
})

test('without a limit, a failover gives up only the topics that have never reached a recovery point', async () => {
  const fixture = new RecoveryFixture()
  await fixture.start()
  await fixture.engine.createLink(linkRequest('west', syncing), { validateOnly: false, validateLink: true })
  const all = ['clicks', 'orders', 'invoices']
  fixture.source.stalled.add('clicks')
  for (const topic of all) {
    fixture.source.addTopic(topic, 2)
    if (topic === 'clicks') fixture.write(topic, 5)
    await fixture.engine.createMirror('west', mirrorRequest(topic))
  }
  fixture.work(100)
  await fixture.pass(65)
  await workWithoutOutput(fixture)
  match(warnings(await fixture.failOver({}, all)), /leaves out these topics, .*: clicks\. Output/)
  equal(fixture.offsetOf(), 100)
})

test('without a limit, the mirror of a topic that the source deleted long ago rewinds no group', async () => {
  const fixture = await RecoveryFixture.start({}, ['clicks'])
  fixture.source.stalled.add('clicks')
  fixture.write('clicks', 5)
  await fixture.pass(65)
  fixture.source.topics.delete('clicks')
  for (let round = 0; round < 6; round++) {
    fixture.work(10)
    await fixture.pass(300, 60)
  }
  fixture.loseSource()
  await fixture.start()
  doesNotMatch(warnings(await fixture.failOver({}, ['orders', 'invoices', 'clicks'])), /may be missing/)
  equal(fixture.offsetOf(), 160)
})

test('both options together are refused', async () => {
  const fixture = await lagging()
  const both = { useRecoveryPoint: true, useLatestOffsets: true }
  await rejects(fixture.failOver(both), { code: 'FAILOVER_OPTIONS_CONFLICT' })
  equal(fixture.engine.describeMirror('west', 'orders').status, 'ACTIVE')
})

test('the time since the source was lost does not count against the limit', async () => {
  const fixture = await lagging()
  fixture.loseSource()
  await fixture.pass(3600, 600)
  await fixture.failOver()
  equal(fixture.offsetOf(), 100)
})

test('sweep: a failover that is killed at any side effect still rewinds the group', async () => {
  for (let at = 0, isKilled = true; isKilled; at++)
    for (const side of ['before', 'after'] as const) {
      const fixture = await lagging()
      fixture.loseSource()
      fixture.process.planCrash({ at, side })
      const ended = fixture.failOver().catch(() => {})
      await fixture.pass(10)
      await ended
      isKilled = fixture.process.killed
      await fixture.start()
      await fixture.failOver()
      await fixture.pass(15)
      const states = fixture.engine.listMirrors({ link: 'west', status: undefined }).map(({ status }) => status)
      deepEqual([states, fixture.offsetOf()], [['STOPPED', 'STOPPED'], 100], `killed ${side} effect ${at}`)
    }
})

test('a request counts the topics that an earlier one has just failed over', async () => {
  const fixture = await lagging()
  await fixture.engine.alterMirrors('west', 'failover', { selection: { names: ['invoices'] }, validateOnly: false })
  await fixture.pass(60)
  await fixture.failOver()
  equal(fixture.offsetOf(), 100)
})

test('the forced deletion of a link rewinds the groups too', async () => {
  const fixture = await lagging()
  for (const validateOnly of [true, false]) {
    const report = await fixture.engine.deleteLink('west', { force: true, validateOnly })
    match(textsOf(report.warnings).join('\n'), /^orders: Groups resume from the recovery point of .*: invoices\.$/m)
  }
  equal(fixture.offsetOf(), 100)
})

test('a group with members here, or with a commit of a local client, is left alone', async () => {
  const fixture = await lagging()
  commitAtSource(fixture, 'audit', { 'orders/1': 400 })
  await fixture.pass(30)
  const [billing, audit] = ['billing', 'audit'].map(group => fixture.cluster.groups.get(group))
  ok(billing && audit)
  billing.hasMembers = true
  audit.offsets.set('orders/1', { topic: 'orders', partition: 1, offset: 350, metadata: '' })
  const { groupOffsets } = await fixture.failOver()
  deepEqual(
    groupOffsets?.map(({ group, state, repeatedRecords }) => [group, state, repeatedRecords]),
    [
      ['archive', 'SYNCED', 0],
      ['audit', 'CONFLICT', null],
      ['billing', 'IN_USE', null],
    ],
  )
  deepEqual([fixture.offsetOf(), fixture.offsetOf('audit')], [400, 350])
})

test('a group whose first commit is newer than the recovery point returns to the log start offset', async () => {
  const fixture = await RecoveryFixture.start()
  fixture.partition('orders').logStartOffset = 40
  fixture.source.stalled.add('invoices')
  fixture.work(300)
  commitAtSource(fixture, 'new', { 'orders/1': 400 })
  await fixture.pass(30)
  const row = await fixture.failOver()
  deepEqual(repeats(row), [
    ['archive', 0],
    ['billing', 300],
    ['new', 360],
  ])
  match(warnings(row), /had no commit then, and resume at the log start offset: new\./)
  doesNotMatch(warnings(row), /may be missing/)
  equal(fixture.offsetOf('new'), 40)
})

test('a group that the link had not read before keeps its offset, with a warning', async () => {
  const fixture = await lagging()
  commitAtSource(fixture, 'secret-old', { 'orders/1': 400 })
  await fixture.pass(30)
  const value = JSON.stringify({ groupFilters: [{ name: '*', patternType: 'LITERAL', filterType: 'INCLUDE' }] })
  const change = { name: 'consumer.offset.group.filters', operation: 'SET', value } as const
  await fixture.engine.alterLinkConfigs('west', [change], { validateOnly: false })
  await fixture.pass(30)
  match(
    warnings(await fixture.failOver()),
    /does not know where these groups were at the recovery point: secret-old\. Output/,
  )
  deepEqual([fixture.offsetOf(), fixture.offsetOf('secret-old')], [100, 400])
})

test('output counts only with the marker of its transaction, whatever a later transaction does', async () => {
  for (const hasMarker of [false, true]) {
    const fixture = await RecoveryFixture.start()
    fixture.work(300, { producerId: 7n, transactional: true })
    await fixture.pass(35)
    fixture.write('invoices', 2, { producerId: 8n, transactional: true })
    if (hasMarker) commitMarker(fixture, 'invoices', 7n)
    await fixture.mirrorAll()
    fixture.loseSource()
    await fixture.failOver()
    equal(fixture.offsetOf(), hasMarker ? 400 : 100)
  }
})

test("output above the source's high watermark holds the recovery point back", async () => {
  const fixture = await RecoveryFixture.start()
  fixture.source.admin.unreplicated = 5
  fixture.work(300)
  await fixture.pass(35)
  await fixture.failOver()
  equal(fixture.offsetOf(), 100)
})

test('the records of a recovery point survive a power failure', async () => {
  const fixture = await RecoveryFixture.start()
  fixture.work(300)
  await fixture.pass(35)
  fixture.loseSource()
  await fixture.start()
  await fixture.failOver()
  deepEqual([fixture.offsetOf(), fixture.boundsOf('invoices')], [400, [0, 400]])
})

test('a log that cannot be read holds the recovery point back', async () => {
  const fixture = await RecoveryFixture.start()
  fixture.source.stalled.add('invoices')
  fixture.cluster.unreachable.add('invoices')
  fixture.work(300)
  await fixture.pass(65)
  fixture.cluster.unreachable.clear()
  await fixture.failOver()
  equal(fixture.offsetOf(), 100)
})

test('a recovery point is stored although the first attempt fails', async () => {
  const fixture = await lagging()
  fixture.process.failNext('append state', new Error('the state topic has no leader'))
  fixture.source.stalled.clear()
  await fixture.mirrorAll()
  // No later round can make up for the failed write.
  fixture.loseSource()
  await fixture.pass(10)
  fixture.process.failNext('append state', undefined)
  await fixture.pass(65)
  await fixture.start()
  await fixture.failOver()
  equal(fixture.offsetOf(), 400)
})

test('a failover finishes although a group cannot be rewound, and names it', async () => {
  const fixture = await lagging()
  fixture.loseSource()
  fixture.process.failNext('commit group offsets', new Error('no coordinator'))
  const result = fixture.failOver()
  await fixture.pass(10, 1)
  match(warnings(await result), /offsets could not be lowered: billing \(no coordinator\)/)
  equal(fixture.engine.describeMirror('west', 'orders').status, 'STOPPED')
  fixture.process.failNext('commit group offsets', undefined)
  await fixture.pass(2, 1)
  equal(fixture.offsetOf(), 100)
})

test('the deletion of a link waits for a rewind that its failover has deferred, also for members', async () => {
  const fixture = await lagging()
  const { engine } = fixture
  fixture.loseSource()
  fixture.process.failNext('commit group offsets', new Error('no coordinator'))
  const deletion = engine.deleteLink('west', { force: true, validateOnly: false })
  await Promise.all([rejects(deletion, /"orders".*--accept GROUP_OFFSETS_DELETED/), fixture.pass(80, 1)])
  const statuses = engine.listMirrors({ link: undefined, status: undefined }).map(({ status }) => status)
  deepEqual([statuses, fixture.offsetOf()], [['STOPPED', 'STOPPED'], 400])
  const billing = fixture.cluster.groups.get('billing')
  ok(billing)
  billing.hasMembers = true
  fixture.process.failNext('commit group offsets', undefined)
  await fixture.pass(120)
  equal(engine.listLinks().length, 1)
  billing.hasMembers = false
  await fixture.pass(120)
  deepEqual([engine.listLinks(), fixture.offsetOf()], [[], 100])
})

// Kafka reports the start offset -1 without an error while a share coordinator is down.
for (const outage of ['error', 'unknown'] as const)
  test(`a share group whose read is ${outage} in a failover is rewound when its coordinator returns`, async t => {
    const fixture = await RecoveryFixture.start()
    t.after(() => fixture.engine.stop())
    const acknowledge = (offset: number) => fixture.source.shareGroups?.set('jobs', new Map([['orders/1', offset]]))
    acknowledge(100)
    await fixture.pass(65)
    fixture.source.stalled.add('invoices')
    fixture.work(300)
    acknowledge(400)
    await fixture.pass(65)
    fixture.loseSource()
    const jobs = fixture.cluster.shareGroups.get('jobs')
    ok(jobs)
    jobs.outage = outage
    const result = fixture.failOver()
    await fixture.pass(20, 1)
    match(warnings(await result), /offsets could not be lowered: jobs /)
    await fixture.start()
    await fixture.pass(5, 1)
    equal(jobs.offsets.get('orders/1')?.offset, 400)
    jobs.outage = undefined
    await fixture.pass(2, 1)
    equal(jobs.offsets.get('orders/1')?.offset, 100)
  })

test('a mirror that is newer than the recovery point is named', async () => {
  const fixture = await lagging()
  fixture.source.addTopic('refunds', 1)
  await fixture.engine.createMirror('west', mirrorRequest('refunds'))
  const row = await fixture.failOver({}, ['orders', 'invoices', 'refunds'])
  match(warnings(row), /These mirrors are newer than the recovery point: refunds\./)
  equal(fixture.offsetOf(), 100)
})

test('a mirror in its first copy is named although no group has committed since', async () => {
  const fixture = await RecoveryFixture.start()
  fixture.source.addTopic('refunds', 1)
  fixture.write('refunds', 50)
  fixture.source.stalled.add('refunds')
  await fixture.engine.createMirror('west', mirrorRequest('refunds'))
  await fixture.pass(35)
  const row = await fixture.failOver({}, ['orders', 'invoices', 'refunds'])
  match(warnings(row), /newer than the recovery point: refunds\. Output .* may be missing/)
})

test('a request that omits a topic of an earlier failover is told what that topic lacks', async () => {
  for (const fixture of [await lagging(), await RecoveryFixture.start()]) {
    await fixture.engine.alterMirrors('west', 'failover', { selection: { names: ['invoices'] }, validateOnly: false })
    const isWarned = /earlier failover left out records of these topics: invoices\./.test(
      warnings(await fixture.failOver({}, ['orders'])),
    )
    equal(isWarned, fixture.offsetOf() === 400)
  }
})

test('a failover names the groups that the link no longer syncs, and an option without effect', async () => {
  const others = JSON.stringify({ groupFilters: [{ name: 'other', patternType: 'LITERAL', filterType: 'INCLUDE' }] })
  const reset = /'orders' are not rewound, .*: "billing" to 100 in partition 1\.$/m
  const cases = [
    ['consumer.offset.group.filters', others, [reset]],
    ['consumer.offset.sync.enable', 'false', [reset, /No group is rewound, because the link does not sync/]],
    ['consumer.offset.rewind.max.ms', '0', [/^No group is rewound, because consumer.offset.rewind.max.ms is 0\.$/]],
  ] as const
  for (const [name, value, expected] of cases) {
    const fixture = await lagging()
    await fixture.engine.alterLinkConfigs('west', [{ name, operation: 'SET', value }], { validateOnly: false })
    await fixture.pass(35)
    const text = warnings(await fixture.failOver({ useRecoveryPoint: true, accept: ['GROUPS_NOT_SELECTED'] }))
    for (const warning of expected) match(text, warning)
    equal(fixture.offsetOf(), 400)
  }
})

test('a link shows the age of its recovery point, what holds it back, and a missed objective', async () => {
  const fixture = await RecoveryFixture.start({ 'recovery.point.objective.ms': '90000' })
  const shown = () => {
    const { recoveryPoint, health } = fixture.engine.describeLink('west')
    const missed = health.reasons.find(({ code }) => code === 'RECOVERY_POINT_TOO_OLD')
    return [Math.round((recoveryPoint?.ageMs ?? Number.NaN) / 1000), recoveryPoint?.heldBackBy, missed?.message]
  }
  deepEqual(shown(), [5, [], undefined])
  fixture.source.stalled.add('invoices')
  fixture.work(1)
  await fixture.pass(100)
  const message =
    'the recovery point is 1 min 45 s old, and the objective is 1 min 30 s. Check the lag and the open transactions of the mirrors that hold it back: invoices'
  deepEqual(shown(), [105, ['invoices'], message])
  ok((fixture.engine.lagHistory.samples('west').at(-1)?.recoveryPointAgeMs ?? 0) > 100_000)
  fixture.source.stalled.clear()
  await fixture.pass(5)
  deepEqual(shown(), [20, [], undefined])
})

test('the recovery point ages while a group cannot be read, although the mirrors keep up', async () => {
  const fixture = await RecoveryFixture.start({ 'recovery.point.objective.ms': '90000' })
  const ageSeconds = () => Math.round((fixture.engine.describeLink('west').recoveryPoint?.ageMs ?? Number.NaN) / 1000)
  fixture.source.deniedGroups.add('billing')
  fixture.work(1)
  await fixture.pass(100)
  equal(ageSeconds(), 105)
  const missed = fixture.engine.describeLink('west').health.reasons.at(-1)
  match(missed?.message ?? '', /1 min 45 s old.*The offset sync fails for at least one group$/)
  fixture.source.deniedGroups.clear()
  await fixture.pass(10)
  ok(ageSeconds() <= 10)
})

test('an outage before a failover does not date the recovery point of later mirrors', async () => {
  const fixture = await RecoveryFixture.start()
  fixture.loseSource()
  await fixture.pass(60)
  await fixture.failOver()
  await fixture.pass(600)
  fixture.source.failure = undefined
  await fixture.pass(60)
  fixture.source.addTopic('refunds', 1)
  await fixture.engine.createMirror('west', mirrorRequest('refunds'))
  await fixture.pass(1, 1)
  fixture.source.deniedGroups.add('billing')
  await fixture.pass(90)
  const { ageMs, awaitsGroups } = fixture.engine.describeLink('west').recoveryPoint ?? {}
  deepEqual([ageMs, awaitsGroups], [null, true])
})

test('the age is unknown while a mirror is in its first copy', async () => {
  const fixture = await RecoveryFixture.start()
  fixture.source.addTopic('refunds', 1)
  fixture.write('refunds', 10)
  fixture.source.stalled.add('refunds')
  await fixture.engine.createMirror('west', mirrorRequest('refunds'))
  await fixture.pass(30)
  const { ageMs, heldBackBy } = fixture.engine.describeLink('west').recoveryPoint ?? {}
  deepEqual([ageMs, heldBackBy], [null, ['refunds']])
})

test("a dry run of some topics does not make the others hold the link's recovery point back", async () => {
  const fixture = await RecoveryFixture.start()
  await fixture.failOver({ validateOnly: true }, ['orders'])
  deepEqual(fixture.engine.describeLink('west').recoveryPoint?.heldBackBy, [])
})

test('a failover lists the transactional producers that wrote after the recovery point', async () => {
  const fixture = await RecoveryFixture.start()
  const transaction = (producerId: bigint) => fixture.write('orders', 2, { producerId, transactional: true })
  fixture.source.transactionalIds.set(6n, 'billing-6')
  transaction(5n)
  commitMarker(fixture, 'orders', 5n)
  await fixture.pass(35)
  transaction(6n)
  commitMarker(fixture, 'orders', 6n)
  transaction(7n)
  await fixture.mirrorAll()
  fixture.loseSource()
  const open = {
    producerId: 7,
    transactionalId: null,
    partition: 1,
    firstOffset: 106,
    lastOffset: 107,
    abortedOffset: 106,
  }
  const producers = [
    {
      producerId: 6,
      transactionalId: 'billing-6',
      partition: 1,
      firstOffset: 103,
      lastOffset: 105,
      abortedOffset: null,
    },
    open,
  ]
  deepEqual((await fixture.failOver({ validateOnly: true })).splitTransactions, { producers, isComplete: true })
  for (const log of fixture.cluster.topicNamed('orders')?.logs ?? []) log.flushedOffset = log.logEndOffset
  await fixture.start()
  const unknown = { producers: [{ ...open, firstOffset: null, lastOffset: null }], isComplete: false }
  deepEqual((await fixture.failOver()).splitTransactions, unknown)
  deepEqual(fixture.engine.describeMirror('west', 'orders').splitTransactions, unknown)
})

test('the forced deletion of a link names the transactions that it may have split', async () => {
  const fixture = await RecoveryFixture.start()
  fixture.write('orders', 2, { producerId: 7n, transactional: true })
  await fixture.mirrorAll()
  const report = await fixture.engine.deleteLink('west', { force: true, validateOnly: false })
  match(
    textsOf(report.warnings).join('\n'),
    /^orders: .* may be split: 7 \(partition 1, first offset 100, last offset 101, aborted from 100\)\.$/m,
  )
})

test('a dry run lists the transactional producers of the partitions that another node leads', async () => {
  const nodes = new TwoNodes()
  await nodes.start()
  const engine = nodes.engines[1]
  await engine.createLink(linkRequest('west'), { validateOnly: false, validateLink: false })
  const { partitions } = nodes.source.addTopic('orders', 2)
  await engine.createMirror('west', mirrorRequest('orders'))
  partitions[1]?.append(batchAt(0, 3, { producerId: 7n, transactional: true }))
  await nodes.mirrorAll()
  const [row] = await engine.alterMirrors('west', 'failover', { selection: { pattern: '.*' }, validateOnly: true })
  const producers = [
    { producerId: 7, transactionalId: null, partition: 1, firstOffset: 0, lastOffset: 2, abortedOffset: 0 },
  ]
  deepEqual(row?.splitTransactions, { producers, isComplete: true })
  await nodes.stop()
})

test('after the kill switch, a failover and its dry run leave the groups alone and list their offsets', async () => {
  const fixture = await lagging()
  fixture.cluster.fence.override(new Map([['max.message.bytes', '78']]))
  for (const topic of ['orders', 'invoices'])
    for (const partition of [0, 1])
      fixture.cluster.fence.takenAway.add(`${fixture.cluster.topicNamed(topic)?.topicId}/${partition}`)
  for (const validateOnly of [true, false]) {
    const text = warnings(await fixture.failOver({ validateOnly }))
    match(text, /are not rewound, .*: "billing" to 100 in partition 1\.$/m)
    doesNotMatch(text, /Groups resume|cannot return/)
  }
  equal(fixture.offsetOf(), 400)
})

// The stop leaves the offsets of such a partition alone, so the report must not promise to rewind them.
for (const [partition, resumed] of [
  [0, 100],
  [1, 400],
] as const)
  test(`a job in partition 1 resumes at ${resumed} as reported, if only partition ${partition} was reassigned away`, async () => {
    const fixture = await lagging()
    fixture.cluster.fence.override(new Map([['max.message.bytes', '78']]))
    fixture.cluster.fence.takenAway.add(`${fixture.cluster.topicNamed('orders')?.topicId}/${partition}`)
    for (const validateOnly of [true, false]) {
      const row = await fixture.failOver({ validateOnly })
      const isListed = /are not rewound, .*: "billing" to 100 in partition 1\.$/m.test(warnings(row))
      deepEqual([repeats(row)?.at(-1), isListed], [['billing', 400 - resumed], resumed === 400])
    }
    equal(fixture.offsetOf(), resumed)
  })
