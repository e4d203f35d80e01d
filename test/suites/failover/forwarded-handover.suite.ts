/** Forwarded producers that keep running through every kind of handover, between two standalone nodes. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { after, before, type TestContext, test } from 'node:test'
import { Partitioners } from 'kafkajs'
import type { CutoverData } from '../../../src/rest/schemas/cutover.ts'
import { readWithKafkaJs, retryingKafkaJs } from '../../support/clients/kafkajs.ts'
import { eventually } from '../../support/eventually.ts'
import { writeRaw } from '../../support/forwarding/raw-write.ts'
import { lockstep } from '../../support/scenarios/command-line.ts'
import {
  batchesOnDisk,
  mirrorInWest,
  type Peer,
  type PeersFixture,
  startPeersFixture,
  valuesOf,
  visibleRecords,
} from '../../support/scenarios/peers-fixture.ts'
import { verifyMirrors } from '../../support/scenarios/verification.ts'
import { OPEN_AUTHORIZER } from '../../support/ui/ui-fixture.ts'

let fixture: PeersFixture
let east: Peer
let west: Peer

before(async () => {
  const configs = { 'metadata.max.age.ms': '1000', 'mirror.produce.forwarding.enable': 'true' }
  fixture = await startPeersFixture(configs, OPEN_AUTHORIZER)
  east = fixture.east
  west = fixture.west
})
after(() => fixture?.close())

/** An idempotent KafkaJS producer at the destination. It sends 0, 1, 2, ... to both partitions, and must not fail. */
async function startProducer(t: TestContext, topic: string) {
  const options = { idempotent: true, createPartitioner: Partitioners.DefaultPartitioner }
  const producer = retryingKafkaJs(west.node.bootstrap).producer(options)
  await producer.connect()
  const sent: string[] = []
  let isRunning = true
  let longestPauseMs = 0
  const running = (async () => {
    while (isRunning) {
      const [value, startMs] = [String(sent.length), performance.now()]
      await producer.send({ topic, messages: [0, 1].map(partition => ({ partition, value })) })
      longestPauseMs = Math.max(longestPauseMs, performance.now() - startMs)
      sent.push(value)
    }
  })()
  t.after(() => {
    isRunning = false
    return producer.disconnect()
  })
  const progress = async () => {
    const count = sent.length + 10
    await Promise.race([running, eventually(() => ok(sent.length >= count))])
  }
  await progress()
  return {
    progress,
    /** The destination must then have each record once, in order, and no other batch than `added` offsets. */
    async stop(added = 0): Promise<void> {
      await progress()
      isRunning = false
      await running
      t.diagnostic(`${sent.length} requests, longest pause ${Math.round(longestPauseMs)} ms`)
      const records = await visibleRecords(west, topic)
      const values = (partition: number) => records.filter(of => of.partition === partition).map(({ value }) => value)
      deepEqual([values(0), values(1)], [sent, sent])
      const offsets = (partition: number) => records.filter(of => of.partition === partition).map(of => of.offset)
      deepEqual([offsets(0).at(-1), offsets(1)], [sent.length - 1 + added, [...sent.keys()]])
      equal((await batchesOnDisk(west, topic, 1)).length, sent.length)
    },
  }
}

async function assertCopy(mirror: Peer, topic: string): Promise<void> {
  await mirror.link.waitForStatus(topic, 'ACTIVE')
  await eventually(async () => deepEqual(await batchesOnDisk(east, topic, 0), await batchesOnDisk(west, topic, 0)))
  equal((await verifyMirrors(mirror.node, 'twin', [topic])).outcome, 'EQUAL')
}

const cutoverNow = async () => (await west.node.rest.call('GET', '/links/twin/cutover')) as CutoverData

async function cutover(flags: string): Promise<void> {
  const { status, stderr } = await lockstep(west.node, `cutover --link twin ${flags}`.split(' '))
  equal(status, 0, stderr)
}

test('a promote, which adds nothing to the log [forwarded-handover: standalone]', async t => {
  const topic = 'promoted'
  await mirrorInWest(fixture, topic)
  const producer = await startProducer(t, topic)
  await west.link.promoteAtOnce([topic])
  await west.link.waitForStatus(topic, 'STOPPED')
  await producer.stop()
  const records = await visibleRecords(west, topic)
  const lastOffset = records.at(-1)?.offset ?? 0
  const seen = await readWithKafkaJs({ bootstrap: west.node.bootstrap, topic, isolation: 'read_committed', lastOffset })
  deepEqual(new Set(seen), new Set(records.map(({ offset, value }) => `${offset} null ${value}`)))
})

