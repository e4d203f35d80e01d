/** The time in which the nodes of a joined cluster keep leading a stopped mirror for its forwarded producers. */

import { deepEqual, equal, match, notEqual, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { buildBatch } from '../../kafka/protocol/batches/build-batch.ts'
import { forwardedProducerId } from '../../kafka/protocol/batches/forwarded-producer-id.ts'
import { EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import { forwardingKeyOf, type MirrorRecord } from '../state/records/mirror-record.ts'
import { decodeStateRecord, mirrorStateRecord } from '../state/records/record-codec.ts'
import { entryState, transition } from '../state/transition.ts'

const records = [{ timestamp: 1000n, key: null, value: null }]
const batch = (producerId: bigint, baseSequence: number, baseOffset: number, producerEpoch = 0) =>
  buildBatch({ records, baseOffset, leaderEpoch: 0, producerId, producerEpoch, baseSequence })

/** Stores a record that only a second cluster could otherwise bring about. */
async function restartWith(fixture: EngineFixture, change: (record: MirrorRecord) => MirrorRecord): Promise<void> {
  await fixture.engine.stop()
  const { stateRecords } = fixture.cluster
  const last = stateRecords.map(record => decodeStateRecord(record)).findLast(({ kind }) => kind === 'mirror')
  ok(last?.kind === 'mirror')
  stateRecords.push(mirrorStateRecord(change(last.record)))
  await fixture.start()
}

/** Producer 4 has written through partitions 0 and 1 of three. `convertedMs` is the time of an earlier restore. */
async function forwarding(configs: Record<string, string> = {}, convertedMs?: number) {
  const fixture = new EngineFixture({ canTruncate: true })
  fixture.cluster.fence.override(new Map([['max.message.bytes', '78']]))
  await fixture.start()
  const request = linkRequest('west', { 'mirror.produce.forwarding.enable': 'true', ...configs })
  await fixture.engine.createLink(request, { validateOnly: false, validateLink: true })
  const { partitions } = fixture.source.addTopic('orders', 3)
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  const topic = fixture.cluster.topicNamed('orders')
  ok(topic)
  if (convertedMs !== undefined) await restartWith(fixture, record => ({ ...record, convertedMs }))
  const key = forwardingKeyOf({ topicId: topic.topicId, ...(convertedMs !== undefined && { convertedMs }) })
  for (const source of partitions.slice(0, 2)) source.append(batch(forwardedProducerId(key, 4n) ?? -1n, 0, 0))
  await fixture.mirrorAll()
  return {
    fixture,
    failOver: () =>
      fixture.engine.alterMirrors('west', 'failover', { selection: { names: ['orders'] }, validateOnly: false }),
    topic,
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

async function failedOver(...options: Parameters<typeof forwarding>) {
  const mirror = await forwarding(...options)
  const [row] = await mirror.failOver()
  return { ...mirror, row }
}

test('a repeated stop leaves the partitions on the nodes if its first attempt is committed meanwhile', async t => {
  const { fixture, failOver, wait } = await forwarding({ 'mirror.keep.retention.on.failover': 'true' })
  t.after(() => fixture.engine.stop())
  const { cluster } = fixture
  const kept = new Set<string>()
  cluster.fence.onKept = (_, partitions) => kept.add(partitions.join())
  fixture.process.onEffect = name => {
    if (name !== 'hand over') return
    fixture.process.onEffect = undefined
    cluster.areAppendsInDoubt = true
    // The second attempt reads the topic's retention again.
    cluster.onConfigRefresh = async () => {
      cluster.onConfigRefresh = undefined
      cluster.areAppendsInDoubt = false
      await fixture.engine.createLink(linkRequest('other'), { validateOnly: false, validateLink: true })
    }
  }
  await failOver()
  await wait(30)
  deepEqual([fixture.engine.describeMirror('west', 'orders').status, ...kept], ['STOPPED', '0,1'])
})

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
  for (const text of [textsOf(row?.warnings).join(), reason()])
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

test('a partition whose leader does not respond stays on the nodes', async () => {
  const { fixture, topic, kept, isOpen, wait } = await failedOver()
  for (const log of topic.logs.slice(0, 2)) log.isUnreachable = true
  await wait(3)
  deepEqual([kept(), isOpen()], [[0, 1], true])
  await fixture.engine.stop()
})

test('a partition leaves the nodes when its producer begins a new epoch', async () => {
  const { fixture, topic, kept, wait } = await failedOver()
  topic.logs[0]?.append(batch(4n, 0, 1, 1))
  await wait(2)
  deepEqual(kept(), [1])
  await fixture.engine.stop()
})

test('the window lasts until its last reassignment has succeeded', async () => {
  const { fixture, isOpen, write, wait } = await failedOver()
  fixture.cluster.fence.onKept = () => {
    throw new Error('the controller does not respond')
  }
  for (const partition of [0, 1]) write(partition, 1, 2, 3, 4, 5)
  await wait(3)
  equal(isOpen(), true)
  fixture.cluster.fence.onKept = () => {}
  await wait(10)
  equal(isOpen(), false)
  await fixture.engine.stop()
})

test('a partition that is added in the window is not reassigned by a plan that lacks it', async () => {
  const { fixture, topic, kept, wait } = await failedOver()
  fixture.cluster.growTopic(topic.topicId, 4)
  await wait(2)
  deepEqual(kept(), [0, 1, 3])
  await fixture.engine.stop()
})

test('a mirror that was restored has a window for the producers of its new forwarding key', async () => {
  const { fixture, kept, isOpen, wait } = await failedOver({}, 7)
  await wait(2)
  deepEqual([kept(), isOpen()], [[0, 1], true])
  await fixture.engine.stop()
})

test('the window ends without a reassignment when another link mirrors the topic', async () => {
  const { fixture, kept, wait } = await failedOver()
  await fixture.engine.createLink(linkRequest('east'), { validateOnly: false, validateLink: true })
  const { linkId } = fixture.engine.describeLink('east')
  await restartWith(fixture, ({ retryWindow: _window, ...record }) => ({ ...record, linkId, state: 'PAUSED' }))
  await wait(2)
  const [last] = fixture.engine.describeHistory('west', 'orders')
  deepEqual([kept(), last?.event, last?.reason], [[0, 1], 'retryWindowEnded', 'another link has taken the topic over'])
  await fixture.engine.stop()
})

test('a link without a window gives the topic to the brokers at once', async () => {
  const { fixture, row, kept, isOpen } = await failedOver({ 'mirror.produce.forwarding.retry.window.ms': '0' })
  deepEqual([kept(), isOpen(), textsOf(row?.warnings)], [[], false, []])
  await fixture.engine.stop()
})

test('the deletion of the link waits for the producers, and warns if it ends the window before them', async () => {
  for (const isSilent of [true, false]) {
    const { fixture, kept, write, wait } = await failedOver()
    const remove = async (validateOnly: boolean) =>
      textsOf((await fixture.engine.deleteLink('west', { force: false, validateOnly })).warnings).join()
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
