/** How long a cutover holds forwarded producers, counted in sequential round trips to the source. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { FORWARDING_KEY } from '../../config/forwarding-configs.ts'
import { makeDistant } from '../../fakes/distant-source.ts'
import { batchAt, EngineFixture, mirrorRequest } from '../../fakes/engine-fixture.ts'
import { commitAtSource, here, mirroring, syncing } from '../../fakes/groups-fixture.ts'

/** Every timer of the engine is longer, so a wait would show as further round trips. */
const ROUND_TRIP_MS = 10

const expected = {
  /** CreateAcls, and every broker's view of the DENY */
  BLOCKING: 3,
  /** An observation (4), the dry run beside the comparison of the last batches (5), and another observation (4) */
  DRAINING: 13,
  /** A check of the source (3), the final syncs (6), and another check (3) */
  PROMOTING: 12,
}

for (const topics of [1, 20])
  test(`a cutover of ${topics} topics holds producers for 28 round trips, and waits for no timer`, async () => {
    const fixture = new EngineFixture()
    const { clock, source, cluster } = fixture
    const line = { roundTripMs: 0 }
    makeDistant(source, clock, line)
    const { engine } = await mirroring({ ...syncing, [FORWARDING_KEY]: 'true' }, fixture)
    for (let index = 1; index < topics; index++) {
      source.addTopic(`topic-${index}`, 1).partitions[0]?.append(batchAt(0, 1))
      await engine.createMirror('west', mirrorRequest(`topic-${index}`))
    }
    commitAtSource(fixture, 'billing', { 'orders/0': 7 })
    source.groupStates.set('billing', 'Empty')
    for (let ms = 0; ms < 65_000; ms += 5000) {
      await fixture.mirrorAll(1)
      await clock.advance(5000)
    }
    await fixture.mirrorAll(1)

    line.roundTripMs = ROUND_TRIP_MS
    const begun = engine.cutovers.begin('west', {
      selection: { pattern: '.*' },
      blockWrites: true,
      sourceAllowsEveryone: true,
    })
    const topicId = cluster.topicNamed('orders')?.topicId ?? ''
    const heldIn: Record<string, number> = {}
    for (let trip = 0; trip < 70; trip++) {
      await fixture.mirrorAll(1)
      if (engine.forwarding.route(topicId)?.kind === 'held') {
        const { state } = engine.cutovers.describe('west')
        heldIn[state] = (heldIn[state] ?? 0) + 1
      }
      await clock.advance(ROUND_TRIP_MS)
    }
    await begun
    deepEqual(heldIn, expected)
    equal(engine.cutovers.describe('west').state, 'COMPLETED')
    deepEqual(here(fixture, 'billing'), { 'orders/0': 7 })
  })
