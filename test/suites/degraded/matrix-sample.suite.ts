/**
 * Every operation under one pair of conditions, in joined mode or with LOCKSTEP_MODE=client. LOCKSTEP_SEED selects
 * another pair. `npm run test:degraded` runs the whole matrix.
 */

import { notStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { chosenSeed } from '../../../src/core/fakes/chosen-seed.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { columnNamed, MATRICES, nameOf, pairsOf } from '../../support/degraded/matrices.ts'
import { runColumns } from '../../support/degraded/round.ts'
import type { Site } from '../../support/degraded/site.ts'
import { skipWithout } from '../../support/requirements.ts'
import { pick } from '../../support/scenarios/chance.ts'

const seed = chosenSeed()
const mode = process.env['LOCKSTEP_MODE'] === 'client' ? 'client' : 'joined'
const column =
  'LOCKSTEP_SEED' in process.env
    ? pick(pairsOf(MATRICES[mode]), seededRandom(seed))
    : columnNamed(MATRICES[mode], mode === 'joined' ? 'broker-down+node-down' : 'broker-down+coordinator-freezing')

test(`in ${mode} mode, every operation completes or names its blocker: ${nameOf(column)}`, {
  skip: skipWithout('java', 'namespaces'),
}, async t => {
  t.diagnostic(
    `LOCKSTEP_SEED=${seed} npm run test:degraded -- ${mode === 'client' ? '--client ' : ''}${nameOf(column)}`,
  )
  const onFailure = ({ nodes }: Site): void => {
    for (const [id, node] of Object.entries(nodes)) t.diagnostic(`node ${id}:\n${node.output.slice(-6000)}`)
  }
  for await (const [, cells] of runColumns(MATRICES[mode], [column], { seed, onFailure }))
    for (const { name, outcome, transcript } of cells)
      await t.test(name, () => notStrictEqual(outcome, 'failed', transcript))
})
