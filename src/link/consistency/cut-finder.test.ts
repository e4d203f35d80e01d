/** The cuts of short histories with a new producer id, a global table, or a second producer. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { CutFinder, type OffsetCommit } from './cut-finder.ts'

const LAST = 32_766

type Batch = readonly [
  kind: 'plain' | 'data' | 'commit' | 'abort',
  producerId: string,
  epoch: number,
  commit?: OffsetCommit,
]

/** Every batch has one record. The result takes a floor and a horizon, and returns the ends of the cut. */
function finderOf(...logs: (readonly Batch[])[]) {
  const finder = new CutFinder(logs.length)
  const empty = logs.map(() => 0)
  finder.find({ floor: empty, horizon: empty, limit: empty })
  for (const [log, batches] of logs.entries())
    for (const [offset, [kind, producerId, epoch, commit]] of batches.entries())
      finder.add(log, [kind, offset, offset + 1, producerId, epoch], commit && [commit])
  const ends = logs.map(({ length }) => length)
  return (floor: number[], horizon = ends, limit = ends) => {
    const found = finder.find({ floor, horizon, limit })
    return found.kind === 'cut' ? found.cut.logs.map(({ end }) => end) : found.kind
  }
}

const ended = (outcome: 'commit' | 'abort', producerId: string, epoch: number, commit?: OffsetCommit): Batch[] => [
  commit ? ['data', producerId, epoch, commit] : ['data', producerId, epoch],
  [outcome, producerId, epoch + 1],
]

test('a cut with a transaction of the new producer id has the last one of the old id', () => {
  deepEqual(finderOf(ended('commit', 'old', LAST), ended('commit', 'new', 0))([0, 2]), [1, 2])
})

test('it has the one before, if the last transaction of the old id was aborted', () => {
  const old = [...ended('commit', 'old', LAST - 1), ...ended('abort', 'old', LAST)]
  deepEqual(finderOf(old, ended('commit', 'new', 0))([0, 2]), [1, 2])
})

test('an id that ends beyond the readings does not delay the cut of a set that lags', () => {
  const find = () => finderOf(ended('commit', 'other', 0), ended('commit', 'old', LAST))
  deepEqual(find()([2, 0], [2, 0], [2, 0]), [2, 0])
  deepEqual(find()([2, 0], [2, 0], [2, 2]), 'incomplete')
})

test('the last transaction of an id is not chosen without the transaction whose record it has consumed', () => {
  const commit = { group: 'counter', log: 0, offset: 1, metadata: '', at: 0 }
  const find = finderOf(ended('commit', 'feeder', 5), ended('commit', 'old', LAST, commit))
  deepEqual(find([0, 0], [1, 2]), 'incomplete')
  deepEqual(find([1, 2]), [1, 2])
})

test('a cut that grows over a new producer id waits for the last transaction of the old one', () => {
  const shared = [...ended('commit', 'new', 0), ...ended('commit', 'other', LAST)]
  const find = finderOf(ended('commit', 'old', LAST), shared)
  deepEqual(find([0, 0], [0, 4]), 'incomplete')
  deepEqual(find([0, 4]), [1, 4])
})

test('a cut has the record of a global table that arrived between the responses of two brokers', () => {
  deepEqual(finderOf([['plain', '', 0]], ended('commit', 'joiner', 0))([0, 2]), [1, 2])
})

const offsetsAt = (at: number): OffsetCommit => ({ group: 'job', log: 0, offset: 0, metadata: '', at })

test('a cut has a transaction without offsets that may have been committed before its offsets', () => {
  const logs = [ended('commit', 'second', 0), ended('commit', 'job', 0, offsetsAt(0))]
  deepEqual(finderOf(...logs)([0, 2]), [1, 2])
  deepEqual(finderOf(...logs)([0, 2], [1, 2]), 'waiting')
  deepEqual(finderOf(...logs)([0, 2], [0, 2]), [0, 2])
})

test('a transaction is not written back if it may contain the state of one that the application repeats', () => {
  const offsets = [...ended('commit', 'job', 0, offsetsAt(0)), ...ended('commit', 'job', 1, offsetsAt(2))]
  const find = finderOf(ended('commit', 'job', 2), offsets)
  deepEqual(find([0, 2]), 'entangled')
  deepEqual(find([0, 4]), [1, 4])
})
