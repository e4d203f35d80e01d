/** How long a topic must be quiet, by the times of its writes. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { paceOf } from './write-pace.ts'

const everySecond = (from: number, until: number): number[] =>
  Array.from({ length: until - from + 1 }, (_, index) => from + index)

const CASES: readonly [name: string, writeSeconds: readonly number[], silenceMs: number][] = [
  ['a single write', [5], 2000],
  ['a fast producer', everySecond(0, 20), 3500],
  ['a producer that writes every 12 s', [0, 12, 24], 20_000],
  ['a producer that writes once a minute', [0, 62], 95_000],
  ['two unrelated writes', [0, 200], 2000],
  ['bursts', [0, ...everySecond(12, 40)], 20_000],
  ['a producer that has long been steady', [0, ...everySecond(12, 60)], 3500],
]

for (const [name, seconds, silenceMs] of CASES)
  test(`after ${name}, a topic must be quiet for ${silenceMs} ms`, () => {
    deepEqual(paceOf(seconds.map(second => second * 1000)).silenceMs, silenceMs)
  })
