/**
 * Confluent's serializers move between two Kafka clusters with their schemas, through the installed package in client
 * mode. Both registries are franz-go's srfake. The tests share one deployment and run in order.
 */
import { deepStrictEqual, match, notStrictEqual, ok, strictEqual } from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import type { LinkSubjectData } from '../../../src/rest/schemas/subjects.ts'
import type { ToolResult } from '../../support/child-process.ts'
import { diagnosing } from '../../support/client-mode/client-fixture.ts'
import { eventually } from '../../support/eventually.ts'
import { type InstalledPackage, installedPackage } from '../../support/installed-package.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { NEWEST_KAFKA } from '../../support/kafka/jars.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import {
  FORMATS,
  type Format,
  type Outcome,
  readOrders,
  type SerializerPlace,
  serializersPython,
  writeOrders,
} from '../../support/schemas/serializers.ts'
import { type Srfake, startSrfake } from '../../support/schemas/srfake.ts'
import { writeSecretKey } from '../../support/security/secret-key-file.ts'

const WAIT = { timeoutMs: 60_000, intervalMs: 200 }
/** The filter selects only those of the topics. The others are their references. */
const SUBJECTS = ['address.json', 'avro-value', 'json-value', 'protobuf-value', 'shop.Address', 'shop/address.proto']
const SCHEMA_NOT_FOUND = { errorCode: 40403 }
const NOT_PERMITTED = { errorCode: 42205 }

const opened = new Opened()
/** What the serializers have written, and the destination must return. */
const written: Record<Format, Outcome[]> = { avro: [], json: [], protobuf: [] }
let installed: InstalledPackage
let node: LockstepNode
let registries: { source: Srfake; destination: Srfake }
let source: SerializerPlace
let destination: SerializerPlace

const diagnosed = diagnosing(() => node && { diagnosis: async () => node.output.slice(-8000) })

describe('schema sync', { skip: skipWithout('java', 'python', 'go') }, () => {
  before(diagnosed(start))
  after(() => opened.close())
  test('a registry that cannot import ids is refused, and keeps nothing', diagnosed(refusesRegistry))
  test('mirrors are unreadable without the sync, and readable with it', diagnosed(syncs))
  test('a promote copies the newest schemas, and applications then get ids of their own', diagnosed(promotes))
  test('a link with a prefix and a context fails over without the source registry', diagnosed(failsOver))
})

async function start(): Promise<void> {
  const kafka = () => KafkaCluster.start({ version: NEWEST_KAFKA, properties: { 'auto.create.topics.enable': 'true' } })
  ;[installed] = await Promise.all([installedPackage(), serializersPython()])
  const [from, to, original, copy] = await opened.all<[KafkaCluster, KafkaCluster, Srfake, Srfake]>([
    kafka(),
    kafka(),
    startSrfake({ imports: false }),
    startSrfake({ imports: true }),
  ])
  registries = { source: original, destination: copy }
  source = { bootstrap: from.bootstrap, registry: original.url }
  destination = { bootstrap: to.bootstrap, registry: copy.url }
  const properties = {
    'destination.bootstrap.servers': to.bootstrap,
    'lockstep.secret.key.file': await writeSecretKey(opened),
    'lockstep.schema.registry.allowed.urls': `${original.url},${copy.url}`,
  }
  // Without this gap in the ids, a registry that assigned its own could get the same ones.
  await original.call('POST', '/subjects/excluded/versions', { schema: '"string"' })
  ;[node] = await Promise.all([
    opened.add(LockstepNode.start({ root: installed.root, clusterId: to.clusterId, properties })),
    write(source, 1),
  ])
}

async function refusesRegistry(): Promise<void> {
  const subjects = () => registries.source.call('GET', '/subjects?deleted=true')
  const earlier = await subjects()
  const swapped = syncConfigs(destination.registry, source.registry)
  const { status, stdout, stderr } = await run(
    `link create west --source-bootstrap-server ${source.bootstrap} ${swapped}`,
  )
  notStrictEqual(status, 0)
  match(stdout + stderr, /does not import schemas with their ids/)
  deepStrictEqual(await subjects(), earlier)
}

