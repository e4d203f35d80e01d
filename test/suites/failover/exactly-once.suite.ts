/**
 * Java transfers and Kafka Streams applications lose their source at random moments, and fail over in consistency sets.
 * Java consumers then check the books and the counts. LOCKSTEP_ROUNDS is the number of failovers, and
 * LOCKSTEP_FIRST_WAVE skips the waves before that one.
 */
import { deepEqual, ok } from 'node:assert/strict'
import { before, test } from 'node:test'
import { chosenSeed } from '../../../src/core/fakes/chosen-seed.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { CONTROL, type Outcome } from '../../support/exactly-once/bank-link.ts'
import { MODES } from '../../support/exactly-once/site.ts'
import { type NodeFault, runWave, type WavePlan } from '../../support/exactly-once/wave.ts'
import { skipWithout } from '../../support/requirements.ts'
import { chosenRounds } from '../../support/scenarios/chance.ts'

const skip = skipWithout('java')
const seed = chosenSeed()
/** More banks overload two cores. */
const BANKS_MAX = 5
/** One wave may take as long as the runner allows a test. */
const WAVE_MS_MAX = 8 * 60_000
/** The waves take these in turn. The short form has only the first. */
const CONDITIONS: readonly Omit<WavePlan, 'banks'>[] = [
  { faults: { standalone: 'restarts', joined: 'none' }, hasTails: false },
  { faults: { standalone: 'none', joined: 'lost' }, hasTails: true },
  { faults: { standalone: 'earlier', joined: 'restarts' }, hasTails: false },
  { faults: { standalone: 'none', joined: 'none' }, hasTails: true },
  { faults: { standalone: 'restarts', joined: 'earlier' }, hasTails: true },
  { faults: { standalone: 'none', joined: 'lost' }, hasTails: false },
  { faults: { standalone: 'none', joined: 'restarts' }, hasTails: true },
]

type Result = Outcome & { readonly wave: number; readonly fault: NodeFault }

const sets: Result[] = []
const controls: Result[] = []

const banks = Math.ceil(chosenRounds(20) / MODES.length)

before(runWaves, { timeout: Math.ceil(banks / BANKS_MAX) * WAVE_MS_MAX })

async function runWaves(): Promise<void> {
  if (skip) return
  console.log(`seed ${seed}`)
  for (let wave = Number(process.env['LOCKSTEP_FIRST_WAVE'] ?? 0); wave * BANKS_MAX < banks; wave++) {
    const conditions = CONDITIONS[wave % CONDITIONS.length]
    ok(conditions)
    const plan = { ...conditions, banks: Math.min(BANKS_MAX, banks - wave * BANKS_MAX) }
    console.log(`wave ${wave}: ${JSON.stringify(plan)}`)
    for (const outcome of await runWave(plan, seededRandom(1000 * seed + wave)))
      (outcome.bank === CONTROL ? controls : sets).push({ ...outcome, wave, fault: plan.faults[outcome.mode] })
    console.log(`after ${Math.round(process.uptime())} s: ${summaryOf(sets).join('; ')}`)
  }
}

const nameOf = ({ wave, bank, mode }: Result): string => `seed ${seed}, wave ${wave}, ${bank}, ${mode}`
const labelled = (result: Result, problems: readonly string[]): string[] =>
  problems.slice(0, 5).map(problem => `${nameOf(result)}: ${problem}`)
const isAtCut = ({ fallback }: Result): boolean => fallback === undefined
const problemsOf = (result: Result): string[] =>
  isAtCut(result) ? [...result.transfers.problems, ...(result.counts?.problems ?? [])] : []

test('the books balance, and every input is counted once [exactly-once: standalone, joined]', { skip }, t => {
  const ofModes = MODES.map(mode => [mode, sets.filter(each => each.mode === mode)] as const)
  for (const [mode, results] of ofModes) for (const line of summaryOf(results)) t.diagnostic(`${mode}: ${line}`)
  const atCut = sets.filter(isAtCut)
  ok(ofModes.every(([, results]) => results.some(isAtCut)))
  ok(atCut.every(({ transfers, counts }) => transfers.checked > 0 && counts?.checked))
  const problems = atCut.flatMap(each => labelled(each, problemsOf(each)))
  deepEqual(problems, [])
})

test('no record that a consumer has seen on a mirror is gone [exactly-once: standalone, joined]', { skip }, () => {
  const missing = sets.flatMap(each => labelled(each, each.missing))
  deepEqual(missing, [])
})

test('no set falls back unless a node has died', { skip }, () => {
  const steady = sets.filter(({ fault }) => fault === 'none')
  const fallbacks = steady.flatMap(each => labelled(each, each.fallback === undefined ? [] : [each.fallback]))
  deepEqual(fallbacks, [])
})

test('control: without a set, transfers are split and counts are wrong', { skip }, t => {
  const passed = controls.filter(({ transfers, counts }) => !transfers.problems.length || !counts?.problems.length)
  t.diagnostic(`${controls.length - passed.length} of ${controls.length} controls fail both audits`)
  ok(controls.length > 0)
  deepEqual(passed.map(nameOf), [])
})

function summaryOf(results: readonly Result[]): string[] {
  const atCut = results.filter(isAtCut)
  const sum = (count: (result: Result) => number): number => atCut.reduce((total, each) => total + count(each), 0)
  const reasons = Map.groupBy(results, ({ fallback }) => fallback?.replace(/bank\d+-[\w-]+|\d+/g, '…'))
  return [
    `${results.length} failovers, ${atCut.length} at the cut`,
    ...[...Map.groupBy(results, ({ fault }) => fault)].map(
      ([fault, some]) => `node fault "${fault}": ${some.filter(isAtCut).length} of ${some.length} at the cut`,
    ),
    ...[...reasons].flatMap(([reason, some]) => (reason === undefined ? [] : `${some.length} fell back: ${reason}`)),
    `${results.filter(each => each.missing.length > 0 || problemsOf(each).length > 0).length} have failed an audit`,
    `checked ${sum(each => each.transfers.checked)} transfers and ${sum(each => each.counts?.checked ?? 0)} inputs`,
    `the failovers wrote ${sum(each => each.writtenCommits)} COMMIT and ${sum(each => each.writtenAborts)} ABORT markers, ` +
      `and exported ${sum(each => each.exportedRecords)} records`,
    `${sum(each => Number(each.isPurged))} mirrors of a repartition topic had been purged`,
  ]
}