test('a promote that waits for a transaction at the source forwards meanwhile', async t => {
  const topic = 'waiting'
  await mirrorInWest(fixture, topic)
  const producer = await startProducer(t, topic)
  const options = { transactionalId: topic, idempotent: true, createPartitioner: Partitioners.DefaultPartitioner }
  const direct = retryingKafkaJs(east.node.bootstrap).producer(options)
  await direct.connect()
  t.after(() => direct.disconnect())
  const transaction = await direct.transaction()
  await transaction.send({ topic, messages: [{ partition: 0, value: 'aborted' }] })
  await west.link.promoteAtOnce([topic])
  await producer.progress()
  equal((await west.link.describe(topic)).mirror_status, 'PENDING_STOPPED')
  await transaction.abort()
  await west.link.waitForStatus(topic, 'STOPPED')
  await producer.stop(2)
})

test('a cutover that is rolled back, and one that completes behind its write block [forwarded-once: standalone] [rollback: standalone]', async t => {
  const topic = 'blocked'
  await mirrorInWest(fixture, topic)
  const producer = await startProducer(t, topic)
  const blocking = `${topic} --block-writes --source-allows-everyone true --force`
  const aborted = lockstep(west.node, `cutover --link twin ${blocking} --quiet-period 100s`.split(' '))
  await eventually(async () => equal((await cutoverNow()).state, 'DRAINING'))
  await cutover('--abort')
  await aborted
  await producer.progress()
  await cutover(`${blocking} --quiet-period 1s`)
  await producer.stop()
  equal((await cutoverNow()).stranded_records, 0)
})

test('a reverse, after which the old source copies the topic', async t => {
  const topic = 'reversed'
  await mirrorInWest(fixture, topic)
  const producer = await startProducer(t, topic)
  await eventually(() => west.link.must('reverse-and-start-mirror', [topic]))
  await west.link.waitForStatus(topic, 'STOPPED')
  await producer.stop()
  await assertCopy(east, topic)
})

test('a failover while the source is frozen, and the restore of that source [forwarded-once: standalone] [forwarded-acks: standalone]', async t => {
  const topic = 'failed-over'
  await mirrorInWest(fixture, topic)
  const producer = await startProducer(t, topic)
  east.node.freeze()
  try {
    await west.link.failOver([topic])
    await producer.stop()
  } finally {
    east.node.thaw()
  }
  await eventually(async () => equal((await east.link.restore(topic))?.error_message, null))
  await assertCopy(east, topic)
})

/** The producer is alone in its partition, so each of its batches belongs at the offset of its sequence number. */
async function send(topic: string, sequence: number): Promise<void> {
  const offset = await eventually(async () => {
    const response = await writeRaw(west.node, topic, { sequence })
    equal(response.error, 'NONE')
    return response.offset
  })
  equal(offset, sequence)
}

const numbers = (from: number, to: number) => Array.from({ length: to - from }, (_, index) => from + index)

test('the last five batches are recognized after restarts before and after a failover [forwarded-handover: standalone]', async () => {
  const topic = 'restarted'
  await mirrorInWest(fixture, topic)
  for (const sequence of numbers(0, 7)) await send(topic, sequence)
  await west.node.stop()
  await west.node.start()
  await eventually(() => west.link.failOver([topic]))
  for (const end of ['kill', 'stop'] as const) {
    await west.node[end]()
    await west.node.start()
    for (const sequence of numbers(2, 7)) await send(topic, sequence)
  }
  await send(topic, 7)
  deepEqual(await valuesOf(west, topic), numbers(0, 8).map(String))
})

test('sequence numbers continue when the topic is a mirror for a second time', async () => {
  const topic = 'twice'
  await mirrorInWest(fixture, topic)
  await send(topic, 0)
  for (const [round, mirror] of [west, east, west].entries()) {
    await eventually(() => mirror.link.must('reverse-and-start-mirror', [topic]))
    await mirror.link.waitForStatus(topic, 'STOPPED')
    await (mirror === west ? east : west).link.waitForStatus(topic, 'ACTIVE')
    await send(topic, round + 1)
  }
  await send(topic, 2)
  deepEqual(await valuesOf(west, topic), numbers(0, 4).map(String))
})
