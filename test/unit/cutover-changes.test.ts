/** Every change in every state of a cutover, and seeded pairs of changes, on the fakes. */

import { test } from 'node:test'
import { chosenSeed } from '../../src/core/fakes/chosen-seed.ts'
import { seededRandom } from '../../src/core/fakes/seeded-random.ts'
import {
  CHANGE_NAMES,
  type History,
  HOLD_A_PROMOTE,
  nameOf,
  runHistory,
  STATES,
} from '../support/cutover/change-history.ts'
import { ChangingFakes } from '../support/cutover/changing-fakes.ts'
import { pick } from '../support/scenarios/chance.ts'

const seed = chosenSeed()
const pairs = Number(process.env['LOCKSTEP_ROUNDS'] ?? 40)

async function run(history: History): Promise<void> {
  await runHistory(await new ChangingFakes().start(), history).catch(cause => {
    throw new Error(`${nameOf(history)}: ${cause.message}`, { cause })
  })
}

for (const change of CHANGE_NAMES)
  test(`a cutover ends in time and leaves a cluster writable: ${change}`, async () => {
    for (const state of STATES) await run({ state, changes: [change] })
  })

test(`a cutover ends in time and leaves a cluster writable after two changes (LOCKSTEP_SEED=${seed})`, async () => {
  const random = seededRandom(seed)
  for (let round = 0; round < pairs; round++)
    await run({ state: pick(STATES, random), changes: [pick(CHANGE_NAMES, random), pick(CHANGE_NAMES, random)] })
})

test('a cutover completes if the link reconnects to a source whose records are all deleted', () =>
  run({ state: 'DRAINING', changes: ['delete records', 'reconnect the link'] }))

test("a cutover ends in time and reports its block while an operator's promote waits", async () => {
  for (const change of HOLD_A_PROMOTE) await run({ state: 'DRAINING', changes: ['promote the mirror', change] })
})
