/** The plan of the test runner, its record of times, and its pool of suites. */
import { deepStrictEqual, match, ok, strictEqual, throws } from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { globSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import {
  CHANGED_SECONDS_MAX,
  changedFiles,
  suitesOfChange,
  WATCHED_PATHS,
  watchedPathsOf,
} from '../support/runner/changed-suites.ts'
import { cellsNamedIn, promisedCells } from '../support/runner/guarantees.ts'
import { newSeed, openLongRun } from '../support/runner/long-run.ts'
import { runStageProcess } from '../support/runner/stage-process.ts'
import {
  allSuites,
  EVERY_COMMIT,
  fileOf,
  labelOf,
  longestFirst,
  SHORT_FORMS,
  shortFormOf,
  totalSeconds,
  WITHOUT_KAFKA,
} from '../support/runner/suite-plan.ts'
import { runPool } from '../support/runner/suite-pool.ts'
import { durationLine, secondsIn, secondsOf } from '../support/runner/suite-seconds.ts'

test('the plan names only suites and paths that exist, and each other suite watches some', () => {
  const named = [...EVERY_COMMIT, ...Object.keys(SHORT_FORMS), ...WITHOUT_KAFKA, ...allSuites()]
  const isMissing = (pattern: string) => globSync(pattern).length === 0
  deepStrictEqual(named.map(fileOf).filter(isMissing), [])
  deepStrictEqual(
    Object.values(WATCHED_PATHS)
      .flat()
      .map(path => `${path}*`)
      .filter(isMissing),
    [],
  )
  deepStrictEqual(
    allSuites().filter(name => !EVERY_COMMIT.includes(name) && watchedPathsOf(name).length === 0),
    [],
  )
})

test('a change selects the suites of its folders, its own suite first, within the time limit', () => {
  const namesFor = (...files: string[]) => suitesOfChange(files).chosen.map(labelOf).sort()
  deepStrictEqual(namesFor('docs/sync.md', 'src/tunnel/frames.test.ts'), [])
  deepStrictEqual(namesFor('src/tunnel/frames.ts'), [
    'sources/tunnel',
    'sources/tunnel-firewall',
    'sources/tunnel-joined',
  ])
  const { chosen, postponed } = suitesOfChange(['src/replica/replica.ts', fileOf('failover/migration')])
  strictEqual(chosen[0]?.name, 'failover/migration')
  ok(totalSeconds(chosen.map(labelOf)) <= CHANGED_SECONDS_MAX && postponed.length > 0)
  throws(() => changedFiles('no-such-commit'), /--since must name a commit/)
})

test('every source file is watched by a suite outside the fixed set', () => {
  const others = allSuites().filter(name => !EVERY_COMMIT.includes(name))
  const watched = [...new Set(others.flatMap(watchedPathsOf))]
  deepStrictEqual(
    globSync('src/**/*.ts').filter(file => !watched.some(path => file.startsWith(path))),
    [],
  )
})

test('a support file selects the suites that import it, unless a suite of every commit does', () => {
  const namesFor = (file: string) => suitesOfChange([file]).chosen.map(labelOf)
  deepStrictEqual(namesFor('test/support/security/kdc.ts'), ['sources/kerberos'])
  deepStrictEqual(namesFor('test/support/admin-calls/AdminCalls.java'), ['conformance/admin-calls'])
  deepStrictEqual(namesFor('test/support/eventually.ts'), [])
})

test('an edited suite runs in full', () => {
  for (const name of ['failover/migration', 'joined/joined-outages'])
    deepStrictEqual(suitesOfChange([fileOf(name)]).chosen, [{ name }])
})

test('a long run resumes with its seed and its passed suites, and only on the same code', t => {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-long-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const open = (code: string, resumes: boolean) =>
    openLongRun(join(folder, 'run.json'), { code, seed: newSeed(), resumes })
  throws(() => open('a', true), /No long run has begun/)
  const first = open('a', false)
  first.onPassed('sync/schemas')
  const resumed = open('a', true)
  deepStrictEqual([resumed.seed, resumed.passed], [first.seed, ['sync/schemas']])
  throws(() => open('b', true), /No long run has begun on this code/)
  deepStrictEqual(open('a', false).passed, [])
})

test('the cells of a guarantee are read from its row, and from the tags of a test', () => {
  const page = '| `one` | Text | Yes | [Mostly](#a) | No |\n| `two` | Text | n/a | [No](#b) | Not for markers |'
  deepStrictEqual(promisedCells(page), ['one: standalone', 'one: joined', 'two: client'])
  deepStrictEqual(cellsNamedIn('a test [one: joined, client] [key: value]'), ['one: joined', 'one: client'])
})

test('the longest suites start first', () => {
  const seconds = longestFirst(EVERY_COMMIT.map(shortFormOf)).map(labelOf).map(secondsOf)
  deepStrictEqual(
    seconds,
    seconds.toSorted((a, b) => b - a),
  )
})

test('times are read from the log of a run, except those of failed suites', () => {
  const lines = [
    durationLine('joined/joined-chaos (short)', 61_200, true),
    durationLine('sync/group-sync+joined-4-1', 9_000, true),
    durationLine('storage/faults', 480_000, false),
  ]
  deepStrictEqual(secondsIn(lines.map(line => `ℹ ${line}\n`).join('')), {
    'joined/joined-chaos (short)': 62,
    'sync/group-sync+joined-4-1': 9,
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

test('beside other work, the pool runs one suite at a time, and those without Kafka first', async () => {
  const running = new Map<string, () => void>()
  const other = Promise.withResolvers<void>()
  const pool = runPool([...'ABx'], {
    concurrency: 2,
    beside: other.promise,
    mayBeExtra: suite => suite === 'x',
    run: suite => new Promise(resolve => running.set(suite, resolve)),
    hasIdleCore: async () => true,
  })
  for (const [step, started] of [
    [() => {}, 'x'],
    [() => running.get('x')?.(), 'xA'],
    [other.resolve, 'xAB'],
  ] as const) {
    step()
    await turn()
    strictEqual([...running.keys()].join(''), started)
  }
  for (const end of running.values()) end()
  await pool
})

test("a stage's process adds its counts, and counts as a failure if it ends without a summary", async () => {
  const lines = '✔ one (1.5ms)\n✔ two (1ms) # unfinished\n✖ three (2ms)\n'
  const summary = `${lines}ℹ tests 3\nℹ pass 2\nℹ fail 1\nℹ duration_ms 5\n`
  const failed = await runStageProcess(['-e', `process.stdout.write(${JSON.stringify(summary)}); process.exitCode = 1`])
  deepStrictEqual(
    [failed.output, failed.counts['tests'], failed.counts['passed'], failed.counts['failed']],
    [lines, 3, 2, 1],
  )
  deepStrictEqual(failed.passed, ['one'])
  const crashed = await runStageProcess(['-e', "process.kill(process.pid, 'SIGKILL')"])
  deepStrictEqual([crashed.counts['tests'], crashed.counts['failed']], [0, 1])
})

test('an unhandled rejection fails a shard of the unit tests, although it belongs to no test', async t => {
  const cwd = mkdtempSync(join(tmpdir(), 'lockstep-shard-'))
  t.after(() => rmSync(cwd, { recursive: true, force: true }))
  mkdirSync(join(cwd, 'src'))
  const runWith = (statement: string) => {
    const body = `await null; ${statement}; await new Promise(resolve => setTimeout(resolve, 20))`
    writeFileSync(
      join(cwd, 'src/one.test.ts'),
      `import { test } from 'node:test'\ntest('one', async () => { ${body} })`,
    )
    const preload = `--import=${import.meta.resolve('../support/runner/untracked-promises.ts')}`
    const args = [preload, join(import.meta.dirname, '../../scripts/test.ts'), '--only=unit', '--shard=0']
    return spawnSync(process.execPath, args, { cwd, encoding: 'utf8', env: { PATH: process.env['PATH'] } })
  }
  const [control, failing] = [runWith(''), runWith("void Promise.reject(new Error('stray'))")]
  deepStrictEqual([control.status, failing.status], [0, 1])
  match(failing.stdout, /stray/)
})
