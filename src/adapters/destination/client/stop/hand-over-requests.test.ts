/** The topics of a set share every request of their handover. */
import { deepEqual, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { Phases } from '../../../../core/async/phases.ts'
import { ManualClock } from '../../../../core/fakes/manual-clock.ts'
import { silentLogger as logger } from '../../../../core/logger.ts'
import { IncrementalAlterConfigsApi } from '../../../../kafka/protocol/messages/44-incremental-alter-configs.ts'
import { batchAt } from '../../../../link/fakes/engine-fixture.ts'
import { ClientBench, createMirror, release } from '../fakes/client-bench.ts'

test('the handover of many topics takes as many requests as that of one', async t => {
  const bench = await ClientBench.start(t)
  // This clock stands still, so no poll adds requests, and no barrier opens early.
  const clock = new ManualClock()
  const destination = await bench.open({ clock })
  const mirror = async (topic: string) => {
    const topicId = await createMirror(destination, topic)
    await (await destination.appender.open(topicId, 0)).append(batchAt(0, 4), { expectedEndOffset: 0 })
    return { topic, topicId, startOffsets: [0], partitions: [0] }
  }
  const requestsFor = async (topics: readonly string[]): Promise<number[]> => {
    const mirrors = await Promise.all(topics.map(mirror))
    const phases = new Phases(clock)
    const before = bench.sent.length
    const stops = mirrors.map(one =>
      phases.run(async phase => {
        await destination.handOver.prepare({
          ...one,
          action: 'promote',
          recordStopPoints: phase.barrier,
          assertCoordinator: () => {},
          phase: { ...phase, begin: phase.barrier },
          clock,
          logger,
        })
        await release(destination, one.topicId)
      }),
    )
    await Promise.all(stops)
    return bench.sent.slice(before).toSorted()
  }
  const ofOne = await requestsFor(['orders'])
  ok(ofOne.includes(IncrementalAlterConfigsApi.key))
  deepEqual(await requestsFor(Array.from({ length: 12 }, (_, index) => `orders-${index}`)), ofOne)
})
