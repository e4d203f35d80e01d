/**
 * One source with running applications is mirrored to every mode over a line on which partitions lag at random. The
 * source and the nodes are killed. After a failover, the applications must produce again what the mirrors lack.
 */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { appendFile, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, type TestContext, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { chosenSeed } from '../../../src/core/fakes/chosen-seed.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import type { AlterMirrorsResponse } from '../../../src/rest/schemas/mirrors.ts'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/free-port.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import {
  CONNECT_TOPICS,
  GROUPS,
  INPUTS,
  LAST_ROW,
  missingOutput,
  OUTPUTS,
  PARTITIONS,
  STREAMS_TOPICS,
  startApplications,
  startInput,
} from '../../support/recovery/applications.ts'
import { awaitRecoveryPoint } from '../../support/recovery/await-point.ts'
import { startLaggingLine } from '../../support/recovery/lagging-line.ts'
import { skipWithout } from '../../support/requirements.ts'
import { kafkaSide, type ModeDestination, startBothModes, startClientMode } from '../../support/scenarios/both-modes.ts'
import { integerBelow } from '../../support/scenarios/chance.ts'
import { startSourceBehind } from '../../support/scenarios/distant-source.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'

const skip = skipWithout('java')
const random = seededRandom(chosenSeed())
const DATA_TOPICS = [...INPUTS, ...OUTPUTS, ...STREAMS_TOPICS]
const SYNCING = {
  'consumer.offset.sync.enable': 'true',
  'consumer.offset.sync.ms': '1000',
  'consumer.offset.group.filters': '{"groupFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}',
}

type Destination = Pick<ModeDestination, 'node' | 'side'>

const opened = new Opened()
const destinations = new Map<string, Destination>()
let rows: readonly string[] = []

before(() => (skip ? undefined : loseSource()))
after(() => opened.close())

const NOTHING = { invoices: 0, shipments: 0, words: 0, updates: 0, rows: 0 }

test('standalone: every mirrored input gets its output [recovery-point: standalone]', { skip }, async t => {
  deepEqual(await recover(t, 'standalone'), NOTHING)
})

test('joined: every mirrored input gets its output [recovery-point: joined]', { skip }, async t => {
  deepEqual(await recover(t, 'joined'), NOTHING)
})

test('client: every mirrored input gets its output [recovery-point: client]', { skip }, async t => {
  deepEqual(await recover(t, 'client'), NOTHING)
})

test('control: with the latest offsets and no progress topic, each application loses output', { skip }, async t => {
  const missing = await recover(t, 'control', { use_latest_offsets: true })
  t.diagnostic(JSON.stringify(missing))
  ok(missing.invoices > 0 && missing.words > 0 && missing.rows > 0, JSON.stringify(missing))
})

async function loseSource(): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-rows-'))
  await opened.add(Promise.resolve({ close: () => rm(folder, { recursive: true, force: true }) }))
  const file = join(folder, 'rows.txt')
  await writeFile(file, '')
  const [near = 0, port = 0] = await freePorts(2)
  const [line, driver] = await opened.all([
    startLaggingLine(near, port),
    JavaDriver.start({ version: '4.3.1' }),
  ] as const)
  const { bootstrap, cluster } = await startSourceBehind(opened, { port, bootstrap: `127.0.0.1:${near}` })
  const source = kafkaSide(driver, cluster)
  for (const topic of [...INPUTS, ...OUTPUTS]) await source.createTopic(topic, { partitions: PARTITIONS.length })
  const atSource = await opened.add(Promise.resolve(new Opened()))
  const starts = [startApplications(atSource, source.bootstrap, file), startDestinations(driver)]
  await Promise.allSettled(starts)
  await Promise.all(starts)
  const input = await atSource.add(startInput(source.bootstrap, file))
  rows = input.rows
  const ids = new Map<string, string>()
  for (const topic of [...DATA_TOPICS, ...CONNECT_TOPICS])
    ids.set(topic, (await eventually(() => source.describe(topic), { intervalMs: 500 })).id)
  await Promise.all([...destinations].map(([name, { node }]) => mirrorEverything(name, node, bootstrap)))

  const places = (topics: readonly string[]) => topics.flatMap(topic => PARTITIONS.map(at => `${ids.get(topic)}-${at}`))
  const withhold = (withheld: readonly string[]) => {
    line.withheld.clear()
    for (const place of withheld) line.withheld.add(place)
  }
  const killed = [...destinations].flatMap(([name, { node }]) => (name === 'control' ? [] : node))
  const killSteps = killed.map(() => integerBelow(12, random))
  const crashes: Promise<void>[] = []
  for (let step = 0; step < 8; step++) {
    withhold(places(DATA_TOPICS).filter(() => random() < 0.2))
    crashes.push(...killed.flatMap((node, index) => (killSteps[index] === step ? node.crash() : [])))
    await delay(500 + integerBelow(1500, random))
  }
  // The control must lose something of each application, whatever the seed.
  withhold([
    ...places(['invoices', 'counts', 'rows']),
    ...places(['shipments', ...STREAMS_TOPICS]).filter(() => random() < 0.3),
  ])
  await controlIsAhead(source)
  await delay(integerBelow(1000, random))
  await cluster.node(1).kill()
  crashes.push(...killed.flatMap((node, index) => ((killSteps[index] ?? 0) >= 8 ? node.crash() : [])))
  await Promise.all([atSource.close(), ...crashes])
  await appendFile(file, `${LAST_ROW}\n`)
}

