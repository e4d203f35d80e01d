/** Figures and moments as people read them. */
import { equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { timeLagText } from './lag.ts'
import { byteText, counted, durationText, numberText, rateText, shortNumber } from './numbers.ts'
import { utcTime } from './times.ts'

test('numbers have groups, and a dash where they are not known', () => {
  equal(numberText(1_234_567), '1,234,567')
  equal(numberText(0), '0')
  equal(numberText(null), '–')
  equal(counted(1, 'mirror'), '1 mirror')
  equal(counted(2000, 'mirror'), '2,000 mirrors')
})

test('large numbers are short in charts', () => {
  equal(shortNumber(999), '999')
  equal(shortNumber(12_400), '12.4k')
  equal(shortNumber(3_100_000), '3.1M')
})

test('bytes and rates go in steps of 1000, as in the CLI', () => {
  equal(byteText(999), '999 B')
  equal(byteText(1536), '1.54 KB')
  equal(byteText(1e9), '1.00 GB')
  equal(rateText(null), '–')
  equal(rateText(2048), '2.05 KB/s')
})

test('durations have at most two units, as in the CLI', () => {
  equal(durationText(12), '12 ms')
  equal(durationText(4200), '4.2 s')
  equal(durationText(200_000), '3 min 20 s')
  equal(durationText(5 * 3_600_000), '5 h')
  equal(durationText(72 * 3_600_000), '3 d')
  equal(durationText(null), '–')
})

test('a moment in UTC says so', () => match(utcTime(0), /^1970-01-01 00:00:00 UTC$/))

test('a lag of 0 counts as in sync only while fetches confirm it', () => {
  equal(timeLagText(0, 0), 'In sync with the source.')
  equal(timeLagText(0, 660_000), 'Last confirmed 11 min ago. The source may have newer records.')
  equal(timeLagText(40, 3000), 'Last in sync 3 s ago.')
  equal(timeLagText(40, null), 'Not in sync with the source yet.')
})
