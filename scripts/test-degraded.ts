/**
 * `npm run test:degraded`: every operation under every condition and under seeded pairs of them, against real Kafka.
 * `--client` selects client mode instead of joined mode, and `--only` a comma-separated list of operations.
 */

import { randomInt } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { seededRandom } from '../src/core/fakes/seeded-random.ts'
import { type Column, columnNamed, MATRICES, nameOf, samplePairs, withRows } from '../test/support/degraded/matrices.ts'
import { runColumns } from '../test/support/degraded/round.ts'
import type { Site } from '../test/support/degraded/site.ts'

const { values, positionals } = parseArgs({
  options: {
    client: { type: 'boolean', default: false },
    only: { type: 'string' },
    pairs: { type: 'string', default: '6' },
    out: { type: 'string', default: '.cache/degraded' },
  },
  allowPositionals: true,
})
const seed = Number(process.env['LOCKSTEP_SEED'] ?? randomInt(2 ** 31))
const whole = MATRICES[values.client ? 'client' : 'joined']
const matrix = values.only === undefined ? whole : withRows(whole, values.only)
const singles = matrix.conditions.map(condition => [condition])
const columns =
  positionals.length > 0
    ? positionals.map(text => columnNamed(matrix, text))
    : [...singles, ...samplePairs(matrix, Number(values.pairs), seededRandom(seed))]

const print = (line: string): boolean => process.stdout.write(`${line}\n`)
const save = (column: Column, suffix: string, text: string): void =>
  writeFileSync(join(values.out, `${values.client ? 'client.' : ''}${nameOf(column)}${suffix}`), text)

function onFailure({ nodes, sourceNode }: Site, column: Column): void {
  for (const [id, node] of Object.entries({ ...nodes, source: sourceNode })) save(column, `.${id}.log`, node.output)
}

print(`LOCKSTEP_SEED=${seed}; transcripts, and the nodes' output after a failure, are in ${values.out}`)
mkdirSync(values.out, { recursive: true })
let failures = 0
for await (const [column, results] of runColumns(matrix, columns, { seed, onFailure })) {
  save(column, '.txt', results.map(cell => `## ${cell.name}: ${cell.outcome}\n${cell.transcript}\n`).join('\n'))
  const named = (outcome: string): string[] => results.filter(cell => cell.outcome === outcome).map(cell => cell.name)
  failures += named('failed').length
  const counts = `${named('completed').length} completed, ${named('refused').length} refused`
  print(`${nameOf(column)}: ${counts}, blocked [${named('blocked')}], failed [${named('failed')}]`)
}
process.exit(failures > 0 ? 1 : 0)
