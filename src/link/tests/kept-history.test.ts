/**
 * The standby began at `latest`, so only the old primary has the topic's first records. As a mirror, it once took the
 * new primary's log start offset for a deletion, and deleted them.
 */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { batchAt, mirrorRequest } from '../fakes/engine-fixture.ts'
import { type PeerCluster, PeerFixture } from '../fakes/peer-clusters.ts'
import { responded, runAction } from '../fakes/reversed-peers.ts'
import { StatusContents } from '../remote/status/status-contents.ts'
import { historyEndOf } from '../tasks/reversal/kept-history.ts'

const MODES = ['standalone', 'joined', 'client'] as const
type Mode = (typeof MODES)[number]
const HOUR_MS = 3_600_000
const UNSYNCED = { 'topic.config.sync.include': 'segment.ms' }

function setMode({ cluster }: PeerCluster, mode: Mode): void {
  if (mode !== 'standalone') cluster.fence.override(new Map([['retention.ms', '-1']]))
  if (mode !== 'client') return
  cluster.canTruncate = false
  const { destination } = cluster
  cluster.destination = process => {
    const adapter = destination.call(cluster, process)
    Object.assign(adapter.appender, { comparison: 'record' })
    return adapter
  }
}

function topicAt({ cluster }: PeerCluster) {
  const topic = cluster.topicNamed('orders')
  ok(topic)
  return topic
}

const startsAt = (side: PeerCluster): number[] => topicAt(side).logs.map(log => log.logStartOffset)

function write({ clock }: PeerFixture, side: PeerCluster, counts: readonly number[]): void {
  for (const [partition, count] of counts.entries())
    side.write('orders', batchAt(side.end('orders', partition) ?? 0, count, { timeMs: clock.nowMs() }), partition)
}

function purge(side: PeerCluster, partition: number, offset: number): void {
  const log = topicAt(side).logs[partition]
  ok(log)
  log.logStartOffset = offset
}

/** The west lacks offsets 0 to 9 of partition 0, and 0 to 6 of partition 1. */
async function begunAtLatest(t: TestContext, mode: Mode): Promise<PeerFixture> {
  const fixture = new PeerFixture()
  t.after(() => fixture.stop())
  const { east, west } = fixture
  for (const side of [east, west]) setMode(side, mode)
  await fixture.start({ 'mirror.start.offset.spec': 'latest' })
  east.cluster.addTopic('orders', 2)
  east.cluster.alterConfigs(topicAt(east).topicId, new Map([['retention.ms', String(HOUR_MS)]]))
  write(fixture, east, [10, 7])
  await west.engine.createMirror('twin', mirrorRequest('orders'))
  await fixture.pass(1000)
  write(fixture, east, [3, 4])
  await fixture.pass(1000)
  deepEqual(startsAt(west), [10, 7])
  return fixture
}

async function act(fixture: PeerFixture, side: PeerCluster, action: Parameters<typeof runAction>[1]): Promise<void> {
  equal((await responded(fixture, runAction(side, action)))?.errorMessage, null)
  await fixture.pass(5000)
}

type Switch = (fixture: PeerFixture, from: PeerCluster, to: PeerCluster) => Promise<void>

const SWITCHES: Record<string, Switch> = {
  reverse: (fixture, _from, to) => act(fixture, to, 'reverse-and-start-mirror'),
  async restore(fixture, from, to) {
    await act(fixture, to, 'failover')
    await act(fixture, from, 'truncate-and-restore')
  },
}

for (const mode of MODES)
  for (const [name, switchTo] of Object.entries(SWITCHES))
    test(`in ${mode} mode, no ${name} deletes the history, and a later purge does`, async t => {
      const fixture = await begunAtLatest(t, mode)
      const { east, west } = fixture
      for (const to of [west, east, west]) {
        const from = to === west ? east : west
        await switchTo(fixture, from, to)
        write(fixture, to, [2, 1])
        await fixture.pass(12_000, 1000)
        deepEqual([from.status('orders'), from.end('orders')], ['ACTIVE', to.end('orders')])
        deepEqual([...startsAt(east), ...startsAt(west)], [0, 0, 10, 7])
        deepEqual(from.engine.describeMirror('twin', 'orders').health.reasons, [])
      }
      await east.start()
      await fixture.pass(15_000, 1000)
      const retentionOf = (partition: number) => east.engine.fences.retentionOf(topicAt(east).topicId, partition)
      deepEqual(retentionOf(1), { retentionMs: HOUR_MS, retentionBytes: -1, endOffset: 7 })

      purge(west, 0, 13)
      await fixture.pass(2000)
      deepEqual([startsAt(east), retentionOf(0)], [[13, 0], undefined])
    })

