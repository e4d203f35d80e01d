/**
 * The one test runner, called by `npm test` and `npm run check`: static checks, unit tests, then suites, with one
 * closing summary.
 */
import { globSync, readFileSync } from 'node:fs'
import { delimiter, resolve } from 'node:path'
import { run } from 'node:test'
import { spec, type TestEvent } from 'node:test/reporters'
import { inspect, parseArgs } from 'node:util'
import { missingForSuites } from '../test/support/requirements.ts'
import { changedFiles, suitesOfChange } from '../test/support/runner/changed-suites.ts'
import { cellsNamedIn, promisedCells } from '../test/support/runner/guarantees.ts'
import { codeVersion, newSeed, openLongRun } from '../test/support/runner/long-run.ts'
import { runStageProcess, type StageResult, SUMMARY, SUMMARY_LABEL } from '../test/support/runner/stage-process.ts'
import {
  allSuites,
  EVERY_COMMIT,
  fileOf,
  labelOf,
  longestFirst,
  type PlannedSuite,
  QUICK_SET,
  SHORT_FORMS,
  shortFormOf,
  totalSeconds,
  VARIANTS,
  WITHOUT_KAFKA,
} from '../test/support/runner/suite-plan.ts'
import { hasIdleCore, runPool } from '../test/support/runner/suite-pool.ts'
import { durationLine, recordSeconds, secondsOf } from '../test/support/runner/suite-seconds.ts'

/** Suites are processes. More than two with Kafka clusters would starve the brokers on a two-core machine. */
const SUITE_CONCURRENCY = 2
const SUITE_TIMEOUT_MS = 8 * 60_000
/**
 * A file request can stay queued while all of libuv's threads sleep, until the next request wakes one. glibc before 2.41
 * can lose the signal of a condition variable (its bug 25847). A suite that awaits only that request would hang.
 */
const WAKE_THREAD_POOL =
  "if (process.getBuiltinModule('worker_threads').isMainThread) " +
  "setInterval(() => process.getBuiltinModule('fs').access('/', () => {}), 5000).unref()"
/** A unit test that takes this long hangs. */
const UNIT_TIMEOUT_MS = 60_000
/** In one process, the unit tests would take 2 GB, and could not use the core that the suites leave when they end. */
const UNIT_SHARDS = 8
const UNTRACKED_PROMISES = `--import=${import.meta.resolve('../test/support/runner/untracked-promises.ts')}`
const STAGES = ['check', 'unit', 'suites']

/** What the process of each suite says at its end; figures that a test tells are shown. */
const COUNT = new RegExp(`^${SUMMARY_LABEL} [\\d.]+$`)

const { values, positionals } = parseArgs({
  options: {
    only: { type: 'string' },
    concurrency: { type: 'string' },
    all: { type: 'boolean' },
    long: { type: 'boolean' },
    changed: { type: 'boolean' },
    since: { type: 'string' },
    resume: { type: 'boolean' },
    short: { type: 'boolean' },
    list: { type: 'boolean' },
    record: { type: 'string' },
    shard: { type: 'string' },
  },
  allowPositionals: true,
})
const isQuick = !values.all && !values.long && !values.short && !values.changed && positionals.length === 0
const isCi = values.all && !values.long && !values.short && !values.changed && positionals.length === 0
const isChosen = (file: string) => positionals.length === 0 || positionals.some(part => file.includes(part))
/** A part of a file's path does not select the variants of its suite. */
const isChosenSuite = ({ name }: PlannedSuite): boolean =>
  positionals.length === 0 ||
  (name in VARIANTS ? positionals.some(part => part.includes('+') && name.includes(part)) : isChosen(fileOf(name)))
const runs = (stage: string) => (values.only ?? (values.short || values.changed ? 'suites' : stage)) === stage
const concurrency = Number(values.concurrency ?? SUITE_CONCURRENCY)
if (values.only !== undefined && !STAGES.includes(values.only))
  refuse(`--only must be one of ${STAGES.join(', ')}, not "${values.only}"`)
if (!Number.isInteger(concurrency) || concurrency < 1)
  refuse(`--concurrency must be a positive integer, not "${values.concurrency}"`)

const fullForms = (names: readonly string[]): PlannedSuite[] => names.map(name => ({ name }))
const shortForms = Object.entries(SHORT_FORMS).map(([name, short]): PlannedSuite => ({ name, short }))
if (values.record !== undefined) {
  recordSeconds(readFileSync(values.record, 'utf8'), [...allSuites(), ...shortForms.map(labelOf)])
  process.exit(0)
}

const NO_BASE =
  'the changed files are unknown, because the earlier commit is missing. Fetch it, or name one with --since'
