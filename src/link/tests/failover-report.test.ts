/** A failover estimates what it cannot know, and its report outlasts the response. */
import { deepEqual, doesNotMatch, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { silentLogger } from '../../core/logger.ts'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import type { AlterMirrorRow } from '../api/engine-api.ts'
import { mirrorRequest } from '../fakes/engine-fixture.ts'
import { commitAtSource } from '../fakes/groups-fixture.ts'
import { RecoveryFixture } from '../fakes/recovery-fixture.ts'

const countsOf = ({ groupOffsets = [] }: AlterMirrorRow) =>
  Object.fromEntries(groupOffsets.map(each => [each.group, [each.repeatedRecords, each.estimatedRepeats]]))

/** The job processes 548 orders after the last sync. All of them are mirrored. */
async function afterLastSync(fixture: RecoveryFixture): Promise<void> {
  fixture.work(548)
  await fixture.mirrorAll()
  fixture.loseSource()
}

test('what a group has processed after the last sync is estimated, not reported as 0', async () => {
  const fixture = await RecoveryFixture.start()
  await afterLastSync(fixture)
  for (const validateOnly of [true, false]) {
    const row = await fixture.failOver({ validateOnly })
    deepEqual(countsOf(row), { archive: [0, 5], billing: [0, 548] })
    equal(row.offsetSyncMs, 30_000)
  }
})

test('the backlog of an abandoned group does not count as repeated', async () => {
  const fixture = await RecoveryFixture.start()
  commitAtSource(fixture, 'abandoned', { 'orders/1': 1 })
  await fixture.pass(400, 25)
  await afterLastSync(fixture)
  deepEqual(countsOf(await fixture.failOver()), { abandoned: [0, 548], archive: [0, 0], billing: [0, 548] })
})

test('a final sync leaves nothing to estimate', async () => {
  const fixture = await RecoveryFixture.start()
  fixture.work(548)
  fixture.write('orders', 20)
  await fixture.mirrorAll()
  deepEqual(countsOf(await fixture.failOver()), { archive: [0, 0], billing: [0, 0] })
})

test('the report of a failover survives a restart, and a dry run or a repeated request does not change it', async () => {
  const fixture = await RecoveryFixture.start()
  fixture.source.stalled.add('invoices')
  fixture.work(300)
  await fixture.pass(65)
  await afterLastSync(fixture)
  await fixture.failOver({ validateOnly: true })
  deepEqual(fixture.engine.describeFailover('west'), { timeMs: null, rows: [] })
  const response = await fixture.failOver()
  deepEqual(countsOf(response), { archive: [0, 5], billing: [300, 548] })
  await fixture.failOver()
  await fixture.start()
  const { timeMs, rows } = fixture.engine.describeFailover('west')
  ok(timeMs)
  deepEqual(
    rows.map(row => row.mirrorTopicName),
    ['invoices', 'orders'],
  )
  for (const key of ['groupOffsets', 'warnings', 'recovery', 'offsetSyncMs', 'openTransactions'] as const)
    deepEqual(rows[1]?.[key], response[key], key)
  deepEqual(rows[1]?.partitions[1]?.stopOffset, 948)
})

test('a report that would be too large says what it omits', async () => {
  const fixture = await RecoveryFixture.start()
  for (let index = 0; index < 40; index++) commitAtSource(fixture, `${index}`.padEnd(1000, 'g'), { 'orders/1': 1 })
  await fixture.pass(35)
  equal((await fixture.failOver()).groupOffsets?.length, 42)
  const [, row] = fixture.engine.describeFailover('west').rows
  match(textsOf(row?.warnings).join('\n'), /omits 11 group/)
})

test('a promoted mirror is not in the report', async () => {
  const fixture = await RecoveryFixture.start()
  await fixture.engine.alterMirrors('west', 'promote', { selection: { names: ['orders'] }, validateOnly: false })
  await fixture.pass(35)
  equal(fixture.engine.describeMirror('west', 'orders').status, 'STOPPED')
  deepEqual(fixture.engine.describeFailover('west').rows, [])
})

/** The invoices of 300 orders are missing, and a client of this cluster keeps `billing` from being rewound. */
async function withLostOutput(): Promise<RecoveryFixture> {
  const fixture = await RecoveryFixture.start()
  fixture.source.stalled.add('invoices')
  fixture.work(300)
  commitAtSource(fixture, 'archive', { 'orders/0': 1005 })
  fixture.write('orders', 2, { producerId: 77n, transactional: true })
  await fixture.pass(65)
  Object.assign(fixture.cluster.groups.get('billing') ?? {}, { hasMembers: true })
  for (const { logs } of fixture.cluster.topics.values()) for (const log of logs) log.flushedOffset = log.logEndOffset
  fixture.loseSource()
  return fixture
}

const storedRows = (fixture: RecoveryFixture) =>
  fixture.engine.describeFailover('west').rows.map(({ lags: _, ...row }) => row)

test('a failover that the reconciler finishes warns of lost output', async () => {
  const fixture = await withLostOutput()
  fixture.process.failNext('hand over', new Error('no controller'))
  equal((await fixture.failOver()).errorName, 'MIRROR_BUSY')
  fixture.process.failNext('hand over', undefined)
  await fixture.pass(20)
  const [first] = storedRows(fixture)[1]?.warnings ?? []
  deepEqual([fixture.offsetOf(), first?.code], [400, 'GROUPS_NEED_RESET'])
  match(first?.message ?? '', /"billing" to 100 in partition 1/)
})

test('a client that joins a group while the failover waits is reported', async () => {
  const fixture = await withLostOutput()
  fixture.process.failNext('flush', new Error('the disk is busy'))
  await fixture.failOver()
  Object.assign(fixture.cluster.groups.get('archive') ?? {}, { hasMembers: true })
  await fixture.settle()
  fixture.process.failNext('flush', undefined)
  match(textsOf((await fixture.failOver()).warnings).join(), /"archive" to 1002 in partition 0/)
})

test('the stored report names the topics whose failover has not finished', async () => {
  const fixture = await withLostOutput()
  const pending = () => storedRows(fixture)[0]?.warnings?.find(({ code }) => code === 'ACTION_PENDING')?.message
  fixture.process.failNext('append abort marker', new Error('the disk is busy'))
  await fixture.failOver()
  match(pending() ?? '', /has not finished for orders/)
  fixture.process.failNext('append abort marker', undefined)
  await fixture.pass(20)
  equal(pending(), undefined)
})

test('sweep: a failover has the same report after a kill or a failure at any side effect', async () => {
  const control = await withLostOutput()
  const before = control.process.effects.length
  const { lags: _, ...response } = await control.failOver()
  const effects = control.process.effects.slice(before)
  const expected = storedRows(control)
  deepEqual(expected[1], response)
  const compared = new Set<string>()
  for (const [at, effect] of effects.entries())
    for (const fault of ['before', 'after', 'failure'] as const) {
      const fixture = await withLostOutput()
      if (fault === 'failure') fixture.process.failOnce(at, new Error('refused'))
      else fixture.process.planCrash({ at, side: fault })
      await Promise.all([fixture.failOver().catch(() => {}), fixture.settle().then(() => fixture.pass(20))])
      if (fault !== 'failure') await fixture.start()
      await fixture.pass(20)
      const rows = storedRows(fixture)
      // The fault has come before the decision to stop.
      if (rows.length === 0)
        equal(fixture.engine.describeMirror('west', 'orders').allowedActions.includes('pause'), true)
      else deepEqual(rows, expected, `${fault} ${at}: ${effect}`)
      if (rows.length > 0) compared.add(effect)
      await fixture.engine.stop()
    }
  deepEqual(compared, new Set(effects))
})

test('a check that ends after the stop is unknown in the stored report until it has its result', async () => {
  const fixture = await RecoveryFixture.start({ 'consumer.offset.sync.enable': 'false' })
  fixture.source.addTopic('refunds', 1)
  const responds = Promise.withResolvers<void>()
  fixture.source.metadataSilence = responds.promise
  const response = fixture.engine.alterMirrors('west', 'failover', {
    selection: { pattern: '.*' },
    validateOnly: false,
  })
  await fixture.settle()
  match(textsOf(storedRows(fixture)[0]?.warnings).join(), /does not respond.*were not listed/)
  responds.resolve()
  const [row] = await response
  match(textsOf(row?.warnings).join(), /^These source topics stay behind: refunds/)
  deepEqual(storedRows(fixture)[0]?.warnings, row?.warnings)
})

test("a rewind does not change the estimate of a group's pace", async () => {
  const fixture = await RecoveryFixture.start()
  fixture.source.stalled.add('invoices')
  fixture.work(300)
  fixture.write('orders', 1000)
  await fixture.pass(65)
  fixture.loseSource()
  for (const validateOnly of [true, false])
    deepEqual(countsOf(await fixture.failOver({ validateOnly }))['billing'], [300, 300])
})

const obstacles = {
  'its commit is refused': async ({ process }: RecoveryFixture) =>
    process.failNext('commit group offsets', new Error('no coordinator')),
  'the link stops syncing it meanwhile': ({ engine }: RecoveryFixture) =>
    engine.alterLinkConfigs('west', [{ name: 'consumer.offset.sync.enable', operation: 'SET', value: 'false' }], {
      validateOnly: false,
    }),
}
for (const [cause, happen] of Object.entries(obstacles))
  test(`the report has the offset to which a group must be reset if ${cause}`, async () => {
    const fixture = await withLostOutput()
    fixture.process.failNext('flush', new Error('the disk is busy'))
    await fixture.failOver()
    deepEqual(fixture.engine.describeFailover('west').unfinished, ['invoices', 'orders'])
    await happen(fixture)
    fixture.process.failNext('flush', undefined)
    await fixture.pass(30)
    const text = textsOf(storedRows(fixture)[1]?.warnings).join()
    match(text, /could not set their offsets.*"archive" to 1002 in partition 0, "billing" to 100 in partition 1/)
    doesNotMatch(text, /Groups resume from/)
  })

test('a long error of the source does not block a failover', async () => {
  const fixture = await RecoveryFixture.start()
  fixture.source.failure = { failure: 'tcp', message: 'é'.repeat(40_000) }
  equal((await fixture.failOver()).errorMessage, null)
})

test('the stored report says that a topic which was left behind has a mirror now', async () => {
  const fixture = await RecoveryFixture.start()
  fixture.source.addTopic('refunds', 1)
  await fixture.engine.alterMirrors('west', 'failover', { selection: { pattern: '.*' }, validateOnly: false })
  await fixture.pass(5)
  await fixture.engine.createMirror('west', mirrorRequest('refunds'))
  match(textsOf(storedRows(fixture)[0]?.warnings).join(), /stay behind: refunds.*the link has mirrored refunds\./)
})

test('the deletion of a link that the reconciler finishes logs the warnings of its failover', async t => {
  const fixture = await withLostOutput()
  const warn = t.mock.method(silentLogger, 'warn')
  fixture.process.failNext('hand over', new Error('no controller'))
  await rejects(fixture.engine.deleteLink('west', { force: true, validateOnly: false }))
  fixture.process.failNext('hand over', undefined)
  await fixture.pass(30)
  deepEqual(fixture.engine.listLinks(), [])
  match(warn.mock.calls.map(call => call.arguments[0]).join(), /"billing" to 100 in partition 1/)
})
