/** Lag history and catch-up estimates of a mirror whose two partitions are led by different nodes. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { batchAt, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import { TwoNodes } from '../fakes/two-nodes.ts'

/** Each partition has 100 records. Each step takes 4 seconds and mirrors 10 of them. */
async function backfill(t: TestContext) {
  const fixture = new TwoNodes()
  await fixture.start()
  t.after(() => fixture.stop())
  const engine = fixture.engines[1]
  for (const partition of fixture.source.addTopic('orders', 2).partitions) {
    for (let offset = 0; offset < 100; offset += 10) partition.append(batchAt(offset, 10))
    partition.from = offset => partition.batches[offset / 10] ?? Buffer.alloc(0)
  }
  await engine.createLink(linkRequest('west'), { validateOnly: false, validateLink: true })
  await engine.createMirror('west', mirrorRequest('orders'))
  const steps = async (count: number): Promise<void> => {
    for (let step = 0; step < count; step++) {
      await fixture.settle()
      await fixture.source.deliver()
      await fixture.advance(2000)
      await fixture.advance(2000)
    }
  }
  await steps(3)
  return { fixture, engine, history: engine.lagHistory, steps }
}

test('a mirror and its link report progress over all leaders until they have caught up', async t => {
  const { history, steps } = await backfill(t)
  const expected = { state: 'CATCHING_UP', lag: 140, peakLag: 180, percent: 22, remainingMs: 28_000 }
  deepEqual([history.catchUp('west', 'orders'), history.catchUp('west')], [expected, expected])
  deepEqual(
    history.samples('west', 'orders').map(({ lag }) => lag),
    [180, 160, 140],
  )
  const last = history.samples('west').at(-1)
  deepEqual([last?.lag, last?.bytesPerSecond], [70, Math.round(batchAt(20, 10).length / 2)])
  await steps(7)
  deepEqual([history.catchUp('west', 'orders'), history.catchUp('west')], [null, null])
})

test('a backlog names the rate limit that holds it up, but not while the source is unreachable', async t => {
  const { fixture, engine, history, steps } = await backfill(t)
  const limits = () => [history.catchUp('west', 'orders')?.limitedBy, history.catchUp('west')?.limitedBy]
  fixture.source.bindingLimit = 'SOURCE_QUOTA'
  await steps(1)
  deepEqual(limits(), ['SOURCE_QUOTA', 'SOURCE_QUOTA'])
  match(engine.describeMirror('west', 'orders').health.reasons[0]?.message ?? '', /The source throttles the link/)
  await fixture.source.reportError({ kind: 'unreachable', failure: 'timeout', message: 'timed out' })
  deepEqual(limits(), [undefined, undefined])
})

test('the history keeps the last ten minutes', async t => {
  const { fixture, history, steps } = await backfill(t)
  await steps(160)
  const samples = history.samples('west', 'orders')
  equal(samples.length, 150)
  deepEqual(samples[0], { timeMs: fixture.clock.nowMs() - 596_000, lag: 0, bytesPerSecond: 0 })
})

test('an unreachable source withdraws the estimate at once', async t => {
  const { fixture, history } = await backfill(t)
  await fixture.source.reportError({ kind: 'unreachable', failure: 'timeout', message: 'timed out' })
  deepEqual(history.catchUp('west'), { state: 'STALLED', lag: 140, peakLag: 180, percent: 22, remainingMs: null })
})

test('a paused mirror is stalled, and a stopped one loses its history', async t => {
  const { engine, history, steps } = await backfill(t)
  const request = { selection: { names: ['orders'] }, validateOnly: false }
  await engine.alterMirrors('west', 'pause', request)
  deepEqual([history.catchUp('west', 'orders')?.state, history.catchUp('west')], ['STALLED', null])
  await engine.alterMirrors('west', 'failover', request)
  await steps(1)
  deepEqual([history.catchUp('west', 'orders'), history.samples('west', 'orders')], [null, []])
})

test('a leader that stops reporting causes a gap, not false progress or a throughput spike', async t => {
  const { fixture, history, steps } = await backfill(t)
  fixture.silent.add(2)
  await steps(3)
  deepEqual([history.catchUp('west'), history.samples('west', 'orders').at(-1)?.lag], [null, null])
  fixture.silent.clear()
  await steps(1)
  deepEqual(history.samples('west', 'orders').at(-1), { timeMs: fixture.clock.nowMs(), lag: 60, bytesPerSecond: null })
})

test("a link's estimate counts the mirrors whose lag does not shrink, while the others catch up", async t => {
  const { fixture, engine, history, steps } = await backfill(t)
  const [growing] = fixture.source.addTopic('clicks', 1).partitions
  ok(growing)
  growing.append(batchAt(0, 1), batchAt(1, 1))
  growing.from = offset => growing.batches[offset] ?? Buffer.alloc(0)
  await engine.createMirror('west', mirrorRequest('clicks'))
  for (let offset = 2; offset < 12; offset += 2) {
    growing.append(batchAt(offset, 1), batchAt(offset + 1, 1))
    await steps(1)
  }
  const { state, stuckMirrorCount } = history.catchUp('west') ?? {}
  deepEqual([history.catchUp('west', 'clicks')?.state, state, stuckMirrorCount], ['NOT_SHRINKING', 'CATCHING_UP', 1])
})
