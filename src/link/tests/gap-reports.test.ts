/** What verify and the status report of a compacted mirror. */

import { deepEqual, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { by, data, marker, paused, replicaWith } from '../fakes/compacted-mirror.ts'
import type { EngineFixture } from '../fakes/engine-fixture.ts'

async function verify(fixture: EngineFixture) {
  const { id } = fixture.engine.verifications.begin('west', {
    selection: { names: ['orders'] },
    partitions: undefined,
    fromOffset: undefined,
    toOffset: undefined,
    maxBytesPerSecond: undefined,
  })
  for (let turn = 0; turn < 10; turn++) {
    await fixture.settle()
    await fixture.clock.advance(100)
  }
  return fixture.engine.verifications.describe('west', id).outcome
}

test('verify does not take an aborted record for the successor of a key that only the mirror has', async t => {
  const later = [data(1, 'a=2', by(7)), marker(2, 'abort', 7)]
  const { fixture, resume } = await paused(t, [data(0, 'a=1'), ...later])
  await resume(later)
  equal(await verify(fixture), 'DIFFERENT')
})

test('verify starts again if the leader of a compacted partition changes', async t => {
  const { fixture, source } = await paused(t, [data(0, 'a=1'), data(2, 'b=1')])
  source.from = () => {
    source.leaderEpoch++
    source.from = offset => replicaWith(data(2, 'b=1')).from(offset)
    return data(0, 'a=1')
  }
  equal(await verify(fixture), 'DIFFERENT')
})

test('a compacted mirror warns at the pause and before the pause reaches delete.retention.ms', async t => {
  const { fixture, pause, resume } = await paused(t, [data(0, 'a=1')])
  const view = () => fixture.engine.describeMirror('west', 'orders')
  match(textsOf(pause?.warnings).join(), /Resume it within delete.retention.ms \(10 s\)/)
  await fixture.clock.advance(4000)
  equal(view().reason, 'paused on request')
  await fixture.start()
  await fixture.clock.advance(2000)
  match(view().reason ?? '', /^paused on request; the lag exceeds half of delete.retention.ms/)
  equal(view().deleteRetentionRatio, 0.6)
  await resume([data(0, 'a=1')])
  await fixture.mirrorAll()
  deepEqual([view().reason, view().deleteRetentionRatio], [null, 0])
})
