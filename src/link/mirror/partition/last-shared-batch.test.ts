/** The last batch that two logs have in common: in logs that both were compacted, and with few comparisons. */

import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { chosenSeeds } from '../../../core/fakes/chosen-seed.ts'
import { seededRandom } from '../../../core/fakes/seeded-random.ts'
import { readBatchHeader } from '../../../kafka/protocol/batches/batch-header.ts'
import { batchAt } from '../../fakes/engine-fixture.ts'
import { batchesFrom, copiesOf, endOf } from '../../fakes/two-copies.ts'
import { queryBounds } from './compare-batches.ts'
import { findDivergencePoint } from './divergence-point.ts'
import { lastSharedBatch } from './last-shared-batch.ts'

test('of logs that were both compacted it is the last batch that both still have', async () => {
  for (const seed of chosenSeeds(150)) {
    const random = seededRandom(seed)
    const common = batchesFrom(0, random, { count: 1 + Math.floor(random() * 150), producerId: 1n, epoch: 7 })
    const end = endOf(common)
    const tail = (producerId: bigint) =>
      batchesFrom(end, random, { count: Math.floor(random() * 60), producerId, epoch: 8 })
    const kept = [random(), random()]
    const compacted = (batches: readonly Buffer[], side: 0 | 1) =>
      random() < 0.3 ? [...batches] : batches.filter(() => random() < (kept[side] ?? 1))
    const ours = [...compacted(common, 0), ...tail(2n)]
    const theirs = [...compacted(common, 1), ...tail(3n)]
    const { copies, requested } = copiesOf(ours, theirs)
    const bounds = await queryBounds(copies)
    const found = await lastSharedBatch(copies, Math.min(endOf(ours), bounds.latest), bounds)
    const wanted = ours.filter(batch => theirs.includes(batch)).at(-1)
    equal(found?.batch.baseOffset, wanted && readBatchHeader(wanted, 0).baseOffset, `seed ${seed}`)
    ok(requested.times < 200, `seed ${seed}: ${requested.times} questions`)
  }
})

// Two hundred were looked at, one after the other, and then the partition was given up.
test('a source that differs in thousands of batches of one epoch is compared a few dozen times', async () => {
  const random = seededRandom(3)
  const common = batchesFrom(0, random, { count: 2000, producerId: 1n, epoch: 7 })
  const tail = (producerId: bigint) => batchesFrom(endOf(common), random, { count: 3000, producerId, epoch: 7 })
  const { copies, requested } = copiesOf([...common, ...tail(2n)], [...common, ...tail(3n)])
  const found = await findDivergencePoint(copies, [])
  ok(found && typeof found !== 'string')
  equal(found.offset, endOf(common))
  ok(requested.times < 80, `${requested.times} questions`)
})

test('a batch that differs at the log start of the source does not take the older batches with it', async () => {
  const ours = [batchAt(0, 5), batchAt(5, 5), batchAt(10, 5)]
  const { copies } = copiesOf(ours, [batchAt(10, 8, { producerId: 5n })], { earliest: 12 })
  deepEqual(await findDivergencePoint(copies, []), { offset: 10, verified: false })
})
