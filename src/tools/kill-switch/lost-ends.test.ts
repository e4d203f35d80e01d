/** The kill switch trusts a stored recovery point only while the brokers have its records. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { fenceConfigs } from '../../adapters/destination/joined/fence-values.ts'
import { FakeCluster } from '../../link/fakes/fake-cluster.ts'
import { RecoveryFixture } from '../../link/fakes/recovery-fixture.ts'
import { DesiredState } from '../../link/state/desired-state.ts'
import { decodeStateRecord } from '../../link/state/records/record-codec.ts'
import type { HostCluster, HostTopic } from '../host-cluster/host-cluster.ts'
import { dropLostRounds } from './lost-ends.ts'
import { rewindsOf } from './rewind-points.ts'

/** The stored point covers 400 invoices. The first 100 are old enough to be on disk. */
for (const [name, { end = 400, leaderId = 1, isReleased = false }, expected] of [
  ['has all records', {}, []],
  ['was shortened by a power failure', { end: 399 }, [100]],
  ['has no leader', { leaderId: -1 }, [100]],
  ['was released by an earlier run', { isReleased: true }, [100]],
] as [string, { end?: number; leaderId?: number; isReleased?: boolean }, number[]][])
  test(`a group ${expected.length > 0 ? 'is' : 'is not'} rewound if the log of its output ${name}`, async t => {
    const { destination } = FakeCluster.prototype
    t.mock.method(
      FakeCluster.prototype,
      'destination',
      function (this: FakeCluster, ...of: Parameters<typeof destination>) {
        return { ...destination.apply(this, of), lacksFlush: true }
      },
    )
    const fixture = await RecoveryFixture.start()
    await fixture.pass(300, 30)
    fixture.work(300)
    await fixture.pass(65)
    await fixture.engine.stop()
    const state = new DesiredState()
    for (const stored of fixture.cluster.stateRecords) state.apply(decodeStateRecord(stored))
    const topics = [...state.mirrors()].map(({ topicId, mirrorTopic }) => ({
      topicId,
      name: mirrorTopic,
      partitions: [{ leaderId: 1 }, { leaderId: mirrorTopic === 'invoices' ? leaderId : 1 }],
    }))
    const client = {
      topicConfig: async (_: number, topic: string, key: string) =>
        isReleased && topic === 'invoices' ? '1048588' : fenceConfigs.get(key),
      logEnd: async (_: number, topic: string, partition: number) =>
        [1007, topic === 'invoices' ? end : 400][partition],
    }
    const cluster = { client, retrying: (work: () => unknown) => work() } as unknown as HostCluster
    await dropLostRounds(cluster, state, topics as unknown as HostTopic[])
    deepEqual(
      [...rewindsOf(state).values()].flat().map(({ offset }) => offset),
      expected,
    )
  })
