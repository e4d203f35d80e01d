/** Retention deletes no record that a synced group has yet to read, however long the source was down. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import type { AlterMirrorRow } from '../api/engine-api.ts'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import { commitAtSource, syncing } from '../fakes/groups-fixture.ts'

const DAY_MS = 86_400_000
const WEEK = String(7 * DAY_MS)
const selection = { names: ['orders'] }

/** `billing` has read 400 of 1,000 records in the second partition, and `audit` has read all of them. */
async function mirroring(t: TestContext, { isFenced = false, ageMs = 8 * DAY_MS, link = {}, atSource = {} } = {}) {
  const fixture = new EngineFixture()
  const { cluster, clock } = fixture
  clock.skip(30 * DAY_MS)
  const fence = { 'max.message.bytes': '78', 'retention.ms': '-1', 'retention.bytes': '-1' }
  if (isFenced) cluster.fence.override(new Map(Object.entries(fence)))
  await fixture.start()
  t.after(() => fixture.engine.stop())
  const request = linkRequest('west', { ...syncing, ...link })
  await fixture.engine.createLink(request, { validateOnly: false, validateLink: true })
  const source = fixture.source.addTopic('orders', 2)
  for (const [key, value] of Object.entries({ 'retention.ms': WEEK, 'retention.bytes': '-1', ...atSource }))
    source.configs.set(key, { value, overridden: true })
  for (const offset of [0, 500]) source.partitions[1]?.append(batchAt(offset, 500, { timeMs: clock.nowMs() - ageMs }))
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  commitAtSource(fixture, 'audit', { 'orders/1': 1000 })
  commitAtSource(fixture, 'billing', { 'orders/0': 0, 'orders/1': 400 })
  const pass = async (seconds: number): Promise<void> => {
    for (let passed = 0; passed < seconds; passed += 5) {
      await fixture.mirrorAll(1)
      await clock.advance(5000)
    }
    await fixture.settle()
  }
  await pass(65)
  const topic = cluster.topicNamed('orders')
  const log = topic?.logs[1]
  ok(topic && log)
  log.bytesAtRisk = 9000
  const act = async (action: 'failover' | 'promote', options: { validateOnly?: true; keepRetention?: true } = {}) =>
    (await fixture.engine.alterMirrors('west', action, { selection, validateOnly: false, ...options }))[0]
  const reads = async (offset: number): Promise<void> => {
    cluster.commit('billing', [{ topic: 'orders', partition: 1, offset, metadata: '' }])
    await pass(15)
  }
  const limit = (key = 'retention.ms') => topic.configs.get(key) ?? cluster.defaultConfigs.get(key)
  return { fixture, topic, log, pass, act, reads, limit }
}

const holdOf = (row: Pick<AlterMirrorRow, 'warnings'> | undefined): string =>
  textsOf(row?.warnings?.filter(({ code }) => code === 'RETENTION_HELD')).join()

for (const isFenced of [false, true]) {
  for (const action of ['failover', 'promote'] as const)
    test(`a ${action} keeps expired records until the group has read them (fence: ${isFenced})`, async t => {
      const { fixture, pass, act, reads, limit } = await mirroring(t, { isFenced })
      const preview = await act(action, { validateOnly: true })
      match(holdOf(preview), /have not read: billing\. .* retention\.ms=604800000 again/)
      equal(preview?.retentionBytesAtRisk, 0)
      if (action === 'failover') fixture.source.failure = { failure: 'tcp', message: 'no connection' }
      await act(action)
      await pass(15)
      deepEqual([fixture.engine.describeMirror('west', 'orders').status, limit()], ['STOPPED', '-1'])
      await fixture.start()
      await reads(999)
      equal(limit(), '-1')
      await reads(1000)
      equal(limit(), WEEK)
      equal(fixture.engine.describeHistory('west', 'orders')[0]?.event, 'retentionHoldEnded')
    })

  test(`a failover that is repeated after the hold still returns the limit (fence: ${isFenced})`, async t => {
    const { fixture, pass, act, reads, limit } = await mirroring(t, { isFenced })
    fixture.process.failNext('hand over', new Error('no controller'))
    equal((await act('failover'))?.errorName, 'MIRROR_BUSY')
    await fixture.start()
    await pass(25)
    match(holdOf(fixture.engine.describeFailover('west').rows[0]), /billing/)
    equal(limit(), '-1')
    await reads(1000)
    equal(limit(), WEEK)
  })
}

