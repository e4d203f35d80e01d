/** The test runner: its plan, its jobs, its pool of suites, the long run and the exploration. */
import { deepStrictEqual, doesNotMatch, match, ok, strictEqual } from 'node:assert/strict'
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { globSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { eventually } from '../support/eventually.ts'
import { explore, propertyFiles, runWithSeed } from '../support/runner/exploration.ts'
import { cellsNamedIn, promisedCells } from '../support/runner/guarantees.ts'
import { runJob } from '../support/runner/job.ts'
import { suiteJob, unitFiles, unitJob, unitJobs, withoutSweeps } from '../support/runner/jobs.ts'
import {
  allSuites,
  EVERY_COMMIT,
  fileOf,
  labelOf,
  longestFirst,
  SHORT_FORMS,
  shortFormOf,
  WITHOUT_KAFKA,
} from '../support/runner/suite-plan.ts'
import { runPool } from '../support/runner/suite-pool.ts'
import { durationLine, secondsIn, secondsOf } from '../support/runner/suite-seconds.ts'

const TEST_SCRIPT = join(import.meta.dirname, '../../scripts/test.ts')

function scratchProject(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-runner-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const write = (name: string, text: string) => {
    const file = join(folder, name)
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, text)
    return file
  }
  write('package.json', '{"type":"module"}')
  const writeTests = (name: string, body: string) =>
    write(name, `import { after, describe, test } from 'node:test'\n${body}`)
  return { folder, write, writeTests }
}

test('the plan names only suites that exist, and short forms only for CI', () => {
  const suites = allSuites()
  deepStrictEqual(
    [...EVERY_COMMIT, ...WITHOUT_KAFKA].filter(name => !suites.includes(name)),
    [],
  )
  deepStrictEqual(
    Object.keys(SHORT_FORMS).filter(name => !EVERY_COMMIT.includes(name)),
    [],
  )
})

test('every test file belongs to one shard or is a suite of the long run', () => {
  const sharded = unitJobs(unitFiles()).flatMap(({ args }) => args.filter(arg => arg.endsWith('.test.ts')))
  deepStrictEqual(
    [...sharded, ...new Set(allSuites().map(fileOf))].sort(),
    globSync('{src,test,scripts,bench}/**/*.{test,suite}.{ts,tsx}').sort(),
  )
})

test('CI runs a suite of every subject', () => {
  deepStrictEqual(new Set(EVERY_COMMIT.map(dirname)), new Set(allSuites().map(dirname)))
})

