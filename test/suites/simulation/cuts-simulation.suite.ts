/** Consistency sets: every cut of the finder and of the engine must look like a crash of the source. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { cutsSimulator } from '../../support/simulation/cuts/simulate-cuts.ts'
import { testHistories } from '../../support/simulation/histories.ts'

testHistories('applications that restart at a cut count every input exactly once', 'cuts', {
  // Seed 9 has no set, seed 23 falls back, and seed 7015 has transactions to write back.
  kept: [1, 3, 4, 6, 9, 10, 14, 23, 7001, 7015, 520_380_732, 797_131_331, 919_269_829],
  exercises: [
    'cuts that commit an open transaction',
    'results of kind blocked',
    'results of kind incomplete',
    'results of kind waiting',
    'failovers with transactions to write back',
    'stored cuts',
    'consistent failovers',
    'exports',
    'cuts of faulty sets',
    'fallbacks of faulty sets',
    'fallbacks',
    'kills during a failover',
    'cuts after an old producer or a power loss',
    'wrong failovers without a set',
  ],
})

test('a seed gives the same history every time', async () => {
  deepEqual(await cutsSimulator(4), await cutsSimulator(4))
})
