/**
 * Ordinary work after a switch, and the way back to a primary whose applications still run. Only the west's half has the
 * topic selection, as in a plan. The tests of a pair run in order. LOCKSTEP_EAST_MODE selects the first primary's mode.
 */
import { deepStrictEqual, doesNotMatch, match, ok, rejects, strictEqual } from 'node:assert/strict'
import { globSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { openExport } from '../../../src/cli/commands/tail/exported-records.ts'
import { fakeTerminal } from '../../../src/cli/fakes/fake-terminal.ts'
import { Program } from '../../../src/cli/program.ts'
import { selecting } from '../../../src/link/fakes/planned-halves.ts'
import { diagnosing } from '../../support/client-mode/client-fixture.ts'
import { eventually } from '../../support/eventually.ts'
import { skipWithout } from '../../support/requirements.ts'
import type { Acl } from '../../support/security/acls-in-force.ts'
import { allow } from '../../support/security/secured-cluster.ts'
import type { Region } from '../../support/switchback/region.ts'
import { type RegionPair, startRegionPair } from '../../support/switchback/region-pair.ts'
import { assertFollows, FORCED, WAIT, whenReady } from '../../support/switchback/switchback.ts'

const mode = process.env['LOCKSTEP_EAST_MODE'] === 'joined' ? 'joined' : 'client'
const TOPICS = ['shop.orders', 'shop.payments', 'shop.denied', 'shop.expired', 'shop.new'] as const
const [ORDERS, PAYMENTS, DENIED, EXPIRED, NEW] = TOPICS
const READER = allow('app', ['TOPIC', ORDERS], 'READ')
const REVERSE = 'mirror reverse-and-start --pattern .* --together'
const noCreation = (topic: string): Acl[] => [
  ['TOPIC', topic, 'LITERAL', 'User:lockstep', '*', 'CREATE', 'DENY'],
  ['CLUSTER', 'kafka-cluster', 'LITERAL', 'User:lockstep', '*', 'CREATE', 'DENY'],
]
const SCOPE = { 'acl.sync.scope': 'SELECTION' }

let pair: RegionPair
const diagnosed = diagnosing(() => pair)

const revoke = ({ admin }: Region, filters: readonly Acl[]) =>
  admin.call('admin-security', { op: 'delete-acls', filters })

const commit = ({ admin }: Region, offset: number) =>
  eventually(async () => {
    const request = { op: 'alter-offsets', group: 'billing', offsets: { [`${ORDERS}-0`]: offset } }
    deepStrictEqual(Object.values(await admin.call<object>('admin-groups', request)), ['ok'])
  }, WAIT)

const awaitOffset = ({ admin }: Region, offset: number | undefined) =>
  eventually(async () => {
    const found = await admin.call<Record<string, [number]>>('admin-groups', { op: 'offsets', group: 'billing' })
    strictEqual(found[`${ORDERS}-0`]?.[0], offset)
  }, WAIT)

const awaitMirrors = (standby: Region, primary: Region, topics: readonly string[] = TOPICS) =>
  eventually(() => Promise.all(topics.map(topic => assertFollows(standby, primary, topic))), WAIT)

const produce = ({ admin }: Region, topic: string, count: number) =>
  admin.produce(topic, { partition: 0, idempotent: false, generate: { count } })

async function create(region: Region, topic: string): Promise<void> {
  await region.admin.createTopic(topic, { partitions: 2 })
  await produce(region, topic, 100)
}

async function purge({ admin }: Region, topic: string): Promise<void> {
  await admin.deleteRecords(topic, { 0: (await admin.describe(topic)).partitions[0]?.highWatermark ?? 0 })
}

/** East learns of the failover from west's status topic, which is written a moment later. */
async function failOver(topics: string): Promise<void> {
  await pair.west.run(`mirror failover ${topics} ${FORCED}`)
  await eventually(() => pair.east.run(`mirror truncate-and-restore ${topics} --recopy --dry-run`), WAIT)
}

/** Runs the command through a context that names both clusters. */
async function switchover(primary: Region, standby: Region) {
  const home = await mkdtemp(join(tmpdir(), 'lockstep-contexts-'))
  const terminal = fakeTerminal({})
  const run = (line: string) => new Program({ terminal, env: { HOME: home } }, '0').run(line.split(' '))
  await run(`context create standby --url ${standby.node.rest.origin}`)
  await run(`context create primary --url ${primary.node.rest.origin} --peer standby`)
  const code = await run('switchover --to standby --force --context primary')
  await rm(home, { recursive: true })
  return { code, output: terminal.written.err }
}

/** Resolves to the acknowledged offsets, once the fence has refused a record. */
async function produceUntilFenced({ application }: Region, signal: AbortSignal): Promise<number[]> {
  const offsets: number[] = []
  while (!signal.aborted) {
    const sent = await application
      .produce(ORDERS, { partition: 0, idempotent: false, records: [{ value: 'late' }] })
      .catch(() => undefined)
    if (!sent) break
    offsets.push(Number(sent.first[0]))
  }
  return offsets
}

describe(`a primary in ${mode} mode and its standby`, { skip: skipWithout('java') }, () => {
  before(
    diagnosed(async () => {
      pair = await startRegionPair({
        east: { mode, brokerProperties: { 'auto.create.topics.enable': 'true' } },
        linkConfigs: {
          east: SCOPE,
          west: { ...SCOPE, ...selecting('shop.'), 'auto.create.mirror.topics.interval.ms': '1000' },
        },
      })
      const { east, west } = pair
      await east.grant([
        ...READER,
        ...allow('app', ['TOPIC', 'shop.', 'PREFIXED'], 'WRITE'),
        ...allow('app', ['TRANSACTIONAL_ID', 'shop'], 'WRITE'),
        ...allow('lockstep', ['TRANSACTIONAL_ID', 'shop'], 'WRITE'),
      ])
      for (const topic of TOPICS.slice(0, -1)) await create(east, topic)
      await commit(east, 50)
      await awaitMirrors(west, east, TOPICS.slice(0, -1))
      await whenReady(west, REVERSE, FORCED)
    }),
  )
  after(() => pair?.close())

  test(
    'a topic that is created at the new primary gets a standby',
    diagnosed(async () => {
      await create(pair.west, NEW)
      await awaitMirrors(pair.east, pair.west)
    }),
  )

  test(
    'a revocation at the new primary deletes the original ACL [primary-side: client]',
    diagnosed(async () => {
      const { east, west } = pair
      await west.application.consume(ORDERS)
      await revoke(west, READER)
      for (const { application } of [east, west])
        await eventually(() => rejects(application.consume(ORDERS), /Authoriz/), WAIT)
    }),
  )

  test(
    'the drill fails for an ACL that only the former primary has, and prints the command',
    diagnosed(async () => {
      const { east, west } = pair
      const stray = allow('eve', ['TOPIC', ORDERS], 'READ')
      await east.grant(stray)
      await eventually(async () => {
        const { code, output } = await east.attempt('drill')
        match(output, /^ +kafka-acls .* --remove --force --allow-principal User:eve .* --topic shop.orders$/m)
        strictEqual(code, 3)
      }, WAIT)
      deepStrictEqual(await west.acls('User:eve'), [])
      await revoke(east, stray)
      await eventually(async () => doesNotMatch((await east.attempt('drill')).output, /ACCESS_REVOKED/), WAIT)
    }),
  )

  test(
    'a group that is deleted at the primary loses its offsets at the standby',
    diagnosed(async () => {
      const { east, west } = pair
      await awaitOffset(east, 50)
      await west.admin.call('admin-groups', { op: 'delete', groups: ['billing'] })
      await awaitOffset(east, undefined)
      await commit(west, 50)
      await awaitOffset(east, 50)
    }),
  )

  test(
    'a consumer at the standby neither blocks the switch back nor makes its group skip',
    diagnosed(async () => {
      const { east, west } = pair
      await commit(east, 60)
      await awaitOffset(east, 50)
      await produce(west, ORDERS, 900)
      await awaitMirrors(east, west)
      await commit(east, 800)
      match((await east.attempt(`${REVERSE} ${FORCED} -o json`)).output, /would skip from 50 to 800/)
      await eventually(async () => match(await east.run('group list'), /CONFLICT/), WAIT)
      await commit(west, 150)
      await whenReady(east, REVERSE, FORCED)
      await awaitOffset(east, 150)
      strictEqual((await east.admin.consume(NEW))[0]?.records.length, 100)
      await rejects(east.application.consume(ORDERS), /Authoriz/)
    }),
  )

  test(
    "the primary's nodes report a revoked permission that they need only as the standby",
    diagnosed(async () => {
      const { east } = pair
      const denials: Acl[] = [['GROUP', 'billing', 'LITERAL', 'User:lockstep', '*', 'READ', 'DENY']]
      if (mode === 'client')
        denials.push(['TOPIC', PAYMENTS, 'LITERAL', 'User:lockstep', '*', 'WRITE', 'DENY'], ...noCreation(ORDERS))
      const errors = async () =>
        JSON.stringify(await east.node.rest.call('GET', `/links/${east.link.name}?include_tasks=true`))
      await awaitMirrors(pair.west, east)
      doesNotMatch(await errors(), /could not become the standby/)
      await east.grant(denials)
      await eventually(async () => {
        const output = await errors()
        match(output, /could not become the standby.*lacks READ on the group billing/)
        if (mode === 'client') match(output, /could not become the standby.*WRITE.*shop.payments/)
        if (mode === 'client') match(output, /could not become the standby.*lacks CREATE on the topic shop.orders/)
      }, WAIT)
      const refused = await switchover(east, pair.west)
      match(refused.output, /no topic was switched, because the primary could not become the standby/)
      strictEqual(refused.code, 3)
      await revoke(east, denials)
      await eventually(async () => doesNotMatch(await errors(), /could not become the standby/), WAIT)
    }),
  )

  test('one command restores an old primary whose applications still run', t =>
    diagnosed(async () => {
      const { east, west } = pair
      const folder = await mkdtemp(join(tmpdir(), 'lockstep-export-'))
      t.after(() => rm(folder, { recursive: true }))
      await awaitMirrors(west, east)
      await failOver('--pattern .*')
      for (const topic of TOPICS) await produce(west, topic, 500)
      for (const region of [east, west]) await purge(region, EXPIRED)
      for (const topic of [ORDERS, DENIED, NEW]) await produce(east, topic, 10)
      await east.grant([['TOPIC', DENIED, 'LITERAL', 'User:*', '*', 'WRITE', 'DENY']])
      await east.application.produce(PAYMENTS, {
        records: [{ value: 'open' }],
        transaction: { id: 'shop', end: 'open' },
      })
      const consumer = (op: string, more = {}) => east.admin.call('consumer', { id: 'forgotten', op, ...more })
      await consumer('open', { properties: { 'group.id': 'forgotten', 'allow.auto.create.topics': 'true' } })
      await consumer('subscribe', { topics: TOPICS })
      const acknowledged = produceUntilFenced(east, t.signal)

      match(
        await east.run(`mirror truncate-and-restore --pattern .* --recopy --export-dir ${folder} ${FORCED}`),
        /replaces the DENY\sWRITE/,
      )
      for (const topic of [ORDERS, PAYMENTS, DENIED, NEW]) {
        const [copy, original] = await Promise.all([east, west].map(({ admin }) => admin.consume(topic)))
        strictEqual(copy?.[0]?.records.length, original?.[0]?.records.length, `the command has not waited for ${topic}`)
      }
      await awaitMirrors(east, west)
      const [file = ''] = globSync(join(folder, `${ORDERS}-*/0/*.log`))
      const exported: number[] = []
      for await (const { offset } of (await openExport(file)).committed()) exported.push(offset)
      ok((await acknowledged).length > 0)
      deepStrictEqual(
        (await acknowledged).filter(offset => !exported.includes(offset)),
        [],
      )
      t.diagnostic(`recreated topics: ${east.node.output.match(/deleting an empty topic/g)?.length ?? 0}`)
      await consumer('close')
      await whenReady(east, REVERSE, FORCED)
      await east.application.produce(DENIED, { idempotent: false, records: [{ value: 'back' }] })
    })())

  test('a restore deletes no topic that the nodes may not create again', t =>
    diagnosed(async () => {
      const { east, west } = pair
      const folder = await mkdtemp(join(tmpdir(), 'lockstep-export-'))
      t.after(() => rm(folder, { recursive: true }))
      await awaitMirrors(west, east, [PAYMENTS])
      await failOver(PAYMENTS)
      await produce(east, PAYMENTS, 10)
      const ends = async () => (await east.admin.describe(PAYMENTS)).partitions.map(each => each.highWatermark)
      const before = await ends()
      await east.grant(noCreation(PAYMENTS))
      const restore = `mirror truncate-and-restore ${PAYMENTS} --recopy --export-dir ${folder} ${FORCED}`
      match((await east.attempt(restore)).output, /lacks\s+CREATE\s+on\s+the\s+topic\s+shop.payments/)
      deepStrictEqual(await ends(), before)
      await revoke(east, noCreation(PAYMENTS))
      await eventually(() => east.run(restore), WAIT)
      await awaitMirrors(east, west, [PAYMENTS])
    })())
})