async function startDestinations(driver: JavaDriver): Promise<void> {
  for (const destination of await startBothModes(opened, driver)) destinations.set(destination.mode, destination)
  destinations.set('client', await startClientMode(opened, driver))
  const properties = { 'group.initial.rebalance.delay.ms': '0' }
  const node = await opened.add(LockstepNode.start({ properties }))
  destinations.set('control', { node, side: new TopicSide(driver, node) })
}

/** Resolves when the link has a recovery point that covers a commit of every group. */
async function mirrorEverything(name: string, node: LockstepNode, bootstrap: string): Promise<void> {
  const progress = name === 'control' ? { 'mirror.progress.topics.detect.enable': 'false' } : {}
  const link = await MirrorLink.create(node, 'old', { bootstrap, configs: { ...SYNCING, ...progress } })
  for (const topic of [...DATA_TOPICS, ...CONNECT_TOPICS]) await link.mirror(topic)
  await eventually(async () => deepEqual([...new Set((await syncedOffsets(node)).map(row => row.group_id))], GROUPS), {
    intervalMs: 500,
  })
  await awaitRecoveryPoint(node.rest, 'old')
}

async function syncedOffsets({ rest }: LockstepNode) {
  type Row = { group_id: string; topic_name: string; source_offset: number }
  return ((await rest.call('GET', '/links/old/groups')) as { data: Row[] }).data
}

/** Resolves when the control has mirrored commits and connector offsets whose output the line withholds. */
async function controlIsAhead(source: TopicSide): Promise<void> {
  const { node, side } = destinationOf('control')
  const endOf = async (of: TopicSide, topic: string) =>
    (await of.describe(topic)).partitions.reduce((sum, { highWatermark }) => sum + highWatermark, 0)
  const margin = 10
  const [orders, lines, positions] = await Promise.all(
    [...INPUTS, 'connect-offsets'].map(topic => endOf(source, topic)),
  )
  await eventually(
    async () => {
      const offsets = await syncedOffsets(node)
      const committed = (topic: string) =>
        offsets.reduce((sum, row) => sum + (row.topic_name === topic ? row.source_offset : 0), 0)
      ok(committed('orders') > (orders ?? 0) + margin && committed('lines') > (lines ?? 0) + margin)
      ok((await endOf(side, 'connect-offsets')) > (positions ?? 0) + margin)
    },
    { intervalMs: 500 },
  )
}

function destinationOf(name: string): Destination {
  const destination = destinations.get(name)
  ok(destination)
  return destination
}

async function recover(t: TestContext, name: string, options: object = {}) {
  const { node, side } = destinationOf(name)
  const body = { mirror_topic_name_pattern: '.*', ...options }
  const failOver = async () =>
    (await node.rest.call('POST', '/links/old/mirrors:failover', body)) as AlterMirrorsResponse
  await eventually(() => node.rest.call('POST', '/links/old/mirrors:failover?validate_only=true', body))
  const { data } = await failOver()
  for (const row of data) equal(row.error_message, null, row.mirror_topic_name)
  const repeats = data.flatMap(row => row.group_offsets).reduce((sum, group) => sum + (group.repeated_records ?? 0), 0)
  t.diagnostic(`${repeats} records are repeated. ${[...new Set(data.flatMap(row => row.warnings))].join(' ')}`)
  const applications = new Opened()
  t.after(() => applications.close())
  await startApplications(applications, side.bootstrap)
  return await missingOutput(side, rows)
}