test('a restore follows a purge that the new primary has had since the failover', async t => {
  const fixture = await begunAtLatest(t, 'standalone')
  const { east, west } = fixture
  await act(fixture, west, 'failover')
  purge(west, 1, 8)
  await act(fixture, east, 'truncate-and-restore')
  deepEqual(startsAt(east), [0, 8])
})

test('no remedy advises the deletion of a mirror that has history', async t => {
  const fixture = await begunAtLatest(t, 'standalone')
  const { east, west } = fixture
  await act(fixture, west, 'reverse-and-start-mirror')
  purge(east, 0, 13)
  east.cluster.growTopic(topicAt(east).topicId, 3)
  await fixture.pass(12_000, 1000)
  const { reasons } = east.engine.describeMirror('twin', 'orders').health
  deepEqual(reasons.map(({ code }) => code).sort(), ['PARTITIONS_ADDED', 'RECORDS_DELETED_EARLY'])
  for (const { message } of reasons) match(message, /Do not delete the mirror, because it may have the only copy/)
})

test('retention does not apply to the history of a compacted topic', async t => {
  const fixture = await begunAtLatest(t, 'standalone')
  const { east, west } = fixture
  east.cluster.alterConfigs(topicAt(east).topicId, new Map([['cleanup.policy', 'compact']]))
  await act(fixture, west, 'reverse-and-start-mirror')
  deepEqual([startsAt(east), east.engine.fences.retentionOf(topicAt(east).topicId, 0)], [[0, 0], undefined])
})

/** The west has its own retention of a minute, which has deleted its first records. */
async function keptShorter(t: TestContext, eastHalf: Record<string, string> = {}): Promise<PeerFixture> {
  const fixture = new PeerFixture()
  t.after(() => fixture.stop())
  const { east, west } = fixture
  for (const side of [east, west]) await side.start()
  await west.link('twin', UNSYNCED)
  await fixture.pass(200)
  await east.link('twin', eastHalf)
  east.cluster.addTopic('orders', 2)
  write(fixture, east, [10, 7])
  write(fixture, east, [3, 4])
  const configs = new Map([['retention.ms', '60000']])
  await west.engine.createMirror('twin', { ...mirrorRequest('orders'), configs })
  await fixture.pass(1000)
  purge(west, 1, 7)
  await fixture.pass(70_000, 10_000)
  return fixture
}

const SHORTENING = {
  reverse: async ({ west }: PeerFixture) => [west, 'reverse-and-start-mirror'] as const,
  async restore(fixture: PeerFixture) {
    await act(fixture, fixture.west, 'failover')
    return [fixture.east, 'truncate-and-restore'] as const
  },
}

for (const [name, prepare] of Object.entries(SHORTENING)) {
  test(`a ${name} must name the loss if the old primary would get the standby's shorter retention`, async t => {
    const fixture = await keptShorter(t)
    const [side, action] = await prepare(fixture)
    for (const validateOnly of [true, false]) {
      const row = await responded(fixture, runAction(side, action, { validateOnly }))
      match(row?.errorMessage ?? '', /retention\.ms=60000 instead of 604800000.*--accept RECORDS_DELETED/)
    }
    const together = action !== 'truncate-and-restore'
    const row = await responded(fixture, runAction(side, action, { accept: ['RECORDS_DELETED'], together }))
    equal(row?.errorMessage, null)
  })

  test(`a ${name} keeps the longer retention of an old primary whose link does not sync it`, async t => {
    const fixture = await keptShorter(t, UNSYNCED)
    const [side, action] = await prepare(fixture)
    await act(fixture, side, action)
    purge(fixture.west, 0, 10)
    await fixture.pass(2000)
    deepEqual([fixture.east.status('orders'), startsAt(fixture.east)], ['ACTIVE', [0, 0]])
  })
}

test('a restore names the shorter retention also after a failover by release 0.6.0', async t => {
  const fixture = await keptShorter(t)
  await act(fixture, fixture.west, 'failover')
  const { stopPoints } = StatusContents.prototype
  t.mock.method(
    StatusContents.prototype,
    'stopPoints',
    function (this: StatusContents, ...of: Parameters<typeof stopPoints>) {
      return stopPoints.apply(this, of).map(({ logStartOffset: _, ...point }) => point)
    },
  )
  equal((await responded(fixture, runAction(fixture.east, 'truncate-and-restore')))?.lossCode, 'RECORDS_DELETED')
})

test('without a log start offset in the stop point, all that the source lacks is history', () => {
  equal(historyEndOf({ logStartOffset: 2, sourceStart: 9, point: { ofSource: false }, knownEnd: 5 }), 9)
})

test('the known history stays if the source has no stop point of a mirror', () => {
  const ends = [undefined, { ofSource: true }].flatMap(point =>
    [5, 9].map(sourceStart => historyEndOf({ logStartOffset: 2, sourceStart, point, knownEnd: 5 })),
  )
  deepEqual(ends, [5, 0, 5, 0])
})