for (const [ageDays, expected] of [
  [3, WEEK],
  [4, '-1'],
] as const)
  test(`unread records that are ${ageDays} days old leave a retention of a week at ${expected}`, async t => {
    const { act, limit } = await mirroring(t, { ageMs: ageDays * DAY_MS })
    await act('failover')
    equal(limit(), expected)
  })

test('a size limit is held only if it would delete unread records, and a compacted topic needs no hold', async t => {
  for (const [atSource, bytes, expected] of [
    [{}, 9000, '-1'],
    [{}, 0, '5000'],
    [{ 'cleanup.policy': 'compact' }, 9000, '5000'],
  ] as const) {
    const limits = { ageMs: 0, atSource: { 'retention.bytes': '5000', ...atSource } }
    const { log, act, reads, limit } = await mirroring(t, limits)
    log.bytesAtRisk = bytes
    await act('failover')
    deepEqual([limit(), limit('retention.bytes')], [WEEK, expected])
    await reads(1000)
    equal(limit('retention.bytes'), '5000')
  }
})

test('the hold also covers the records that have grown old during it', async t => {
  const { fixture, log, act, reads, limit } = await mirroring(t)
  await act('failover')
  log.append(batchAt(1000, 5, { timeMs: fixture.clock.nowMs() - 6 * DAY_MS }))
  log.append(batchAt(1005, 5, { timeMs: fixture.clock.nowMs() }))
  await reads(1000)
  equal(limit(), '-1')
  await reads(1005)
  equal(limit(), WEEK)
})

test('a group without offsets ends the hold only once they can have expired', async t => {
  const { fixture, pass, act, limit } = await mirroring(t)
  await act('failover')
  fixture.cluster.groups.delete('billing')
  await pass(15)
  equal(limit(), '-1')
  fixture.clock.skip(600_000)
  await pass(15)
  equal(limit(), WEEK)
})

test("an operator's limit stays, and so does the unlimited retention that a request has asked for", async t => {
  const changed = await mirroring(t)
  await changed.act('failover')
  changed.fixture.cluster.alterConfigs(changed.topic.topicId, new Map([['retention.ms', '999999999999']]))
  await changed.reads(1000)
  equal(changed.limit(), '999999999999')

  const { fixture, act, reads, limit } = await mirroring(t)
  fixture.process.failNext('hand over', new Error('no controller'))
  await act('failover')
  await fixture.settle()
  fixture.process.failNext('hand over', undefined)
  await act('failover', { keepRetention: true })
  await reads(1000)
  equal(limit(), '-1')
})

test('the deletion of a link keeps the records, and names the limit to set', async t => {
  const { fixture, limit } = await mirroring(t)
  for (const validateOnly of [true, false]) {
    const report = await fixture.engine.deleteLink('west', { force: true, validateOnly })
    match(holdOf(report), /^Without the link, .* Set retention\.ms=604800000 .*: billing\.$/)
  }
  equal(limit(), '-1')
})

test("a mirror's own retention ends where the unread records of a synced group begin", async t => {
  const { fixture, topic, pass } = await mirroring(t, { link: { 'topic.config.sync.include': 'segment.ms' } })
  await fixture.engine.alterOwnRetention('orders', new Map([['retention.ms', '1000']]), {
    validateOnly: false,
    accept: ['RECORDS_DELETED'],
  })
  const endOffset = () => fixture.engine.fences.retentionOf(topic.topicId, 1)?.endOffset
  equal(endOffset(), 400)
  commitAtSource(fixture, 'billing', { 'orders/0': 0, 'orders/1': 700 })
  await pass(65)
  equal(endOffset(), 700)
})
