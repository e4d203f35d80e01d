/** Schema sync through the commands, REST and metrics of standalone nodes, with two fake registries over HTTP. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { type FakeRegistry, startFakeRegistry } from '../../../src/adapters/schema-registry/fakes/fake-registry.ts'
import { AdminClient } from '../../../src/admin/index.ts'
import { lockstepAt } from '../../../src/cli/fakes/run-command.ts'
import { eventually } from '../../support/eventually.ts'
import { installedPackage } from '../../support/installed-package.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'

const TOPICS = ['orders', 'payments', 'clicks']
const USER_INFO = 'link:registry-password'
const opened = new Opened()
let west: FakeRegistry
let east: FakeRegistry
let source: LockstepNode
let node: LockstepNode
let admin: AdminClient

const schema = (name: string) => ({ schema: JSON.stringify({ type: 'record', name, fields: [] }) })
const run = (command: string) => lockstepAt(node.rest.origin, command.split(' '), { columns: 80 })
const states = async () => Object.fromEntries((await admin.listSubjects('west')).map(row => [row.subject, row.state]))
const ids = (registry: FakeRegistry, subject: string) => registry.versionsOf(subject).map(({ id }) => id)
const metrics = async () => await (await fetch(`${node.rest.origin}/metrics`)).text()

const configs = (more: Record<string, string> = {}) => ({
  'bootstrap.servers': source.bootstrap,
  'schema.sync.enable': 'true',
  'schema.sync.ms': '1000',
  'schema.sync.source.url': west.url,
  'schema.sync.source.basic.auth.user.info': USER_INFO,
  'schema.sync.destination.url': east.url,
  'schema.sync.destination.bearer.auth.token': `\${env:LINK_TOKEN}`,
  ...more,
})

before(async () => {
  west = await startFakeRegistry({ authorization: `Basic ${btoa(USER_INFO)}` })
  east = await startFakeRegistry({ authorization: 'Bearer east-token' })
  const { root } = await installedPackage()
  const env = { LINK_TOKEN: 'east-token' }
  const properties = {
    'lockstep.schema.registry.allowed.urls': `${west.url},${east.url}`,
    'config.providers.env.param.allowlist.pattern': 'LINK_.*',
  }
  ;[source, node] = await opened.all<[LockstepNode, LockstepNode]>([
    LockstepNode.start({ root, properties, env }),
    LockstepNode.start({ root, properties, env }),
  ])
  admin = new AdminClient({ url: node.rest.origin })
  for (const topic of TOPICS) {
    await source.rest.call('POST', '/topics', { topic_name: topic, partitions_count: 1 })
    west.register(`${topic}-value`, schema(topic))
  }
  west.register('com.acme.Address', schema('Address'))
})
after(async () => {
  await opened.close()
  west?.close()
  east?.close()
})

test('a link is refused for a wrong password, and for a URL that the node does not allow', async () => {
  const create = (more: Record<string, string>) => admin.createLink('west', { configs: configs(more) })
  await rejects(create({ 'schema.sync.source.basic.auth.user.info': 'link:wrong' }), /Schemas cannot be synced.*source/)
  const unlisted = await startFakeRegistry()
  await rejects(create({ 'schema.sync.source.url': unlisted.url }), /lockstep.schema.registry.allowed.urls/).finally(
    unlisted.close,
  )
  deepEqual(unlisted.requests, [])
})

test('subjects are copied and locked, and listed in pages, by the command and in metrics', async () => {
  const options = Object.entries(configs()).map(([key, value]) => `--config ${key}=${value}`)
  const { out, err } = await run(`link create west ${options.join(' ')}`)
  ok(out.includes(`"schema.sync.source.url"="${west.url}"`) && !out.includes('.auth.'), out + err)
  for (const topic of TOPICS) await admin.createMirror('west', topic)
  await eventually(async () => deepEqual(Object.values(await states()), Array(4).fill('SYNCED')))
  deepEqual([ids(east, 'clicks-value'), east.modes.get('clicks-value')], [ids(west, 'clicks-value'), 'IMPORT'])
  const names: string[] = []
  for (let next = `${node.rest.origin}/kafka/v3/clusters/${node.clusterId}/links/west/subjects?page_size=3`; next;) {
    const page = (await (await fetch(next)).json()) as { data: { subject: string }[]; metadata: { next: string } }
    names.push(page.data.map(({ subject }) => subject).join())
    next = page.metadata.next
  }
  deepEqual(names, ['clicks-value,com.acme.Address,orders-value', 'payments-value'])
  match((await run('schema list --link west')).out, /orders-value +orders +1 +1 +SYNCED/)
  match(await metrics(), /^lockstep_schema_subjects\{link="west",state="SYNCED"\} 4$/m)
  ok(!JSON.stringify(await admin.describeLinkConfigs('west')).includes('registry-password'))
})

test('an exported links file applies, with subject filters as a mapping', async t => {
  const { out } = await run('export')
  ok(out.includes('env:LINK_TOKEN') && !out.includes('registry-password'), out)
  const filters = '{ subjectFilters: [{ name: ".*", patternType: REGEX, filterType: INCLUDE }] }'
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-schemas-'))
  t.after(() => rm(folder, { recursive: true }))
  const file = join(folder, 'links.yaml')
  await writeFile(file, out.replace(/^( +)schema\.sync\.enable/m, `$1schema.sync.subject.filters: ${filters}\n$&`))
  const applied = await run(`apply -f ${file}`)
  equal(applied.code, 0, applied.err)
  match((await run('export')).out, /subjectFilters/)
})

test('a cutover is not ready while a schema cannot be copied, and ends with it copied and released', async () => {
  east.intercept = ({ method, url }, response) => {
    const isRefused = method === 'POST' && url?.startsWith('/subjects/orders-value/versions') === true
    if (isRefused) response.writeHead(422).end('{"error_code":42201,"message":"Invalid schema"}')
    return isRefused
  }
  west.register('orders-value', schema('orders2'))
  const refused = await run('cutover --link west orders --dry-run')
  equal(refused.code, 3, refused.out + refused.err)
  match(refused.out, /subject\s+orders-value/)
  equal((await states())['orders-value'], 'FAILED')
  east.intercept = undefined
  const done = await run('cutover --link west orders --quiet-period 1s --force')
  equal(done.code, 0, done.out + done.err)
  deepEqual(ids(east, 'orders-value'), ids(west, 'orders-value'))
  const local = east.register('orders-value', schema('local'))
  ok(local > west.register('payments-value', schema('payments2')))
  await eventually(() => deepEqual(ids(east, 'payments-value'), ids(west, 'payments-value')))
})

test('after a crash, a failover waits for no registry, and its subjects are released when one is back', async () => {
  west.intercept = east.intercept = () => true
  await node.kill()
  await node.start()
  const startMs = performance.now()
  const [row] = await admin.alterMirrors('west', 'failover', ['payments'])
  ok(performance.now() - startMs < 5000)
  ok(row?.error_code === null && (row.schema_sync_age_ms ?? 0) > 0, JSON.stringify(row))
  deepEqual(Object.values(await states()), ['UNKNOWN', 'UNKNOWN', 'RELEASED', 'PENDING_RELEASE'])
  east.intercept = undefined
  await admin.alterLinkConfigs('west', { 'schema.sync.request.timeout.ms': '2000' })
  await eventually(async () => equal((await states())['payments-value'], 'RELEASED'))
  east.register('payments-value', schema('localPayments'))
  equal(east.modes.get('clicks-value'), 'IMPORT')
})

test('deleting the link releases the remaining subjects without the source registry', async () => {
  await admin.deleteLink('west', { force: true })
  for (const subject of ['clicks-value', 'com.acme.Address']) east.register(subject, schema('afterDeletion'))
  ok(!node.output.includes('registry-password') && !node.output.includes('east-token'))
})

test('a reverse moves the lock to the other registry, and is refused while schemas are not confirmed', async () => {
  west.intercept = undefined
  await source.rest.call('POST', '/topics', { topic_name: 'stock', partitions_count: 1 })
  west.register('stock-value', schema('stock'))
  const peer = new AdminClient({ url: source.rest.origin })
  const here = configs({ 'link.mode': 'BIDIRECTIONAL' })
  const swap = (key: string) =>
    key.replace(/source|destination/, side => (side === 'source' ? 'destination' : 'source'))
  const there = Object.fromEntries(Object.entries(here).map(([key, value]) => [swap(key), value]))
  await admin.createLink('twin', { configs: here })
  await peer.createLink('twin', { configs: { ...there, 'bootstrap.servers': node.bootstrap } })
  await admin.createMirror('twin', 'stock')
  const reverse = async (side: AdminClient, validateOnly = false) =>
    (await side.alterMirrors('twin', 'reverse-and-start-mirror', ['stock'], { validateOnly }))[0]?.error_message
  const isLocked = async () => {
    for (const { rest } of [source, node]) await rest.call('POST', '/links/twin/tasks/Reversal:run')
    return [west, east].map(registry => registry.modes.get('stock-value') === 'IMPORT')
  }
  west.intercept = (_request, response) => Boolean(response.writeHead(401).end())
  await eventually(async () => match((await reverse(admin, true)) ?? '', /cannot be reversed: the schemas.*source/))
  west.intercept = undefined
  await eventually(async () => equal(await reverse(admin), null))
  await eventually(async () => deepEqual(await isLocked(), [true, false]))
  east.register('stock-value', schema('stock2'))
  await eventually(async () => equal(await reverse(peer), null))
  await eventually(async () => deepEqual(await isLocked(), [false, true]))
  west.register('stock-value', schema('stock3'))
  await eventually(() => deepEqual(ids(east, 'stock-value'), ids(west, 'stock-value')))
  equal(new Set(ids(east, 'stock-value')).size, 3)
})
