/**
 * On secured clusters, ACL sync grants nothing outside its selection, and deletes nothing on a guess. The tests run in
 * order, and each leaves the east as the primary. LOCKSTEP_EAST_MODE=joined swaps the modes of the two clusters.
 */
import { deepStrictEqual, match, rejects, strictEqual } from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { selecting } from '../../../src/link/fakes/planned-halves.ts'
import { diagnosing } from '../../support/client-mode/client-fixture.ts'
import { eventually } from '../../support/eventually.ts'
import { skipWithout } from '../../support/requirements.ts'
import type { Acl } from '../../support/security/acls-in-force.ts'
import { allow } from '../../support/security/secured-cluster.ts'
import type { Region } from '../../support/switchback/region.ts'
import { type RegionPair, startRegionPair } from '../../support/switchback/region-pair.ts'
import { assertFollows, FORCED, WAIT, whenReady } from '../../support/switchback/switchback.ts'

const [eastMode, westMode] =
  process.env['LOCKSTEP_EAST_MODE'] === 'joined' ? (['joined', 'client'] as const) : (['client', 'joined'] as const)
const [ORDERS, OLD, SALARIES] = ['shop.orders', 'shop.old', 'hr.salaries']
const REVERSE = 'mirror reverse-and-start --pattern .* --together'
const SCOPE = { 'acl.sync.scope': 'SELECTION' }
const reading = (user: string, topic: string): Acl[] => allow(user, ['TOPIC', topic], 'READ')

let pair: RegionPair
const diagnosed = diagnosing(() => pair)

const revoke = ({ admin }: Region, filters: readonly Acl[]) =>
  admin.call('admin-security', { op: 'delete-acls', filters })

const awaitAcls = (region: Region, user: string, count: number) =>
  eventually(async () => strictEqual((await region.acls(`User:${user}`)).length, count), WAIT)

const awaitMirrors = (standby: Region, primary: Region, topics = [ORDERS, OLD]) =>
  eventually(() => Promise.all(topics.map(topic => assertFollows(standby, primary, topic))), WAIT)

async function create({ admin }: Region, topic: string): Promise<void> {
  await admin.createTopic(topic, { partitions: 1 })
  await admin.produce(topic, { partition: 0, idempotent: false, generate: { count: 3 } })
}

describe(`a primary in ${eastMode} mode, and a standby in ${westMode} mode`, { skip: skipWithout('java') }, () => {
  before(
    diagnosed(async () => {
      const standby = { ...SCOPE, ...selecting('shop.'), 'auto.create.mirror.topics.interval.ms': '1000' }
      pair = await startRegionPair({
        east: { mode: eastMode },
        west: { mode: westMode },
        linkConfigs: { east: SCOPE, west: { ...standby, 'acl.sync.site.principals': 'User:till-east,User:till-west' } },
      })
      const { east, west } = pair
      await Promise.all([create(west, SALARIES), ...[ORDERS, OLD, SALARIES].map(topic => create(east, topic))])
      await east.grant([
        ...reading('app', '*'),
        // The east deletes this original later only if it has seen the west's copy before the failover.
        ...reading('app', OLD),
        ...reading('till-east', ORDERS),
        ...reading('tail', ORDERS),
        ...allow('tail', ['TRANSACTIONAL_ID', '__lockstep', 'PREFIXED'], 'WRITE'),
      ])
      await west.grant(reading('till-west', ORDERS))
      await awaitMirrors(west, east)
    }),
  )
  after(() => pair?.close())

  test(
    "a wildcard opens no other team's topic in either direction",
    diagnosed(async () => {
      const { east, west } = pair
      await eventually(() => west.application.consume(ORDERS), WAIT)
      await rejects(west.application.consume(SALARIES), /Authoriz/)
      await eventually(() => west.run('drill'), WAIT)
      await whenReady(west, REVERSE, FORCED)
      await west.grant(reading('audit', '*'))
      await awaitAcls(east, 'audit', 1)
      match(String(await east.acls('User:audit')), /shop\..*PREFIXED/)
      await awaitMirrors(east, west)
      await eventually(() => east.run('drill'), WAIT)
    }),
  )

  test(
    "a user with an ACL on Lockstep's names is revoked, and one command restores its ACL",
    diagnosed(async () => {
      const { east, west } = pair
      await revoke(west, reading('tail', ORDERS))
      await awaitAcls(east, 'tail', 1)
      await eventually(async () => match(await east.run('acl restore'), /User:tail.*shop\.orders/), WAIT)
      await east.run('acl restore --principal User:tail --force')
      await awaitAcls(east, 'tail', 2)
      await revoke(east, reading('tail', ORDERS))
    }),
  )

  test(
    "a reverse can accept a revoked wildcard, and each site keeps its own principal's ACLs",
    diagnosed(async () => {
      const { east, west } = pair
      await revoke(west, allow('app', ['TOPIC', 'shop.', 'PREFIXED'], 'READ'))
      await eventually(async () => match((await east.attempt(`${REVERSE} --dry-run`)).output, /ACCESS_REVOKED/), WAIT)
      await whenReady(east, `${REVERSE} --accept ACCESS_REVOKED`, FORCED)
      await revoke(east, reading('app', '*'))
      await awaitMirrors(west, east)
      match(String(await east.acls('User:till')), /^(?!.*till-west).*till-east/)
      match(String(await west.acls('User:till')), /^(?!.*till-east).*till-west/)
    }),
  )

  test('a user that is revoked with its topic after a failover does not return', t =>
    diagnosed(async () => {
      const { east, west } = pair
      const folder = await mkdtemp(join(tmpdir(), 'lockstep-export-'))
      t.after(() => rm(folder, { recursive: true }))
      await eventually(async () => match(String(await west.acls('User:app')), /^(?!.*PREFIXED).*shop\.old/), WAIT)
      await west.run(`mirror failover --pattern .* ${FORCED}`)
      await revoke(west, reading('app', OLD))
      await west.admin.deleteTopic(OLD)
      await whenReady(east, `mirror truncate-and-restore ${ORDERS} --recopy --export-dir ${folder}`, FORCED)
      await awaitMirrors(east, west, [ORDERS])
      await whenReady(east, `mirror reverse-and-start ${ORDERS}`, FORCED)
      await awaitMirrors(west, east, [ORDERS])
      await rejects(east.application.consume(OLD), /Authoriz/)
      for (const region of [east, west]) deepStrictEqual(await region.acls('User:app'), [])
    })())

  test(
    'a primary that returns without its disks has revoked nothing',
    diagnosed(async () => {
      const { east, west } = pair
      await east.grant(reading('app', ORDERS))
      await eventually(async () => match(String(await west.acls('User:app')), /shop\.orders/), WAIT)
      await east.loseDisks()
      await create(east, ORDERS)
      await eventually(
        async () => match(await west.run('acl list --withheld'), /no\s+evidence\s+of\s+a\s+revocation/),
        WAIT,
      )
      match((await west.attempt('status')).output, /ACLS_LOST/)
      await west.run(`mirror failover ${ORDERS} ${FORCED}`)
      strictEqual((await west.application.consume(ORDERS))[0]?.records.length, 3)
    }),
  )
})