test('a long run resumes after a fix with the suites that have failed or skipped a test', t => {
  const { folder, write, writeTests } = scratchProject(t)
  const names = ['sync/schemas', 'sync/acl-cidr', 'sync/acl-sync'] as const
  const resume = () =>
    spawnSync(process.execPath, [TEST_SCRIPT, '--long', '--resume', ...names], {
      cwd: folder,
      encoding: 'utf8',
    })
  match(resume().stderr, /no long run has begun/)
  write('.cache/long-run.txt', 'sync/auto-create abc1234\n')
  writeTests(fileOf(names[0]), "test('works', () => {})")
  writeTests(fileOf(names[1]), "test('works', () => {}); test('breaks', () => { throw new Error('the cause') })")
  writeTests(fileOf(names[2]), "describe('needs a tool', { skip: 'no tool' }, () => {})")
  const first = resume()
  strictEqual(first.status, 1)
  match(first.stdout, /the cause.*\n2 of \d+ suites.*\n2 passed, 2 failed, 0 skipped\n$/s)
  doesNotMatch(first.stdout, /works/)
  for (const name of names) writeTests(fileOf(name), "test('works', () => {})")
  const second = resume()
  strictEqual(second.status, 0)
  match(second.stdout, /\n4 of \d+ suites.* 1 on abc1234\n.*\n2 passed, 0 failed, 0 skipped\n$/s)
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

test('a job counts its passed, failed and skipped tests', async t => {
  const { folder, writeTests } = scratchProject(t)
  const body = "test('one', () => {}); test('two', { skip: 'no tool' }); test('three', t => t.assert.fail())"
  const result = await runJob(unitJob('job', [writeTests('one.test.js', body)]), folder)
  deepStrictEqual([result.passed, result.failed, result.skipped, result.passedNames], [1, 1, 1, ['one']])
})

test('only the quick run leaves out the crash sweeps', async t => {
  const { folder, writeTests } = scratchProject(t)
  const job = unitJob('job', [
    writeTests('one.test.js', "test('no sweep: one', () => {}); test('sweep: two', () => {})"),
  ])
  deepStrictEqual((await runJob(job, folder)).passedNames, ['no sweep: one', 'sweep: two'])
  deepStrictEqual((await runJob(withoutSweeps(job), folder)).passedNames, ['no sweep: one'])
})

for (const [what, statement, printed] of [
  ['a rejection that belongs to no test', "void Promise.reject(new Error('stray'))", /stray/],
  ['a crash', "process.kill(process.pid, 'SIGKILL')", /job ended with SIGKILL/],
  ['an exit in the middle of the tests', 'process.exit(0)', /job reported no test/],
] as const)
  test(`${what} fails a job`, async t => {
    const { folder, writeTests } = scratchProject(t)
    const body = `test('one', async () => { await null; ${statement}; await new Promise(setImmediate) })`
    const { failed, output } = await runJob(unitJob('job', [writeTests('one.test.js', body)]), folder)
    strictEqual(failed, 1)
    match(output, printed)
  })

function suiteJobOf(file: string) {
  const job = suiteJob({ name: 'any/name' })
  return { ...job, args: job.args.with(-1, file) }
}

// With each of these, Node counts no failure in a shard, in a suite or in both.
for (const [what, body, printed] of [
  ['a failed hook', "after(() => { throw new Error('the cause') }); test('one', () => {})", /the cause/],
  ['an error between two tests', "test('one', () => {}); throw new Error('the cause')", /the cause/],
  ['a file without a test', "describe('empty', () => {})", /reported no test/],
  [
    'a failing test behind a top-level await',
    "test('one', () => {}); await new Promise(done => setTimeout(done, 200)); test('late', t => t.assert.fail())",
    /✖ late|did not load to its end/,
  ],
] as const)
  test(`${what} fails a shard and a suite`, async t => {
    const { folder, writeTests } = scratchProject(t)
    const file = writeTests('one.test.js', body)
    for (const job of [unitJob('job', [file]), suiteJobOf(file)]) {
      const { failed, output } = await runJob(job, folder)
      strictEqual(failed, 1, `${job.label}: ${output}`)
      match(output, printed)
    }
  })

test('a job that hangs is ended and fails', async t => {
  const job = { label: 'job', args: ['-e', 'for (;;);'], timeoutMs: 100 }
  const { failed, output } = await runJob(job, scratchProject(t).folder)
  strictEqual(failed, 1)
  match(output, /job did not end in 0.1 s/)
})

test("an interrupted run ends its suite and the suite's servers, detached or not", async t => {
  const { folder, writeTests } = scratchProject(t)
  const sockets: Socket[] = []
  const listener = createServer(socket => sockets.push(socket.resume())).listen(0, '127.0.0.1')
  t.after(() => {
    listener.close()
    for (const socket of sockets) socket.destroy()
  })
  await once(listener, 'listening')
  const server = `['-e', "net.connect(${(listener.address() as AddressInfo).port}, '127.0.0.1')"]`
  writeTests(
    fileOf('sync/schemas'),
    `import { spawn } from 'node:child_process'
    import { endGroupOnExit, startProcess } from '${import.meta.resolve('../support/child-process.ts')}'
    test('waits', async () => {
      await startProcess(process.execPath, ${server})
      endGroupOnExit(spawn(process.execPath, ${server}, { detached: true }))
      await new Promise(() => {})
    })`,
  )
  const runner = spawn(process.execPath, [TEST_SCRIPT, 'sync/schemas'], { cwd: folder, stdio: 'ignore' })
  t.after(() => runner.kill())
  await eventually(async () => strictEqual(sockets.length, 2))
  runner.kill('SIGINT')
  deepStrictEqual(await once(runner, 'exit'), [1, null])
  await eventually(async () => ok(sockets.every(({ closed }) => closed)))
})

test('an exploration shares its time evenly, runs everything once, and continues after a failure', async () => {
  const exploreFor = async (durationMs: number) => {
    let [timeMs, seed, turns] = [0, 0, '']
    const taking = (name: string, turnMs: number) => ({
      name,
      async run(given: number) {
        timeMs += turnMs
        turns += name
        return given === 2 ? { passed: 0, failure: { text: 'broken', replay: `${name} ${given}` } } : { passed: 1 }
      },
    })
    const options = { durationMs, concurrency: 1, nowMs: () => timeMs, newSeed: () => ++seed, print: () => {} }
    return { ...(await explore([taking('A', 30), taking('b', 10)], options)), turns }
  }
  deepStrictEqual(await exploreFor(1), { passed: 1, replays: ['b 2'], turns: 'Ab' })
  deepStrictEqual(await exploreFor(100), { passed: 5, replays: ['b 2'], turns: 'AbbbAb' })
})

test('an explored seed reaches fast-check, and the replay command names the failed file', async t => {
  const { writeTests } = scratchProject(t)
  const failing = writeTests(
    'failing.test.js',
    `import { fc } from '${import.meta.resolve('../../src/core/fakes/fast-check.ts')}'
    test('never', () => fc.assert(fc.property(fc.nat(), () => false)))`,
  )
  const files = [writeTests('passing.test.js', "test('always', () => {})"), failing]
  const { failure } = await runWithSeed(unitJob('example', files), files, 77)
  match(failure?.text ?? '', /seed: 77,/)
  strictEqual(failure?.replay, `LOCKSTEP_SEED=77 npm test -- ${failing}`)
  const explored = propertyFiles()
  for (const file of ['src/core/values.test.ts', 'src/broker/log/partition-log.property.test.ts'])
    ok(explored.includes(file))
})
