/** `npm run endurance`: hours of load and restarts on real Kafka, in which nothing may keep growing. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { eventually } from '../eventually.ts'
import { Opened } from '../opened.ts'
import { exitWithUsage, parsedOrUsage } from '../usage.ts'
import { assertTrimmed, compareEverything } from './comparison.ts'
import { levelOff } from './level-off.ts'
import { Load, PARTITIONS_MIN } from './load.ts'
import { type Sample, sampleIdleSite, sampleRestart, TOLERANCES } from './samples.ts'
import { awaitHealthy, PATIENT, type Site, shortenInternalTopics, startSite } from './site.ts'
import { addTenant, removeTenant } from './tenants.ts'

const USAGE = `usage: npm run endurance -- --mode joined|client [options]
  --minutes N     duration of the load (default 120); a verdict needs about 30
  --partitions N  lasting mirror partitions (default 1000, at least ${PARTITIONS_MIN})`

/** The load of a round lasts at least this long. */
const LOAD_MS = 100_000

const values = parsedOrUsage(USAGE, {
  mode: { type: 'string' },
  minutes: { type: 'string', default: '120' },
  partitions: { type: 'string', default: '1000' },
})
const { mode } = values
const [minutes, partitions] = [Number(values.minutes), Number(values.partitions)]
if (mode !== 'joined' && mode !== 'client') exitWithUsage(USAGE, '--mode must be joined or client')
if (!(minutes > 0 && Number.isSafeInteger(partitions) && partitions >= PARTITIONS_MIN))
  exitWithUsage(USAGE, '--minutes or --partitions is not a valid number')

const opened = new Opened()
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => opened.close().finally(() => process.exit(1)))
const folder = await mkdtemp(join(tmpdir(), 'lockstep-endurance-'))
console.log(`${mode} mode, ${partitions} partitions, ${minutes} minutes. The latest logs are in ${folder}.`)
const samples: Sample[] = []
let isPassed = true
try {
  const site = await startSite(opened, mode, folder)
  await endure(site).finally(() => saveLogs(site))
} catch (error) {
  console.log(error)
  isPassed = false
} finally {
  await opened.close()
}
isPassed = printVerdicts() && isPassed
if (isPassed) await rm(folder, { recursive: true })
console.log(isPassed ? 'PASSED' : `FAILED. The latest logs are in ${folder}.`)
process.exit(isPassed ? 0 : 1)

async function endure(site: Site): Promise<void> {
  const load = await Load.prepare(site.there, partitions)
  await awaitHealthy(site, load.topics)
  const beganMs = performance.now()
  const elapsedMinutes = () => (performance.now() - beganMs) / 60_000
  for (let round = 0; elapsedMinutes() < minutes; round++) {
    const taken = await runRound(site, load, round)
    samples.push(...taken)
    console.log(`round ${round + 1}, minute ${elapsedMinutes().toFixed(1)}, ${load.records} records`)
    for (const [subject, own] of Map.groupBy(taken, ({ subject }) => (subject.startsWith('__') ? 'topics' : subject)))
      console.log(`  ${subject}: ${own.map(describe).join(', ')}`)
    await saveLogs(site)
  }
  const compared = await compareEverything(site, load)
  await awaitHealthy(site, load.topics)
  console.log(`Every mirror is healthy. ${compared} records, the compacted topic and the groups equal the source's.`)
  await assertTrimmed(site, load)
}

/** Restarts one broker and the second node under load, while a tenant comes and goes. Then samples the idle site. */
async function runRound(site: Site, load: Load, round: number): Promise<Sample[]> {
  load.start()
  const loaded = delay(LOAD_MS)
  await addTenant(site, round)
  // The first broker of each cluster is also its only controller.
  const brokers = [...site.cluster.brokers.slice(1), ...site.source.brokers]
  const broker = brokers[round % brokers.length]
  await broker?.stop()
  await broker?.start()
  await awaitHealthy(site, load.topics)
  const restart = await sampleRestart(site, round % 4 === 3 ? 'kill' : 'stop')
  await awaitHealthy(site, load.topics)
  await removeTenant(site, round)
  await eventually(() => shortenInternalTopics(site), PATIENT)
  await loaded
  await load.stop()
  // The last records and offsets are still being mirrored.
  await delay(6000)
  return [...(await sampleIdleSite(site)), ...restart]
}

function describe({ subject, measure, value }: Sample): string {
  return `${subject.startsWith('__') ? `${subject} ` : ''}${rounded(value)} ${measure}`
}

function rounded(value: number): number {
  return Number(value.toFixed(value < 1000 ? 1 : 0))
}

async function saveLogs({ nodes, cluster, source }: Site): Promise<void> {
  const groups = { node: nodes, broker: cluster.brokers, source: source.brokers }
  for (const [name, processes] of Object.entries(groups))
    for (const [index, { output }] of processes.entries())
      await writeFile(join(folder, `${name}-${index + 1}.log`), output)
}

/** Returns whether every series has levelled off. */
function printVerdicts(): boolean {
  const rows = [...Map.groupBy(samples, ({ subject, measure }) => `${subject}, ${measure}`)].map(([name, series]) => {
    const numbers = series.map(({ value }) => value)
    return { name, ...levelOff(numbers, TOLERANCES[series[0]?.measure ?? 'KiB']) }
  })
  const line = (name: string, cells: readonly (string | number)[], outcome: string) =>
    console.log(`${name.padEnd(36)}${cells.map(cell => String(cell).padStart(14)).join('')}  ${outcome}`)
  line('median', ['middle third', 'last third', 'limit'], '')
  for (const { name, middle, late, limit, outcome } of rows) line(name, [middle, late, limit].map(rounded), outcome)
  return rows.every(({ outcome }) => outcome === 'level')
}