async function syncs(): Promise<void> {
  await lockstep(`link create west --source-bootstrap-server ${source.bootstrap}`)
  await Promise.all(FORMATS.map(topic => lockstep(`mirror create ${topic} --link west`)))
  const unreadable = { avro: SCHEMA_NOT_FOUND, json: SCHEMA_NOT_FOUND, protobuf: SCHEMA_NOT_FOUND }
  await eventually(async () => deepStrictEqual(await readOrders(destination), unreadable), WAIT)

  await lockstep(`link configuration update west ${syncConfigs(source.registry, destination.registry)}`)
  await awaitState('SYNCED')
  deepStrictEqual(await readOrders(destination), written)
  deepStrictEqual(await writeOrders(destination, 2), {
    avro: NOT_PERMITTED,
    json: NOT_PERMITTED,
    protobuf: NOT_PERMITTED,
  })
}

async function promotes(): Promise<void> {
  await write(source, 2)
  await registries.source.call('DELETE', '/subjects/avro-value/versions/1')
  await registries.source.call('PUT', '/config/json-value', { compatibility: 'FULL' })
  await lockstep('mirror promote avro json protobuf --link west --force --wait=60')
  deepStrictEqual(await readOrders(destination), written)
  deepStrictEqual(await registries.destination.call('GET', '/subjects/avro-value/versions'), [2])
  deepStrictEqual(await registries.destination.call('GET', '/config/json-value'), { compatibilityLevel: 'FULL' })

  await awaitState('RELEASED')
  for (const { id = 0 } of Object.values(await write(destination, 3))) ok(id > 100_000, `id ${id}`)
  deepStrictEqual(await readOrders(destination), written)
}

async function failsOver(): Promise<void> {
  const configs = '--config cluster.link.prefix=dr. --config schema.sync.destination.context=dr'
  const sync = syncConfigs(source.registry, destination.registry)
  await lockstep(`link create standby --source-bootstrap-server ${source.bootstrap} ${configs} ${sync}`)
  await Promise.all(FORMATS.map(topic => lockstep(`mirror create dr.${topic} --source-topic ${topic} --link standby`)))
  await awaitState('SYNCED', 'standby')
  const place = { ...destination, registry: `${destination.registry}/contexts/.dr`, prefix: 'dr.' }
  const mirrored = Object.fromEntries(FORMATS.map(format => [format, written[format].slice(0, 2)]))
  await eventually(async () => deepStrictEqual(await readOrders(place), mirrored), WAIT)

  await registries.source.close()
  await lockstep('mirror failover dr.avro dr.json dr.protobuf --link standby --force --wait=60')
  await awaitState('RELEASED', 'standby')
  const outcomes = await writeOrders(place, 4)
  for (const { id = 0 } of Object.values(outcomes)) ok(id > 100_000, JSON.stringify(outcomes))
}

/** The interval outlasts the suite, so only the final sync of a promote can copy a later schema. */
function syncConfigs(from: string, to: string): string {
  const subjectFilters = [{ name: '.*-value', patternType: 'REGEX', filterType: 'INCLUDE' }]
  const configs = {
    enable: true,
    'source.url': from,
    'destination.url': to,
    'subject.filters': JSON.stringify({ subjectFilters }),
    ms: 300_000,
  }
  return Object.entries(configs)
    .map(([name, value]) => `--config schema.sync.${name}=${value}`)
    .join(' ')
}

async function write(place: SerializerPlace, version: number): Promise<Record<Format, Outcome>> {
  const outcomes = await writeOrders(place, version)
  for (const format of FORMATS) {
    ok(outcomes[format].order, JSON.stringify(outcomes))
    written[format].push(outcomes[format])
  }
  return outcomes
}

const awaitState = (expected: string, link = 'west'): Promise<void> =>
  eventually(async () => {
    const { data } = (await node.rest.call('GET', `/links/${link}/subjects`)) as { data: LinkSubjectData[] }
    deepStrictEqual(
      data.map(({ subject, state, reason }) => `${subject} ${state === expected ? state : `${state}: ${reason}`}`),
      SUBJECTS.map(subject => `${subject} ${expected}`),
    )
  }, WAIT)

const run = (command: string): Promise<ToolResult> =>
  installed.run('lockstep', [...command.split(' '), '--url', node.rest.origin])

async function lockstep(command: string): Promise<void> {
  const { status, stdout, stderr } = await run(command)
  strictEqual(status, 0, `${command}\n${stdout}${stderr}`)
}
