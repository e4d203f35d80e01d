/** The time in which the nodes of a joined cluster keep leading a stopped mirror for its forwarded producers. */
import { deepEqual, equal, match, notEqual, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '../../protocol/batches/build-batch.ts'
import { forwardedProducerId } from '../../protocol/batches/forwarded-producer-id.ts'
import { EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import { forwardingKeyOf, type MirrorRecord } from '../state/records/mirror-record.ts'
import { entryState, transition } from '../state/transition.ts'

const records = [{ timestamp: 1000n, key: null, value: null }]
const batch = (producerId: bigint, baseSequence: number, baseOffset: number) =>
  buildBatch({ records, baseOffset, leaderEpoch: 0, producerId, producerEpoch: 0, baseSequence })

/** Producer 4 has written through partitions 0 and 1 of three. */
async function failedOver(configs: Record<string, string> = {}) {
  const fixture = new EngineFixture({ canTruncate: true })
  fixture.cluster.fence.override(new Map([['max.message.bytes', '78']]))
  await fixture.start()
  const request = linkRequest('west', { 'mirror.produce.forwarding.enable': 'true', ...configs })
  await fixture.engine.createLink(request, { validateOnly: false, validateLink: true })
  const { partitions } = fixture.source.addTopic('orders', 3)
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  const topic = fixture.cluster.topicNamed('orders')
  ok(topic)
  for (const source of partitions.slice(0, 2)) source.append(batch(forwardedProducerId(topic.topicId, 4n) ?? -1n, 0, 0))
  await fixture.mirrorAll()
  const selection = { names: ['orders'] }
  const [row] = await fixture.engine.alterMirrors('west', 'failover', { selection, validateOnly: false })
  return {
    fixture,
    row,
    kept: () => fixture.cluster.fence.kept.get(topic.topicId),
    isOpen: () => fixture.engine.forwarding.keyInRetryWindow(topic.topicId) !== undefined,
    write(partition: number, ...sequences: number[]): void {
      const log = topic.logs[partition]
      for (const sequence of sequences) log?.append(batch(4n, sequence, log.logEndOffset))
    },
    async wait(seconds: number): Promise<void> {
      for (let second = 0; second < seconds; second++) {
        await fixture.clock.advance(1000)
        await fixture.settle()
      }
    },
  }
}

test('each partition stays on the nodes until its producers have written five batches', async () => {
  const { fixture, row, kept, isOpen, write, wait } = await failedOver()
  const reason = () => fixture.engine.describeMirror('west', 'orders').reason ?? ''
  deepEqual(
    [row?.partitions.map(({ endOffset }) => endOffset), kept()],
    [
      [1, 1, 0],
      [0, 1],
    ],
  )
  for (const text of [row?.warnings?.join() ?? '', reason()])
    match(text, /Lockstep nodes lead .?orders.? for up to 300 s/)
  write(0, 1, 2, 3, 4, 5)
  write(1, 1, 2, 3, 4)
  await wait(2)
  deepEqual([kept(), isOpen()], [[1], true])
  write(1, 5)
  await wait(2)
  deepEqual([kept(), isOpen(), reason()], [[], false, 'stopped by failover'])
  equal(fixture.engine.describeHistory('west', 'orders')[0]?.event, 'retryWindowEnded')
  await fixture.engine.stop()
})

test('the window of a silent producer survives a restart, and ends on time', async () => {
  const { fixture, kept, isOpen, wait } = await failedOver({ 'mirror.produce.forwarding.retry.window.ms': '8000' })
  await wait(4)
  await fixture.engine.stop()
  await fixture.start()
  await wait(3)
  deepEqual([kept(), isOpen()], [[0, 1], true])
  await wait(2)
  deepEqual([kept(), isOpen()], [[], false])
  await fixture.engine.stop()
})

test('a link without a window gives the topic to the brokers at once', async () => {
  const { fixture, row, kept, isOpen } = await failedOver({ 'mirror.produce.forwarding.retry.window.ms': '0' })
  deepEqual([kept(), isOpen(), row?.warnings], [[], false, []])
  await fixture.engine.stop()
})

test('the deletion of the link waits for the producers, and warns if it ends the window before them', async () => {
  for (const isSilent of [true, false]) {
    const { fixture, kept, write, wait } = await failedOver()
    const remove = async (validateOnly: boolean) =>
      (await fixture.engine.deleteLink('west', { force: false, validateOnly })).warnings.join()
    match(await remove(true), /ends the retry window of .*orders/)
    const deleted = remove(false)
    await wait(5)
    deepEqual(kept(), [0, 1])
    if (!isSilent) for (const partition of [0, 1]) write(partition, 1, 2, 3, 4, 5)
    await wait(7)
    deepEqual([/retry window/.test(await deleted), kept(), fixture.engine.listLinks()], [isSilent, [], []])
    await fixture.engine.stop()
  }
})

test('a topic that becomes a mirror again leaves its window, and forwards under other ids', () => {
  const detail = { linkName: 'west', reason: '', timeMs: 7 }
  const retryWindow = { plan: '', sinceMs: 1 }
  const stopped = {
    ...entryState('create', detail),
    state: 'STOPPED',
    topicId: 'id',
    retryWindow,
  } as unknown as MirrorRecord
  const begun = transition(stopped, { ...detail, event: 'restore' })
  ok(begun)
  deepEqual([begun.retryWindow, forwardingKeyOf(begun)], [retryWindow, 'id'])
  const converted = transition(begun, { ...detail, event: 'caughtUp' })
  ok(converted)
  equal(converted.retryWindow, undefined)
  notEqual(forwardingKeyOf(converted), 'id')
})
