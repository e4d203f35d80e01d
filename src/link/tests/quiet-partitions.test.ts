/** The fetcher calls the mirror of a quiet partition only every few seconds. That time is no lag. */
import { deepEqual, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import { FakeMirrorLog } from '../fakes/fake-mirror-log.ts'

for (const [what, isConfirmed, expectedMs] of [
  ['the last fetch that found no change', true, 30],
  ['the last response, if no fetch has found the partition unchanged since', false, 4030],
] as const)
  test(`during an append, the time lag counts from ${what}`, async t => {
    const fixture = new EngineFixture()
    const { source, clock } = fixture
    await fixture.start()
    t.after(() => fixture.engine.stop())
    const [partition] = source.addTopic('orders', 1).partitions
    ok(partition)
    await fixture.engine.createLink(linkRequest('west'), { validateOnly: false, validateLink: true })
    await fixture.engine.createMirror('west', mirrorRequest('orders'))
    await fixture.mirrorAll()
    await source.deliver()
    await clock.advance(4000)
    if (isConfirmed) source.unchangedAtMs = clock.monotonicMs()
    await clock.advance(30)
    const lags: (number | null)[] = []
    const { append } = FakeMirrorLog.prototype
    t.mock.method(
      FakeMirrorLog.prototype,
      'append',
      function (this: FakeMirrorLog, ...args: Parameters<typeof append>) {
        lags.push(fixture.engine.describeMirror('west', 'orders').lagMs)
        return append.apply(this, args)
      },
    )
    partition.append(batchAt(0, 1))
    await source.deliver()
    deepEqual(lags, [expectedMs])
  })
