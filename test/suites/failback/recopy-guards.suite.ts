/**
 * A recopy on a cluster that deletes no topics, and on one whose groups the link does not sync. Each cluster is the first
 * primary of one topic. LOCKSTEP_EAST_MODE selects the east's mode, and the west has the other one.
 */
import { deepStrictEqual, match, notStrictEqual, strictEqual } from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { diagnosing } from '../../support/client-mode/client-fixture.ts'
import { eventually } from '../../support/eventually.ts'
import { skipWithout } from '../../support/requirements.ts'
import type { Acl } from '../../support/security/acls-in-force.ts'
import { allow } from '../../support/security/secured-cluster.ts'
import type { Region } from '../../support/switchback/region.ts'
import { type RegionPair, startRegionPair } from '../../support/switchback/region-pair.ts'
import { assertFollows, FORCED, WAIT } from '../../support/switchback/switchback.ts'

const [eastMode, westMode] =
  process.env['LOCKSTEP_EAST_MODE'] === 'joined' ? (['joined', 'client'] as const) : (['client', 'joined'] as const)
const NO_GROUPS = { 'consumer.offset.sync.enable': 'false' }

let pair: RegionPair
let folder: string
const diagnosed = diagnosing(() => pair)

const produce = ({ application }: Region, topic: string, count: number) =>
  application.produce(topic, { partition: 0, idempotent: false, generate: { count } })

/** The copies agree below offset 20. The old primary ends at 30, and the new one at 60. */
async function diverge(primary: Region, standby: Region, topic: string): Promise<void> {
  await primary.admin.createTopic(topic, { partitions: 1 })
  await eventually(() => produce(primary, topic, 20), WAIT)
  await eventually(() => standby.run(`mirror create ${topic}`), WAIT)
  await eventually(() => assertFollows(standby, primary, topic), WAIT)
  await standby.run(`mirror failover ${topic} ${FORCED}`)
  await produce(primary, topic, 10)
  await eventually(() => produce(standby, topic, 40), WAIT)
}

const recopy = (topic: string): string =>
  `mirror truncate-and-restore ${topic} --recopy --export-dir ${folder} ${FORCED}`

/** The old primary learns of the failover a moment later. */
async function assertRefused(region: Region, topic: string, reason: RegExp): Promise<void> {
  const outputOf = async (line: string) => (await region.attempt(line)).output.replaceAll(/\s+/g, ' ')
  await eventually(async () => match(await outputOf(`${recopy(topic)} --dry-run`), reason), WAIT)
  match(await outputOf(recopy(topic)), reason)
  await produce(region, topic, 1)
}

describe(`a recopy in ${eastMode} and ${westMode} mode`, { skip: skipWithout('java') }, () => {
  before(
    diagnosed(async () => {
      folder = await mkdtemp(join(tmpdir(), 'lockstep-export-'))
      pair = await startRegionPair({
        east: { mode: eastMode, brokerProperties: { 'delete.topic.enable': 'false' } },
        west: { mode: westMode },
        syncsAcls: false,
        linkConfigs: { east: NO_GROUPS, west: NO_GROUPS },
      })
      const { east, west } = pair
      await Promise.all([east, west].map(region => region.grant(allow('app', ['TOPIC', '*'], 'WRITE'))))
      await Promise.all([diverge(east, west, 'orders'), diverge(west, east, 'payments')])
    }),
  )
  after(() => Promise.all([pair?.close(), folder && rm(folder, { recursive: true })]))

  test(
    'the new primary is refused, and so is a cluster that deletes no topics',
    diagnosed(async () => {
      await assertRefused(pair.east, 'orders', /refuses to delete it: delete.topic.enable is false/)
      await assertRefused(pair.west, 'orders', /--accept PRIMARY_RESTORED/)
    }),
  )

  test(
    'a recopy needs DELETE, and the groups keep their offsets up to the divergence',
    diagnosed(async () => {
      const { east, west } = pair
      const denial: Acl[] = [['TOPIC', 'payments', 'LITERAL', 'User:lockstep', '*', 'DELETE', 'DENY']]
      await west.grant(denial)
      await assertRefused(west, 'payments', /lacks DELETE on the topic payments/)
      await west.admin.call('admin-security', { op: 'delete-acls', filters: denial })
      for (const [group, offset] of Object.entries({ audit: 7, billing: 25 }))
        await eventually(async () => {
          const request = { op: 'alter-offsets', group, offsets: { 'payments-0': offset } }
          deepStrictEqual(Object.values(await west.admin.call<object>('admin-groups', request)), ['ok'])
        }, WAIT)
      const { id } = await west.admin.describe('payments')
      await eventually(() => west.run(`${recopy('payments')} --dry-run`), WAIT)
      await west.run(recopy('payments'))
      notStrictEqual((await west.admin.describe('payments')).id, id)
      await eventually(() => assertFollows(west, east, 'payments'), WAIT)
      for (const [group, offset] of Object.entries({ audit: 7, billing: 20 }))
        await eventually(async () => {
          const found = await west.admin.call<Record<string, [number]>>('admin-groups', { op: 'offsets', group })
          strictEqual(found['payments-0']?.[0], offset)
        }, WAIT)
    }),
  )
})
