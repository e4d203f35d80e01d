/** Durations as people read them. */
import { deepStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { durationText } from './duration-text.ts'

test('a duration has at most two units, and none that is 0', () => {
  deepStrictEqual([0, 350.4, 999.6, 4240, 9960, 59_600, 154_101, 7_200_000, 7_530_000, 356_400_000].map(durationText), [
    '0 ms',
    '350 ms',
    '1 s',
    '4.2 s',
    '10 s',
    '1 min',
    '2 min 34 s',
    '2 h',
    '2 h 5 min',
    '4 d 3 h',
  ])
})
