/** How mirrored batches are counted as direct or forwarded, and when the result is unknown. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '../../../kafka/protocol/batches/build-batch.ts'
import { UNKNOWN_TRAFFIC } from '../../api/traffic-api.ts'
import { batchAt } from '../../fakes/engine-fixture.ts'
import { TrafficMeter } from './traffic-meter.ts'

const FORWARDED_ID = 2n ** 62n

function observedFrom(atMs: number): TrafficMeter {
  const meter = new TrafficMeter()
  meter.configure(producerId => producerId === FORWARDED_ID)
  meter.noteLag(0, atMs)
  return meter
}

/** The direct rate, the forwarded rate and the quiet time. */
const read = (meter: TrafficMeter, atMs: number, lagMs = 0) => Object.values(meter.report(lagMs, atMs) ?? {})

test('batches with a producer id are counted by it, and markers and empty batches are not counted', () => {
  const meter = observedFrom(0)
  const batches = [batchAt(0, 30, { producerId: FORWARDED_ID }), batchAt(30, 10, { producerId: 7n })]
  meter.mirrored(Buffer.concat(batches), 1000)
  const producer = { producerId: 7n, producerEpoch: 0, baseSequence: 0 }
  const records = [{ timestamp: 0n, key: Buffer.alloc(4), value: Buffer.alloc(6) }]
  meter.mirrored(buildBatch({ ...producer, baseOffset: 40, records, control: true, transactional: true }), 9000)
  meter.mirrored(buildBatch({ ...producer, baseOffset: 41, records: [], lastOffsetDelta: 0 }), 9000)
  deepEqual(read(meter, 10_000), [1, 3, 9000])
})

test('a batch without a producer id is forwarded if a response names its offset, before or after it is mirrored', () => {
  const meter = observedFrom(0)
  meter.forwarding()(0)
  const late = meter.forwarding()
  meter.mirrored(Buffer.concat([batchAt(0, 10), batchAt(10, 20), batchAt(30, 50)]), 8000)
  deepEqual(read(meter, 10_000), [0, 0, 8000])
  meter.forwarding()
  late(30)
  deepEqual(read(meter, 10_000), [2, 6, 2000])
})

test('a batch whose response is missing makes the traffic unknown, and counts as direct once its request fails', () => {
  const meter = observedFrom(0)
  const settle = meter.forwarding()
  meter.mirrored(batchAt(0, 20), 1000)
  deepEqual(meter.report(0, 20_000), UNKNOWN_TRAFFIC)
  settle(undefined)
  deepEqual(read(meter, 20_000), [1, 0, 19_000])
})

test('a backlog is not counted, and rates are unknown for 10 s after it and while the mirror lags', () => {
  const meter = observedFrom(0)
  meter.reset()
  meter.noteLag(null, 0)
  meter.noteLag(6000, 0)
  meter.mirrored(batchAt(0, 100), 1000)
  deepEqual(meter.report(0, 30_000), UNKNOWN_TRAFFIC)
  meter.noteLag(0, 30_000)
  deepEqual(read(meter, 39_000), [null, null, 9000])
  deepEqual(read(meter, 40_000, 3000), [0, 0, 7000])
  deepEqual(meter.report(6000, 40_000), UNKNOWN_TRAFFIC)
  deepEqual(meter.report(null, 40_000), UNKNOWN_TRAFFIC)
})

test('a write stays in the rate for a minute', () => {
  const meter = observedFrom(0)
  meter.mirrored(batchAt(0, 128), 4000)
  for (let second = 5; second <= 64; second++)
    meter.mirrored(batchAt(200 + second, 1, { producerId: FORWARDED_ID }), second * 1000)
  equal(meter.report(0, 64_000)?.directRecordsPerSecond, 2)
  deepEqual(read(meter, 65_000), [0, 1, 61_000])
})

test('the observation starts over if too many forwarded batches are not mirrored', () => {
  const meter = observedFrom(0)
  for (let offset = 0; offset <= 10_000; offset++) meter.forwarding()(offset)
  deepEqual(meter.report(0, 20_000), UNKNOWN_TRAFFIC)
})
