/** No request makes a Kafka broker flush, so a failover checks that the logs still have what a recovery point covers. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { batchAt, mirrorRequest } from '../fakes/engine-fixture.ts'
import { FakeCluster } from '../fakes/fake-cluster.ts'
import { FakeMirrorLog } from '../fakes/fake-mirror-log.ts'
import { RecoveryFixture } from '../fakes/recovery-fixture.ts'
import type { Destination } from '../ports/index.ts'
import { decodeStateRecord } from '../state/records/record-codec.ts'

const ledBy = (kind: 'node' | 'kafka'): Partial<Destination> => ({
  replication: {
    replicasOf: () => ({ leader: { id: 1, kind }, brokers: [], nodes: [1001] }),
    brokersEnd: () => undefined,
    commitBlocker: () => undefined,
  },
})

const MODES = { client: { lacksFlush: true }, 'joined, led by a broker': ledBy('kafka') } as const

/** The job has processed 100 orders long ago, and 400 a minute ago. The recovery point covers its 700 orders. */
async function start(t: TestContext, traits: Partial<Destination>, isOffline = () => false): Promise<RecoveryFixture> {
  const { destination } = FakeCluster.prototype
  t.mock.method(
    FakeCluster.prototype,
    'destination',
    function (this: FakeCluster, ...of: Parameters<typeof destination>) {
      const base = destination.apply(this, of)
      const openLog: Destination['openLog'] = (...log) =>
        isOffline() ? Promise.reject(new Error('it has no leader')) : base.openLog(...log)
      return { ...base, openLog, ...traits }
    },
  )
  const fixture = await RecoveryFixture.start()
  t.after(() => fixture.engine.stop())
  await fixture.pass(300)
  fixture.work(300)
  await fixture.pass(65)
  fixture.work(300)
  await fixture.pass(35)
  return fixture
}

/** The operating system has written all orders, but the invoices only up to this offset. */
function loseInvoices(fixture: RecoveryFixture, offset: number): void {
  for (const { logs } of fixture.cluster.topics.values()) for (const log of logs) log.flushedOffset = log.logEndOffset
  const invoices = fixture.cluster.topicNamed('invoices')?.logs[1]
  ok(invoices)
  invoices.flushedOffset = offset
  invoices.loseUnflushed()
}

const outcome = (fixture: RecoveryFixture) => [fixture.offsetOf(), fixture.boundsOf('invoices')?.[1]]

for (const [mode, traits] of Object.entries(MODES)) {
  for (const restarts of [true, false])
    for (const kept of [700, 400, 100])
      test(`${mode}: the group repeats the orders beyond ${kept} invoices, ${restarts ? 'after' : 'without'} a restart`, async t => {
        const fixture = await start(t, traits)
        fixture.loseSource()
        loseInvoices(fixture, kept)
        if (restarts) await fixture.start()
        await fixture.failOver()
        deepEqual(outcome(fixture), [kept, kept])
      })

  test(`${mode}: the loss is still noticed ten minutes later, and after another restart`, async t => {
    const fixture = await start(t, traits)
    fixture.loseSource()
    loseInvoices(fixture, 400)
    await fixture.start()
    await fixture.pass(600, 60)
    await fixture.start()
    await fixture.failOver()
    deepEqual(outcome(fixture), [400, 400])
  })

  test(`${mode}: the recovery point advances again once the lost records are mirrored again`, async t => {
    const fixture = await start(t, traits)
    loseInvoices(fixture, 400)
    await fixture.start()
    await fixture.pass(65)
    fixture.loseSource()
    await fixture.failOver()
    deepEqual(outcome(fixture), [700, 700])
  })
}

test('joined: records that the node has dropped and the brokers have lost do not count', async t => {
  const fixture = await start(t, ledBy('node'))
  fixture.loseSource()
  const { state } = FakeMirrorLog.prototype
  const missingRange = { from: 400, to: 600, brokerEnds: [[1, 400]] } as const
  t.mock.method(FakeMirrorLog.prototype, 'state', function (this: FakeMirrorLog) {
    const found = state.call(this)
    return found.logEndOffset === 700 ? { ...found, missingRange } : found
  })
  await fixture.failOver()
  equal(fixture.offsetOf(), 400)
})

test('a log that the new link coordinator cannot read does not count as complete', async t => {
  let untilMs = 0
  const fixture: RecoveryFixture = await start(t, MODES.client, () => untilMs > 0 && fixture.clock.nowMs() < untilMs)
  fixture.loseSource()
  loseInvoices(fixture, 400)
  untilMs = fixture.clock.nowMs() + 3000
  await fixture.start()
  const failover = fixture.failOver()
  await fixture.pass(10, 0.5)
  await failover
  deepEqual(outcome(fixture), [100, 400])
})

test('only the partitions that have grown recently are stored', async t => {
  const fixture = await start(t, MODES.client)
  for (const partition of fixture.source.addTopic('clicks', 200).partitions) partition.append(batchAt(0, 1))
  await fixture.engine.createMirror('west', mirrorRequest('clicks'))
  await fixture.pass(400, 20)
  fixture.work(1)
  await fixture.pass(35)
  const stored = fixture.cluster.stateRecords.map(decodeStateRecord).findLast(change => change.kind === 'recovery')
  const topics = stored?.record.recent?.flatMap(({ ends }) => [...ends.values()])
  deepEqual(
    topics?.map(({ offsets }) => [...offsets]),
    [[[1, 701]], [[1, 701]]],
  )
})
