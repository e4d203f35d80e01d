/**
 * A consistency set is never worse than no set, and never consistent on a guess. Each test has its own Kafka Streams
 * application and link in joined mode, and Java consumers judge the result of its failover.
 */
import { deepEqual, doesNotMatch, equal, match, notEqual, ok } from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { readLinksFiles } from '../../../src/cli/commands/apply/links-file.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { repositoryRoot } from '../../support/cache.ts'
import { runTool } from '../../support/child-process.ts'
import { committedIn, Meter, POLL } from '../../support/consistency/meter.ts'
import { type MirrorSite, SteppedBank } from '../../support/consistency/stepped-bank.ts'
import { eventually } from '../../support/eventually.ts'
import { FEW_THREADS, type Source, startDriver, startSource } from '../../support/exactly-once/site.ts'
import { startJoinedNode } from '../../support/kafka/joined-node.ts'
import { Opened, settled } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { lockstep } from '../../support/scenarios/command-line.ts'
import { startKafka } from '../../support/scenarios/site.ts'
import type { TopicSide } from '../../support/scenarios/topic-side.ts'
import { TransactionalProducer } from '../../support/scenarios/transactional-producer.ts'

const skip = skipWithout('java')
const opened = new Opened()
const LOCAL_BYTES = 8 << 20
const AT_LEAST_ONCE = { 'processing.guarantee': 'at_least_once' }
const PLAIN_COMMIT = /group.*transaction/

let source: Source
let site: MirrorSite

before(async () => {
  if (skip) return
  const driver = startDriver(opened, fileURLToPath(new URL('../../support/consistency', import.meta.url)))
  const startDestination = async (): Promise<MirrorSite> => {
    const { cluster, side } = await startKafka(opened, await driver, { brokerProperties: FEW_THREADS })
    const properties = { 'lockstep.log.local.max.bytes': String(LOCAL_BYTES) }
    return { side, node: await opened.add(startJoinedNode(cluster, { properties })) }
  }
  ;[source, site] = await settled([startSource(opened, seededRandom(1), driver), startDestination()])
})
after(() => opened.close())

const open = (name: string, properties?: Record<string, string>): Promise<Meter> =>
  new Meter(name, source, site).open(properties)

async function failOverExactly(meter: Meter, events: number): Promise<void> {
  const row = await meter.failOver()
  equal(row.consistency?.is_consistent, true, JSON.stringify(row.consistency))
  equal(await meter.audit(row), events)
}

/** The link loses the source, and the operator tries to fail all its topics over with the defaults. */
async function assertRefused(meter: Meter, reason: RegExp): Promise<void> {
  meter.loseSource()
  const args = ['mirror', 'failover', ...meter.topics, '--link', meter.name, '--force', '-o', 'json']
  const { status, stdout, stderr } = await lockstep(site.node, args)
  notEqual(status, 0)
  match(stdout + stderr, reason)
  for (const topic of meter.members) doesNotMatch((await meter.link.describe(topic)).mirror_status, /STOPPED/)
}

/** Consumers of the mirrors see the counts of 1,000 alerts, but the link has none of the alerts. */
async function lagAlerts(name: string): Promise<Meter> {
  const meter = await open(name)
  await meter.awaitCut()
  await meter.withhold(meter.alerts)
  await meter.work(1000, 'alert')
  await eventually(async () => equal((await committedIn(site.side, meter.counts)).length, 1020), POLL)
  return meter
}

/** The mirror of the repartition topic is empty, and Streams purges the source beyond it during a pause. */
async function purgeDuringPause(name: string, beforeResume?: (meter: Meter) => Promise<void>): Promise<Meter> {
  const meter = await open(name, { 'repartition.purge.interval.ms': '500' })
  const awaitPurged = (side: TopicSide): Promise<void> =>
    eventually(async () => {
      const { partitions } = await side.describe(meter.repartition)
      ok(
        partitions.every(({ logStart, highWatermark }) => logStart > 0 && logStart === highWatermark),
        JSON.stringify(partitions),
      )
    }, POLL)
  await meter.awaitCut()
  await awaitPurged(site.side)
  await meter.whilePaused(async () => {
    await meter.work(200)
    await awaitPurged(source.side)
    await beforeResume?.(meter)
  })
  return meter
}

