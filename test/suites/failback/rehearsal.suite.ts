/**
 * An operator rehearses with `switchover`, `failover` and `failback`. The standby began at `latest`, and the client-mode
 * cluster has no write fence. No command may delete or strand a record. The tests of a pair run in order.
 */
import { deepStrictEqual, doesNotMatch, match, ok, strictEqual } from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { fakeTerminal } from '../../../src/cli/fakes/fake-terminal.ts'
import { Program } from '../../../src/cli/program.ts'
import { diagnosing } from '../../support/client-mode/client-fixture.ts'
import { javaProperties } from '../../support/clients/client-security.ts'
import { eventually } from '../../support/eventually.ts'
import { rangesOf } from '../../support/managed/service-site.ts'
import { skipWithout } from '../../support/requirements.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { verifyMirrors } from '../../support/scenarios/verification.ts'
import { authOf } from '../../support/security/plain-cluster.ts'
import { LINK, type Region, type RegionShape } from '../../support/switchback/region.ts'
import { type RegionPair, startRegionPair } from '../../support/switchback/region-pair.ts'
import { WAIT } from '../../support/switchback/switchback.ts'

const HISTORY = 1000
const AT_LATEST = { 'mirror.start.offset.spec': 'latest' }
/** The clusters differ in their ACLs, which a drill reports. */
const ACCEPT = '--accept ACCESS_LOST --accept LOCKOUT'
/** Longer than the quiet period after which a client-mode source seals its topic. */
const WRITE_INTERVAL_MS = 12_000
const HOUR_MS = 3_600_000

/** The east's shape, by the mode of the west. */
const UNFENCED: Readonly<Record<'standalone' | 'joined', RegionShape>> = {
  standalone: { brokerProperties: { 'authorizer.class.name': '' } },
  joined: { nodeProperties: { 'lockstep.client.acl.fence.enable': 'false' } },
}