const changed = isCi || values.changed ? orRefuse(() => changedFiles(values.since)) : undefined
if (values.changed && !changed) refuse(NO_BASE)
const ofChange = changed && suitesOfChange(changed)
if (values.resume && !values.long) refuse('--resume continues a long run: use `npm run test:long -- --resume`')
if (values.long && !plannedSuites().some(isChosenSuite)) refuse(`no suite matches ${positionals.join(' or ')}`)
const longSeed = process.env['LOCKSTEP_SEED'] ?? newSeed()
// A run of some suites must not replace the progress of a whole one.
const longRun =
  values.long && (values.resume || (!values.list && positionals.length === 0))
    ? orRefuse(() =>
        openLongRun(resolve('.cache/long-run.json'), {
          code: codeVersion(),
          seed: longSeed,
          resumes: values.resume === true,
        }),
      )
    : undefined
const suites = longestFirst(
  plannedSuites().filter(suite => isChosenSuite(suite) && !longRun?.passed.includes(suite.name)),
)
if (values.list) {
  console.log(listing().join('\n'))
  process.exit(0)
}

// The process of each suite would otherwise strip the types of the same files again.
process.env['NODE_COMPILE_CACHE'] ??= resolve('.cache/compiled')

// `.ci/run` installs Helm there.
process.env['PATH'] += delimiter + resolve('.cache/helm/bin')
if (values.long) {
  // A skipped test would count as passed.
  process.env['LOCKSTEP_REQUIRE_ALL'] = '1'
  process.env['LOCKSTEP_SEED'] = longRun?.seed ?? longSeed
}

const startedMs = performance.now()
const totals = { tests: 0, suites: 0, passed: 0, failed: 0, cancelled: 0, skipped: 0, todo: 0 }
const provenCells = new Set<string>()
const reporter = new spec()
reporter.pipe(process.stdout)

if (values.long) {
  diagnostic(
    `LOCKSTEP_SEED=${process.env['LOCKSTEP_SEED']}, and ${longRun?.passed.length ?? 0} suites have passed before`,
  )
  for (const missing of missingForSuites()) diagnostic(`these will fail, and .ci/run installs their tools: ${missing}`)
}
for (const line of changeLines()) diagnostic(line)
await runInProcess('check', ['test/checks/*.check.ts'], 2 * UNIT_TIMEOUT_MS)
const isUnitBeside = (isQuick || isCi) && values.only === undefined && values.concurrency === undefined
const waitingShards = Array.from({ length: isUnitBeside ? UNIT_SHARDS : 0 }, (_, shard) => shard)
const unitBeside = isUnitBeside ? runUnitShards() : undefined
if (unitBeside) diagnostic('the unit tests run beside the suites, and print their results last')
else await runInProcess('unit', ['src/**/*.test.ts', 'test/unit/**/*.test.ts'], UNIT_TIMEOUT_MS)
const mayBeExtra = ({ name }: PlannedSuite) => values.concurrency === undefined && WITHOUT_KAFKA.includes(name)
if (runs('suites')) await runPool(suites, { concurrency, beside: unitBeside, run: runSuite, mayBeExtra, hasIdleCore })
for (const { output, counts, passed } of (await Promise.all([unitBeside ?? [], runUnitShards()])).flat()) {
  for (const cell of passed.flatMap(name => cellsNamedIn(name))) provenCells.add(cell)
  reporter.write({ type: 'test:stdout', data: { file: import.meta.filename, message: output } })
  addCounts(counts)
}

if (isCi && values.only === undefined && process.env['LOCKSTEP_REQUIRE_ALL'] !== undefined)
  for (const cell of promisedCells().filter(cell => !provenCells.has(cell))) {
    totals.failed++
    diagnostic(`no test with the tag [${cell}] has passed, although docs/guarantees.md promises that`)
  }
if (!isQuick && !values.long) for (const missing of missingForSuites()) diagnostic(`skipped ${missing}`)
if (isQuick && values.only === undefined)
  diagnostic('`npm test -- --all` also runs the suites against real Kafka, which take about 45 minutes')
for (const [label, key] of Object.entries(SUMMARY)) diagnostic(`${label} ${totals[key]}`)
diagnostic(`duration_ms ${Math.round(performance.now() - startedMs)}`)
reporter.end()
await new Promise(resolve => reporter.on('close', resolve).on('end', resolve))
process.stdout.write('', () =>
  process.exit(
    totals.failed + totals.cancelled > 0 || (totals.tests === 0 && !values.resume && !values.changed) ? 1 : 0,
  ),
)

function plannedSuites(): PlannedSuite[] {
  if (isQuick) return fullForms(QUICK_SET)
  if (values.short) return shortForms
  if (isCi) {
    const chosen = ofChange?.chosen ?? []
    return [...EVERY_COMMIT.filter(name => chosen.every(suite => suite.name !== name)).map(shortFormOf), ...chosen]
  }
  return ofChange ? [...ofChange.chosen, ...ofChange.postponed] : fullForms(allSuites())
}

function changeLines(): string[] {
  if (!isCi) return []
  if (!ofChange) return [NO_BASE]
  const names = (some: readonly PlannedSuite[]): string => some.map(labelOf).join(', ') || 'none'
  return [
    `suites whose folders have changed: ${names(ofChange.chosen)}`,
    `more of them, which \`npm test -- --changed\` runs: ${names(ofChange.postponed)}`,
  ]
}

