/**
 * One history, played with and without a consistency set. The set may lack a topic, and the job may break the set's
 * requirements. With the set, the job must never skip more output, and "consistent" must mean exact.
 */
import { deepEqual, ok } from 'node:assert/strict'
import { seededRandom } from '../../../../src/core/fakes/seeded-random.ts'
import { SETS_KEY } from '../../../../src/link/config/consistency-configs.ts'
import { SecondProducer } from '../../../../src/link/fakes/second-producer.ts'
import { INVOICES, ORDERS, QUIET_INVOICES, SetFixture, withSet } from '../../../../src/link/fakes/set-fixture.ts'
import { offsetsPlace } from '../../../../src/link/fakes/source-writer.ts'

const ALERTS = { topic: 'alerts', partition: 1 }
const TOPICS = ['orders', 'invoices', 'alerts']
const OUTAGE = { failure: 'tcp', message: 'no connection' } as const

export async function runPairedHistory(seed: number, count: (name: string) => void): Promise<void> {
  const [without, withOne] = [await play(seed, false), await play(seed, true)]
  ok(
    withOne.skipped <= without.skipped,
    `the job skips ${withOne.skipped} commits with a set, and ${without.skipped} without`,
  )
  count(`${withOne.isConsistent ? 'cuts' : 'fallbacks'} of ${withOne.isFaulty ? 'faulty' : 'sound'} sets`)
}

async function play(seed: number, hasSet: boolean) {
  const random = seededRandom(seed)
  const chance = (share: number): boolean => random() < share
  const job = { listsAlerts: chance(0.3), hasPlainAlerts: chance(0.4), hasPlainCommits: chance(0.2) }
  const sets = hasSet ? withSet(TOPICS.slice(0, job.listsAlerts ? 3 : 2))[SETS_KEY] : ''
  const fixture = await SetFixture.start({
    'consumer.offset.sync.ms': chance(0.5) ? '2000' : '15000',
    [SETS_KEY]: sets,
  })
  const { source, writer, cluster } = fixture
  await fixture.mirror('alerts')
  await fixture.pass(20)
  /** Each with the offsets below which its output lies. */
  const commits = [{ offset: 10, invoices: 10, alerts: 0, isPlain: false }]
  const work = (alerts: boolean, isPlain: boolean): void => {
    const producer = { id: 7, epoch: commits.length }
    writer.write(ORDERS, 2)
    writer.write(INVOICES, 2, isPlain ? undefined : producer)
    if (alerts) writer.write(ALERTS, 1, isPlain || job.hasPlainAlerts ? undefined : producer)
    const [offset = 0, invoices = 0, alertsEnd = 0] = [ORDERS, INVOICES, ALERTS].map(
      place => writer.log(place).highWatermark,
    )
    commits.push({ offset, invoices, alerts: alerts ? alertsEnd : 0, isPlain })
    writer.write(offsetsPlace('billing'), [{ ...ORDERS, group: 'billing', offset }], isPlain ? undefined : producer)
    const places = [offsetsPlace('billing'), INVOICES, ...(alerts && !job.hasPlainAlerts ? [ALERTS] : [])]
    for (const place of isPlain ? [] : places) writer.mark(place, 'commit', { id: 7, epoch: commits.length })
  }
  const restart = async (losesPower: boolean): Promise<void> => {
    for (const { logs } of losesPower ? [] : cluster.topics.values())
      for (const log of logs) log.flushedOffset = log.logEndOffset
    await fixture.start()
  }
  for (let second = 5 + random() * 45; second > 0; second--) {
    for (const topic of TOPICS)
      if (chance(topic === 'alerts' ? 0.1 : 0.03) && !source.stalled.delete(topic)) source.stalled.add(topic)
    if (chance(0.6)) work(chance(0.12), job.hasPlainCommits && chance(0.1))
    if (chance(0.02)) await restart(chance(0.5))
    await fixture.pass(1)
  }
  source.failure = OUTAGE
  if (chance(0.3)) await restart(chance(0.5))
  await fixture.pass(chance(0.5) ? 0 : 30)
  const rows = await fixture.failOver({}, TOPICS)
  const [, invoices = 0, alerts = 0] = rows.map(row => row.partitions[1]?.stopOffset ?? 0)
  const isConsistent = rows[0]?.consistency?.isConsistent === true
  const { passed = [], repeated = [] } = Object.groupBy(commits, ({ offset }) =>
    offset <= (fixture.offsetOf() ?? 0) ? 'passed' : 'repeated',
  )
  if (isConsistent) {
    const isKept = (commit: (typeof commits)[number]) =>
      commit.invoices <= invoices ||
      (!job.hasPlainAlerts && !commit.isPlain && commit.alerts > 0 && commit.alerts <= alerts)
    deepEqual(repeated.filter(isKept), [], 'a consistent set keeps output of a transaction that the job repeats')
    ok(!passed.at(-1)?.isPlain, 'a consistent set resumes from a commit outside a transaction')
  }
  await fixture.engine.stop()
  return {
    isConsistent,
    isFaulty: commits.some(commit => commit.isPlain || (commit.alerts > 0 && !job.listsAlerts)),
    skipped: passed.filter(commit => commit.invoices > invoices || commit.alerts > alerts).length,
  }
}

/** The job commits receipts with a second producer before its offsets. It also works between the link's readings. */
export async function runSecondProducerHistory(seed: number, count: (name: string) => void): Promise<void> {
  for (const hasSet of [false, true]) {
    const random = seededRandom(seed)
    const fixture = await SetFixture.start({ 'consumer.offset.sync.ms': '2000', ...(!hasSet && { [SETS_KEY]: '' }) })
    const second = new SecondProducer(fixture, random() < 0.5 ? [QUIET_INVOICES] : [QUIET_INVOICES, INVOICES])
    if (seed % 2 === 0) second.commitOffsets()
    const pace = random() < 0.5 ? 0.05 : 0.9
    fixture.source.afterListOffsets = () => {
      for (let steps = random() * 3; steps > 0; steps--) {
        if (random() < pace) second.mark()
        if (second.isIdle && random() < pace) second.work()
      }
    }
    for (let left = 3 + random() * 10; left > 0; left--) await fixture.pass(1)
    fixture.source.failure = OUTAGE
    if (random() < 0.2) await fixture.start()
    const rows = await fixture.failOver()
    deepEqual(second.damaged(rows), [], `the job loses receipts ${hasSet ? 'with' : 'without'} a set`)
    if (rows.some(row => row.consistency?.exports?.transactions.length))
      count('failovers with transactions to write back')
    await fixture.engine.stop()
  }
}
