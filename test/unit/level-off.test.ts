/** The verdict of the endurance run on series that grow and series that level off. */
import { deepStrictEqual, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { levelOff } from '../support/endurance/level-off.ts'

const TOLERANCE = { share: 0.05, amount: 1 }
const series = (valueAt: (index: number) => number, length = 30): number[] =>
  Array.from({ length }, (_, index) => valueAt(index))
const outcomeOf = (values: readonly number[]): string => levelOff(values, TOLERANCE).outcome

test('a series that keeps growing has not levelled off', () => {
  const growing = series(index => 95.5 + index)
  deepStrictEqual(levelOff(growing, TOLERANCE), { middle: 110, late: 120, limit: 116.5, outcome: 'GROWS' })
})

test('growth is found below a sawtooth, and when it starts late', () => {
  strictEqual(outcomeOf(series(index => 100 + index + (index % 5) * 20)), 'GROWS')
  strictEqual(outcomeOf(series(index => (index < 22 ? 100 : 120))), 'GROWS')
})

test('a warm-up, a sawtooth, a spike and a decline are level', () => {
  strictEqual(outcomeOf(series(index => Math.min(index, 10) * 10)), 'level')
  strictEqual(outcomeOf(series(index => 100 + (index % 5) * 20)), 'level')
  strictEqual(outcomeOf(series(index => (index === 29 ? 900 : 100))), 'level')
  strictEqual(outcomeOf(series(index => 100 - index)), 'level')
})

test('a short or unreadable series does not pass', () => {
  strictEqual(outcomeOf([]), 'TOO FEW SAMPLES')
  strictEqual(outcomeOf(series(() => 100, 8)), 'TOO FEW SAMPLES')
  strictEqual(outcomeOf(series(() => 100, 9)), 'level')
  strictEqual(outcomeOf(series(() => Number.NaN)), 'GROWS')
})
