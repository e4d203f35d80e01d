/** When the partitions of a source broker share a slot, and when it pauses. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { type Round, SlotDemand } from './slot-demand.ts'

const SLOTS = [{}, {}, {}]

class Source {
  readonly demand = new SlotDemand()
  nowMs = 0
  partitions = 500

  /** The slots take turns. Returns whether the partitions share a slot afterwards. */
  rounds(
    count: number,
    { everyMs = 5, slots = SLOTS, ...round }: Partial<Round> & { everyMs?: number; slots?: object[] } = {},
  ) {
    for (let index = 0; index < count; index++) {
      this.nowMs += everyMs
      const slot = slots[index % slots.length] ?? {}
      this.demand.record(
        { slot, partitions: 1, isFull: false, bytes: 500, tookMs: 1, roundTripMs: 1, atMs: this.nowMs, ...round },
        () => this.partitions,
      )
    }
    return this.demand.isShared
  }
}

test('many small rounds in several slots make the partitions share one', () => {
  equal(new Source().rounds(500), true)
})

test('rare rounds, one busy slot and few partitions keep their slots', () => {
  equal(new Source().rounds(500, { everyMs: 100 }), false)
  equal(new Source().rounds(500, { roundTripMs: 50, everyMs: 50 }), false)
  equal(new Source().rounds(500, { slots: [{}] }), false)
  equal(Object.assign(new Source(), { partitions: 8 }).rounds(500), false)
})

test('a backlog spreads the partitions for ten seconds and then for longer, and a short stall does not', () => {
  const source = new Source()
  source.rounds(500)
  equal(source.rounds(20, { isFull: true }), true)
  source.rounds(1)
  for (const seconds of [10, 20, 40]) {
    equal(source.rounds(110, { isFull: true }), false)
    equal(source.rounds(200 * (seconds - 5)), false)
    equal(source.rounds(1500), true)
  }
})

test('rare backlogs do not add up to a long spread', () => {
  const source = new Source()
  for (let backlog = 0; backlog < 8; backlog++) {
    equal(source.rounds(200 * 180), true)
    equal(source.rounds(110, { isFull: true }), false)
    equal(source.rounds(200 * 12), true)
  }
})

test('a distant broker that is slow for a second keeps the shared slot', () => {
  const source = new Source()
  const live = { roundTripMs: 50, everyMs: 15, bytes: 60_000, tookMs: 55 }
  equal(source.rounds(500, live), true)
  equal(source.rounds(6, { ...live, everyMs: 200, bytes: 240_000, tookMs: 200 }), true)
})

test('only a shared slot pauses, for at most 5 ms, and not after a round with one partition', () => {
  const source = new Source()
  const paces = () => [1, 3, 400].map(partitions => source.demand.paceMs({ partitions, roundTripMs: 1 } as Round))
  deepEqual(paces(), [0, 0, 0])
  source.rounds(500)
  deepEqual(paces(), [0, 2, 5])
})

test('a distant source shares a slot without a pause, until the responses outgrow one connection', () => {
  for (const roundTripMs of [50, 200]) {
    const source = new Source()
    const live = { roundTripMs, everyMs: roundTripMs / 3, bytes: 400_000, tookMs: roundTripMs + 10 }
    equal(source.rounds(500, live), true)
    equal(source.demand.paceMs({ partitions: 400, roundTripMs } as Round), 0)
    equal(source.rounds(50, { ...live, bytes: 500, tookMs: 4 * roundTripMs }), true)
    equal(source.rounds(12, { ...live, everyMs: 4 * roundTripMs, tookMs: 4 * roundTripMs }), false)
  }
})
