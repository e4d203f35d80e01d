/** What a forwarded producer sees of a joined node that has lost a leadership, or cannot know whether it has. */
import { deepEqual, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '../../../kafka/protocol/batches/build-batch.ts'
import { ForwardingFixture } from '../fakes/forwarding-fixture.ts'
import { NOW } from '../fakes/requests.ts'

const batch = () => buildBatch({ records: [{ timestamp: NOW, key: null, value: Buffer.alloc(100) }] })

/** The partition moves to a Kafka broker while a batch waits for the source. */
async function deposed({ isShared = false } = {}) {
  const fixture = await ForwardingFixture.start()
  const send = fixture.connect()
  if (isShared) await send({ local: batch() })
  const seen: (string | number)[] = []
  const { promise, resolve } = Promise.withResolvers<void>()
  fixture.onWire = () => promise
  void send({ orders: batch() }).then(results => seen.push(...results))
  await fixture.advance(100)
  fixture.isLedBehindFence = true
  await fixture.node.replicas.close()
  resolve()
  await fixture.advance(0)
  await fixture.advance(4000)
  deepEqual(seen, [])
  return { fixture, seen }
}

test('a producer is not sent to a Kafka broker that leads behind the fence', async () => {
  const { fixture, seen } = await deposed()
  fixture.isLedBehindFence = false
  await fixture.advance(50)
  deepEqual(seen, ['NOT_LEADER_OR_FOLLOWER'])
})

test("that wait ends before the request's timeout, and earlier if it delays other topics", async () => {
  for (const [isShared, remainingMs] of [
    [false, 23_000],
    [true, 1100],
  ] as const) {
    const { fixture, seen } = await deposed({ isShared })
    await fixture.advance(remainingMs)
    deepEqual(seen, ['NOT_LEADER_OR_FOLLOWER'])
  }
})

test('a node without a controller acknowledges acks=1 only when the mirror has the batch', async () => {
  const fixture = await ForwardingFixture.start()
  fixture.isCutOff = true
  const seen: (string | number)[] = []
  void fixture
    .connect()({ orders: batch() }, { acks: 1 })
    .then(results => seen.push(...results))
  await fixture.advance(1000)
  deepEqual(seen, [])
  await fixture.run()
  deepEqual(seen, [0])
})

test('a node without a controller closes the connection in place of a retriable error', async () => {
  const fixture = await ForwardingFixture.start()
  const closed = rejects(fixture.connect()({ orders: batch() }), /cut off from the controller/)
  await fixture.advance(1000)
  fixture.isCutOff = true
  await fixture.advance(30_000)
  await closed
  const next = rejects(fixture.connect()({ orders: batch() }, { acks: 1 }), /cut off from the controller/)
  await fixture.advance(5000)
  await next
})
