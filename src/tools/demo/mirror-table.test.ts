/** The live table as text, at several sizes of terminal. */
import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { stripVTControlCharacters } from 'node:util'
import { fc } from '../../core/fakes/fast-check.ts'
import type { MirrorMetrics, PartitionMetrics } from './mirror-meter.ts'
import { drawMirror, mirrorLine } from './mirror-table.ts'

const partition = (number: number, given: Partial<PartitionMetrics> = {}): PartitionMetrics => ({
  partition: number,
  sourceHighWatermark: 1000 + number,
  mirrorEndOffset: 1000,
  lag: number,
  lagMs: number * 10,
  bytesPerSecond: 250_000,
  problem: null,
  ...given,
})

const metrics = (given: Partial<MirrorMetrics> = {}): MirrorMetrics => ({
  link: 'west',
  topic: 'orders',
  status: 'ACTIVE',
  reason: null,
  partitions: [partition(0), partition(1)],
  total: { sourceHighWatermark: 2001, mirrorEndOffset: 2000, lag: 1, lagMs: 10, bytesPerSecond: 500_000 },
  elapsedMs: 67_000,
  ...given,
})

test('a terminal of 80 columns shows every column', () => {
  deepStrictEqual(drawMirror(metrics(), { columns: 80, rows: 24, colour: false }), [
    'mirror orders over link west: ACTIVE, 1 min 7 s',
    '',
    'topic   partition  source HW  mirror LEO  lag  lag ms      rate',
    'orders          0      1,000       1,000    0       0  250 KB/s',
    'orders          1      1,001       1,000    1      10  250 KB/s',
    'orders      all 2      2,001       2,000    1      10  500 KB/s',
  ])
})

test('a narrow terminal keeps lag, partition and rate', () => {
  deepStrictEqual(drawMirror(metrics(), { columns: 30, rows: 24, colour: false }), [
    'orders: ACTIVE',
    '',
    'partition  lag      rate',
    '        0    0  250 KB/s',
    '        1    1  250 KB/s',
    '    all 2    1  500 KB/s',
  ])
})

test('what is not known yet is a dash, and a single partition needs no total', () => {
  const unknown = { sourceHighWatermark: null, mirrorEndOffset: null, lag: null, lagMs: null, bytesPerSecond: null }
  const lines = drawMirror(
    metrics({ partitions: [partition(0, unknown)], total: unknown, status: 'SOURCE_UNAVAILABLE', reason: 'no answer' }),
    { columns: 80, rows: 24, colour: false },
  )
  deepStrictEqual(lines, [
    'mirror orders over link west: SOURCE_UNAVAILABLE, 1 min 7 s',
    'no answer',
    '',
    'topic   partition  source HW  mirror LEO  lag  lag ms  rate',
    'orders          0          -           -    -       -     -',
  ])
})

test('a low terminal shows the partitions with most lag and counts the others', () => {
  const partitions = Array.from({ length: 50 }, (_, i) => partition(i, { lag: i % 10 === 3 ? 500 + i : 0 }))
  const lines = drawMirror(metrics({ partitions }), { columns: 80, rows: 12, colour: false })
  deepStrictEqual(
    lines.slice(3, -2).map(line => line.split(/\s+/)[1]),
    ['3', '13', '23', '33', '43'],
  )
  ok(lines.includes('... and 45 partitions with less lag'))
})

test('the reason of a failed partition is shown', () => {
  const partitions = [partition(0), partition(1, { problem: 'batch at offset 7: CRC is wrong' })]
  ok(
    drawMirror(metrics({ partitions, status: 'FAILED' }), { columns: 80, rows: 24, colour: false }).includes(
      'partition 1: batch at offset 7: CRC is wrong',
    ),
  )
})

test('no line is as wide as the terminal, and colours change no character', async () => {
  const number = fc.option(fc.nat({ max: Number.MAX_SAFE_INTEGER }), { nil: null })
  const anyPartition = fc.record({
    partition: fc.nat({ max: 9999 }),
    sourceHighWatermark: number,
    mirrorEndOffset: number,
    lag: number,
    lagMs: number,
    bytesPerSecond: number,
    problem: fc.option(fc.string(), { nil: null }),
  })
  const anyMetrics = fc
    .record({
      topic: fc.stringMatching(/^[a-z]{1,249}$/),
      reason: fc.option(fc.stringMatching(/^[a-z ]{1,200}$/), { nil: null }),
      status: fc.constantFrom('ACTIVE', 'FAILED', 'STOPPED'),
      partitions: fc.array(anyPartition, { maxLength: 40 }),
    })
    .map(given => metrics(given))
  await fc.assert(
    fc.property(
      anyMetrics,
      fc.integer({ min: 2, max: 200 }),
      fc.integer({ min: 1, max: 60 }),
      (drawn, columns, rows) => {
        const plain = drawMirror(drawn, { columns, rows, colour: false })
        ok(plain.every(line => line.length < columns))
        const coloured = drawMirror(drawn, { columns, rows, colour: true })
        deepStrictEqual(coloured.map(stripVTControlCharacters), plain.map(stripVTControlCharacters))
      },
    ),
    { numRuns: 200 },
  )
})

test('a log line has the totals', () => {
  strictEqual(
    mirrorLine(metrics()),
    '1 min 7 s orders ACTIVE, source HW 2,001, mirror LEO 2,000, lag 1 records (10 ms), 500 KB/s',
  )
})
