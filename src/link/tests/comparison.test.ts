/** The comparison of a mirror's records and groups with its source, in health, the dry runs and `verify`. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { LOSSES_OF_FAILOVER } from '../../core/vocabulary/losses.ts'
import { SourceError } from '../../core/vocabulary/source-error.ts'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { buildBatch } from '../../kafka/protocol/batches/build-batch.ts'
import type { AlterLinkOptions } from '../api/engine-api.ts'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import { commitAtSource, syncing } from '../fakes/groups-fixture.ts'

const HOUR_MS = 3_600_000
const OWN_RETENTION = { 'topic.config.sync.include': 'delete.retention.ms' }
const selection = { names: ['orders'] }

async function mirroring(
  t: TestContext,
  configs: Record<string, string> = {},
  batchesOf = (_nowMs: number) => [batchAt(0, 10), batchAt(10, 10)],
) {
  const fixture = new EngineFixture()
  await fixture.start()
  t.after(() => fixture.engine.stop())
  const [source] = fixture.source.addTopic('orders', 1).partitions
  source?.append(...batchesOf(fixture.clock.nowMs()))
  const request = linkRequest('west', { ...syncing, ...configs })
  await fixture.engine.createLink(request, { validateOnly: false, validateLink: true })
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  await fixture.mirrorAll()
  const topic = fixture.cluster.topicNamed('orders')
  const log = topic?.logs[0]
  ok(source && topic && log)
  const codes = async () => {
    await fixture.clock.advance(10_000)
    await fixture.mirrorAll(1)
    return fixture.engine.describeMirror('west', 'orders').health.reasons.map(({ code }) => code)
  }
  const act = async (action: 'promote' | 'failover', validateOnly: boolean) =>
    (await fixture.engine.alterMirrors('west', action, { selection, validateOnly }))[0]
  const verify = async () => {
    const limits = { partitions: undefined, fromOffset: undefined, toOffset: undefined, maxBytesPerSecond: undefined }
    const { id } = fixture.engine.verifications.begin('west', { selection, ...limits })
    await fixture.settle()
    await fixture.clock.advance(1000)
    await fixture.engine.verifications.ended('west', id)
    return fixture.engine.verifications.describe('west', id)
  }
  return { fixture, source, topic, log, codes, act, verify }
}

const datedBatch = (baseOffset: number, timeMs: number): Buffer =>
  buildBatch({
    baseOffset,
    leaderEpoch: 0,
    records: [{ offsetDelta: 0, timestamp: BigInt(timeMs), key: null, value: null }],
  })

// The mirror stayed HEALTHY, the group was moved forward over the records, and `verify` reported EQUAL.
test('records that only the source has are reported everywhere, until the source deletes them [comparison: standalone]', async t => {
  const { fixture, source, log, codes, act, verify } = await mirroring(t)
  commitAtSource(fixture, 'billing', { 'orders/0': 3 })
  deepEqual(await codes(), [])
  log.logStartOffset = 10

  deepEqual(await codes(), ['RECORDS_MISSING'])
  match(
    (await act('promote', false))?.errorMessage ?? '',
    /starts at offset 10, but the source has records from offset 0/,
  )
  const { warnings = [] } = (await act('failover', true)) ?? {}
  deepEqual(
    warnings.map(({ code }) => code).filter(code => /DIFFER|SKIPS/.test(code)),
    ['RECORDS_DIFFER', 'GROUP_SKIPS_RECORDS'],
  )
  const { outcome, findings, topics } = await verify()
  deepEqual([outcome, topics[0]?.partitions[0]?.difference?.offset], ['DIFFERENT', 0])
  match(findings.map(({ message }) => message).join(), /would skip offsets 3 to 9 of orders-0/)

  source.logStartOffset = 10
  deepEqual(await codes(), [])
  deepEqual([(await verify()).outcome, (await act('promote', true))?.errorMessage], ['EQUAL', null])
})

test('a promote that was accepted before a purge waits, and says why', async t => {
  const { fixture, source, log, act } = await mirroring(t)
  source.append(batchAt(20, 1))
  equal((await act('promote', false))?.errorMessage, null)
  log.logStartOffset = 10
  await fixture.mirrorAll()
  await fixture.clock.advance(2000)
  await fixture.settle()
  const { status, stateTransitionErrors } = fixture.engine.describeMirror('west', 'orders')
  equal(status, 'PENDING_STOPPED')
  match(stateTransitionErrors[0]?.message ?? '', /starts at offset 10/)
})

test('a group that would skip records is not moved', async t => {
  const { fixture, log } = await mirroring(t)
  commitAtSource(fixture, 'billing', { 'orders/0': 3 })
  log.logStartOffset = 10
  await rejects(fixture.engine.moveGroup('west', 'billing'), /would skip offsets 3 to 9 of orders-0/)
})

test('an offset gap at the start of the source is no missing record', async t => {
  const { fixture, log, codes, act } = await mirroring(t, {}, () => [batchAt(10, 10)])
  commitAtSource(fixture, 'billing', { 'orders/0': 3 })
  log.logStartOffset = 10
  deepEqual(await codes(), [])
  deepEqual(
    textsOf((await act('promote', true))?.warnings).filter(text => /skip/.test(text)),
    [],
  )
})

test('a start offset is no difference, but a group below it is', async t => {
  const { fixture, codes, act, verify } = await mirroring(t, { 'mirror.start.offset.spec': 'latest' })
  commitAtSource(fixture, 'billing', { 'orders/0': 3 })
  commitAtSource(fixture, 'current', { 'orders/0': 20 })
  commitAtSource(fixture, 'secret-unsynced', { 'orders/0': 3 })
  deepEqual(await codes(), [])
  const skipping = (await verify()).findings.filter(({ code }) => code === 'GROUP_SKIPS_RECORDS')
  deepEqual(
    skipping.map(({ status, subject }) => [status, subject]),
    [['FAILED', 'billing']],
  )
  for (const validateOnly of [true, false])
    match(
      (await act('promote', validateOnly))?.errorMessage ?? '',
      /"billing" is behind. The group would skip offsets 3 to 19.*GROUP_SKIPS_RECORDS/,
    )
  equal(fixture.engine.describeMirror('west', 'orders').status, 'ACTIVE')

  const accept = ['GROUP_SKIPS_RECORDS'] as const
  const [accepted] = await fixture.engine.alterMirrors('west', 'promote', { selection, validateOnly: false, accept })
  equal(accepted?.errorMessage, null)
  match(textsOf(accepted?.warnings).join(), /billing: The group would skip offsets 3 to 19/)
})

test('a group below the start offset is a cause beforehand, and prevents a failover while the source responds', async t => {
  const { fixture, act } = await mirroring(t, { 'mirror.start.offset.spec': 'latest' })
  const { engine } = fixture
  const causes = async () => (await engine.checkGroupSelection('west')).map(({ code }) => code)
  commitAtSource(fixture, 'current', { 'orders/0': 20 })
  deepEqual(await causes(), [])
  commitAtSource(fixture, 'billing', { 'orders/0': 3 })
  for (const validateOnly of [true, false]) {
    const refusal = /changed nothing. Group "billing" is behind.*offsets 3 to 19.*--accept GROUP_SKIPS_RECORDS/
    match((await act('failover', validateOnly))?.errorMessage ?? '', refusal)
    await rejects(engine.deleteLink('west', { force: true, validateOnly }), { message: refusal })
  }
  deepEqual([engine.describeMirror('west', 'orders').status, await causes()], ['ACTIVE', ['GROUP_SKIPS_RECORDS']])

  const drill = { selection, validateOnly: true, accept: LOSSES_OF_FAILOVER }
  const [previewed] = await engine.alterMirrors('west', 'failover', drill)
  ok(previewed?.warnings?.some(({ code }) => code === 'GROUP_SKIPS_RECORDS'))
  const accepting = { selection, validateOnly: false, accept: ['GROUP_SKIPS_RECORDS'] }
  equal((await engine.alterMirrors('west', 'failover', accepting))[0]?.errorMessage, null)
})

test('a group below the start offset does not prevent a failover if the source hangs', async t => {
  const { fixture, act } = await mirroring(t, { 'mirror.start.offset.spec': 'latest' })
  commitAtSource(fixture, 'billing', { 'orders/0': 3 })
  const thawed = Promise.withResolvers<void>()
  fixture.source.frozen = thawed.promise
  const failover = act('failover', false)
  for (let second = 0; second < 10; second++) {
    await fixture.settle()
    await fixture.clock.advance(1000)
  }
  equal((await failover)?.errorMessage, null)
  thawed.resolve()
})

test('a pending promote waits if a group has moved below the start offset, until a request accepts that', async t => {
  const { fixture, source, act } = await mirroring(t, { 'mirror.start.offset.spec': 'latest' })
  source.append(batchAt(20, 1))
  equal((await act('promote', false))?.errorMessage, null)
  commitAtSource(fixture, 'billing', { 'orders/0': 3 })
  const afterRounds = async () => {
    await fixture.mirrorAll()
    for (let second = 0; second < 10; second++) {
      await fixture.clock.advance(1000)
      await fixture.settle()
    }
    return fixture.engine.describeMirror('west', 'orders')
  }
  const { status, stateTransitionErrors } = await afterRounds()
  deepEqual([status, stateTransitionErrors[0]?.code], ['PENDING_STOPPED', 'GROUP_SKIPS_RECORDS'])
  const accept = ['GROUP_SKIPS_RECORDS'] as const
  await fixture.engine.alterMirrors('west', 'promote', { selection, validateOnly: false, accept })
  equal((await afterRounds()).status, 'STOPPED')
})

test("a mirror's own retention explains only the records that have expired", async t => {
  const { fixture, topic, log, codes, act } = await mirroring(t, OWN_RETENTION, nowMs => [
    datedBatch(0, nowMs - 3 * HOUR_MS),
    datedBatch(1, nowMs),
    datedBatch(2, nowMs),
  ])
  fixture.cluster.alterConfigs(topic.topicId, new Map([['retention.ms', String(HOUR_MS)]]))
  log.logStartOffset = 1
  deepEqual(await codes(), [])
  log.logStartOffset = 2
  deepEqual(await codes(), ['RECORDS_DELETED_EARLY'])
  equal((await act('promote', true))?.errorMessage, null)
  commitAtSource(fixture, 'billing', { 'orders/0': 1 })
  match((await act('promote', false))?.errorMessage ?? '', /group billing: The group would skip offsets 1 to 1/)
})

test('the operator can accept records that were deleted early, as the reason says', async t => {
  const batches = (nowMs: number) => [0, 1].map(offset => datedBatch(offset, nowMs))
  const { fixture, topic, log, codes, verify } = await mirroring(t, OWN_RETENTION, batches)
  fixture.cluster.alterConfigs(topic.topicId, new Map([['retention.ms', String(HOUR_MS)]]))
  log.logStartOffset = 1
  deepEqual(await codes(), ['RECORDS_DELETED_EARLY'])
  match(fixture.engine.describeMirror('west', 'orders').health.reasons[0]?.message ?? '', /--accept-missing-records/)
  const request = { selection: { names: ['orders'] }, validateOnly: false, acceptMissingRecords: true }
  await fixture.engine.alterMirrors('west', 'resume', request)
  deepEqual(await codes(), [])
  equal((await verify()).outcome, 'EQUAL')
})

test('retention.bytes explains a deletion only if the log can have reached that size', async t => {
  const batches = (nowMs: number) => [0, 1, 2, 3].map(offset => datedBatch(offset, nowMs))
  const { fixture, topic, log, codes } = await mirroring(t, OWN_RETENTION, batches)
  const keep = (bytes: number) =>
    fixture.cluster.alterConfigs(topic.topicId, new Map([['retention.bytes', `${bytes}`]]))
  keep(100)
  log.logStartOffset = 2
  deepEqual(await codes(), [])
  log.logStartOffset = 4
  deepEqual(await codes(), ['RECORDS_DELETED_EARLY'])
})

test('no retention explains the old keys that a compacted mirror lacks', async t => {
  const { fixture, topic, log, codes, verify } = await mirroring(t, OWN_RETENTION)
  fixture.cluster.alterConfigs(topic.topicId, new Map([['cleanup.policy', 'compact']]))
  fixture.source.topics.get('orders')?.configs.set('cleanup.policy', { value: 'compact', overridden: true })
  log.logStartOffset = 10
  deepEqual([await codes(), (await verify()).outcome], [['RECORDS_MISSING'], 'DIFFERENT'])
})

test('the operator can accept missing records, but a group that needs them is still reported', async t => {
  const { fixture, log, codes, verify } = await mirroring(t)
  commitAtSource(fixture, 'billing', { 'orders/0': 3 })
  log.logStartOffset = 10
  deepEqual(await codes(), ['RECORDS_MISSING'])
  await fixture.engine.alterMirrors('west', 'resume', { selection, validateOnly: false, acceptMissingRecords: true })
  await fixture.start()
  deepEqual(await codes(), [])
  const { outcome, findings } = await verify()
  deepEqual([outcome, findings[0]?.code], ['EQUAL', 'GROUP_SKIPS_RECORDS'])
})

test('what an own retention has deleted is not missing when the link syncs retention again', async t => {
  const { fixture, topic, log, codes } = await mirroring(t, OWN_RETENTION)
  fixture.cluster.alterConfigs(topic.topicId, new Map([['retention.ms', '1000']]))
  log.logStartOffset = 10
  const change = { name: 'topic.config.sync.include', operation: 'DELETE', value: null } as const
  await fixture.engine.alterLinkConfigs('west', [change], { validateOnly: false })
  deepEqual(await codes(), [])
  log.logStartOffset = 15
  deepEqual(await codes(), ['RECORDS_MISSING'])
})

test('a comparison that keeps failing lowers the health of a mirror that has no other reason', async t => {
  const { log, codes } = await mirroring(t)
  log.isUnreachable = true
  deepEqual([await codes(), await codes(), await codes()], [[], [], ['COMPARISON_FAILING']])
  log.isUnreachable = false
  deepEqual(await codes(), [])
})

test('the readiness report does not repeat a difference that has ended since the last round', async t => {
  const { fixture, source, log, codes } = await mirroring(t)
  log.logStartOffset = 10
  deepEqual(await codes(), ['RECORDS_MISSING'])
  source.logStartOffset = 10
  equal((await fixture.engine.cutovers.check('west', { selection })).ready, true)
})

test('added partitions are reported until the source has them too', async t => {
  const { fixture, topic, codes, act } = await mirroring(t)
  fixture.cluster.growTopic(topic.topicId, 2)
  deepEqual(await codes(), ['PARTITIONS_ADDED'])
  match((await act('promote', true))?.errorMessage ?? '', /the mirror has 2 partitions, but the source topic has 1/)
})

test('a log that cannot be read keeps its last result, and is unknown to a dry run', async t => {
  const { log, codes, verify } = await mirroring(t)
  log.logStartOffset = 10
  deepEqual(await codes(), ['RECORDS_MISSING'])
  log.isUnreachable = true
  deepEqual(await codes(), ['RECORDS_MISSING'])
  match(
    (await verify()).findings.map(({ code, message }) => `${code} ${message}`).join(),
    /NOT_COMPARED The records could not/,
  )
})

test('a verification names the groups that read a mirror without being synced', async t => {
  const groupFilters = [
    { name: 'billing', patternType: 'LITERAL', filterType: 'INCLUDE' },
    { name: 'debug', patternType: 'LITERAL', filterType: 'EXCLUDE' },
  ]
  const { fixture, verify } = await mirroring(t, { 'consumer.offset.group.filters': JSON.stringify({ groupFilters }) })
  for (const group of ['billing', 'debug', 'forgotten']) commitAtSource(fixture, group, { 'orders/0': 3 })
  const found = (await verify()).findings.filter(({ code }) => code === 'GROUPS_NOT_SELECTED')
  match(
    found.map(({ status, message }) => `${status} ${message}`).join('\n'),
    /^WARNING .*: forgotten\..*\nINFO .*: debug\.$/,
  )
})

test("a mirror of Connect's status topic is a warning", async t => {
  const { fixture } = await mirroring(t)
  for (const topic of ['connect-offsets', 'connect-status', 'order-status']) {
    fixture.source.addTopic(topic, 1)
    await fixture.engine.createMirror('west', mirrorRequest(topic))
  }
  await fixture.mirrorAll()
  const [row] = await fixture.engine.alterMirrors('west', 'failover', {
    selection: { pattern: '.*' },
    validateOnly: true,
  })
  deepEqual(
    row?.warnings?.flatMap(({ code, message }) => (code === 'CONNECT_STATUS' ? message.split(':')[0] : [])),
    ['connect-status'],
  )
})

test('a link update tries new credentials, and keeps the working ones unless it names the loss', async t => {
  const { fixture } = await mirroring(t)
  const change = { name: 'bootstrap.servers', operation: 'SET', value: 'other:9092' } as const
  const update = (options: AlterLinkOptions) => fixture.engine.alterLinkConfigs('west', [change], options)
  equal((await update({ validateOnly: true })).isConnected, true)
  fixture.source.failure = new SourceError('login', 'invalid credentials')
  const stored = fixture.cluster.stateRecords.length
  for (const validateOnly of [true, false])
    await rejects(
      update({ validateOnly }),
      /invalid credentials.*keeps its present properties.*--accept SOURCE_CONNECTION/,
    )
  equal(fixture.cluster.stateRecords.length, stored)
  const { isConnected, warnings } = await update({ validateOnly: false, accept: ['SOURCE_CONNECTION'] })
  match(
    `${isConnected} ${warnings[0]?.message}`,
    /^false A connection with the new properties fails: .*invalid credentials/,
  )
  deepEqual(fixture.source.opened.at(-1)?.bootstrapServers, ['other:9092'])
})

test('a link that cannot connect anyway takes new properties that fail too', async t => {
  const { fixture } = await mirroring(t)
  fixture.source.failure = new SourceError('login', 'invalid credentials')
  fixture.source.onTransientError()
  await fixture.clock.advance(1000)
  await fixture.settle()
  const change = { name: 'bootstrap.servers', operation: 'SET', value: 'other:9092' } as const
  equal((await fixture.engine.alterLinkConfigs('west', [change], { validateOnly: false })).isConnected, false)
})
