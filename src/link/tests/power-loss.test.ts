/** A stored recovery point never covers records that a power failure of the whole destination takes away. */
import { deepEqual, equal } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { batchAt, mirrorRequest } from '../fakes/engine-fixture.ts'
import { FakeCluster } from '../fakes/fake-cluster.ts'
import { RecoveryFixture } from '../fakes/recovery-fixture.ts'
import type { Replication } from '../ports/index.ts'

const replication: Replication = {
  replicasOf: () => ({ leader: { id: 1001, kind: 'node' }, brokers: [], nodes: [1001] }),
  brokersEnd: () => undefined,
  commitBlocker: () => undefined,
}

async function start(t: TestContext, mode: 'joined' | 'standalone'): Promise<RecoveryFixture> {
  const { destination } = FakeCluster.prototype
  if (mode === 'joined')
    t.mock.method(
      FakeCluster.prototype,
      'destination',
      function (this: FakeCluster, ...of: Parameters<typeof destination>) {
        return { ...destination.apply(this, of), replication }
      },
    )
  const fixture = await RecoveryFixture.start()
  t.after(() => fixture.engine.stop())
  return fixture
}

/** The operating system happens to have written the orders, but no invoice that the node has not flushed. */
async function losePower(fixture: RecoveryFixture): Promise<void> {
  for (const log of fixture.cluster.topicNamed('orders')?.logs ?? []) log.flushedOffset = log.logEndOffset
  fixture.loseSource()
  await fixture.start()
}

for (const mode of ['joined', 'standalone'] as const) {
  test(`${mode}: every order that the group does not repeat has its invoice`, async t => {
    const fixture = await start(t, mode)
    fixture.work(300)
    await fixture.pass(65)
    await losePower(fixture)
    await fixture.failOver()
    deepEqual([fixture.offsetOf(), fixture.boundsOf('invoices')], [400, [0, 400]])
  })

  test(`${mode}: a recovery point whose records cannot be flushed is not stored`, async t => {
    const fixture = await start(t, mode)
    const invoices = fixture.cluster.topicNamed('invoices')?.logs[1]
    Object.defineProperty(invoices, 'flushedOffset', {
      get: () => 100,
      set() {
        if (!fixture.source.failure) throw new Error('the disk has failed')
      },
    })
    fixture.work(300)
    await fixture.pass(65)
    await losePower(fixture)
    await fixture.failOver()
    deepEqual([fixture.offsetOf(), fixture.boundsOf('invoices')], [100, [0, 100]])
  })
}

test('joined: many busy partitions are not flushed for every round', async t => {
  const fixture = await start(t, 'joined')
  await fixture.engine.alterLinkConfigs(
    'west',
    [{ name: 'consumer.offset.sync.ms', operation: 'SET', value: '1000' }],
    {
      validateOnly: false,
    },
  )
  const { partitions } = fixture.source.addTopic('clicks', 400)
  await fixture.engine.createMirror('west', mirrorRequest('clicks'))
  const flushed = new Set<number | undefined>()
  for (let second = 0; second < 15; second++) {
    for (const partition of partitions) partition.append(batchAt(second, 1))
    await fixture.pass(1, 1)
    flushed.add(fixture.cluster.topicNamed('clicks')?.logs[0]?.flushedOffset)
  }
  flushed.delete(0)
  // 400 logs space the stored points by 6 seconds.
  equal(flushed.size, 3)
})
