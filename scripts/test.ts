/** The one test runner, called by `npm test` and `npm run check`: static checks, unit tests, then suites, with one closing summary. */
import { globSync } from 'node:fs'
import { basename, resolve } from 'node:path'
import { run } from 'node:test'
import { spec } from 'node:test/reporters'
import { parseArgs } from 'node:util'
import { missingForSuites } from '../test/requirements.ts'

type RunOptions = NonNullable<Parameters<typeof run>[0]>

/** Suites are processes; two at a time keep a two-core machine busy without starving real brokers. */
const SUITE_CONCURRENCY = 2
const SUITE_TIMEOUT_MS = 8 * 60_000
/** A unit test that takes this long hangs. */
const UNIT_TIMEOUT_MS = 60_000

/** The end-to-end suites of a plain `npm test`. They need nothing but Node. */
const SHORT_SET = [
  'distribution/documents',
  'failback/restore',
  'failback/reverse',
  'interfaces/command-results',
  'interfaces/rest-contract-plain',
  'storage/faults',
].map(name => `test/suites/${name}.suite.ts`)

/** Left to `npm run test:long`: runs at scale, kill loops, and repeats with another Kafka version or cluster shape. */
const LONG_SET = [
  'broker/broker-crashes',
  'broker/many-partitions',
  'failback/failback',
  'failback/failback-from-joined',
  'failback/failback-joined',
  'failback/failback-to-joined',
  'failover/migration-full',
  'failover/promote-joined',
  'failover/promote-kafka-3',
  'failover/rehearsals',
  'joined/joined-chaos',
  'joined/joined-many-partitions',
  'joined/joined-placement-kafka-3',
  'joined/joined-rolling',
  'mirroring/incidents-kafka-3',
  'mirroring/kill-loop',
  'mirroring/kill-loop-kafka-3',
  'mirroring/many-topics',
  'mirroring/many-topics-kafka-3',
  'mirroring/mirror-kafka-3',
  'mirroring/shapes-joined-kafka-3',
  'sources/old-sources',
  'sources/source-brokers-kafka-3',
  'sync/auto-create-kafka-3',
  'sync/group-sync-kafka-3',
  'sync/share-group-sync-joined',
].map(name => `test/suites/${name}.suite.ts`)

/** What the process of each suite says at its end; figures that a test tells are shown. */
const COUNT = /^(tests|suites|pass|fail|cancelled|skipped|todo|duration_ms) [\d.]+$/

const { values, positionals } = parseArgs({
  options: {
    only: { type: 'string' },
    concurrency: { type: 'string' },
    all: { type: 'boolean' },
    long: { type: 'boolean' },
  },
  allowPositionals: true,
})
const isShort = !values.all && !values.long && positionals.length === 0
const chosen = (files: string[]) =>
  files.filter(file => positionals.length === 0 || positionals.some(part => file.includes(part))).sort()

const stages: Record<string, RunOptions> = {
  check: { files: chosen(globSync('test/checks/*.check.ts')), isolation: 'none', timeout: 2 * UNIT_TIMEOUT_MS },
  unit: {
    files: chosen(globSync(['src/**/*.test.ts', 'test/*.test.ts', 'test/unit/**/*.test.ts'])),
    isolation: 'none',
    timeout: UNIT_TIMEOUT_MS,
  },
  suites: {
    files: chosen(suiteFiles()),
    isolation: 'process',
    concurrency: Number(values.concurrency ?? SUITE_CONCURRENCY),
    timeout: SUITE_TIMEOUT_MS,
    // A process that a failed test left behind would keep its suite, and the whole run, from ever ending.
    forceExit: true,
  },
}
if (values.only !== undefined && !(values.only in stages)) {
  process.stderr.write(`--only must be one of ${Object.keys(stages).join(', ')}, not "${values.only}"\n`)
  process.exit(2)
}

// The process of each suite would otherwise strip the types of the same files again.
process.env['NODE_COMPILE_CACHE'] ??= resolve('.cache/compiled')

const startedMs = performance.now()
const totals = { tests: 0, suites: 0, passed: 0, failed: 0, cancelled: 0, skipped: 0, todo: 0 }
const reporter = new spec()
reporter.pipe(process.stdout)

for (const [name, options] of Object.entries(stages)) {
  if ((values.only ?? name) !== name || options.files?.length === 0) continue
  const silence =
    options.isolation === 'none' ? setTimeout(() => abandon(name), 3 * UNIT_TIMEOUT_MS).unref() : undefined
  for await (const event of run(options)) {
    silence?.refresh()
    if (event.type === 'test:summary') {
      // Each process gives its own summary too; the one of the whole stage names no file.
      if (event.data.file === undefined) addCounts(event.data.counts)
      else diagnostic(`${basename(event.data.file)} took ${Math.round(event.data.duration_ms / 1000)} s`)
    } else if (!(event.type === 'test:diagnostic' && COUNT.test(event.data.message))) reporter.write(event)
  }
  clearTimeout(silence)
}

if (isShort) diagnostic('`npm test -- --all` also runs the suites against real Kafka, which take about an hour')
else for (const missing of missingForSuites()) diagnostic(`skipped ${missing}`)
for (const [label, count] of [
  ['tests', totals.tests],
  ['suites', totals.suites],
  ['pass', totals.passed],
  ['fail', totals.failed],
  ['cancelled', totals.cancelled],
  ['skipped', totals.skipped],
  ['todo', totals.todo],
  ['duration_ms', Math.round(performance.now() - startedMs)],
] as const)
  diagnostic(`${label} ${count}`)
reporter.end()
await new Promise(resolve => reporter.on('close', resolve).on('end', resolve))
process.stdout.write('', () => process.exit(totals.failed + totals.cancelled > 0 || totals.tests === 0 ? 1 : 0))

function suiteFiles(): string[] {
  if (isShort) return SHORT_SET
  const isChosen = (file: string) => positionals.length > 0 || (LONG_SET.includes(file) ? values.long : values.all)
  return globSync('test/suites/*/*.suite.ts').filter(isChosen)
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