describe('side by side', { skip, concurrency: 4 }, () => {
  test('no alert is lost if the set lacks their topic, and a burst of them lags [exactly-once: joined]', async () => {
    const meter = await lagAlerts('burst')
    const row = await meter.failOver()
    equal(await meter.audit(row), 1020)
    equal(row.consistency?.is_consistent, false)
    match(row.consistency.reason ?? '', /burst-alerts/)
  })

  test("the status names an application without a set, until the link has the plan's set", async t => {
    const meter = await open('unnamed')
    const causes = async (): Promise<string> =>
      (await lockstep(site.node, ['status', '--link', meter.name, '-o', 'json'])).stdout
    await meter.link.alter({ 'mirror.consistency.sets': '' })
    const directory = await mkdtemp(join(tmpdir(), 'lockstep-plan-'))
    t.after(() => rm(directory, { recursive: true }))
    const options = 'plan --for disaster-recovery --mode standalone --topics unnamed-* --groups unnamed --sample 1s'
    const places = ['--source-bootstrap-server', source.bootstrap, '--directory', join(directory, 'dr')]
    const program = join(repositoryRoot, 'src/bin/lockstep.ts')
    const planned = await runTool(process.execPath, [program, ...options.split(' '), ...places])
    match(planned.stdout, /exactly once/, planned.stdout + planned.stderr)
    const sets = readLinksFiles([join(directory, 'dr/links.yaml')])[0]?.configs['mirror.consistency.sets']
    ok(typeof sets === 'string', planned.stdout + planned.stderr)
    const link = () => site.node.rest.call('GET', `/links/${meter.name}`)
    await eventually(async () => match(JSON.stringify(await link()), /NO_CONSISTENCY_SET/), POLL)
    match(await causes(), /belong to no consistency set: unnamed\./)
    await meter.link.alter({ 'mirror.consistency.sets': sets })
    doesNotMatch(await causes(), /NO_CONSISTENCY_SET/)
    await meter.awaitCut()
    await failOverExactly(meter, 20)
  })

  test('a quiet application with at_least_once is not consistent, and the failover refuses it', async () => {
    const meter = await open('quiet', AT_LEAST_ONCE)
    await meter.awaitNoCut(PLAIN_COMMIT)
    await meter.withhold(meter.counts)
    await meter.work(200)
    await meter.awaitFetched(meter.members.filter(topic => topic !== meter.counts))
    await assertRefused(meter, PLAIN_COMMIT)
    const row = await meter.failOver()
    equal(row.consistency?.is_consistent, false)
    for (const code of ['CUT_NOT_USED', 'STATE_NOT_REWOUND'] as const)
      ok(row.warning_codes?.includes(code), row.warnings.join('\n'))
    equal(await meter.audit(row), 220)
  })

  test('the cut survives a purge beyond the empty mirror of a repartition topic [exactly-once: joined]', async () => {
    const meter = await purgeDuringPause('purged', each => each.withhold(each.counts))
    await meter.awaitFetched(meter.members.filter(topic => topic !== meter.counts))
    await failOverExactly(meter, 20)
  })

  test('a set splits no transaction of another service that also writes outside it [exactly-once: joined]', async () => {
    const meter = await open('shared')
    const { driver, bootstrap } = source.side
    const service = await TransactionalProducer.open(driver, { bootstrap, transactionalId: 'service' })
    await meter.awaitCut()
    // The cut stays before the service's transactions, as it does for a second on a healthy link.
    await meter.withhold(meter.counts)
    await meter.work(20)
    const orders = Array.from({ length: 6 }, (_, index) => `${index}/order/${index}`)
    for (const [index, order] of orders.entries()) {
      await service.begin()
      for (const topic of [meter.events, meter.alerts]) await service.send(topic, index % 2, [order])
      await service.commit()
    }
    await service.close()
    await meter.awaitFetched([meter.events, meter.alerts])
    const row = await meter.failOver()
    for (const topic of [meter.events, meter.alerts])
      deepEqual((await committedIn(site.side, topic)).filter(value => value.includes('/order/')).sort(), orders)
    equal(row.consistency?.is_consistent, false)
    match(row.consistency.reason ?? '', /shared-alerts/)
    equal(await meter.audit(row), 46)
  })
})

