/** A mirror whose Kafka brokers have lost records that its node has dropped. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'

/** The brokers end at offsets 10 and 0, and the node has offsets 20 to 39. */
async function afterLoss() {
  const fixture = new EngineFixture({ canTruncate: true })
  fixture.cluster.fence.override(new Map([['max.message.bytes', '78']]))
  await fixture.start()
  const source = fixture.source.addTopic('orders', 1).partitions[0]
  const ownRetention = linkRequest('west', { 'topic.config.sync.include': 'delete.retention.ms' })
  await fixture.engine.createLink(ownRetention, { validateOnly: false, validateLink: true })
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  const log = fixture.cluster.topicNamed('orders')?.logs[0]
  ok(source && log)
  source.append(...[0, 10, 20, 30].map(offset => batchAt(offset, 10)))
  await fixture.mirrorAll()
  log.lostRange = {
    from: 10,
    to: 20,
    brokerEnds: [
      [1, 10],
      [2, 0],
    ],
  }
  const incidents = () => fixture.engine.describeHistory('west', 'orders').filter(is => is.event === 'lost_replicas')
  return { fixture, source, log, incidents }
}

test('the mirror goes back to the brokers with an incident, and fetches the rest again', async () => {
  const { fixture, source, log, incidents } = await afterLoss()
  await fixture.mirrorAll(1)
  equal(log.logEndOffset, 10)
  match(incidents()[0]?.reason ?? '', /lost offsets 10 to 19\. The mirror fetches everything from offset 10 on again/)
  log.lostRange = undefined
  await fixture.mirrorAll()
  deepEqual(Buffer.concat(log.batches.map(({ bytes }) => bytes)), Buffer.concat(source.batches))
  await fixture.engine.stop()
})

test('a tail that has records which the source has deleted is kept, and nothing is appended to it', async () => {
  const { fixture, source, log, incidents } = await afterLoss()
  Object.assign(source, { logStartOffset: 30, batches: source.batches.slice(3) })
  source.append(batchAt(40, 10))
  await fixture.mirrorAll()
  deepEqual([log.logEndOffset, incidents()], [40, []])
  equal(fixture.engine.describeMirror('west', 'orders').health.level, 'UNHEALTHY')
  await fixture.engine.stop()
})

test('the dry run of a failover counts the newest records that it would lose', async () => {
  const { fixture, log } = await afterLoss()
  const request = { selection: { names: ['orders'] }, validateOnly: true }
  const preview = JSON.stringify(await fixture.engine.alterMirrors('west', 'failover', request))
  match(preview, /"endOffset":10,"stopOffset":10,"lastKnownLag":30/)
  match(preview, /ends at offset 10, and loses the 30 newest offsets/)
  equal(log.logEndOffset, 40)
  await fixture.engine.stop()
})

test('a dry run names the loss that depends on a broker which is down', async () => {
  const { fixture, log } = await afterLoss()
  Object.assign(log, { lostRange: undefined, missingRange: log.lostRange })
  const request = { selection: { names: ['orders'] }, validateOnly: true }
  const previewOf = async (action: 'failover' | 'promote') =>
    JSON.stringify(await fixture.engine.alterMirrors('west', action, request))
  match(
    await previewOf('failover'),
    /If they lack offset 10 too, the stopped topic ends at offset 10, and loses the 30/,
  )
  for (const action of ['failover', 'promote'] as const)
    match(await previewOf(action), /"waitingFor":"only broker 3 may have the records"/)
  await fixture.engine.stop()
})

test('a failover whose brokers lose records after its handover was recorded begins again', async () => {
  const { fixture, log } = await afterLoss()
  const { lostRange } = log
  log.lostRange = undefined
  const failOver = () =>
    fixture.engine.alterMirrors('west', 'failover', { selection: { names: ['orders'] }, validateOnly: false })
  fixture.process.failNext('hand over', new Error('no Kafka broker is in sync'))
  match(JSON.stringify(await failOver()), /no Kafka broker is in sync/)
  await fixture.settle()
  // The fake's next reclaim truncates to `foreignFrom`, as a node's does to the end of its brokers.
  Object.assign(log, { lostRange, foreignFrom: 10 })
  fixture.process.failNext('hand over', undefined)
  match(JSON.stringify(await failOver()), /"endOffset":10,"stopOffset":10,"lastKnownLag":30/)
  equal(fixture.engine.describeMirror('west', 'orders').status, 'STOPPED')
  await fixture.engine.stop()
})
