/** What a stop and its preview report while the destination's controller is down. */
import { deepEqual, equal, match, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../../../core/fakes/manual-clock.ts'
import type { KafkaClient } from '../../../../kafka/client/kafka-client.ts'
import { ConnectionError } from '../../../../kafka/network/connection-error.ts'
import { IncrementalAlterConfigsApi } from '../../../../kafka/protocol/messages/44-incremental-alter-configs.ts'
import { ClientBench, createMirror, release } from '../fakes/client-bench.ts'
import { controllerCheck } from './controller-check.ts'

const NAMED = /no response from the destination's controller/

test('the preview and the release name a controller that does not respond', async t => {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  const topicId = await createMirror(destination, 'orders')
  const blocker = async () => (await destination.handOver.preview(topicId, 'failover')).blockers.get(0)
  bench.interceptions.set(IncrementalAlterConfigsApi.key, () => {
    throw new ConnectionError('timeout', 'timed out')
  })
  match((await blocker()) ?? '', NAMED)
  await rejects(release(destination, topicId), NAMED)
  bench.interceptions.clear()
  equal(await blocker(), undefined)
})

test('checks share one request, and do not wait for its timeout', async t => {
  const clock = new ManualClock()
  const response = Promise.withResolvers<void>()
  const run = t.mock.fn(() => response.promise)
  const check = controllerCheck({ timeout: { run } } as unknown as KafkaClient, clock)
  const faults = Promise.all([check(), check()])
  await clock.advance(5000)
  for (const fault of [...(await faults), await check()]) match(fault ?? '', NAMED)
  response.resolve()
  await clock.advance(0)
  deepEqual([await check(), run.mock.callCount()], [undefined, 1])
})
