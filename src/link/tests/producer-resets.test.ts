/** The reset markers that a mirror in a joined cluster gets when it stops. */

import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { forwardedProducerId } from '../../kafka/protocol/batches/forwarded-producer-id.ts'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'

/** Producers 4 and 9 can collide, and 9 has an open transaction. No broker holds id 5000. */
async function setUp() {
  const fixture = new EngineFixture()
  fixture.cluster.fence.override(new Map([['max.message.bytes', '78']]))
  fixture.cluster.brokerProducerIdEnd = 1000n
  await fixture.start()
  await fixture.engine.createLink(linkRequest('west'), { validateOnly: false, validateLink: true })
  const [source] = fixture.source.addTopic('orders', 1).partitions
  for (const [offset, producerId] of [4n, 5000n, 9n].entries())
    source?.append(batchAt(offset, 1, { producerId, transactional: producerId === 9n }))
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  await fixture.mirrorAll()
  const log = fixture.cluster.topicNamed('orders')?.logs[0]
  ok(log)
  const failOver = async (validateOnly = false) =>
    (await fixture.engine.alterMirrors('west', 'failover', { selection: { names: ['orders'] }, validateOnly }))[0]
  const markers = () => log.batches.slice(3).map(({ header }) => `${header.producerId} epoch ${header.producerEpoch}`)
  return { fixture, log, failOver, markers }
}

const expectedMarkers = ['9 epoch 0', '4 epoch -1', '9 epoch -1']

test('a failover resets the colliding ids after the stop offset, as its dry run predicts', async () => {
  const { fixture, failOver, markers } = await setUp()
  for (const validateOnly of [true, false]) {
    const row = await failOver(validateOnly)
    deepEqual([row?.partitions[0]?.stopOffset, row?.partitions[0]?.endOffset], [3, 6])
    deepEqual([row?.overlappingProducerIds, row?.warnings?.map(({ code }) => code)], [[4, 9], ['ENDS_WITH_MARKER']])
  }
  deepEqual(markers(), expectedMarkers)
  await fixture.engine.stop()
})

test('producers that have expired on the leader but not on a follower are reset', async () => {
  const { fixture, log, failOver, markers } = await setUp()
  log.producersFrom = 2
  await failOver()
  deepEqual(markers(), expectedMarkers)
  await fixture.engine.stop()
})

test('a failover that crashes after a reset marker ends with each marker once and the same stop offset', async () => {
  const { fixture, log, failOver, markers } = await setUp()
  fixture.process.planCrashAt('append reset marker', 'after')
  await failOver()
  equal(markers().length, 2)
  log.flushedOffset = log.logEndOffset
  await fixture.start()
  const { status, stopPoints } = fixture.engine.describeMirror('west', 'orders')
  deepEqual([status, stopPoints[0]?.stopOffset, markers()], ['STOPPED', 3, expectedMarkers])
  await fixture.engine.stop()
})

test('the node takes the leadership from a Kafka broker to write the markers', async () => {
  const { fixture, log, failOver, markers } = await setUp()
  log.isLedByKafka = true
  match(textsOf((await failOver(true))?.warnings).join(), /If that fails, the source's producer ids 4, 9 are not reset/)
  deepEqual([(await failOver())?.warnings?.map(({ code }) => code), markers()], [['ENDS_WITH_MARKER'], expectedMarkers])
  await fixture.engine.stop()
})

test('if the node cannot take the leadership, the failover completes and names the ids at risk', async () => {
  const { fixture, log, failOver, markers } = await setUp()
  log.isLedByKafka = true
  fixture.cluster.fence.copying = 'partition 0 is being copied'
  match(textsOf((await failOver())?.warnings).join(), /producer ids 4, 9 are not reset/)
  deepEqual([fixture.engine.describeMirror('west', 'orders').status, markers()], ['STOPPED', ['9 epoch 0']])
  await fixture.engine.stop()
})

test('a forwarded producer takes no offset, and a Kafka leader that cannot recognize its retries causes a warning', async () => {
  for (const isLedByKafka of [false, true]) {
    const { fixture, log, failOver } = await setUp()
    const producerId = forwardedProducerId(fixture.cluster.topicNamed('orders')?.topicId ?? '', 20n) ?? -1n
    fixture.source.topics.get('orders')?.partitions[0]?.append(batchAt(3, 2, { producerId }))
    await fixture.mirrorAll()
    log.isLedByKafka = isLedByKafka
    fixture.cluster.fence.copying = isLedByKafka ? 'partition 0 is being copied' : undefined
    for (const validateOnly of [true, false]) {
      const row = await failOver(validateOnly)
      if (isLedByKafka) match(textsOf(row?.warnings).join(), /the forwarded producers 20 lose their sequence numbers/)
      else
        deepEqual(
          [row?.partitions[0]?.stopOffset, row?.partitions[0]?.endOffset, row?.warnings?.map(({ code }) => code)],
          [5, 8, ['ENDS_WITH_MARKER']],
        )
    }
    await fixture.engine.stop()
  }
})
