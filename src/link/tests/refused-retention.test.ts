/** What the engine reports while the second check stops a mirror's own retention. */
import { deepEqual, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'

test('a refusal is one incident, and lowers the health until it no longer repeats', async () => {
  const fixture = new EngineFixture()
  await fixture.start()
  fixture.source.addTopic('orders', 1).partitions[0]?.append(batchAt(0, 3))
  await fixture.engine.createLink(linkRequest('west'), { validateOnly: false, validateLink: true })
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  const topicId = fixture.cluster.topicNamed('orders')?.topicId
  ok(topicId)
  const reportedAfter = async (ms: number) => {
    await fixture.clock.advance(ms)
    await fixture.mirrorAll()
    const { health } = fixture.engine.describeMirror('west', 'orders')
    const incidents = fixture.engine.describeHistory('west', 'orders').filter(is => is.event === 'retention_refused')
    return [health.level, health.reasons.map(({ code }) => code), incidents.length]
  }
  for (let check = 0; check < 3; check++) {
    await fixture.engine.fences.onRetentionRefused(topicId, { partition: 0, reason: 'too young', repeatMs: 20_000 })
    deepEqual(await reportedAfter(20_000), ['DEGRADED', ['RETENTION_REFUSED'], 1])
  }
  deepEqual(await reportedAfter(60_000), ['HEALTHY', [], 1])
  await fixture.engine.stop()
})