describe('at other moments', { skip, concurrency: 4 }, () => {
  test('a cut passes the transaction of a second producer that the source reports as ongoing', async () => {
    const bank = await SteppedBank.open('ongoing', source.side, site, { topics: { receipts: {} } })
    const { driver, bootstrap } = source.side
    const second = await TransactionalProducer.open(driver, { bootstrap, transactionalId: 'receipts' })
    await bank.catchUp()
    await second.begin()
    await second.send('ongoing-receipts', 0, ['open'])
    await bank.transfer(1)
    await eventually(() => bank.assertBooks(3), POLL)
    // This fails if the cut has waited for the transaction's timeout.
    await second.commit()
    await second.close()
    await bank.transfer(1)
    await eventually(() => bank.assertBooks(4), POLL)
    await bank.failOverAt(4)
    deepEqual(await committedIn(site.side, 'ongoing-receipts'), ['open'])
  })

  test('no alert is lost if the source dies while the cut still waits for their topic', async () => {
    const meter = await open('sudden')
    await meter.awaitCut()
    await meter.withhold(meter.alerts)
    await meter.work(1000, 'alert')
    await meter.awaitFetched(meter.members)
    const row = await meter.failOver()
    equal((await meter.audit(row)) + (row.consistency?.exported_records ?? 0), 1020)
  })

  test('no alert is lost if the operator allows the fallback only after the failover has refused it', async () => {
    const meter = await lagAlerts('refused')
    // The offsets that are synced meanwhile are beyond the missing alerts.
    await eventually(async () => {
      const offsets = await site.side.call<Record<string, number[]>>('admin-groups', {
        op: 'offsets',
        group: meter.name,
      })
      equal(offsets[`${meter.events}-0`]?.[0], 510)
    }, POLL)
    await assertRefused(meter, /refused-alerts/)
    equal(await meter.audit(await meter.failOver()), 1020)
  })

  test('the first alert ends the cut, and the entry that the reason names restores it', async () => {
    const meter = await open('completed')
    await meter.awaitCut()
    await meter.work(2, 'alert')
    const [entry] = /\{"name":.*\]\}/.exec(await meter.awaitNoCut(/completed-alerts/)) ?? []
    ok(entry)
    await meter.link.alter({ 'mirror.consistency.sets': `{"sets":[${entry}]}` })
    await meter.awaitCut()
    await meter.withhold(meter.alerts)
    await meter.work(200, 'alert')
    await meter.awaitFetched(meter.members)
    await failOverExactly(meter, 22)
  })

  test('the cut advances over the records that Streams has purged during a pause', async () => {
    const meter = await purgeDuringPause('resumed')
    ok(!(await meter.awaitCut()).includes('NO_CUT'))
    await failOverExactly(meter, 220)
  })
})

test('a plain commit outlasts a quiet minute and a restart, until the group commits in a transaction', {
  skip,
}, async () => {
  const meter = await open('downgraded')
  const restartWith = async (properties: Record<string, string>): Promise<void> => {
    await meter.stop()
    await meter.start(properties)
    await meter.work(20)
  }
  const assertNoCutFor = async (durationMs: number): Promise<void> => {
    await meter.awaitNoCut(PLAIN_COMMIT)
    ok(!(await meter.statesDuring(durationMs)).includes('CONSISTENT'))
  }
  await meter.awaitCut()
  await restartWith(AT_LEAST_ONCE)
  await assertNoCutFor(75_000)
  await site.node.crash()
  await assertNoCutFor(15_000)
  await restartWith({})
  await meter.awaitCut()
  await failOverExactly(meter, 60)
})

describe('a backlog after a pause', { skip }, () => {
  /** Each of the set's four topics has a copy of an event. */
  const LARGE = 'x'.repeat(1024)
  const FILLING_EVENTS = LOCAL_BYTES / (4 * LARGE.length)

  test('the set keeps its cut after the outage that the drill states', async () => {
    const meter = await open('sized')
    await meter.awaitCut()
    const sinceMs = performance.now()
    let events = 0
    const outageMs = await eventually(
      async () => {
        await meter.work(20, LARGE)
        events += 20
        const { outage } = await meter.status()
        ok(outage?.max_ms)
        return outage.max_ms
      },
      { intervalMs: 1000, timeoutMs: 180_000 },
    )
    const survived = (outageMs * events) / (performance.now() - sinceMs)
    ok(survived > FILLING_EVENTS / 4, `the set promises room for only ${survived} events`)
    const { stdout } = await lockstep(site.node, ['drill', '--link', meter.name, '-o', 'json'])
    match(stdout, /survives an outage of \d/)
    match(stdout, /can lose its cut after an outage of .*lockstep\.log\.local\.max\.bytes/)
    // The node and this test measure the traffic over slightly different times.
    const backlog = 2 * Math.floor((0.9 * survived) / 2)
    await meter.whilePaused(async () => {
      await meter.work(backlog, LARGE)
      await meter.withhold(meter.counts)
    })
    // A full node would end a cut that stalls for this long.
    ok(!(await meter.statesDuring(15_000)).includes('NO_CUT'))
    source.line.withheld.clear()
    ok(!(await meter.awaitCut()).includes('NO_CUT'))
    await failOverExactly(meter, 20 + events + backlog)
  })

  test('no output is lost if the backlog exceeds the disk limit', async () => {
    const meter = await open('undersized')
    await meter.awaitCut()
    await meter.whilePaused(async () => {
      await meter.work(2 * FILLING_EVENTS, LARGE)
      await meter.withhold(meter.counts)
    })
    await meter.awaitNoCut(/lockstep\.log\.local\.max\.bytes/)
    await meter.awaitFetched(meter.members.filter(topic => topic !== meter.counts))
    const row = await meter.failOver()
    equal(row.consistency?.is_consistent, false)
    equal(await meter.audit(row), 20 + 2 * FILLING_EVENTS)
  })
})
