/** Two nodes that keep only a tail, and the brokers that have the rest, under faults on several partitions. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { testHistories } from '../../support/simulation/histories.ts'
import { simulateTails } from '../../support/simulation/tails/simulate-tails.ts'

testHistories('a node drops only what the brokers have, and every replica reads like the source', 'tails', {
  kept: [
    1, 2, 21, 2041, 3132, 41_000_552, 41_001_866, 41_001_941, 43_000_606, 43_001_801, 43_002_132, 44_002_631,
    274_407_451, 376_308_444, 376_308_779, 378_323_480, 536_862_379, 623_771_653, 663_020_515, 727_598_236, 820_001_054,
    867_481_514, 990_706_746,
  ],
  exercises: [
    'drops',
    'starts at the tail',
    'fetches below the tail',
    'searches below the tail',
    'aborted batches',
    'transactions below the tail',
    'truncations below the tail',
    'deletions by own retention',
    'appends refused at the limit',
    'requests that no broker served',
    'kills at a disk operation',
    'a node loses its disk',
    'a broker loses its disk',
    'a broker loses unflushed data',
  ],
})

test('a seed gives the same history every time', async () => {
  deepEqual(await simulateTails(13), await simulateTails(13))
})
