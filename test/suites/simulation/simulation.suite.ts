/** The real engine against a source, disks and a network that fail at random. */
import { deepEqual, equal } from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { test } from 'node:test'
import { testHistories } from '../../support/simulation/histories.ts'
import { simulate } from '../../support/simulation/simulate.ts'

testHistories('every rule holds in random histories', 'engine', {
  kept: [
    1, 2, 3, 4, 5, 7, 25, 32, 38, 43, 59, 103, 115, 1005, 1011, 1032, 1119, 7702, 7743, 7749, 7756, 7810, 7821, 7001,
    7016, 7030, 9011, 9064, 4_564_984, 7_100_022, 7_100_023, 45_000_291, 45_000_447, 45_000_510, 45_000_578, 48_141_207,
    100_000_015, 100_000_186, 100_000_225, 140_346_383, 200_001_200, 287_299_827, 308_162_316, 500_000_164, 500_000_527,
    627_074_673, 648_294_519, 700_000_888, 710_001_153, 710_004_583, 710_010_763, 732_494_049, 744_672_591, 820_000_165,
    858_708_811, 915_079_845, 1_026_881_544,
  ],
  exercises: [
    'caughtUp',
    'healthy',
    'synced',
    'promotes',
    'failovers',
    'recoveredGroups',
    'savedOutputs',
    'judgedStoredReports',
    'declaredLosses',
    'protectedBystanders',
    'protectedBesideEvents',
    'coveredProgress',
    'deletedLinks',
    'failedWithoutSource',
    'failedByDivergence',
    'out_of_range',
    'lost_marker',
    'lost_tombstone',
    'cutovers',
    'blockedPromotes',
    'rollbacks',
    'liftedBlocks',
    'forwarded',
    'heldBatches',
    'movedProducers',
    'promotedSchemas',
    'proposals',
    'coordinatorChanges',
    'deposedLeaders',
  ],
})

test('a seed gives the same history every time', async () => {
  // Ids are drawn anew in each run, and stand in a few messages.
  const withoutIds = (trace: readonly string[]) => trace.map(step => step.replaceAll(/[\w-]{22}/g, 'id'))
  // Together they have every feature.
  for (const seed of [100_000_199, 100_000_015, 100_000_225, 100_000_186]) {
    const [first, second] = [await simulate(seed), await simulate(seed)]
    deepEqual(withoutIds(second.trace), withoutIds(first.trace))
    deepEqual(second.counts, first.counts)
  }
})

test('what the engine keeps levels off in a virtual month', () => {
  const script = `${import.meta.dirname}/../../support/simulation/run-month.ts`
  const { status, stdout, stderr } = spawnSync(process.execPath, [script], { encoding: 'utf8' })
  equal(status, 0, stdout + stderr)
})
