/**
 * Every operation under one pair of conditions, in joined or in client mode. The commit or LOCKSTEP_SEED selects the
 * mode and the pair. `npm run test:degraded` runs the whole matrix.
 */

import { notStrictEqual } from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { commitOfBuild } from '../../../src/node/version.ts'
import { MATRICES, nameOf, pairsOf } from '../../support/degraded/matrices.ts'
import { runColumns } from '../../support/degraded/round.ts'
import type { Site } from '../../support/degraded/site.ts'
import { skipWithout } from '../../support/requirements.ts'
import { pick } from '../../support/scenarios/chance.ts'

const commitHash = createHash('sha256').update(commitOfBuild() ?? '')
const seed = Number(process.env['LOCKSTEP_SEED'] ?? commitHash.digest().readUInt32BE())
const random = seededRandom(seed)
const mode = pick(['joined', 'client'] as const, random)
const column = pick(pairsOf(MATRICES[mode]), random)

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
