/** The plan of the test runner, its record of times, and its pool of suites. */
import { deepStrictEqual, ok, strictEqual, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { runStageProcess } from '../support/runner/stage-process.ts'
import {
  addedSeconds,
  allSuites,
  chooseGroup,
  labelOf,
  longestFirst,
  QUICK_SET,
  ROTATING,
  ROTATION_SECONDS_MAX,
  rotationGroups,
  SHORT_FORMS,
  suitesOfCi,
  totalSeconds,
  WITHOUT_KAFKA,
} from '../support/runner/suite-plan.ts'
import { runPool } from '../support/runner/suite-pool.ts'
import { durationLine, expectedSeconds, secondsIn, secondsOf } from '../support/runner/suite-seconds.ts'

const groups = rotationGroups()

test('the plan names only suites that exist, and every rotating suite has an expected time', () => {
  const existing = allSuites()
  deepStrictEqual(
    [...QUICK_SET, ...ROTATING, ...WITHOUT_KAFKA].filter(name => !existing.includes(name)),
    [],
  )
  deepStrictEqual(
    ROTATING.filter(name => !(name in expectedSeconds)),
    [],
  )
})

test('every rotating suite is in exactly one group, and groups keep to the time budget', () => {
  deepStrictEqual(groups.flat().sort(), [...new Set(ROTATING)].sort())
  for (const group of groups) ok(group.length === 1 || addedSeconds(group) <= ROTATION_SECONDS_MAX, group.join())
})

test('a group adds the time of its suites, less that of their short forms', () => {
  const secondsWith = (group: readonly string[]): number => totalSeconds(suitesOfCi(group).map(labelOf))
  for (const group of groups) strictEqual(addedSeconds(group), secondsWith(group) - secondsWith([]))
})

test('a commit always gets the same group, and commits spread over all groups', () => {
  const commits = Array.from({ length: 100 * groups.length }, (_, index) => index.toString(16).padStart(40, '0'))
  const choose = () => commits.map(commit => chooseGroup(commit, undefined))
  const chosen = choose()
  deepStrictEqual(choose(), chosen)
  for (let number = 1; number <= groups.length; number++) ok(chosen.filter(each => each === number).length > 60)
})

test('LOCKSTEP_ROTATION selects a group, and a value that names none is refused', () => {
  strictEqual(chooseGroup('abc', String(groups.length)), groups.length)
  for (const text of ['0', '1.5', 'all', String(groups.length + 1)])
    throws(() => chooseGroup('abc', text), /LOCKSTEP_ROTATION must be a group from 1 to/)
})

test('with any group, CI runs every other suite, and each short form or its full suite exactly once', () => {
  const regular = allSuites().filter(name => !ROTATING.includes(name))
  for (const group of groups) {
    const short = Object.keys(SHORT_FORMS).flatMap(name => (group.includes(name) ? [] : `${name} (short)`))
    deepStrictEqual(suitesOfCi(group).map(labelOf).sort(), [...regular, ...group, ...short].sort())
  }
})

test('the longest suites start first', () => {
  const seconds = longestFirst(suitesOfCi([])).map(labelOf).map(secondsOf)
  deepStrictEqual(
    seconds,
    seconds.toSorted((a, b) => b - a),
  )
})

test('times are read from the log of a run, except those of failed suites', () => {
  const lines = [
    durationLine('joined/joined-chaos (short)', 61_200, true),
    durationLine('sync/group-sync-joined-4-1', 9_000, true),
    durationLine('storage/faults', 480_000, false),
  ]
  deepStrictEqual(secondsIn(lines.map(line => `ℹ ${line}\n`).join('')), {
    'joined/joined-chaos (short)': 62,
    'sync/group-sync-joined-4-1': 9,
  })
})

test('the pool adds one of the permitted suites, and only after it has found a core idle', async () => {
  const running = new Map<string, () => void>()
  let sample = Promise.withResolvers<boolean>()
  const pool = runPool([...'xAyBCz'], {
    concurrency: 2,
    mayBeExtra: suite => 'xyz'.includes(suite),
    run: suite => new Promise(resolve => running.set(suite, resolve)),
    hasIdleCore: signal => {
      sample = Promise.withResolvers()
      signal.addEventListener('abort', () => sample.resolve(true))
      return sample.promise
    },
  })
  const end = (suite: string) => () => {
    running.get(suite)?.()
    running.delete(suite)
  }
  const steps: readonly (readonly [() => void, string])[] = [
    [() => sample.resolve(false), 'AB'],
    [() => sample.resolve(true), 'ABx'],
    [end('A'), 'BxC'],
    [end('x'), 'BC'],
    [end('B'), 'Cy'],
    [end('C'), 'yz'],
    [end('y'), 'z'],
    [end('z'), ''],
  ]
  for (const [step, expected] of steps) {
    step()
    await turn()
    strictEqual([...running.keys()].join(''), expected)
  }
  await pool
})

test("a stage's process adds its counts, and counts as a failure if it ends without a summary", async () => {
  const summary = '✔ one\nℹ tests 3\nℹ pass 2\nℹ fail 1\nℹ duration_ms 5\n'
  const failed = await runStageProcess(['-e', `process.stdout.write(${JSON.stringify(summary)}); process.exitCode = 1`])
  deepStrictEqual(
    [failed.output, failed.counts['tests'], failed.counts['passed'], failed.counts['failed']],
    ['✔ one\n', 3, 2, 1],
  )
  const crashed = await runStageProcess(['-e', "process.kill(process.pid, 'SIGKILL')"])
  deepStrictEqual([crashed.counts['tests'], crashed.counts['failed']], [0, 1])
})