function orRefuse<T>(make: () => T): T {
  try {
    return make()
  } catch (error) {
    return refuse((error as Error).message)
  }
}

function listing(): string[] {
  const labels = suites.map(labelOf)
  return [
    ...labels.map(label => `${String(secondsOf(label)).padStart(4)} s  ${label}`),
    `${labels.length} suites, about ${Math.round(totalSeconds(labels) / 60)} minutes one after the other`,
    ...changeLines(),
  ]
}

/** Takes one core, until no shard is waiting. */
async function runUnitShards(): Promise<StageResult[]> {
  const results: StageResult[] = []
  for (let shard = waitingShards.shift(); shard !== undefined; shard = waitingShards.shift())
    results.push(await runStageProcess([UNTRACKED_PROMISES, import.meta.filename, '--only=unit', `--shard=${shard}`]))
  return results
}

async function runInProcess(stage: string, patterns: readonly string[], timeout: number): Promise<void> {
  const files = globSync(patterns)
    .filter(isChosen)
    .sort()
    .filter((_, index) => values.shard === undefined || String(index % UNIT_SHARDS) === values.shard)
  if (!runs(stage) || files.length === 0) return
  const silence = setTimeout(() => abandon(stage), 3 * UNIT_TIMEOUT_MS).unref()
  for await (const event of run({ files, isolation: 'none', timeout })) {
    silence.refresh()
    report(event)
  }
  clearTimeout(silence)
}

/** The output of a suite that runs beside others is held back until the suite ends, so that it stays together. */
async function runSuite(suite: PlannedSuite): Promise<void> {
  const { tests, without } = suite.short ?? {}
  const env = suite.short?.env ?? VARIANTS[suite.name]
  const label = labelOf(suite)
  const suiteStartedMs = performance.now()
  diagnostic(`${label} starts at ${Math.round((suiteStartedMs - startedMs) / 1000)} s`)
  // run() has no `env` option before Node 24.14.
  const preload = encodeURIComponent(`Object.assign(process.env, ${JSON.stringify(env ?? {})}); ${WAKE_THREAD_POOL}`)
  const events: AsyncIterable<TestEvent> = run({
    files: [fileOf(suite.name)],
    timeout: SUITE_TIMEOUT_MS,
    // A process that a failed test left behind would keep its suite, and the whole run, from ever ending.
    forceExit: true,
    ...(tests && { testNamePatterns: [tests] }),
    ...(without && { testSkipPatterns: [without] }),
    execArgv: [`--import=data:text/javascript,${preload}`],
  })
  const held: TestEvent[] = []
  let [hasPassed, hasMatch] = [true, tests === undefined]
  for await (const event of events) {
    if (event.type === 'test:fail') hasPassed = false
    if (event.type === 'test:start' && tests?.test(event.data.name)) hasMatch = true
    if (suites.length === 1 || values.concurrency === '1') report(event)
    else held.push(event)
  }
  held.forEach(report)
  // The reporter prints errors only after the last suite, which an interrupted run never reaches.
  for (const event of held)
    if (event.type === 'test:fail' && event.data.details.type !== 'suite')
      diagnostic(`${event.data.name}: ${inspect(event.data.details.error.cause ?? event.data.details.error)}`)
  if (!hasMatch) {
    totals.failed++
    diagnostic(`${label} ran no test that matches ${tests}. Correct SHORT_FORMS in test/support/runner/suite-plan.ts.`)
  }
  if (hasPassed && hasMatch) longRun?.onPassed(suite.name)
  diagnostic(durationLine(label, performance.now() - suiteStartedMs, hasPassed && hasMatch))
}

function report(event: TestEvent): void {
  if (event.type === 'test:pass' && !event.data.skip && !event.data.todo)
    for (const cell of cellsNamedIn(event.data.name)) provenCells.add(cell)
  if (event.type === 'test:summary') {
    // Each process gives its own summary too; the one of the whole run names no file.
    if (event.data.file !== undefined) return
    addCounts(event.data.counts)
    // An uncaught error that belongs to no running test is in no count.
    if (!event.data.success && totals.failed + totals.cancelled === 0) totals.failed++
  } else if (!(event.type === 'test:diagnostic' && COUNT.test(event.data.message))) reporter.write(event)
}

function refuse(message: string): never {
  process.stderr.write(`${message}\n`)
  process.exit(2)
}

/** A stage in this process ends when the event loop is empty, which a test that timed out may prevent for ever. */
function abandon(stage: string): void {
  process.stderr.write(`The ${stage} stage does not end: a test left a socket, timer or process open.\n`)
  process.exit(1)
}

function addCounts(counts: Record<string, number>): void {
  for (const key of Object.keys(totals) as (keyof typeof totals)[]) totals[key] += counts[key] ?? 0
}

function diagnostic(message: string): void {
  reporter.write({ type: 'test:diagnostic', data: { nesting: 0, message, level: 'info', file: undefined } })
}