for (const mode of ['standalone', 'joined'] as const)
  describe(`client mode and ${mode} mode`, { skip: skipWithout('java') }, () => {
    let pair: RegionPair
    let home: string
    const diagnosed = diagnosing(() => pair)

    async function attempt(line: string): Promise<{ readonly code: number; readonly output: string }> {
      const terminal = fakeTerminal({})
      const code = await new Program({ terminal, env: { HOME: home } }, '0').run(line.split(' '))
      return { code, output: `${terminal.written.out}\n${terminal.written.err}`.replace(/\s+/g, ' ') }
    }

    async function run(line: string): Promise<void> {
      const { code, output } = await attempt(line)
      strictEqual(code, 0, `lockstep ${line}\n${output}`)
    }

    /** The dry run includes the drill. */
    async function switchTo({ name }: Region): Promise<void> {
      await eventually(() => run(`switchover --to ${name} --dry-run ${ACCEPT}`), { ...WAIT, intervalMs: 1000 })
      await run(`switchover --to ${name} --force ${ACCEPT}`)
    }

    const failBack = ({ name }: Region): Promise<void> =>
      run(`failback --force --standby ${name} --export-dir ${join(home, 'stranded')}`)

    async function mirrorAtLatest(topic: string, primary: Region, standby: Region): Promise<void> {
      // The history is two hours old, and fills a segment of its own.
      await primary.admin.createTopic(topic, { configs: { 'segment.ms': String(HOUR_MS) } })
      await primary.admin.produce(topic, { generate: { count: HISTORY, timestamp: Date.now() - 2 * HOUR_MS } })
      await standby.link.mirror(topic)
      await assertStarts(topic, { primary, standby }, [0, HISTORY])
    }

    /** A new record passes the link first, so the standby has seen the primary's log start offset. */
    async function assertStarts(
      topic: string,
      { primary, standby }: Record<'primary' | 'standby', Region>,
      starts: readonly number[],
    ): Promise<void> {
      const end = Number((await primary.admin.produce(topic, { generate: { count: 3 } })).last[0]) + 1
      await eventually(async () => {
        const ranges = await Promise.all([primary, standby].map(({ admin }) => rangesOf(admin, topic)))
        deepStrictEqual(
          ranges,
          starts.map(start => [[start, end]]),
        )
        strictEqual((await verifyMirrors(standby.node, LINK, [topic])).outcome, 'EQUAL')
      }, WAIT)
    }

    async function assertExpires(topic: string, sides: Record<'primary' | 'standby', Region>): Promise<void> {
      await assertStarts(topic, sides, [HISTORY, 0])
      await sides.primary.admin.alterConfigs(topic, { 'retention.ms': String(HOUR_MS) })
      await assertStarts(topic, sides, [HISTORY, HISTORY])
    }

    before(
      diagnosed(async () => {
        home = await mkdtemp(join(tmpdir(), 'lockstep-rehearsal-'))
        pair = await startRegionPair({
          east: UNFENCED[mode],
          west: { mode, nodeProperties: { 'log.retention.check.interval.ms': '500' } },
          syncsAcls: false,
          linkConfigs: { east: AT_LATEST, west: AT_LATEST },
        })
        await run(`context create west --url ${pair.west.node.rest.origin}`)
        await run(`context create east --url ${pair.east.node.rest.origin} --peer west`)
      }),
    )
    after(async () => {
      await pair?.close()
      await rm(home, { recursive: true, force: true })
    })

    const steps: Readonly<Record<string, (pair: RegionPair) => Promise<void>>> = {
      async 'a switchover waits for a slow producer that no fence stops, and keeps the history'({ east, west }) {
        await Promise.all(['orders', 'events'].map(topic => mirrorAtLatest(topic, east, west)))
        await eventually(() => run(`switchover --to west --dry-run ${ACCEPT}`), { ...WAIT, intervalMs: 1000 })
        const write = () => east.admin.produce('orders', { records: [{ value: 'slow' }] })
        await write()
        await delay(WRITE_INTERVAL_MS)
        await write()
        const switched = attempt(`switchover --to west --force ${ACCEPT}`)
        for (let count = 0; count < 2; count++) {
          await delay(WRITE_INTERVAL_MS)
          await write()
        }
        const waiting = /stop the producers, because the remote cluster cannot block them/
        await eventually(async () => match((await west.link.describe('orders')).reason ?? '', waiting))
        const { code, output } = await switched
        strictEqual(code, 0, output)
        match(output, waiting)
        deepStrictEqual(await rangesOf(west.admin, 'orders'), [[HISTORY, HISTORY + 7]])
        await assertStarts('orders', { primary: west, standby: east }, [HISTORY, 0])
      },

      "the topic's retention deletes the history in client mode": ({ east, west }) =>
        assertExpires('events', { primary: west, standby: east }),

      async 'a switch back keeps the history of the other cluster, and misses no record'({ east, west }) {
        await mirrorAtLatest('payments', west, east)
        await switchTo(east)
        await assertStarts('orders', { primary: east, standby: west }, [0, HISTORY])
        await assertStarts('payments', { primary: east, standby: west }, [HISTORY, 0])
        await eventually(() => run(`drill --context west ${ACCEPT}`), { ...WAIT, intervalMs: 1000 })
      },

      "the topic's retention deletes the history that a node leads": ({ east, west }) =>
        assertExpires('payments', { primary: east, standby: west }),

      async 'a failback keeps the history, and a later purge deletes it'({ east, west }) {
        await west.link.failOver(['events', 'orders', 'payments'])
        await failBack(east)
        await assertStarts('orders', { primary: west, standby: east }, [HISTORY, 0])
        await west.admin.deleteRecords('orders', { 0: HISTORY + 3 })
        await assertStarts('orders', { primary: west, standby: east }, [HISTORY + 3, HISTORY + 3])
      },

      async 'a failback exports a record that the old primary has acknowledged as a mirror'({ east, west }) {
        await east.admin.produce('orders', { records: [{ value: 'only in the east' }] })
        await east.link.waitForStatus('orders', 'FAILED')
        await west.admin.produce('orders', { generate: { count: 3 } })
        await eventually(async () => {
          const { output } = await attempt('status')
          match(output, /To export them and mirror the topic again.*--recopy/)
          doesNotMatch(output, /delete/i)
        }, WAIT)
        await failBack(east)
        const [file, ...others] = globSync(join(home, 'stranded/*/*/*.log'))
        ok(file && others.length === 0 && readFileSync(file).includes('only in the east'))
        await assertStarts('orders', { primary: west, standby: east }, [HISTORY + 3, HISTORY + 3])
      },

      async 'a recopy on a one-way link with a prefix exports a foreign record, and keeps a local group'({
        east,
        west,
      }) {
        const configs = { ...javaProperties(authOf('peer')), 'cluster.link.prefix': 'west.' }
        const remote = { bootstrap: west.bootstrap, clusterId: west.node.clusterId, configs }
        const link = await MirrorLink.create(east.node, 'partner', remote)
        await west.admin.createTopic('stock')
        await west.admin.produce('stock', { generate: { count: 20 } })
        await link.mirror('stock')
        await eventually(async () => deepStrictEqual(await rangesOf(east.admin, 'west.stock'), [[0, 20]]), WAIT)
        await east.admin.produce('west.stock', { records: [{ value: 'foreign' }] })
        await east.admin.call('admin-groups', { op: 'alter-offsets', group: 'audit', offsets: { 'west.stock-0': 21 } })
        await link.waitForStatus('west.stock', 'FAILED')
        await west.admin.produce('stock', { generate: { count: 5 } })
        const folder = join(home, 'foreign')
        await run(`mirror truncate-and-restore west.stock --link partner --recopy --export-dir ${folder} --force`)
        const [file, ...others] = globSync(join(folder, '*/*/*.log'))
        ok(file && others.length === 0 && readFileSync(file).includes('foreign'))
        await eventually(async () => {
          strictEqual((await verifyMirrors(east.node, 'partner', ['west.stock'])).outcome, 'EQUAL')
          deepStrictEqual(await rangesOf(east.admin, 'west.stock'), [[0, 25]])
          const found = await east.admin.call<Record<string, [number]>>('admin-groups', {
            op: 'offsets',
            group: 'audit',
          })
          strictEqual(found['west.stock-0']?.[0], 20)
        }, WAIT)
      },
    }
    for (const [name, step] of Object.entries(steps))
      test(
        name,
        diagnosed(() => step(pair)),
      )
  })
