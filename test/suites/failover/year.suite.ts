/**
 * A year of a standby: random events of a company's calendar, with a drill, a disaster and a failback after every few.
 * A careless operator ends it. CONTRIBUTING.md lists the environment variables.
 */
import { deepEqual, ok } from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import type { Random } from '../../../src/core/async/random.ts'
import { chosenSeed } from '../../../src/core/fakes/chosen-seed.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { eventually } from '../../support/eventually.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { chosenRounds, integerBelow } from '../../support/scenarios/chance.ts'
import { NEWEST_RELEASE, type Release, skipWithoutHistory } from '../../support/upgrade/previous-release.ts'
import { CALENDAR, type EventName, KINDS, upgrade } from '../../support/year/calendar.ts'
import { carelessDay } from '../../support/year/careless.ts'
import { Company } from '../../support/year/company.ts'
import { disaster, drillUntilPassed, failBack } from '../../support/year/operator.ts'

const { LOCKSTEP_MODE, LOCKSTEP_BROKERS = '1', LOCKSTEP_EVENTS, LOCKSTEP_RELEASE } = process.env
const mode = LOCKSTEP_MODE === 'joined' ? 'joined' : 'client'
const seed = chosenSeed(mode === 'joined' ? 1 : 2)

/** The events before each disaster. Every event occurs once before any is repeated. */
function drawYear(random: Random): EventName[][] {
  if (LOCKSTEP_EVENTS !== undefined)
    return LOCKSTEP_EVENTS.split(';').map(names => names.split(',').filter(Boolean) as EventName[])
  const deck: EventName[] = []
  const draw = (): EventName[] => {
    if (deck.length === 0) deck.push(...(Object.keys(CALENDAR) as EventName[]))
    return deck.splice(integerBelow(deck.length, random), 1)
  }
  return Array.from({ length: chosenRounds(8) }, () => Array.from({ length: 1 + integerBelow(5, random) }, draw).flat())
}

test(`a drill that passes means that the failover works, with seed ${seed} [drill: ${mode}] [drill: client]`, {
  skip: skipWithout('java') || skipWithoutHistory(),
  timeout: 3_600_000,
}, async t => {
  const opened = new Opened()
  t.after(() => opened.close())
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-year-'))
  const log = (text: string) => process.stdout.write(`${new Date().toISOString().slice(11, 19)} ${text}\n`)
  log(`After a failure, ${folder} has the plan and the nodes' logs.`)
  const random = seededRandom(seed)
  const upgrades = seed % 2 === 0 && !LOCKSTEP_RELEASE
  const release = upgrades ? NEWEST_RELEASE : (LOCKSTEP_RELEASE as Release | undefined)
  const company = await Company.found(opened, { folder, mode, brokers: Number(LOCKSTEP_BROKERS), release, log })
  const { certificates } = company.premises
  certificates.isShortLived = !upgrades
  certificates.renewNodes()
  for (const kind of KINDS) await company.deploy(kind)
  // Client mode has no consistency sets.
  if (mode === 'joined') await company.deploy('exactly-once')
  await company.installLockstep()
  await eventually(() => company.standby.run(`drill --link from-source`), { intervalMs: 2000 })
  if (upgrades) await upgrade(company)
  certificates.isShortLived = true
  for (const events of drawYear(random)) {
    for (const name of events) {
      log(name)
      await CALENDAR[name](company, random)
    }
    await disaster(company, random() < 0.5)
    await failBack(company)
  }
  await drillUntilPassed(company)
  if (LOCKSTEP_EVENTS === undefined && !company.runsRelease) await carelessDay(company, random)
  deepEqual(company.violations, [])
  ok(company.setResults.length === 0 || company.setResults.includes(true), 'every failover of the set has fallen back')
  await opened.close()
  await rm(folder, { recursive: true })
})
