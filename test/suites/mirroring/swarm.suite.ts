/**
 * The swarm: random histories that combine the options of nodes, links and topics with housekeeping and faults.
 * LOCKSTEP_ROUNDS is the number of histories, LOCKSTEP_SEED the seed of the first wave, and LOCKSTEP_FAULTS the number
 * of faults in a wave. A seed fixes the actions of a wave of a given size, but not their timing. LOCKSTEP_RELEASE, such
 * as 0.4.0, runs the nodes of a release. LOCKSTEP_ONE_BROKER=1 gives joined mode one broker instead of three, and only
 * the power loss as its fault. The suites of the other modes import this one.
 */
import { ok } from 'node:assert/strict'
import { test } from 'node:test'
import { chosenSeed } from '../../../src/core/fakes/chosen-seed.ts'
import type { MirrorRun } from '../../support/differential/swarm/mirror-run.ts'
import { drawWave } from '../../support/differential/swarm/plan.ts'
import { startSite } from '../../support/differential/swarm/site.ts'
import { SwarmWave } from '../../support/differential/swarm/swarm-wave.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { chosenRounds } from '../../support/scenarios/chance.ts'
import { previousRelease, RELEASES, type Release } from '../../support/upgrade/previous-release.ts'

const WAVE_SIZE = 100
/** A full wave with brokers takes longer than the runner allows a test. */
const WAVE_MS_MAX = 30 * 60_000
const { LOCKSTEP_MODE: mode = 'standalone', LOCKSTEP_RELEASE: release, LOCKSTEP_FAULTS: faults = '4' } = process.env
ok(mode === 'joined' || mode === 'client' || mode === 'standalone', 'LOCKSTEP_MODE is joined, client or standalone')
const isRelease = (name: string): name is Release => name in RELEASES
ok(release === undefined || isRelease(release), `LOCKSTEP_RELEASE is one of ${Object.keys(RELEASES).join(', ')}`)
const count = chosenRounds(WAVE_SIZE)
const hasOneBroker = mode === 'joined' && process.env['LOCKSTEP_ONE_BROKER'] === '1'
const size = hasOneBroker ? { brokerCount: 1, faultCount: 1 } : { faultCount: Number(faults) }

for (let index = 0; index * WAVE_SIZE < count; index++) {
  const [seed, historyCount] = [chosenSeed() + index, Math.min(WAVE_SIZE, count - index * WAVE_SIZE)]
  test(`every replica keeps what retention keeps in ${historyCount} histories of seed ${seed} [offsets: ${mode}] [aborted: ${mode}]`, {
    skip: skipWithout('java'),
    timeout: WAVE_MS_MAX,
  }, async t => {
    const plan = drawWave(mode, seed, { historyCount, ...size })
    const opened = new Opened()
    t.after(() => opened.close())
    const startMs = performance.now()
    const log = (text: string) => console.log(`${Math.round((performance.now() - startMs) / 1000)} s: ${text}`)
    log(`seed ${seed}: ${JSON.stringify(plan.site)}`)
    const site = await startSite(plan.site, opened, release && (await previousRelease(release)))
    const wave = new SwarmWave(plan, site, log)
    const errors = await wave.run().then(
      () => [],
      error => [error.stack],
    )
    log(summaryOf(wave.runs))
    log(`jobs: ${wave.jobs.map(({ plan, outcome }) => `${plan.event} ${outcome}`).join(', ')}`)
    const problems = [
      ...wave.runs.filter(({ findings }) => findings.size > 0).map(run => run.describe()),
      ...wave.jobFindings,
      ...errors,
    ]
    if (problems.length > 0)
      for (const { rest, output } of site.nodes) console.log(`--- node ${rest.origin}\n${output}`)
    ok(problems.length === 0, problems.join('\n'))
  })
}

function summaryOf(runs: readonly MirrorRun[]): string {
  const counts = (names: readonly string[]) =>
    [...Map.groupBy(names, name => name)].map(([name, all]) => `${all.length} ${name}`).join(', ') || 'none'
  const ledgers = runs.flatMap(({ source }) => source.ledgers)
  const incidents = runs.flatMap(({ events }) => [...new Set(events.map(({ event }) => event))])
  return [
    `${ledgers.reduce((sum, { size }) => sum + size, 0)} records in ${ledgers.length} partitions`,
    `${runs.reduce((sum, run) => sum + run.forwardedCount, 0)} forwarded writes`,
    `events: ${counts(incidents)}`,
    `findings: ${counts(runs.flatMap(({ findings }) => [...findings.keys()]))}`,
  ].join('; ')
}
