/** A scan in turns reaches every item. */
import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { takeTurn } from './scan-period.ts'

test('hundreds of items are in every turn, and thousands are each in one of 15', () => {
  for (const [size, turns, each] of [
    [500, 1, 500],
    [1001, 3, 500],
    [10_000, 15, 667],
  ] as const) {
    const items = new Map(Array.from({ length: size }, (_, index) => [index, index]))
    const taken = Array.from({ length: turns }, () => takeTurn(items))
    equal(taken[0]?.length, each)
    equal(new Map(taken.flat()).size, size)
  }
})
